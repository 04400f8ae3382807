//! Derives an operation's request and answer from its function's signature, and erases the types.
//!
//! This code is compiled once for each operation, so all that can be shared is in the dispatcher.

use std::marker::PhantomData;

use bytes::Bytes;
use futures::future::BoxFuture;
use utoipa::ToSchema;

use crate::access::principal::{FromPrincipal, Principal};
use crate::operation::Operation;
use crate::operation::content::{Content, Lines, Shape};
use crate::request::body::{BodyFormat, Json, JsonBody, LateJson, NoFields, Yaml};
use crate::response::answer::{Answered, Encoded};
use crate::response::problem::Problem;

type Running = BoxFuture<'static, Result<Encoded, Problem>>;

pub(super) struct Erased {
    pub(super) format: Option<BodyFormat>,
    /// Returns `None` if the function takes another kind of caller than its permission admits.
    pub(super) start: Box<dyn Fn(Principal, Received) -> Option<Running> + Send + Sync>,
}

/// A body as the dispatcher has read it.
#[derive(Default)]
pub(crate) struct Received {
    pub(super) bytes: Bytes,
    pub(super) json: Option<JsonBody>,
}

/// An async function of a caller, or of a caller and a body.
pub(crate) trait Function<Arguments> {
    fn attach(self, operation: Operation) -> Operation;
}

impl<F, P, R, T> Function<(P,)> for F
where
    F: Fn(P) -> R + Copy + Send + Sync + 'static,
    P: FromPrincipal,
    R: Future<Output = Answered<T>> + Send,
    T: Shape,
{
    fn attach(self, operation: Operation) -> Operation {
        let start = Box::new(move |principal, _| -> Option<Running> {
            let caller = P::from_principal(principal)?;
            Some(Box::pin(async move { Ok(self(caller).await?.encoded) }))
        });
        Operation { function: Some(Erased { format: None, start }), ..operation.or::<T>(200) }
    }
}

impl<F, P, B, R, T> Function<(P, B)> for F
where
    F: Fn(P, B) -> R + Copy + Send + Sync + 'static,
    P: FromPrincipal,
    B: Input,
    R: Future<Output = Answered<T>> + Send,
    T: Shape,
{
    fn attach(self, operation: Operation) -> Operation {
        let start = Box::new(move |principal, body| -> Option<Running> {
            let (caller, body) = (P::from_principal(principal)?, B::new(body)?);
            Some(Box::pin(async move { Ok(self(caller, body).await?.encoded) }))
        });
        let function = Some(Erased { format: Some(B::FORMAT), start });
        Operation { function, body: B::content(), ..operation.or::<T>(200) }
    }
}

/// A body as a function takes it.
pub(crate) trait Input: Sized + Send + 'static {
    const FORMAT: BodyFormat;
    fn content() -> Option<Content>;
    fn new(body: Received) -> Option<Self>;
}

impl<T: ToSchema + 'static> Input for Json<T> {
    const FORMAT: BodyFormat = BodyFormat::Json;
    fn content() -> Option<Content> {
        T::content()
    }
    fn new(body: Received) -> Option<Self> {
        Some(Self(body.json?, PhantomData))
    }
}

impl Input for NoFields {
    const FORMAT: BodyFormat = BodyFormat::Json;
    fn content() -> Option<Content> {
        None
    }
    fn new(body: Received) -> Option<Self> {
        Some(Self(body.json?))
    }
}

impl<T: ToSchema + 'static> Input for LateJson<T> {
    const FORMAT: BodyFormat = BodyFormat::LateJson;
    fn content() -> Option<Content> {
        T::content()
    }
    fn new(body: Received) -> Option<Self> {
        Some(Self(body.bytes, PhantomData))
    }
}

impl<T: ToSchema + 'static> Input for Lines<T> {
    const FORMAT: BodyFormat = BodyFormat::Lines;
    fn content() -> Option<Content> {
        <Self as Shape>::content()
    }
    fn new(body: Received) -> Option<Self> {
        Some(Self(body.bytes, PhantomData))
    }
}

impl Input for Yaml {
    const FORMAT: BodyFormat = BodyFormat::Raw;
    fn content() -> Option<Content> {
        Some(Content::text("application/yaml"))
    }
    fn new(body: Received) -> Option<Self> {
        Some(Self(body.bytes))
    }
}
