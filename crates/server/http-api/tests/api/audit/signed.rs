//! Signed heads of the audit tree on demand, where a leader would sign every second.

use cluster_log::{Log as _, Reach};
use gate::Freshness;
use ledger::forms::audit::{Checkpoint, EndorseKey, KeepCheckpoint, SigningKey, origin};
use ledger::forms::{Command, Envelope, Reply};
use ledger::query;
use types::NamespaceId;
use types::codec::encode;

use crate::support::TestApi;

/// Signs the current tree, and returns the head.
pub(crate) async fn sign(api: &TestApi) -> Checkpoint {
    let key = SigningKey::of_seed(&[7; 32]);
    command(api, Command::EndorseKey(EndorseKey { public: key.public() })).await;
    let look = api.gate.read(Freshness::default(), |state, _| {
        let cluster = query::cluster(state)?.expect("the cluster is made");
        Ok((origin(&cluster), query::tree(state)?))
    });
    let ((origin, (size, root)), _) = look.await.expect("state is readable");
    let head = Checkpoint { origin, size, root: root.0 };
    let signature = key.sign(&head.text());
    let keep = KeepCheckpoint { size, root, signature };
    command(api, Command::KeepCheckpoint(Box::new(keep))).await;
    head
}

pub(crate) async fn command(api: &TestApi, command: Command) {
    assert_eq!(reply_to(api, command).await, Reply::Done);
}

pub(crate) async fn reply_to(api: &TestApi, command: Command) -> Reply {
    let envelope = Envelope {
        request: cluster_keys::random(),
        credential: None,
        namespace: NamespaceId::CLUSTER,
        request_key: None,
        command,
    };
    let receiver = api.log.propose(encode(&envelope), Reach::Leader).expect("the log takes it");
    receiver.await.expect("an answer").expect("it is committed").reply
}
