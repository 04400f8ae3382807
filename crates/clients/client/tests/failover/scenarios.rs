//! The choice of a node: the scenarios that this client shares with the SDKs.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::{Client, Endpoint, Error, Events, Request, Settings};
use serde::Deserialize;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

const SCENARIOS: &str = include_str!("../../../../../sdk/contract/failover.json");
const DEADLINE: Duration = Duration::from_secs(180);
const LATENCY: Duration = Duration::from_millis(50);
const LEADER_WAIT: Duration = Duration::from_millis(4_500);
const ELECTION: Duration = Duration::from_secs(30);

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Scenario {
    name: String,
    long: bool,
    stream: bool,
    timeout: Option<u64>,
    nodes: Vec<State>,
    steps: Vec<Step>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Step {
    nodes: Option<Vec<State>>,
    answered_by: Option<usize>,
    asked: Option<Vec<usize>>,
    fails: bool,
    returns_to: Option<usize>,
    probes: Option<usize>,
}

#[derive(Debug, Clone, Copy, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum State {
    Up,
    OnlyApi,
    Closed,
    NoHandshake,
    Silent,
    HangsUp,
    BadGateway,
    NoQuorum,
    Electing,
}

/// The nodes of one scenario.
struct StandIns {
    states: Mutex<Vec<State>>,
    asked: Mutex<Vec<usize>>,
    probed: Mutex<BTreeSet<usize>>,
    elected_at: Instant,
}

struct Caller {
    client: Client,
    events: Option<Events>,
    sequence: u64,
}

/// The scenarios mostly wait, so they all run at once.
#[tokio::test]
async fn the_client_follows_the_shared_scenarios() {
    let is_long = std::env::var_os("QGATE_LONG").is_some_and(|value| !value.is_empty());
    let scenarios: Vec<Scenario> = serde_json::from_str(SCENARIOS).unwrap();
    let chosen = scenarios.into_iter().filter(|scenario| is_long || !scenario.long);
    let plays: Vec<_> = chosen.map(|one| (one.name.clone(), tokio::spawn(play(one)))).collect();
    let mut failed = Vec::new();
    for (name, play) in plays {
        failed.extend(play.await.is_err().then_some(name));
    }
    assert!(failed.is_empty(), "{failed:#?}");
}

async fn play(scenario: Scenario) {
    let nodes = Arc::new(StandIns {
        states: Mutex::new(scenario.nodes.clone()),
        asked: Mutex::default(),
        probed: Mutex::default(),
        elected_at: Instant::now() + ELECTION,
    });
    let mut servers = JoinSet::new();
    let endpoints = (0..scenario.nodes.len()).map(|number| nodes.start(number, &mut servers));
    let mut settings = Settings::new(endpoints.collect()).with_key("key");
    settings.deadline = scenario.timeout.map(Duration::from_secs);
    let client = Client::new(settings).unwrap();
    let events = scenario.stream.then(|| client.events(Request::get(&["v1", "audit", "stream"])));
    let mut caller = Caller { client, events, sequence: 0 };
    for step in &scenario.steps {
        if let Some(states) = &step.nodes {
            nodes.states.lock().unwrap().clone_from(states);
        }
        let ends = Instant::now() + DEADLINE;
        while !caller.play(step, &nodes).await {
            assert!(Instant::now() < ends, "{step:?}");
        }
    }
}

impl Caller {
    /// Makes one call, and returns whether the step has ended.
    async fn play(&mut self, step: &Step, nodes: &StandIns) -> bool {
        nodes.asked.lock().unwrap().clear();
        let is_probed = step.probes.is_none_or(|node| nodes.probed.lock().unwrap().contains(&node));
        let node = match self.call().await {
            Err(Error::Unreachable(_) | Error::NoQuorum(_)) => None,
            answer => Some(answer.unwrap()),
        };
        let asked = nodes.asked.lock().unwrap().clone();
        assert_eq!(node.is_none(), step.fails, "{step:?}");
        assert_eq!(node, step.answered_by.or(node), "{step:?}");
        assert_eq!(&asked, step.asked.as_ref().unwrap_or(&asked), "{step:?}");
        node == step.returns_to.or(node) && is_probed
    }

    /// Returns the node that answered. A clone makes the call, as in the proxies.
    async fn call(&mut self) -> Result<usize, Error> {
        let Some(events) = &mut self.events else {
            let submitted = self.client.with_key("key")?.submit(&json!({}), None).await?;
            return Ok(submitted.id["int_".len()..].parse().unwrap());
        };
        let entry = events.next().await?.data;
        self.sequence += 1;
        assert_eq!(entry["sequence"], self.sequence);
        Ok(usize::deserialize(&entry["node"]).unwrap())
    }
}

impl StandIns {
    fn start(self: &Arc<Self>, number: usize, servers: &mut JoinSet<()>) -> Endpoint {
        let (nodes, state) = (self.clone(), self.state(number));
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let scheme = if state == State::NoHandshake { "https" } else { "http" };
        let endpoint = format!("{scheme}://{}", socket.local_addr().unwrap());
        match state {
            State::Closed => servers.spawn(keep(socket)),
            State::NoHandshake => servers.spawn(keep(socket.listen(64).unwrap())),
            _ => servers.spawn(nodes.accept(number, socket.listen(64).unwrap())),
        };
        endpoint.parse().unwrap()
    }

    fn state(&self, number: usize) -> State {
        self.states.lock().unwrap()[number]
    }

    async fn accept(self: Arc<Self>, number: usize, listener: TcpListener) {
        let mut connections = JoinSet::new();
        while let Ok((socket, _)) = listener.accept().await {
            connections.spawn(self.clone().answer(number, socket));
        }
    }

    async fn answer(self: Arc<Self>, number: usize, mut socket: TcpStream) -> std::io::Result<()> {
        let mut request = String::new();
        while !request.ends_with(if request.starts_with("POST") { "{}" } else { "\r\n\r\n" }) {
            request.push(socket.read_u8().await?.into());
        }
        let is_probe = request.starts_with("GET /readyz ") && !request.contains("authorization");
        if is_probe {
            self.probed.lock().unwrap().insert(number);
        } else {
            self.asked.lock().unwrap().push(number);
        }
        let mut state = self.state(number);
        if state == State::Electing {
            if !is_probe {
                sleep_until(self.elected_at.min(Instant::now() + LEADER_WAIT)).await;
            }
            state = if Instant::now() >= self.elected_at { State::Up } else { State::NoQuorum };
        }
        let (status, body) = match state {
            State::Silent => std::future::pending().await,
            State::HangsUp => return Ok(()),
            State::NoQuorum => ("503 X\r\nretry-after: 1", r#"{"error":"no_quorum"}"#.to_owned()),
            State::BadGateway => ("502 X", "<html>".to_owned()),
            State::OnlyApi if is_probe => ("404 X", "{}".to_owned()),
            _ if is_probe => ("200 X", "{}".to_owned()),
            _ if request.starts_with("GET") => return self.stream(number, &request, socket).await,
            _ => {
                sleep(LATENCY).await;
                ("200 X", format!(r#"{{"intentId":"int_{number}","status":"approved"}}"#))
            }
        };
        let answer = format!("HTTP/1.1 {status}\r\nconnection: close\r\n\r\n{body}");
        socket.write_all(answer.as_bytes()).await
    }

    async fn stream(&self, node: usize, head: &str, mut socket: TcpStream) -> std::io::Result<()> {
        let last = head.lines().find_map(|line| line.strip_prefix("last-event-id: "));
        let mut sequence: u64 = last.map_or(0, |id| id.parse().unwrap());
        socket.write_all(b"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\n\r\n").await?;
        while self.state(node) == State::Up {
            sequence += 1;
            let entry = json!({"sequence": sequence, "node": node});
            socket.write_all(format!("id: {sequence}\ndata: {entry}\n\n").as_bytes()).await?;
            sleep(LATENCY).await;
        }
        Ok(())
    }
}

/// Keeps a port, and never uses it.
async fn keep<T>(_socket: T) {
    std::future::pending::<()>().await;
}
