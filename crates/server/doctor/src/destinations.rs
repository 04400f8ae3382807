//! Tries a destination by its kind, with the look-ups that read it.

use gate::RuleReads;
use types::{Connector, Destination};

use crate::checks::{Checks, LOGIN};
use crate::connections::{examine_url, plan_url};
use crate::mail::Server;
use crate::node::Context;
use crate::postgres;

pub(crate) const LOOKUPS: &str = "lookups";
const NO_REQUEST: &str = "doctor sends no HTTP request to a destination";

/// `destination` is `None` if look-ups name one that does not exist.
pub(crate) async fn examine(
    context: &Context<'_>,
    destination: Option<&Destination>,
    reads: &RuleReads,
    checks: &mut Checks,
) {
    for lookup in &reads.lookups {
        if let Some(why) = &lookup.mismatch {
            let message = format!("the look-up `{}` would fail: {why}", lookup.name);
            checks.fail(LOOKUPS, message, "correct the look-up or the destination");
        }
    }
    let Some(destination) = destination else { return };
    let texts = Vec::from_iter(destination.texts());
    let urls = match &destination.connector {
        Connector::Worker => {
            return checks.skip("worker", "a worker makes its writes, and the gate makes none");
        }
        Connector::Postgres(target) => {
            let is_writer = !destination.read_only;
            return postgres::examine(context, target, is_writer, reads, checks).await;
        }
        Connector::Smtp(target) => {
            let (host, login, from) = (&*target.host, target.login.as_ref(), &*target.from);
            let server = Server { host, port: target.port, tls: target.tls, login, from };
            server.plan(checks);
            server.examine(context, checks).await;
            return;
        }
        Connector::Http(target) => vec![(&target.url, texts)],
        Connector::Rest(target) => {
            // Reads and writes can go to different hosts, each with its own secrets.
            let requests = target.requests().map(|(_, request)| request);
            let requests = requests.into_iter().filter(|request| !request.url.is_empty());
            requests.map(|request| (&request.url, Vec::from_iter(request.texts()))).collect()
        }
    };
    checks.skip(LOGIN, NO_REQUEST);
    if reads.lookups.iter().any(|lookup| lookup.mismatch.is_none()) {
        checks.skip(LOOKUPS, NO_REQUEST);
    }
    for (url, texts) in urls {
        checks.begin_part();
        plan_url(url, &texts, checks);
        examine_url(context, url, &texts, checks).await;
    }
}
