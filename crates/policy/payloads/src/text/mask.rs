//! Masks secrets in the results of calls before people read them.
//!
//! It finds what `block_if_pii` finds, and also passwords that only their surroundings give away.
//! Invariant: everything else stays as it is, and JSON keeps its structure.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::ops::Range;
use std::sync::LazyLock;

use regex::bytes::{Regex, RegexBuilder};
use serde_json::Value;

use super::pii;

const MASK: &str = "****";
const PEM_BEGIN: &str = "-----BEGIN";
const PEM_END: &str = "-----END";

/// The end of a name that says that its value is secret. Names of environment variables may go on
/// after that, as `SECRET_KEY_BASE` does.
const SECRET_NAME: &str = "(?:(?:PASSWORD|PASSWD|SECRET|TOKEN|_PASS|_PWD|_KEY|APIKEY)\
    (?:_[A-Z0-9]+)*|(?i:password|passwd|passphrase|secret|token|authorization\
    |(?:api|access|private|secret)[_-]?key))";

/// The password of a URL, or the value after a secret name in a shell, INI, YAML or JSON text. The
/// one group that takes part in a match is the secret.
static PASSWORD: LazyLock<Regex> = LazyLock::new(|| {
    // A password may contain a slash, unless what precedes the slash reads as a port.
    let in_url = r#"://[^\s:/\[]*:([^\s/]+|[0-9]*[^\s/0-9"'][^\s@"']*)@"#;
    let separator = r#"(?:\\?["'])?[ \t]*(?:=>|[:=])[ \t]*(?:(?i:bearer|basic|token) +)?"#;
    let value = r#"(?:\\?"([^"\r\n]+)|'([^'\r\n]+)|([^\s"']+))"#;
    constant_pattern(&format!("{in_url}|{SECRET_NAME}{separator}{value}"))
});

/// A line of a configuration file that sets a secret name to a value without quotes. The groups
/// are its indentation and the value, or the end of the line if the value starts below it.
static SECRET_LINE: LazyLock<Regex> = LazyLock::new(|| {
    let value = r#"(?:[ \t]*([^\s"'\\](?:[^\r\n]*\S)?)|()[ \t\r]*$)"#;
    constant_pattern(&format!(r"(?m)^([ \t]*(?:- +)?)[\w.-]*{SECRET_NAME}[ \t]*[:=]{value}"))
});

/// What a terminal reads as a change of colour, also with its first character escaped for JSON.
static COLOUR: LazyLock<Regex> =
    LazyLock::new(|| constant_pattern(r"(?:\x1b|\\u001[bB])\[[0-9;]*[mK]"));

static SECRET_KEY: LazyLock<Regex> = LazyLock::new(|| constant_pattern(&format!("{SECRET_NAME}$")));

fn constant_pattern(pattern: &str) -> Regex {
    RegexBuilder::new(pattern).unicode(false).build().expect("the pattern is constant")
}

/// Masks the secrets in the strings and keys of a value, and returns whether it had any.
pub fn value(value: &mut Value) -> bool {
    let each = |found, member| self::value(member) | found;
    match value {
        Value::String(string) => match text(string) {
            Cow::Borrowed(_) => false,
            Cow::Owned(masked) => {
                *string = masked;
                true
            }
        },
        Value::Array(items) => items.iter_mut().fold(false, each),
        Value::Object(members) => {
            let is_in_keys = members.keys().any(|key| text(key) != key.as_str());
            if is_in_keys {
                let masked = |(key, member): (String, Value)| (text(&key).into_owned(), member);
                *members = std::mem::take(members).into_iter().map(masked).collect();
            }
            let mut has_secret = is_in_keys;
            for (key, member) in members.iter_mut() {
                has_secret |= SECRET_KEY.is_match(key.as_bytes()) && every_string(member);
            }
            members.values_mut().fold(has_secret, each)
        }
        _ => false,
    }
}

/// Masks every string that is not empty, and returns whether there was one.
fn every_string(value: &mut Value) -> bool {
    let each = |found, member| every_string(member) | found;
    match value {
        Value::String(string) if !string.is_empty() => {
            MASK.clone_into(string);
            true
        }
        Value::Array(items) => items.iter_mut().fold(false, each),
        Value::Object(members) => members.values_mut().fold(false, each),
        _ => false,
    }
}

/// Masks the secrets in a stored result, which is JSON or plain text.
#[must_use]
pub fn stored(result: &str) -> Cow<'_, str> {
    let Ok(mut parsed) = serde_json::from_str(result) else { return text(result) };
    if value(&mut parsed) { parsed.to_string().into() } else { result.into() }
}

/// Masks the secrets in a text.
#[must_use]
pub fn text(text: &str) -> Cow<'_, str> {
    // An escaped line break in JSON inside a string would join two words, and a colour code would
    // part a name from its value. Each replacement keeps the length, so places stay the same.
    let mut plain = Cow::Borrowed(text);
    if text.contains('\\') {
        let escapes = [(r"\n", " \n"), (r"\r", " \r"), (r"\t", " \t")];
        plain =
            escapes.iter().fold(text.to_owned(), |all, (from, to)| all.replace(from, to)).into();
    }
    for colour in COLOUR.find_iter(text.as_bytes()) {
        plain.to_mut().replace_range(colour.range(), &" ".repeat(colour.len()));
    }
    let mut secrets = find(text);
    if plain != text {
        secrets.extend(find(&plain));
    }
    secrets.extend(unquoted_values(&plain).into_iter().map(|place| (place, MASK.to_owned())));
    if secrets.is_empty() {
        return text.into();
    }
    secrets.sort_by_key(|(place, _)| (place.start, Reverse(place.end)));
    let (mut masked, mut done) = (String::with_capacity(text.len()), 0);
    for (place, shown) in secrets {
        if place.start >= done {
            masked.push_str(&text[done..place.start]);
            masked.push_str(&shown);
        }
        done = done.max(place.end);
    }
    (masked + &text[done..]).into()
}

/// The place of each secret, and what is shown instead. Places may overlap.
fn find(text: &str) -> Vec<(Range<usize>, String)> {
    let mut secrets = Vec::new();
    let mut pem_end = 0;
    let detected = pii::api_keys(text).chain(pii::card_numbers(text)).chain(pii::ibans(text));
    for (mut place, masked) in detected {
        if masked.shown.starts_with(PEM_BEGIN) {
            if pem_end < place.end {
                pem_end = text[place.end..].find(PEM_END).map_or(text.len(), |at| place.end + at);
            }
            place.end = pem_end;
        }
        secrets.push((place, masked.shown));
    }
    let passwords = PASSWORD.captures_iter(text.as_bytes());
    let passwords = passwords.filter_map(|groups| groups.iter().skip(1).flatten().next());
    secrets.extend(passwords.map(|password| (password.range(), MASK.to_owned())));
    secrets
}

/// The values of [`SECRET_LINE`], each with the lines that are indented below it.
fn unquoted_values(text: &str) -> Vec<Range<usize>> {
    let (mut values, mut searched) = (Vec::new(), 0);
    while let Some(groups) = SECRET_LINE.captures_at(text.as_bytes(), searched) {
        let mut value = groups.get(2).or(groups.get(3)).expect("one of them matches").range();
        let mut offset = value.end;
        for line in text[value.end..].split_inclusive('\n') {
            if !line.trim().is_empty() {
                if line.len() - line.trim_start().len() <= groups[1].len() {
                    break;
                }
                value.end = offset + line.trim_end().len();
            }
            offset += line.len();
        }
        searched = value.end;
        values.push(value);
    }
    values.retain(|value| !value.is_empty());
    values
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    /// Stands for the secret part of a key, so that no literal looks like one.
    fn secret(length: usize) -> String {
        "aB3dE5gH7j".chars().cycle().take(length).collect()
    }

    #[test]
    #[rustfmt::skip]
    fn secrets_are_masked_and_the_rest_is_kept() {
        let (key, line) = (format!("sk_live_{}", secret(24)), secret(64));
        let (begin, end) = (format!("{PEM_BEGIN} PRIVATE KEY-----"), "-----END PRIVATE KEY-----");
        let cases = [
            (format!("é {key}, {key}."),                "é sk_live_****, sk_live_****.".to_owned()),
            (format!(r"one\n{key}\ntwo"),               r"one\nsk_live_****\ntwo".into()),
            (format!("{begin}\n{line}\n{line}\n{end}"), format!("{begin}****{end}")),
            (format!("{begin}\n{line}\n{line}"),        format!("{begin}****")),
            ("card 4111 1111 1111 1111 ok".into(),      "card ****1111 ok".into()),
            ("to NL91ABNA0417164300.".into(),           "to NL****4300.".into()),
            ("DB_PASSWORD=hünter\nPORT=80".into(),      "DB_PASSWORD=****\nPORT=80".into()),
            ("SECRET_KEY_BASE=\"a b\" x".into(),        "SECRET_KEY_BASE=\"****\" x".into()),
            ("DB_PASSWORD: hunter\nport: 80".into(),    "DB_PASSWORD: ****\nport: 80".into()),
            ("[db]\r\npassword = a é\r\nn = 1".into(),  "[db]\r\npassword = ****\r\nn = 1".into()),
            ("- token: |\n   a\n\n   b\n  n: 1".into(), "- token: ****\n  n: 1".into()),
            (r"n: 1\nsecret: a b\nm: 2".into(),         r"n: 1\nsecret: ****\nm: 2".into()),
            ("aws_secret_access_key = abc".into(),      "aws_secret_access_key = ****".into()),
            (r#"{"apiKey": "a b", "n": 1}"#.into(),     r#"{"apiKey": "****", "n": 1}"#.into()),
            ("key: color\nmax_tokens: 5".into(),        "key: color\nmax_tokens: 5".into()),
            ("postgres://ann:p@ss@db/shop".into(),      "postgres://ann:****@db/shop".into()),
            ("smtp://a@b.io:hunter@mail".into(),        "smtp://a@b.io:****@mail".into()),
            ("amqp://ann:a/b+c@mq/x".into(),            "amqp://ann:****@mq/x".into()),
            ("http://[::1]:80/a@b".into(),              "http://[::1]:80/a@b".into()),
            ("db:\n token:\n  a\n n: 1".into(),         "db:\n token:****\n n: 1".into()),
            ("token:\nn: 1".into(),                     "token:\nn: 1".into()),
            ("['secret' => 'a b']".into(),              "['secret' => '****']".into()),
            ("PWD=/srv MYSQL_PWD=a".into(),             "PWD=/srv MYSQL_PWD=****".into()),
            ("> Authorization: Bearer a".into(),        "> Authorization: Bearer ****".into()),
            ("\x1b[31mTOKEN\x1b[m\x1b[K=a".into(),      "\x1b[31mTOKEN\x1b[m\x1b[K=****".into()),
            ("MAX_TOKENS=5 http://a:80/b@c".into(),     "MAX_TOKENS=5 http://a:80/b@c".into()),
        ];
        for (given, expected) in cases {
            assert_eq!(text(&given), expected, "{given}");
        }
    }

    #[test]
    fn json_keeps_its_structure() {
        let key = format!("ghp_{}", secret(36));
        let result = json!({ "all": [1, { &key: key }], "n": 4_111_111_111_111_111_u64 });
        let expected = r#"{"all":[1,{"ghp_****":"ghp_****"}],"n":4111111111111111}"#;
        assert_eq!(stored(&result.to_string()), expected);
        let named = r#"{"db":{"password":"hunter","user":"ann"},"token":null}"#;
        assert_eq!(stored(named), named.replace("hunter", "****"));
        let nested = r#"{"secret":{"all":["hunter"],"n":1}}"#;
        assert_eq!(stored(nested), nested.replace("hunter", "****"));
        assert_eq!(stored(r#"{ "a": 1.50 }"#), r#"{ "a": 1.50 }"#);
    }

    proptest! {
        #[test]
        fn no_text_panics(given in r#"(4111|TOKEN=|://|\n|\x1b\[m|[:@ "'\\n]|é|\PC){0,30}"#) {
            _ = text(&given);
        }
    }
}
