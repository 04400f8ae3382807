//! Rotating refresh tokens on nodes that share a store, when the store or a caller fails.

use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use outbound::{Grant, RefreshGrant, SecretSource, Secrets, StoredTokens, TokenStore};
use test_support::authorization::{AuthorizationServer, ORIGINAL, access_token};
use tokio::time::Instant;

use crate::tokens::{client, declared, secrets, skip, source, token, word};

type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The row of one grant, with the rules of the ledger. Its lease never expires.
#[derive(Default)]
struct Row {
    version: u64,
    text: Option<String>,
    leased_by: Option<u64>,
    is_unusable: bool,
    refuses_writes: bool,
}

#[derive(Clone, Default)]
struct Store {
    node: u64,
    row: Arc<Mutex<Row>>,
}

impl Store {
    fn row(&self) -> MutexGuard<'_, Row> {
        self.row.lock().unwrap()
    }

    fn node(&self, node: u64, server: &AuthorizationServer) -> Secrets {
        let secrets = secrets(server.token_url.clone(), Grant::RefreshToken(word(ORIGINAL)), None);
        secrets.store_tokens_in(Arc::new(Self { node, row: self.row.clone() }));
        secrets
    }
}

impl TokenStore for Store {
    fn catch_up(&self) -> BoxFuture<'_, Result<bool, String>> {
        Box::pin(async { Ok(!self.row().is_unusable) })
    }

    fn read(&self, _: &RefreshGrant) -> Result<StoredTokens, String> {
        let row = self.row();
        let is_leased = row.leased_by.is_some_and(|node| node != self.node);
        Ok(StoredTokens { version: row.version, text: row.text.clone().map(Into::into), is_leased })
    }

    fn lease(&self, _: &RefreshGrant, version: u64) -> BoxFuture<'_, Result<Option<u64>, String>> {
        let mut row = self.row();
        let holder = (row.version == version).then(|| *row.leased_by.get_or_insert(self.node));
        Box::pin(async move { Ok(holder.filter(|node| *node == self.node)) })
    }

    fn release(&self, _: &RefreshGrant, _: u64, _: u64) -> BoxFuture<'_, ()> {
        Box::pin(async { self.row().leased_by = None })
    }

    fn write<'a>(
        &'a self,
        _: &'a RefreshGrant,
        version: u64,
        text: &'a str,
    ) -> BoxFuture<'a, Result<(), String>> {
        Box::pin(async move {
            let mut row = self.row();
            if row.refuses_writes || row.is_unusable {
                return Err("no leader".into());
            }
            if row.version == version {
                (row.version, row.text, row.leased_by) = (version + 1, Some(text.into()), None);
            }
            Ok(())
        })
    }
}

fn bearer(number: u32) -> Result<String, String> {
    Ok(format!("Bearer {}", access_token(number)))
}

async fn server_with_lifetime(expires_in: u64) -> AuthorizationServer {
    let server = AuthorizationServer::start().await;
    server.grant().expires_in = expires_in;
    server
}

#[tokio::test]
async fn an_outage_does_not_bring_back_a_spent_token() {
    let server = AuthorizationServer::start().await;
    let node = secrets(server.token_url.clone(), Grant::RefreshToken(word(ORIGINAL)), None);
    assert_eq!(token(&node).await, bearer(1));
    server.grant().is_down = true;
    let why = token(&node).await.unwrap_err();
    assert!(why.contains("temporarily unavailable (503 Service Unavailable)"), "{why}");
    server.grant().is_down = false;
    skip(Duration::from_secs(6)).await;
    assert_eq!(token(&node).await, bearer(2));
}

#[tokio::test]
async fn a_token_is_not_used_until_it_is_stored() {
    let (server, store) = (server_with_lifetime(3_600).await, Store::default());
    let (first, second) = (store.node(1, &server), store.node(2, &server));
    store.row().refuses_writes = true;
    for _ in 0..2 {
        let why = token(&first).await.unwrap_err();
        assert!(why.contains("the ledger: no leader"), "{why}");
    }
    assert!(!first.save_tokens().await);
    store.row().refuses_writes = false;
    let (waited, is_saved) = tokio::join!(token(&second), first.save_tokens());
    assert!(is_saved);
    assert_eq!((waited, token(&first).await), (bearer(1), bearer(1)));
}

#[tokio::test]
async fn a_node_does_not_send_a_token_that_another_has_leased() {
    let (server, store) = (AuthorizationServer::start().await, Store::default());
    store.row().leased_by = Some(2);
    // The paused clock waits for a file to be read, but would time out a program.
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("token");
    std::fs::write(&file, ORIGINAL).unwrap();
    let grant = Grant::RefreshToken(SecretSource::File(file));
    let node = secrets(server.token_url.clone(), grant, None);
    node.store_tokens_in(Arc::new(store));
    tokio::time::pause();
    let why = token(&node).await.unwrap_err();
    assert!(why.contains("another node began to renew the token"), "{why}");
    assert_eq!(server.grant().issued, 0);
}

#[tokio::test]
async fn a_caller_that_gives_up_loses_no_token() {
    let (server, store) = (AuthorizationServer::start().await, Store::default());
    let node = store.node(1, &server);
    tokio::select! {
        biased;
        _ = token(&node) => panic!("the first poll cannot have the answer"),
        () = std::future::ready(()) => {}
    }
    node.wait_for_renewals().await;
    assert_eq!(store.row().version, 1);
    assert_eq!(token(&store.node(2, &server)).await, bearer(2));
}

#[tokio::test]
async fn a_token_in_memory_is_stored_once_the_store_is_usable() {
    let (server, store) = (AuthorizationServer::start().await, Store::default());
    let node = store.node(1, &server);
    store.row().is_unusable = true;
    assert_eq!((token(&node).await, token(&node).await), (bearer(1), bearer(2)));
    assert!(!node.save_tokens().await);
    store.row().is_unusable = false;
    assert!(node.save_tokens().await);
    assert_eq!(token(&store.node(2, &server)).await, bearer(3));
}

#[tokio::test]
async fn nodes_use_the_newest_access_token() {
    let (server, store) = (server_with_lifetime(3_600).await, Store::default());
    let (first, second) = (store.node(1, &server), store.node(2, &server));
    assert_eq!((token(&first).await, token(&second).await), (bearer(1), bearer(1)));
    let texts = || ["${secret:crm}"].into_iter();
    assert!(first.renew(texts(), Instant::now()).await);
    assert_eq!((token(&first).await, token(&second).await), (bearer(2), bearer(2)));
    assert!(!second.renew(texts(), Instant::now()).await, "a third would be refused too");
}

#[tokio::test]
async fn secrets_with_one_refresh_token_share_it_but_not_their_scopes() {
    let server = server_with_lifetime(3_600).await;
    let narrow = source(server.token_url.clone(), Grant::RefreshToken(word(ORIGINAL)), None);
    let mut wide = narrow.clone();
    wide.scopes.push("admin".into());
    let node = Secrets::new(vec![declared("crm", narrow), declared("admin", wide)]);
    let node = node.unwrap().asked_with(client());
    node.store_tokens_in(Arc::new(Store::default()));
    let both = || async {
        let (narrow, wide) = tokio::join!(token(&node), node.reveal("admin", "", "crm.example"));
        assert_ne!(narrow.unwrap(), format!("Bearer {}", wide.unwrap().expose()));
    };
    both().await;
    both().await;
    assert_eq!(server.grant().issued, 2);
}

#[tokio::test]
async fn a_new_configured_token_begins_a_new_grant() {
    let (server, folder) = (AuthorizationServer::start().await, tempfile::tempdir().unwrap());
    let file = folder.path().join("token");
    std::fs::write(&file, ORIGINAL).unwrap();
    let grant = Grant::RefreshToken(SecretSource::File(file.clone()));
    let node = secrets(server.token_url.clone(), grant, None);
    assert_eq!(token(&node).await, bearer(1));
    server.grant().refresh_token = "authorized-again".into();
    std::fs::write(&file, "authorized-again").unwrap();
    assert_eq!(token(&node).await, bearer(2));
}
