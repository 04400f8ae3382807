//! The rules of one scope with their patterns and expressions compiled, and their digests.

use std::collections::BTreeSet;
use std::sync::Arc;

use policy::declared::RecordDeclaration;
use policy::facts::ScopeRef;
use policy::set::{PolicySet, Rule};
use policy::visibility::VISIBLE_TO;
use types::{Digest, codec};

use crate::conditions::{Declarations, Expression};
use crate::expressions::RuleExpressions;
use crate::rules::Prepared;

pub(super) struct PreparedList {
    /// The `when` of a gate.
    pub(super) when: Option<Expression>,
    pub(super) base: PreparedRules,
    pub(super) environments: Vec<PreparedRules>,
}

pub(super) struct PreparedRules {
    /// Over the scope's name and its rules, in no order.
    pub(super) digest: Digest,
    /// [`policy::Facts::rules_digest`] where nothing else applies.
    pub(super) digest_alone: Digest,
    /// Environments share the rules that they do not replace.
    pub(super) rules: Vec<Arc<PreparedRule>>,
    /// The gate has a `when`, or [`Rule::needs_evidence`] is true of a rule.
    pub(super) needs_evidence: bool,
    /// An expression uses `before`.
    pub(super) wants_rows: bool,
    /// The fields that expressions select of `before`.
    pub(super) before_fields: BTreeSet<String>,
}

pub(super) enum PreparedRule {
    Plain(Prepared),
    Expressions(Box<RuleExpressions>),
}

impl PreparedList {
    pub(super) fn new(set: &PolicySet, scope: ScopeRef, declarations: &Declarations) -> Self {
        let list = set.list(scope).expect("the scope is one of this set");
        let when = set.when(scope).map(|when| declarations.compile(&when.source));
        let scope_digest = set.scope_digest(scope);
        let prepare = |rule: &Rule| {
            let expressions = RuleExpressions::new(&rule.kind, &scope_digest, declarations);
            let plain = || PreparedRule::Plain(Prepared::of(&rule.kind));
            Arc::new(expressions.map(Box::new).map_or_else(plain, PreparedRule::Expressions))
        };
        let context = ListContext { set, scope, when: when.as_ref(), declarations };
        let base = context.prepared(&list.rules, list.rules.iter().map(prepare).collect(), None);
        let environments = list.environments.iter().map(|environment| {
            let of_base = |rule: &Rule| {
                let at = list.rules.iter().position(|base| base == rule)?;
                base.rules.get(at).cloned()
            };
            let rules = environment.rules.iter();
            let ready = rules.map(|rule| of_base(rule).unwrap_or_else(|| prepare(rule))).collect();
            context.prepared(&environment.rules, ready, Some(&environment.name))
        });
        let environments = environments.collect();
        Self { when, base, environments }
    }
}

/// What the rules of a scope have in common in all of its environments.
struct ListContext<'a> {
    set: &'a PolicySet,
    scope: ScopeRef,
    when: Option<&'a Expression>,
    declarations: &'a Declarations,
}

impl ListContext<'_> {
    fn prepared(
        &self,
        rules: &[Rule],
        ready: Vec<Arc<PreparedRule>>,
        environment: Option<&str>,
    ) -> PreparedRules {
        let of_rules = ready.iter().flat_map(|rule| match rule.as_ref() {
            PreparedRule::Plain(_) => Vec::new(),
            PreparedRule::Expressions(expressions) => expressions.all(),
        });
        let expressions: Vec<&Expression> = of_rules.chain(self.when).collect();
        let digest = self.digest(rules, &expressions, environment);
        PreparedRules {
            digest,
            digest_alone: digest_of(vec![digest], [false; 2]),
            needs_evidence: self.when.is_some() || rules.iter().any(Rule::needs_evidence),
            wants_rows: expressions.iter().any(|one| one.uses("before")),
            before_fields: expressions
                .iter()
                .flat_map(|one| one.before_fields())
                .cloned()
                .collect(),
            rules: ready,
        }
    }

    /// Covers all that decides: the rules, the gate's `when` and its declaration of records, and
    /// the lists and look-ups that they name. A message decides nothing.
    fn digest(
        &self,
        rules: &[Rule],
        expressions: &[&Expression],
        environment: Option<&str>,
    ) -> Digest {
        let encode = |rule: &Rule| match &rule.approvers {
            None => codec::encode(&rule.kind),
            Some(approvers) => codec::encode(&(&rule.kind, approvers)),
        };
        let mut encoded: Vec<Vec<u8>> = rules.iter().map(encode).collect();
        encoded.sort();
        let name = self.set.name(self.scope).unwrap_or_default();
        let mut parts = vec![self.scope.kind().as_bytes(), name.as_bytes()];
        parts.push(if environment.is_some() { b"overlay" } else { b"base" });
        parts.push(environment.unwrap_or_default().as_bytes());
        parts.extend(encoded.iter().map(Vec::as_slice));
        parts.extend(self.set.when(self.scope).map(|when| when.source.as_bytes()));
        // The groups are left out, since an edit of them applies without a new judgement.
        let visible_to = self.set.gate(self.scope).and_then(|gate| gate.visible_to.as_ref());
        parts.extend(visible_to.map(|_| VISIBLE_TO.as_bytes()));
        let declared = self.set.records(self.scope).cloned();
        let declared = declared.map(|one| codec::encode(&RecordDeclaration { line: 0, ..one }));
        parts.extend(declared.as_deref());
        let definitions = expressions.iter().flat_map(|one| self.declarations.definitions_of(one));
        parts.extend(definitions.collect::<BTreeSet<_>>());
        Digest::of_parts(&parts)
    }
}

/// Neither lines nor the order of files and scopes are in it: moving a rule changes nothing.
pub(super) fn digest_of(mut digests: Vec<Digest>, flags: [bool; 2]) -> Digest {
    digests.sort_unstable();
    let flags = flags.map(u8::from);
    let mut parts: Vec<&[u8]> = vec![&flags];
    parts.extend(digests.iter().map(|digest| digest.0.as_slice()));
    Digest::of_parts(&parts)
}
