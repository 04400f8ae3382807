//! The figures equal those of a model that knows the rules, and never reads the audit log.

use std::collections::{BTreeMap, BTreeSet};

use super::*;

const LARGE: &str = "require_approval_when: payload.amount > 500";
const ABROAD: &str = "require_approval_when: payload.abroad";
const ONCE: &str = "idempotency_key: {key: order, window_seconds: 2592000}";
const BLOCKS: [(&str, u64); 2] =
    [("block_when: payload.amount > 900", 900), ("block_when: payload.amount > 800", 800)];
const TRIAL: &str = "require_approval_when: payload.amount > 300";
const REQUESTS: u64 = 400;
const INTERVAL_MS: u64 = 360 * MINUTE_MS;

/// Counters by their JSON pointer within a part of the answer, such as a rule or an agent.
#[derive(Default)]
struct Model {
    counters: BTreeMap<String, BTreeMap<String, u64>>,
    times_ms: Vec<u64>,
    /// Orders whose dedup window is open.
    orders: BTreeSet<u64>,
    random: u64,
    since_ms: u64,
}

#[tokio::test]
async fn the_figures_equal_those_of_a_model() {
    let api = TestApi::open().await;
    let mut agents = Vec::new();
    for name in ["ant", "bee", "cat"] {
        agents.push((name, api.register(name, "agent").await.1));
    }
    let trial = shop(&[TRIAL]).replace("name: shop", "name: trial\n    mode: shadow");
    let mut model = Model { since_ms: api.log.leader_ms(), ..Model::default() };
    // The second version moves to another file, swaps the two conditions and changes the limit.
    let versions = [
        json!({ "a": shop(&[LARGE, ABROAD, BLOCKS[0].0, ONCE]), "trial": trial }),
        json!({ "b": shop(&[ABROAD, LARGE, ONCE, BLOCKS[1].0]), "trial": trial }),
    ];
    for (documents, block) in versions.into_iter().zip(BLOCKS) {
        apply(&api, documents).await;
        for _ in 0..REQUESTS / 2 {
            let agent = &agents[usize::try_from(model.draw(5) % 3).unwrap()];
            model.request(&api, agent, block).await;
        }
    }

    let found = statistics(&api, &format!("since={}&interval=6h", iso(model.since_ms))).await;
    let mut parts = BTreeMap::from([("all".to_owned(), &found)]);
    for (name, pointer) in [("intervals", "/start"), ("agents", "/name"), ("rules", "/rule/source")]
    {
        let named = |one: &Value| one.pointer(pointer).unwrap().as_str().unwrap().to_owned();
        parts.extend(list(&found, name).iter().map(|one| (named(one), one)));
    }
    let counted = parts.into_iter().map(|(name, part)| (name, numbers(part))).collect();
    assert_eq!(model.counters, counted);
    assert_eq!(model.counters["all"].len(), 12, "every outcome occurs: {:?}", counted["all"]);

    let times = &found["time_to_decide"];
    let within = |ms: u64| model.times_ms.iter().filter(|time| **time <= ms).count();
    for (name, percent) in [("median_ms", 50), ("p90_ms", 90)] {
        let is_enough = |ms: &&u64| within(**ms) * 100 >= model.times_ms.len() * percent;
        assert_eq!(times[name].as_u64(), model.times_ms.iter().filter(is_enough).min().copied());
    }
    let mut before = 0;
    for range in list(times, "histogram") {
        let under = within(range["under_seconds"].as_u64().map_or(u64::MAX, |s| s * 1_000 - 1));
        assert_eq!(range["count"], under - std::mem::replace(&mut before, under), "{range}");
    }
    let place = |source| {
        let one = rule(&found, source);
        json!([one["active"], one["policy_version"], one["rule"]["file"], one["rule"]["line"]])
    };
    assert_eq!(place(LARGE), json!([true, 2, "b.yaml", 6]));
    assert_eq!(place(BLOCKS[0].0), json!([false, 1, "a.yaml", 7]));
    assert_eq!((&found["complete"], &found["covered_since"]), (&json!(true), &found["since"]));
}

/// The counters in a part of the answer that are not zero.
fn numbers(part: &Value) -> BTreeMap<String, u64> {
    let mut found = BTreeMap::new();
    for group in ["decisions", "reviews", "shadow"] {
        for (name, value) in part[group].as_object().into_iter().flatten() {
            found.insert(format!("{group}/{name}"), value.as_u64().unwrap_or(0));
        }
    }
    for name in ["held", "held_alone", "standing", "blocked", "duplicates"] {
        found.insert(name.into(), part[name].as_u64().unwrap_or(0));
    }
    found.retain(|_, number| *number > 0);
    found
}

impl Model {
    fn draw(&mut self, below: u64) -> u64 {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.random >> 33) % below
    }

    fn count(&mut self, parts: &[&str], counter: &str) {
        for part in parts {
            let counters = self.counters.entry((*part).into()).or_default();
            *counters.entry(counter.into()).or_default() += 1;
        }
    }

    async fn request(&mut self, api: &TestApi, agent: &(&str, String), block: (&str, u64)) {
        api.log.advance_ms(self.draw(10 * MINUTE_MS));
        let (amount, abroad, order) = (self.draw(1_000), self.draw(4) == 0, self.draw(1_500));
        let holding = [(LARGE, amount > 500), (ABROAD, abroad)];
        let holding: Vec<&str> = holding.iter().filter(|one| one.1).map(|one| one.0).collect();
        let decision = match () {
            () if amount > block.1 => "blocked",
            () if self.orders.contains(&order) => "duplicates",
            () if holding.is_empty() => "allowed",
            () => "held",
        };
        let reviews = ["approved", "revised", "rejected", "expired", "cancelled", "waiting"];
        let review = reviews[usize::try_from(self.draw(8) % 6).unwrap()];
        let expires_in = if review == "expired" { "5m" } else { "29d" };
        let payload = json!({ "amount": amount, "abroad": abroad, "order": order });
        let body = json!({ "resource": "shop.a", "payload": payload, "expires_in": expires_in });
        let got = api.post("/v1/intents", &agent.1, body).await;
        let got = got.is(if decision == "duplicates" { 409 } else { 200 });

        let now = api.log.leader_ms();
        let interval = iso(now - (now - self.since_ms) % INTERVAL_MS);
        self.count(&["all", &interval, agent.0], &format!("decisions/{decision}"));
        if amount > 300 && decision != "duplicates" {
            self.count(&["all", TRIAL], "shadow/held");
            if decision == "allowed" {
                self.count(&["all", TRIAL], "shadow/allowed");
            }
        }
        match decision {
            "blocked" => self.count(&[block.0], decision),
            "duplicates" => self.count(&[ONCE], decision),
            // An intent that is allowed and then expires was not held.
            "allowed" if review == "expired" => self.expire(api).await,
            "allowed" => {}
            _ => {
                self.count(&holding, "held");
                self.count(if holding.len() == 1 { &holding } else { &[] }, "held_alone");
                self.count(&[&["all"], &holding[..]].concat(), &format!("reviews/{review}"));
                self.review(api, got.text("intent_id"), review, payload).await;
            }
        }
        let is_open = match decision {
            "allowed" => true,
            "held" => matches!(review, "approved" | "revised" | "waiting"),
            _ => false,
        };
        if is_open {
            self.orders.insert(order);
        }
    }

    async fn review(&mut self, api: &TestApi, id: &str, review: &str, mut payload: Value) {
        let wait_ms = 1_000 << self.draw(14);
        match review {
            "waiting" => return,
            "expired" => return self.expire(api).await,
            "cancelled" => return decide(api, id, "cancel").await,
            _ => {}
        }
        api.log.advance_ms(wait_ms);
        self.times_ms.push(wait_ms);
        let (path, mut body) = (format!("/v1/intents/{id}"), json!({}));
        if review == "revised" {
            payload["amount"] = json!(0.5);
            let revision = json!({ "payload": payload });
            let got = api.post(&format!("{path}/revise"), &api.admin, revision).await.is(200);
            body["digest"] = json!(got.text("approval_digest"));
        }
        let verb = if review == "rejected" { "reject" } else { "approve" };
        api.post(&format!("{path}/{verb}"), &api.reviewer, body).await.is(200);
    }

    async fn expire(&self, api: &TestApi) {
        api.log.advance_ms(6 * MINUTE_MS);
        api.tick().await;
    }
}
