//! Logs that continue the tree of an earlier one, as those of a restored cluster do.

use tlog::{LogKey, LogKeys, Note};

use crate::log::{
    HELD, Node, ORIGIN, Step, bytes, export, leaves, outcome_unknown, receipt, resolved,
    restored_cluster, sound,
};
use crate::run;

const OLD: Node = Node(1, ORIGIN);
const NEW: Node = Node(2, "quorum-gate/c1");
/// Leaves that the copy has: an intent is allowed, and not claimed.
const KEPT: usize = 5;

/// The key list of a verifier who got it from the new cluster.
fn keys() -> String {
    let old = LogKey { key: OLD.verifier(), since: 0, until: Some(KEPT as u64) };
    let new = LogKey { key: NEW.verifier(), since: KEPT as u64, until: None };
    LogKeys::new(vec![old, new]).expect("one after the other").to_string()
}

fn begun() -> Vec<Step> {
    let mut steps = sound();
    steps.truncate(KEPT);
    let lineage = restored_cluster(&steps);
    steps.extend([lineage, outcome_unknown(HELD), resolved(HELD)]);
    steps
}

#[test]
fn a_log_that_went_back_shows_it() {
    let (old, new) = (bytes(&leaves(&sound())), bytes(&leaves(&begun())));
    let whole = export(&new, 0, &NEW.sign(&new));
    let (kept, lost) = (OLD.sign(&old[..KEPT]), OLD.sign(&old[..=KEPT]));
    let cases: [(&str, Option<&Note>, i32, &str); 5] = [
        // file, trusted head, exit code, message
        (&whole, None, 0, "foreign: 0, restored from a copy at leaf 5"),
        (&whole, Some(&kept), 0, "leaves 0 to 7 of quorum-gate/c1"),
        (&whole, Some(&lost), 2, "of the 6 leaves of this head it has at most the first 5"),
        (
            &receipt(&old[..KEPT], &[1, 2], &kept),
            None,
            0,
            "in the log of 5 leaves of quorum-gate/c0",
        ),
        (
            &receipt(&old[..=KEPT], &[1, 2], &lost),
            None,
            2,
            "the log was rolled back: quorum-gate/c1 was restored",
        ),
    ];
    for (file, believed, code, says) in cases {
        let believed = believed.map(Note::to_string);
        let said = run(file, &keys(), believed.as_deref());
        assert_eq!(said.code, Some(code), "{says}: {}", said.text);
        assert!(said.text.contains(says), "{says}: {}", said.text);
    }
}

#[test]
fn a_lineage_that_is_not_true_is_4() {
    let mut other_tree = begun();
    other_tree[KEPT] = restored_cluster(&sound()[..KEPT - 1]);
    let mut never_released = begun();
    never_released.remove(KEPT - 1);
    never_released[KEPT - 1] = restored_cluster(&never_released[..KEPT - 1]);
    for (steps, says) in [
        (other_tree, "leaf 5: it continues another tree than the one before it"),
        (never_released, "in doubt after a restore, but not allowed"),
    ] {
        let all = bytes(&leaves(&steps));
        let said = run(export(&all, 0, &NEW.sign(&all)), &keys(), None);
        assert_eq!(said.code, Some(4), "{says}: {}", said.text);
        assert!(said.text.contains(says), "{says}: {}", said.text);
    }
}
