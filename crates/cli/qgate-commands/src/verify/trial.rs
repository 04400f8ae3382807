//! The temporary namespace in which the guarantees are tried, with its policies and principals.

use client::{ApiResponse, Client, Error, ReleasedForm, Request, Submitted, Verdict, fresh_key};
use qgate_terminal::failure::Failure;
use serde_json::value::to_raw_value;
use serde_json::{Map, Value, json};

use crate::verify::report::{Finding, NotPassed, ensure};
use crate::verify::survey::Survey;

/// Shorter than an order lasts, so that a killed run leaves nothing in doubt to raise an alert.
const LIFETIME: &str = "10m";
/// Hex digits that make the name unique.
const NAME_DIGITS: usize = 12;
/// A lost answer takes a new key with it, and the request is made again for another one.
const TRIES_MAX: usize = 3;

/// Allowed, whatever the payload.
pub(super) const PLAIN: &str = "verify.plain";
/// Allowed once for each `payload.key`.
pub(super) const ONCE: &str = "verify.once";
/// Held for two people.
pub(super) const HELD: &str = "verify.held";
/// As [`PLAIN`]; no other resource is frozen.
pub(super) const FROZEN: &str = "verify.frozen";

const GATES: &str = "\
gates:
  - {name: plain, resource: verify.plain, policies: [{require_approval_over: 100}]}
  - {name: frozen, resource: verify.frozen, policies: [{require_approval_over: 100}]}
  - name: once
    resource: verify.once
    policies: [{idempotency_key: {window_seconds: 600, key: key}}]
  - name: held
    resource: verify.held
    policies: [{require_approval: always}, {require_approvals: 2}]
";

/// A namespace that was created.
pub(super) struct Namespace {
    name: String,
    admin_key: String,
}

/// The principals of the namespace, each at one node.
pub(super) struct Via {
    /// The node's id.
    pub(super) node: u64,
    pub(super) admin: Client,
    pub(super) agent: Client,
    pub(super) reviewers: [Client; 2],
}

/// A namespace that is ready for the checks.
pub(super) struct Trial {
    /// At least one.
    pub(super) nodes: Vec<Via>,
}

impl Namespace {
    /// # Errors
    /// If the key is no admin's of `default`, and without a quorum.
    pub(super) async fn create(survey: &Survey) -> Result<Self, Failure> {
        for _ in 0..TRIES_MAX {
            let name = format!("verify-{:.NAME_DIGITS$}", fresh_key());
            let body =
                api::NamespaceRequest { name: name.clone(), expires_in: Some(LIFETIME.to_owned()) };
            let request = Request::post(&["v1", "namespaces"], &body);
            let made = survey.any.fetch::<api::NamespaceCreated>(request).await;
            match made.map_err(not_created)?.data.admin.api_key {
                Some(admin_key) => return Ok(Self { name, admin_key }),
                // It expires if this fails too.
                None => _ = survey.any.delete(&["v1", "namespaces", &name]).await,
            }
        }
        Err(Failure::refused("the answers with the key of a new namespace were lost"))
    }

    /// Removes it, and checks that no node accepts its key any more.
    pub(super) async fn remove(self, survey: &Survey) -> Finding {
        let Self { name, admin_key } = self;
        match survey.any.delete(&["v1", "namespaces", &name]).await {
            Ok(_) => {}
            // The answer to an earlier attempt was lost.
            Err(Error::Refused(refusal)) if refusal.status == 404 => {}
            Err(error) => {
                let why =
                    format!("namespace {name} stays until it expires, in {LIFETIME}: {error}");
                return Err(NotPassed::Failed(why));
            }
        }
        for node in &survey.nodes {
            let admin = node.client.with_key(&admin_key)?;
            let status = admin.send_raw(Request::get(&["v1", "agents"])).await?.status;
            ensure!(status == 401, "node {} answers {status} to a key of {name}", node.id);
        }
        Ok(format!("namespace {name} is removed, and its key is refused"))
    }
}

fn not_created(error: Error) -> Failure {
    let failure = Failure::from(error);
    let failure = Failure { what: format!("no temporary namespace: {}", failure.what), ..failure };
    match failure.next {
        Some(ref next) if next.contains("--idempotency-key") => failure.next("run it again"),
        _ => failure,
    }
}

impl Trial {
    /// # Errors
    /// Errors of the gate.
    pub(super) async fn set_up(survey: &Survey, namespace: &Namespace) -> Result<Self, Failure> {
        let admin = survey.any.with_key(&namespace.admin_key)?;
        let agent = register(&admin, "agent", api::Role::Agent).await?;
        let first = register(&admin, "first-reviewer", api::Role::Reviewer).await?;
        let second = register(&admin, "second-reviewer", api::Role::Reviewer).await?;
        let policies = Map::from_iter([("verify".to_owned(), GATES.into())]);
        admin
            .put(&["v1", "policies"], &api::PoliciesRequest { policies, ..Default::default() })
            .await?;
        let mut nodes = Vec::new();
        for node in &survey.nodes {
            let with = |key: &str| node.client.with_key(key);
            let (admin, agent) = (with(&namespace.admin_key)?, with(&agent)?);
            nodes.push(Via {
                node: node.id,
                admin,
                agent,
                reviewers: [with(&first)?, with(&second)?],
            });
        }
        Ok(Self { nodes })
    }

    /// The node for a step, so that steps take turns.
    pub(super) fn via(&self, step: usize) -> &Via {
        &self.nodes[step % self.nodes.len()]
    }

    /// Every node twice, for requests that race.
    pub(super) fn twice(&self) -> impl Iterator<Item = &Via> {
        self.nodes.iter().chain(&self.nodes)
    }
}

async fn register(admin: &Client, name: &str, role: api::Role) -> Result<String, Failure> {
    for _ in 0..TRIES_MAX {
        let body = api::RegisterRequest {
            name: name.to_owned(),
            role: Some(role.clone()),
            framework: Some("qgate verify".to_owned()),
            ..Default::default()
        };
        let answer = admin.post(&["v1", "agents", "register"], &body).await?;
        if let Some(key) = answer.read::<api::Registered>()?.api_key {
            return Ok(key);
        }
    }
    Err(Failure::refused("the answers with the key of a new principal were lost"))
}

/// An intent that equals no other.
pub(super) fn intent(resource: &str, idempotency_key: Option<String>) -> Value {
    let intent = api::IntentFields {
        resource: Some(resource.to_owned()),
        record_count: Some(1),
        idempotency_key,
        ..Default::default()
    };
    let payload = to_raw_value(&json!({ "key": fresh_key() })).expect("a value is JSON");
    api::SubmitRequest { intent, payload: Some(payload) }.released_form()
}

impl Via {
    /// Submits a new intent, which policy must decide so.
    pub(super) async fn submit(
        &self,
        resource: &str,
        expected: Verdict,
    ) -> Result<Submitted, NotPassed> {
        let submitted = self.agent.submit(&intent(resource, None), None).await?;
        let (node, is, should) = (self.node, submitted.verdict.name(), expected.name());
        ensure!(is == should, "node {node} says {is} where policy says {should}");
        Ok(submitted)
    }

    /// Asks for the order of an intent: any answer, also a refusal.
    pub(super) async fn ask_for_order(&self, id: &str) -> Result<ApiResponse, Error> {
        self.agent.send_raw(Request::post(&["v1", "intents", id, "execute"], &api::Empty {})).await
    }

    /// Reports on an order: any answer, also a refusal.
    pub(super) async fn report(
        &self,
        order: &ApiResponse,
        status: api::OrderStatus,
    ) -> Result<ApiResponse, Error> {
        let api::Order { execution_id, .. } = order.read()?;
        let path = ["v1", "executions", &execution_id, "report"];
        let body = api::ReportRequest::new(status);
        self.agent.send_raw(Request::post(&path, &body)).await
    }

    /// Reports that an order has succeeded.
    pub(super) async fn complete(&self, order: &ApiResponse) -> Result<(), NotPassed> {
        let status = self.report(order, api::OrderStatus::Succeeded).await?.status;
        ensure!(status == 200, "node {} answers {status} to the report of an order", self.node);
        Ok(())
    }
}
