//! Declared schemas of payloads and look-ups, and the list of declared resources.

use policy::PolicySet;
use policy_compiler::{Engine, schema_fault};
use serde_json::json;
use types::Outcome::{Allow, Block, Hold};
use types::{IntentId, LookupAnswer, LookupResult, PayloadKind, codec};

use crate::common::{Ask, compiled, engine, problems, verdict, warnings};

const GATE: &str = "gates: [{name: g, resource: '*', policies: [block_if_terms: [secret]]}]";
const REFUND: &str = "{type: object, required: [amount], additionalProperties: false, properties: \
    {amount: {type: integer, minimum: 1}, reason: {enum: [late, lost, broken, other]}, \
    lines: {items: {$ref: '#/$defs/line'}}, note: {anyOf: [{type: string}, {type: 'null'}]}}, \
    $defs: {line: {properties: {sku: {pattern: '^S'}}, additionalProperties: false}}}";

fn declaring(schema: &str) -> String {
    format!("resources: {{r: {{schema: {schema}}}}}")
}

fn with_schema(schema: &str) -> Engine {
    engine(&[("g.yaml", GATE), ("r.yaml", &declaring(schema))])
}

/// What the only reason says is wrong, or nothing if the payload fits.
fn misfit(engine: &Engine, payload: &str) -> String {
    let judged = Ask::to("r").json(payload).judged(engine);
    if judged.outcome != Block {
        return String::new();
    }
    let [reason] = &judged.reasons[..] else { panic!("{judged:?}") };
    assert_eq!((&*reason.rule, &*reason.place.file), ("schema", "r.yaml"));
    reason.message.replace("The payload does not fit the schema of `r`: ", "")
}

#[test]
#[rustfmt::skip]
fn a_payload_that_does_not_fit_is_blocked_with_corrections() {
    let cases = [
        (r#"{"amount": 1, "note": null}"#, ""),
        (r#""{\"amount\": 1}""#, ""),
        ("{}", r#"`payload` lacks the required field "amount""#),
        (r#"{"amount": "secret"}"#, r#"`payload.amount` is not of type "integer""#),
        (r#"{"amount": 0, "reason": "?"}"#, "`payload.amount` must be at least 1; \
            `payload.reason` must be one of \"late\", \"lost\", \"broken\", \"other\""),
        (r#"{"amount": 1, "Note": 1}"#, r#"`payload` must not have "Note" (did you mean "note"?)"#),
        (r#"{"amount": 1, "lines": [{}, {"colour": 1}]}"#,
            r#"`payload.lines[1]` must not have "colour" (its fields are "sku")"#),
        (r#"{"amount": 1, "note": 1}"#, "`payload.note` fits no alternative (`payload.note` is not \
            of type \"string\", or `payload.note` is not of type \"null\")"),
        (r#"{"amount": 1e999999}"#, "a number has more digits than the gate reads"),
    ];
    let engine = with_schema(REFUND);
    assert_eq!(cases.map(|(payload, _)| misfit(&engine, payload)), cases.map(|(_, said)| said));
    let mut unread = Ask::to("r");
    assert_eq!(unread.judged(&engine).outcome, Block);
    unread.payload = payloads::Payload::Dense(r#"{"amount": 1}"#.into());
    assert_eq!(unread.judged(&engine).outcome, Block);
}

#[test]
fn numbers_are_compared_exactly() {
    let cases = [
        ("{maximum: 9007199254740992}", "9007199254740992", "9007199254740993"),
        ("{maximum: 100}", "100.0", "100.00000000000000000001"),
        ("{minimum: 0.1}", "0.10", "0.09999999999999999999999"),
        ("{exclusiveMinimum: 0}", "1e-390", "0.0"),
        ("{multipleOf: 0.01}", "19.99", "19.990000000000000000001"),
        ("{multipleOf: 10}", "1e3", "9007199254741001"),
        ("{type: integer}", "1.0", "1.00000000000000000001"),
        ("{uniqueItems: false, exclusiveMaximum: 1}", "[1, 1]", "1"),
        ("{const: 1}", "1.0", "1.00000000000000000001"),
        ("{enum: [0.5, 2]}", "2.0", "0.50000000000000000001"),
        ("{uniqueItems: true}", "[1, 1.00000000000000000001]", "[1, 1.0]"),
    ];
    let wrong = cases.into_iter().filter(|(schema, fitting, other)| {
        let engine = with_schema(schema);
        !misfit(&engine, fitting).is_empty() || misfit(&engine, other).is_empty()
    });
    let wrong: Vec<_> = wrong.collect();
    assert!(wrong.is_empty(), "{wrong:?}");
}

#[test]
fn objects_are_equal_whatever_the_order_of_their_keys() {
    let cases = [
        ("{const: {b: 1, a: 2}}", "OBJECT", true),
        ("{const: {a: 2, b: 1}}", "OBJECT", true),
        ("{const: {a: 1, b: 2}}", "OBJECT", false),
        ("{const: [{c: {b: 1, a: 2}}]}", r#"[{"c": OBJECT}]"#, true),
        ("{const: [1, {b: 1, a: 2}]}", "[OBJECT, 1]", false),
        ("{enum: [none, {b: 1, a: 2}]}", "OBJECT", true),
        ("{items: {$ref: '#/$defs/c'}, $defs: {c: {enum: [{b: 1, a: 2}]}}}", "[OBJECT]", true),
        ("{not: {const: {b: 1, a: 2}}}", "OBJECT", false),
        ("{uniqueItems: true}", r#"[{"a": 2, "b": 1}, OBJECT]"#, false),
    ];
    for (schema, payload, fits) in cases {
        let engine = with_schema(schema);
        for object in [r#"{"a": 2, "b": 1}"#, r#"{"b": 1, "a": 2}"#] {
            let said = misfit(&engine, &payload.replace("OBJECT", object));
            assert_eq!(said.is_empty(), fits, "{schema} with {object}: {said}");
        }
    }
}

#[test]
fn errors_are_listed_only_while_that_is_cheap() {
    let strings = with_schema("{items: {type: string}}");
    let zeros = |count| json!(vec![0; count]).to_string();
    assert!(misfit(&strings, &zeros(7)).ends_with("; 2 more"));
    assert_eq!(misfit(&strings, &zeros(140_000)), r#"`payload[0]` is not of type "string""#);

    // Each level doubles the number of errors.
    let list = "{type: array, items: {$ref: '#'}}";
    let nested = with_schema(&format!("{{anyOf: [{list}, {list}]}}"));
    let deep = |core| format!("{}{core}{}", "[".repeat(60), "]".repeat(60));
    assert_eq!(misfit(&nested, &deep("")), "");
    assert!(misfit(&nested, &deep("0")).starts_with("it is too large to say where"));
}

#[test]
fn unusable_schemas_are_refused_at_their_place() {
    let cases = [
        ("{$ref: other.json}", "1:32: invalid schema: `$ref` must point"),
        ("{$ref: '#/$defs/gone'}", "1:32: invalid schema: `$ref` must point"),
        ("{allOf: [{$ref: '#'}]}", "refers to itself"),
        ("{$dynamicRef: '#a'}", "not supported"),
        ("{$schema: 'urn:example:own'}", "invalid schema"),
        ("{type: text}", "1:32: invalid schema: \"text\" must be one of"),
        ("{pattern: '(?=a)'}", "no look-around"),
    ];
    for (schema, expected) in cases {
        let found = problems("r.yaml", &declaring(schema)).concat();
        assert!(found.contains(expected), "{schema}: {found}");
    }
    let mut doubling = json!({ "$ref": "#/$defs/0", "$defs": { "14": true } });
    for level in 0..14 {
        let next = json!({ "$ref": format!("#/$defs/{}", level + 1) });
        doubling["$defs"][level.to_string()] = json!({ "allOf": [next, next] });
    }
    assert!(schema_fault(&doubling).unwrap().contains("more than 10000 subschemas"));
    let misspelled = warnings("r.yaml", &declaring("{requird: [a], x-own: 1}")).concat();
    assert!(misspelled.contains("did you mean `required`?") && !misspelled.contains("x-own"));
}

#[test]
fn rollbacks_and_the_rows_of_a_preview_are_not_checked() {
    let (engine, mut ask) = (with_schema(REFUND), Ask::to("r").json(r#"{"before": 1}"#));
    ask.proposal.payload_kind = PayloadKind::Json;
    let mut previewed = ask.subject();
    assert!(engine.facts(&previewed).breaks_schema());
    previewed.inputs.submitted = Some(br#"{"amount": 1}"#);
    assert!(!engine.facts(&previewed).breaks_schema());
    ask.proposal.undoes = Some(IntentId(1));
    assert_eq!(ask.judged(&engine).outcome, Allow);
}

#[test]
fn an_answer_that_does_not_fit_is_a_failed_lookup() {
    let policy = "lookups: {order: {destination: shop, id: payload.id, schema: \
                  {type: object, additionalProperties: {type: boolean}}}}\n\
                  gates: [{name: g, resource: r, policies: [block_when: lookup.order == null]}]";
    let engine = engine(&[("g.yaml", policy)]);
    let judged = |result| {
        let mut ask = Ask::to("r").json(r#"{"id": 1}"#);
        let request = ask.facts(&engine).wanted()[0].clone();
        ask.answers.push(LookupAnswer { request, result });
        ask.judged(&engine)
    };
    assert_eq!(judged(LookupResult::Found(r#"{"paid": true}"#.into())).outcome, Allow);
    assert_eq!(judged(LookupResult::NotFound).outcome, Block);
    let wrong = judged(LookupResult::Found(r#"{"private": "private"}"#.into()));
    let (outcome, message) = verdict(&wrong);
    assert_eq!((outcome, wrong.unchecked.len()), (Hold, 1));
    assert!(message.ends_with("its schema: see `#/additionalProperties/type`"), "{message}");
}

#[test]
fn the_narrowest_declaration_applies_and_unclear_names_are_held() {
    let declared = "resources: {crm.*: {schema: false}, crm.notes: {}, pay.out: {}, a.*: {}, \
                    '*.b': {}, '*.c': {schema: false}}";
    let cases = [
        ("crm.notes", Allow, Allow),
        ("crm.deals", Block, Block),
        ("crm.Notes", Block, Block),
        ("Pay_Out", Hold, Hold),
        ("a.x", Allow, Allow),
        ("a.b", Hold, Hold),
        ("a.c", Block, Block),
        ("other", Allow, Hold),
    ];
    let files = [("g.yaml", GATE), ("r.yaml", declared), ("z.yaml", "resources_complete: true")];
    let engines = [engine(&files[..2]), engine(&files)];
    for (resource, if_open, if_complete) in cases {
        let found = engines.each_ref().map(|one| Ask::to(resource).json("{}").judged(one).outcome);
        assert_eq!(found, [if_open, if_complete], "{resource}");
    }
    let twice = ["a.yaml", "b.yaml"].map(|name| crate::common::file(name, "resources: {r: {}}"));
    let problems = policy_compiler::compile(&twice).unwrap_err();
    assert_eq!(problems[0].message, "the declaration of `r` is already defined at a.yaml:1:13");
}

#[test]
fn only_the_own_declaration_changes_the_digest_of_the_rules() {
    let digest = |declared: &str, payload| {
        let engine = engine(&[("g.yaml", GATE), ("r.yaml", declared)]);
        Ask::to("r").json(payload).facts(&engine).rules_digest
    };
    let plain = Ask::to("r").facts(&engine(&[("g.yaml", GATE)])).rules_digest;
    assert_eq!(digest("resources: {other: {}}", "{}"), plain);
    assert_ne!(digest("resources_complete: true", "{}"), plain);
    let object = declaring("{type: object}");
    assert_ne!(digest(&object, "{}"), digest(&declaring("{type: array}"), "{}"));
    assert_eq!(digest(&object, "{}"), digest(&format!("resources_complete: true\n{object}"), "1"));
}

#[test]
fn declarations_have_stable_bytes() {
    let policy = "resources_complete: true\nresources: {r: {schema: false, operation: read, \
                  amount: {value: 1, currency: X, unit: minor, decimals: {X: 2}}, \
                  subjects: {s: {id: 2, compare: numeric}}, attachments: [], dialect: mysql}}";
    let set = compiled(&[("r.yaml", policy)]).set;
    let golden = "8b617200026566616c736584613163275827f5a161580281836173613202\
                  662772656164278081625b5df6656d7973716c";
    assert_eq!(types::hex(&codec::encode(&set.declarations[0])), golden);
    assert_eq!(codec::decode::<PolicySet>(&codec::encode(&set), "policy set").unwrap(), set);

    let mut fault = Ask::to("r").facts(&engine(&[("r.yaml", policy)])).declaration_fault.unwrap();
    fault.message.clear();
    assert_eq!(types::hex(&codec::encode(&fault)), "8300608266722e79616d6c02");
}
