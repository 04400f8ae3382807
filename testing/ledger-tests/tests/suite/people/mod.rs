//! People decide together: rules with groups, races, standing approvals, delegations, sessions.

pub(crate) mod access;
mod delegations;
mod exclusions;
mod many;
mod privacy;
mod races;
pub(crate) mod refused_actions;
pub(crate) mod rejections;
mod rules;
mod sessions;
mod standing;

use ledger::forms::access::{
    AgentRow, ChangeAccess, Disclosed, Disclosure, LeafAccess, Logout, RefusalCause, RefusedAction,
    RefusedPrincipal, RefusedSignIn, RotateKey, SetAgentStatus,
};
use ledger::forms::audit::{Leaf, LeafBody};
use ledger::forms::intents::{Approve, Identities, Reject};
use ledger::forms::people::{
    ChangeDelegation, ChangeGroup, ChangeStanding, DecideInSlack, DecideMany, GroupRow, Identity,
    LeafPeople, NewDelegation, NewStanding, SaltedReason, Selected, SignIn, StandingBounds,
    StandingLimits, StandingTotal,
};
use ledger::forms::previews::{DiffCounts, EndReading, Reading, RowsRead};
use ledger::forms::retention::Redact;
use ledger::forms::{Command, Envelope, Refusal, Reply};
use ledger::query::{self, Viewer};
use payload_views::Outline;
use payloads::Payload;
use serde_json::{Value, json};
use types::*;

use crate::support::{ADMIN, NS, Node, accepted, word};

const HOUR_MS: u64 = 3_600_000;

/// This many cases with `QGATE_LONG=1`, and otherwise a tenth.
fn case_count(long: u32) -> u32 {
    if std::env::var_os("QGATE_LONG").is_some_and(|value| !value.is_empty()) {
        long
    } else {
        long / 10
    }
}

/// An agent whose intents for `crm` are held, and four reviewers.
struct Scene {
    node: Node,
    agent: KeyId,
    people: [KeyId; 4],
}

fn id(key: KeyId) -> AgentId {
    AgentId(key.0)
}

fn gates(rule: &str) -> String {
    format!(
        "gates: [{{name: crm, resource: crm, policies: [{{require_approval: always}}, \
         {{require_approvals: {rule}}}, {{block_if_terms: [forbidden]}}]}}]"
    )
}

fn records(count: usize) -> Value {
    json!({ "records": (0..count).map(|id| json!({ "id": id, "phone": "1" })).collect::<Value>() })
}

impl Scene {
    fn new(rule: &str) -> Self {
        let mut node = Node::new();
        node.send(Some(ADMIN), Command::RaiseFeatureLevel(7));
        node.apply_policies(&[("gates.yaml", &gates(rule))]);
        let agent = node.register("bot", Role::Agent, None);
        let people = ["r0", "r1", "r2", "r3"].map(|name| node.register(name, Role::Reviewer, None));
        Self { node, agent, people }
    }

    fn group(&mut self, name: &str, members: &[usize], claims: &[&str]) {
        let members = members.iter().map(|at| id(self.people[*at])).collect();
        let claims = claims.iter().map(|claim| (*claim).into()).collect();
        let change = ChangeGroup::Set(GroupRow {
            name: name.into(),
            members,
            claims,
            claims_max_age_seconds: None,
        });
        assert_eq!(self.node.send(Some(ADMIN), Command::ChangeGroup(change.into())), Reply::Done);
    }

    /// A submit that lasts ten hours, with the shape of its payload.
    fn submission(&mut self, payload: &Value) -> Command {
        let request =
            json!({ "resource": "crm", "payload": payload, "expires_in_ms": 10 * HOUR_MS });
        let mut submit = self.node.submission(&request);
        submit.facts.shape = Some(Outline::of(&Payload::Json(payload.clone()), None).shape);
        Command::Submit(submit.into())
    }

    fn submit(&mut self, payload: &Value) -> Reply {
        let command = self.submission(payload);
        self.node.send(Some(self.agent), command)
    }

    fn held(&mut self) -> IntentId {
        let reply = self.submit(&records(2));
        assert_eq!(word(&reply), "held");
        accepted(&reply)
    }

    fn approval(&self, intent: IntentId, for_whom: Option<usize>) -> Command {
        Command::Approve(Box::new(Approve {
            intent,
            digest: Some(self.node.head(intent).approval.digest),
            facts: None,
            reason: None,
            guard: None,
            on_behalf_of: for_whom.map(|at| id(self.people[at]).to_string()),
            who: None,
            channel: None,
        }))
    }

    fn send(&mut self, person: usize, command: Command) -> String {
        said(&self.node.send(Some(self.people[person]), command))
    }

    fn approve(&mut self, person: usize, intent: IntentId) -> String {
        self.send(person, self.approval(intent, None))
    }

    fn selected(&self, intent: IntentId) -> Selected {
        Selected {
            intent,
            digest: self.node.head(intent).approval.digest,
            asked: false,
            may_confirm: false,
            arranged: Vec::new(),
            facts: None,
        }
    }

    /// A standing approval for an hour.
    fn new_standing(
        &mut self,
        like: IntentId,
        intents: u64,
        records: Option<u64>,
    ) -> (StandingId, Command) {
        let bytes = query::payload(&self.node.state, NS, like, 1).unwrap().unwrap();
        let shape = Some(Outline::of(&Payload::of_stored(PayloadKind::Json, &bytes), None).shape);
        let facts = Some(Box::new(policy::Facts { shape, ..self.node.facts_of(like) }));
        let id = StandingId(self.node.draw());
        let limits = StandingLimits { intents, records, until: self.node.now.plus_ms(HOUR_MS) };
        let reason = Some(SaltedReason { text: "quarter end".into(), salt: Salt([3; 32]) });
        let new = NewStanding {
            id,
            like: Selected { facts, ..self.selected(like) },
            limits,
            reason,
            bounds: None,
            channel: None,
            is_for_run: false,
        };
        (id, Command::ChangeStanding(ChangeStanding::Create(new.into()).into()))
    }

    /// A delegation for an hour.
    fn delegate(&mut self, from: usize, to: usize, resource: &str) -> DelegationId {
        let (to, until) = (id(self.people[to]), self.node.now.plus_ms(HOUR_MS));
        let id = DelegationId(self.node.draw());
        let (resources, starts_at, arrangement) = (vec![resource.into()], None, None);
        let new = NewDelegation { id, to, resources, until, reason: None, starts_at, arrangement };
        let said = self.send(from, Command::ChangeDelegation(ChangeDelegation::Create(new).into()));
        assert_eq!(said, "done");
        id
    }

    /// Signs a person in for an hour; the session has the number that is returned.
    fn sign_in(&mut self, subject: &str, role: Role, groups: &[&str]) -> (KeyId, Reply) {
        let command = self.session(subject, role, groups);
        (command.key, self.node.send(None, Command::SignIn(command.into())))
    }

    /// With a token that is newer than all before it.
    fn session(&mut self, subject: &str, role: Role, groups: &[&str]) -> SignIn {
        let number = self.node.draw();
        let groups = groups.iter().map(|group| (*group).into()).collect();
        SignIn {
            identity: Identity {
                issuer: "https://id.example".into(),
                subject: subject.into(),
                groups,
                has_address: true,
                issued_at: Some(number),
                ..Identity::default()
            },
            name: subject.into(),
            owner: Some(format!("{subject}@x.example")),
            role,
            agent: AgentId(number),
            key: KeyId(number),
            token_hash: Digest::of(&number.to_be_bytes()),
            expires_at: self.node.now.plus_ms(HOUR_MS),
            provider_session: None,
            is_bearer: None,
        }
    }
}

fn revoke_standing(id: StandingId) -> Command {
    Command::ChangeStanding(ChangeStanding::Revoke(id, None).into())
}

fn revoke_delegation(id: DelegationId) -> Command {
    Command::ChangeDelegation(ChangeDelegation::Revoke(id, None).into())
}

/// As [`word`], with the refusals and replies of this module.
fn said(reply: &Reply) -> String {
    match reply {
        Reply::Refused(Refusal::People(refusal)) => {
            format!("refused: {}", format!("{refusal:?}").split('(').next().unwrap())
        }
        Reply::Standing(_) | Reply::Delegation(_) | Reply::DecidedMany(_) => "done".into(),
        reply => word(reply),
    }
}

/// The additions of feature level 7, for the golden bytes.
pub(crate) fn golden_log() -> Node {
    let mut scene = Scene::new("{all_of: [{group: a}, {group: b, escalate: {after: 1h, to: c}}]}");
    scene.group("a", &[0], &[]);
    scene.group("b", &[1], &["sec"]);
    let (session, _) = scene.sign_in("sam", Role::Reviewer, &["sec"]);
    let [first, second, third] = [(); 3].map(|()| scene.held());
    let (standing, create) = scene.new_standing(first, 2, Some(9));
    scene.send(0, create);
    let approve = ChangeStanding::Approve(standing, Identities::default(), None);
    scene.node.send(Some(session), Command::ChangeStanding(approve.into()));
    assert_eq!(word(&scene.submit(&records(3))), "allowed");
    scene.send(2, revoke_standing(standing));
    let delegation = scene.delegate(1, 2, "*");
    scene.send(2, scene.approval(first, Some(1)));
    let intents = vec![scene.selected(first), scene.selected(second)];
    let many = DecideMany {
        approves: true,
        intents,
        reason: None,
        on_behalf_of: None,
        same: vec![],
        channel: None,
        requests_changes: None,
    };
    assert_eq!(scene.send(0, Command::DecideMany(many.into())), "done");
    scene.send(1, revoke_delegation(delegation));
    let (person, selected) = (id(scene.people[3]), scene.selected(third));
    let slack = DecideInSlack { person, approves: false, selected, reason: None, same: vec![] };
    scene.node.send(None, Command::DecideInSlack(slack.into()));
    scene.node.send(Some(session), Command::SignOut);
    scene.node.send(Some(ADMIN), Command::ChangeGroup(ChangeGroup::Remove("a".into()).into()));
    scene.node.pass(HOUR_MS);
    scene.node
}
