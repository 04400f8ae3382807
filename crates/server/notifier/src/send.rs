//! One attempt to deliver one notification, by the kind of its receiver.

use gate::ids::unix_ms;
use gate::{Dispatch, Target};
use ledger::forms::outward::PostedMessage;
use outbound::{OutboundRequest, Secrets};
use types::limits::DELIVERY_ATTEMPTS_MAX;
use types::{Channel, ChannelKind, ChannelSettings};

use crate::context::{Context, json_request};
use crate::email;
use crate::json;
use crate::slack;
use crate::undelivered::{Undelivered, host_of, sent};
use crate::webhook;

/// Checks a channel as far as possible without an event; `page` is the address of the review page.
///
/// # Errors
/// What is wrong, after the name of its key if it has one.
pub fn check(channel: &Channel, secrets: &Secrets, page: Option<&str>) -> Result<(), String> {
    let host = match channel.settings.as_deref() {
        Some(ChannelSettings::Email(email)) => {
            email::check(email)?;
            Some(email.host.clone())
        }
        Some(ChannelSettings::Json(json)) => {
            json::check(json, &channel.events, page).map_err(|why| format!("body: {why}"))?;
            outbound::host_of(&channel.url).ok()
        }
        Some(ChannelSettings::SlackApp(_)) | None => outbound::host_of(&channel.url).ok(),
    };
    // A URL that is a secret as a whole reveals its host only when it is used.
    let Some(host) = host else { return Ok(()) };
    let refused =
        channel.texts().into_iter().find_map(|text| secrets.check_host(text, &host).err());
    refused.map_or(Ok(()), |error| Err(error.to_string()))
}

/// Sends once; the events of `others` are in the same message. Returns it if it has buttons.
pub(crate) async fn attempted(
    context: &Context,
    dispatch: &Dispatch,
    others: &[Dispatch],
    attempt: u32,
) -> Result<Option<PostedMessage>, Undelivered> {
    let channel = match &dispatch.to {
        None => {
            let gone = Undelivered::because("there is no such channel any more");
            return Err(Undelivered { is_final: attempt >= DELIVERY_ATTEMPTS_MAX, ..gone });
        }
        Some(Target::SealedWebhook) => {
            let why = "the webhook's secret cannot be opened; register it again";
            return Err(Undelivered::because(why));
        }
        Some(Target::Webhook { url, secret }) => {
            // Text of an agent: nothing in it refers to a secret of this node.
            let body = webhook::body(dispatch, attempt);
            let request = signed(dispatch, url.clone(), secret.as_deref(), body);
            return sent(&context.webhooks, request).await.map(|()| None);
        }
        Some(Target::Channel(channel)) => channel.as_ref(),
    };
    match channel.settings.as_deref() {
        Some(ChannelSettings::SlackApp(app)) => {
            return slack::app::send(context, (channel, app), dispatch, others).await;
        }
        _ if dispatch.row.updates.is_some() => {
            return Err(Undelivered::for_good("the channel is no Slack app any more"));
        }
        Some(ChannelSettings::Email(email)) => {
            email::send(context, email, dispatch, others).await?;
        }
        Some(ChannelSettings::Json(json)) => {
            json::send(context, (channel, json), dispatch, others).await?;
        }
        None => {
            let request = of_webhook(context, (dispatch, others), channel, attempt).await?;
            sent(&context.client, request).await?;
        }
    }
    Ok(None)
}

/// The request to a webhook: one of Slack, or one that takes the gate's own format.
async fn of_webhook(
    context: &Context,
    (dispatch, others): (&Dispatch, &[Dispatch]),
    channel: &Channel,
    attempt: u32,
) -> Result<OutboundRequest, Undelivered> {
    let namespace = dispatch.namespace_name.as_str();
    let url = context.secrets.resolve_url(&channel.url, namespace).await?;
    if channel.kind == ChannelKind::Slack {
        let body = slack::body(dispatch, others, context.page.as_deref());
        return Ok(json_request(url.expose().to_owned(), vec![], body));
    }
    let host = host_of(url.expose())?;
    let body = webhook::body(dispatch, attempt);
    let text = channel.secret.as_deref().unwrap_or_default();
    let secret = context.secrets.resolve(text, namespace, &host).await?;
    let key = channel.secret.is_some().then(|| secret.expose());
    Ok(signed(dispatch, url.expose().to_owned(), key, body))
}

fn signed(
    dispatch: &Dispatch,
    url: String,
    secret: Option<&str>,
    body: Vec<u8>,
) -> OutboundRequest {
    let mut headers = vec![("X-Gate-Delivery-ID".to_owned(), dispatch.row.id.to_string())];
    if let Some(secret) = secret {
        let signature = webhook::signature(secret, unix_ms(), &body);
        headers.push(("X-Gate-Signature".into(), signature));
    }
    json_request(url, headers, body)
}

#[cfg(test)]
mod tests {
    use outbound::{AddressRule, Client, Roots, SecretDeclaration, SecretSource};
    use types::{Digest, Notice};

    use super::*;
    use crate::fixtures::dispatch;

    /// Means that may connect to this machine for channels, and nowhere private for webhooks.
    fn context(file: &str) -> Context {
        let client = |rule| Client::new(rule, Roots::none());
        let declared = |name: &str, host: &str| SecretDeclaration {
            name: name.into(),
            source: SecretSource::File(file.into()),
            namespaces: Vec::new(),
            hosts: vec![host.into()],
        };
        let secrets = vec![declared("hook_signing", "127.0.0.1"), declared("other", "a.example")];
        let channels = client(AddressRule::new(&["127.0.0.0/8"]).unwrap());
        let webhooks = client(AddressRule::public_only());
        Context::new(channels, webhooks, Secrets::new(secrets).unwrap(), None)
    }

    fn channel(url: &str, secret: Option<&str>) -> Option<Target> {
        Some(Target::Channel(Box::new(Channel {
            name: "ops".into(),
            kind: ChannelKind::Webhook,
            url: url.into(),
            secret: secret.map(str::to_owned),
            events: vec![Notice::Held],
            resources: Vec::new(),
            digest: Digest::of(b""),
            source: Vec::new(),
            groups: None,
            settings: None,
            shows_values: false,
        })))
    }

    #[tokio::test]
    #[rustfmt::skip]
    async fn what_is_kept_names_nothing_of_this_node() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        drop(listener);
        let here = format!("http://127.0.0.1:{port}/hook");
        let webhook = |url: &str| Some(Target::Webhook { url: url.into(), secret: None });
        let cases = [
            (None,                                           "no such channel"),
            (Some(Target::SealedWebhook),                    "secret cannot be opened"),
            (channel(&here, Some("${secret:hook_signing}")), "secret_unavailable"),
            (channel(&here, Some("${secret:other}")),        "secret_not_permitted"),
            (channel(&here, Some("${secret:nobody}")),       "secret_undeclared"),
            (channel("${secret:hook_signing}", None),        "secret_unavailable"),
            (channel("ftp://127.0.0.1/", None),              "invalid or unsupported"),
            (channel(&here, None),                           "no connection: connection refused"),
            (channel("http://10.0.0.7/", None),              "does not let it connect"),
            // Webhooks may not reach everything that channels may.
            (webhook(&here),                                 "does not let it connect"),
        ];
        let context = context("/etc/qgate/crm.key");
        for (to, expected) in cases {
            let told = Dispatch { to, ..dispatch(Notice::Held) };
            let error = attempted(&context, &told, &[], 1).await.unwrap_err();
            assert!(error.why.contains(expected), "{error:?}");
            assert_eq!(error.wants_secret, error.why.starts_with("secret_"), "{error:?}");
            for private in ["/etc", "crm.key", "hook_signing", "nobody", "127.0.0.1", "10.0.0.7"] {
                assert!(!error.why.contains(private), "{error:?}");
            }
        }
    }
}
