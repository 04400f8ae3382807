//! The media type and the schema of a body.

use api::Schemas;
use utoipa::openapi::{KnownFormat, Object, RefOr, Schema, SchemaFormat, Type};
use utoipa::{PartialSchema, ToSchema};

use crate::request::body::NDJSON;

const JSON: &str = "application/json";

/// How a body is documented.
#[derive(Clone, Copy)]
pub(crate) struct Content {
    pub(super) media_type: &'static str,
    pub(super) schema: fn(&mut Schemas) -> RefOr<Schema>,
    /// Set if the schema describes a part of the body.
    pub(super) note: Option<&'static str>,
}

impl Content {
    pub(crate) const ANY_OBJECT: Self =
        Self { media_type: JSON, schema: |_| Object::builder().into(), note: None };

    pub(crate) const BYTES: Self = Self {
        media_type: "application/octet-stream",
        schema: |_| {
            let binary = SchemaFormat::KnownFormat(KnownFormat::Binary);
            Object::builder().schema_type(Type::String).format(Some(binary)).into()
        },
        note: None,
    };

    pub(crate) fn json<T: ToSchema>() -> Self {
        Self { media_type: JSON, schema: Schemas::add::<T>, note: None }
    }

    pub(crate) fn lines<T: ToSchema>() -> Self {
        Self {
            media_type: NDJSON,
            note: Some("The schema describes one line."),
            ..Self::json::<T>()
        }
    }

    pub(crate) fn events<T: ToSchema>() -> Self {
        let note = Some("The schema describes the data of one event.");
        Self { media_type: "text/event-stream", note, ..Self::json::<T>() }
    }

    pub(crate) fn form<T: ToSchema>() -> Self {
        Self { media_type: "application/x-www-form-urlencoded", ..Self::json::<T>() }
    }

    pub(crate) fn text(media_type: &'static str) -> Self {
        Self { media_type, schema: |_| String::schema(), note: None }
    }
}
