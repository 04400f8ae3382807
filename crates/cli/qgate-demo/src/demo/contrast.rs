//! What the same requests do without a gate: sent directly, to a second set of the same targets.

use std::time::Duration;

use outbound::{AddressRule, Client, OutboundRequest, Roots};
use qgate_terminal::failure::Failure;
use serde_json::{Value, json};
use types::limits::CAPTURE_BYTES_MAX;

use crate::demo::fixtures;
use crate::demo::report::Report;
use crate::demo::salesforce::{CLIENT_ID, COLLECTIONS_PATH, TOKEN_PATH, updates};
use crate::demo::story::{BROKEN, CLEARED, LEAD, MESSAGES, RECORDS};
use crate::demo::targets::{MAIL_PATH, PHONE_PATH, Targets};

/// The timeout of one request.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Sends what the agents asked for in the first place to targets of its own, and counts.
///
/// # Errors
/// A target that cannot be started or reached.
pub(crate) async fn tell(report: &mut Report) -> Result<(), Failure> {
    report.scene("6  Without the gate: the same requests, sent directly to second targets");
    let targets = Targets::start().await?;
    let addresses =
        AddressRule::new(&["127.0.0.0/8"]).map_err(|error| Failure::refused(error.to_string()))?;
    let client = Client::new(addresses, Roots::none());
    overwrite(&client, &targets, &[fixtures::bulk_overwrite()]).await?;
    let call = fixtures::call();
    let requests = [
        (targets.phone.url(PHONE_PATH), call.clone()),
        (targets.phone.url(PHONE_PATH), call),
        (targets.mail.url(MAIL_PATH), fixtures::broken_batch()),
    ];
    for (url, intent) in requests {
        send(&client, ("POST", url), None, &intent["payload"]).await?;
    }
    let (written, cleared) = targets.crm.seen(|crm| (crm.written, crm.cleared));
    report.check("records written at the CRM", RECORDS, written);
    report.headline("clean values cleared at the CRM", CLEARED, cleared);
    let fresh = Targets::start().await?;
    overwrite(&client, &fresh, &fixtures::slices()).await?;
    let (written, cleared) = fresh.crm.seen(|crm| (crm.written, crm.cleared));
    report.check("records written in slices at another CRM", RECORDS, written);
    report.check("clean values cleared in slices", CLEARED, cleared);
    let calls = targets.phone.seen(|phone| phone.calls_to(LEAD));
    report.headline(&format!("calls to {LEAD}"), 2, calls);
    let (sent, broken) = targets.mail.seen(|mail| (mail.sent, mail.broken));
    report.check("mails sent", MESSAGES, sent);
    report.headline("mails with a token", BROKEN, broken);
    Ok(())
}

/// Logs in at the CRM and writes the records of these intents.
async fn overwrite(client: &Client, targets: &Targets, intents: &[Value]) -> Result<(), Failure> {
    let secret = targets.crm.seen(|crm| crm.secret().to_owned());
    let asked = json!({
        "grant_type": "client_credentials", "client_id": CLIENT_ID, "client_secret": secret,
    });
    let session = send(client, ("POST", targets.crm.url(TOKEN_PATH)), None, &asked).await?;
    for update in intents.iter().flat_map(|intent| updates(&intent["payload"])) {
        let to = ("PATCH", targets.crm.url(COLLECTIONS_PATH));
        send(client, to, session["access_token"].as_str(), &update).await?;
    }
    Ok(())
}

async fn send(
    client: &Client,
    (method, url): (&str, String),
    session: Option<&str>,
    body: &Value,
) -> Result<Value, Failure> {
    let mut headers = vec![("Content-Type".to_owned(), "application/json".to_owned())];
    headers.extend(session.map(|session| ("Authorization".into(), format!("Bearer {session}"))));
    let request = OutboundRequest {
        method: method.into(),
        url,
        headers,
        body: body.to_string().into_bytes().into(),
        timeout: TIMEOUT,
        keeps: CAPTURE_BYTES_MAX,
    };
    let failed = |what: String| Failure::refused(format!("a local target failed: {what}"));
    match client.send(request).await {
        Ok(answer) if answer.status == 200 => {
            Ok(serde_json::from_slice(&answer.body).unwrap_or_default())
        }
        Ok(answer) => Err(failed(format!("it answered {}", answer.status))),
        Err(error) => Err(failed(error.to_string())),
    }
}
