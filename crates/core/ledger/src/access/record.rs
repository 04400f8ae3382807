//! Recording suspensions, refused sign-ins and logouts.
//!
//! Invariant: the name and the subject of a refused sign-in are only in the erasable detail of its
//! leaf. The leaf has a commitment to them, whose salt is erased too.

use alloc::boxed::Box;
use alloc::format;

use types::limits::{REFUSED_SIGN_INS_MAX, REFUSED_SIGN_INS_WINDOW_MS};
use types::{AgentId, NamespaceId, Stamp};

use crate::access::forms::{AccessEvent, LeafAccess, RecentRefusals, RefusedSignIn};
use crate::audit::LeafBody;
use crate::audit::leaf::LeafDetail;
use crate::people::events::LeafPeople;
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::rows::retention::Redaction;
use crate::table;

impl<R: Read> Recorder<R> {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(crate) fn record_access(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        event: &AccessEvent,
    ) -> Result<(), Fault> {
        let (actor, leaf, detail): (Option<AgentId>, _, _) = match event {
            AccessEvent::Updated(row, ended) => {
                ended.iter().for_each(|session| self.put_key(session));
                return self.put_agent(namespace, row);
            }
            AccessEvent::FollowedProvider(agent, status) => {
                let body = LeafBody::AgentStatusChanged { agent: *agent, status: *status };
                return self.leaf(stamp, namespace, None, None, body, &LeafDetail::default());
            }
            AccessEvent::Refused(refusal, known, recent) => {
                self.ledger.put_encoded(table::recent_refusals(namespace), recent);
                let (leaf, detail) = refused(refusal, recent);
                (*known, leaf, detail)
            }
            AccessEvent::ActionRefused(action, recent) => {
                return self.record_refused_action(stamp, namespace, action, recent);
            }
            AccessEvent::Disclosed(disclosure, recent) => {
                return self.record_disclosure(stamp, namespace, *disclosure, recent);
            }
            AccessEvent::LoggedOut(agent, name, ended) => {
                ended.iter().for_each(|session| self.put_key(session));
                let leaf = LeafAccess::LoggedOut(ended.iter().map(|session| session.id).collect());
                let detail = LeafDetail { actor_name: Some(name.clone()), ..LeafDetail::default() };
                (Some(*agent), leaf, detail)
            }
            AccessEvent::Redacted(by, name, entries, reason) => {
                let redacted =
                    Some(Redaction { at: stamp.time, by: Some(*by), index: stamp.index });
                let erased = LeafDetail { redacted, ..LeafDetail::default() };
                self.ledger.chores().erasure = true;
                for sequence in entries {
                    self.ledger.put_encoded(table::leaf_detail(namespace, *sequence), &erased);
                }
                let detail = LeafDetail {
                    actor_name: Some(name.clone()),
                    reason: Some(reason.text.clone()),
                    salt: Some(reason.salt),
                    ..LeafDetail::default()
                };
                let commitment = reason.salt.commit(reason.text.as_bytes());
                (Some(*by), LeafAccess::Redacted(entries.clone(), commitment), detail)
            }
        };
        let body = LeafBody::People(Box::new(LeafPeople::Access(leaf)));
        self.leaf(stamp, namespace, actor, None, body, &detail)
    }
}

fn refused(refusal: &RefusedSignIn, recent: &RecentRefusals) -> (LeafAccess, LeafDetail) {
    let RefusedSignIn { identity, name, cause, salt, .. } = refusal;
    let text = format!("{name} has the subject {} at {}", identity.subject, identity.issuer);
    let is_full = recent.seen.len() >= REFUSED_SIGN_INS_MAX;
    let leaf = LeafAccess::Refused {
        cause: *cause,
        who: salt.commit(text.as_bytes()),
        limited_until: is_full.then(|| recent.since.plus_ms(REFUSED_SIGN_INS_WINDOW_MS)),
    };
    let detail = LeafDetail {
        actor_name: Some(name.clone()),
        reason: Some(text),
        salt: Some(*salt),
        ..LeafDetail::default()
    };
    (leaf, detail)
}
