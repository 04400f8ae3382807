//! A mock authorization server that rotates refresh tokens, and revokes the grant when it sees a
//! spent one (RFC 9700, 4.14.2).

use std::sync::{Arc, Mutex, MutexGuard};

use serde_json::{Value, json};

use crate::http::{MockRequest, serve};

/// Every token that it issues contains this text.
pub const ISSUED: &str = "issued-7f3a91c2";
/// The refresh token with which a grant begins.
pub const ORIGINAL: &str = "original-refresh-token";

/// The server, with its one grant.
#[derive(Clone)]
pub struct AuthorizationServer {
    pub token_url: String,
    grant: Arc<Mutex<GrantState>>,
}

/// What a test can see and change.
#[derive(Debug, Default)]
pub struct GrantState {
    /// The only valid refresh token.
    pub refresh_token: String,
    /// How often it has issued tokens.
    pub issued: u32,
    /// The lifetime of access tokens. With 0, every use needs a renewal.
    pub expires_in: u64,
    /// It answers 503, and spends no token.
    pub is_down: bool,
    pub is_revoked: bool,
}

impl AuthorizationServer {
    pub async fn start() -> Self {
        let grant = GrantState { refresh_token: ORIGINAL.into(), ..GrantState::default() };
        let grant = Arc::new(Mutex::new(grant));
        let served = grant.clone();
        let base = serve(move |request| served.lock().unwrap().answer(&request)).await;
        Self { token_url: format!("{base}/token"), grant }
    }

    pub fn grant(&self) -> MutexGuard<'_, GrantState> {
        self.grant.lock().unwrap()
    }
}

/// The access token of the renewal with this number, from 1.
pub fn access_token(number: u32) -> String {
    format!("access-{ISSUED}-{number}")
}

impl GrantState {
    fn answer(&mut self, request: &MockRequest) -> (u16, Value) {
        if self.is_down {
            return (503, json!({ "error": "temporarily_unavailable" }));
        }
        let sent = request.body.split('&').find_map(|pair| pair.strip_prefix("refresh_token="));
        self.is_revoked |= sent != Some(&self.refresh_token);
        if self.is_revoked {
            return (400, json!({ "error": "invalid_grant" }));
        }
        self.issued += 1;
        self.refresh_token = format!("refresh-{ISSUED}-{}", self.issued);
        let tokens = json!({
            "access_token": access_token(self.issued), "token_type": "Bearer",
            "expires_in": self.expires_in, "refresh_token": self.refresh_token,
        });
        (200, tokens)
    }
}
