//! Dedup keys across builds: an open window is found whichever build opened it, and no record
//! counts as two.

use policy::{Finding, KeyFact, OpenWindow};
use policy_compiler::Engine;
use types::Outcome::{Allow, Duplicate, Hold};
use types::{Digest, IntentId};

use crate::common::{Ask, MapWorld, engine, gate, verdict, warnings};

const ONE: &str = "idempotency_key: {window_seconds: 5, key: k}";
const EACH: &str = "idempotency_key: {window_seconds: 5, key: k, per_record: true}";

fn keys(engine: &Engine, payload: &str) -> Vec<KeyFact> {
    match Ask::to("r").json(payload).finding(engine) {
        Finding::Keys(keys, None) => keys,
        other => panic!("{payload}: {other:?}"),
    }
}

/// Fingerprints as the first builds made them; windows of up to 90 days depend on them.
#[test]
#[rustfmt::skip]
fn values_that_have_one_spelling_keep_their_fingerprint() {
    let engine = gate(ONE);
    let golden = [
        ("42",
         "54fcc0ca243346d68fd3cd7e9a2aed01ef729b3b49174d8408301f8e2fe75837"),
        ("42.0",
         "54fcc0ca243346d68fd3cd7e9a2aed01ef729b3b49174d8408301f8e2fe75837"),
        ("77.5",
         "9ef803559902cb720b9e57715f1f03a57ba7b881d8062272950fa1ed333cefc3"),
        ("0.1",
         "d119d688f40d83e65e7b6be697eb9f79b0801d15c18f6142cadad445720fa22f"),
        ("-7",
         "0c72040f65f72109b353b2c53a1b4c1cfc510eccc8210fdd4bddd76578e6669b"),
        ("0",
         "137d641892681efa7f9a5421984577121d7ba7fedaa04c5bb36375e85ccec6ba"),
        ("1e+70",
         "e26b955ea7b5f777ae4fca4cd9a0f8e071a63c1548cb5a37010a1a71c84bba25"),
        ("123456789012345678901234567890123456789012345678901234567890123456789012345",
         "d6cf7b35b8eb29c8bb5cd26fd39e43eb43345f07f20b50b54393949f611f09c3"),
        ("true",
         "1d1ef60d0a9687f243570e8ca712445b859538e195ff7a31178a2502c8dde1ea"),
        (r#""lead-20931""#,
         "ad2533e471e1e31dc9bbf10ffcb37ed3c4b2cd997a9a4b57637808214e682f8d"),
        (r#""a b""#,
         "0b2a1d1949f33faca63f6204976257066226a00a96f52e426dd66bab25df9c10"),
        (r#""042""#,
         "8d3b63724fca40785c63b80ab42c443e386ea3bc856bb82bced6293c19fe64c1"),
        (r#""L1""#,
         "dd43cfe046eb357c6738cc90d9729837721ea52e14c7180d8ca6fb3fba9b4fe6"),
        (r#""José""#,
         "242870de1265f8f082ce622c732e6d2c1009b7d5a6d9ed6d7f9239c3e37e7fd6"),
        (r#""0031N00001abcDE""#,
         "694ee42dcfce0750ed5604c3446334edd82b3431fc6b6a7bad962516e2febc12"),
        (r#""123456789012345678""#,
         "64e12b42a8b2ab8c7c1f93194c2811857888f2eea74b5b815fe53c4f77a04bd2"),
        (r#""+14085551234""#,
         "13ae1fb81cb0efe0d422d27a46a599f325b078f63fbb5f77c795792bd3519d92"),
        (r#""ann@x.example""#,
         "239a7682c810fbd7f3b8902501d12d2558d7dfa22a88ab30b2c5dcf44017f0ff"),
        (r#"[42,"a"]"#,
         "1a1586779d841ffd5d14d228a250d965b81c0517a87370d31f8e60b2d4952142"),
        (r#"{"b":1.5,"a":null}"#,
         "ffea668792e2c832a8a89ca70830cd28009b1d325c4a8bb9d9b42003f94658ca"),
        (r#""田中""#,
         "3f38672f6904787c91ff5d8b171ba6a512d14305d51b56604e8abe8055ce93e3"),
    ];
    for (value, fingerprint) in golden {
        let found = keys(&engine, &format!("{{\"k\":{value}}}"));
        assert_eq!(found.len(), 1, "{value}");
        assert_eq!(types::hex(&found[0].fingerprint.0), fingerprint, "{value}");
    }
}

/// A value in another spelling than its form, and the fingerprint that it had before there were
/// forms: a node that knows none looks there.
#[test]
#[rustfmt::skip]
fn another_spelling_has_the_former_fingerprint_too() {
    let engine = gate(ONE);
    let spellings = [
        ("77.50", "77.5",
         "52b92b10d051ee1226ac3ed916ab266d5e2af3fb4a33e06286aae48d03da6c0f"),
        (r#""5.0""#, "5",
         "326d165694cd438f51f80331c3757ff13adc920603b8858e6282ccc3140e9842"),
        (r#""Ann@X.example""#, r#""ann@x.example""#,
         "4f3469b5ff1450b0fc81467710aecfa0b313d86c0d155877fde2bcff961c81ff"),
        (r#""bob ""#, r#""bob""#,
         "ea8dfcf85468b5875159e5e31a3f23fd3b734fffe51d940dae338973d8b0bb9c"),
        (r#""+1 (408) 555-1234""#, r#""+14085551234""#,
         "007d0e6d8ff650822ae621f80c9f0ca03a840bd8aa0f933383246fab56ef3a1e"),
        (r#""Jose\u0301""#, r#""José""#,
         "db4f2e134e49557cbdc6d9ebb11e06a71282c0568cdcd6da8b1da45f2d84ad50"),
        (r#""0031N00001abcDEQAY""#, r#""0031N00001abcDE""#,
         "544e952ddf08ef7c3aa207e74445a0a0817ee0293c9e7b11f3cb34ea8fc3c0f8"),
        ("[5.0]", "[5]",
         "74dc38a5cdc4ea37d355875f21afb2f9147b147f8f9f1d5dd0050f121c022150"),
    ];
    for (value, form, former) in spellings {
        let found = keys(&engine, &format!("{{\"k\":{value}}}"));
        let form = keys(&engine, &format!("{{\"k\":{form}}}"));
        assert_eq!((found.len(), form.len()), (2, 1), "{value}");
        assert_eq!(found[0].fingerprint, form[0].fingerprint, "{value}");
        assert_eq!(types::hex(&found[1].fingerprint.0), former, "{value}");
    }
}

fn taken(fingerprint: Digest) -> MapWorld {
    let mut world = MapWorld::default();
    world.windows.insert(fingerprint, OpenWindow { first: IntentId(9), ends_at: None });
    world
}

/// Payload, metadata, and the window that the first release opened for them: it opened no texts,
/// looked below no wrappers, and took the longest list for the records.
#[test]
#[rustfmt::skip]
fn windows_of_the_first_release_bind_however_a_payload_is_read_now() {
    let (whole, each) = (gate(ONE), gate(EACH));
    let golden = [
        (&whole, r#"{"k":"a@x.example, b@x.example"}"#, r#"{}"#,
         "5ac22f88d882c3025dc3d410a50a7e3d388201eec6fd6aff60fac767976af92c"),
        (&whole, r#"{"k":"{\"b\": 1, \"a\": 2}"}"#, r#"{}"#,
         "13f763ca16af80655b93c2cc0c750ea5cbf2ccdbfb714a0bcd194976529dbedb"),
        (&whole, r#"{"k":"aGVsbG8sIGRlYXIgd29ybGQ="}"#, r#"{}"#,
         "bee1aafbb5b4198dab828fca8b0543461f497170461d8cc9f14ded09ebb9ee95"),
        (&whole, r#"{"k":{"to":"c1,c2"}}"#, r#"{}"#,
         "d36400eaadf9914a7afef875df12b0e86eb66a0da8a1bd502cb50607834b3ae5"),
        (&whole, r#"{"k":[["id","n"],["c1",1]]}"#, r#"{}"#,
         "d164c412470beeb706a19da14294091be1b57279ed4f02645a901a463d68dd20"),
        (&whole, r#"{"arguments":{"k":1}}"#, r#"{"k":2}"#,
         "b8ec852b6f1073dc7523d1b1a76b5f952ecfab062383ed001de886217f09b8e3"),
        (&each, r#"[{"k":"c1,c2"}]"#, "{}",
         "32126f992e2df4e2b052da3c5550863ab581be207b0f9baf787fb4db8a69cf0b"),
        (&each, r#"{"id":"o1","k":1,"lines":[{"k":2,"qty":1}]}"#, "{}",
         "b8ec852b6f1073dc7523d1b1a76b5f952ecfab062383ed001de886217f09b8e3"),
        (&each, r#"{"id":"o1","note":"x","lines":[{"k":2,"qty":1}]}"#, "{}",
         "b8ec852b6f1073dc7523d1b1a76b5f952ecfab062383ed001de886217f09b8e3"),
        (&each, r#"[{"k":3,"contacts":[{"k":4}]}]"#, "{}",
         "1dd339b70dbfe4f12b855dccb541b9725b3eb1db82e20ed959492ce15a7a0317"),
        (&each, r#"{"k":5,"to":["a@x.example","b@x.example"]}"#, "{}",
         "f593849aa25e8c562caede9e4e123c09d7505556151e0d8b5c8c0a343e48dea2"),
    ];
    for (engine, payload, metadata, former) in golden {
        for ask in [Ask::to("r").json(payload), Ask::to("r").text(payload)] {
            let ask = ask.metadata(metadata);
            let Finding::Keys(keys, _) = ask.finding(engine) else { panic!("{payload}") };
            let key = keys.iter().find(|key| types::hex(&key.fingerprint.0) == former);
            let world = taken(key.unwrap_or_else(|| panic!("{payload}: {keys:?}")).fingerprint);
            assert_eq!(ask.judged_in(engine, &world).outcome, Duplicate, "{payload}");
            assert_eq!(ask.judged(engine).outcome, Allow, "{payload}");
        }
    }
}

#[test]
fn texts_that_hold_the_same_data_are_different_keys() {
    let text = |who: &str| format!(r#""For {who}:\n```json\n{{\"code\": 7}}\n```""#);
    let places = [
        (ONE, r#"{"k":TEXT}"#),
        (ONE, r#"{"k":{"body":TEXT}}"#),
        (ONE, r#"{"arguments":{"k":TEXT}}"#),
        (EACH, r#"[{"k":TEXT}]"#),
    ];
    for (rule, payload) in places {
        let of = |who| keys(&gate(rule), &payload.replace("TEXT", &text(who)));
        let (ann, bob) = (of("Ann"), of("Bob"));
        let is_shared = |key: &KeyFact| bob.iter().any(|its| its.fingerprint == key.fingerprint);
        assert!(!ann.iter().any(is_shared), "{payload}");
    }
}

#[test]
fn the_key_of_a_record_is_among_its_fields() {
    let engine = gate(EACH);
    let plain = keys(&engine, r#"[{"k":"a"}]"#)[0].fingerprint;
    for payload in [
        r#"{"inputs":[{"id":"1","properties":{"k":"a"}}]}"#,
        r#"{"records":[{"id":"1","set":{"k":"a"}}]}"#,
        r#"{"id":[1,2],"k":["a","b"]}"#,
    ] {
        assert_eq!(keys(&engine, payload)[0].fingerprint, plain, "{payload}");
    }
}

#[test]
fn a_window_is_found_by_either_fingerprint() {
    let engine = gate(ONE);
    let ask = Ask::to("r").json(r#"{"k":"Ann@x.example"}"#);
    for key in keys(&engine, r#"{"k":"Ann@x.example"}"#) {
        let judgement = ask.judged_in(&engine, &taken(key.fingerprint));
        let message = format!(
            "Duplicate intent: k Ann@x.example was already used by {} inside 5 seconds",
            IntentId(9)
        );
        assert_eq!(verdict(&judgement), (Duplicate, message.as_str()));
        assert_eq!(judgement.reasons[0].hits.len(), 1);
    }
    assert_eq!(ask.judged(&engine).windows.len(), 2);
}

#[test]
fn records_are_counted_and_repeated_by_their_forms() {
    let engine = gate(EACH);
    let judged = |payload: &str| Ask::to("r").json(payload).judged(&engine);
    let apart = judged(r#"[{"k":"Ann@x.example"},{"k":"BOB@x.example"},{"k":5},{"k":"6.0"}]"#);
    assert_eq!((apart.outcome, apart.windows.len()), (Allow, 7));
    for twice in [
        r#"[{"k":"Ann@x.example"},{"k":"ann@x.example"}]"#,
        r#"[{"k":"ann@x.example"},{"k":"Ann@x.example"}]"#,
        r#"[{"k":"Ann@x.example"},{"k":"Ann@x.example"}]"#,
        r#"[{"k":"ANN@x.example"},{"k":"Ann@x.example"}]"#,
    ] {
        let judgement = judged(twice);
        assert_eq!(judgement.outcome, Hold, "{twice}");
        let hits: Vec<_> = judgement.reasons[0].hits.iter().map(|hit| hit.path.as_str()).collect();
        assert_eq!(hits, ["$[1]"], "{twice}");
    }
}

#[test]
fn a_rule_asks_for_more() {
    let rule = |more: &str| gate(&format!("idempotency_key: {{window_seconds: 5, key: k{more}}}"));
    let same = |engine: &Engine| {
        let [one, other] = [r#"{"k":"Ann Lee"}"#, r#"{"k":"ANN  LEE"}"#];
        keys(engine, one)[0].fingerprint == keys(engine, other)[0].fingerprint
    };
    assert!(!same(&rule("")) && !same(&rule(", normalize: [case]")));
    assert!(same(&rule(", normalize: [case, trim]")));
    // Next to the rule, as some documents have options.
    let sibling = "gates:\n- name: g\n  resource: '*'\n  policies:\n  - idempotency_key:\n    \
                  window_seconds: 5\n    key: k\n    normalize: [trim, case]\n";
    assert!(same(&engine(&[("g.yaml", sibling)])));
    assert_eq!(warnings("g.yaml", sibling), [""; 0]);
}
