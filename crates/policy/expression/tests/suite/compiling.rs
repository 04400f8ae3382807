//! What the compiler refuses, where, and in which words.

use expression::Program;

use crate::check;

#[test]
#[rustfmt::skip]
fn syntax_errors_are_one_line() {
    check(&[
        (" // nothing", "1:1: the expression is empty"),
        ("record.amount >", "1:16: the expression ends too early"),
        ("record.a = 1", "1:10: unexpected `=`; compare with `==`"),
        ("true and false", "1:6: unexpected `and`; write `&&`"),
        ("true & false", "1:6: unexpected single `&`, expected `&&`"),
        ("true &&\n 'é' 250", "2:6: unexpected `250`"),
        ("record.é", "1:8: unexpected character `é`"),
        ("record.5", "1:7: unexpected `.5`"),
        ("size((1)", "1:5: `(` is never closed"),
        ("[1)", "1:3: unexpected `)`"),
        ("[1 2]", "1:4: unexpected `2`; expected `]`"),
        ("'open", "1:1: unterminated string literal"),
        ("if", "1:1: `if` is a reserved word"),
        ("7d", "1:1: a number is followed by a letter; write a duration as `duration(\"7d\")`"),
        (r"'\d'",
         r#"1:1: invalid escape sequence; write a pattern as a raw string, such as `r"\d"`"#),
        ("has(record)", "1:5: `has()` takes a field, as in `has(a.b)`"),
        ("has(has(record.a)) ? 1 : 2", "1:1: `has()` takes a field, as in `has(a.b)`"),
        ("[].all(1, true)",
         "1:8: the first argument must be a name, as in `items.all(item, item > 0)`"),
        ("cel.bind(1, 2, 3)", "1:10: the first argument of `cel.bind` must be a name"),
        ("Order{id: 1}", "1:1: protobuf messages are not supported"),
        ("[?record.?a]", "1:1: optional items are not supported"),
    ]);
}

#[test]
#[rustfmt::skip]
fn unknown_names_come_with_the_nearest_word() {
    check(&[
        ("1 < recrod.amount", "1:5: unknown variable `recrod` (did you mean `record`?)"),
        ("payload",
         "1:1: unknown variable `payload`; declared: `lists`, `lookup`, `now`, `record`"),
        ("[].all(item, itme)", "1:14: unknown variable `itme` (did you mean `item`?)"),
        ("lookup.ordr.id", "1:1: unknown variable `lookup.ordr` (did you mean `lookup.order`?)"),
        ("has(lists.other)", "1:5: unknown variable `lists.other`; declared: `lists.own`"),
        ("lookup['order']", "1:1: `lookup` needs a name after it, as in `lookup.order`"),
        ("has(lookup.order)",
         "1:1: `lookup.order` is always present; write `lookup.order != null`"),
        ("[{'order': 1}].all(lookup, has(lookup.order))", "true"),
        ("type(1) == int", "1:12: there is no type `int`; all numbers have the type `number`"),
        ("'a'.startswith('a')", "1:5: unknown function `startswith` (did you mean `startsWith`?)"),
        ("len('a')", "1:1: unknown function `len` (did you mean `size`?)"),
        ("math.flor(1)", "1:1: unknown function `math.flor` (did you mean `math.floor`?)"),
        ("sum([1])", "1:1: `sum` is a method; write `x.sum(…)`"),
        ("'1'.decimal()", "1:5: `decimal` is not a method; write `decimal(x)`"),
    ]);
    let error = Program::compile("lookup.order", &[]).unwrap_err();
    assert_eq!(error.message, "unknown variable `lookup`; none is declared");
}

#[test]
#[rustfmt::skip]
fn arguments_are_checked() {
    check(&[
        ("size(1, 2)", "1:1: `size` takes 1 argument, not 2"),
        ("'a'.trim(1)", "1:5: `trim` takes no arguments, not 1"),
        ("[].all(true)", "1:4: `all` takes 2 or 3 arguments, not 1"),
        ("'a'.split()", "1:5: `split` takes 1 or 2 arguments, not 0"),
        ("math.least()", "1:1: `math.least` takes at least 1 argument, not 0"),
        ("1e400", "1:1: `1e400` cannot be represented exactly: it has too many digits"),
        ("timestamp('2026-02-30')",
         "1:11: `'2026-02-30'` is not a timestamp such as 2026-05-01T09:30:00Z or 2026-05-01"),
        ("timestamp('0000-01-01')", "1:11: `'0000-01-01'` is outside the years 1 to 9999"),
        ("duration('1w')", "1:10: `'1w'` is not a duration such as 90s, 1h30m or 7d"),
        ("duration('0.5ns')", "1:10: `'0.5ns'` has a fraction of a nanosecond"),
        ("now.getHours('Europe/Berln')",
         "1:14: unknown time zone `Europe/Berln` (did you mean `Europe/Berlin`?)"),
        ("'a'.matches(record.text)", "1:13: the pattern of `matches` must be a string literal"),
        ("'a'.matches('(')", "1:13: invalid pattern: unclosed group"),
        ("'a'.matches('(a{999}){999}')",
         "1:13: the pattern is too large; use smaller repetition counts"),
    ]);
}
