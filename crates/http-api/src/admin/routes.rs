//! The routes of administration.

use crate::admin::{
    agents, backtest, cluster, cluster_changes, deliveries, freezes, namespaces, policies,
    policy_changes, quotas, setting_changes, settings, sinks,
};
use crate::intents::{budgets, simulate};
use crate::routes::content::Content;
use crate::routes::route::{ADMIN, Access, READ, Route, delete, get, post, put};

pub(crate) fn agent_routes() -> Vec<Route> {
    let stopper = Access::Key("a reviewer or admin");
    vec![
        post("/v1/agents/register", agents::register, "Register an agent and return its API key")
            .id("registerAgent")
            .body::<api::RegisterRequest>()
            .answer::<api::Registered>(201)
            .who(ADMIN),
        get("/v1/agents", agents::list, "List agents")
            .id("listAgents")
            .answer::<api::AgentList>(200)
            .who(Access::Key("a reviewer, auditor or admin"))
            .query(&["limit", "after", "consistency", "min_index"]),
        get("/v1/agents/{id}", agents::one, "Read an agent (use the id `self` for the caller)")
            .id("getAgent")
            .answer::<api::Agent>(200)
            .who(Access::Key("the agent itself, or of a reviewer, auditor or admin"))
            .query(READ),
        post("/v1/agents/{id}/suspend", agents::suspend, "Suspend an agent")
            .id("suspendAgent")
            .answer::<api::AgentChanged>(200)
            .who(stopper),
        post("/v1/agents/{id}/resume", agents::resume, "Resume a suspended agent")
            .id("resumeAgent")
            .answer::<api::AgentChanged>(200)
            .who(stopper),
        post("/v1/agents/{id}/revoke", agents::revoke, "Revoke an agent permanently")
            .id("revokeAgent")
            .answer::<api::AgentChanged>(200)
            .who(stopper),
        post("/v1/agents/{id}/role", agents::role, "Change an agent's role")
            .id("setRole")
            .body::<api::RoleRequest>()
            .answer::<api::AgentChanged>(200)
            .who(ADMIN),
        post("/v1/agents/{id}/rotate-key", agents::rotate_key, "Rotate an agent's key")
            .id("rotateKey")
            .body::<api::RotateKeyRequest>()
            .answer::<api::RotatedKey>(201)
            .who(Access::Key("the agent itself or an admin")),
    ]
}

pub(crate) fn policy_routes() -> Vec<Route> {
    let readers = Access::Key("a reviewer, auditor, operator or admin");
    vec![
        get("/v1/policies", policies::list, "List the ids of the active policies")
            .id("listPolicies")
            .answer::<api::PolicyList>(200)
            .query(&["version", "consistency", "min_index"]),
        put("/v1/policies", policy_changes::put_all, "Replace all policies")
            .id("replacePolicies")
            .body::<api::PoliciesRequest>()
            .answer::<api::PoliciesApplied>(200)
            .who(ADMIN),
        get("/v1/policies/{id}", policies::one, "Read the YAML source of a policy")
            .id("getPolicy")
            .answer::<api::Policy>(200)
            .who(readers)
            .query(&["version", "consistency", "min_index"]),
        put("/v1/policies/{id}", policy_changes::put_one, "Create or replace a policy")
            .id("putPolicy")
            .document::<api::PoliciesApplied>()
            .who(ADMIN),
        delete("/v1/policies/{id}", policy_changes::delete_one, "Delete one policy")
            .id("deletePolicy")
            .answer::<api::PoliciesApplied>(200)
            .who(ADMIN),
        get("/v1/policies/{id}/versions", policies::versions, "List versions of a policy")
            .id("listPolicyVersions")
            .answer::<api::PolicyVersions>(200)
            .who(readers)
            .query(&["limit", "before", "consistency", "min_index"]),
        get("/v1/budgets", budgets::list, "List budgets and their current usage")
            .id("listBudgets")
            .answer::<api::BudgetList>(200)
            .who(Access::Key("a reviewer, auditor or admin"))
            .query(budgets::QUERY),
        post("/v1/policies/simulate", simulate::simulate, "Evaluate an intent without storing it")
            .id("simulateIntent")
            .body::<api::SimulateRequest>()
            .answer::<api::Simulation>(200)
            .who(Access::Key("an agent, reviewer, auditor or admin")),
        post("/v1/policies/backtest", backtest::run, "Judge past intents by other policies")
            .id("backtestPolicies")
            .body::<api::BacktestRequest>()
            .answer_as(200, Content::events::<api::BacktestProgress>())
            .answer_as(200, Content::events::<api::Backtest>())
            .answer_as(200, Content::events::<api::Problem>())
            .who(Access::Key("an auditor or admin")),
    ]
}

pub(crate) fn setting_routes() -> Vec<Route> {
    let readers = Access::Key("a reviewer, auditor, operator or admin");

    vec![
        get("/v1/destinations", settings::destinations, "List active destinations")
            .id("listDestinations")
            .answer::<api::DestinationList>(200)
            .who(readers)
            .query(READ),
        put("/v1/destinations", setting_changes::put_destinations, "Replace all destinations")
            .id("replaceDestinations")
            .body::<api::DestinationsRequest>()
            .answer::<api::DestinationsApplied>(200)
            .who(ADMIN),
        get("/v1/destinations/{name}", settings::destination, "Read a destination")
            .id("getDestination")
            .answer::<api::Destination>(200)
            .who(readers)
            .query(READ),
        put(
            "/v1/destinations/{name}",
            setting_changes::put_destination,
            "Create or replace a destination",
        )
        .id("putDestination")
        .document::<api::DocumentSaved>()
        .who(ADMIN),
        delete(
            "/v1/destinations/{name}",
            setting_changes::delete_destination,
            "Delete one destination",
        )
        .id("deleteDestination")
        .answer::<api::DocumentDeleted>(200)
        .who(ADMIN),
        get("/v1/channels", settings::channels, "List active channels")
            .id("listChannels")
            .answer::<api::ChannelList>(200)
            .who(readers)
            .query(READ),
        put("/v1/channels", setting_changes::put_channels, "Replace all channels")
            .id("replaceChannels")
            .body::<api::ChannelsRequest>()
            .answer::<api::ChannelsApplied>(200)
            .who(ADMIN),
        get("/v1/channels/{name}", settings::channel, "Read a channel's definition")
            .id("getChannel")
            .answer::<api::Channel>(200)
            .who(readers)
            .query(READ),
        put("/v1/channels/{name}", setting_changes::put_channel, "Create or replace a channel")
            .id("putChannel")
            .document::<api::DocumentSaved>()
            .who(ADMIN),
        get("/v1/channels/{name}/deliveries", deliveries::list, "List a channel's deliveries")
            .id("listDeliveries")
            .answer::<api::DeliveryList>(200)
            .who(Access::Key("a reviewer, auditor, operator or admin"))
            .query(&["limit", "before", "consistency", "min_index"]),
        delete("/v1/channels/{name}", setting_changes::delete_channel, "Delete one channel")
            .id("deleteChannel")
            .answer::<api::DocumentDeleted>(200)
            .who(ADMIN),
    ]
}

pub(crate) fn sink_routes() -> Vec<Route> {
    let readers = Access::Key("a reviewer, auditor, operator or admin");
    vec![
        get("/v1/sinks", sinks::list, "List the audit log's sinks and their progress")
            .id("listSinks")
            .answer::<api::SinkList>(200)
            .who(readers)
            .query(READ),
        put("/v1/sinks", sinks::put_all, "Replace all sinks")
            .id("replaceSinks")
            .body::<api::SinksRequest>()
            .answer::<api::SinksApplied>(200)
            .who(ADMIN),
        get("/v1/sinks/{name}", sinks::one, "Read a sink and its progress")
            .id("getSink")
            .answer::<api::Sink>(200)
            .who(readers)
            .query(READ),
        put("/v1/sinks/{name}", sinks::put_one, "Create or replace a sink")
            .id("putSink")
            .document::<api::DocumentSaved>()
            .who(ADMIN),
        delete("/v1/sinks/{name}", sinks::delete, "Delete one sink")
            .id("deleteSink")
            .answer::<api::DocumentDeleted>(200)
            .who(ADMIN),
    ]
}

pub(crate) fn freeze_routes() -> Vec<Route> {
    let people = Access::Key("a reviewer, operator or admin");
    vec![
        get("/v1/freezes", freezes::list, "List active freezes")
            .id("listFreezes")
            .answer::<api::FreezeList>(200)
            .query(READ),
        put("/v1/freezes", freezes::put, "Freeze the execution of allowed intents")
            .id("createFreeze")
            .body::<api::FreezeRequest>()
            .answer::<api::Freeze>(200)
            .answer::<api::Freeze>(201)
            .who(people),
        get("/v1/freezes/{id}", freezes::one, "Read a freeze and list the orders still running")
            .id("getFreeze")
            .answer::<api::Freeze>(200)
            .query(READ),
        post("/v1/freezes/{id}/unfreeze", freezes::unfreeze, "End a freeze")
            .id("unfreeze")
            .body::<api::OptionalReason>()
            .answer::<api::Freeze>(200)
            .answer::<api::Freeze>(202)
            .who(people),
    ]
}

pub(crate) fn quota_routes() -> Vec<Route> {
    vec![
        get("/v1/quotas", quotas::list, "List quotas and their current usage")
            .id("listQuotas")
            .answer::<api::QuotaList>(200)
            .who(Access::Key(
                "a reviewer, auditor, operator or admin. An agent may list its own quotas",
            ))
            .query(&["agent", "namespace", "consistency", "min_index"]),
        put("/v1/quotas", quotas::put, "Set or remove a quota")
            .id("setQuota")
            .body::<api::QuotaRequest>()
            .answer::<api::Quota>(200)
            .who(ADMIN),
        get("/v1/agents/top", quotas::top, "List this node's busiest callers in the last minute")
            .id("listTopAgents")
            .answer::<api::TopAgents>(200)
            .who(Access::Key("a reviewer, auditor, operator or admin"))
            .query(&["by", "limit"]),
    ]
}

pub(crate) fn cluster_routes() -> Vec<Route> {
    let operator = Access::Key("an operator or admin in the namespace `default`");
    vec![
        get("/v1/cluster", cluster::show, "Read the cluster's status, as seen by this node")
            .id("getCluster")
            .answer::<api::Cluster>(200)
            .who(Access::Key("an operator, auditor or admin")),
        post("/v1/cluster/promote", cluster_changes::promote, "Promote a learner to a voting node")
            .id("promoteNode")
            .body::<api::NodeRequest>()
            .who(operator)
            .answer::<api::ClusterChanged>(200),
        post(
            "/v1/cluster/demote",
            cluster_changes::demote,
            "Demote a voter to a non-voting learner",
        )
        .id("demoteNode")
        .body::<api::NodeRequest>()
        .who(operator)
        .answer::<api::ClusterChanged>(200),
        post("/v1/cluster/remove", cluster_changes::remove, "Remove a node permanently")
            .id("removeNode")
            .body::<api::NodeRequest>()
            .who(operator)
            .answer::<api::ClusterChanged>(200),
        post(
            "/v1/cluster/transfer-leader",
            cluster_changes::transfer_leader,
            "Transfer leadership to another voter",
        )
        .id("transferLeader")
        .body::<api::TransferLeaderRequest>()
        .who(operator)
        .answer::<api::ClusterChanged>(200),
        post("/v1/cluster/raise-level", cluster_changes::raise_level, "Raise the feature level")
            .id("raiseFeatureLevel")
            .body::<api::RaiseLevelRequest>()
            .answer::<api::RaisedLevel>(200)
            .who(Access::Key("an admin in the namespace `default`")),
        post("/v1/cluster/confirm-time", cluster_changes::confirm_time, "Move log time forward")
            .id("confirmTime")
            .body::<api::ConfirmTimeRequest>()
            .answer::<api::ClusterChanged>(200)
            .who(operator),
        post("/v1/cluster/backup", cluster_changes::backup, "Write a backup on this node")
            .id("createBackup")
            .body::<api::Empty>()
            .answer::<api::Backup>(200)
            .who(operator),
        post(
            "/v1/cluster/rotate-storage-keys",
            cluster_changes::rotate_storage_keys,
            "Make every node encrypt its data with new keys",
        )
        .id("rotateStorageKeys")
        .body::<api::Empty>()
        .who(operator)
        .answer::<api::ClusterChanged>(200),
        post("/v1/cluster/join-token", cluster_changes::join_token, "Issue a join token")
            .id("createJoinToken")
            .body::<api::JoinTokenRequest>()
            .answer::<api::JoinToken>(200)
            .who(operator),
    ]
}

pub(crate) fn namespace_routes() -> Vec<Route> {
    vec![
        get("/v1/namespaces", namespaces::list, "List namespaces")
            .id("listNamespaces")
            .answer::<api::NamespaceList>(200)
            .query(READ),
        post("/v1/namespaces", namespaces::create, "Create a namespace with its first admin")
            .id("createNamespace")
            .body::<api::NamespaceRequest>()
            .answer::<api::NamespaceCreated>(201)
            .who(Access::Key("an admin in the namespace `default`")),
        delete("/v1/namespaces/{name}", namespaces::remove, "Remove a temporary namespace")
            .id("removeNamespace")
            .answer::<api::NamespaceRemoved>(200)
            .who(Access::Key("an admin in the namespace `default`")),
    ]
}
