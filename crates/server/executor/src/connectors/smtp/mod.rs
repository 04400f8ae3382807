//! The connector for mail: one mail for one intent, or one for each item of a list in its payload.
//!
//! All mails are built before the first is sent, so an error in one of them sends none. They are
//! sent one after the other: one that is refused for its recipient or its content blocks no other,
//! and any error of the server, the sender or the login ends the rest.
//! Invariant: a mail whose last line was written is never written again.

mod mails;
mod tally;

use std::time::Duration;

use futures::future::BoxFuture;
use outbound::{
    Client, Mail, MailAnswer, MailError, MailLogin, MailServer, MailSession, Redactor, SecretError,
    Secrets,
};
use tokio::time::{Instant, sleep};
use types::{IntentId, SmtpTarget, destination, limits};

use crate::connectors::retry::{CallGuard, RetryPolicy, Steps, pause};
use crate::connectors::smtp::tally::Tally;
use crate::connectors::{Connector, Order, Outcome, failed};
use crate::context::Context;

impl Connector for SmtpTarget {
    fn check(&self) -> Result<(), String> {
        mails::check(self)
    }

    fn check_secrets(&self, secrets: &Secrets) -> Result<(), String> {
        let mut checked = self.texts().map(|text| secrets.check_host(text, &self.host));
        checked.find_map(Result::err).map_or(Ok(()), |error| Err(format!("server: {error}")))
    }

    fn ready<'a>(
        &'a self,
        namespace: &'a str,
        secrets: &'a Secrets,
    ) -> BoxFuture<'a, Result<(), SecretError>> {
        Box::pin(async move {
            for name in self.texts().flat_map(destination::secret_names) {
                secrets.reveal(name, namespace, &self.host).await?;
            }
            Ok(())
        })
    }

    fn execute<'a>(
        &'a self,
        context: &'a Context,
        order: &'a Order<'a>,
        wanted: &'a dyn CallGuard,
    ) -> BoxFuture<'a, Outcome> {
        Box::pin(execute(self, context, order, wanted))
    }
}

/// Sends the mails of an order that is still wanted: this is checked right before the first is
/// written, and again before each other one. Failed sessions are retried.
async fn execute(
    target: &SmtpTarget,
    context: &Context,
    order: &Order<'_>,
    wanted: &dyn CallGuard,
) -> Outcome {
    let Context { client, secrets, retries, .. } = context;
    let Order { namespace, intent, .. } = *order;
    let made = mails::made(target, order).await;
    let made = made.and_then(|made| Ok((made, mails::domain_of(&target.from)?)));
    let (mails, hello) = match made {
        Ok(made) => made,
        Err(why) => return failed(why),
    };
    let server = MailServer {
        host: &target.host,
        port: target.port,
        tls: target.tls,
        hello: &hello,
        login: target.login.as_ref().map(|login| MailLogin { login, secrets, namespace }),
        timeout: Duration::from_millis(u64::from(target.timeout_ms)),
    };
    let sending = Sending { client, server, retries: *retries, steps: Steps::of(wanted) };
    let mut tally = Tally::new(mails.len());
    sending.send_all(intent, &mails, &mut tally).await;
    tally.outcome(sending.steps.have_started())
}

/// A running delivery.
struct Sending<'a> {
    client: &'a Client,
    server: MailServer<'a>,
    retries: RetryPolicy,
    steps: Steps<'a>,
}

impl Sending<'_> {
    /// Sends one mail after the other, until an error concerns all that are left.
    async fn send_all(&self, intent: IntentId, mails: &[Mail], tally: &mut Tally) {
        let mut session = None;
        let until = Instant::now() + Duration::from_millis(limits::MAILS_MS_MAX);
        for (at, mail) in mails.iter().enumerate() {
            if Instant::now() > until {
                tally.stopped("the time-out of one claim was reached");
                break;
            }
            let position = at + 1;
            let error = match self.send(&mut session, mail, &mut tally.redactor).await {
                Ok(answer) => {
                    tally.accepted(position, &answer);
                    continue;
                }
                Err(error) => error,
            };
            // Hosts and addresses are for this log alone: what is kept is shown to agents.
            let text = tally.redacted(&error.to_string());
            if let MailError::Secret(_) = error {
                tracing::warn!(%intent, error = text, "secret unavailable");
            } else {
                tracing::info!(%intent, mail = position, error = text, "mail not accepted");
            }
            tally.failed(position, &error);
            if !error.is_of_one_mail() {
                break;
            }
        }
        if let Some(session) = session {
            session.quit().await;
        }
    }

    /// Sends one mail. A server may end a session after a number of mails or some time; a mail that
    /// it did not accept then is sent in a new one.
    async fn send(
        &self,
        remaining: &mut Option<MailSession>,
        mail: &Mail,
        redactor: &mut Redactor,
    ) -> Result<MailAnswer, MailError> {
        loop {
            let earlier = remaining.take();
            let is_new = earlier.is_none();
            let mut session = match earlier {
                Some(session) => session,
                None => self.open(redactor).await?,
            };
            self.steps.wait_for_the_lead().await;
            let result = session.send(mail, &|| self.steps.starts()).await;
            match &result {
                Err(error) if !error.is_of_one_mail() => {
                    if is_new || !error.may_pass() {
                        return result;
                    }
                }
                _ => {
                    *remaining = Some(session);
                    return result;
                }
            }
        }
    }

    /// Opens a session; retries while that may help.
    async fn open(&self, redactor: &mut Redactor) -> Result<MailSession, MailError> {
        let begun = Instant::now();
        let mut tries = 0;
        loop {
            let result = self.client.mail_session(&self.server, redactor).await;
            let Err(error) = &result else { return result };
            if !error.may_pass() {
                return result;
            }
            if !self.steps.still() {
                return Err(MailError::Cancelled);
            }
            let pause = pause(self.retries.first_pause, tries);
            if tries >= self.retries.tries_max || begun.elapsed() + pause > self.retries.within {
                return result;
            }
            tries += 1;
            sleep(pause).await;
            if !self.steps.still() {
                return Err(MailError::Cancelled);
            }
        }
    }
}
