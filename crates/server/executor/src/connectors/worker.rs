//! Without a connector: workers carry out what is allowed here, and the gate makes no call.

use std::future;

use futures::future::BoxFuture;
use outbound::{SecretError, Secrets};

use crate::connectors::retry::CallGuard;
use crate::connectors::{Connector, Order, Outcome};
use crate::context::Context;

/// A destination that has no target.
pub(super) struct Worker;

impl Connector for Worker {
    fn check_secrets(&self, _: &Secrets) -> Result<(), String> {
        Ok(())
    }

    fn ready<'a>(&'a self, _: &'a str, _: &'a Secrets) -> BoxFuture<'a, Result<(), SecretError>> {
        Box::pin(future::ready(Ok(())))
    }

    fn execute<'a>(
        &'a self,
        _: &'a Context,
        _: &'a Order<'a>,
        _: &'a dyn CallGuard,
    ) -> BoxFuture<'a, Outcome> {
        let why = "its destination has no connector".into();
        Box::pin(future::ready(Outcome::NotReady { why }))
    }
}
