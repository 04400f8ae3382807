//! The media type and the schema of a body.

use std::marker::PhantomData;

use api::Schemas;
use bytes::Bytes;
use utoipa::openapi::{KnownFormat, Object, RefOr, Schema, SchemaFormat, Type};
use utoipa::{PartialSchema, ToSchema};

use crate::request::body::NDJSON;

const JSON: &str = "application/json";

/// How a body is documented.
#[derive(Clone, Copy)]
pub struct Content {
    /// The media type.
    pub media_type: &'static str,
    /// Returns the schema, and adds those that it refers to.
    pub schema: fn(&mut Schemas) -> RefOr<Schema>,
    /// Set if the schema describes a part of the body.
    pub note: Option<&'static str>,
}

impl Content {
    /// Any JSON object.
    pub const ANY_OBJECT: Self =
        Self { media_type: JSON, schema: |_| Object::builder().into(), note: None };

    /// JSON of this type.
    pub fn json<T: ToSchema>() -> Self {
        Self { media_type: JSON, schema: Schemas::add::<T>, note: None }
    }

    /// A form with the fields of this type.
    pub fn form<T: ToSchema>() -> Self {
        Self { media_type: "application/x-www-form-urlencoded", ..Self::json::<T>() }
    }

    /// Text of this media type.
    pub fn text(media_type: &'static str) -> Self {
        Self { media_type, schema: |_| String::schema(), note: None }
    }
}

/// The type of an answer. The types of the `api` crate are sent as JSON.
pub trait Shape {
    /// How it is documented, unless it has no body.
    fn content() -> Option<Content>;
}

/// Newline-delimited JSON.
pub(crate) struct Lines<T>(pub(crate) Bytes, pub(crate) PhantomData<fn() -> T>);
/// Server-sent events.
pub(crate) struct Events<T>(PhantomData<T>);
pub(crate) struct PlainText;
pub(crate) struct Binary;
pub(crate) struct NoContent;

impl<T: ToSchema> Shape for T {
    fn content() -> Option<Content> {
        Some(Content::json::<T>())
    }
}

impl<T: ToSchema> Shape for Lines<T> {
    fn content() -> Option<Content> {
        let note = Some("The schema describes one line.");
        Some(Content { media_type: NDJSON, note, ..Content::json::<T>() })
    }
}

impl<T: ToSchema> Shape for Events<T> {
    fn content() -> Option<Content> {
        let note = Some("The schema describes the data of one event.");
        Some(Content { media_type: "text/event-stream", note, ..Content::json::<T>() })
    }
}

impl Shape for PlainText {
    fn content() -> Option<Content> {
        Some(Content::text("text/plain"))
    }
}

impl Shape for Binary {
    fn content() -> Option<Content> {
        let schema = |_: &mut Schemas| {
            let binary = SchemaFormat::KnownFormat(KnownFormat::Binary);
            Object::builder().schema_type(Type::String).format(Some(binary)).into()
        };
        Some(Content { media_type: "application/octet-stream", schema, note: None })
    }
}

impl Shape for NoContent {
    fn content() -> Option<Content> {
        None
    }
}
