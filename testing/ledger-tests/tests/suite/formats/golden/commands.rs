//! A sample of each command of the first feature levels.

use super::*;

pub(super) fn commands(golden: &mut Golden, submit: &Submit) {
    let (request, credential) = ([1; 16], Some(KeyId(9)));
    let request_key =
        Some(RequestKey { digest: Digest([2; 32]), body: Digest([3; 32]), call: None });
    let command = |command| Envelope { request, credential, namespace: NS, request_key, command };
    let (intent, reason) = (IntentId(77), Some(String::from("why")));
    let (digest, facts) = (Some(Digest([5; 32])), Some(submit.facts.clone()));
    let (admin, cluster_id) = (first_key(), String::from("c0"));
    let first = |node| Bootstrap {
        cluster_id: cluster_id.clone(),
        admin: admin.clone(),
        node,
        level: None,
    };
    let cases = [
        ("bootstrap", Command::Bootstrap(first(None))),
        ("bootstrap_node", Command::Bootstrap(first(Some(new_node(1))))),
        ("tick", Command::Tick),
        ("submit", Command::Submit(Box::new(submit.clone()))),
        (
            "approve",
            Command::Approve(Box::new(Approve {
                intent,
                digest,
                facts,
                reason: reason.clone(),
                guard: None,
                on_behalf_of: None,
                who: None,
                channel: None,
            })),
        ),
        ("reject", crate::support::decisions::rejection(intent, digest, reason.clone())),
        ("cancel", Command::Cancel(Cancel { intent, reason, guard: None, withdraws: None })),
        (
            "register_agent",
            Command::RegisterAgent(Box::new(RegisterAgent {
                first: first_key(),
                owner: Some("team".into()),
                framework: Some("langgraph".into()),
                risk_tier: "standard".into(),
                role: Role::Worker,
                allowed_policies: vec!["p".into()],
                allowed_destinations: vec!["d".into()],
                metadata: Some("{}".into()),
                open: true,
                verifies_users: None,
            })),
        ),
        (
            "set_agent_status",
            Command::SetAgentStatus(SetAgentStatus {
                agent: AgentId(2),
                status: AgentStatus::Revoked,
            }),
        ),
        (
            "rotate_key",
            Command::RotateKey(RotateKey {
                agent: AgentId(2),
                key: KeyId(4),
                key_hash: Digest([6; 32]),
                overlap_ms: 1_000,
            }),
        ),
        ("set_role", Command::SetRole(SetRole { agent: AgentId(2), role: Role::Auditor })),
        (
            "create_namespace",
            Command::CreateNamespace(Box::new(CreateNamespace {
                name: "blue".into(),
                admin: first_key(),
            })),
        ),
        ("raise_feature_level", Command::RaiseFeatureLevel(1)),
        (
            "issue_order",
            Command::IssueOrder(Box::new(IssueOrder {
                intent,
                execution: ExecutionId(8),
                mode: "runner_exec".into(),
                token_hash: Digest([7; 32]),
                token_sealed: vec![1, 2],
                facts: None,
                lease_ms: None,
                starter: None,
            })),
        ),
        (
            "report_order",
            Command::ReportOrder(Box::new(ReportOrder {
                execution: ExecutionId(8),
                token: digest,
                succeeded: false,
                effect: Some(Effect::Partial),
                result: Some("{}".into()),
                executed_at: Some(1),
                doubt: None,
                states: None,
            })),
        ),
        (
            "resolve",
            Command::Resolve(Resolve {
                intent,
                succeeded: false,
                effect: Some(Effect::None),
                reason: "looked".into(),
            }),
        ),
    ];
    for (name, case) in cases {
        golden.add(&format!("command.{name}"), &command(case));
    }
    for (name, case) in cluster_changes() {
        golden
            .add(&format!("command.change_cluster.{name}"), &command(Command::ChangeCluster(case)));
    }
}
