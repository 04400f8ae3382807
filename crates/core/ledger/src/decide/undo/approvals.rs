//! The approvals that an undo needs.
//!
//! Invariant: a gate of its resources counts unless the node has found that its `when` is false for
//! all of the undo's intents. So do the `approvers` of a rule, unless it holds none of them. Such a
//! finding lapses once the policy changes what it depends on.

use alloc::vec::Vec;

use policy::coverage::coverage;
use policy::declared::Lookup;
use policy::resources::ResourceDeclaration;
use policy::{ApprovalRule, PolicySet, Rule, RuleKind, ScopeRef};
use types::Digest;
use types::codec::encode;

use crate::forms::undo::{UndoRow, UndoTarget};

/// The scopes of one policy set, with the ids under which [`UndoRow::evaluated`] lists them.
pub struct UndoScopes<'s> {
    set: &'s PolicySet,
    /// A digest of the lists, look-ups and declarations that an expression may read.
    definitions: Digest,
}

impl UndoRow {
    /// Adds to a rule what the gates of the undo's resources demand of approvers, whatever their
    /// trigger or environment.
    #[must_use]
    pub fn strictest_rule(&self, set: &PolicySet, mut rule: ApprovalRule) -> ApprovalRule {
        let ids = (!self.evaluated.is_empty()).then(|| UndoScopes::new(set));
        let is_evaluated = |scope, kind| {
            let id = ids.as_ref().map(|ids| ids.id(scope, kind));
            id.is_some_and(|id| self.evaluated.binary_search(&id).is_ok())
        };
        rule.add(1, &self.approvers);
        for target in &self.targets {
            for scope in target.scopes(set).filter(|scope| !is_evaluated(*scope, None)) {
                for Rule { kind, approvers, .. } in set.rules_of(scope) {
                    match kind {
                        // Budgets do not apply to an undo.
                        RuleKind::Budget(_) => {}
                        RuleKind::RequireApprovals(_) if is_evaluated(scope, Some(kind)) => {}
                        RuleKind::RequireApprovals(all) => rule.add(all.count, &all.needs(&[])),
                        RuleKind::ReviserMayApprove(may) => rule.excludes_revisers |= !may,
                        RuleKind::RequireDigest(must) => rule.requires_digest |= must,
                        _ => {
                            for own in approvers.iter().filter(|_| !is_evaluated(scope, Some(kind)))
                            {
                                rule.add(own.count, &own.all_of);
                            }
                        }
                    }
                }
            }
            // A gate with a condition restricts an undo only if it restricts one of the writes.
            let gates = set.restricting_gates(&target.resource, None);
            let gates = gates.filter(|gate| gate.when.is_none());
            rule.restrict(gates.filter_map(|gate| gate.restriction()));
        }
        rule
    }
}

impl UndoTarget {
    /// The scopes that may judge its intents or their rollbacks. One can come twice.
    pub fn scopes(&self, set: &PolicySet) -> impl Iterator<Item = ScopeRef> {
        // A rollback of records names no policy, so the default policy may judge it.
        let policies = [None, self.policy.as_deref()].into_iter();
        policies.flat_map(|policy| coverage(set, &self.resource, None, policy).scopes)
    }
}

impl<'s> UndoScopes<'s> {
    /// Takes time in proportion to the set's lists, look-ups and declarations.
    #[must_use]
    pub fn new(set: &'s PolicySet) -> Self {
        let lists: Vec<_> = set.named_lists.iter().map(|list| (&list.name, &list.items)).collect();
        let lookups = set.lookups.iter().map(|one| Lookup { document: 0, line: 0, ..one.clone() });
        let declarations = set.declarations.iter();
        let declarations =
            declarations.map(|one| ResourceDeclaration { document: 0, line: 0, ..one.clone() });
        let all = (lists, Vec::from_iter(lookups), Vec::from_iter(declarations));
        Self { set, definitions: Digest::of(&encode(&all)) }
    }

    /// The id of a scope, or of one of its rules. It changes with all that decides whether the
    /// scope applies to an intent, but not with its place in a file.
    #[must_use]
    pub fn id(&self, scope: ScopeRef, rule: Option<&RuleKind>) -> Digest {
        let gate = self.set.gate(scope).map(|gate| {
            let records = gate.records.as_ref();
            let records = records.map(|all| (&all.path, all.is_one, &all.parts, &all.keys));
            let when = gate.when.as_ref().map(|when| &when.source);
            (&gate.trigger, Vec::from_iter(gate.resources()), when, records)
        });
        Digest::of(&encode(&(self.definitions, self.set.scope_digest(scope), gate, rule)))
    }
}
