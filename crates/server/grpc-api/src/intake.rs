//! Reads request messages: small ones directly, larger ones through the HTTP API, which accepts
//! them only from authenticated callers and within its limit for buffered bodies.
//!
//! Every call has one request message, which is complete before its service is called.

use std::convert::Infallible;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures::future::BoxFuture;
use futures::{StreamExt as _, stream};
use http_body_util::{BodyExt as _, BodyStream, Full, StreamBody};
use hyper::body::Frame;
use hyper::{Method, Request, Response};
use tonic::Status;
use tonic::body::Body;
use tower::{Layer, Service};
use types::limits::{BODY_WAIT_MS_MAX, INLINE_BYTES_MAX};

use crate::http::Http;
use crate::question::{forward, note_client};

/// The layer in front of all services.
#[derive(Clone)]
pub(crate) struct Intake(pub(crate) Http);

impl<S> Layer<S> for Intake {
    type Service = BufferedService<S>;

    fn layer(&self, inner: S) -> BufferedService<S> {
        BufferedService { http: self.0.clone(), inner }
    }
}

/// A service that gets complete messages.
#[derive(Clone)]
pub(crate) struct BufferedService<S> {
    http: Http,
    inner: S,
}

impl<S> Service<Request<Body>> for BufferedService<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible>,
    S: Clone + Send + 'static,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Response<Body>, Infallible>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        note_client(&mut request);
        // Calls the instance that reported ready, not its clone.
        let next = self.inner.clone();
        let mut inner = std::mem::replace(&mut self.inner, next);
        let http = self.http.clone();
        Box::pin(async move {
            match take_in(&http, request).await {
                Ok(request) => inner.call(request).await,
                Err(status) => Ok(status.into_http()),
            }
        })
    }
}

async fn take_in(http: &Http, request: Request<Body>) -> Result<Request<Body>, Status> {
    let (head, mut body) = request.into_parts();
    let limit = Duration::from_millis(BODY_WAIT_MS_MAX);
    let begun = tokio::time::timeout(limit, begin(&mut body)).await;
    let late = |_| Status::deadline_exceeded("the message did not arrive in time");
    let message = match begun.map_err(late)?? {
        MessageStart::Whole(message) => message,
        MessageStart::Large(start) => {
            let start = stream::once(async move { Ok::<_, Status>(Frame::data(start)) });
            let whole = StreamBody::new(start.chain(BodyStream::new(body)));
            let mut request = Request::new(Body::new(whole));
            *request.method_mut() = Method::POST;
            *request.uri_mut() = head.uri.clone();
            forward(&head.headers, &mut request);
            http.take_in(request).await?
        }
    };
    Ok(Request::from_parts(head, Body::new(Full::new(message))))
}

enum MessageStart {
    Whole(Bytes),
    /// More follows.
    Large(Bytes),
}

async fn begin(body: &mut Body) -> Result<MessageStart, Status> {
    let mut start = BytesMut::new();
    while let Some(frame) = body.frame().await {
        // Trailers are ignored.
        if let Ok(bytes) = frame?.into_data() {
            start.extend_from_slice(&bytes);
        }
        if start.len() > INLINE_BYTES_MAX {
            return Ok(MessageStart::Large(start.freeze()));
        }
    }
    Ok(MessageStart::Whole(start.freeze()))
}
