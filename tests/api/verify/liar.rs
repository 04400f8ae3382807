//! A proxy on loopback in front of a real node, which falsifies some of what passes.

use std::convert::Infallible;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::net::TcpListener;

/// A request, and the node's answer to it.
pub(super) struct Exchange {
    /// Method and path, such as `GET /v1/cluster`.
    pub(super) route: String,
    pub(super) status: u16,
    pub(super) body: Value,
}

/// Changes an answer.
pub(super) type Lie = fn(&mut Exchange);

/// It serves until the test's runtime ends.
pub(super) struct Liar {
    pub(super) endpoint: String,
    lies: Arc<Mutex<Vec<Lie>>>,
}

impl Liar {
    pub(super) async fn in_front_of(node: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        let lies = Arc::new(Mutex::new(Vec::new()));
        let http = client::TlsFiles::default().transport(false).unwrap().build().unwrap();
        let (node, told) = (node.to_owned(), Arc::clone(&lies));
        let service = service_fn(move |request| {
            let lies = told.lock().unwrap().clone();
            pass_on(http.clone(), node.clone(), request, lies)
        });
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let stream = TokioIo::new(stream);
                tokio::spawn(http1::Builder::new().serve_connection(stream, service.clone()));
            }
        });
        Self { endpoint, lies }
    }

    /// From now on these, and no others.
    pub(super) fn tell(&self, lies: Vec<Lie>) {
        *self.lies.lock().unwrap() = lies;
    }
}

async fn pass_on(
    http: reqwest::Client,
    node: String,
    request: Request<Incoming>,
    lies: Vec<Lie>,
) -> Result<Response<Full<Bytes>>, Infallible> {
    let (head, body) = request.into_parts();
    let route = format!("{} {}", head.method, head.uri.path());
    let request = http.request(head.method, format!("{node}{}", head.uri)).headers(head.headers);
    let answer = request.body(body.collect().await.unwrap().to_bytes()).send().await.unwrap();
    let status = answer.status().as_u16();
    let mut exchange = Exchange { route, status, body: answer.json().await.unwrap() };
    lies.iter().for_each(|lie| lie(&mut exchange));
    let body = Full::from(exchange.body.to_string());
    Ok(Response::builder().status(exchange.status).body(body).unwrap())
}
