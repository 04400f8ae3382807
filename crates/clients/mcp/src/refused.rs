//! Why a listener does not accept a request.

use hyper::StatusCode;

pub(crate) struct Refused {
    pub(crate) status: StatusCode,
    pub(crate) why: String,
    /// The value of `WWW-Authenticate`, if another token can help.
    pub(crate) challenge: Option<String>,
}

impl Refused {
    pub(crate) fn new(status: StatusCode, why: impl Into<String>) -> Self {
        Self { status, why: why.into(), challenge: None }
    }
}
