//! Tries a channel, and sends its test message.

use types::{Channel, ChannelSettings};

use crate::checks::Checks;
use crate::connections::{RESTART, examine_url, plan_url};
use crate::mail::Server;
use crate::node::Context;

const MESSAGE: &str = "message";

pub(crate) async fn examine(context: &Context<'_>, channel: &Channel, checks: &mut Checks) {
    let is_requested = context.run.request.send_test == Some(true);
    let sends = is_requested && context.is_sender && !channel.mails_approvers();
    if channel.mails_approvers() {
        checks.skip(MESSAGE, "the channel has no fixed recipients");
    } else if !is_requested {
        checks.skip(MESSAGE, "`qgate doctor --send-test` sends one");
    }
    let is_ready = if let Some(ChannelSettings::Email(email)) = channel.settings.as_deref() {
        let (host, login, from) = (&*email.host, email.login.as_ref(), &*email.from);
        let server = Server { host, port: email.port, tls: email.tls, login, from };
        server.plan(checks);
        checks.plan(&[(MESSAGE, sends)]);
        server.examine(context, checks).await
    } else {
        let texts = channel.texts();
        plan_url(&channel.url, &texts, checks);
        checks.plan(&[(MESSAGE, sends)]);
        examine_url(context, &channel.url, &texts, checks).await
    };
    if !is_ready {
        return;
    }
    let outbound = context.outbound;
    // The node that accepted the document may have had another configuration.
    if let Err(why) = notifier::check(channel, &outbound.secrets, outbound.page.as_deref()) {
        checks.fail("template", why, format!("set `outbound.page_url` {RESTART}"));
    } else if sends {
        let (namespace, caller) = (&context.namespace, &context.run.caller);
        match notifier::send_test(&outbound.channels, channel, namespace, caller).await {
            Ok(()) => checks.pass_with(MESSAGE, "the receiver accepted a test message"),
            Err(why) => {
                let cure = "correct the channel's URL, credentials or recipients";
                checks.fail(MESSAGE, format!("the test message failed: {why}"), cure);
            }
        }
    }
}
