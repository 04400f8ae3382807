//! Macros with two variables, and named expressions.

use expression::{NAMED_MAX, NamedExpressions};

use crate::check;

#[test]
#[rustfmt::skip]
fn macros_take_a_position_or_key_and_a_value() {
    const NAMES: &str = "1:11: the first two arguments must be different names, as in \
                         `items.all(i, item, item > i)`";
    check(&[
        ("record.tags.all(i, tag, tag == ['b', 'a', 'b'][i])", "true"),
        ("record.fields.exists(k, v, k == 'a' && v == 3)", "true"),
        ("record.fields.exists(k, v, k == 'a' && v == 1)", "false"),
        ("record.tags.existsOne(i, tag, tag == 'b')", "false"),
        ("record.tags.exists_one(i, tag, tag == 'b' && i > 0)", "true"),
        ("[].all(i, v, false) && !{}.exists(k, v, true)", "true"),
        ("[5, 6].exists(i, v, v / i == 6)", "true"),
        ("[5, 6].existsOne(i, v, v / i == 6)", "`v / i` divides by zero"),
        ("[5, 6, 7].transformList(i, v, i != 1, v * 10 + i)", "[50,72]"),
        ("record.fields.transformList(_, v, v)", "[3,1,2]"),
        ("[[1], [2]].transformList(i, v, v.transformList(j, v, v + i + j))", "[[1],[3]]"),
        ("[5, 6].transformMap(i, v, v + 1) == {0: 6, 1: 7}", "true"),
        ("record.fields.transformMap(k, v, v > 1, -v)", r#"{"a":-3,"c":-2}"#),
        ("record.tags.transformMapEntry(i, t, i < 2, {t: i})", r#"{"a":1,"b":0}"#),
        ("[1].transformMapEntry(i, v, record.fields).c", "2"),
        ("[1, 1].transformMapEntry(i, v, {v: i})",
         "`[1, 1].transformMapEntry(i, v, {v: i})` repeats a key"),
        ("[1].transformMapEntry(i, v, v)", "`v` is a number, not a map"),
        ("[].all(i, i, true)", NAMES),
        ("[].all(i, 1, true)", NAMES),
        ("[].transformList(i, v)", "1:4: `transformList` takes 3 or 4 arguments, not 2"),
    ]);
}

fn expanded(named: &NamedExpressions, source: &str) -> String {
    named.expand(source).map_or_else(|error| error.to_string(), |result| result.source)
}

#[test]
#[rustfmt::skip]
fn a_name_means_the_same_wherever_it_is_written_out() {
    let named = NamedExpressions::new([
        ("twice", "expr.sum * 2"), ("sum", "record.a + 1 // gross"), ("order", "lookup.?order"),
        ("any", "[1].exists(x, x > 0)"), ("a", "expr.b"), ("b", "!expr.a"), ("open", "1) + (2"),
    ].into_iter());
    let cases = [
        ("expr.twice", "(record.a + 1) * 2"),
        ("f(expr.sum, -expr . sum)", "f(record.a + 1, -(record.a + 1))"),
        ("has(expr.order.id)", "has(lookup.?order.id)"),
        ("'expr.sum' + x.expr.sum + x.?expr.sum", "'expr.sum' + x.expr.sum + x.?expr.sum"),
        ("l.all(expr, expr.sum) && expr.other", "l.all(expr, expr.sum) && expr.other"),
        ("l.all(x, expr.any)", "l.all(x, [1].exists(x, x > 0))"),
        ("cel.bind(record, expr.sum, record)", "cel.bind(record, record.a + 1, record)"),
        ("1 + expr.b", "1:5: `expr.a` depends on itself (a → b → a)"),
        ("(expr.open)", "1:2: in `expr.open`: unexpected `)`"),
    ];
    for (source, expected) in cases {
        assert_eq!(expanded(&named, source), expected);
    }
    for start in ["l.map(record", "l.map((record)", "l.all(i, record", "cel.bind(record, 1"] {
        let found = expanded(&named, &format!("{start}, [expr.twice])"));
        assert!(found.contains("cannot see the `record`"), "{found}");
    }
}

#[test]
fn names_that_double_each_other_stop_at_the_length_limit() {
    let doubling = |at: usize| (format!("n{}", at - 1), format!("expr.n{at} + expr.n{at}"));
    let sources: Vec<_> = (1..=NAMED_MAX).map(doubling).collect();
    let named = NamedExpressions::new(sources.iter().map(|(name, text)| (&**name, &**text)));
    assert!(expanded(&named, "expr.n0").contains("longer than 4096 bytes"));
}
