//! A judgement with retried look-ups can allow an intent, unless a reviewer has voted.

use ledger::forms::audit::LeafBody;
use types::{Digest, Outcome};

use crate::log::{HELD, Step, allowed, approved, bytes, export, held, leaves, made};
use crate::{NODE, run};

#[test]
fn only_a_retry_that_allows_can_replace_the_approvals() {
    let cases = [
        (Some(true), Outcome::Allow, false, true),
        (Some(true), Outcome::Hold, false, false),
        (Some(true), Outcome::Allow, true, false),
        (None, Outcome::Allow, false, false),
    ];
    for (is_retry, outcome, has_vote, is_valid) in cases {
        let body = LeafBody::PolicyChanged {
            policy_version: 1,
            rules_digest: Digest([1; 32]),
            outcome,
            approval_digest: Digest([2; 32]),
            is_retry,
        };
        let mut steps = vec![made(), held(2, 0)];
        steps.extend(has_vote.then(|| approved(2, 1, 5, None)));
        steps.extend([Step { intent: Some(HELD), actor: None, body }, allowed()]);
        let all = bytes(&leaves(&steps));
        let output = run(export(&all, 0, &NODE.sign(&all)), &NODE.keys(), None);
        assert_eq!(output.code == Some(0), is_valid, "{}", output.text);
    }
}
