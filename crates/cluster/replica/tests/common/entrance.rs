//! The way into a node: a proxy on loopback that delays or drops the calls of other nodes.

use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};

/// What happens to the connections into a node. Its own connections are not affected.
#[derive(Clone, Copy, Default)]
pub struct Conditions {
    pub round_trip: Duration,
    /// Nothing passes, as behind a firewall that drops packets.
    pub is_closed: bool,
}

pub struct Entrance {
    pub address: String,
    conditions: watch::Sender<Conditions>,
}

impl Entrance {
    /// Passes connections on to this address.
    pub fn to(node: String) -> Self {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        listener.set_nonblocking(true).expect("a socket");
        let address = listener.local_addr().expect("bound").to_string();
        let listener = TcpListener::from_std(listener).expect("a runtime");
        let (conditions, watched) = watch::channel(Conditions::default());
        tokio::spawn(async move {
            while let Ok((caller, _)) = listener.accept().await {
                let Ok(called) = TcpStream::connect(&node).await else { continue };
                _ = (caller.set_nodelay(true), called.set_nodelay(true));
                let (caller, called) = (caller.into_split(), called.into_split());
                tokio::spawn(carry(caller.0, called.1, watched.clone()));
                tokio::spawn(carry(called.0, caller.1, watched.clone()));
            }
        });
        Self { address, conditions }
    }

    pub fn set(&self, conditions: Conditions) {
        self.conditions.send_replace(conditions);
    }
}

async fn carry(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    mut conditions: watch::Receiver<Conditions>,
) {
    let (sent, mut on_the_way) = mpsc::unbounded_channel();
    let at_sending = conditions.clone();
    tokio::spawn(async move {
        let mut buffer = vec![0; 64 * 1024];
        while let Ok(length @ 1..) = from.read(&mut buffer).await {
            let arrives = Instant::now() + at_sending.borrow().round_trip / 2;
            _ = sent.send((arrives, buffer[..length].to_vec()));
        }
    });
    while let Some((arrives, bytes)) = on_the_way.recv().await {
        sleep_until(arrives).await;
        let is_open = conditions.wait_for(|now| !now.is_closed).await.is_ok();
        if !is_open || to.write_all(&bytes).await.is_err() {
            return;
        }
    }
}
