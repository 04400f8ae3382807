//! Requests that a library has built and signed, with whole bodies in both directions.

use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::{Request, Response, StatusCode};
use tokio::time::Instant;

use crate::client::{Afterwards, Client, NotSent, OutboundRequest, SendError, message};
use crate::kept::{KeptConnection, Prepared};
use crate::target::Target;

impl Client {
    /// Sends a request with its headers and its body unchanged. It is for requests of the node
    /// itself, so the limits on the requests of destinations do not apply.
    ///
    /// # Errors
    /// As [`Client::send_on`]. An answer of more than `answer_bytes_max` counts as lost.
    pub async fn transfer(
        &self,
        kept: &mut Option<KeptConnection>,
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
        let mut sent = message(bare, &target, Afterwards::Keep).map_err(NotSent::Request)?;
        sent.headers_mut().extend(head.headers);
        *sent.body_mut() = Full::new(body);
        let prepared = Prepared { target, message: sent, deadline, keeps: answer_bytes_max };
        let answer = self.send_message_on(kept, prepared, &|| true).await?;
        if answer.truncated {
            return Err(SendError::Lost(format!("it is longer than {answer_bytes_max} bytes")));
        }
        let mut response = Response::new(answer.body);
        *response.status_mut() = StatusCode::from_u16(answer.status).expect("hyper has parsed it");
        *response.headers_mut() = answer.headers;
        Ok(response)
    }
}
