//! What `--explain` says of an intent that waited for its preview.

use std::fs;
use std::process::Command;

use ledger::forms::audit::{LeafBody, LeafReason, LeafRows};
use ledger::forms::previews::PREVIEW_PENDING;
use tempfile::TempDir;
use types::{Outcome, RuleSource, SourceLocation};

use crate::NODE;
use crate::log::{HELD, Step, bytes, held, leaves, receipt, sound};

#[test]
fn the_judgement_with_the_preview_says_whether_an_intent_was_held() {
    for outcome in [Outcome::Allow, Outcome::Hold] {
        let mut submit = held(1, 0);
        let LeafBody::Submitted { reasons, approval_digest, .. } = &mut submit.body else {
            panic!("not a submit")
        };
        reasons.push(LeafReason {
            source: RuleSource::System,
            rule: PREVIEW_PENDING.into(),
            outcome: Outcome::Hold,
            place: SourceLocation::default(),
        });
        let rows = LeafRows {
            number: 1,
            rows: None,
            counts: Some(ledger::forms::previews::DiffCounts::default()),
            fault: None,
            outcome: Some(outcome),
            approval_digest: Some(*approval_digest),
        };
        let read = Step { intent: Some(HELD), actor: None, body: LeafBody::RowsRead(rows.into()) };
        let all = bytes(&leaves(&[sound().remove(0), submit, read]));
        let home = TempDir::new().unwrap();
        fs::write(home.path().join("receipt"), receipt(&all, &[1, 2], &NODE.sign(&all))).unwrap();
        fs::write(home.path().join("keys"), NODE.keys()).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_qgate-verify"));
        command.current_dir(&home).args(["receipt", "--keys", "keys", "--explain"]);
        let story = String::from_utf8(command.output().unwrap().stdout).unwrap();
        assert!(story.contains("needed a preview") && !story.contains("objected"), "{story}");
        assert_eq!(story.contains("held it"), outcome == Outcome::Hold, "{story}");
    }
}
