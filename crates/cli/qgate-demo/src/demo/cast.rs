//! Who takes part: agents that ask, a reviewer who decides, an admin who sets the stage.

use std::time::Duration;

use client::{ApiResponse, Client, Decision, Endpoint, Error, Method, Request, Settings};
use qgate_terminal::failure::Failure;
use tokio::time::Instant;
use types::Role;

use crate::demo::targets::Targets;
use crate::dev::keys;
use crate::dev::state::DevFile;

/// The timeout of a long poll.
const WAIT: &str = "30s";

/// The interval for polling what the gate reads.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The timeout of the client.
const PATIENCE: Duration = Duration::from_secs(30);

/// One agent: its name and its own key.
pub(crate) struct Agent {
    pub(crate) name: &'static str,
    pub(crate) client: Client,
}

/// All participants.
pub(crate) struct Cast {
    pub(crate) admin: Client,
    pub(crate) reviewer: Client,
    /// Enriches CRM records.
    pub(crate) enrichment: Agent,
    /// Calls leads.
    pub(crate) caller: Agent,
    /// Takes over when the first one times out.
    pub(crate) retry: Agent,
    /// Sends mails.
    pub(crate) mailer: Agent,
    /// Scores leads.
    pub(crate) scorer: Agent,
}

impl Cast {
    /// Registers the agents, each with a key of its own.
    ///
    /// # Errors
    /// Errors of the gate.
    pub(crate) async fn of(file: &DevFile) -> Result<Self, Failure> {
        let keys = &file.keys;
        let endpoints = file.nodes.iter().map(|node| node.http.parse::<Endpoint>());
        let endpoints = endpoints.collect::<Result<Vec<_>, _>>().map_err(Error::from)?;
        let client = |key: &str| {
            let settings = Settings::new(endpoints.clone()).with_key(key);
            Client::new(settings).map_err(Failure::from)
        };
        let admin = client(&keys.admin_key)?;
        let agent = async |name: &'static str| {
            let key = keys::register(&admin, name, Role::Agent).await?;
            Ok::<_, Failure>(Agent { name, client: client(&key)? })
        };
        Ok(Self {
            enrichment: agent("enrichment-agent").await?,
            caller: agent("calling-agent").await?,
            retry: agent("calling-agent-retry").await?,
            mailer: agent("mail-agent").await?,
            scorer: agent("scoring-agent").await?,
            reviewer: client(&keys.reviewer_keys[0])?,
            admin,
        })
    }

    /// Configures destinations, and the channel that is notified of held intents.
    ///
    /// # Errors
    /// Errors of the gate.
    pub(crate) async fn set_stage(&self, targets: &Targets) -> Result<(), Failure> {
        for (name, document) in targets.destinations() {
            self.put("destinations", name, document).await?;
        }
        let (name, document) = targets.channel();
        self.put("channels", name, document).await
    }

    /// The leader, as the cluster says.
    ///
    /// # Errors
    /// Errors of the gate.
    pub(crate) async fn leader(&self) -> Result<u64, Failure> {
        let status = self.admin.get(&["v1", "cluster"]).await?;
        status.read::<api::Cluster>()?.leader_id.ok_or_else(|| Failure::refused("no leader"))
    }

    async fn put(&self, route: &str, name: &str, document: String) -> Result<(), Failure> {
        let request = Request::new(Method::Put, &["v1", route, name]).yaml(document.into_bytes());
        self.admin.send(request).await?;
        Ok(())
    }

    /// What an intent would change, once the gate has read its target.
    ///
    /// # Errors
    /// Errors of the gate, or a timeout of its read.
    pub(crate) async fn difference(&self, intent: &str) -> Result<api::Diff, Failure> {
        let until = Instant::now() + PATIENCE;
        loop {
            let seen =
                self.reviewer.get(&["v1", "intents", intent, "diff"]).await?.read::<api::Diff>()?;
            match seen.preview.state {
                api::PreviewState::Observed => return Ok(seen),
                api::PreviewState::Pending if Instant::now() < until => {
                    tokio::time::sleep(LOOK_EVERY).await;
                }
                api::PreviewState::Pending => {
                    let seconds = PATIENCE.as_secs();
                    let what = format!("the CRM was not read within {seconds} s");
                    return Err(Failure::refused(what)
                        .next("run it with --keep, and look for leader changes in each node.log"));
                }
                _ => {
                    let why = seen.preview.error.as_deref().unwrap_or("the gate gives no reason");
                    return Err(Failure::refused(format!("the CRM was not read: {why}")));
                }
            }
        }
    }

    /// A person reviews an intent and rejects exactly what was shown.
    ///
    /// # Errors
    /// Errors of the gate.
    pub(crate) async fn reject(&self, intent: &str, reason: &str) -> Result<ApiResponse, Failure> {
        let shown = self.reviewer.intent(intent).await?;
        let digest = Some(shown.read::<api::IntentSummary>()?.approval_digest);
        let decision = Decision { digest, reason: Some(reason.to_owned()), ..Decision::default() };
        Ok(self.reviewer.reject(intent, &decision).await?)
    }
}

impl Agent {
    /// Waits until nothing more happens to an intent without a person, and reads it.
    ///
    /// # Errors
    /// Errors of the gate.
    pub(crate) async fn outcome(&self, intent: &str) -> Result<api::Intent, Failure> {
        let request = Request::get(&["v1", "intents", intent])
            .query("wait", WAIT)
            .query("until", "done")
            .patience(PATIENCE);
        Ok(self.client.whole(request).await?.data)
    }
}
