//! Feature level 11: remembered rejections, bounds, and standing approvals from before it.

use ledger::forms::table::{Table, prefix};
use policy::BoundsCheck;
use policy::budgets::Quantity;
use types::Feature;
use types::limits::REJECTION_KEPT_MS;

use super::*;

impl Scene {
    fn raise_level(&mut self) {
        self.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::Review.level()));
    }

    /// Gives a standing approval like a new intent, and returns that intent.
    fn standing_like(&mut self, payload: &Value) -> IntentId {
        let like = accepted(&self.submit(payload));
        let (_, create) = self.new_standing(like, 9, None);
        assert_eq!(self.send(0, create), "done");
        like
    }

    fn remembered(&self) -> usize {
        let table = prefix(NS, Table::Rejections);
        self.node.state.0.keys().filter(|key| key.starts_with(&table)).count()
    }
}

fn delete(table: &str) -> Value {
    json!({ "sql": format!("DELETE FROM {table} WHERE id = 1") })
}

#[test]
fn a_standing_approval_from_before_covers_no_operations_once_the_level_is_raised() {
    let mut scene = Scene::new("1");
    scene.standing_like(&delete("tmp_import"));
    scene.standing_like(&records(2));
    let phases = |scene: &mut Scene| {
        [delete("tmp_import"), delete("invoices"), records(3)].map(|one| word(&scene.submit(&one)))
    };
    assert_eq!(phases(&mut scene), ["allowed"; 3], "older nodes decide so");
    scene.raise_level();
    assert_eq!(phases(&mut scene), ["held", "held", "allowed"]);
    scene.standing_like(&delete("tmp_import"));
    assert_eq!(phases(&mut scene), ["allowed", "held", "allowed"]);
}

#[test]
fn a_sample_that_was_rejected_before_the_level_was_raised_is_not_covered_after_it() {
    let mut scene = Scene::new("1");
    let like = scene.standing_like(&records(2));
    scene.node.reject(scene.people[1], like);
    assert_eq!((scene.remembered(), word(&scene.submit(&records(2)))), (0, "allowed".into()));
    scene.raise_level();
    assert_eq!([2, 3].map(|size| word(&scene.submit(&records(size)))), ["held", "allowed"]);
}

#[test]
fn a_rejection_is_remembered_as_sent_and_as_revised_until_it_is_erased_or_old() {
    type End = fn(&mut Scene, IntentId);
    let ends: [End; 2] = [
        |scene, _| scene.node.pass(REJECTION_KEPT_MS),
        |scene, intent| {
            let redact = Redact { intent, reason: "asked".into(), salt: Salt([9; 32]) };
            scene.node.send(Some(ADMIN), Command::Redact(redact));
        },
    ];
    for end in ends {
        let mut scene = Scene::new("1");
        scene.raise_level();
        let intent = scene.held();
        scene.node.revise(scene.people[0], intent, &records(3));
        let intents = vec![scene.selected(intent)];
        let many = DecideMany {
            approves: false,
            intents,
            reason: None,
            on_behalf_of: None,
            same: vec![],
            channel: None,
            requests_changes: None,
        };
        assert_eq!(scene.send(1, Command::DecideMany(many.into())), "done");
        scene.standing_like(&records(9));
        let phases = [2, 3, 4].map(|size| word(&scene.submit(&records(size))));
        assert_eq!(
            (scene.remembered(), phases),
            (2, ["held", "held", "allowed"].map(String::from))
        );
        end(&mut scene, intent);
        assert_eq!(scene.remembered(), 0);
    }
}

#[test]
fn a_total_is_exact_within_one_entry_and_needs_the_check_of_the_node() {
    golden_log();
}

/// Bounds and rejections, for the golden bytes.
pub(crate) fn golden_log() -> Node {
    let mut scene = Scene::new("1");
    scene.raise_level();
    let like = accepted(&scene.submit(&delete("tmp")));
    let (standing, mut create) = scene.new_standing(like, 9, None);
    if let Command::ChangeStanding(change) = &mut create
        && let ChangeStanding::Create(new) = change.as_mut()
    {
        let total = Some(StandingTotal { sum: "count".into(), max: Quantity::from_whole(5) });
        new.bounds = Some(StandingBounds { condition: Some("true".into()), total });
    }
    assert_eq!(scene.send(0, create), "done");
    assert!(matches!(scene.submit(&delete("tmp")), Reply::FactsNeeded { .. }));
    let entry = [Some(3), None, Some(3), Some(2)].map(|amount| {
        let mut command = scene.submission(&delete("tmp"));
        if let Command::Submit(submit) = &mut command {
            let amount = amount.map(Quantity::from_whole);
            submit.facts.bounds = Some(vec![BoundsCheck { standing, amount }]);
            submit.facts.by_value = Some(Digest([7; 32]));
        }
        scene.node.envelope(Some(scene.agent), command)
    });
    let phases: Vec<_> = scene.node.commit(&entry).iter().map(word).collect();
    assert_eq!(phases, ["allowed", "held", "held", "allowed"]);
    scene.node.reject(scene.people[1], like);
    scene.node
}
