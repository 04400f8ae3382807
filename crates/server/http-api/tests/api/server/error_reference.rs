//! Generates the headings and statuses in `docs/errors/README.md` from the table of error codes.
//!
//! `UPDATE_GOLDEN=1 cargo test --test api error_reference` rewrites the page. It keeps the
//! introduction and the advice under each heading, which are written by hand.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;

use axum::http::StatusCode;
use gate::ErrorCode;

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/errors/README.md");
const STATUS: &str = "HTTP status: ";

#[test]
fn the_reference_is_current() {
    let old = fs::read_to_string(PAGE).unwrap();
    let mut sections = old.split("\n## ");
    let mut page = sections.next().unwrap().to_owned();
    let advice: BTreeMap<&str, &str> = sections.map(name_and_advice).collect();
    for code in ErrorCode::ALL {
        let (name, status) = (code.name(), StatusCode::from_u16(code.status()).unwrap());
        let advice = advice.get(name).unwrap_or(&"");
        writeln!(page, "\n## {name}\n\n{STATUS}`{status}`\n\n{advice}").unwrap();
    }
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(PAGE, &page).unwrap();
    }
    let is_current = fs::read_to_string(PAGE).is_ok_and(|text| text == page);
    assert!(is_current, "docs/errors/README.md is out of date: run this test with UPDATE_GOLDEN=1");
    for name in ErrorCode::ALL.iter().map(|code| code.name()) {
        let has_steps = advice.get(name).is_some_and(|text| text.contains("\n- "));
        assert!(has_steps, "explain {name} in docs/errors/README.md, and list what to do about it");
    }
}

fn name_and_advice(section: &str) -> (&str, &str) {
    let (name, text) = section.split_once('\n').unwrap();
    match text.trim_start().split_once('\n') {
        Some((first, advice)) if first.starts_with(STATUS) => (name, advice.trim()),
        _ => (name, text.trim()),
    }
}
