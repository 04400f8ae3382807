//! Where an OpenAPI document says that its operations are served.

use serde_json::Value;
use url::Url;

/// One server of a document, a path or an operation.
#[derive(Clone)]
pub(super) struct Server {
    /// As the document has it, with the defaults of its variables.
    pub(super) url: String,
    /// `None` unless the URL is one for HTTP, with a host.
    pub(super) origin: Option<String>,
    /// The path that comes before those of the operations.
    pub(super) base: String,
}

impl Server {
    /// The first server of a document.
    pub(super) fn from_document(document: &Value) -> Self {
        let first = by_schemes(document, &document["schemes"]).or_else(|| listed(document));
        let first = first.and_then(|servers| servers.into_iter().next());
        first.unwrap_or_else(|| Self::new(text(&document["basePath"])))
    }

    /// The servers that an operation or its path has in place of the document's, if there are any.
    pub(super) fn overrides(
        document: &Value,
        item: &Value,
        operation: &Value,
    ) -> Option<Vec<Self>> {
        let schemes = operation.get("schemes").and_then(|own| by_schemes(document, own));
        schemes.or_else(|| listed(operation)).or_else(|| listed(item))
    }

    /// Whether it is at this origin. A URL without a host is wherever the service is.
    pub(super) fn is_at(&self, origin: Option<&str>) -> bool {
        match &self.origin {
            Some(own) => Some(own.as_str()) == origin,
            None => self.url.starts_with('/') && !self.url.starts_with("//"),
        }
    }

    fn new(url: String) -> Self {
        // `//host` has the scheme by which the document was fetched, and this is the safe one.
        let whole = if url.starts_with("//") { format!("https:{url}") } else { url.clone() };
        let (origin, path) = match Url::parse(&whole) {
            Ok(parsed) if matches!(parsed.scheme(), "http" | "https") => {
                (Some(parsed.origin().ascii_serialization()), parsed.path().to_owned())
            }
            _ => (None, Some(whole).filter(|path| path.starts_with('/')).unwrap_or_default()),
        };
        Self { url, origin, base: path.trim_end_matches('/').to_owned() }
    }
}

/// The servers of version 2, with the one for HTTPS first.
fn by_schemes(document: &Value, schemes: &Value) -> Option<Vec<Server>> {
    let (host, base) = (document["host"].as_str()?, text(&document["basePath"]));
    let schemes = schemes.as_array().into_iter().flatten();
    let mut schemes: Vec<_> = schemes.map(|scheme| text(scheme).to_ascii_lowercase()).collect();
    schemes.extend(schemes.is_empty().then(|| "https".to_owned()));
    schemes.sort_by_key(|scheme| (scheme != "https", scheme != "http"));
    Some(schemes.iter().map(|scheme| Server::new(format!("{scheme}://{host}{base}"))).collect())
}

/// The servers of version 3.
fn listed(owner: &Value) -> Option<Vec<Server>> {
    let servers = owner["servers"].as_array().filter(|servers| !servers.is_empty())?;
    let server = |server: &Value| {
        let mut url = text(&server["url"]);
        for (name, variable) in server["variables"].as_object().into_iter().flatten() {
            url = url.replace(&format!("{{{name}}}"), &text(&variable["default"]));
        }
        Server::new(url)
    };
    Some(servers.iter().map(server).collect())
}

/// YAML makes a number of a port without quotes.
fn text(value: &Value) -> String {
    match value {
        Value::Number(number) => number.to_string(),
        other => other.as_str().unwrap_or_default().to_owned(),
    }
}
