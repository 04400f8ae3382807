//! Tries a mail server up to the sender of a mail. It names no recipient, and sends no mail.

use std::time::Duration;

use outbound::{MailError, MailLogin, MailServer, MailStep, Redactor, mailbox};
use types::{SmtpLogin, SmtpTls};

use crate::checks::{CONNECTION, Checks, LOGIN, TLS};
use crate::connections::{self, Failure, STEPS, explain};
use crate::node::Context;
use crate::secrets::{self, Host};

const SENDER: &str = "sender";
/// How long the server has for a session, and for the sender.
const ANSWER_WITHIN: Duration = Duration::from_secs(8);
const OTHER_MODE: &str =
    "set `tls` to the port's mode, which is usually `starttls` for 587 and `implicit` for 465";

/// The mail settings of a destination or a channel.
pub(crate) struct Server<'a> {
    pub(crate) host: &'a str,
    pub(crate) port: u16,
    pub(crate) tls: SmtpTls,
    pub(crate) login: Option<&'a SmtpLogin>,
    pub(crate) from: &'a str,
}

impl Server<'_> {
    pub(crate) fn plan(&self, checks: &mut Checks) {
        connections::plan(&self.texts(), self.tls != SmtpTls::Off, checks);
        checks.plan(&[(LOGIN, self.login.is_some()), (SENDER, true)]);
    }

    /// Returns whether a mail could follow.
    pub(crate) async fn examine(&self, context: &Context<'_>, checks: &mut Checks) -> bool {
        let Self { host, port, tls, login, from } = *self;
        let has_secrets = secrets::examine(context, &self.texts(), Host::Named(host), checks).await;
        let from = match mailbox(from) {
            Ok(from) => from.email,
            Err(why) => {
                checks.fail(SENDER, why, "correct `from`");
                return false;
            }
        };
        if !context.may_connect(checks) {
            return false;
        }
        let (secrets, namespace) = (&context.outbound.secrets, context.namespace.as_str());
        let login = login.filter(|_| has_secrets);
        let login = login.map(|login| MailLogin { login, secrets, namespace });
        let server =
            MailServer { host, port, tls, hello: from.domain(), login, timeout: ANSWER_WITHIN };
        let session = context.outbound.client.mail_session(&server, &mut Redactor::new()).await;
        let session = match session {
            Ok(session) => session,
            Err(error) => {
                session_failure(context, &error).record(checks);
                return false;
            }
        };
        checks.pass(&STEPS);
        if !has_secrets {
            secrets::stop_for_lack(checks);
            session.quit().await;
            return false;
        }
        checks.pass(&[LOGIN]);
        let Err(error) = session.quit_after_trying(&from).await else {
            checks.pass(&[SENDER]);
            return true;
        };
        let cure = match (self.tls, self.login) {
            (SmtpTls::Off, _) => "set `tls: starttls` if the server requires it, or correct `from`",
            (_, None) => "add `user` and `password` if the server requires them, or correct `from`",
            (_, Some(_)) => "set `from` to an address that this user may send from",
        };
        checks.fail(SENDER, error.public(), cure);
        false
    }

    fn texts(&self) -> Vec<&str> {
        self.login.iter().flat_map(|login| [&*login.user, &*login.password]).collect()
    }
}

/// The server's own text is left out, because it may repeat the login.
fn session_failure(context: &Context<'_>, error: &MailError) -> Failure {
    let message = error.public();
    match error {
        MailError::NotConnected(error) => explain(error, context.shows_details, OTHER_MODE),
        MailError::Lacks(what) if what.starts_with("TLS") => {
            Failure::new(TLS, message, "turn on TLS at the server, or set `tls: off`")
        }
        MailError::Lacks(_) => {
            Failure::new(LOGIN, message, "remove `user` and `password` if the server needs none")
        }
        MailError::Refused { step: MailStep::Login, .. } => {
            Failure::new(LOGIN, message, "correct `user`, or the value of the password's secret")
        }
        MailError::Refused { .. } => {
            Failure::new(CONNECTION, message, "let the server accept sessions from the node")
        }
        _ => Failure::new(CONNECTION, message, OTHER_MODE),
    }
}
