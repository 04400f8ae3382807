//! Answers: a status, an encoded body, and the position in the log.

use std::marker::PhantomData;

use bytes::Bytes;
use cluster_log::ReadPoint;
use futures::stream::BoxStream;
use http::header::{CACHE_CONTROL, CONTENT_TYPE};
use http::{HeaderName, HeaderValue, StatusCode};
use platform::PoolShare;
use serde::Serialize;

use crate::response::problem::Problem;

/// Room for the answer to a submit.
const BODY_BYTES: usize = 1_536;

/// Serializes into a buffer that has room for so many bytes from the start.
pub fn json_bytes(value: &impl Serialize, room: usize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(room);
    append_json(&mut bytes, value);
    bytes
}

/// Appends a value. Nothing is appended if it cannot be JSON, which no wire type does.
pub(crate) fn append_json(out: &mut Vec<u8>, value: &impl Serialize) {
    let start = out.len();
    if serde_json::to_writer(&mut *out, value).is_err() {
        out.truncate(start);
    }
}

/// What the function of an operation returns.
pub type Answered<T> = Result<Answer<T>, Problem>;

/// An answer of type `T`. It is encoded where it is made, which may be on another thread.
pub struct Answer<T> {
    /// What the server sends.
    pub encoded: Encoded,
    shape: PhantomData<fn() -> T>,
}

/// An answer without its type.
pub struct Encoded {
    /// The status.
    pub status: StatusCode,
    /// The body.
    pub body: AnswerBody,
    /// The position in the log that it reflects.
    pub at: Option<ReadPoint>,
    /// Whether it is the stored answer to an earlier attempt.
    pub replayed: bool,
    /// Further headers.
    pub headers: Vec<(HeaderName, HeaderValue)>,
    /// The threads on which another protocol, such as gRPC, should convert a large body.
    pub share: Option<PoolShare>,
}

/// The body of an answer.
pub enum AnswerBody {
    /// One JSON value.
    Json(Vec<u8>),
    /// A file, whose type and lifetime are among the answer's headers.
    File(Vec<u8>),
    /// Pages of server-sent events.
    Events(BoxStream<'static, Vec<u8>>),
    /// Pages of newline-delimited JSON.
    Lines(BoxStream<'static, std::io::Result<Bytes>>),
}

impl<T: Serialize> Answer<T> {
    /// 200 with this body.
    pub fn ok(body: &T) -> Self {
        Self::new(StatusCode::OK, body)
    }

    /// Any status with this body.
    pub(crate) fn new(status: StatusCode, body: &T) -> Self {
        Self::bytes(status, json_bytes(body, BODY_BYTES))
    }
}

impl<T> Answer<T> {
    pub(crate) fn with_body(status: StatusCode, body: AnswerBody) -> Self {
        let encoded =
            Encoded { status, body, at: None, replayed: false, headers: Vec::new(), share: None };
        Self { encoded, shape: PhantomData }
    }

    /// 200 with a file that may be cached.
    pub(crate) fn file(bytes: Vec<u8>, media_type: &'static str, cache: String) -> Self {
        Self::with_body(StatusCode::OK, AnswerBody::File(bytes))
            .header(CONTENT_TYPE, HeaderValue::from_static(media_type))
            .header(CACHE_CONTROL, cache.try_into().expect("cache directives are ASCII"))
    }

    /// Lets a function return an answer that its operation declares with `or`.
    pub(crate) fn alternative<U>(self) -> Answer<U> {
        Answer { encoded: self.encoded, shape: PhantomData }
    }

    pub(crate) fn converted_on(mut self, share: PoolShare) -> Self {
        self.encoded.share = Some(share);
        self
    }

    /// Any status with serialized JSON.
    pub fn bytes(status: StatusCode, body: Vec<u8>) -> Self {
        Self::with_body(status, AnswerBody::Json(body))
    }

    /// Adds the log position of a read.
    pub(crate) fn at(mut self, point: ReadPoint) -> Self {
        self.encoded.at = Some(point);
        self
    }

    /// Adds the log position of a command, and whether its reply is that to an earlier attempt.
    pub(crate) fn committed(mut self, answer: &gate::CommandReply) -> Self {
        self.encoded.replayed = answer.unwrapped().1;
        self.at(ReadPoint { index: answer.index, term: answer.term })
    }

    /// Adds a header.
    pub fn header(mut self, name: HeaderName, value: HeaderValue) -> Self {
        self.encoded.headers.push((name, value));
        self
    }
}
