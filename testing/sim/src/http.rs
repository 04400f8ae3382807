//! HTTP requests of clients over simulated sockets.

use std::ops::RangeInclusive;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::Request;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use platform::net::TcpStream;
use rand::RngExt as _;
use rand::rngs::StdRng;
use serde_json::Value;

use crate::cluster::{HTTP_PORT, NODES};

/// Back-off before a request is sent again.
pub(crate) const AGAIN: Duration = Duration::from_millis(50);

/// Time-out for an answer.
const WAIT: Duration = Duration::from_secs(15);

/// Time-out for a connection to a node that may be down.
const CONNECT_WAIT: Duration = Duration::from_millis(200);

/// An answer: its status, its term, and its body.
#[derive(Debug)]
pub(crate) struct SimResponse {
    pub(crate) status: u16,
    pub(crate) term: Option<u64>,
    pub(crate) body: Value,
}

/// A request that may go to any node.
pub(crate) struct Question<'a> {
    pub(crate) method: &'a str,
    pub(crate) path: &'a str,
    /// The caller's API key.
    pub(crate) key: &'a str,
    pub(crate) idempotency_key: Option<&'a str>,
    pub(crate) body: &'a Value,
}

impl Question<'_> {
    /// Sends it to one node after the other until one gives a definite answer.
    pub(crate) async fn answer(&self, numbers: &mut StdRng) -> SimResponse {
        self.answer_with(&[], numbers).await
    }

    /// The same with further headers.
    pub(crate) async fn answer_with(
        &self,
        headers: &[(&str, &str)],
        numbers: &mut StdRng,
    ) -> SimResponse {
        self.answer_from(NODES, headers, numbers).await
    }

    /// The same from one of these nodes.
    pub(crate) async fn answer_from(
        &self,
        nodes: RangeInclusive<u64>,
        headers: &[(&str, &str)],
        numbers: &mut StdRng,
    ) -> SimResponse {
        loop {
            let node = numbers.random_range(nodes.clone());
            match send_with(node, self, headers).await {
                // 500 means that something broke.
                Ok(answer) if answer.status != 429 && answer.status <= 500 => return answer,
                _ => tokio::time::sleep(AGAIN).await,
            }
        }
    }
}

/// Sends one request to a node; `Err` if no answer arrived.
pub(crate) async fn send(
    node: u64,
    method: &str,
    path: &str,
    key: &str,
    idempotency_key: Option<&str>,
    body: &Value,
) -> Result<SimResponse, String> {
    send_with(node, &Question { method, path, key, idempotency_key, body }, &[]).await
}

async fn send_with(
    node: u64,
    question: &Question<'_>,
    headers: &[(&str, &str)],
) -> Result<SimResponse, String> {
    let Question { method, path, key, idempotency_key, body } = *question;
    let exchange = async {
        let connecting = TcpStream::connect((format!("n{node}"), HTTP_PORT));
        let stream = tokio::time::timeout(CONNECT_WAIT, connecting).await??;
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
        let running = tokio::spawn(connection);
        let mut request = Request::builder()
            .method(method)
            .uri(path)
            .header("host", "gate")
            .header("authorization", format!("Bearer {key}"));
        if let Some(key) = idempotency_key {
            request = request.header("idempotency-key", key);
        }
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        // A string is a document, and an array has the lines of a batch.
        let (bytes, kind) = match body {
            Value::Null => (Vec::new(), None),
            Value::String(text) => (text.clone().into_bytes(), Some("application/yaml")),
            Value::Array(lines) => {
                let lines: Vec<String> = lines.iter().map(Value::to_string).collect();
                (lines.join("\n").into_bytes(), Some("application/x-ndjson"))
            }
            json => (json.to_string().into_bytes(), Some("application/json")),
        };
        if let Some(kind) = kind {
            request = request.header("content-type", kind);
        }
        let request = request.body(Full::new(Bytes::from(bytes)))?;
        let response = sender.send_request(request).await?;
        let status = response.status().as_u16();
        let term = response.headers().get("gate-term");
        let term = term.and_then(|term| term.to_str().ok()?.parse().ok());
        let bytes = response.into_body().collect().await?.to_bytes();
        running.abort();
        let body = if body.is_array() {
            let lines = serde_json::Deserializer::from_slice(&bytes).into_iter::<Value>();
            Value::Array(lines.map_while(Result::ok).collect())
        } else {
            serde_json::from_slice(&bytes).unwrap_or(Value::Null)
        };
        Ok::<_, Box<dyn std::error::Error + Send + Sync>>(SimResponse { status, term, body })
    };
    match tokio::time::timeout(WAIT, exchange).await {
        Ok(Ok(answer)) => Ok(answer),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err("no answer in time".to_owned()),
    }
}
