//! The stored bytes of what a preview says about the values of a statement.

use ledger::forms::previews::{DiffCounts, StatementEffect};
use types::codec::encode;
use types::{OverwrittenField, ValueChanges, hex};

#[test]
fn complete_counts_keep_the_bytes_of_earlier_releases() {
    let counts = DiffCounts { records: 1, ..DiffCounts::default() };
    assert_eq!(hex(&encode(&counts)), "850100000000");
    assert_eq!(hex(&encode(&DiffCounts { is_incomplete: true, ..counts })), "860100000000f5");
}

#[test]
fn overwritten_fields_follow_the_earlier_fields_of_a_statement() {
    let path = vec!["a".to_owned()];
    let changes =
        ValueChanges { cleared: 1, emptied_lists: 2, has_numbers: true, largest_change_percent: 3 };
    let overwritten = Some(vec![
        OverwrittenField { path: path.clone(), changes: Some(changes), may_have_members: false },
        OverwrittenField { path, changes: None, may_have_members: true },
    ]);
    let earlier = hex(&encode(&StatementEffect::default()));
    let fields = earlier.strip_prefix("87").unwrap();
    assert_eq!(
        hex(&encode(&StatementEffect { overwritten, ..StatementEffect::default() })),
        format!("89{fields}f68283816161840102f503f483816161f6f5")
    );
}
