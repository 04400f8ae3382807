//! The proxy for clients over Streamable HTTP, at `/mcp`.

use std::sync::Arc;

use hyper::body::Incoming;
use hyper::header::{ALLOW, HeaderValue, WWW_AUTHENTICATE};
use hyper::{Method, StatusCode};

use crate::error::Error;
use crate::listener::{Admission, Listener, Refused, response};
use crate::proxy::{Proxy, ProxySettings};
use crate::upstream::{Request, Sender, Server, Upstream};
use crate::wire::headers;
use crate::wire::message::{INVALID_REQUEST, Message};
use crate::wire::reply::{Body, Reply};

/// Serves clients until `stop` completes, then lets running calls finish.
///
/// # Errors
/// A server that cannot be started.
pub async fn serve_http(
    settings: ProxySettings,
    server: Server,
    listener: Listener,
    stop: impl Future,
) -> Result<(), Error> {
    let proxy = Proxy::start(settings, Upstream::for_many(server)?);
    let serving = proxy.clone();
    let answer = move |admission, request| {
        let proxy = serving.clone();
        async move { response(answer(&proxy, admission, request).await.unwrap_or_else(refusal)) }
    };
    let stopped = async {
        stop.await;
        proxy.stop().await;
    };
    listener.serve(answer, stopped).await;
    Ok(())
}

async fn answer(
    proxy: &Proxy,
    admission: Arc<Admission>,
    request: hyper::Request<Incoming>,
) -> Result<Reply, Refused> {
    admission.check(request.headers())?;
    if !matches!(request.uri().path(), "/mcp" | "/mcp/") {
        return Err(Refused(StatusCode::NOT_FOUND, "the MCP endpoint is /mcp".into()));
    }
    let headers = headers::relayed(request.headers());
    match request.method().clone() {
        Method::POST => {}
        method @ (Method::GET | Method::DELETE) => return Ok(proxy.session(method, headers).await),
        _ => {
            let mut reply = Reply::new(StatusCode::METHOD_NOT_ALLOWED, Body::Empty);
            reply.headers.insert(ALLOW, HeaderValue::from_static("GET, POST, DELETE"));
            return Ok(reply);
        }
    }
    let (bytes, _permit) = admission.body(request).await?;
    let message = Message::parse(&bytes);
    drop(bytes);
    Ok(match message.and_then(|message| headers::check(&headers, &message).map(|()| message)) {
        Ok(message) => proxy.handle(Request { sender: Sender::Http, headers, message }).await,
        Err(invalid) => invalid.into(),
    })
}

fn refusal(Refused(status, why): Refused) -> Reply {
    let mut reply = Reply::error(status, None, INVALID_REQUEST, &why);
    if status == StatusCode::UNAUTHORIZED {
        reply.headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    reply
}
