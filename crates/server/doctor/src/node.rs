//! One node's part of a run: it reads the stored documents, and tries them side by side.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use api::{CheckResult, DoctorCheck, DoctorRequest};
use bucket::Bucket;
use cluster_log::Examiner;
use futures::future::join_all;
use gate::{Freshness, Gate, GateError, RuleReads};
use ledger::query::{self, Read};
use outbound::{Client, Secrets};
use service::DoctorRun;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};
use types::{Channel, Destination, LogIndex, NamespaceId, NodeId, Sink};

use crate::checks::Checks;
use crate::{backup, channels, destinations, sinks};

/// How long all checks of a node may take.
pub(crate) const NODE_WITHIN: Duration = Duration::from_secs(40);
/// How long the checks of one destination, channel, sink or backup may take.
const SUBJECT_WITHIN: Duration = Duration::from_secs(20);
/// How many of those a node tries at a time. Each may take a session of the same database.
const SUBJECTS_AT_A_TIME: usize = 8;

/// What a node reaches other systems with.
pub struct Outbound {
    /// The client for destinations, channels and sinks.
    pub client: Client,
    /// The node's secrets, [without tokens](Secrets::without_tokens).
    pub secrets: Secrets,
    /// What test messages are sent with. It has the same secrets.
    pub channels: Arc<notifier::Context>,
    /// The address of the review page.
    pub page: Option<String>,
    /// The files of sinks, by the names of a namespace and of a sink.
    pub sink_files: BTreeMap<(String, String), PathBuf>,
    /// The bucket of the continuous backup.
    pub backup: Option<Arc<dyn Bucket>>,
}

/// Runs the checks on one node, and asks the other voters for theirs.
pub struct NodeDoctor {
    pub(crate) gate: Arc<Gate>,
    pub(crate) node: NodeId,
    outbound: Outbound,
    turns: Semaphore,
}

/// What all checks of one run share.
pub(crate) struct Context<'a> {
    pub(crate) gate: &'a Gate,
    pub(crate) outbound: &'a Outbound,
    pub(crate) run: &'a DoctorRun,
    /// The name of the caller's namespace.
    pub(crate) namespace: String,
    /// Whether the caller may see the node's files and the addresses that it resolves. The admins
    /// of other namespaces than `default` do not operate the nodes.
    pub(crate) shows_details: bool,
    /// Whether this node sends the test messages.
    pub(crate) is_sender: bool,
    /// False in a restored copy and in a replaced cluster.
    may_connect: bool,
}

/// One thing to check.
enum Subject {
    /// A destination, which is `None` if only a look-up or the request names it.
    Destination(String, Option<Box<Destination>>, RuleReads),
    Channel(Box<Channel>),
    /// A sink, and why its last delivery has failed.
    Sink(Box<Sink>, Option<String>),
    /// The kind and the name of a requested document that does not exist.
    Unknown(&'static str, String),
    Backup,
}

impl NodeDoctor {
    /// Makes the node answer other nodes for as long as the returned value lives.
    pub fn install(gate: Arc<Gate>, node: NodeId, outbound: Outbound) -> Arc<Self> {
        let turns = Semaphore::new(SUBJECTS_AT_A_TIME);
        let doctor = Arc::new(Self { gate, node, outbound, turns });
        let examiner: Weak<Self> = Arc::downgrade(&doctor);
        doctor.gate.log().set_examiner(examiner as Weak<dyn Examiner>);
        doctor
    }

    pub(crate) async fn examine_here(
        &self,
        run: &DoctorRun,
    ) -> Result<Vec<DoctorCheck>, GateError> {
        let (deadline, namespace) = (Instant::now() + NODE_WITHIN, NamespaceId(run.namespace));
        let read = self.gate.read(Freshness::including(LogIndex(run.index)), |state, _| {
            self.subjects(state, namespace, &run.request)
        });
        let (subjects, _) = read.await?;
        let checked = self.gate.log().wait_for_successor_check().await;
        let context = Context {
            gate: &self.gate,
            outbound: &self.outbound,
            run,
            namespace: self.gate.namespace_name(namespace)?,
            shows_details: namespace == NamespaceId::DEFAULT,
            is_sender: run.sender == self.node.0,
            may_connect: checked.is_ok() && self.gate.is_in_production(),
        };
        let tried = subjects.iter().map(|subject| self.examine_one(&context, subject, deadline));
        let mut checks: Vec<_> = join_all(tried).await.into_iter().flatten().collect();
        if !context.may_connect {
            let warnings = self.gate.log().status().warnings;
            let awaited = warnings.iter().find(|one| one.code == "backup_awaited");
            let (result, message, cure) = match awaited {
                Some(awaited) if context.shows_details => (
                    CheckResult::Problem,
                    awaited.message.as_str(),
                    "see docs/reference/recovery.md#if-the-old-cluster-returns",
                ),
                Some(_) => (
                    CheckResult::Warning,
                    "this cluster awaits its backup, so it connects nowhere",
                    "follow the warning in `qgate cluster status`",
                ),
                None => (
                    CheckResult::Warning,
                    "this cluster is a restored copy or may be replaced, so it connects nowhere",
                    "run `qgate doctor` on the cluster that is in production, or here after the \
                     take-over that docs/guides/operate/recovery.md describes",
                ),
            };
            let check = DoctorCheck::new("cluster", None, "mode", result, message);
            checks.push(check.with_cure(cure));
        }
        Ok(checks)
    }

    fn subjects(
        &self,
        state: &dyn Read,
        namespace: NamespaceId,
        request: &DoctorRequest,
    ) -> Result<Vec<Subject>, GateError> {
        let (head, is_all) = (query::settings_head(state, namespace)?, request.is_for_everything());
        let destinations = head.destinations.map(|set| state.destinations(namespace, set.version));
        let destinations = destinations.transpose()?.unwrap_or_default();
        let channels = head.channels.map(|set| state.channels(namespace, set.version));
        let channels = channels.transpose()?.unwrap_or_default();
        let sinks = head.sinks.map(|set| query::sinks(state, namespace, set.version));
        let sinks = sinks.transpose()?.unwrap_or_default();
        let reads = self.gate.rule_reads(state, namespace, &destinations)?;

        let mut subjects = Vec::new();
        if is_all && namespace == NamespaceId::DEFAULT {
            subjects.push(Subject::Backup);
        }
        let read_by_rules = reads.keys().filter(|_| is_all || request.lookups == Some(true));
        let stored = destinations.iter().map(|one| &one.name).filter(|_| is_all);
        for name in distinct(stored.chain(read_by_rules).chain(&request.destinations)) {
            let found = destinations.iter().find(|one| one.name == *name).cloned().map(Box::new);
            let reads = reads.get(name).cloned().unwrap_or_default();
            subjects.push(Subject::Destination(name.clone(), found, reads));
        }
        let stored = channels.iter().map(|one| &one.name).filter(|_| is_all);
        for name in distinct(stored.chain(&request.channels)) {
            subjects.push(match channels.iter().find(|one| one.name == *name) {
                Some(channel) => Subject::Channel(Box::new(channel.clone())),
                None => Subject::Unknown("channel", name.clone()),
            });
        }
        let stored = sinks.iter().map(|one| &one.name).filter(|_| is_all);
        for name in distinct(stored.chain(&request.sinks)) {
            subjects.push(match sinks.iter().find(|one| one.name == *name) {
                Some(sink) => {
                    let fault = query::sink_row(state, namespace, name)?.and_then(|row| row.fault);
                    Subject::Sink(Box::new(sink.clone()), fault)
                }
                None => Subject::Unknown("sink", name.clone()),
            });
        }
        Ok(subjects)
    }

    async fn examine_one(
        &self,
        context: &Context<'_>,
        subject: &Subject,
        deadline: Instant,
    ) -> Vec<DoctorCheck> {
        let mut checks = subject.checks();
        // Whatever starts gets its full time, so that a time-out is its own fault.
        let Ok(_turn) = timeout_at(deadline - SUBJECT_WITHIN, self.turns.acquire()).await else {
            let message = "nothing was tried, because other checks took all the time";
            checks.warn("time", message, "run `qgate doctor` again with only this name");
            return checks.finish();
        };
        let tried = Box::pin(subject.examine(context, &mut checks));
        if timeout_at(Instant::now() + SUBJECT_WITHIN, tried).await.is_err() {
            let check = checks.pending().first().copied().unwrap_or("time");
            let message = format!("there was no result after {} seconds", SUBJECT_WITHIN.as_secs());
            checks.fail(check, message, "find out why the server or a secret's source is slow");
        }
        checks.finish()
    }
}

impl Context<'_> {
    /// Whether the checks may go on to other systems. If not, it records why.
    pub(crate) fn may_connect(&self, checks: &mut Checks) -> bool {
        if !self.may_connect {
            checks.stop("this cluster connects nowhere");
        }
        self.may_connect
    }
}

impl Subject {
    fn checks(&self) -> Checks {
        match self {
            Self::Destination(name, ..) => Checks::new("destination", Some(name)),
            Self::Channel(channel) => Checks::new("channel", Some(&channel.name)),
            Self::Sink(sink, _) => Checks::new("sink", Some(&sink.name)),
            Self::Unknown(kind, name) => Checks::new(kind, Some(name)),
            Self::Backup => Checks::new("backup", None),
        }
    }

    async fn examine(&self, context: &Context<'_>, checks: &mut Checks) {
        match self {
            Self::Destination(_, None, reads) if reads.lookups.is_empty() => {
                report_unknown("destination", checks);
            }
            Self::Destination(_, destination, reads) => {
                destinations::examine(context, destination.as_deref(), reads, checks).await;
            }
            Self::Channel(channel) => channels::examine(context, channel, checks).await,
            Self::Sink(sink, fault) => {
                sinks::examine(context, sink, fault.as_deref(), checks).await;
            }
            Self::Unknown(kind, _) => report_unknown(kind, checks),
            Self::Backup => backup::examine(context, checks).await,
        }
    }
}

fn report_unknown(kind: &str, checks: &mut Checks) {
    let cure = format!("use a name that `qgate {kind} list` shows");
    checks.fail("name", format!("there is no such {kind}"), cure);
}

fn distinct<'n>(names: impl Iterator<Item = &'n String>) -> BTreeSet<&'n String> {
    names.collect()
}
