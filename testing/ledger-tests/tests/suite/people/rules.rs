//! Approval rules with groups, against a table that tries every way to seat the voters.

use proptest::prelude::*;

use super::*;

const GROUPS: [&str; 4] = ["a", "b", "c", "d"];
const PEOPLE: usize = 7;

/// One rule, who belongs where, and an order of votes.
#[derive(Debug)]
struct Case {
    /// For the first groups: approvals, and the group that counts too after an hour.
    needs: Vec<(usize, Option<usize>)>,
    /// The number of another rule that matches too.
    total: usize,
    /// For each person a bit for each group.
    groups: [u8; PEOPLE],
    /// Who votes, and whether with their second key.
    votes: Vec<(usize, bool)>,
    /// The first vote after an hour has passed.
    late_from: usize,
    /// This person owns the agent.
    owner: usize,
}

fn cases() -> impl Strategy<Value = Case> {
    let needs = prop::collection::vec((1..=2_usize, prop::option::of(0..GROUPS.len())), 1..=3);
    let votes = prop::collection::vec((0..PEOPLE, any::<bool>()), 1..14);
    (needs, 1..=4_usize, prop::array::uniform7(0..16_u8), votes, 0..14_usize, 0..PEOPLE).prop_map(
        |(needs, total, groups, votes, late_from, owner)| Case {
            needs,
            total,
            groups,
            votes,
            late_from,
            owner,
        },
    )
}

impl Case {
    /// The seats: the number of a need, or `None` for anybody.
    fn seats(&self) -> Vec<Option<usize>> {
        let reserved = self.needs.iter().enumerate().flat_map(|(at, need)| vec![Some(at); need.0]);
        let mut seats: Vec<_> = reserved.collect();
        seats.resize(seats.len().max(self.total), None);
        seats
    }

    /// Whether each of these voters can have a seat of their own.
    fn all_sit(&self, voters: &[(usize, bool)], seats: &[Option<usize>]) -> bool {
        let Some((&(person, is_late), others)) = voters.split_first() else { return true };
        let is_in = |group: usize| self.groups[person] & (1 << group) != 0;
        let fits = |need: usize| is_in(need) || (is_late && self.needs[need].1.is_some_and(is_in));
        (0..seats.len()).any(|at| {
            seats[at].is_none_or(fits)
                && self.all_sit(others, &[&seats[..at], &seats[at + 1..]].concat())
        })
    }

    fn policy(&self) -> String {
        let need = |(at, (count, to)): (usize, &(usize, Option<usize>))| {
            let to = to.map(|to| format!(", escalate: {{after: 1h, to: {}}}", GROUPS[to]));
            format!("{{group: {}, count: {count}{}}}", GROUPS[at], to.unwrap_or_default())
        };
        let needs: Vec<String> = self.needs.iter().enumerate().map(need).collect();
        format!("{{all_of: [{}]}}}}, {{require_approvals: {}", needs.join(", "), self.total)
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(case_count(5_000)))]

    #[test]
    fn every_vote_is_answered_as_the_table_says(case in cases()) {
        let mut scene = Scene::new(&case.policy());
        let node = &mut scene.node;
        let keys: Vec<[KeyId; 2]> = (0..PEOPLE).map(|at| {
            let first = node.register(&format!("p{at}"), Role::Reviewer, None);
            [first, node.register(&format!("q{at}"), Role::Reviewer, Some(&format!("p{at}")))]
        }).collect();
        scene.agent = node.register("owned", Role::Agent, Some(&format!("p{}", case.owner)));
        for (bit, name) in GROUPS.into_iter().enumerate() {
            let members = (0..PEOPLE).filter(|at| case.groups[*at] & (1 << bit) != 0);
            let members = members.flat_map(|at| keys[at].map(id)).collect();
            let (name, claims) = (name.into(), vec![]);
            let row = GroupRow { name, members, claims, claims_max_age_seconds: None };
            let change = ChangeGroup::Set(row);
            node.send(Some(ADMIN), Command::ChangeGroup(change.into()));
        }
        let (intent, seats, mut voters) = (scene.held(), case.seats(), Vec::new());
        for (number, (person, is_second)) in case.votes.iter().copied().enumerate() {
            if number == case.late_from {
                scene.node.wait_ms(HOUR_MS);
            }
            let with = [&voters[..], &[(person, number >= case.late_from)]].concat();
            let expected = if voters.len() == seats.len() {
                "already".into()
            } else if person == case.owner {
                "refused: SelfApproval".into()
            } else if voters.iter().any(|voter| voter.0 == person) {
                format!("vote {} of {}", voters.len(), seats.len())
            } else if !case.all_sit(&with, &seats) {
                "refused: NotNeeded".into()
            } else {
                voters = with;
                let counted = format!("vote {} of {}", voters.len(), seats.len());
                if voters.len() == seats.len() { "approved".into() } else { counted }
            };
            let command = scene.approval(intent, None);
            let reply = scene.node.send(Some(keys[person][usize::from(is_second)]), command);
            prop_assert_eq!(said(&reply), expected, "vote {}", number);
        }
        let is_allowed = scene.node.head(intent).phase == Phase::Allowed;
        prop_assert_eq!(is_allowed, voters.len() == seats.len());
    }
}

#[test]
fn the_approval_of_who_has_left_a_group_is_void() {
    let mut scene = Scene::new("{all_of: [{group: a}, {group: b}]}");
    scene.group("a", &[0, 1], &[]);
    scene.group("b", &[2], &[]);
    let intent = scene.held();
    assert_eq!(scene.approve(0, intent), "vote 1 of 2");
    let refused = scene.node.send(Some(scene.people[1]), scene.approval(intent, None));
    let Reply::Refused(refusal) = refused else { panic!("{refused:?}") };
    assert_eq!(refusal.to_string(), "this approval would not count; still needed: 1 of b");
    scene.group("a", &[1], &[]);
    assert_eq!(scene.approve(2, intent), "vote 1 of 2");
    assert_eq!(scene.approve(1, intent), "approved");
    assert_eq!(scene.node.kinds(intent)[2], "approval_voided");
}

#[test]
fn one_veto_ends_it_also_from_outside_its_groups() {
    let mut scene = Scene::new("{group: a, count: 2}");
    scene.group("a", &[0, 1], &[]);
    let intent = scene.held();
    scene.approve(0, intent);
    assert_eq!(word(&scene.node.reject(scene.people[3], intent)), "rejected");
    assert_eq!(scene.approve(1, intent), "refused: NotHeld");
}

#[test]
fn an_escalation_is_announced_once_where_it_is_needed_and_approves_nothing() {
    let mut scene = Scene::new("{all_of: [{group: a, escalate: {after: 1h, to: c}}, {group: b}]}");
    scene.group("a", &[0], &[]);
    scene.group("c", &[2], &[]);
    let [open, met, revised] = [(); 3].map(|()| scene.held());
    scene.approve(0, met);
    scene.node.revise(scene.people[0], revised, &records(1));
    scene.node.pass(HOUR_MS - 1);
    assert_eq!(scene.approve(2, open), "refused: NotNeeded");
    scene.node.pass(1);
    let announced = |intent| {
        scene.node.kinds(intent).iter().filter(|kind| **kind == "approval_escalated").count()
    };
    assert_eq!([open, met, revised].map(announced), [1, 0, 1]);
    assert_eq!(scene.approve(2, open), "vote 1 of 2");
    scene.node.pass(9 * HOUR_MS);
    assert_eq!(
        [open, met, revised].map(|intent| scene.node.head(intent).phase),
        [Phase::Expired; 3]
    );
}

#[test]
fn a_group_that_policy_names_no_more_is_not_waited_for() {
    let mut scene = Scene::new("{group: a}");
    let intent = scene.held();
    scene.node.apply_policies(&[("gates.yaml", &gates("1"))]);
    for expected in ["policy changed", "approved"] {
        let digest = Some(scene.node.head(intent).approval.digest);
        assert_eq!(word(&scene.node.approve(scene.people[0], intent, digest)), expected);
    }
}
