//! Tests of `field_checks`.

use types::Outcome::{Allow, Block, Hold};

use crate::common::{Ask, compiled, gate, named, problems, refused, says, says_of_counts, verdict};

const NOT_JSON: &str = "the payload is not JSON, so its fields cannot be checked";

#[test]
#[rustfmt::skip]
fn a_check_that_cannot_be_made_is_refused() {
    refused(&[
        ("field_checks: [{path: a, min: 5, max: 1}]\n",
         "1:16: `min` 5 is more than `max` 1: nothing passes"),
        ("field_checks:\n- path: a\n  pattern: '(x'\n",
         "3:12: not a regular expression: unclosed group"),
        ("field_checks: [{path: a, pattern: '(?=x)y'}]\n",
         "1:35: not a regular expression: look-around, including look-ahead and look-behind, \
          is not supported"),
        ("field_checks: amount\n", "1:15: `field_checks` needs a list of checks"),
        ("field_checks: []\n", "1:15: `field_checks` has no checks"),
        ("field_checks: [{max: 1}]\n", "1:16: `path` is missing"),
        ("field_checks: [{path: a, max: b}]\n", "1:31: expected a number, found text"),
        ("field_checks: [{path: a, max_length: -1}]\n",
         "1:38: expected a whole number from 0, found -1"),
        ("field_checks: [{path: a, requierd: true}]\n",
         "1:26: unknown key `requierd` (did you mean `required`?)"),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_gate_blocks_what_is_out_of_bounds_or_cannot_be_measured() {
    let fields = gate("field_checks: [{path: amount, required: true, max: 100, min: 0.5}, \
                       {path: to, pattern: '^[a-z]+$', max_length: 5}]");
    says(&fields, &[
        ("{\"amount\":100,\"to\":\"ab\"}", Allow, ""),
        ("{\"amount\":\"\"}", Block, "Field 'amount' is required but missing/empty"),
        ("{\"to\":\"ab\"}", Block, "Field 'amount' is required but missing/empty"),
        ("{\"amount\":100.01}", Block, "Field 'amount' value 100.01 exceeds max 100"),
        ("{\"amount\":\"1e9\"}", Block, "Field 'amount' value 1e9 exceeds max 100"),
        ("{\"amount\":0.5}", Allow, ""),
        ("{\"amount\":0.4}", Block, "Field 'amount' value 0.4 is below min 0.5"),
        ("{\"amount\":[5,\"x\"]}", Block, "Field 'amount' is not a number"),
        ("{\"amount\":5,\"to\":\"abcde\"}", Allow, ""),
        ("{\"amount\":5,\"to\":\"abcdef\"}", Block, "Field 'to' length 6 exceeds max 5"),
        ("{\"amount\":5,\"to\":{}}", Block, "Field 'to' has no length"),
        ("{\"amount\":5,\"to\":\"A\"}", Block, "Field 'to' format invalid"),
        ("{\"amount\":5,\"to\":7}", Block, "Field 'to' format invalid"),
        ("{\"amount\":5,\"to\":null}", Allow, ""),
        ("plain", Hold, NOT_JSON),
        ("", Hold, NOT_JSON),
    ]);
}

/// As existing clients know it: bounds are for numbers, patterns for strings.
#[test]
#[rustfmt::skip]
fn a_named_policy_leaves_other_types_alone() {
    let within = "Record count 1 is within auto-approve threshold (1)";
    let both = named("field_checks: [{path: a, max: 1, pattern: b}]\nauto_approve_under: 1");
    says_of_counts(&both, &[
        ("{\"a\":\"9b\"}", Some(1), Allow, within),
        ("{\"a\":\"9\"}", Some(1), Block, "Field 'a' format invalid"),
        ("{\"a\":[true]}", Some(1), Allow, within),
        ("{\"a\":[1,9]}", Some(1), Block, "Field 'a' value 9 exceeds max 1"),
        ("{\"a\":[\"b\",\"c\"]}", Some(1), Block, "Field 'a' format invalid"),
    ]);
    let max = named("field_checks: [{path: a, max: 1}]\nauto_approve_under: 1");
    says_of_counts(&max, &[
        ("{\"a\":1}", Some(1), Allow, within),
        ("{\"a\":9}", Some(1), Block, "Field 'a' value 9 exceeds max 1"),
        ("plain", Some(1), Hold, NOT_JSON),
    ]);
    let length = named("field_checks: [{path: a, max_length: 2}]\nauto_approve_under: 1");
    says_of_counts(&length, &[
        ("{\"a\":[\"x\",\"y\"],\"b\":0}", Some(1), Allow, within),
        ("{\"a\":[1,2,3]}", Some(1), Block, "Field 'a' length 3 exceeds max 2"),
        ("{\"a\":123}", Some(1), Allow, within),
        ("{\"a\":{}}", Some(1), Allow, within),
    ]);
}

#[test]
#[rustfmt::skip]
fn every_spelling_checks_each_item_of_a_list() {
    for path in ["to", "to.*", "to[*]"] {
        let own = gate(&format!("field_checks: [{{path: '{path}', pattern: '^[^@]+@shop$'}}]"));
        let invalid = format!("Field '{path}' format invalid");
        says(&own, &[
            (r#"{"to":["ann@shop","bob@shop"],"subject":"Hello"}"#, Allow, ""),
            (r#"{"to":["ann@shop","eve@else"],"subject":"Hello"}"#, Block, &invalid),
            (r#"{"to":[["ann@shop"],["eve@else"]]}"#, Block, &invalid),
            (r#"{"to":"ann@shop"}"#, Allow, ""),
            (r#"{"to":"eve@else"}"#, Block, &invalid),
            (r#"{"to":"eve@else.example, ann@shop"}"#, Block, &invalid),
            (r#"{"to":[{"email":"eve@else"}]}"#, Block, &invalid),
            (r#"{"to":[]}"#, Allow, ""),
            (r#"{"mails":[{"to":["ann@shop"]},{"to":["eve@else"]}]}"#, Block, &invalid),
        ]);
    }
}

#[test]
#[rustfmt::skip]
fn a_path_selects_items_and_their_fields() {
    let cases = [
        ("items[*].n", r#"{"items":[{"n":1},{"n":2}]}"#, Allow),
        ("items[*].n", r#"{"items":[{"n":1},{"n":9}]}"#, Block),
        ("items.*.n", r#"{"items":[{"n":1},{"N":9}]}"#, Block),
        ("items.*.n", r#"{"items":[{"n":1},{"m":1}]}"#, Block),
        ("items.*.n", r#"{"items":[]}"#, Block),
        ("items.*.n", r#"{"items":{"n":1,"note":"x"}}"#, Allow),
        ("items.*.n", r#"{"items":{"n":9}}"#, Block),
        ("items.*.n", r#"{"items":{"a":{"n":1},"b":{"n":2}}}"#, Allow),
        ("items.*.n", r#"{"items":{"n":{"value":1},"b":{"n":9}}}"#, Block),
        ("items.*.n", r#"{"arguments":"{\"items\":[{\"n\":1}]}"}"#, Allow),
        ("items.*.n", r#"{"arguments":"{\"items\":[{\"n\":9}]}"}"#, Block),
        ("a.b[*].c.d[*]", r#"{"a":{"b":[{"c":{"d":[1]}},{"c":{"d":[2,3]}}]}}"#, Allow),
        ("a.b[*].c.d[*]", r#"{"a":{"b":[{"c":{"d":[1]}},{"c":{"d":[2,9]}}]}}"#, Block),
        ("n[0]", r#"{"n":[1,9]}"#, Allow),
        ("n[1]", r#"{"n":[1,9]}"#, Block),
        ("n[2]", r#"{"n":[1,1]}"#, Block),
        ("rows.*.1", r#"{"rows":[[1,1],[1,9]]}"#, Block),
        ("[*].n", r#"[{"n":1},{"n":2}]"#, Allow),
        ("*.n", r#"[{"n":1},{"n":9}]"#, Block),
        (r#"["Price [EUR]"]"#, r#"{"Price [EUR]":1}"#, Allow),
        (r#"["/a/0"]"#, r#"{"/a/0":1}"#, Allow),
        ("Price/Unit", r#"{"Price/Unit":1}"#, Allow),
        ("$set.n", r#"{"$set":{"n":1}}"#, Allow),
    ];
    for (path, payload, outcome) in cases {
        let engine = gate(&format!("field_checks: [{{path: '{path}', required: true, max: 5}}]"));
        let judgement = Ask::under(&engine).json(payload).judged(&engine);
        assert_eq!(judgement.outcome, outcome, "{path} {payload} {:?}", verdict(&judgement));
    }
}

#[test]
fn a_dot_path_continues_into_every_item_of_a_list() {
    let cases = [
        ("items.qty", r#"{"items":[{"qty":1},{"qty":5}]}"#, Allow),
        ("items.qty", r#"{"items":[{"qty":1},{"qty":6}]}"#, Block),
        ("items.qty", r#"{"args":{"Items":[[{"QTY":6}]]}}"#, Block),
        ("items.qty", r#"{"items":[{"qty":1},{"id":2}],"stock":[{"qty":6}]}"#, Allow),
        ("items.0.qty", r#"{"items":[{"qty":1},{"qty":6}]}"#, Allow),
        ("a.b.c.d", r#"{"a":{"b":[{"c":{"d":1}},{"c":[{"d":6}]}]}}"#, Block),
        ("a.*.b.c", r#"{"a":[{"b":[{"c":6}]}]}"#, Block),
        ("items.qty, required: true", r#"{"items":[{"qty":1},{"qty":5}]}"#, Allow),
        ("items.qty, required: true", r#"{"items":[{"qty":1},{"id":2}]}"#, Block),
    ];
    for (check, payload, outcome) in cases {
        let engine = gate(&format!("field_checks: [{{path: {check}, max: 5}}]"));
        let judgement = Ask::under(&engine).json(payload).judged(&engine);
        assert_eq!(judgement.outcome, outcome, "{check} {payload}");
    }
}

#[test]
#[rustfmt::skip]
fn a_list_has_a_length_and_so_have_its_items() {
    let lengths = gate("field_checks: [{path: to, max_length: 2}, \
                        {path: 'to[*]', max_length: 3, message: Use short names}]");
    says(&lengths, &[
        (r#"{"to":["ann","bob"]}"#, Allow, ""),
        (r#"{"to":["a","b","c"]}"#, Block, "Field 'to' length 3 exceeds max 2"),
        (r#"{"to":["anna"]}"#, Block, "Use short names"),
    ]);
}

#[test]
fn path_syntax_that_is_not_understood_is_refused() {
    let paths = [
        "$..x",
        "$.x",
        "$",
        "$[0]",
        "to[?()]",
        "to[",
        "to]",
        "to[]",
        "**",
        "a*",
        "a.*b",
        "to[-1]",
        "to[0:2]",
        "to[+1]",
        "to[0]x",
        "to.[0]",
        "to[*].",
        "a..b",
        ".a",
        "a[b c]",
        "a[\"\"]",
        "/to",
        "#/to",
        "items/0/q",
        "to/0",
        "to/-",
        "items/*/q",
    ];
    for path in paths {
        let found = problems("p.yaml", &format!("field_checks: [{{path: '{path}', max: 1}}]"));
        let is_placed = |line: &String| line.starts_with("p.yaml:1:23: ") && line.contains("path");
        assert!(found.len() == 1 && found.iter().all(is_placed), "{path}: {found:?}");
    }
}

#[test]
fn a_separator_of_another_syntax_is_pointed_out_unless_it_is_quoted() {
    let cases =
        [("a/b", 1), ("a->b", 1), ("to,cc", 1), ("{{to}}", 1), (r#"a["b/c"]"#, 0), ("a b.c-d", 0)];
    for (path, expected) in cases {
        let document = format!("field_checks: [{{path: '{path}', max: 1}}]");
        assert_eq!(compiled(&[("p.yaml", &document)]).warnings.len(), expected, "{path}");
    }
}

#[test]
fn a_stored_path_that_is_not_understood_holds() {
    let document = "gates: [{name: g, resource: '*', policies: [field_checks: [{path: abc}]]}]";
    let mut bytes = minicbor::to_vec(compiled(&[("g.yaml", document)]).set).unwrap();
    while let Some(at) = bytes.windows(3).position(|some| some == b"abc") {
        bytes[at + 2] = b'[';
    }
    let engine = crate::Engine::new(std::sync::Arc::new(minicbor::decode(&bytes).unwrap()), 1);
    let why = "the policy's path `ab[` is not understood, so its fields cannot be checked";
    says(&engine, &[(r#"{"ab":1}"#, Hold, why)]);
}

#[test]
#[rustfmt::skip]
fn an_amount_that_a_bound_may_not_fit_holds() {
    let unclear = |text: &str| format!("Field 'amount' value {text} is not clearly a number");
    let mixed = "Field 'amount' has amounts in different currencies";
    says(&gate("field_checks: [{path: amount, min: 1, max: 500}]"), &[
        (r#"{"amount":"$5M"}"#, Hold, &unclear("$5M")),
        (r#"{"amount":"5.000 €"}"#, Hold, &unclear("5.000 €")),
        (r#"{"amount":5.000}"#, Allow, ""),
        (r#"[{"amount":"5k"},{"amount":501}]"#, Block, "Field 'amount' value 501 exceeds max 500"),
        (r#"{"amount":1,"refund":{"amount":5000}}"#, Hold,
         "Field 'amount' value 5000 exceeds max 500 in a nested object"),
        (r#"{"amount":1,"discount":{"amount":0}}"#, Allow, ""),
        (r#"[{"amount":"€5"},{"amount":5,"currency":"EUR"}]"#, Allow, ""),
        (r#"[{"amount":"€5"},{"amount":5,"currency":"USD"}]"#, Hold, mixed),
        (r#"{"amount":["€5","£5"]}"#, Hold, mixed),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_pattern_with_many_repetitions_checks_ascii_and_holds_other_text() {
    says(&gate(r"field_checks: [{path: to, pattern: '^[\w.]{1,64}@[\w.]{1,255}$'}]"), &[
        (r#"{"to":"ann.lee@shop.example"}"#, Allow, ""),
        (r#"{"to":"ann lee@shop.example"}"#, Block, "Field 'to' format invalid"),
        (r#"{"to":"zoë@shop.example"}"#, Hold,
         "Field 'to' is not ASCII, which its long pattern requires"),
    ]);
    let short = gate(r"field_checks: [{path: to, pattern: '^\w+$'}]");
    says(&short, &[(r#"{"to":"zoë"}"#, Allow, "")]);
    let found = problems("p.yaml", r"field_checks: [{path: a, pattern: '(\w{999}){999}'}]");
    assert!(found[0].contains("size limit"), "{found:?}");
}
