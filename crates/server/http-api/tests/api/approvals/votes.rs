//! Which approvals count: one person counts once in any spelling, nobody decides intents that were
//! submitted on their behalf, and an approval becomes void with the approver's role.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::task::JoinHandle;

use crate::support::{TestApi, TestResponse};

const TWO: &str = "gates:
  - {name: two, resource: crm.contacts, policies: [require_approval: always, require_approvals: 2]}
";

/// Registers a principal with an owner: id and key.
async fn owned(api: &TestApi, name: &str, role: &str, owner: &str) -> (String, String) {
    let body = json!({ "name": name, "role": role, "owner": owner });
    let got = api.post("/v1/agents/register", &api.admin, body).await.is(201);
    (got.text("agent_id").to_owned(), got.text("apiKey").to_owned())
}

async fn ask(api: &TestApi, key: &str, more: Value) -> String {
    let mut intent = json!({ "resource": "crm.contacts", "payload": { "id": "c1" } });
    intent.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    api.post("/v1/intents", key, intent).await.is(200).text("intentId").to_owned()
}

async fn approve(api: &TestApi, key: &str, intent: &str) -> TestResponse {
    api.post(&format!("/v1/intents/{intent}/approve"), key, json!({})).await
}

#[tokio::test]
async fn nobody_decides_what_was_asked_for_on_their_behalf() {
    let api = TestApi::policed(&[("gates", TWO)]).await;
    let (_, bot) = owned(&api, "Import Bot", "agent", "JOSÉ ").await;
    let (_, its_bot) = owned(&api, "helper", "agent", "import  bot").await;
    let (_, jose) = api.register("Jose\u{301}", "reviewer").await;
    for (key, more) in [
        (&bot, json!({})),
        (&its_bot, json!({})),
        (&api.agent, json!({ "on_behalf_of": "jos\u{e9}" })),
    ] {
        let intent = ask(&api, key, more).await;
        let refused = approve(&api, &jose, &intent).await.is(403);
        assert_eq!(refused.text("error"), "self_approval", "{}", refused.body);
        let link = format!("/v1/intents/{intent}/approval-link");
        assert_eq!(api.get(&link, &jose).await.is(403).text("error"), "self_approval");
        approve(&api, &api.reviewer, &intent).await.is(200);
    }
}

#[tokio::test]
async fn a_key_that_the_asker_made_decides_nothing() {
    let api = TestApi::policed(&[("gates", TWO)]).await;
    let (sam, _) = api.register("sam", "reviewer").await;
    let rotate = |id: &str| format!("/v1/agents/{id}/rotate-key");
    let made = api.post(&rotate(&sam), &api.admin, json!({})).await.is(201);
    let key = made.text("apiKey").to_owned();
    let intent = ask(&api, &api.admin, json!({})).await;
    assert_eq!(approve(&api, &key, &intent).await.is(403).text("error"), "self_approval");
    // Nor does a key that was created with it since then, by whoever holds it.
    let first = api.post(&rotate(&sam), &key, json!({})).await.is(201);
    let overlap = json!({ "overlap_seconds": 60 });
    let own = api.post(&rotate(&sam), first.text("apiKey"), overlap).await.is(201);
    for key in [first.text("apiKey"), own.text("apiKey")] {
        assert_eq!(approve(&api, key, &intent).await.is(403).text("error"), "self_approval");
    }
    // It counts for an intent of somebody else, and for what the admin asks for afterwards.
    api.log.advance_ms(1);
    for key in [&api.agent, &api.admin] {
        let other = ask(&api, key, json!({})).await;
        approve(&api, own.text("apiKey"), &other).await.is(200);
    }
}

#[tokio::test]
async fn more_approvals_than_people_are_told_of_at_once() {
    let api = TestApi::policed(&[("gates", TWO)]).await;
    let asked = json!({ "resource": "crm.contacts", "payload": { "id": "c1" } });
    let few = json!({ "needed": 2, "possible": 1 });
    let answer = api.post("/v1/intents", &api.admin, asked.clone()).await.is(200);
    assert_eq!(answer.body["too_few_approvers"]["possible"], 0, "the admin has made rita's key");
    let mut for_rita = asked.clone();
    for_rita["on_behalf_of"] = "rita".into();
    let answer = api.post("/v1/intents", &api.agent, for_rita).await.is(200);
    assert_eq!(answer.body["too_few_approvers"], few, "the admin is the only other approver");
    let path = format!("/v1/intents/{}", answer.text("intentId"));
    assert_eq!(api.get(&path, &api.admin).await.is(200).body["too_few_approvers"], few);
    api.register("sam", "reviewer").await;
    assert_eq!(api.get(&path, &api.admin).await.is(200).body.get("too_few_approvers"), None);
    let answer = api.post("/v1/intents", &api.agent, asked).await.is(200);
    assert_eq!(answer.body.get("too_few_approvers"), None);
}

#[tokio::test]
async fn an_approval_falls_away_with_who_gave_it() {
    let api = TestApi::policed(&[("gates", TWO)]).await;
    let (sam, sams) = api.register("sam", "reviewer").await;
    let (_, tess) = api.register("tess", "reviewer").await;
    let intent = ask(&api, &api.agent, json!({})).await;
    approve(&api, &sams, &intent).await.is(200);
    for verb in ["suspend", "resume"] {
        api.post(&format!("/v1/agents/{sam}/{verb}"), &api.admin, json!({})).await.is(200);
    }
    let shown = api.get(&format!("/v1/intents/{intent}"), &api.admin).await.is(200);
    assert_eq!(shown.body["votes"], json!([]));
    assert_eq!(shown.body["void_votes"][0]["name"], "sam");
    let second = approve(&api, &tess, &intent).await.is(200);
    assert_eq!(second.body["votes"], 1, "{}", second.body);
    let trail = api.get(&format!("/v1/intents/{intent}/audit"), &api.admin).await.is(200);
    let kinds: Vec<&str> = trail.body["events"]
        .as_array()
        .unwrap()
        .iter()
        .map(|event| event["event_type"].as_str().unwrap())
        .collect();
    assert!(kinds.contains(&"approval_voided"), "{kinds:?}");
    let third = approve(&api, &sams, &intent).await.is(200);
    assert_eq!(third.text("phase"), "allowed", "{}", third.body);
}

/// Concurrent steps for one intent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Approve(usize),
    Suspend(usize),
    Resume(usize),
    Demote(usize),
    Promote(usize),
    Revoke(usize),
    RotateKey(usize),
    /// By an admin.
    ReplaceKey(usize),
}

/// Reviewers and their owners: the first two are one person.
const PEOPLE: [(&str, Option<&str>); 4] =
    [("ann", Some("Finance")), ("anna", Some("finance ")), ("bob", None), ("cleo", None)];

/// A reviewer in the model.
#[derive(Debug, Clone, Copy, Default)]
struct Person {
    is_suspended: bool,
    is_demoted: bool,
    is_revoked: bool,
    changes: u32,
    key: Origin,
}

/// Where a reviewer's key comes from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Origin {
    /// The admin made it, who may have kept a copy.
    #[default]
    Admin,
    /// It was made with such a key in this round.
    Derived,
    /// The reviewer made it before.
    Own,
}

/// A simple reference model, which gets the steps in the order in which they are applied.
#[derive(Default)]
struct Model {
    people: [Person; 4],
    votes: BTreeMap<usize, u32>,
    is_allowed: bool,
    /// The admin has submitted the intent.
    is_the_admins: bool,
    /// The keys that requests are sent with, as they were when the round began.
    sent_with: [Origin; 4],
}

impl Model {
    /// The status of the response.
    fn hear(&mut self, step: Step) -> u16 {
        let change = |person: &mut Person, flag: fn(&mut Person) -> &mut bool, to: bool| {
            let was = std::mem::replace(flag(person), to);
            person.changes += u32::from(was != to);
            200
        };
        let people = &mut self.people;
        match step {
            Step::Suspend(who)
            | Step::Resume(who)
            | Step::Demote(who)
            | Step::Promote(who)
            | Step::ReplaceKey(who)
                if people[who].is_revoked =>
            {
                409
            }
            Step::Suspend(who) => change(&mut people[who], |person| &mut person.is_suspended, true),
            Step::Resume(who) => change(&mut people[who], |person| &mut person.is_suspended, false),
            Step::Demote(who) => change(&mut people[who], |person| &mut person.is_demoted, true),
            Step::Promote(who) => change(&mut people[who], |person| &mut person.is_demoted, false),
            Step::Revoke(who) => change(&mut people[who], |person| &mut person.is_revoked, true),
            // Nobody who is suspended or revoked does anything.
            Step::RotateKey(who) | Step::Approve(who)
                if people[who].is_suspended || people[who].is_revoked =>
            {
                403
            }
            Step::ReplaceKey(who) => {
                people[who].key = Origin::Admin;
                201
            }
            Step::RotateKey(who) => {
                let is_own = self.sent_with[who] == Origin::Own;
                people[who].key = if is_own { Origin::Own } else { Origin::Derived };
                201
            }
            Step::Approve(who) if people[who].is_demoted => 403,
            Step::Approve(_) if self.is_allowed => 200,
            Step::Approve(who) if self.is_the_admins && self.sent_with[who] != Origin::Own => 403,
            Step::Approve(who) => {
                let person = |who: usize| if who == 1 { 0 } else { who };
                self.votes.retain(|other, changes| self.people[*other].changes == *changes);
                if !self.votes.keys().any(|other| person(*other) == person(who)) {
                    self.votes.insert(who, self.people[who].changes);
                }
                self.is_allowed = self.votes.len() >= 2;
                200
            }
        }
    }
}

/// Pseudo-random numbers, the same in every run.
struct Dice(u64);

impl Dice {
    fn throw(&mut self, sides: usize) -> usize {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from((self.0 >> 33) % sides as u64).unwrap()
    }
}

/// Sends a step; its response comes when the log applies it.
fn sent(
    api: &Arc<TestApi>,
    ids: &[String],
    keys: &[String],
    intent: &str,
    step: Step,
) -> JoinHandle<TestResponse> {
    let (path, key, body) = match step {
        Step::Approve(who) => {
            (format!("/v1/intents/{intent}/approve"), keys[who].clone(), json!({}))
        }
        Step::Suspend(who) => {
            (format!("/v1/agents/{}/suspend", ids[who]), api.admin.clone(), json!({}))
        }
        Step::Resume(who) => {
            (format!("/v1/agents/{}/resume", ids[who]), api.admin.clone(), json!({}))
        }
        Step::Demote(who) => {
            let body = json!({ "role": "agent" });
            (format!("/v1/agents/{}/role", ids[who]), api.admin.clone(), body)
        }
        Step::Promote(who) => {
            let body = json!({ "role": "reviewer" });
            (format!("/v1/agents/{}/role", ids[who]), api.admin.clone(), body)
        }
        Step::Revoke(who) => {
            (format!("/v1/agents/{}/revoke", ids[who]), api.admin.clone(), json!({}))
        }
        Step::RotateKey(who) | Step::ReplaceKey(who) => {
            let body = json!({ "overlap_seconds": 3_600 });
            let is_own = matches!(step, Step::RotateKey(_));
            let key = if is_own { &keys[who] } else { &api.admin };
            (format!("/v1/agents/{}/rotate-key", ids[who]), key.clone(), body)
        }
    };
    let api = api.clone();
    tokio::spawn(async move { api.post(&path, &key, body).await })
}

/// The answer to a step that was applied. If it is a refusal, it waits for its audit entry, which
/// is queued behind the steps that are still pending.
async fn answered(api: &TestApi, answer: JoinHandle<TestResponse>, pending: usize) -> TestResponse {
    while !answer.is_finished() {
        if api.log.waiting() > pending {
            api.log.let_one_go(pending);
        }
        tokio::task::yield_now().await;
    }
    answer.await.unwrap()
}

async fn reviewer(api: &TestApi, who: usize) -> (String, String) {
    let (name, owner) = PEOPLE[who];
    match owner {
        Some(owner) => owned(api, name, "reviewer", owner).await,
        None => api.register(name, "reviewer").await,
    }
}

/// Ten thousand decisions, each concurrent with others and with changes of the approvers.
#[tokio::test]
async fn whatever_is_raced_is_as_if_one_came_after_the_other() {
    const ROUNDS: usize = 3_900;
    const AT_ONCE: usize = 5;
    const DAY_MS: u64 = 86_400_000;
    let api = Arc::new(TestApi::policed(&[("gates", TWO)]).await);
    let (mut ids, mut keys) = (Vec::new(), Vec::new());
    for who in 0..PEOPLE.len() {
        let (id, key) = reviewer(&api, who).await;
        ids.push(id);
        keys.push(key);
    }
    let mut dice = Dice(20_261_220);
    let mut people = [Person::default(); 4];
    let (mut decisions, mut heard) = (0, Vec::new());
    for round in 0..ROUNDS {
        let is_the_admins = round % 3 == 0;
        let submitter = if is_the_admins { &api.admin } else { &api.agent };
        let intent = ask(&api, submitter, json!({ "payload": { "id": round } })).await;
        let sent_with = people.map(|person| person.key);
        let mut model = Model { people, is_the_admins, sent_with, ..Model::default() };
        // One step without concurrency, so that there is an approval that can become void.
        let first = Step::Approve(dice.throw(4));
        let answer = sent(&api, &ids, &keys, &intent, first).await.unwrap();
        assert_eq!(answer.status, model.hear(first), "{first:?}: {} after {heard:?}", answer.body);
        heard.clear();
        api.log.keep_waiting();
        let (mut steps, mut answers) = (Vec::new(), Vec::new());
        for _ in 0..AT_ONCE {
            let who = dice.throw(4);
            let person = model.people[who];
            let step = match dice.throw(10) {
                // Each is registered again afterwards.
                0 if dice.throw(12) == 0 => Step::Revoke(who),
                0 => Step::Suspend(who),
                1 => Step::Demote(who),
                2 => Step::RotateKey(who),
                9 => Step::ReplaceKey(who),
                3 if person.is_suspended => Step::Resume(who),
                4 if person.is_demoted => Step::Promote(who),
                _ => Step::Approve(who),
            };
            // The HTTP API refuses these before they reach the log.
            let is_out = person.is_suspended || person.is_demoted;
            if is_out && matches!(step, Step::Approve(_) | Step::RotateKey(_)) {
                continue;
            }
            let answer = sent(&api, &ids, &keys, &intent, step);
            let waits = async {
                while api.log.waiting() <= steps.len() {
                    tokio::task::yield_now().await;
                }
            };
            let waits = tokio::time::timeout(Duration::from_secs(120), waits).await;
            assert!(waits.is_ok(), "{step:?} never came to the log");
            steps.push(step);
            answers.push(Some(answer));
        }
        while !steps.is_empty() {
            let at = dice.throw(steps.len());
            let (step, answer) = (steps.remove(at), answers.remove(at));
            api.log.let_one_go(at);
            let answer = answered(&api, answer.unwrap(), steps.len()).await;
            heard.push((step, answer.status));
            let expected = model.hear(step);
            assert_eq!(answer.status, expected, "round {round}, {step:?}: {}", answer.body);
            if let (Step::RotateKey(who) | Step::ReplaceKey(who), 201) = (step, answer.status) {
                answer.text("apiKey").clone_into(&mut keys[who]);
            }
            decisions += usize::from(matches!(step, Step::Approve(_)));
        }
        api.log.keep_no_longer();
        let shown = api.get(&format!("/v1/intents/{intent}"), &api.admin).await.is(200);
        let phase = if model.is_allowed { "allowed" } else { "held" };
        assert_eq!(shown.text("phase"), phase, "round {round}: {}", shown.body["auditTrail"]);
        people = model.people;
        // Replaced keys expire.
        api.log.advance_ms(DAY_MS);
        // So that there are enough approvers for the next round.
        for who in 0..4 {
            if people[who].key == Origin::Derived {
                people[who].key = Origin::Own;
            }
            if people[who].is_revoked {
                (ids[who], keys[who]) = reviewer(&api, who).await;
                people[who] = Person::default();
            }
            for step in [Step::Resume(who), Step::Promote(who)] {
                let mut after = Model { people, ..Model::default() };
                if matches!(step, Step::Resume(_)) && people[who].is_suspended
                    || matches!(step, Step::Promote(_)) && people[who].is_demoted
                {
                    assert_eq!(sent(&api, &ids, &keys, &intent, step).await.unwrap().status, 200);
                    after.hear(step);
                }
                people = after.people;
            }
        }
    }
    assert!(decisions >= 10_000, "{decisions}");
}
