//! Compiled policies and their facts have the same bytes on every node, permanently.
//! `UPDATE_GOLDEN=1` rewrites the file; a change of it is a change of the durable format.

use policy::PolicySet;
use policy::facts::Finding;
use policy_compiler::{SourceFile, compile};
use types::codec;

use crate::common::{Ask, engine, fixture};

const LEVEL_16: &str = "
resources_complete: true
resources:
  pay: {dialect: postgres, harmless_functions: [f]}
  wire: {recipients: payload.to, mime: payload.raw}
expressions: {id: payload.id}
lookups:
  order: {destination: shop, id: expr.id, retry_for: 1m, schema: {type: object}}
gates:
  - name: pay
    resource: [pay, wire]
    visible_to: [finance]
    policies:
      - budgets: [{name: b, max: 1, per: [expr.id], within: 1h}]
      - hold_after: {resource: [pay, wire], same: expr.id, within: 1h}
      - require_approval_if_clears: {except: [note]}
";

#[test]
fn the_compiled_form_has_stable_bytes() {
    let files = ["gate.yaml", "gates.yaml"]
        .map(|name| SourceFile { name: name.into(), bytes: fixture(name) });
    let set = compile(&files).unwrap().set;
    let bytes = codec::encode(&set);
    assert_golden("incident", &bytes);
    assert_eq!(codec::decode::<PolicySet>(&bytes, "policy set").unwrap(), set);
}

#[test]
fn the_policies_and_facts_of_level_16_have_stable_bytes() {
    let engine = engine(&[("p.yaml", LEVEL_16)]).at_level(16);
    let payload = r#"{"id": "0a0a0a0a-0000-4000-8000-00000000000b"}"#;
    let mut facts = Ask::to("pay").json(payload).facts(&engine);
    facts.has_other_meanings = true;
    let has_former = |finding: &Finding| match finding {
        Finding::Charges(all, _) => !all[0].former_accounts.is_empty(),
        _ => false,
    };
    assert!(facts.findings[0].findings.iter().any(has_former));
    let misspelled = Ask::to("Pay").facts(&engine);
    assert!(misspelled.findings[0].is_near_match);
    assert_golden("level_16", &codec::encode(&(engine.set().as_ref(), facts, misspelled)));
}

fn assert_golden(name: &str, bytes: &[u8]) {
    let path = &format!("{}/tests/golden/{name}.cbor.hex", env!("CARGO_MANIFEST_DIR"));
    let hex: Vec<String> = bytes.chunks(40).map(|line| types::hex(line) + "\n").collect();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, hex.concat()).unwrap();
    }
    let golden = std::fs::read_to_string(path).unwrap();
    assert_eq!(hex.concat(), golden);
}
