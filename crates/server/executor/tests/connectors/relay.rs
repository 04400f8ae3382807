//! A relay on loopback that counts connections and round trips, and breaks connections on request.
//!
//! It shares the test's only thread, so each read has all that the client sent before it waited,
//! unless that is very long.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Barrier, watch};

/// What becomes of one request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fate {
    Passes,
    /// The connection closes before the server has it.
    Dropped,
    /// The connection closes when the server answers.
    AnswerLost,
    /// The connection closes in the middle of the answer.
    AnswerCut,
    /// The relay answers as an HTTP server that has closed an idle connection.
    TimedOut,
    /// Nothing is passed on any more, and the connection stays open.
    Swallowed,
    /// PostgreSQL gets a misspelt BEGIN, and answers the rest before the client hears of that.
    BeginFails,
}

pub(crate) struct Relay {
    pub(crate) port: u16,
    state: Arc<Mutex<State>>,
    open: watch::Receiver<usize>,
}

#[derive(Default)]
struct State {
    connections: usize,
    requests: usize,
    fates: VecDeque<Fate>,
    /// One entry for each request that is to wait for others.
    rounds: VecDeque<Arc<Barrier>>,
}

/// The end of PostgreSQL's answer to a statement, without its last byte.
const READY: &[u8] = b"Z\0\0\0\x05";

impl Relay {
    pub(crate) async fn to(port: u16) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (state, open) = (Arc::<Mutex<State>>::default(), watch::Sender::new(0));
        let own = listener.local_addr().unwrap().port();
        let relay = Self { port: own, state: state.clone(), open: open.subscribe() };
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                state.lock().unwrap().connections += 1;
                open.send_modify(|open| *open += 1);
                let (state, open) = (state.clone(), open.clone());
                tokio::spawn(async move {
                    _ = carry(client, port, &state).await;
                    open.send_modify(|open| *open -= 1);
                });
            }
        });
        relay
    }

    /// The requests and the new connections since this was last called. For PostgreSQL, a request
    /// is a whole pipeline.
    pub(crate) fn counted(&self) -> (usize, usize) {
        let mut state = self.state();
        (std::mem::take(&mut state.requests), std::mem::take(&mut state.connections))
    }

    /// Sets the fates of the next requests.
    pub(crate) fn plan(&self, fates: impl IntoIterator<Item = Fate>) {
        self.state().fates = fates.into_iter().collect();
    }

    /// Passes the next requests on in rounds of these sizes, each once it is complete.
    pub(crate) fn expect_rounds(&self, sizes: &[usize]) {
        let places = |&size: &usize| std::iter::repeat_n(Arc::new(Barrier::new(size)), size);
        self.state().rounds = sizes.iter().flat_map(places).collect();
    }

    /// Waits until this many connections are open.
    pub(crate) async fn has_open(&self, connections: usize) {
        let mut open = self.open.clone();
        let reached = open.wait_for(|open| *open == connections);
        tokio::time::timeout(crate::DEADLINE, reached).await.unwrap().unwrap();
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

async fn carry(mut client: TcpStream, port: u16, state: &Mutex<State>) -> std::io::Result<()> {
    let mut server = TcpStream::connect(("127.0.0.1", port)).await?;
    client.set_nodelay(true).and(server.set_nodelay(true))?;
    let (mut out, mut back, mut fate) = (vec![0; 1 << 20], vec![0; 1 << 20], Fate::Passes);
    loop {
        tokio::select! {
            read = client.read(&mut out) => {
                let length @ 1.. = read? else { return Ok(()) };
                let sent = &mut out[..length];
                if is_awaited(sent) {
                    fate = note(state).await;
                }
                match fate {
                    Fate::Dropped => return Ok(()),
                    Fate::TimedOut => {
                        let answer = b"HTTP/1.1 408 X\r\nContent-Length: 0\r\n\r\n";
                        return client.write_all(answer).await;
                    }
                    Fate::Swallowed => return client.read_to_end(&mut out).await.map(drop),
                    Fate::BeginFails => return fail_begin(sent, client, server).await,
                    _ => server.write_all(sent).await?,
                }
            }
            read = server.read(&mut back) => match (read?, fate) {
                (0, _) | (_, Fate::AnswerLost) => return Ok(()),
                (length, Fate::AnswerCut) => return client.write_all(&back[..length - 2]).await,
                (length, _) => client.write_all(&back[..length]).await?,
            }
        }
    }
}

/// False for the messages with which a PostgreSQL client only releases statements or leaves.
fn is_awaited(mut sent: &[u8]) -> bool {
    while let Some(([b'C' | b'S' | b'X', length @ ..], _)) = sent.split_first_chunk::<5>() {
        sent = &sent[1 + u32::from_be_bytes(*length) as usize..];
    }
    !sent.is_empty()
}

async fn note(state: &Mutex<State>) -> Fate {
    let (fate, round) = {
        let mut state = state.lock().unwrap();
        state.requests += 1;
        (state.fates.pop_front(), state.rounds.pop_front())
    };
    if let Some(round) = round {
        round.wait().await;
    }
    fate.unwrap_or(Fate::Passes)
}

async fn fail_begin(
    sent: &mut [u8],
    mut client: TcpStream,
    mut server: TcpStream,
) -> std::io::Result<()> {
    assert_eq!(&sent[5..10], b"BEGIN");
    sent[5] = b'X';
    server.write_all(sent).await?;
    let mut answers = Vec::new();
    while answers.windows(READY.len()).filter(|part| *part == READY).count() < 2 {
        assert!(server.read_buf(&mut answers).await? > 0);
    }
    client.write_all(&answers).await
}
