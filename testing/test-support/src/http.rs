//! A mock HTTP service on loopback, whose answers the test gives, mostly in JSON.

use std::collections::HashMap;

use serde_json::Value;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

/// One request.
#[derive(Debug, Clone)]
pub struct MockRequest {
    /// Method and path, as `POST /calls`.
    pub line: String,
    /// By their names in lower case.
    pub headers: HashMap<String, String>,
    pub body: String,
}

impl MockRequest {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {}", self.body))
    }
}

/// The answer to a request.
#[derive(Debug, Clone)]
pub enum MockResponse {
    /// Status, more headers, each with its line end, and the body.
    Reply(u16, String, String),
    /// None, and the connection stays open.
    Held,
}

impl From<(u16, Value)> for MockResponse {
    fn from((status, body): (u16, Value)) -> Self {
        Self::Reply(status, "Content-Type: application/json\r\n".into(), body.to_string())
    }
}

/// Starts it; returns its base URL. Every request has a connection of its own.
pub async fn serve<A: Into<MockResponse>>(
    answer: impl Fn(MockRequest) -> A + Send + 'static,
) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let base = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            let Some(asked) = read(&mut stream).await else { continue };
            let MockResponse::Reply(status, headers, body) = answer(asked).into() else {
                std::mem::forget(stream);
                continue;
            };
            let length = body.len();
            let text =
                format!("HTTP/1.1 {status} X\r\n{headers}Content-Length: {length}\r\n\r\n{body}");
            _ = stream.write_all(text.as_bytes()).await;
        }
    });
    base
}

async fn read(stream: &mut TcpStream) -> Option<MockRequest> {
    let mut bytes = Vec::new();
    loop {
        let text = String::from_utf8_lossy(&bytes);
        if let Some((head, body)) = text.split_once("\r\n\r\n") {
            let mut lines = head.lines();
            let line = lines.next()?.rsplit_once(' ')?.0.to_owned();
            let header = |line: &str| {
                let (name, value) = line.split_once(": ")?;
                Some((name.to_ascii_lowercase(), value.to_owned()))
            };
            let headers: HashMap<String, String> = lines.filter_map(header).collect();
            let length = headers.get("content-length").map_or(0, |text| text.parse().unwrap());
            if body.len() >= length {
                return Some(MockRequest { line, headers, body: body.to_owned() });
            }
        }
        if stream.read_buf(&mut bytes).await.ok()? == 0 {
            return None;
        }
    }
}
