//! The client behind a proxy. All servers are on loopback, and no name is sent to DNS.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use outbound::{AddressRule, Client, NotSent, Proxy, Roots, SecretSource, SendError};
use rustls::pki_types::PrivateKeyDer;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{TcpSocket, TcpStream};
use tokio_rustls::TlsAcceptor;

use crate::client::{OK, acceptor, answering, assert_untouched, listen, pem, post, request_of};

/// What tinyproxy answers when a tunnel is open.
const ESTABLISHED: &str = "HTTP/1.0 200 Connection established\r\nProxy-agent: test\r\n\r\n";

/// A proxy that gives the same answer to every `CONNECT`. Its DNS has one address for all names.
struct MockProxy {
    address: SocketAddr,
    heads: Arc<Mutex<Vec<String>>>,
}

impl MockProxy {
    async fn start(answer: &'static str, tls: Option<TlsAcceptor>) -> Self {
        let (listener, address) = listen().await;
        let heads = Arc::new(Mutex::new(Vec::new()));
        let kept = heads.clone();
        tokio::spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                match &tls {
                    Some(tls) => serve(tls.accept(stream).await.unwrap(), answer, &kept).await,
                    None => serve(stream, answer, &kept).await,
                }
            }
        });
        Self { address, heads }
    }

    fn settings(&self) -> Proxy {
        Proxy::new(&format!("http://{}", self.address)).unwrap()
    }

    /// The host and port of each `CONNECT`.
    fn asked_for(&self) -> Vec<String> {
        self.heads.lock().unwrap().iter().map(|head| authority(head).to_owned()).collect()
    }
}

async fn serve(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    answer: &str,
    heads: &Mutex<Vec<String>>,
) {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(stream.read_u8().await.unwrap().into());
    }
    let port: u16 = authority(&head).rsplit(':').next().unwrap().parse().unwrap();
    heads.lock().unwrap().push(head);
    stream.write_all(answer.as_bytes()).await.unwrap();
    if answer == ESTABLISHED {
        let mut target = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
        _ = copy_bidirectional(&mut stream, &mut target).await;
    }
}

fn authority(head: &str) -> &str {
    head.strip_prefix("CONNECT ").unwrap().split(' ').next().unwrap()
}

fn loopback() -> AddressRule {
    AddressRule::new(&["127.0.0.0/8"]).unwrap()
}

fn through(proxy: Proxy, rule: AddressRule) -> Client {
    Client::new(rule, Roots::none()).with_proxy(Some(proxy))
}

/// A server's side of TLS for a name, which the roots then trust.
fn certified(name: &str, roots: &mut Roots) -> TlsAcceptor {
    let made = rcgen::generate_simple_self_signed([name.to_owned()]).unwrap();
    roots.add_pem(pem(made.cert.der()).as_bytes()).unwrap();
    let key = PrivateKeyDer::try_from(made.signing_key.serialize_der()).unwrap();
    acceptor(made.cert.der().clone(), key)
}

#[tokio::test]
async fn the_proxy_gets_the_checked_address_and_only_it_gets_the_password() {
    let proxy = MockProxy::start(ESTABLISHED, None).await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("password");
    let settings = proxy.settings().with_login("gate", SecretSource::File(file.clone())).unwrap();
    let client = through(settings, loopback());
    let (listener, address) = listen().await;
    let request = post(format!("http://localhost:{}/x", address.port()));
    let error = client.send(request.clone()).await.unwrap_err();
    assert_eq!(error.public(), "no connection: the proxy's password is unavailable");

    std::fs::write(file, "s3cret\n").unwrap();
    let target = answering(listener, OK.into());
    assert_eq!(client.send(request).await.unwrap().body, b"hi");
    let expected = format!(
        "CONNECT {address} HTTP/1.1\r\nHost: {address}\r\n\
         Proxy-Authorization: Basic Z2F0ZTpzM2NyZXQ=\r\n\r\n"
    );
    assert_eq!(*proxy.heads.lock().unwrap(), [expected]);
    let received = target.await.unwrap();
    assert!(received.starts_with("POST /x HTTP/1.1\r\nhost: localhost:"), "{received}");
    assert!(!received.to_lowercase().contains("proxy"), "{received}");
}

#[tokio::test]
async fn the_proxy_is_never_asked_for_a_forbidden_address() {
    let (proxy, proxy_address) = listen().await;
    let (target, address) = listen().await;
    for remote_dns in [&[][..], &["*"]] {
        let settings = Proxy::new(&format!("http://{proxy_address}")).unwrap();
        let client = through(settings.with_remote_dns(remote_dns).unwrap(), AddressRule::default());
        for host in ["127.0.0.1", "127.1", "[::ffff:127.0.0.1]", "localhost"] {
            let result = client.send(post(format!("http://{host}:{}/", address.port()))).await;
            assert!(matches!(result, Err(SendError::NotSent(NotSent::Refused(_)))), "{result:?}");
        }
    }
    assert_untouched(&proxy);
    assert_untouched(&target);
}

#[tokio::test]
async fn a_name_that_the_node_cannot_resolve_needs_remote_dns() {
    // A label of more than 63 bytes fails in the resolver, without a query.
    let name = format!("{}.invalid", "a".repeat(64));
    let proxy = MockProxy::start(ESTABLISHED, None).await;
    let (listener, address) = listen().await;
    let request = post(format!("http://{name}:{}/", address.port()));
    let client = |pattern| {
        through(proxy.settings().with_remote_dns(&[pattern]).unwrap(), AddressRule::public_only())
    };
    let error = client("other.invalid").send(request.clone()).await.unwrap_err();
    assert_eq!(error.public(), "no connection: the DNS look-up failed");
    assert!(error.to_string().contains("outbound.proxy.remote_dns"), "{error}");
    assert!(proxy.asked_for().is_empty());

    let _target = answering(listener, OK.into());
    assert_eq!(client("*.invalid").send(request).await.unwrap().status, 200);
    assert_eq!(proxy.asked_for(), [format!("{name}:{}", address.port())]);
}

#[tokio::test]
async fn tls_is_verified_for_the_target_inside_a_tunnel_of_an_https_proxy() {
    let mut roots = Roots::none();
    let proxy = MockProxy::start(ESTABLISHED, Some(certified("127.0.0.1", &mut roots))).await;
    let tls = certified("crm.invalid", &mut roots);
    let (listener, address) = listen().await;
    let target = tokio::spawn(async move {
        let mut stream = tls.accept(listener.accept().await.unwrap().0).await.unwrap();
        request_of(&mut stream).await;
        stream.write_all(OK.as_bytes()).await.unwrap();
        _ = stream.shutdown().await;
        drop(stream);
        assert!(tls.accept(listener.accept().await.unwrap().0).await.is_err());
    });
    let settings = Proxy::new(&format!("https://{}", proxy.address)).unwrap();
    let settings = settings.with_remote_dns(&["*.invalid"]).unwrap();
    let client = Client::new(AddressRule::public_only(), roots).with_proxy(Some(settings));
    let to = |host| post(format!("https://{host}:{}/", address.port()));
    assert_eq!(client.send(to("crm.invalid")).await.unwrap().status, 200);
    let error = client.send(to("other.invalid")).await.unwrap_err();
    assert_eq!(error.public(), "no connection: TLS handshake failed");
    target.await.unwrap();
}

#[tokio::test]
#[rustfmt::skip]
async fn without_a_tunnel_nothing_was_sent() {
    let cases = [
        // the proxy's answer, the error for callers, and a detail for the log
        ("HTTP/1.1 403 Forbidden\r\nContent-Length: 9\r\n\r\nno", "refused the tunnel", "403"),
        ("HTTP/1.0 503 Service Unavailable\r\n\r\n",              "refused the tunnel", "503"),
        ("HTTP/1.1 302 Found\r\nLocation: /login\r\n\r\n",        "refused the tunnel", "302"),
        ("HTTP/1.1 407 Who\r\n\r\n",                              "authentication failed", "407"),
        ("HTTP/1.1 401 Who\r\n\r\n",                              "authentication failed", "401"),
        ("SSH-2.0\r\n\r\n",                                       "no valid answer", "CONNECT"),
        ("",                                                      "no valid answer", "CONNECT"),
    ];
    let (target, address) = listen().await;
    let request = post(format!("http://{address}/"));
    for (answer, public, detail) in cases {
        let proxy = MockProxy::start(answer, None).await;
        let error = through(proxy.settings(), loopback()).send(request.clone()).await.unwrap_err();
        assert!(matches!(error, SendError::NotConnected { .. }), "{answer}: {error}");
        assert!(error.public().ends_with(public) && error.to_string().contains(detail), "{error}");
    }
    assert_untouched(&target);
}

#[tokio::test]
async fn a_proxy_that_is_down_or_silent_is_not_bypassed() {
    let down = TcpSocket::new_v4().unwrap();
    down.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let (_never_accepts, silent) = listen().await;
    let (target, address) = listen().await;
    let mut request = post(format!("http://{address}/"));
    request.timeout = Duration::from_secs(3);
    for (proxy, what) in [(down.local_addr().unwrap(), "is unreachable"), (silent, "timed out")] {
        let client = through(Proxy::new(&format!("http://{proxy}")).unwrap(), loopback());
        let error = client.send(request.clone()).await.unwrap_err();
        assert_eq!(error.public(), format!("no connection: the proxy {what}"));
    }
    assert_untouched(&target);
}

#[tokio::test]
async fn a_tunnel_that_breaks_after_the_request_loses_the_answer() {
    let proxy = MockProxy::start(ESTABLISHED, None).await;
    let (listener, address) = listen().await;
    let _target = answering(listener, Vec::new());
    let client = through(proxy.settings(), loopback());
    let result = client.send(post(format!("http://{address}/"))).await;
    assert!(matches!(result, Err(SendError::Lost(_))), "{result:?}");
    assert_eq!(proxy.asked_for(), [address.to_string()]);
}

#[tokio::test]
async fn bypassed_hosts_and_other_protocols_connect_directly_under_the_rule() {
    let (proxy, proxy_address) = listen().await;
    let settings = Proxy::new(&format!("http://{proxy_address}")).unwrap();
    let (listener, address) = listen().await;
    let request = post(format!("http://{address}/"));
    let _target = answering(listener, OK.into());
    let bypassing = settings.clone().with_bypass(&["127.0.0.0/8"]).unwrap();
    let refused = through(bypassing.clone(), AddressRule::public_only());
    let result = refused.send(request.clone()).await;
    assert!(matches!(result, Err(SendError::NotSent(NotSent::Refused(_)))), "{result:?}");
    assert_eq!(through(bypassing, loopback()).send(request).await.unwrap().status, 200);

    let (database, address) = listen().await;
    let client = through(settings, loopback());
    let _opened = client.open("127.0.0.1", address.port(), crate::DEADLINE).await.unwrap();
    database.accept().await.unwrap();
    assert_untouched(&proxy);
}
