//! Tries a PostgreSQL destination: the connection, the login, and then the user's privileges.

mod catalogue;
mod grants;
mod lookups;
mod needs;

use std::error::Error as _;
use std::time::Duration;

use executor::connectors::postgres::inspection::{Inspection, OpenError, open, quoted_name};
use gate::RuleReads;
use outbound::{Opened, Redactor};
use tokio::time::timeout;
use tokio_postgres::Error;
use types::PostgresTarget;
use types::destination::secret_names;
use types::limits::CONNECT_MS_MAX;

use self::catalogue::{Catalogue, Unreadable};
use self::grants::{GRANTS, UNDO_GRANTS};
use crate::checks::{CONNECTION, Checks, LOGIN, TLS};
use crate::connections::{self, Failure, STEPS, explain};
use crate::destinations::LOOKUPS;
use crate::node::Context;
use crate::secrets::{self, Host};

/// Longer than the limit of a connection, whose own error says more.
const STEP_WITHIN: Duration = Duration::from_millis(CONNECT_MS_MAX + 1_000);
const TLS_OFF: &str = "turn on `ssl` at the server, or set `tls: off` in `connect`";
const WRONG_PORT: &str = "check that `host` and `port` are those of a PostgreSQL server";

pub(crate) async fn examine(
    context: &Context<'_>,
    target: &PostgresTarget,
    is_writer: bool,
    reads: &RuleReads,
    checks: &mut Checks,
) {
    let texts = Vec::from_iter(target.password.as_deref());
    let lookups = Vec::from_iter(reads.lookups.iter().filter(|one| one.mismatch.is_none()));
    connections::plan(&texts, target.tls, checks);
    checks.plan(&[(LOGIN, true), (GRANTS, is_writer), (UNDO_GRANTS, is_writer)]);
    checks.plan(&[(LOOKUPS, !lookups.is_empty())]);
    let has_secrets = secrets::examine(context, &texts, Host::Named(&target.host), checks).await;
    if !context.may_connect(checks) {
        return;
    }
    let stream = match connect(context, target).await {
        Ok(stream) => stream,
        Err(failure) => return failure.record(checks),
    };
    checks.pass(&STEPS);
    if !has_secrets {
        return secrets::stop_for_lack(checks);
    }
    let mut redactor = Redactor::new();
    let Some(session) = log_in(context, target, stream, &mut redactor, checks).await else {
        return;
    };
    let inspected = async {
        let catalogue = Catalogue::read(&session).await?;
        if is_writer {
            grants::examine(&catalogue, target, &reads.before_fields, checks).await?;
        }
        for lookup in lookups {
            lookups::examine(&catalogue, target, lookup, &redactor, checks).await?;
        }
        Ok::<_, Unreadable>(())
    };
    if let Err(error) = inspected.await {
        let check = checks.pending().first().copied().unwrap_or(LOOKUPS);
        let why = match error {
            Unreadable::Failed(error) => describe(&error, &redactor),
            Unreadable::Malformed => "the answer is not one of PostgreSQL".to_owned(),
        };
        let message = format!("the catalogue cannot be read: {why}");
        checks.fail(check, message, "see the server's log, and run `qgate doctor` again");
    }
}

async fn connect(context: &Context<'_>, target: &PostgresTarget) -> Result<Opened, Failure> {
    match timeout(STEP_WITHIN, open(&context.outbound.client, target)).await {
        Ok(Ok(stream)) => Ok(stream),
        Ok(Err(OpenError::NotConnected(error))) => {
            Err(explain(&error, context.shows_details, TLS_OFF))
        }
        Ok(Err(OpenError::NoTls)) => {
            Err(Failure::new(TLS, "the server has no TLS, but `tls` is `require`", TLS_OFF))
        }
        Ok(Err(OpenError::Closed(_))) | Err(_) => Err(Failure::new(
            CONNECTION,
            "the server did not answer as PostgreSQL does",
            WRONG_PORT,
        )),
    }
}

async fn log_in(
    context: &Context<'_>,
    target: &PostgresTarget,
    stream: Opened,
    redactor: &mut Redactor,
    checks: &mut Checks,
) -> Option<Inspection> {
    let reference = target.password.as_deref().unwrap_or_default();
    let revealed = context.outbound.secrets.resolve(reference, &context.namespace, &target.host);
    let revealed = revealed.await.inspect_err(|error| {
        secrets::report(context, error, Host::Named(&target.host), checks);
    });
    let revealed = revealed.ok()?;
    redactor.learn(&revealed);
    let password = target.password.is_some().then(|| revealed.expose());
    let error = match timeout(STEP_WITHIN, Inspection::log_in(stream, target, password)).await {
        Ok(Ok(session)) => {
            checks.pass(&[LOGIN]);
            return Some(session);
        }
        Ok(Err(error)) => error,
        Err(_) => {
            checks.fail(LOGIN, "the server did not answer the login", WRONG_PORT);
            return None;
        }
    };
    let code = error.code().map(|code| code.code());
    // The server's text can have the node's address.
    let message = match (code, context.shows_details) {
        (Some(code), false) => format!("PostgreSQL rejected the login (code {code})"),
        (Some(_), true) => format!("PostgreSQL rejected the login: {}", describe(&error, redactor)),
        (None, _) => format!("the login failed: {}", describe(&error, redactor)),
    };
    let (mut sql, secret) = (Vec::new(), secret_names(reference).next());
    let cure = match (code, secret) {
        (Some("28P01"), Some(secret)) => {
            format!("correct the value of the secret `{secret}`, or `user` in `connect`")
        }
        (Some("28000"), _) if !target.tls && offers_tls(context, target).await => {
            "set `tls: require` in `connect`, or admit the user without TLS in `pg_hba.conf`".into()
        }
        (Some("28000"), _) => "give the user `LOGIN`, and admit it in `pg_hba.conf`".into(),
        (Some("3D000"), _) => "correct `database` in `connect`".into(),
        (Some("42501"), _) => {
            let (database, user) = (quoted_name(&target.database), quoted_name(&target.user));
            sql.push(format!("GRANT CONNECT ON DATABASE {database} TO {user};"));
            "run this as the owner of the database".into()
        }
        (None, None) if message.contains("password") => "add `password` to `connect`".into(),
        (None, _) => WRONG_PORT.into(),
        (Some(_), _) => "see the server's log".into(),
    };
    checks.fail(LOGIN, message, cure).sql = sql;
    None
}

async fn offers_tls(context: &Context<'_>, target: &PostgresTarget) -> bool {
    let with_tls = PostgresTarget { tls: true, ..target.clone() };
    let opened = timeout(STEP_WITHIN, open(&context.outbound.client, &with_tls)).await;
    matches!(opened, Ok(Ok(_) | Err(OpenError::NotConnected(_))))
}

/// The server's message or the driver's, without the password.
fn describe(error: &Error, redactor: &Redactor) -> String {
    redactor.text(&match (error.as_db_error(), error.source()) {
        (Some(reported), _) => reported.message().to_owned(),
        (None, Some(cause)) => cause.to_string(),
        (None, None) => error.to_string(),
    })
}
