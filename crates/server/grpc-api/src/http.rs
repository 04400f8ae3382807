//! In-process client of the HTTP API.

use std::convert::Infallible;
use std::error::Error;

use bytes::Bytes;
use http_body_util::BodyExt as _;
use hyper::http::response::Parts;
use hyper::{HeaderMap, Request, Response};
use platform::{PoolShare, TaskError};
use serde::Deserialize;
use tonic::Status;
use tonic::body::Body;
use tonic::metadata::MetadataMap;
use tower::util::BoxCloneSyncService;
use tower::{Service, ServiceExt as _};

use crate::question::Question;
use crate::refusal::{broken, refusal, told};

type Routes = BoxCloneSyncService<Request<Body>, Response<Body>, Infallible>;

/// The HTTP API of this node.
#[derive(Clone)]
pub struct Http {
    routes: Routes,
    intake: Routes,
    excess: Routes,
}

impl Http {
    /// The API with these routes. `intake` returns the body of a request once the caller is
    /// authenticated, within the limit for buffered bodies. `excess` refuses requests on
    /// connections over the listener's limit.
    pub fn new<S, B>(routes: S, intake: S, excess: S) -> Self
    where
        S: Service<Request<Body>, Response = Response<B>, Error = Infallible>,
        S: Clone + Send + Sync + 'static,
        S::Future: Send + 'static,
        B: hyper::body::Body<Data = Bytes> + Send + 'static,
        B::Error: Into<Box<dyn Error + Send + Sync>>,
    {
        let boxed = |router: S| -> Routes {
            BoxCloneSyncService::new(
                router.map_response(|answer: Response<B>| answer.map(Body::new)),
            )
        };
        Self { routes: boxed(routes), intake: boxed(intake), excess: boxed(excess) }
    }

    /// Sends a request with the caller's metadata and reads the complete response.
    ///
    /// # Errors
    /// What is refused.
    pub(crate) async fn ask(
        &self,
        question: Question,
        caller: &MetadataMap,
    ) -> Result<JsonResponse, Status> {
        let (head, body) = self.begin(question, caller).await?.into_parts();
        Ok(JsonResponse { headers: head.headers, text: whole(body).await? })
    }

    /// The same for a long read, whose response `convert` turns into a message.
    ///
    /// # Errors
    /// What is refused, and the errors of `convert`.
    pub(crate) async fn ask_aside<M: Send + 'static>(
        &self,
        question: Question,
        caller: &MetadataMap,
        convert: fn(&JsonResponse) -> Result<M, Status>,
    ) -> Result<tonic::Response<M>, Status> {
        let (head, body) = self.begin(question, caller).await?.into_parts();
        let share = share_of(&head)?;
        let answer = JsonResponse { headers: head.headers, text: whole(body).await? };
        let converted = share.run(move || convert(&answer).map(|message| answer.reply(message)));
        converted.await.map_err(|error| match error {
            TaskError::Busy => Status::unavailable(
                "this node is busy with other long reads; retry in a moment, or use another node",
            ),
            TaskError::Panicked => broken(&"its conversion panicked"),
        })?
    }

    /// The same for a streaming response.
    ///
    /// # Errors
    /// What is refused.
    pub(crate) async fn begin(
        &self,
        question: Question,
        caller: &MetadataMap,
    ) -> Result<Response<Body>, Status> {
        let request = question.request(caller.as_ref())?;
        accepted(&self.routes, request).await
    }

    /// Reads the body of a request.
    ///
    /// # Errors
    /// If the caller is not authenticated, the body is too large, or the node is overloaded.
    pub(crate) async fn take_in(&self, request: Request<Body>) -> Result<Bytes, Status> {
        whole(accepted(&self.intake, request).await?.into_body()).await
    }

    /// The refusal of a call on a connection over the limit.
    pub(crate) async fn refuse_excess(&self) -> Status {
        let refused = accepted(&self.excess, Request::new(Body::empty())).await.err();
        refused.unwrap_or_else(|| Status::unavailable("too many connections"))
    }
}

/// The caller's share of the threads for long reads, which comes with the response to one.
///
/// # Errors
/// If there is none, which is a bug.
pub(crate) fn share_of(head: &Parts) -> Result<PoolShare, Status> {
    head.extensions.get().cloned().ok_or_else(|| broken(&"it is not that of a long read"))
}

async fn accepted(router: &Routes, request: Request<Body>) -> Result<Response<Body>, Status> {
    let Ok(answer) = router.clone().oneshot(request).await;
    if answer.status().is_success() {
        return Ok(answer);
    }
    let (head, body) = answer.into_parts();
    Err(refusal(&head, &whole(body).await?))
}

async fn whole(body: Body) -> Result<Bytes, Status> {
    Ok(body.collect().await?.to_bytes())
}

/// A JSON document with the response's headers.
pub(crate) struct JsonResponse {
    headers: HeaderMap,
    text: Bytes,
}

impl JsonResponse {
    /// Parses the document.
    ///
    /// # Errors
    /// If it has an unexpected form, which is a bug.
    pub(crate) fn read<'a, T: Deserialize<'a>>(&'a self) -> Result<T, Status> {
        serde_json::from_slice(&self.text).map_err(|error| broken(&error))
    }

    /// The document as it is.
    pub(crate) fn document(&self) -> String {
        String::from_utf8_lossy(&self.text).into_owned()
    }

    /// A reply with this message and the response's headers as metadata.
    pub(crate) fn reply<M>(&self, message: M) -> tonic::Response<M> {
        reply(&self.headers, message)
    }
}

/// A reply with this message and these headers as metadata.
pub(crate) fn reply<M>(headers: &HeaderMap, message: M) -> tonic::Response<M> {
    let mut reply = tonic::Response::new(message);
    *reply.metadata_mut() = told(headers);
    reply
}
