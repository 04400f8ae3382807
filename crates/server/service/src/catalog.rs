//! The list of all operations, by the sections under which they are documented.

use std::sync::LazyLock;

use crate::operation::Operation;
use crate::{
    admin, approvals, audit, compat, discovery, executions, health, intents, people, selection,
    sign_in, statistics,
};

/// Returns the operations that one module declares.
type Module = fn() -> Vec<Operation>;

const SECTIONS: &[(&str, &[Module])] = &[
    (
        "Intents",
        &[
            intents::submit::operations,
            intents::call_keys::operations,
            intents::batch::operations,
            intents::listing::operations,
            selection::totals::operations,
            intents::read::operations,
            intents::feed::operations,
            intents::decision::operations,
            intents::diff::operations,
            intents::undo::operations,
            audit::redactions::operations,
        ],
    ),
    (
        "Approvals",
        &[
            approvals::revise::operations,
            approvals::nonces::operations,
            approvals::decide::operations,
        ],
    ),
    ("Approval links", &[approvals::links::operations]),
    (
        "Reviewers",
        &[
            people::nodes::operations,
            people::queue::operations,
            people::decisions::operations,
            people::directory::operations,
            people::groups::operations,
            people::standing::operations,
            people::delegations::operations,
        ],
    ),
    ("Sessions", &[sign_in::browser::operations, sign_in::access::operations]),
    ("Executions", &[executions::orders::operations, executions::workers::operations]),
    ("Runs", &[executions::runs::operations]),
    ("Agents", &[admin::agents::operations]),
    (
        "Policies",
        &[
            admin::policies::operations,
            admin::policy_changes::operations,
            intents::budgets::operations,
            intents::simulate::operations,
            admin::backtest::operations,
            admin::configuration::operations,
        ],
    ),
    (
        "Destinations and channels",
        &[
            admin::settings::operations,
            admin::setting_changes::operations,
            admin::deliveries::operations,
            admin::doctor::operations,
        ],
    ),
    ("Sinks", &[admin::sinks::operations]),
    ("Freezes", &[admin::freezes::operations]),
    ("Quotas", &[admin::quotas::operations]),
    ("Namespaces", &[admin::namespaces::operations]),
    ("Cluster operations", &[admin::cluster::operations, admin::cluster_changes::operations]),
    (
        "Audit log",
        &[
            audit::log::operations,
            audit::proofs::operations,
            audit::stream::operations,
            audit::exports::operations,
            audit::tiles::operations,
        ],
    ),
    ("Statistics", &[statistics::period::operations, statistics::policies::operations]),
    ("Legal holds", &[audit::legal_holds::operations]),
    ("Service", &[health::operations, discovery::operations]),
    ("Legacy routes", &[compat::operations::operations]),
];

/// Every operation of this crate. Routes and the OpenAPI document are built from this list.
pub fn operations() -> &'static [Operation] {
    static ALL: LazyLock<Vec<Operation>> = LazyLock::new(|| {
        let mut all = Vec::new();
        for (section, modules) in SECTIONS {
            let declared = modules.iter().flat_map(|module| module());
            all.extend(
                declared.map(|one| if one.section.is_empty() { one.section(section) } else { one }),
            );
        }
        all
    });
    &ALL
}

#[cfg(test)]
mod tests {
    use crate::Scope;

    #[test]
    fn operations_on_one_intent_declare_its_scope() {
        for operation in super::operations() {
            let scope = operation.permission.scope;
            let is_declared = matches!(scope, Scope::IntentContent | Scope::IntentExistence);
            assert!(is_declared || !operation.path.contains("/intents/{"), "{}", operation.id);
            assert!(
                !operation.permission.only_reads || operation.method.is_safe(),
                "{}",
                operation.id
            );
            assert!(!operation.summary.is_empty(), "{}", operation.id);
        }
    }
}
