//! A connection between two nodes through a third one, as a stream of its bytes.
//!
//! Promise: a relay connects members only, and only to their addresses in the membership. It passes
//! bytes on unchanged, so with TLS it can neither read nor forge them. Invariant: it reads no more
//! than the other side takes, and never uses a relay itself.

use std::io;
use std::time::Duration;

use bytes::BytesMut;
use futures::{Stream, StreamExt as _, stream};
use platform::net::TcpStream;
use proto::peer::RelayPart;
use tokio::io::{
    AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, DuplexStream, WriteHalf,
};
use tokio::sync::{OwnedSemaphorePermit, mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

/// The most bytes in one message.
const PART_BYTES: usize = 64 * 1024;

/// Where the bytes that come back from a relay go.
pub(crate) struct NearEnd(WriteHalf<DuplexStream>);

/// The caller's end of a connection to a node: its stream, and the messages for the relay.
pub(crate) fn near_end(to: u64) -> (DuplexStream, impl Stream<Item = RelayPart> + Send, NearEnd) {
    let (near, far) = tokio::io::duplex(PART_BYTES);
    let (from, into) = tokio::io::split(far);
    let first = stream::iter([RelayPart { to, ..RelayPart::default() }]);
    (near, first.chain(parts(from)), NearEnd(into))
}

impl NearEnd {
    /// Receives until either side closes, or the way is not in use any more.
    pub(crate) fn receive(self, replies: Streaming<RelayPart>, mut in_use: watch::Receiver<()>) {
        let Self(mut into) = self;
        tokio::spawn(async move {
            tokio::select! {
                _ = pour(replies, &mut into) => {}
                Ok(()) = in_use.changed() => {}
            }
            _ = into.shutdown().await;
        });
    }
}

/// Connects to an address for a caller, and passes bytes on until one of the three ends it.
pub(crate) async fn serve(
    requests: Streaming<RelayPart>,
    address: &str,
    within: Duration,
    room: OwnedSemaphorePermit,
    mut stopping: watch::Receiver<bool>,
) -> Result<ReceiverStream<Result<RelayPart, Status>>, Status> {
    let connect = async {
        let stream = tokio::time::timeout(within, TcpStream::connect(address)).await??;
        stream.set_nodelay(true).map(|()| stream)
    };
    let unreachable = |error| Status::unavailable(format!("the relay cannot connect: {error}"));
    let (from, mut into) = tokio::io::split(connect.await.map_err(unreachable)?);
    let (replies, receiver) = mpsc::channel(2);
    tokio::spawn(async move {
        let _room = room;
        let back = async {
            let mut parts = std::pin::pin!(parts(from));
            while let Some(part) = parts.next().await
                && replies.send(Ok(part)).await.is_ok()
            {}
        };
        tokio::select! {
            _ = pour(requests, &mut into) => {}
            () = back => {}
            () = replies.closed() => {}
            _ = stopping.wait_for(|stopping| *stopping) => {}
        }
    });
    Ok(ReceiverStream::new(receiver))
}

/// What can be read, until the end or an error.
fn parts(from: impl AsyncRead + Unpin + Send) -> impl Stream<Item = RelayPart> + Send {
    stream::unfold((from, BytesMut::new()), |(mut from, mut buffer)| async move {
        if buffer.capacity() < PART_BYTES / 4 {
            buffer.reserve(PART_BYTES);
        }
        from.read_buf(&mut buffer).await.ok().filter(|read| *read > 0)?;
        Some((RelayPart { to: 0, bytes: buffer.split().freeze() }, (from, buffer)))
    })
}

async fn pour(
    mut parts: Streaming<RelayPart>,
    into: &mut (impl AsyncWrite + Unpin),
) -> io::Result<()> {
    while let Some(part) = parts.message().await.map_err(io::Error::other)? {
        into.write_all(&part.bytes).await?;
    }
    Ok(())
}
