//! The tests of a file, as data. All times are absolute and all references are valid.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde_json::{Map, Value};
use types::{LogTime, LookupRequest, LookupResult};

/// Where the clock of a test starts: `2030-01-07T12:00:00Z`, a Monday.
pub const START: LogTime = LogTime(1_894_017_600_000);

/// One test, which runs on a ledger of its own.
#[derive(Debug, Clone)]
pub struct Test {
    /// Unique in its file.
    pub name: String,
    /// Line, from 1.
    pub line: u32,
    /// Who takes part.
    pub cast: Cast,
    /// The answers of the file, then those of the test.
    pub lookups: [LookupTable; 2],
    /// At least one of them submits.
    pub steps: Vec<Step>,
}

/// The agents and groups that a test describes.
#[derive(Debug, Clone, Default)]
pub struct Cast {
    /// Agents by name.
    pub agents: BTreeMap<String, TestAgent>,
    /// The names of the members of each group.
    pub groups: BTreeMap<String, Vec<String>>,
}

/// What expressions can read of an agent.
#[derive(Debug, Clone, Default)]
pub struct TestAgent {
    /// `agent.owner`.
    pub owner: Option<String>,
    /// `agent.framework`.
    pub framework: Option<String>,
    /// `agent.risk_tier`.
    pub risk_tier: Option<String>,
    /// `agent.metadata`, as JSON.
    pub metadata: Option<String>,
}

/// Answers by the name of the look-up and its keys; `None` stands for all other keys.
#[derive(Debug, Clone, Default)]
pub struct LookupTable(pub BTreeMap<(String, Option<Vec<String>>), LookupResult>);

impl LookupTable {
    /// The answer to a read, if this table has one.
    #[must_use]
    pub fn answer(&self, request: &LookupRequest) -> Option<&LookupResult> {
        let find = |keys| self.0.get(&(request.name.clone(), keys));
        find(Some(request.keys.clone())).or_else(|| find(None))
    }

    /// The mapping key that stands for these keys in a file.
    #[must_use]
    pub fn spelling(keys: &[String]) -> String {
        match keys {
            [key] if key != "*" && !key.trim_start().starts_with('[') => key.clone(),
            _ => Value::from(keys).to_string(),
        }
    }
}

/// One step of a test.
#[derive(Debug, Clone)]
pub struct Step {
    /// Line, from 1.
    pub line: u32,
    /// Never earlier than the previous step.
    pub at: LogTime,
    /// Answers that replace earlier ones from this step on.
    pub lookups: LookupTable,
    /// What it does.
    pub action: Action,
    /// The name of the intent that it is about; `None` for the last one submitted.
    pub intent: Option<String>,
    /// What must be true afterwards.
    pub expect: Option<Expectation>,
}

/// What a step does.
#[derive(Debug, Clone)]
pub enum Action {
    /// Nothing but let time pass.
    Wait,
    /// An agent submits.
    Submit(Submission),
    /// These reviewers approve, one after the other.
    Approve(Vec<String>),
    /// This reviewer rejects.
    Reject(String),
    /// The intent is claimed, and its outcome is reported.
    Report(Ending),
}

/// The request of a step.
#[derive(Debug, Clone)]
pub struct Submission {
    /// Line of the body, from 1.
    pub line: u32,
    /// Column of the body, from 1.
    pub column: u32,
    /// The body of `POST /v1/intents`.
    pub body: Map<String, Value>,
    /// The name of the agent.
    pub agent: String,
    /// The name by which later steps refer to the intent.
    pub name: Option<String>,
    /// How often it is sent, at least once.
    pub repeat: u64,
}

/// How an execution ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    /// It succeeded.
    Succeeded,
    /// It failed without effect.
    Failed,
    /// It failed with a partial effect.
    Partial,
    /// Its outcome is unknown.
    InDoubt,
}

impl Ending {
    pub(super) const WORDS: &[(&str, Self)] = &[
        ("succeeded", Self::Succeeded),
        ("failed", Self::Failed),
        ("partial", Self::Partial),
        ("in_doubt", Self::InDoubt),
    ];
}

/// What a step has led to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// The intent is in this phase.
    Phase(types::Phase),
    /// The submit made no new intent.
    Duplicate,
    /// The gate refused the step.
    Refused,
}

impl State {
    /// The first word of a state is the one that is printed.
    pub(super) const WORDS: &[(&str, Self)] = &[
        ("allow", Self::Phase(types::Phase::Allowed)),
        ("hold", Self::Phase(types::Phase::Held)),
        ("block", Self::Phase(types::Phase::Blocked)),
        ("duplicate", Self::Duplicate),
        ("allowed", Self::Phase(types::Phase::Allowed)),
        ("held", Self::Phase(types::Phase::Held)),
        ("blocked", Self::Phase(types::Phase::Blocked)),
        ("rejected", Self::Phase(types::Phase::Rejected)),
        ("expired", Self::Phase(types::Phase::Expired)),
        ("succeeded", Self::Phase(types::Phase::Succeeded)),
        ("failed", Self::Phase(types::Phase::Failed)),
        ("in_doubt", Self::Phase(types::Phase::InDoubt)),
        ("refused", Self::Refused),
    ];

    /// Its word in a test file.
    #[must_use]
    pub fn word(self) -> &'static str {
        match (Self::WORDS.iter().find(|(_, state)| *state == self), self) {
            (Some((word, _)), _) => word,
            (None, Self::Phase(phase)) => phase.name(),
            (None, _) => unreachable!("the other states have words"),
        }
    }
}

/// What must be true after a step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expectation {
    /// The state.
    pub state: State,
    /// The key of the rule of one reason.
    pub rule: Option<String>,
    /// The gate or the policy of the same reason.
    pub gate: Option<String>,
    /// A part of the message of the same reason.
    pub message: Option<String>,
    /// How many approvals the intent needs in all.
    pub approvals: Option<u64>,
    /// All people and groups whose approval the intent asks for.
    pub approvers: Option<BTreeSet<String>>,
    /// Whether policy lets the agent's owner confirm the intent.
    pub confirmable: Option<bool>,
    /// All paths that the step requests, by the name of the look-up.
    pub paths: BTreeMap<String, BTreeSet<String>>,
}

impl Expectation {
    pub(super) fn new(state: State) -> Self {
        Self {
            state,
            rule: None,
            gate: None,
            message: None,
            approvals: None,
            approvers: None,
            confirmable: None,
            paths: BTreeMap::new(),
        }
    }
}

impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.state.word())?;
        self.approvals.iter().try_for_each(|count| write!(f, ", {count} approval(s)"))?;
        if let Some(names) = &self.approvers {
            write!(f, ", approvers {:?}", Vec::from_iter(names))?;
        }
        if let Some(is_confirmable) = self.confirmable {
            f.write_str(if is_confirmable { ", confirmable" } else { ", not confirmable" })?;
        }
        self.gate.iter().try_for_each(|gate| write!(f, ", gate {gate}"))?;
        self.rule.iter().try_for_each(|rule| write!(f, ", rule {rule}"))?;
        self.message.iter().try_for_each(|part| write!(f, ", a message with \"{part}\""))
    }
}
