//! Lingering close for clients that still send when their request was answered.
//!
//! A refused body is not read. Closing the connection then causes a TCP reset, and most clients
//! lose the response. So the rest of the body is read and discarded first. Invariant: time and size
//! of this are limited.

use std::convert::Infallible;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody};
use axum::extract::Request;
use axum::response::Response;
use futures::FutureExt;
use futures::future::{BoxFuture, Map};
use hyper::body::{Frame, Incoming, SizeHint};
use hyper::service::Service;
use tls::Peer;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};
use types::limits::{LINGER_BYTES_MAX, LINGER_MS_MAX};

use crate::server::router::Router;

/// Size of the buffer for discarded bytes.
const PART: usize = 16 * 1024;

/// Whether a connection's last request was answered before its body was read.
#[derive(Clone, Default)]
struct IsUnread(Arc<AtomicBool>);

/// A stream that closes only after the client has, or after a time-out.
pub(crate) struct Lingering<S> {
    stream: S,
    is_unread: IsUnread,
    until: Option<Pin<Box<Sleep>>>,
    dropped: usize,
}

/// A router that records whether a body was left unread, and tells requests who their client is.
pub(crate) struct TrackedService {
    router: Router,
    is_unread: IsUnread,
    peer: Peer,
    was_called: Arc<AtomicBool>,
}

impl TrackedService {
    /// Ends once a whole period has passed without a new request.
    pub(crate) fn idle_for(&self, period: Duration) -> impl Future<Output = ()> + use<> {
        let was_called = self.was_called.clone();
        async move {
            sleep(period).await;
            while was_called.swap(false, Ordering::Relaxed) {
                sleep(period).await;
            }
        }
    }
}

/// The stream and the service of a connection.
pub(crate) fn lingering<S>(
    stream: S,
    router: Router,
    peer: Peer,
) -> (Lingering<S>, TrackedService) {
    let is_unread = IsUnread::default();
    let noting =
        TrackedService { router, is_unread: is_unread.clone(), peer, was_called: Arc::default() };
    (Lingering { stream, is_unread, until: None, dropped: 0 }, noting)
}

impl Service<Request<Incoming>> for TrackedService {
    type Response = Response;
    type Error = Infallible;
    type Future = Map<BoxFuture<'static, Response>, fn(Response) -> Result<Response, Infallible>>;

    fn call(&self, mut request: Request<Incoming>) -> Self::Future {
        request.extensions_mut().insert(self.peer.clone());
        self.was_called.store(true, Ordering::Relaxed);
        self.is_unread.0.store(false, Ordering::Relaxed);
        let is_unread = self.is_unread.clone();
        self.router.call(request.map(|body| Body::new(TrackedBody { body, is_unread }))).map(Ok)
    }
}

/// A body that records if it is dropped before its end.
struct TrackedBody {
    body: Incoming,
    is_unread: IsUnread,
}

impl HttpBody for TrackedBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, hyper::Error>>> {
        Pin::new(&mut self.body).poll_frame(context)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for TrackedBody {
    fn drop(&mut self) {
        if !self.body.is_end_stream() {
            self.is_unread.0.store(true, Ordering::Relaxed);
        }
    }
}

impl<S: AsyncRead + Unpin> Lingering<S> {
    /// Reads and discards input until the client closes or a limit is reached.
    fn poll_drop(&mut self, context: &mut Context<'_>) -> Poll<()> {
        let wait = Duration::from_millis(LINGER_MS_MAX);
        let until = self.until.get_or_insert_with(|| Box::pin(sleep(wait)));
        let mut part = [0; PART];
        while self.dropped < LINGER_BYTES_MAX && until.as_mut().poll(context).is_pending() {
            let mut buffer = ReadBuf::new(&mut part);
            let read = ready!(Pin::new(&mut self.stream).poll_read(context, &mut buffer));
            if read.is_err() || buffer.filled().is_empty() {
                break;
            }
            self.dropped += buffer.filled().len();
        }
        Poll::Ready(())
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Lingering<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for Lingering<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    /// Closes the sending side, so that the client can read the complete response, then lingers.
    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = &mut *self;
        if this.until.is_none() {
            ready!(Pin::new(&mut this.stream).poll_shutdown(context))?;
        }
        if this.is_unread.0.load(Ordering::Relaxed) {
            ready!(this.poll_drop(context));
        }
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::{Shutdown, TcpStream};

    use axum::http::StatusCode;
    use axum::response::IntoResponse;
    use platform::net::TcpListener;
    use tokio::sync::oneshot;

    use super::*;
    use crate::server::finish::Handler;
    use crate::server::meters::Meters;
    use crate::server::router::Routes;

    /// Sends the complete body before it reads the response, as Python and Node do.
    fn post(address: std::net::SocketAddr, body: usize) -> io::Result<String> {
        let mut stream = TcpStream::connect(address)?;
        write!(stream, "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: {body}\r\n\r\n")?;
        let part = vec![b'x'; 1 << 20];
        for sent in (0..body).step_by(part.len()) {
            stream.write_all(&part[..part.len().min(body - sent)])?;
        }
        let mut answer = String::new();
        stream.read_to_string(&mut answer)?;
        stream.shutdown(Shutdown::Both).ok();
        Ok(answer)
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_caller_whose_body_is_not_read_gets_its_answer() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let refuse: Handler = Box::new(|_| {
            Box::pin(async { Ok((StatusCode::PAYLOAD_TOO_LARGE, "no").into_response()) })
        });
        let router = Routes::new(Meters::silent([])).fallback(refuse).build();
        let (stop, stopped) = oneshot::channel::<()>();
        let told = async { stopped.await.unwrap_or_default() };
        let serving = tokio::spawn(crate::server::serve::connections(
            platform::LimitedListener::new(listener, 1),
            tls::Entrance::plain("http"),
            crate::server::serve::Routers { regular: router.clone(), excess: router },
            Box::pin(told),
            &|| {},
        ));
        let bytes = 16 * 1024 * 1024 + 1;
        let said = tokio::task::spawn_blocking(move || post(address, bytes)).await;
        let said = said.expect("a caller").expect("an answer");
        assert!(said.starts_with("HTTP/1.1 413 ") && said.ends_with("no"), "{said}");
        drop(stop);
        serving.await.expect("it ended");
    }
}
