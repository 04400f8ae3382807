//! Generates the tables of metrics in `docs/reference/metrics.md`.
//!
//! `UPDATE_GOLDEN=1 cargo test --lib metrics_reference` rewrites them, and keeps the other text.

use std::fs;

use crate::Metric;
use crate::table::SECTIONS;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference/metrics.md");
const TABLE_HEAD: &str = "\n| metric | type | description |\n|---|---|---|\n";

#[test]
fn the_metrics_reference_is_current() {
    let old = fs::read_to_string(PAGE).unwrap();
    for (heading, _) in SECTIONS {
        assert!(old.contains(&format!("\n## {heading}\n")), "add `## {heading}` to the page");
    }
    let page = old.split("\n## ").map(with_current_table).collect::<Vec<_>>().join("\n## ");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(PAGE, &page).unwrap();
    }
    let is_current = fs::read_to_string(PAGE).is_ok_and(|text| text == page);
    assert!(
        is_current,
        "docs/reference/metrics.md is out of date: run this test with UPDATE_GOLDEN=1"
    );
}

/// Replaces the table of metrics in one section of the page.
fn with_current_table(section: &str) -> String {
    let (before, rest) = section.split_once(TABLE_HEAD).unwrap_or((section, ""));
    let mut text = before.to_owned();
    let heading = section.lines().next().unwrap();
    if let Some((_, metrics)) = SECTIONS.iter().find(|(name, _)| *name == heading) {
        text.push_str(TABLE_HEAD);
        text.extend(metrics.iter().map(row));
    }
    text.extend(rest.split_inclusive('\n').skip_while(|line| line.starts_with('|')));
    text
}

fn row(metric: &Metric) -> String {
    let labels = match metric.labels {
        [] => String::new(),
        names => format!("{{{}}}", names.join(",")),
    };
    format!("| `{}{labels}` | {} | {} |\n", metric.name, metric.kind.name(), metric.meaning())
}
