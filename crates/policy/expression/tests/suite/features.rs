//! What each operator and function computes.

use expression::{Number, Program, Steps, time_zone, time_zone_names};

use crate::{Inputs, VARIABLES, check};

#[test]
#[rustfmt::skip]
fn numbers_are_exact_decimals() {
    check(&[
        ("0.1 + 0.2 == 0.3", "true"),
        ("[90 / 100, record.amount * 2, 5.0, 1e3, .5, 0x1F, 7u]", "[0.9,121,5,1000,0.5,31,7]"),
        ("[-7 % 3, 5.5 % 2, 1e30 % 7, -1e30 % 7, 1 - -2, - -2, -(1)]", "[-1,1.5,1,-1,3,2,-1]"),
        ("[record.id == 12345678901234567891, record.id == 12345678901234567890]", "[true,false]"),
        ("9223372036854775807 + 1 - 1 == 9223372036854775807", "true"),
        ("-2 / 3", "-0.6666666666666666666666666666666667"),
        ("1 / 1152921504606846976 * 1152921504606846976", "1"),
        ("[1e-20, 1e20]", "[0.00000000000000000001,100000000000000000000]"),
        ("[decimal(record.text), decimal('-0.50'), double('1e2')]", "[500,-0.5,100]"),
        ("[int(-1.9), int('12'), uint(2.5), string(1.50)]", r#"[-1,12,2,"1.5"]"#),
        ("[math.floor(-1.5), math.ceil(-1.5), math.trunc(-1.5), math.abs(-2)]", "[-2,-1,-1,2]"),
        ("[math.round(2.5), math.round(-2.5), math.round(0.05), math.ceil(1e-30)]", "[3,-3,0,1]"),
        ("[math.greatest(1, 2.5, -3), math.least([4, 2]), math.least(7)]", "[2.5,2,7]"),
    ]);
}

#[test]
#[rustfmt::skip]
fn logic_absorbs_errors_on_either_side() {
    check(&[
        ("[record.absent || true, true || record.absent]", "[true,true]"),
        ("[lookup.broken && false, false && 1]", "[false,false]"),
        ("record.absent || false", "`record.absent` is missing"),
        ("record.flag ? 1 : record.absent", "1"),
        ("[record.mixed.exists(m, m == 'a'), record.mixed.all(m, m == 'b')]", "[true,false]"),
        ("record.mixed.exists_one(m, m == 1)",
         "`m` is a string, but `1` is a number; convert it with `decimal()`"),
        ("[cel.bind(x, record.absent, 1), cel.bind(x, 2, cel.bind(x, x * x, x + 1))]", "[1,5]"),
    ]);
}

#[test]
#[rustfmt::skip]
fn values_are_compared_and_searched() {
    check(&[
        ("[record.nothing == null, record.text != null, record.huge == null]", "[true,true,false]"),
        ("[[1, 'a'] == record.mixed, [2, 1] == record.mixed]", "[true,false]"),
        ("[record.fields == {'a': 3, 'b': 1.0, 'c': 2}, {'a': 1} == {'b': 1}]", "[true,false]"),
        ("['a' < 'b', false < true, b'a' >= b'b', 2 <= 2.0]", "[true,true,false,true]"),
        ("['a' in record.mixed, 'a' in record.fields, null in record.tags]", "[true,true,false]"),
        ("['a.com' in lists.own, 'b.com' in lists.own, lists.own[0]]", r#"[true,false,"z.org"]"#),
        ("[type(record.text) == string, type(1) == type(1.5), type(1)]", r#"[true,true,"number"]"#),
    ]);
}

#[test]
#[rustfmt::skip]
fn lists_and_maps_are_transformed() {
    check(&[
        ("record.fields.map(key, key)", r#"["a","b","c"]"#),
        ("record.fields", r#"{"a":3,"b":1,"c":2}"#),
        ("record.items.map(item, item.price).sum()", "0.3"),
        ("[[].sum(), [duration('1m'), duration('30s')].sum()]", r#"[0,"90s"]"#),
        ("[[1, 2, 3].filter(n, n > 1), [1, 2, 3].map(n, n > 1, n * 10)]", "[[2,3],[20,30]]"),
        ("[1, 2].map(a, [10].map(b, a + b))", "[[11],[12]]"),
        ("[record.tags.min(), [1, 2.5].max(), size(record.tags), {}.size()]", r#"["a",2.5,3,0]"#),
        ("[record.tags.distinct(), [1, 1.0, null].distinct()]", r#"[["b","a"],[1,null]]"#),
        ("[[1, [2, [3]]].flatten(), [1, [2, [3]]].flatten(2), [1] + [2]]",
         "[[1,2,[3]],[1,2,3],[1,2]]"),
        ("[record.tags.join(), record.tags.join(', ')]", r#"["bab","b, a, b"]"#),
        ("[[1, 2].first().value(), [1, 2].last().value(), [].last().orValue(9)]", "[1,2,9]"),
        ("[record['x-key'], record.`x-key`, {1: 2}[1.0]]", "[7,7,2]"),
    ]);
}

#[test]
#[rustfmt::skip]
fn optional_selection_tolerates_what_is_absent() {
    check(&[
        ("[has(record.amount), has(record.nothing), has(record.absent)]", "[true,true,false]"),
        ("[record.?absent.orValue(0), record.?amount.orValue(record.absent)]", "[0,60.5]"),
        ("[record.?absent.deeper.hasValue(), record.?fields.a.value()]", "[false,3]"),
        ("[lookup.order.?total.orValue(0), record.?nothing.orValue(0)]", "[0,null]"),
        ("[record.tags[?7].hasValue(), record.fields[?'a'].value()]", "[false,3]"),
        ("record.?absent.or(optional.none()).or(optional.of(4)).value()", "4"),
    ]);
}

#[test]
#[rustfmt::skip]
fn strings_count_code_points() {
    check(&[
        ("[record.name.size(), record.name.indexOf('N'), 'aba'.indexOf('a', 1), ''.indexOf('a')]",
         "[6,4,2,-1]"),
        ("[record.name.substring(2, 3), record.name.substring(6)]", r#"["ë",""]"#),
        ("[record.name.upperAscii(), 'AË'.lowerAscii(), ' a\\n'.trim()]", r#"["ZOë NG","aË","a"]"#),
        ("['ab'.startsWith('a'), 'ab'.endsWith('a'), 'ab'.contains('b')]", "[true,false,true]"),
        ("['a,b,'.split(','), 'a,b,c'.split(',', 2), 'aë'.split(''), 'a'.split(',', 0)]",
         r#"[["a","b",""],["a","b,c"],["a","ë"],[]]"#),
        ("['aaa'.replace('a', 'b', 2), 'ab'.replace('', '-'), 'a' + 'b']",
         r#"["bba","-a-b-","ab"]"#),
        (r"['12'.matches(r'^\d+$'), '١٢'.matches(r'^\d+$'), matches('a-b', r'^[\w-]+\b')]",
         "[true,false,true]"),
        ("[string(b'a' + bytes('b')), bool('true'), dyn(1)]", r#"["ab",true,1]"#),
    ]);
}

#[test]
#[rustfmt::skip]
fn times_are_read_and_computed() {
    check(&[
        ("[now, timestamp('2026-05-01')]", r#"["2026-05-01T22:30:00Z","2026-05-01T00:00:00Z"]"#),
        ("timestamp('2026-05-01T09:30:00.25+02:00')", r#""2026-05-01T07:30:00.25Z""#),
        ("timestamp('2026-05-01 09:30:00+02')", r#""2026-05-01T07:30:00Z""#),
        ("[duration('1d1h'), duration('-1.5ms'), -duration('0')]", r#"["90000s","-0.0015s","0s"]"#),
        ("now - timestamp('2026-04-01') > duration('30d')", "true"),
        ("[now - duration('1h') < now, int(now), timestamp(int(now)) == now]",
         "[true,1777674600,true]"),
        ("[now.getHours(), now.getHours('Europe/Berlin'), now.getMinutes('-02:30')]", "[22,0,0]"),
        ("[now.getDayOfWeek(), now.getDayOfWeek('Asia/' + 'Tokyo'), now.getMonth()]", "[5,6,4]"),
        ("[now.getDate(), now.getDayOfMonth(), now.getDayOfYear(), now.getFullYear()]",
         "[1,0,120,2026]"),
        ("[duration('90m').getHours(), duration('90m').getSeconds()]", "[1,5400]"),
    ]);
}

#[test]
fn a_program_lists_the_variables_that_it_uses() {
    let source = "lists.own.exists(now, now == lookup.order.id) && record.a + record.b > 0";
    let program = Program::compile(source, VARIABLES).unwrap();
    assert_eq!(program.variables(), ["lists.own", "lookup.order", "record"]);
    let _: &(dyn Send + Sync) = &program;
}

#[test]
fn a_condition_must_be_a_bool() {
    let inputs = Inputs::example();
    let test = |source| {
        let program = Program::compile(source, VARIABLES).unwrap();
        program.test(&&inputs, &mut Steps::new(100)).map_err(|error| error.to_string())
    };
    assert_eq!(test("record.amount > 60"), Ok(true));
    assert_eq!(test("record.amount"), Err("`record.amount` is a number, not a bool".to_owned()));
}

#[test]
#[rustfmt::skip]
fn numbers_convert_to_fixed_point_exactly_or_not_at_all() {
    let cases = [
        ("12.50", 2, Some(1250)), ("-1e3", 0, Some(-1000)), ("0.001", 2, None),
        ("1e30", 2, Some(10i128.pow(32))), ("1e38", 2, None), ("0", 99, Some(0)),
    ];
    for (text, places, expected) in cases {
        assert_eq!(Number::parse(text).unwrap().to_fixed(places), expected, "{text}");
    }
    for text in ["", "-", ".", "1.", "1_0", " 1", "1e", "0x1", "NaN", "1,5", "1e400", "1e-401"] {
        assert_eq!(Number::parse(text), None, "{text}");
    }
}

#[test]
fn time_zones_are_bundled() {
    assert!(time_zone_names().any(|name| name == "America/New_York"));
    assert!(time_zone("Europe/Berlin").is_some());
    assert!(time_zone("Etc/Unknown").is_none());
}
