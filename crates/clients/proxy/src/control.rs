//! The requests by which `qgate proxy run` follows and resumes a run, at the proxy's own address.
//!
//! Invariant: a client reaches only the runs of its own agent.

use calls::Beginning;
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::{Method, Uri};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};

use crate::answer::{Refusal, Response, whole};
use crate::clients::Caller;
use crate::limits::RUN_INTENTS_MAX;
use crate::resume::{Ending, advise, end, join, resume};

/// The first segment of their paths.
pub(crate) const PREFIX: &str = "qgate";

/// Whether a request to the proxy's own address is one of these.
pub(crate) fn is_control(uri: &Uri) -> bool {
    uri.authority().is_none() && uri.path().split('/').nth(1) == Some(PREFIX)
}

pub(crate) async fn answer(
    caller: &Caller,
    method: &Method,
    uri: &Uri,
) -> Result<Response, Refusal> {
    let (agent, gate) = (&caller.agent, &caller.agent.gate);
    let segments = uri.path().split('/').skip(2);
    let segments = Vec::from_iter(segments.map(|it| percent_decode_str(it).decode_utf8_lossy()));
    let segments: Vec<&str> = segments.iter().map(AsRef::as_ref).collect();
    let value = |name: &str| {
        let mut fields = uri.query().unwrap_or_default().split('&');
        fields.find_map(|field| field.strip_prefix(name)?.strip_prefix('='))
    };
    let number = |name: &str| value(name).and_then(|text| text.parse::<u64>().ok());
    let flag = |name: &str| value(name) == Some("true");
    let body: Value = match (method.as_str(), &segments[..]) {
        ("GET", ["runs", run]) => {
            let listing = gate.run(run, None, RUN_INTENTS_MAX).await;
            let listing = listing.map_err(|error| without_a_write(error.into()))?;
            json!(listing.map(|listing| listing.intents))
        }
        ("GET", ["runs", run, "notices"]) => json!(agent.notices.after(run, number("after"))),
        ("POST", ["runs", run, "join"]) => json!(join(agent, run, flag("reports_exit")).await),
        ("POST", ["runs", run, "resume"]) => {
            let (is_job, may_be_new) = (flag("job"), flag("may_be_new"));
            let how = Beginning { is_job, may_be_new, accepts_writes: flag("accepts_writes") };
            json!(resume(agent, run, how).await.map_err(without_a_write)?)
        }
        ("POST", ["runs", _, "check"]) => {
            let job = caller.resumed()?.and_then(|start| start.job.clone());
            let job = job.ok_or_else(|| Refusal::bad_request("this run is not a job"))?;
            json!(job.check(number("checked").unwrap_or_default()).await)
        }
        ("POST", ["runs", _, "interrupt"]) => {
            caller.close_job("it has got a signal");
            Value::Null
        }
        ("POST", ["runs", run, "end"]) => match caller.resumed() {
            Ok(start) => json!(end(gate, run, start.as_deref(), value("success")).await),
            Err(_) => {
                let why = "the proxy was restarted, or a newer start has taken this one's place";
                json!(Ending { why_not: Some(why.into()), ..Ending::default() })
            }
        },
        ("GET", ["runs", run, "advice"]) => {
            let advice = advise(gate, run, value("start"), flag("work_left")).await;
            json!(advice.map_err(without_a_write)?)
        }
        _ => return Err(Refusal::bad_request("the proxy has no such route")),
    };
    let mut response = whole(json!({ "result": body }).to_string().into());
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    Ok(response)
}

/// The usual message for an outage is about a write.
fn without_a_write(refusal: Refusal) -> Refusal {
    match refusal.code {
        "gate_unavailable" => {
            Refusal::new(refusal.code, "the gate is unavailable; try again once it answers")
        }
        _ => refusal,
    }
}
