//! The proxy for clients over Streamable HTTP, at `/mcp`.

use std::sync::Arc;

use calls::json::raw;
use futures::future::LocalBoxFuture;
use hyper::body::Incoming;
use hyper::header::{ALLOW, HeaderValue, WWW_AUTHENTICATE};
use hyper::{HeaderMap, Method, StatusCode};
use serde_json::Value;

use super::isolation::Isolation;
use crate::error::Error;
use crate::listener::{Admission, Listener, response};
use crate::proxy::{Proxy, ProxySettings};
use crate::refused::Refused;
use crate::upstream::{Request, Sender, Server};
use crate::users::User;
use crate::wire::headers;
use crate::wire::ids::RequestIds;
use crate::wire::message::{self, INVALID_REQUEST, Invalid, Message};
use crate::wire::reply::{Body, Reply};

#[derive(Clone)]
struct Endpoint {
    proxy: Arc<Proxy>,
    isolation: Arc<Isolation>,
}

/// Serves clients until `stop` completes, then lets running calls finish.
///
/// # Errors
/// A server that cannot be started.
pub fn serve_http(
    settings: ProxySettings,
    server: Server,
    listener: Listener,
    stop: LocalBoxFuture<'static, ()>,
) -> LocalBoxFuture<'static, Result<(), Error>> {
    Box::pin(serve_until_stopped(settings, server, listener, stop))
}

async fn serve_until_stopped(
    settings: ProxySettings,
    server: Server,
    listener: Listener,
    stop: LocalBoxFuture<'static, ()>,
) -> Result<(), Error> {
    let isolation = Isolation::new(settings.key.clone());
    let proxy = Proxy::start(settings, listener.users(), server, None)?;
    let endpoint = Endpoint { proxy: proxy.clone(), isolation };
    let answer = move |admission, request| {
        let endpoint = endpoint.clone();
        async move { response(endpoint.answer(admission, request).await) }
    };
    let stopped = async {
        stop.await;
        proxy.stop().await;
    };
    listener.serve(answer, stopped).await;
    Ok(())
}

impl Endpoint {
    async fn answer(&self, admission: Arc<Admission>, request: hyper::Request<Incoming>) -> Reply {
        let (method, headers) = (request.method().clone(), headers::relayed(request.headers()));
        if method == Method::GET
            && let Some(metadata) = admission.metadata_at(request.uri().path())
        {
            return Reply::new(StatusCode::OK, Body::Json(metadata.to_string()));
        }
        let is_endpoint = matches!(request.uri().path(), "/mcp" | "/mcp/");
        let elsewhere = || Refused::new(StatusCode::NOT_FOUND, "the MCP endpoint is /mcp");
        if method != Method::POST {
            return match admission.check(request.headers()).await {
                Err(refused) => refusal(refused, INVALID_REQUEST, &[]),
                Ok(_) if !is_endpoint => refusal(elsewhere(), INVALID_REQUEST, &[]),
                Ok(user) if matches!(method, Method::GET | Method::DELETE) => {
                    self.session(method, headers, user).await
                }
                Ok(_) => {
                    let mut reply = Reply::new(StatusCode::METHOD_NOT_ALLOWED, Body::Empty);
                    reply.headers.insert(ALLOW, HeaderValue::from_static("GET, POST, DELETE"));
                    reply
                }
            };
        }
        let (user, bytes, _permit) = match admission.body(request).await {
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
                self.post(Request { sender: Sender::Http, user, headers, message }).await
            }
            Err(Invalid { code, why, .. }) => {
                let ids = RequestIds::in_message(&bytes);
                refusal(Refused::new(StatusCode::BAD_REQUEST, why), code, &ids)
            }
        }
    }

    async fn post(&self, mut request: Request) -> Reply {
        let Some(user) = request.user.clone() else { return self.proxy.handle(request).await };
        self.proxy.note_user(&user);
        let Request { headers, message, .. } = &mut request;
        if let Some(reply) = self.isolation.intercept(&user.id, headers, Some(message)) {
            return reply;
        }
        let method = message.method.clone();
        self.isolation.bind(&user, Some(&method), self.proxy.handle(request).await)
    }

    async fn session(&self, method: Method, mut headers: HeaderMap, user: Option<User>) -> Reply {
        let Some(user) = user else { return self.proxy.session(method, headers, None).await };
        self.proxy.note_user(&user);
        if let Some(reply) = self.isolation.intercept(&user.id, &mut headers, None) {
            return reply;
        }
        self.isolation.bind(&user, None, self.proxy.session(method, headers, Some(&user)).await)
    }
}

fn refusal(Refused { status, why, challenge }: Refused, code: i64, ids: &[Value]) -> Reply {
    let mut reply = match &message::refusals(ids, code, &why)[..] {
        [only] => Reply::json(status, only),
        batch => Reply::new(status, Body::Json(raw(batch).get().to_owned())),
    };
    if let Some(challenge) = challenge.and_then(|text| HeaderValue::try_from(text).ok()) {
        reply.headers.insert(WWW_AUTHENTICATE, challenge);
    }
    reply
}
