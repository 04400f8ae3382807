//! The compiled form of a policy set: what is replicated in the log with the source bytes.
//!
//! Durable and canonical: the same documents give the same bytes on every node. Every rule keeps
//! its file and line, so that a reason can name its place without the source.
//! Invariant: fields are added, never renumbered; lists keep the order of files and lines.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{Digest, LogTime, Quota, RuleSource, SourceLocation};

use crate::budgets::{AccountGroup, Budget, Window};
use crate::declared::{
    GateCondition, Lookup, NamedExpression, NamedList, Presentation, RecordDeclaration,
};
use crate::facts::ScopeRef;
use crate::resources::ResourceDeclaration;
use crate::rules::{RequireApprovals, RuleKind};
use crate::visibility::VisibleTo;

/// All documents of a namespace, compiled.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PolicySet {
    /// SHA-256 over file names and source bytes, in order of file names.
    #[n(0)]
    pub digest: Digest,
    /// The documents, in order of file names.
    #[n(1)]
    pub documents: Vec<Document>,
    /// Every gate, in order of files and lines.
    #[n(2)]
    pub gates: Vec<GateRules>,
    /// Every `resources` entry, in order of files and lines.
    #[n(3)]
    pub resources: Vec<ResourceEntry>,
    /// What applies where no gate and no entry does.
    #[n(4)]
    pub default_policy: Option<RuleList>,
    /// Policies that requests name, sorted by id.
    #[n(5)]
    pub named: Vec<NamedPolicy>,
    /// How many people it takes to end a freeze, where a document says so.
    #[n(6)]
    pub unfreeze_persons: Option<u32>,
    /// How many days after its end an intent keeps its payload, where a document says so.
    #[n(7)]
    pub retain_payload_days: Option<u32>,
    /// What agents may send, where a document says so; from feature level 6 on.
    #[n(8)]
    pub quotas: Option<Quotas>,
    /// The named lists; from feature level 8 on.
    #[cbor(n(9), skip_if = "Vec::is_empty")]
    pub named_lists: Vec<NamedList>,
    /// The look-ups; from feature level 8 on.
    #[cbor(n(10), skip_if = "Vec::is_empty")]
    pub lookups: Vec<Lookup>,
    /// The gates with `mode: shadow`; from feature level 13 on. They are kept apart from the other
    /// gates, so that no code enforces them by accident.
    #[cbor(n(11), skip_if = "Vec::is_empty")]
    pub shadow_gates: Vec<GateRules>,
    /// The declared resources; from feature level 16 on.
    #[cbor(n(12), skip_if = "Vec::is_empty")]
    pub declarations: Vec<ResourceDeclaration>,
    /// The place of `resources_complete: true`; from feature level 16 on.
    #[n(13)]
    pub complete: Option<SourceLocation>,
    /// The named expressions; from feature level 16 on.
    #[cbor(n(14), skip_if = "Vec::is_empty")]
    pub named_expressions: Vec<NamedExpression>,
}

/// The quotas of a namespace's policy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
pub struct Quotas {
    /// Index into [`PolicySet::documents`].
    #[n(0)]
    pub document: u32,
    /// Line, from 1.
    #[n(1)]
    pub line: u32,
    /// Of each agent.
    #[n(2)]
    pub per_agent: Quota,
    /// Of each owner.
    #[n(3)]
    pub per_owner: Quota,
    /// Of the namespace.
    #[n(4)]
    pub per_namespace: Quota,
}

/// One source file.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Document {
    /// The file's stem.
    #[n(0)]
    pub id: String,
    /// The file's name inside the set.
    #[n(1)]
    pub file: String,
    /// Which of the two shapes it has.
    #[n(2)]
    pub kind: DocumentKind,
    /// SHA-256 of its bytes.
    #[n(3)]
    pub digest: Digest,
}

/// The two shapes of a document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum DocumentKind {
    /// Has a top-level `gates` or `gate`; cannot be named by a request.
    #[n(0)]
    Gates,
    /// A policy that requests name by its id.
    #[n(1)]
    Policy,
}

/// A gate: a trigger and a resource, and the rules for both.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct GateRules {
    /// Unique in the set.
    #[n(0)]
    pub name: String,
    /// The trigger it watches; absent means any.
    #[n(1)]
    pub trigger: Option<String>,
    /// The first of its [resources](Self::resources).
    #[n(2)]
    pub resource: String,
    /// Its rules.
    #[n(3)]
    pub rules: RuleList,
    /// Its rules apply only if this is true; from feature level 8 on.
    #[n(4)]
    pub when: Option<GateCondition>,
    /// What it declares about records; from feature level 9 on.
    #[n(5)]
    pub records: Option<RecordDeclaration>,
    /// Its `title` and `key_fields`; from feature level 11 on.
    #[n(6)]
    pub presentation: Option<Presentation>,
    /// The name that it had before it was renamed; from feature level 16 on.
    #[n(7)]
    pub formerly: Option<String>,
    /// The rest of a list that was written as `resource`; from feature level 16 on.
    #[cbor(n(8), skip_if = "Vec::is_empty")]
    pub other_resources: Vec<String>,
    /// Who can see its intents; from feature level 16 on.
    #[n(9)]
    pub visible_to: Option<VisibleTo>,
}

impl GateRules {
    /// The name under which its dedup windows, budgets and rate limits are stored.
    #[must_use]
    pub fn history_name(&self) -> &str {
        self.formerly.as_deref().unwrap_or(&self.name)
    }
}

/// One entry below `gate.resources`.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ResourceEntry {
    /// A resource or a glob over resources.
    #[n(0)]
    pub resource: String,
    /// Its rules.
    #[n(1)]
    pub rules: RuleList,
}

/// A policy that a request names.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct NamedPolicy {
    /// The file's stem.
    #[n(0)]
    pub id: String,
    /// Its rules: first the steps of existing clients in their order, then the newer vocabulary.
    #[n(1)]
    pub rules: RuleList,
}

/// One list of rules, and the list that each environment makes of it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RuleList {
    /// Index into [`PolicySet::documents`].
    #[n(0)]
    pub document: u32,
    /// Line of the gate, entry or policy, from 1.
    #[n(1)]
    pub line: u32,
    /// The rules where no environment applies.
    #[n(2)]
    pub rules: Vec<Rule>,
    /// Per environment the complete list of rules, its overlay already merged into the base.
    #[n(3)]
    pub environments: Vec<Environment>,
}

/// The rules of one environment.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Environment {
    /// Equal to `metadata.environment` of the intent, or to what its destination declares.
    #[n(0)]
    pub name: String,
    /// Line of the overlay, from 1.
    #[n(1)]
    pub line: u32,
    /// Base and overlay together.
    #[n(2)]
    pub rules: Vec<Rule>,
}

/// One rule and its line.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Rule {
    /// Line, from 1.
    #[n(0)]
    pub line: u32,
    /// What it asks for.
    #[n(1)]
    pub kind: RuleKind,
    /// What the reviewer and the agent are told when it applies; from feature level 8 on.
    #[n(2)]
    pub message: Option<String>,
    /// Who must approve an intent that it holds, without `from`; from feature level 18 on.
    #[n(3)]
    pub approvers: Option<RequireApprovals>,
}

impl Rule {
    /// The approvals that it requires, of every intent or of those that it holds.
    #[must_use]
    pub fn approvals(&self) -> Option<&RequireApprovals> {
        match &self.kind {
            RuleKind::RequireApprovals(needed) => Some(needed),
            _ => self.approvers.as_ref(),
        }
    }

    /// Whether the facts of an intent that it judges have [`crate::facts::Evidence`]. Facts are
    /// stored in commands, so the answer for an existing rule must not change.
    #[must_use]
    pub fn needs_evidence(&self) -> bool {
        self.message.is_some() || self.approvers.is_some() || self.kind.needs_evidence()
    }
}

impl RuleList {
    /// The rules, and those of each environment, which repeat the ones that it keeps.
    pub fn all(&self) -> impl Iterator<Item = &Rule> {
        let laid_over = self.environments.iter().flat_map(|environment| &environment.rules);
        self.rules.iter().chain(laid_over)
    }

    /// The rules in force: of one environment, or the base. `None` if there is no such overlay.
    #[must_use]
    pub fn in_force(&self, environment: Option<u32>) -> Option<&[Rule]> {
        match environment {
            None => Some(&self.rules),
            Some(index) => Some(&self.environments.get(index as usize)?.rules),
        }
    }
}

impl PolicySet {
    /// The set of a namespace before any policy was applied: it covers nothing.
    #[must_use]
    pub fn empty() -> Self {
        Self {
            digest: Digest::of_parts(&[]),
            documents: Vec::new(),
            gates: Vec::new(),
            resources: Vec::new(),
            default_policy: None,
            named: Vec::new(),
            unfreeze_persons: None,
            retain_payload_days: None,
            quotas: None,
            named_lists: Vec::new(),
            named_expressions: Vec::new(),
            lookups: Vec::new(),
            shadow_gates: Vec::new(),
            declarations: Vec::new(),
            complete: None,
        }
    }

    /// The longest dedup window that a rule of it opens, in milliseconds; 0 if none does.
    #[must_use]
    pub fn longest_window_ms(&self) -> u64 {
        let windows = self.lists().flat_map(RuleList::all).filter_map(|rule| match &rule.kind {
            RuleKind::IdempotencyKey(key) => Some(key.window_ms),
            _ => None,
        });
        windows.max().unwrap_or(0)
    }

    /// The earliest time whose intents can influence a decision at `now` through a budget, an order
    /// rule, a dedup window or a rate limit. It is `None` if the set enforces no such rule.
    #[must_use]
    pub fn looks_back_to(&self, now: LogTime) -> Option<LogTime> {
        let back = |ms: u64| LogTime(now.0.saturating_sub(ms));
        let starts = self.lists().flat_map(RuleList::all).filter_map(|rule| match &rule.kind {
            RuleKind::Budget(budget) => Some(budget.window.at(now).since),
            RuleKind::Order(order) => Some(back(order.within_ms)),
            RuleKind::IdempotencyKey(key) => Some(back(key.window_ms)),
            RuleKind::RateLimits(limits) => Some(back(limits.span_ms())),
            _ => None,
        });
        starts.min()
    }

    /// Every list of rules that is enforced.
    pub fn lists(&self) -> impl Iterator<Item = &RuleList> {
        let gates = self.gates.iter().map(|gate| &gate.rules);
        let resources = self.resources.iter().map(|entry| &entry.rules);
        let named = self.named.iter().map(|policy| &policy.rules);
        gates.chain(resources).chain(&self.default_policy).chain(named)
    }

    /// Every enforced scope, in the order of gates, entries, the default and named policies.
    pub fn scopes(&self) -> impl Iterator<Item = ScopeRef> + '_ {
        let gates = (0..).zip(&self.gates).map(|(index, _)| ScopeRef::Gate(index));
        let resources = (0..).zip(&self.resources).map(|(index, _)| ScopeRef::Resource(index));
        let default = self.default_policy.iter().map(|_| ScopeRef::Default);
        let named = (0..).zip(&self.named).map(|(index, _)| ScopeRef::Named(index));
        gates.chain(resources).chain(default).chain(named)
    }

    /// The scopes of the gates in shadow mode.
    pub fn shadow_scopes(&self) -> impl Iterator<Item = ScopeRef> + '_ {
        (0..).zip(&self.shadow_gates).map(|(index, _)| ScopeRef::Shadow(index))
    }

    /// The gate that a scope refers to, whether it is enforced or in shadow mode.
    #[must_use]
    pub fn gate(&self, scope: ScopeRef) -> Option<&GateRules> {
        match scope {
            ScopeRef::Gate(index) => self.gates.get(index as usize),
            ScopeRef::Shadow(index) => self.shadow_gates.get(index as usize),
            ScopeRef::Resource(_) | ScopeRef::Default | ScopeRef::Named(_) => None,
        }
    }

    /// Every rule of a scope, also those of its environments, which repeat the ones they keep.
    pub fn rules_of(&self, scope: ScopeRef) -> impl Iterator<Item = &Rule> {
        self.list(scope).into_iter().flat_map(RuleList::all)
    }

    /// Every budget with its scope and its line, once. If environments give one budget several
    /// limits, this is the first.
    #[must_use]
    pub fn budgets(&self) -> Vec<(ScopeRef, u32, &Budget)> {
        let mut seen = alloc::collections::BTreeSet::new();
        let mut found = Vec::new();
        for scope in self.scopes() {
            for rule in self.rules_of(scope) {
                if let RuleKind::Budget(budget) = &rule.kind
                    && seen.insert(budget.group(&self.scope_digest(scope)))
                {
                    found.push((scope, rule.line, budget.as_ref()));
                }
            }
        }
        found
    }

    /// The longest `within` of the rules that use a group of accounts, in milliseconds; 0 if none
    /// has one.
    #[must_use]
    pub fn longest_within_ms(&self, group: AccountGroup) -> u64 {
        let scopes = self.scopes().chain(self.shadow_scopes());
        let rules = scopes.flat_map(|scope| self.rules_of(scope).map(move |rule| (scope, rule)));
        let windows = rules.filter_map(|(scope, rule)| match &rule.kind {
            RuleKind::Order(order) if order.group() == group => Some(order.within_ms),
            RuleKind::Budget(budget) => match budget.window {
                Window::Sliding(ms) if budget.group(&self.scope_digest(scope)) == group => Some(ms),
                _ => None,
            },
            _ => None,
        });
        windows.max().unwrap_or(0)
    }

    /// The `when` of a scope that is a gate.
    #[must_use]
    pub fn when(&self, scope: ScopeRef) -> Option<&GateCondition> {
        self.gate(scope)?.when.as_ref()
    }

    /// What a scope that is a gate declares about records.
    #[must_use]
    pub fn records(&self, scope: ScopeRef) -> Option<&RecordDeclaration> {
        self.gate(scope)?.records.as_ref()
    }

    /// The message of a rule in a scope: its own, or that of its gate's `when`.
    #[must_use]
    pub fn message<'s>(&'s self, scope: ScopeRef, rule: &'s Rule) -> Option<&'s str> {
        rule.message.as_deref().or_else(|| self.when(scope)?.message.as_deref())
    }

    /// The rules that a reference points to, if it fits this set.
    #[must_use]
    pub fn list(&self, scope: ScopeRef) -> Option<&RuleList> {
        match scope {
            ScopeRef::Gate(_) | ScopeRef::Shadow(_) => Some(&self.gate(scope)?.rules),
            ScopeRef::Resource(index) => Some(&self.resources.get(index as usize)?.rules),
            ScopeRef::Default => self.default_policy.as_ref(),
            ScopeRef::Named(index) => Some(&self.named.get(index as usize)?.rules),
        }
    }

    /// The name under which people know a scope: a gate, a resource or a policy.
    #[must_use]
    pub fn name(&self, scope: ScopeRef) -> Option<&str> {
        match scope {
            ScopeRef::Gate(_) | ScopeRef::Shadow(_) => Some(&self.gate(scope)?.name),
            ScopeRef::Resource(index) => Some(&self.resources.get(index as usize)?.resource),
            ScopeRef::Default => Some("default_policy"),
            ScopeRef::Named(index) => Some(&self.named.get(index as usize)?.id),
        }
    }

    /// The name under which the dedup windows, budgets and rate limits of a scope are stored.
    #[must_use]
    pub fn history_name(&self, scope: ScopeRef) -> Option<&str> {
        self.gate(scope).map(GateRules::history_name).or_else(|| self.name(scope))
    }

    /// Identifies a scope in every version of the set that has it.
    #[must_use]
    pub fn scope_digest(&self, scope: ScopeRef) -> Digest {
        Digest::of_parts(&[
            scope.kind().as_bytes(),
            self.history_name(scope).unwrap_or_default().as_bytes(),
        ])
    }

    /// A scope as reasons name it.
    #[must_use]
    pub fn source(&self, scope: ScopeRef) -> Option<RuleSource> {
        let name = self.name(scope)?;
        Some(match scope {
            ScopeRef::Gate(_) | ScopeRef::Shadow(_) | ScopeRef::Resource(_) => {
                RuleSource::Gate(name.into())
            }
            ScopeRef::Named(_) => RuleSource::Policy(name.into()),
            ScopeRef::Default => RuleSource::Default,
        })
    }

    /// File and line as reasons name them.
    #[must_use]
    pub fn place(&self, document: u32, line: u32) -> SourceLocation {
        let file = self.documents.get(document as usize).map(|document| document.file.clone());
        SourceLocation { file: file.unwrap_or_default(), line }
    }
}
