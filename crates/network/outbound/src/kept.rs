//! Connections that stay open between requests.
//!
//! The target may close a kept connection at any moment, even while a request is on its way.
//! Invariant: a request is sent twice only if its caller asks for that with [`Via::Kept`].

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::CONTENT_LENGTH;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout_at};
use types::limits;

use crate::client::{
    Afterwards, Client, NotSent, OutboundAnswer, OutboundRequest, SendError, innermost, message,
    read,
};
use crate::connect::{Stream, connect_deadline};
use crate::target::Target;

/// A target sends this status when it closes a connection that was idle for too long.
const REQUEST_TIMEOUT: u16 = 408;

/// An open connection that can take another request. Dropping it closes it.
pub struct KeptConnection {
    /// Whether it has TLS, its host and its port.
    origin: (bool, String, u16),
    sender: SendRequest<Full<Bytes>>,
    driver: JoinHandle<()>,
    opened: Instant,
}

/// The connection that a streamed request takes.
pub enum Via {
    /// A new one.
    New,
    /// One from [`Client::connect`], or a new one if that is closed. The request is sent once.
    Unused(KeptConnection),
    /// This one, and then a new one if that fails. The request must be safe to repeat.
    Kept(KeptConnection),
}

/// A request that is ready to be written.
pub(crate) struct Prepared {
    pub(crate) target: Target,
    pub(crate) message: Request<Full<Bytes>>,
    pub(crate) deadline: Instant,
    /// Bytes of the answer's body that are read.
    pub(crate) keeps: usize,
}

impl Client {
    /// Sends a request once, on the connection in `kept` or else on a new one, and leaves there a
    /// connection that can be used again. `still_wanted` is asked right before it is written.
    /// Reading stops after `keeps` bytes. If the future is dropped, the connection is closed.
    ///
    /// # Errors
    /// As [`Client::send_if`]. [`SendError::Lost`] may only mean that the target had closed the
    /// kept connection, so this is for requests that are safe to repeat.
    pub async fn send_on(
        &self,
        kept: &mut Option<KeptConnection>,
        request: OutboundRequest,
        still_wanted: &(dyn Fn() -> bool + Send + Sync),
    ) -> Result<OutboundAnswer, SendError> {
        let (deadline, keeps) = (Instant::now() + request.timeout, request.keeps);
        let target = Target::parse(&request.url).map_err(NotSent::Url)?;
        let message = message(request, &target, Afterwards::Keep).map_err(NotSent::Request)?;
        self.send_message_on(kept, Prepared { target, message, deadline, keeps }, still_wanted)
            .await
    }

    pub(crate) async fn send_message_on(
        &self,
        kept: &mut Option<KeptConnection>,
        Prepared { target, mut message, deadline, keeps }: Prepared,
        still_wanted: &(dyn Fn() -> bool + Send + Sync),
    ) -> Result<OutboundAnswer, SendError> {
        let origin = (target.tls, target.host.clone(), target.port);
        let mut reused = kept.take().filter(|found| found.origin == origin);
        let late = |_| SendError::Lost("timed out before the answer was complete".into());
        let (head, connection) = loop {
            let is_reused = reused.is_some();
            let mut connection = match reused.take() {
                Some(connection) => connection,
                None => self.connect_to(&target, deadline).await?,
            };
            // If this fails, so does the next step.
            _ = timeout_at(deadline, connection.sender.ready()).await;
            if !still_wanted() {
                return Err(NotSent::Cancelled.into());
            }
            let sent = timeout_at(deadline, connection.sender.try_send_request(message));
            match sent.await.map_err(late)? {
                Ok(head) if is_reused && head.status() == REQUEST_TIMEOUT => {
                    return Err(SendError::Lost("the target closed the connection as idle".into()));
                }
                Ok(head) => break (head, connection),
                Err(mut error) => match error.take_message().filter(|_| is_reused) {
                    Some(unwritten) => message = unwritten,
                    None => return Err(lost(&error.into_error())),
                },
            }
        };
        let answer = timeout_at(deadline, read(head, keeps, keeps)).await.map_err(late)?;
        let answer = answer.map_err(|error| lost(&error))?;
        *kept = (!answer.truncated).then_some(connection);
        Ok(answer)
    }

    /// Sends a request, and returns as soon as the answer's head has arrived. The body can be read
    /// until the connection is dropped.
    ///
    /// # Errors
    /// See [`SendError`].
    pub async fn stream(
        &self,
        request: OutboundRequest,
        via: Via,
    ) -> Result<(Response<Incoming>, KeptConnection), SendError> {
        let deadline = Instant::now() + request.timeout;
        let target = Target::parse(&request.url).map_err(NotSent::Url)?;
        // Many servers answer 411 to an empty POST without a length.
        let needs_length =
            request.body.is_empty() && matches!(request.method.as_str(), "POST" | "PUT" | "PATCH");
        let mut message = message(request, &target, Afterwards::Keep).map_err(NotSent::Request)?;
        if needs_length {
            message.headers_mut().insert(CONTENT_LENGTH, 0_u16.into());
        }
        let origin = (target.tls, target.host.clone(), target.port);
        let late = |_| SendError::Lost("timed out before the answer began".into());
        let (kept, unused) = match via {
            Via::Kept(found) if found.origin == origin => (Some(found), None),
            Via::Unused(found) if found.origin == origin && found.is_open() => (None, Some(found)),
            _ => (None, None),
        };
        if let Some(mut connection) = kept {
            let sent =
                timeout_at(deadline, connection.send(message.clone())).await.map_err(late)?;
            if let Some(answer) = sent.ok().filter(|answer| answer.status() != REQUEST_TIMEOUT) {
                return Ok((answer, connection));
            }
        }
        let mut connection = match unused {
            Some(connection) => connection,
            None => self.connect_to(&target, deadline).await?,
        };
        let sent = timeout_at(deadline, connection.send(message)).await.map_err(late)?;
        Ok((sent.map_err(|error| lost(&error))?, connection))
    }

    /// Opens a connection for a request that is about to follow.
    ///
    /// # Errors
    /// See [`SendError`].
    pub async fn connect(&self, url: &str, deadline: Instant) -> Result<KeptConnection, SendError> {
        self.connect_to(&Target::parse(url).map_err(NotSent::Url)?, deadline).await
    }

    async fn connect_to(
        &self,
        target: &Target,
        deadline: Instant,
    ) -> Result<KeptConnection, SendError> {
        let stream = self.connector.connect(target, connect_deadline(deadline)).await?;
        let origin = (target.tls, target.host.clone(), target.port);
        KeptConnection::new(origin, stream).await.map_err(|error| lost(&error))
    }
}

impl KeptConnection {
    /// When it was established.
    #[must_use]
    pub fn opened(&self) -> Instant {
        self.opened
    }

    /// False once this node has seen the target close it.
    #[must_use]
    pub fn is_open(&self) -> bool {
        !self.sender.is_closed()
    }

    async fn new(origin: (bool, String, u16), stream: Box<dyn Stream>) -> hyper::Result<Self> {
        let (sender, connection) = http1::Builder::new()
            .max_buf_size(limits::ANSWER_HEAD_BYTES_MAX)
            .handshake(TokioIo::new(stream))
            .await?;
        // An error of the connection also fails the request that it carries, which reports it.
        let driver = tokio::spawn(async move { drop(connection.await) });
        Ok(Self { origin, sender, driver, opened: Instant::now() })
    }

    async fn send(&mut self, message: Request<Full<Bytes>>) -> hyper::Result<Response<Incoming>> {
        self.sender.ready().await?;
        self.sender.send_request(message).await
    }
}

impl Drop for KeptConnection {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

fn lost(error: &hyper::Error) -> SendError {
    SendError::Lost(innermost(error))
}
