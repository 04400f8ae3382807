//! The proxy for clients over Streamable HTTP, at `/mcp`.

use std::sync::Arc;

use hyper::body::Incoming;
use hyper::header::{ALLOW, HeaderValue, WWW_AUTHENTICATE};
use hyper::{Method, StatusCode};
use serde_json::Value;

use crate::error::Error;
use crate::listener::{Admission, Listener, Refused, response};
use crate::proxy::{Proxy, ProxySettings};
use crate::upstream::{Request, Sender, Server, Upstream};
use crate::wire::headers;
use crate::wire::ids::RequestIds;
use crate::wire::json::raw;
use crate::wire::message::{self, INVALID_REQUEST, Invalid, Message};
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
    let proxy = Proxy::start(settings, server, Upstream::for_many)?;
    let serving = proxy.clone();
    let answer = move |admission, request| {
        let proxy = serving.clone();
        async move { response(answer(&proxy, admission, request).await) }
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
) -> Reply {
    let is_endpoint = matches!(request.uri().path(), "/mcp" | "/mcp/");
    let elsewhere = || Refused(StatusCode::NOT_FOUND, "the MCP endpoint is /mcp".into());
    let (method, headers) = (request.method().clone(), headers::relayed(request.headers()));
    if method != Method::POST {
        return match admission.check(request.headers()) {
            Err(refused) => refusal(refused, INVALID_REQUEST, &[]),
            Ok(()) if !is_endpoint => refusal(elsewhere(), INVALID_REQUEST, &[]),
            Ok(()) if matches!(method, Method::GET | Method::DELETE) => {
                proxy.session(method, headers).await
            }
            Ok(()) => {
                let mut reply = Reply::new(StatusCode::METHOD_NOT_ALLOWED, Body::Empty);
                reply.headers.insert(ALLOW, HeaderValue::from_static("GET, POST, DELETE"));
                reply
            }
        };
    }
    let (bytes, _permit) = match admission.body(request).await {
        Ok(body) => body,
        Err((refused, ids)) => return refusal(refused, INVALID_REQUEST, &ids),
    };
    if !is_endpoint {
        return refusal(elsewhere(), INVALID_REQUEST, &RequestIds::in_message(&bytes));
    }
    let message = Message::parse(&bytes);
    match message.and_then(|message| headers::check(&headers, &message).map(|()| message)) {
        Ok(message) => {
            drop(bytes);
            proxy.handle(Request { sender: Sender::Http, headers, message }).await
        }
        Err(Invalid { code, why, .. }) => {
            refusal(Refused(StatusCode::BAD_REQUEST, why), code, &RequestIds::in_message(&bytes))
        }
    }
}

fn refusal(Refused(status, why): Refused, code: i64, ids: &[Value]) -> Reply {
    let mut reply = match &message::refusals(ids, code, &why)[..] {
        [only] => Reply::json(status, only),
        batch => Reply::new(status, Body::Json(raw(batch).get().to_owned())),
    };
    if status == StatusCode::UNAUTHORIZED {
        reply.headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    reply
}
