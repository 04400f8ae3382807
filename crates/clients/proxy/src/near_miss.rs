//! A write without a route that a lenient server could take for one with a route.
//!
//! Invariant: the rules of every such route judge it, on the values that the server may read.

use payloads::http::{FromUrl, RESEMBLED_ROUTES_MAX, form};
use serde_json::Value;

use crate::answer::Refusal;
use crate::config::is_plain;
use crate::pattern::Params;
use crate::plan::{Parsed, agrees};
use crate::route::{self, Matched, Route};

/// How the gate is told about a near miss.
pub(crate) struct NearMiss {
    /// The resources of all routes that it resembles.
    pub(crate) resources: Vec<String>,
    /// The action, the parameters and the payload that the first of those would give it.
    pub(crate) action: String,
    pub(crate) params: Params,
    pub(crate) from_url: FromUrl,
}

impl NearMiss {
    /// Returns `None` if the request resembles no write.
    pub(crate) fn find(routes: &[Route], request: &Parsed) -> Result<Option<Self>, Refusal> {
        let (mut resources, mut first) = (Vec::new(), None);
        let spellings = [&request.path.segments, &request.path.divided_at_escaped_slashes()];
        for method in request.overriding_methods().into_iter().chain([request.method.clone()]) {
            for segments in spellings {
                for found in
                    route::resembled(routes, &method, segments).map_err(Refusal::by_route)?
                {
                    resources.extend(resource(&found).filter(|name| !resources.contains(name)));
                    first.get_or_insert_with(|| (format!("{method} {}", found.pattern), found));
                }
            }
        }
        let Some((action, found)) = first else { return Ok(None) };
        if resources.len() > RESEMBLED_ROUTES_MAX {
            return Err(Refusal::bad_request("it resembles too many routes; spell it like one"));
        }
        let from_url = url_values(&found, request)?;
        Ok(Some(Self { resources, action, params: found.params, from_url }))
    }
}

/// The route's resource. A server may ignore what follows the plain start of a parameter.
fn resource(Matched { route, params, .. }: &Matched<'_>) -> Option<String> {
    let stem = |value: &str| {
        let letters = value.trim().to_ascii_lowercase();
        letters.chars().take_while(|letter| is_plain(letter.encode_utf8(&mut [0; 4]))).collect()
    };
    let stems = params.iter().map(|(name, value)| (name.clone(), stem(value)));
    route.resource(params).or_else(|| route.resource(&stems.collect()))
}

/// Many servers read a field from the query as well as from the body.
fn url_values(found: &Matched<'_>, request: &Parsed) -> Result<FromUrl, Refusal> {
    let Matched { route, params, .. } = found;
    let Some(body) = request.body.value.as_object() else {
        return Ok(FromUrl::Fields(Params::new()));
    };
    let in_query = form::nest(&request.query).map_err(Refusal::bad_request)?;
    let in_query = in_query.as_object().into_iter().flatten();
    let in_path = route.to_payload.iter().filter_map(|name| Some((name, params.get(name)?)));
    let in_path = in_path.map(|(name, value)| (name, Value::from(value.as_str())));
    let mut added = Params::new();
    for (name, value) in in_query.map(|(name, value)| (name, value.clone())).chain(in_path) {
        let is_same =
            |sent: &Value| value.as_str().map_or(*sent == value, |text| agrees(sent, text));
        let earlier = value.as_str().and_then(|text| added.insert(name.clone(), text.to_owned()));
        if !body.get(name).into_iter().chain(&earlier.map(Value::from)).all(is_same) {
            let why = format!("it has two values for {name:?}, and rules can judge only one");
            return Err(Refusal::bad_request(why));
        }
    }
    let record = route.record.as_ref().and_then(|name| params.get(name));
    Ok(record.map_or(FromUrl::Fields(added), |id| FromUrl::Record(id.clone())))
}
