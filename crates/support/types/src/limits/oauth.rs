//! Limits of the OAuth tokens that the ledger keeps.

/// OAuth grants whose tokens the ledger keeps.
pub const OAUTH_GRANTS_MAX: usize = 256;
/// Bytes of the encrypted tokens of one grant. The refresh token and the access token may come from
/// two token responses of the largest size.
pub const OAUTH_TOKENS_BYTES_MAX: usize = 132 * 1024;
/// How long one node alone may renew the tokens of a grant, in milliseconds.
pub const OAUTH_LEASE_MS: u64 = 60_000;
