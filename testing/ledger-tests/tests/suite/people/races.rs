//! Votes, a veto, expiry, a revision and revocations, made from the same view and committed in any
//! order, in any division into entries.

use proptest::prelude::*;

use super::*;
use crate::support::replay;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Step {
    Vote(usize),
    /// Reviewer 3 for reviewer 1.
    Delegated,
    /// Reviewer 2, in a decision on many.
    Many,
    Veto,
    Revise,
    Expire,
    RevokeVoter,
    RevokeDelegation,
    LeaveGroup,
}

const STEPS: [Step; 10] = [
    Step::Vote(0),
    Step::Vote(1),
    Step::Vote(2),
    Step::Delegated,
    Step::Many,
    Step::Veto,
    Step::Revise,
    Step::RevokeVoter,
    Step::RevokeDelegation,
    Step::LeaveGroup,
];

/// Most of the steps and the expiry, shuffled; with each, whether its entry ends there.
fn orders() -> impl Strategy<Value = Vec<(Step, bool)>> {
    let steps = prop::sample::subsequence(STEPS.to_vec(), 4..=STEPS.len());
    let steps = steps.prop_map(|steps| [steps, vec![Step::Expire]].concat()).prop_shuffle();
    (steps, any::<u16>()).prop_map(|(steps, ends)| {
        steps.into_iter().enumerate().map(|(at, step)| (step, ends & (1 << at) != 0)).collect()
    })
}

impl Scene {
    fn envelope_of(&mut self, step: Step, intent: IntentId, delegation: DelegationId) -> Envelope {
        let (people, digest) = (self.people, Some(self.node.head(intent).approval.digest));
        let (key, command) = match step {
            Step::Vote(person) => (people[person], self.approval(intent, None)),
            Step::Delegated => (people[3], self.approval(intent, Some(1))),
            Step::Many => {
                let intents = vec![self.selected(intent)];
                let many = DecideMany {
                    approves: true,
                    intents,
                    reason: None,
                    on_behalf_of: None,
                    same: vec![],
                    channel: None,
                    requests_changes: None,
                };
                (people[2], Command::DecideMany(many.into()))
            }
            Step::Veto => (
                people[3],
                Command::Reject(Reject {
                    intent,
                    digest,
                    reason: None,
                    guard: None,
                    channel: None,
                    requests_changes: None,
                }),
            ),
            Step::Revise => {
                (people[3], Command::Revise(self.node.revision(intent, &records(1)).into()))
            }
            Step::Expire => return self.node.envelope(None, Command::Tick),
            Step::RevokeVoter => {
                let status = AgentStatus::Revoked;
                (ADMIN, Command::SetAgentStatus(SetAgentStatus { agent: id(people[0]), status }))
            }
            Step::RevokeDelegation => (people[1], revoke_delegation(delegation)),
            Step::LeaveGroup => {
                let row = GroupRow {
                    name: "b".into(),
                    members: vec![id(people[1])],
                    claims: vec![],
                    claims_max_age_seconds: None,
                };
                (ADMIN, Command::ChangeGroup(ChangeGroup::Set(row).into()))
            }
        };
        self.node.envelope(Some(key), command)
    }
}

/// The first decision in this order, by the rules in words: 0 for group a, and for group b either
/// 1, 3 in the place of 1, or 2.
fn first_decision(steps: &[Step]) -> &'static str {
    let (mut a, mut b) = (false, None);
    for (at, step) in steps.iter().enumerate() {
        let was = |earlier| steps[..at].contains(&earlier);
        let stands = |vote: &Step| match vote {
            Step::Delegated => !was(Step::RevokeDelegation),
            Step::Vote(2) | Step::Many => !was(Step::LeaveGroup),
            _ => true,
        };
        (a, b) = (a && !was(Step::RevokeVoter), b.filter(stands));
        match step {
            Step::Expire => return "expired",
            // They name the digest from before.
            _ if was(Step::Revise) => {}
            Step::Veto => return "rejected",
            Step::Vote(0) => a = !was(Step::RevokeVoter),
            Step::Vote(_) | Step::Delegated | Step::Many => b = b.or(Some(*step).filter(stands)),
            _ => {}
        }
        if a && b.is_some() {
            return "approved";
        }
    }
    unreachable!("every order has the expiry")
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(case_count(10_000)))]

    #[test]
    fn the_first_decision_in_the_log_is_the_only_one(order in orders()) {
        let mut scene = Scene::new("{all_of: [{group: a}, {group: b}]}");
        scene.group("a", &[0], &[]);
        scene.group("b", &[1, 2], &[]);
        let (delegation, intent) = (scene.delegate(1, 3, "crm"), scene.held());
        let steps: Vec<Step> = order.iter().map(|(step, _)| *step).collect();
        let sent = steps.iter().map(|step| scene.envelope_of(*step, intent, delegation));
        let sent: Vec<_> = sent.collect();
        let (mut entry, mut replies) = (Vec::new(), Vec::new());
        for ((step, ends_entry), envelope) in order.iter().zip(sent) {
            if *step == Step::Expire {
                replies.extend(scene.node.commit(&std::mem::take(&mut entry)));
                scene.node.wait_ms(10 * HOUR_MS);
            }
            entry.push(envelope);
            if *ends_entry {
                replies.extend(scene.node.commit(&std::mem::take(&mut entry)));
            }
        }
        replies.extend(scene.node.commit(&entry));

        let expected = first_decision(&steps);
        let mut decisions = scene.node.kinds(intent);
        decisions.retain(|kind| ["approved", "rejected", "expired"].contains(kind));
        // An approved intent that nobody carries out expires too.
        let then = if expected == "approved" { &["expired"][..] } else { &[] };
        prop_assert_eq!(decisions, [&[expected], then].concat());
        let told = replies.iter().filter(|reply| match reply {
            Reply::DecidedMany(all) => all[0].phase != Phase::Held,
            reply => matches!(reply, Reply::Approved { already: false, .. } | Reply::Ended { .. }),
        });
        prop_assert_eq!(told.count(), usize::from(expected != "expired"));
    }
}

#[test]
fn a_replica_gets_the_same_state_in_any_division_of_the_log() {
    let node = golden_log();
    for length in [1, 3, 100] {
        assert!(replay(&node.entries, length).0 == node.state.0, "{length}");
    }
}
