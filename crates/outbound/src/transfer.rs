//! Requests that a library has built and signed, with whole bodies in both directions.

use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::{Request, Response, StatusCode};
use tokio::time::{Instant, timeout_at};

use crate::client::{
    Afterwards, Client, NotSent, OutboundRequest, SendError, exchange, innermost, message,
};
use crate::connect::connect_deadline;
use crate::target::Target;

impl Client {
    /// Sends a request with its headers and its body unchanged. It is for requests of the node
    /// itself, so the limits on the requests of destinations do not apply.
    ///
    /// # Errors
    /// As [`Client::send`]. An answer of more than `answer_bytes_max` counts as lost.
    pub async fn transfer(
        &self,
        request: Request<Bytes>,
        timeout: Duration,
        answer_bytes_max: usize,
    ) -> Result<Response<Vec<u8>>, SendError> {
        let deadline = Instant::now() + timeout;
        let (head, body) = request.into_parts();
        let bare = OutboundRequest {
            method: head.method.to_string(),
            url: head.uri.to_string(),
            headers: Vec::new(),
            body: Bytes::new(),
            timeout,
            keeps: answer_bytes_max,
        };
        let target = Target::parse(&bare.url).map_err(NotSent::Url)?;
        let mut sent = message(bare, &target, Afterwards::Close).map_err(NotSent::Request)?;
        sent.headers_mut().extend(head.headers);
        *sent.body_mut() = Full::new(body);
        let stream = self.connector.connect(&target, connect_deadline(deadline)).await?;
        let answer = timeout_at(deadline, exchange(stream, sent, answer_bytes_max))
            .await
            .map_err(|_| SendError::Lost("timed out before the answer was complete".into()))?
            .map_err(|error| SendError::Lost(innermost(&error)))?;
        if answer.truncated {
            return Err(SendError::Lost(format!("it is longer than {answer_bytes_max} bytes")));
        }
        let mut response = Response::new(answer.body);
        *response.status_mut() = StatusCode::from_u16(answer.status).expect("hyper has parsed it");
        *response.headers_mut() = answer.headers;
        Ok(response)
    }
}
