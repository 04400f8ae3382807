//! Approval links: a token that carries one decision of one reviewer.
//!
//! The token is random, returned only to its reviewer, and stored encrypted with its SHA-256.
//! Invariant: a token grants what its reviewer, and the key that requested it, may do at that
//! moment; the ledger checks both again at apply.

use cluster_log::ReadPoint;
use ledger::forms::intents::{Content, DecideByLink, Head, IssueLink, LinkRow};
use ledger::forms::{Command, Refusal, Reply};
use ledger::query;
use types::IntentId;

use crate::errors::GateError;
use crate::handle::Gate;
use crate::intents::open_intent::Answers;
use crate::intents::submit::DecideRequest;
use crate::keys;
use crate::people::caller::{Acting, Caller, CommandReply};
use crate::read::Freshness;

/// Prefix of every approval link's token.
pub const LINK_PREFIX: &str = "alk_";

/// Length of a token.
const LINK_CHARS: usize = LINK_PREFIX.len() + 48;

/// A reviewer's link with its token in plaintext.
#[derive(Debug, Clone)]
pub struct IssuedLink {
    /// The ledger's answer.
    pub answer: CommandReply,
    /// The token; `None` if none was issued, or this node cannot decrypt it.
    pub token: Option<String>,
}

/// The link that belongs to a token.
#[derive(Debug, Clone)]
pub struct OpenedLink {
    /// The link.
    pub row: LinkRow,
    /// The intent that it decides.
    pub head: Head,
    /// The proposal to decide.
    pub content: Content,
    /// Why it cannot be used now.
    pub refusal: Option<Refusal>,
}

impl Gate {
    /// Returns a reviewer's link for an intent; repeated calls return the same one.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn approval_link(
        &self,
        caller: &Caller,
        intent: IntentId,
    ) -> Result<IssuedLink, GateError> {
        let token = keys::draw::<24>(LINK_PREFIX);
        let owner = owner_of(caller.namespace.0, intent, caller.agent.id);
        let command = Command::IssueLink(Box::new(IssueLink {
            intent,
            token_hash: keys::hash(&token),
            token_sealed: self.settings().data_key.seal(&owner, &token),
            who: Some(self.who(caller.namespace, caller.agent.id, caller.key, Some(intent)).await?),
        }));
        let answer = self.command(caller, None, command).await?;
        let token = match &answer.reply {
            Reply::Link(row) => self.link_token(row),
            _ => None,
        };
        Ok(IssuedLink { answer, token })
    }

    fn link_token(&self, row: &LinkRow) -> Option<String> {
        let owner = owner_of(row.namespace.0, row.intent, row.reviewer);
        match self.settings().data_key.unseal(&owner, &row.token_sealed) {
            Ok(token) => Some(token),
            Err(error) => {
                tracing::warn!(intent = %row.intent, %error, "cannot decrypt an approval link");
                None
            }
        }
    }

    /// Looks up the link of a token with the given consistency; `None` if there is none.
    ///
    /// # Errors
    /// [`GateError`].
    pub async fn open_link(
        &self,
        token: &str,
        freshness: Freshness,
    ) -> Result<(Option<OpenedLink>, ReadPoint), GateError> {
        let hash = keys::hash(token);
        let could_be_one = token.len() == LINK_CHARS && token.starts_with(LINK_PREFIX);
        self.read(freshness, |state, progress| {
            let found = if could_be_one { query::link(state, &hash)? } else { None };
            let Some(row) = found else { return Ok(None) };
            let Some(head) = query::head(state, row.namespace, row.intent)? else {
                return Ok(None);
            };
            let content = query::content(state, row.namespace, head.id, head.revision)?;
            let refusal = query::link_objection(state, &row, progress.time)?;
            Ok(Some(OpenedLink { row, head, content, refusal }))
        })
        .await
    }

    /// Accepts a decision authorized by a link's token.
    ///
    /// # Errors
    /// [`GateError`]; refusals are answers.
    pub async fn decide_by_link(
        &self,
        link: &LinkRow,
        approves: bool,
        request: DecideRequest,
    ) -> Result<CommandReply, GateError> {
        let (namespace, person, key) = (link.namespace, link.reviewer, link.credential);
        let acting = Acting { namespace, person, key, delegator: None };
        let who = self.who_acts(acting, Some(link.intent), request.freshness).await?;
        let requests_changes = request.requests_changes.then_some(true);
        let send = |facts| {
            let command = Command::DecideByLink(Box::new(DecideByLink {
                token: link.token_hash,
                approves,
                digest: request.digest,
                facts,
                reason: request.reason.clone(),
                guard: request.guard.clone(),
                who: Some(who.clone()),
                requests_changes,
            }));
            self.without_key(link.namespace, command)
        };
        self.send_until_judged(link.namespace, link.intent, Answers::Stored, send).await
    }
}

/// The associated data of an encrypted token, so that it is valid for this link only.
fn owner_of(namespace: u32, intent: IntentId, reviewer: types::AgentId) -> String {
    format!("link {namespace} {intent} {reviewer}")
}
