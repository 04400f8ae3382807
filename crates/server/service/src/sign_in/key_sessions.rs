//! Sessions that stand for an API key, so that a browser's tabs share one sign-in.
//!
//! The cookie has the key, encrypted with the data key, and a request with it counts as one with
//! the key. So a session has exactly the key's rights, ends with the key, and can begin without a
//! quorum. Invariant: the ledger records each sign-out until the session would have expired.

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use cluster_keys::random;
use http::StatusCode;
use ledger::forms::Reply;
use ledger::forms::people::KeySession;
use serde::{Deserialize, Serialize};
use types::{Digest, LogTime};

use crate::request::call::{Call, enter_without_key, looks_like_a_key};
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;
use crate::response::times::iso;
use crate::sign_in::cookie::SessionCookie;
use crate::sign_in::sessions::session_ended;
use crate::state::App;

/// What tells such a cookie from that of the identity provider.
pub(super) const PREFIX: &str = "key.";
const SEALED_FOR: &str = "key session";
/// How long such a session lasts.
pub const KEY_SESSION_SECONDS: u64 = 12 * 60 * 60;

/// The content of the cookie.
#[derive(Serialize, Deserialize)]
struct KeyCookie {
    key: String,
    /// It names the session, and is its proof.
    nonce: String,
    expires_ms: u64,
}

/// Begins a session for the call's API key, and also returns its cookie.
pub async fn begin_with_key(
    call: Box<Call>,
) -> Result<(Answer<api::Session>, SessionCookie), Problem> {
    let key = call.bearer().filter(|key| looks_like_a_key(key)).map(str::to_owned);
    let call = call.authenticate().await?;
    let key = key.ok_or_else(|| Problem::forbidden("only an API key can begin this session"))?;
    let gate = &call.app.gate;
    let expires_at = gate.now().plus_ms(KEY_SESSION_SECONDS * 1_000);
    let session = KeyCookie { key, nonce: types::hex(&random::<16>()), expires_ms: expires_at.0 };
    let text = serde_json::to_string(&session).map_err(|why| Problem::internal().because(&why))?;
    let sealed = BASE64_URL_SAFE_NO_PAD.encode(gate.settings().data_key.seal(SEALED_FOR, &text));
    let agent = &call.caller.agent;
    let body = api::Session {
        agent_id: agent.id.to_string(),
        name: agent.name.clone(),
        role: agent.role.name().into(),
        expires_at: iso(expires_at),
        proof: Some(session.nonce.clone()),
    };
    let cookie = SessionCookie { value: format!("{PREFIX}{sealed}"), proof: session.nonce };
    Ok((Answer::new(StatusCode::CREATED, &body), cookie))
}

/// The hash of the API key that a cookie stands for.
pub(super) fn key_hash(app: &App, sent: &SessionCookie) -> Result<Digest, Problem> {
    Ok(gate::keys::hash(&KeyCookie::open(app, sent)?.key))
}

/// Ends a session on all nodes, even if its principal is suspended. The key stays valid.
pub(super) async fn sign_out(app: &App, sent: &SessionCookie) -> Answered<api::SignedOut> {
    let session = KeyCookie::open(app, sent)?;
    let _place = enter_without_key(app)?;
    let answer = app.gate.end_key_session(session.stored()).await?;
    let Reply::Done = &answer.reply else { return Err(not_accepted(&answer)) };
    Ok(Answer::ok(&api::SignedOut { signed_out: true }).committed(&answer))
}

impl KeyCookie {
    /// The session of a cookie, unless it lacks its proof, has expired or was ended.
    fn open(app: &App, sent: &SessionCookie) -> Result<Self, Problem> {
        let decrypt = || {
            let sealed = BASE64_URL_SAFE_NO_PAD.decode(sent.value.strip_prefix(PREFIX)?).ok()?;
            let text = app.gate.settings().data_key.unseal(SEALED_FOR, &sealed).ok()?;
            serde_json::from_str::<Self>(&text).ok()
        };
        // The time that comparing digests takes says nothing about the proof.
        let proof = Digest::of(sent.proof.as_bytes());
        let is_proven = |session: &Self| Digest::of(session.nonce.as_bytes()) == proof;
        let session = decrypt().filter(is_proven).ok_or_else(session_ended)?;
        match app.gate.is_key_session_over(&session.stored())? {
            true => Err(session_ended()),
            false => Ok(session),
        }
    }

    fn stored(&self) -> KeySession {
        let digest = Digest::of_parts(&[SEALED_FOR.as_bytes(), self.nonce.as_bytes()]);
        KeySession { digest, expires_at: LogTime(self.expires_ms) }
    }
}
