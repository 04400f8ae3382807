//! The HTTP service that all systems write to. It answers at once and keeps every body. It ignores
//! idempotency keys, so that a repeated call is noticed.

use std::collections::HashMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::sync::Mutex;
use tokio::task::JoinSet;

use crate::callers::{lead_id, payload};
use crate::timing::wait_for_count;

type Bodies = Arc<Mutex<Vec<Vec<u8>>>>;

/// A running target. It stops when it is dropped.
pub(crate) struct Target {
    pub(crate) address: SocketAddr,
    bodies: Bodies,
    _server: JoinSet<Result<()>>,
}

impl Target {
    pub(crate) async fn start() -> Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let (address, bodies) = (listener.local_addr()?, Bodies::default());
        let mut server = JoinSet::new();
        server.spawn(serve(listener, bodies.clone()));
        Ok(Self { address, bodies, _server: server })
    }

    pub(crate) async fn calls(&self) -> Result<u64> {
        Ok(u64::try_from(self.bodies.lock().await.len())?)
    }

    /// Waits for this many calls. Unlike polling a system, that does not slow the system down.
    pub(crate) async fn wait_for_calls(&self, calls: u64) -> Result<()> {
        wait_for_count("calls at the target", calls, async || self.calls().await).await
    }

    /// Checks that the payload of each write arrived exactly once, and that nothing else did.
    pub(crate) async fn verify(&self, writes: u64, payload: fn(u64) -> String) -> Result<()> {
        self.wait_for_calls(writes).await?;
        let mut missing: HashMap<_, _> = (0..writes).map(|at| (lead_id(at), at)).collect();
        for body in self.bodies.lock().await.iter() {
            let body: Value = serde_json::from_slice(body)?;
            let number = missing.remove(body["lead_id"].as_str().unwrap_or_default());
            let number = number.with_context(|| format!("the target also received {body}"))?;
            let expected: Value = serde_json::from_str(&payload(number))?;
            ensure!(body == expected, "the target received {body} in place of {expected}");
        }
        Ok(())
    }
}

/// The payload of a write without further duties.
pub(crate) fn plain_payload(number: u64) -> String {
    payload(&lead_id(number))
}

async fn serve(listener: TcpListener, bodies: Bodies) -> Result<()> {
    let mut connections = JoinSet::new();
    loop {
        let (stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;
        let bodies = bodies.clone();
        let service = service_fn(move |request| answer(request, bodies.clone()));
        connections.spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
        while connections.try_join_next().is_some() {}
    }
}

async fn answer(
    request: Request<Incoming>,
    bodies: Bodies,
) -> hyper::Result<Response<Full<Bytes>>> {
    let body = request.into_body().collect().await?.to_bytes();
    bodies.lock().await.push(body.to_vec());
    Ok(Response::new(Full::from("{}")))
}
