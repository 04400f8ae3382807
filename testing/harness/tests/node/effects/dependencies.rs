//! Each thing that the gate needs is taken away at each stage of an intent, until the gate has used
//! up the retries of one attempt. Then it comes back, and the target is compared.
//!
//! Every case has a destination of its own, so several of them run side by side on one node.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use client::{Client, Decision, Request};
use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::DEADLINE;
use test_support::api::{LOOPBACK, eventually};
use test_support::crm::Crm;
use test_support::effects::mails;
use test_support::link::Link;
use test_support::postgres::Postgres;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, mpsc};
use tokio::time::timeout;

/// With more, a busy machine lets the connections of the others time out.
static RUNNING: Semaphore = Semaphore::const_new(13);

const PASSWORD: &str = "the-password";
const ITEMS: [&str; 3] = ["1", "2", "3"];
const FAILS: &str = "if_unreachable: fail";
const RESUMES: &str = "precondition: etag";

/// An intent's last phase, and how often the target got each of its three items.
const DONE: &str = "succeeded 111";
const NONE: &str = "failed 000";
const PART: &str = "failed 100";

/// A kind of destination, its settings, what is taken away, and the outcome for each stage.
#[rustfmt::skip]
const MATRIX: [(Kind, &str, Need, [&str; 5]); 13] = [
    (Kind::Rows,      "",      Need::Server, [DONE; 5]),
    (Kind::Rows,      "",      Need::Login,  [DONE; 5]),
    (Kind::Rows,      "",      Need::Secret, [DONE; 5]),
    (Kind::Rows,      "",      Need::Lookup, [DONE; 5]),
    // Reviewers who have approved a statement without a preview must still see its rows.
    (Kind::Statement, "",      Need::Server, [DONE, "held 000", DONE, DONE, DONE]),
    (Kind::Rest,      RESUMES, Need::Server, [DONE; 5]),
    (Kind::Rest,      RESUMES, Need::Login,  [DONE; 5]),
    (Kind::Rest,      "",      Need::Secret, [DONE; 5]),
    (Kind::Rest,      RESUMES, Need::Lookup, [DONE; 5]),
    // "At most once" leaves the rest of a list.
    (Kind::Rest,      FAILS,   Need::Server, [DONE, DONE, NONE, NONE, "in_doubt 100"]),
    (Kind::Rest,      FAILS,   Need::Login,  [DONE, NONE, NONE, NONE, PART]),
    (Kind::Mail,      FAILS,   Need::Server, [DONE, NONE, NONE, NONE, PART]),
    (Kind::Mail,      "",      Need::Server, [DONE, DONE, DONE, DONE, PART]),
];

const STAGES: [Stage; 5] =
    [Stage::Preview, Stage::Submit, Stage::Held, Stage::Approved, Stage::Write];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Rows,
    Statement,
    Rest,
    Mail,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Need {
    Server,
    Login,
    Secret,
    Lookup,
}

/// When the outage begins. Apart from the first, each lasts until the write has met it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// Before the submit, and it ends before the votes.
    Preview,
    /// Before the submit, so reviewers decide without the gate's reads.
    Submit,
    /// Between the two votes.
    Held,
    /// Between the last vote and the claim.
    Approved,
    /// Before the commit, or before the second item.
    Write,
}

struct Scene {
    node: Node,
    reviewers: [Client; 2],
    database: tokio_postgres::Client,
}

struct Case {
    scene: Arc<Scene>,
    /// Of its resource, its destination, its secret and its table.
    name: String,
    kind: Kind,
    need: Need,
    secret: PathBuf,
    target: Link,
    directory: Link,
    crm: Crm,
    mails: mpsc::UnboundedReceiver<String>,
}

#[tokio::test]
async fn an_outage_costs_no_vote_and_fails_a_write_only_as_its_destination_says() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("max_connections = 200", &[]));
    let staff = Crm::start(&[json!({ "id": "eve", "is_new": true })]).await;
    let names: Vec<_> = (0..MATRIX.len() * STAGES.len()).map(|at| format!("case{at}")).collect();
    let secret = |name| format!("  {name}: {{file: {name}, hosts: [127.0.0.1]}}\n");
    let secrets: String = names.iter().map(secret).collect();
    let node = Node::start(home.path(), &format!("{LOOPBACK}secrets:\n{secrets}")).await;
    let reviewers = [node.register("reviewer").await, node.register("admin").await];
    let database = server.admin("postgres").await;
    let role = format!(
        "CREATE ROLE gate LOGIN PASSWORD '{PASSWORD}'; GRANT USAGE, CREATE ON SCHEMA public TO gate"
    );
    database.batch_execute(&role).await.unwrap();
    let scene = Arc::new(Scene { node, reviewers, database });

    let (mut cases, mut names) = (Vec::new(), names.into_iter());
    for (kind, settings, need, outcomes) in MATRIX {
        for (stage, expected) in STAGES.into_iter().zip(outcomes) {
            let name = names.next().unwrap();
            let label = format!("{name}: {kind:?} {settings:?} without {need:?} at {stage:?}");
            let case = Case::new(&scene, name, kind, need, [server.port, staff.port]).await;
            case.put_destination(settings).await;
            cases.push((case, stage, label, expected));
        }
    }
    let policies = json!({ "policies": { "gates": gates(cases.iter().map(|one| &one.0)) } });
    scene.node.admin.put(&["v1", "policies"], &policies).await.unwrap();

    let running = cases
        .into_iter()
        .map(|(case, stage, label, expected)| (tokio::spawn(case.run(stage)), label, expected));
    let mut wrong = Vec::new();
    for (task, label, expected) in running.collect::<Vec<_>>() {
        let outcome = task.await.unwrap_or_else(|error| error.to_string());
        if outcome != expected {
            wrong.push(format!("{label}: {outcome}, and not {expected}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Every intent needs two approvals.
fn gates<'a>(cases: impl Iterator<Item = &'a Case>) -> String {
    let (mut lookups, mut gates) = (String::new(), Vec::new());
    for Case { name, need, .. } in cases {
        let mut rule = json!({ "require_approval": "always" });
        if *need == Need::Lookup {
            lookups += &format!("  {name}: {{destination: {name}-staff, path: /contacts/eve}}\n");
            rule = json!({ "require_approval_when": format!("lookup.{name}.is_new") });
        }
        let policies = [rule, json!({ "require_approvals": 2 })];
        gates.push(json!({ "name": name, "resource": name, "policies": policies }));
    }
    format!("lookups:\n{lookups}gates: {}\n", json!(gates))
}

impl Case {
    async fn new(
        scene: &Arc<Scene>,
        name: String,
        kind: Kind,
        need: Need,
        [database, staff]: [u16; 2],
    ) -> Self {
        let crm = Crm::start(&ITEMS.map(|id| json!({ "id": id, "paid": 0 }))).await;
        crm.state().token = Some(PASSWORD);
        let (taken, mails) = mpsc::unbounded_channel();
        let server = match kind {
            Kind::Rows | Kind::Statement => {
                let table = format!(
                    "CREATE TABLE {name} (id int PRIMARY KEY, paid int DEFAULT 0);
                     INSERT INTO {name} VALUES (1), (2), (3);
                     GRANT SELECT, UPDATE ON {name} TO gate"
                );
                scene.database.batch_execute(&table).await.unwrap();
                database
            }
            Kind::Rest => crm.port,
            Kind::Mail => {
                let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
                let port = listener.local_addr().unwrap().port();
                tokio::spawn(mails::serve(listener, taken));
                port
            }
        };
        let secret = scene.node.home.join(&name);
        fs::write(&secret, PASSWORD).unwrap();
        let (target, directory) = (Link::to(server), Link::to(staff));
        Self { scene: scene.clone(), name, kind, need, secret, target, directory, crm, mails }
    }

    async fn put_destination(&self, settings: &str) {
        let (node, name, port) = (&self.scene.node, &self.name, self.target.port);
        let postgres = format!(
            "kind: postgres\neffects: public.{name}_effects\nconnect: {{host: 127.0.0.1, \
             port: {port}, database: postgres, user: gate, password: '${{secret:{name}}}', \
             tls: off}}"
        );
        let request = format!("{{url: 'http://127.0.0.1:{port}/contacts/{{{{ record.id }}}}'}}");
        let document = match self.kind {
            Kind::Rows => format!("{postgres}\ntable: public.{name}\nkey: id"),
            Kind::Statement => format!("{postgres}\nstatements: [update]"),
            Kind::Rest => format!(
                "kind: rest\nheaders: {{Authorization: '${{secret:{name}}}'}}\nread: {request}\n\
                 write: {request}"
            ),
            Kind::Mail => format!(
                "kind: smtp\nserver: {{host: 127.0.0.1, port: {port}, tls: off}}\neach: records\n\
                 from: gate@shop.example\nto: '{{{{ message.id }}}}@crm.example'\nsubject: Paid\n\
                 text: Paid"
            ),
        };
        node.put("destinations", name, &format!("{document}\n{settings}\n")).await;
        if self.need == Need::Lookup {
            let port = self.directory.port;
            let staff = format!("{{kind: http, read_only: true, url: 'http://127.0.0.1:{port}'}}");
            node.put("destinations", &format!("{name}-staff"), &staff).await;
        }
    }

    async fn run(mut self, stage: Stage) -> String {
        let _turn = RUNNING.acquire().await.unwrap();
        // Nobody can approve an intent while its look-up is retried.
        let stage = match (stage, self.need) {
            (Stage::Submit, Need::Lookup) => Stage::Preview,
            _ => stage,
        };
        if matches!(stage, Stage::Preview | Stage::Submit) {
            self.set_available(false).await;
        }
        let payload = match self.kind {
            Kind::Statement => {
                json!({ "sql": format!("UPDATE {} SET paid = paid + 1", self.name) })
            }
            _ => json!({ "records": ITEMS.map(|id| json!({ "id": id, "set": { "paid": 1 } })) }),
        };
        let id = &self.scene.node.submit(&self.name, payload).await;
        self.until(id, |intent| intent["waiting_for"]["cause"] != "preview").await;
        if stage == Stage::Preview {
            self.set_available(true).await;
            self.until(id, |intent| intent["waiting_for"]["kind"] == "people").await;
        }
        self.vote(id, 0).await;
        self.cast_last_vote(id, stage).await;
        if stage != Stage::Preview {
            let intent = self.until(id, |intent| self.has_outlasted_retries(intent)).await;
            if (self.kind, self.need) == (Kind::Rows, Need::Login) && !is_over(&intent) {
                assert!(intent["pause_reason"].to_string().contains("28P01"), "{intent}");
            }
            self.set_available(true).await;
        }
        let intent = self.until(id, is_over).await;
        format!("{} {}", intent["phase"].as_str().unwrap(), self.writes().await)
    }

    /// Also begins an outage that belongs next to that vote.
    async fn cast_last_vote(&mut self, id: &str, stage: Stage) {
        let admin = &self.scene.clone().node.admin;
        match stage {
            Stage::Preview | Stage::Submit => self.vote(id, 1).await,
            Stage::Held => {
                self.set_available(false).await;
                self.vote(id, 1).await;
            }
            Stage::Approved => {
                let freeze = json!({ "scope": "resource", "match": self.name, "reason": "a test" });
                let freeze = admin.put(&["v1", "freezes"], &freeze).await.unwrap();
                self.vote(id, 1).await;
                self.set_available(false).await;
                let path = ["v1", "freezes", freeze.text("id").unwrap(), "unfreeze"];
                admin.post(&path, &json!({})).await.unwrap();
            }
            Stage::Write => {
                let stalled = self.target.stall(match self.kind {
                    Kind::Rows | Kind::Statement => "COMMIT;",
                    Kind::Rest => "PATCH /contacts/2",
                    Kind::Mail => "RCPT TO:<2",
                });
                self.vote(id, 1).await;
                let _stalled = timeout(DEADLINE, stalled).await.unwrap().unwrap();
                self.set_available(false).await;
            }
        }
    }

    async fn set_available(&mut self, is_available: bool) {
        let password = if is_available { PASSWORD } else { "another-password" };
        match self.need {
            Need::Server if is_available => self.target.connect(),
            Need::Server => self.target.cut().await,
            Need::Lookup if is_available => self.directory.connect(),
            Need::Lookup => self.directory.cut().await,
            Need::Login if self.kind == Kind::Rest => self.crm.state().token = Some(password),
            Need::Secret if !is_available => fs::remove_file(&self.secret).unwrap(),
            Need::Secret | Need::Login => {
                // The gate must not read half of the file.
                let new = self.secret.with_extension("new");
                fs::write(&new, password).unwrap();
                fs::rename(new, &self.secret).unwrap();
            }
        }
    }

    async fn vote(&self, id: &str, reviewer: usize) {
        let reviewer = &self.scene.reviewers[reviewer];
        let diff = reviewer.get(&["v1", "intents", id, "diff"]).await.unwrap();
        let digest = diff.text("approval_digest").map(str::to_owned);
        reviewer.approve(id, &Decision { digest, ..Decision::default() }).await.unwrap();
    }

    fn has_outlasted_retries(&self, intent: &Value) -> bool {
        // A destination that does not wait opens no circuit breaker for a read.
        let is_unread = || {
            let (log, id) = (self.scene.node.log(), intent["id"].as_str().unwrap());
            log.lines().any(|line| line.contains(id) && line.contains("retrying later"))
        };
        is_over(intent)
            || intent["held_back"].is_string()
            || (self.kind == Kind::Rest && intent["phase"] == "allowed" && is_unread())
    }

    /// The intent, once it is as expected.
    async fn until(&self, id: &str, is_expected: impl Fn(&Value) -> bool) -> Value {
        eventually(&format!("the next step of {}", self.name), || async {
            let request = Request::get(&["v1", "intents", id]);
            let request = request.query("wait", "1s").query("until", "done");
            Some(self.scene.node.agent.send(request).await.unwrap().body).filter(&is_expected)
        })
        .await
    }

    /// How often the target got each item.
    async fn writes(&mut self) -> String {
        let mails: Vec<String> = std::iter::from_fn(|| self.mails.try_recv().ok()).collect();
        let counts = match self.kind {
            Kind::Rows | Kind::Statement => {
                let paid =
                    format!("SELECT string_agg(paid::text, '' ORDER BY id) FROM {}", self.name);
                return self.scene.database.query_one(&paid, &[]).await.unwrap().get(0);
            }
            Kind::Rest => ITEMS.map(|id| self.crm.state().written.get(id).map_or(0, Vec::len)),
            Kind::Mail => ITEMS.map(|id| mails.iter().filter(|to| to.contains(id)).count()),
        };
        counts.map(|count| count.to_string()).concat()
    }
}

/// Whether the intent has ended, or needs a person again.
fn is_over(intent: &Value) -> bool {
    matches!(
        intent["waiting_for"]["kind"].as_str(),
        None | Some("people" | "nobody" | "resolution")
    )
}
