//! Named lists at their limit.

use types::Outcome::{Allow, Block};

use crate::common::{engine, problems, says};

const GATE: &str = "
gates:
  - name: sanctions
    resource: r
    policies: [block_when: {if: payload.payee in lists.names, message: Listed.}]
";

#[test]
fn a_list_of_100_000_names_is_searched_to_its_end() {
    let names: String = (0..100_000).map(|n| format!("  - Trading Company {n}\n")).collect();
    let engine = engine(&[("p.yaml", &format!("lists:\n  names:\n{names}{GATE}"))]);
    says(
        &engine,
        &[
            (r#"{"payee":"Trading Company 99999"}"#, Block, "Listed."),
            (r#"{"payee":"Trading Company 100000"}"#, Allow, ""),
        ],
    );
}

#[test]
fn list_entries_and_other_nodes_have_separate_limits() {
    let entries = |count: usize| "  - a\n".repeat(count);
    let cases = [
        (entries(100_001), "p.yaml:100003:5: a file can have 100000 entries"),
        (entries(200_000), "a file can have 100000 entries"),
        (format!("  - a\ngates:\n{}", entries(10_000)), "more than 10000 nodes"),
    ];
    for (rest, expected) in cases {
        let found = problems("p.yaml", &format!("lists:\n  names:\n{rest}"));
        assert!(found[0].contains(expected), "{found:?}");
    }
}
