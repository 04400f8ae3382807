//! Compiled policies and their facts have the same bytes on every node, permanently.
//! `UPDATE_GOLDEN=1` rewrites the file; a change of it is a change of the durable format.

use policy::facts::Finding;
use policy::{Facts, PolicySet};
use policy_compiler::{SourceFile, compile};
use types::{Outcome, codec};

use crate::common::{Ask, MapWorld, engine, fixture, judged};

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

/// No build extracts such facts any more, but old logs have them.
#[test]
fn stored_policies_and_facts_of_level_16_keep_their_bytes_and_judgement() {
    let hex: String = include_str!("../golden/level_16.cbor.hex").split_whitespace().collect();
    let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
    let bytes: Vec<u8> = (0..hex.len()).step_by(2).map(byte).collect();
    let stored: (PolicySet, Facts, Facts) = codec::decode(&bytes, "sample").unwrap();
    assert_eq!(codec::encode(&stored), bytes);

    let (set, facts, misspelled) = stored;
    let engine = engine(&[("p.yaml", LEVEL_16)]);
    assert_eq!(**engine.set(), set);
    let has_former = |finding: &Finding| match finding {
        Finding::Charges(all, _) => !all[0].former_accounts.is_empty(),
        _ => false,
    };
    assert!(facts.findings[0].findings.iter().any(has_former));
    let payload = r#"{"id": "0a0a0a0a-0000-4000-8000-00000000000b"}"#;
    let present = Ask::to("pay").json(payload).facts(&engine);
    assert_eq!(present.findings[0].findings, facts.findings[0].findings);

    assert!(misspelled.findings[0].is_near_match);
    let judgement = judged(&misspelled, &engine, &MapWorld::default());
    assert_eq!(judgement.outcome, Outcome::Hold);
    assert!(judgement.reasons.iter().all(|reason| reason.rule != "facts_mismatch"));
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
