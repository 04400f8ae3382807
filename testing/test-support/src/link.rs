//! A TCP proxy on loopback that a test can cut, so that its server seems to be down.

use std::sync::{Arc, Mutex};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, JoinSet};

/// What a client is about to send, and who is told of that.
type Trap = Arc<Mutex<Option<(&'static str, oneshot::Sender<Stalled>)>>>;

/// Keeps a request from its server until it is dropped.
pub type Stalled = oneshot::Sender<()>;

pub struct Link {
    pub port: u16,
    server: u16,
    trap: Trap,
    serving: Option<JoinHandle<()>>,
    /// Keeps the port while nobody listens on it.
    _reserved: TcpSocket,
}

impl Link {
    pub fn to(server: u16) -> Self {
        let reserved = bound(0);
        let (port, trap) = (reserved.local_addr().unwrap().port(), Trap::default());
        let mut link = Self { port, server, trap, serving: None, _reserved: reserved };
        link.connect();
        link
    }

    /// Accepts connections.
    pub fn connect(&mut self) {
        let listener = bound(self.port).listen(64).unwrap();
        let (server, trap) = (self.server, self.trap.clone());
        self.serving = Some(tokio::spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                connections.spawn(relay(client, server, trap.clone()));
            }
        }));
    }

    /// Closes its connections, and refuses new ones.
    pub async fn cut(&mut self) {
        let serving = self.serving.take().expect("it is connected");
        serving.abort();
        _ = serving.await;
    }

    /// Stalls the next request that contains this text.
    pub fn stall(&self, text: &'static str) -> oneshot::Receiver<Stalled> {
        let (sender, stalled) = oneshot::channel();
        *self.trap.lock().unwrap() = Some((text, sender));
        stalled
    }
}

fn bound(port: u16) -> TcpSocket {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_reuseport(true).unwrap();
    socket.bind(([127, 0, 0, 1], port).into()).unwrap();
    socket
}

async fn relay(mut client: TcpStream, server: u16, trap: Trap) -> Option<()> {
    let mut server = TcpStream::connect(("127.0.0.1", server)).await.ok()?;
    let ((mut requests, mut to_client), (mut answers, mut to_server)) =
        (client.split(), server.split());
    let forward = async {
        let mut bytes = Vec::new();
        while requests.read_buf(&mut bytes).await.ok()? > 0 {
            let text = String::from_utf8_lossy(&bytes);
            let sprung = trap.lock().unwrap().take_if(|(wanted, _)| text.contains(*wanted));
            if let Some((_, test)) = sprung {
                let (stalled, released) = oneshot::channel();
                test.send(stalled).ok()?;
                _ = released.await;
            }
            to_server.write_all(&std::mem::take(&mut bytes)).await.ok()?;
        }
        Some(())
    };
    tokio::select! {
        ended = forward => ended,
        _ = tokio::io::copy(&mut answers, &mut to_client) => None,
    }
}
