//! The listeners: one as an HTTP proxy, and one for each service that has a base URL.
//!
//! Invariant: the listener or the proxy request's target chooses the service. The `Host` header
//! never does, and only the hosts of services are decrypted.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, LocalBoxFuture, select_all};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper::header::{AUTHORIZATION, HOST, HeaderValue, LINK, LOCATION, PROXY_AUTHORIZATION};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::upgrade::OnUpgrade;
use hyper::{HeaderMap, Method, Request, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncWrite, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use types::glob;

use crate::answer::{Refusal, Response, whole};
use crate::clients::{Caller, Clients};
use crate::config::{Config, Host};
use crate::headers::UNLISTED_HEADER;
use crate::limits::{
    BODIES_BYTES_MAX, BODY_BYTES_MAX, BODY_WAIT, CONNECT_WAIT, CONNECTIONS_MAX, DRAIN_WAIT,
    HEAD_BYTES_MAX, HEAD_WAIT, TUNNEL_LIFE, WRITES_MAX,
};
use crate::plan::Plan;
use crate::prompt_acks::PromptAcks;
use crate::upstream::Upstream;
use crate::write::Call;
use crate::{certificates, control, prepare};

/// The first byte of a TLS handshake.
const TLS_HANDSHAKE: u8 = 0x16;
/// The pause after `accept` has failed, and for the last answers to leave at shutdown.
const PAUSE: Duration = Duration::from_millis(100);

/// A proxy whose addresses are bound.
pub struct Server {
    proxy: Arc<Proxy>,
    listeners: Vec<(TcpListener, Entrance)>,
}

struct Proxy {
    clients: Clients,
    upstreams: Vec<Arc<Upstream>>,
    pass_through: Vec<Host>,
    outbound: Arc<outbound::Client>,
    tls: TlsAcceptor,
    body_bytes: Arc<Semaphore>,
    /// Each write's task has a permit, by which shutdown waits for it.
    writes: Arc<Semaphore>,
    stopping: watch::Sender<bool>,
}

/// How a connection has reached the proxy.
#[derive(Clone)]
enum Entrance {
    Proxy,
    BaseUrl(Arc<Upstream>),
    Tunnel(Access),
}

/// A client and the service that it calls.
#[derive(Clone)]
struct Access {
    caller: Caller,
    upstream: Arc<Upstream>,
    /// Whether the client uses another address than the service's origin.
    is_rebased: bool,
}

struct Connection {
    proxy: Arc<Proxy>,
    entrance: Entrance,
    scheme: &'static str,
    /// Set by a `CONNECT` that was accepted.
    tunnel: Mutex<Option<(OnUpgrade, Tunnel)>>,
}

enum Tunnel {
    Decrypted(Access),
    PassedThrough(Box<outbound::Opened>),
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

impl Server {
    /// Reads the clients' tokens and keys, and binds the addresses. It does not call the gate.
    ///
    /// # Errors
    /// An invalid setting, or an address that cannot be bound.
    pub async fn bind(config: Config, gate: &client::Client) -> Result<Self, String> {
        if let Err(error) = platform::OpenFiles::raise_limit() {
            tracing::warn!(%error, "cannot raise the limit on open files");
        }
        // With huge pages, the unused parts of each connection's buffers would take up memory.
        #[cfg(target_os = "linux")]
        let _ = rustix::thread::disable_transparent_huge_pages(true);
        let (outbound, secrets) = config.egress()?;
        let clients = Clients::load(&config, gate).await?;
        let tls = certificates::acceptor(&config)?;
        let (mut upstreams, mut listeners) = (Vec::new(), Vec::new());
        for service in config.services {
            let upstream = Arc::new(Upstream::new(service, outbound.clone(), secrets.clone()));
            if let Some(address) = upstream.service.listen {
                listeners.push((listen(address)?, Entrance::BaseUrl(upstream.clone())));
            }
            upstreams.push(upstream);
        }
        listeners.push((listen(config.listen)?, Entrance::Proxy));
        let proxy = Proxy {
            clients,
            upstreams,
            pass_through: config.pass_through,
            outbound,
            tls,
            body_bytes: Arc::new(Semaphore::new(BODIES_BYTES_MAX)),
            writes: Arc::new(Semaphore::new(WRITES_MAX as usize)),
            stopping: watch::Sender::new(false),
        };
        Ok(Self { proxy: Arc::new(proxy), listeners })
    }

    /// The names and addresses of the services with a base URL, and last of the proxy itself.
    pub fn addresses(&self) -> impl Iterator<Item = (&str, SocketAddr)> {
        self.listeners.iter().filter_map(|(listener, entrance)| {
            let name = match entrance {
                Entrance::BaseUrl(upstream) => upstream.service.name.as_str(),
                _ => "proxy",
            };
            Some((name, listener.local_addr().ok()?))
        })
    }

    /// Answers requests until `stop` completes, and then lets running writes finish.
    pub fn serve(self, stop: LocalBoxFuture<'static, ()>) -> LocalBoxFuture<'static, ()> {
        Box::pin(async move {
            let mut connections = JoinSet::new();
            tokio::select! {
                () = self.accept(&mut connections) => {}
                () = stop => {}
            }
            drop(self.listeners);
            self.proxy.stopping.send_replace(true);
            let _permits = timeout(DRAIN_WAIT, self.proxy.writes.acquire_many(WRITES_MAX)).await;
            sleep(PAUSE).await;
        })
    }

    async fn accept(&self, connections: &mut JoinSet<()>) {
        loop {
            while connections.try_join_next().is_some() {}
            if connections.len() >= CONNECTIONS_MAX {
                connections.join_next().await;
            }
            let accepting = self.listeners.iter().map(|(listener, _)| Box::pin(listener.accept()));
            let (Ok((stream, _)), at, _) = select_all(accepting).await else {
                sleep(PAUSE).await;
                continue;
            };
            let _ = stream.set_nodelay(true);
            let entrance = self.listeners[at].1.clone();
            connections.spawn(serve(self.proxy.clone(), Box::new(PromptAcks(stream)), entrance));
        }
    }
}

/// The default backlog is too short for a fleet that connects at once.
fn listen(address: SocketAddr) -> Result<TcpListener, String> {
    let bind = || {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.set_reuseaddr(true)?;
        socket.bind(address)?;
        socket.listen(WRITES_MAX)
    };
    bind().map_err(|error| format!("cannot listen on {address}: {error}"))
}

/// Serves a connection with or without TLS, and then the tunnel that it may have asked for.
fn serve(proxy: Arc<Proxy>, stream: Box<dyn Stream>, entrance: Entrance) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let opening = Box::pin(timeout(HEAD_WAIT, proxy.open(stream)));
        let Ok(Some((stream, scheme))) = opening.await else { return };
        let connection = Arc::new(Connection {
            proxy: proxy.clone(),
            entrance,
            scheme,
            tunnel: Mutex::default(),
        });
        let shared = connection.clone();
        let service = service_fn(move |request| shared.clone().respond(request));
        let mut server = http1::Builder::new();
        server.timer(TokioTimer::new()).header_read_timeout(HEAD_WAIT).max_buf_size(HEAD_BYTES_MAX);
        let served = server.serve_connection(TokioIo::new(stream), service).with_upgrades().await;
        if let Some(error) = served.err().filter(hyper::Error::is_parse) {
            tracing::warn!(%error, "connection closed: the proxy supports only HTTP/1.1");
        }
        let Some((upgrade, tunnel)) = connection.tunnel.lock().take() else { return };
        let Ok(mut stream) = upgrade.await.map(TokioIo::new) else { return };
        match tunnel {
            Tunnel::Decrypted(access) => {
                serve(proxy, Box::new(stream), Entrance::Tunnel(access)).await;
            }
            Tunnel::PassedThrough(mut host) => {
                let _ = timeout(TUNNEL_LIFE, copy_bidirectional(&mut stream, &mut host)).await;
            }
        }
    })
}

impl Connection {
    fn respond(
        self: Arc<Self>,
        request: Request<Incoming>,
    ) -> BoxFuture<'static, Result<Response, Infallible>> {
        Box::pin(
            async move { Ok(self.answer(request).await.unwrap_or_else(Refusal::into_response)) },
        )
    }

    async fn answer(&self, mut request: Request<Incoming>) -> Result<Response, Refusal> {
        let access = match &self.entrance {
            Entrance::Tunnel(access) => access.clone(),
            Entrance::BaseUrl(upstream) => self.proxy.at_base_url(upstream, request.headers())?,
            Entrance::Proxy if control::is_control(request.uri()) => {
                let token = request.headers().get(AUTHORIZATION);
                let caller = token.and_then(|token| self.proxy.clients.authenticate(token));
                let caller = caller.ok_or_else(|| {
                    Refusal::new("unauthenticated", "The proxy does not know this client's token.")
                        .with_status(StatusCode::UNAUTHORIZED)
                })?;
                return Box::pin(control::answer(&caller, request.method(), request.uri())).await;
            }
            Entrance::Proxy => {
                let (caller, host, access) = self.proxy.target(&request)?;
                let notify = |refusal: &Refusal| notify(&caller, refusal);
                if request.method() == Method::CONNECT {
                    let tunnel = match access {
                        Some(access) => Tunnel::Decrypted(access),
                        None => {
                            Box::pin(self.proxy.pass_through(&host)).await.inspect_err(notify)?
                        }
                    };
                    *self.tunnel.lock() = Some((hyper::upgrade::on(&mut request), tunnel));
                    return Ok(whole(Bytes::new()));
                }
                access.ok_or_else(|| unlisted(&host)).inspect_err(notify)?
            }
        };
        let host = request.headers().get(HOST).and_then(|host| host.to_str().ok());
        let base =
            host.filter(|_| access.is_rebased).map(|host| format!("{}://{host}", self.scheme));
        let relayed = self.proxy.relay(&access, request).await;
        let mut response = relayed.inspect_err(|refusal| notify(&access.caller, refusal))?;
        if let Some(base) = base {
            rebase_links(response.headers_mut(), &access.upstream.service.origin, &base);
        }
        Ok(response)
    }
}

impl Proxy {
    /// Starts TLS if the client does. Returns the stream and its scheme.
    async fn open(&self, stream: Box<dyn Stream>) -> Option<(Box<dyn Stream>, &'static str)> {
        let mut stream = BufReader::with_capacity(1, stream);
        if *stream.fill_buf().await.ok()?.first()? != TLS_HANDSHAKE {
            return Some((Box::new(stream), "http"));
        }
        let secured = self.tls.accept(stream).await.inspect_err(|error| {
            tracing::warn!(%error, "TLS failed; a client must trust ca.pem and support HTTP/1.1");
        });
        Some((Box::new(secured.ok()?), "https"))
    }

    fn at_base_url(
        &self,
        upstream: &Arc<Upstream>,
        headers: &HeaderMap,
    ) -> Result<Access, Refusal> {
        let mut names =
            upstream.service.credentials.keys().map(String::as_str).chain(["authorization"]);
        let caller = names.find_map(|name| self.clients.authenticate(headers.get(name)?));
        let caller = caller.ok_or_else(|| {
            Refusal::new("unauthenticated", "Use QGATE_PROXY_TOKEN as this service's API key.")
                .with_status(StatusCode::UNAUTHORIZED)
        })?;
        Ok(Access { caller, upstream: upstream.clone(), is_rebased: true })
    }

    /// Authenticates a proxy request, and returns its host with the service there, if any.
    fn target(
        &self,
        request: &Request<Incoming>,
    ) -> Result<(Caller, Host, Option<Access>), Refusal> {
        let authority = request.uri().authority().ok_or_else(|| {
            Refusal::bad_request("this port is for HTTPS_PROXY; a base URL is a service's `listen`")
        })?;
        let header = request.headers().get(PROXY_AUTHORIZATION);
        let caller =
            header.and_then(|header| self.clients.authenticate(header)).ok_or_else(|| {
                Refusal::new("unauthenticated", "Use the proxy URL that `qgate proxy env` prints.")
                    .with_status(StatusCode::PROXY_AUTHENTICATION_REQUIRED)
            })?;
        let host =
            Host::new(authority, if request.uri().scheme_str() == Some("http") { 80 } else { 443 });
        let mut found = self
            .upstreams
            .iter()
            .filter(|one| one.service.host == host || one.service.aliases.contains(&host));
        let access = found.next().map(|upstream| Access {
            caller: caller.clone(),
            upstream: upstream.clone(),
            is_rebased: upstream.service.host != host,
        });
        if found.next().is_some() {
            let why = "several services have this origin; use an alias or a base URL";
            tracing::warn!(host = host.name, "{why}");
            return Err(Refusal::bad_request(why));
        }
        Ok((caller, host, access))
    }

    async fn pass_through(&self, host: &Host) -> Result<Tunnel, Refusal> {
        if !self
            .pass_through
            .iter()
            .any(|one| one.port == host.port && glob::matches(&one.name, &host.name))
        {
            return Err(unlisted(host));
        }
        let opened =
            self.outbound.open(&host.name, host.port, CONNECT_WAIT).await.map_err(|error| {
                tracing::warn!(%error, "cannot open a tunnel");
                Refusal::new("upstream_failed", error.public()).with_status(StatusCode::BAD_GATEWAY)
            })?;
        Ok(Tunnel::PassedThrough(Box::new(opened)))
    }

    async fn relay(
        &self,
        access: &Access,
        request: Request<Incoming>,
    ) -> Result<Response, Refusal> {
        let Access { caller, upstream, is_rebased } = access.clone();
        let (head, body) = request.into_parts();
        let read = timeout(BODY_WAIT, self.read_body(body)).await;
        let (body, mut memory) =
            read.map_err(|_| Refusal::bad_request("its body came too slowly"))??;
        let mut request = Request::from_parts(head, body);
        prepare::decompress(&mut request)?;
        let growth = request.body().len().saturating_sub(memory.num_permits());
        memory.merge(self.reserve(growth).ok_or_else(Refusal::busy)?);
        prepare::remove_token(&mut request, &caller.token)?;
        let plan = upstream.service.plan(&request, is_rebased)?;
        if matches!(plan, Plan::Read(_)) {
            upstream.log_dropped(request.headers());
        }
        drop(request);
        let write = match plan {
            Plan::Read(request) => return Box::pin(upstream.read(&request)).await,
            Plan::Write(write) => write,
        };
        let permit = self.writes.clone().try_acquire_owned().map_err(|_| Refusal::busy())?;
        let ((reply, answer), push) = (oneshot::channel(), write.push.clone());
        let stopping = self.stopping.subscribe();
        let call = Call { write, caller, upstream, stopping, reply, ticket: None };
        // This future is dropped if the client disconnects, which must not interrupt a write.
        tokio::spawn(async move {
            call.run().await;
            drop((permit, memory));
        });
        let lost = |_| Err(Refusal::new("in_doubt", "The proxy failed during this write."));
        match (answer.await.unwrap_or_else(lost), push) {
            (Err(refusal), Some(push)) => {
                notify(&access.caller, &refusal);
                Ok(push.refuse(refusal))
            }
            (answer, _) => answer,
        }
    }

    fn reserve(&self, bytes: usize) -> Option<OwnedSemaphorePermit> {
        self.body_bytes.clone().try_acquire_many_owned(u32::try_from(bytes).ok()?).ok()
    }

    /// The body's bytes count against the limit until the permit is dropped.
    async fn read_body(
        &self,
        mut body: Incoming,
    ) -> Result<(Bytes, OwnedSemaphorePermit), Refusal> {
        let (mut bytes, mut permit) = (Vec::new(), self.reserve(0).ok_or_else(Refusal::busy)?);
        let refusal = loop {
            let Some(frame) = body.frame().await else { return Ok((bytes.into(), permit)) };
            let chunk = frame.map_err(Refusal::bad_request)?.into_data().unwrap_or_default();
            if bytes.len() + chunk.len() > BODY_BYTES_MAX {
                break Refusal::too_large();
            }
            let Some(more) = self.reserve(chunk.len()) else { break Refusal::busy() };
            permit.merge(more);
            bytes.extend_from_slice(&chunk);
        };
        drop((bytes, permit));
        // Most clients read no answer until they have sent everything.
        while let Some(Ok(_)) = body.frame().await {}
        Err(refusal)
    }
}

fn notify(caller: &Caller, refusal: &Refusal) {
    caller.notify(refusal.code, &refusal.message, refusal.intent.as_deref());
    // Such a request has not reached its job, and may pass in its next start.
    match refusal.code {
        "busy" => caller.close_job("the proxy was overloaded or stopping"),
        UNLISTED_HEADER => caller.close_job("a write had a header that its service does not list"),
        _ => {}
    }
}

/// It is also logged, because clients do not show the body of a refused `CONNECT`.
fn unlisted(Host { name, port }: &Host) -> Refusal {
    let message =
        format!("{name}:{port} is neither a service nor an HTTPS host in `pass_through`.");
    tracing::warn!("a request was refused: {message}");
    Refusal::new("refused", message)
}

/// Makes redirects and further pages lead to the address that the client uses.
fn rebase_links(headers: &mut HeaderMap, origin: &str, base: &str) {
    for (name, value) in headers {
        if (name == LINK || name == LOCATION)
            && let Ok(text) = value.to_str()
            && let Ok(rebased) =
                HeaderValue::try_from(text.replace(&format!("{origin}/"), &format!("{base}/")))
        {
            *value = rebased;
        }
    }
}
