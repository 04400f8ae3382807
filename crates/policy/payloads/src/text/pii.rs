//! Detectors of card numbers, IBANs and API keys, by their structure and their checksums.
//!
//! Each is linear in its text: it looks a bounded distance ahead from the start of each word, or
//! runs one regular expression.
//! Invariant: a detector returns only a masked form, with at most four characters of the secret.

use std::borrow::Cow;
use std::ops::{Range, RangeInclusive};
use std::sync::LazyLock;

use regex::bytes::{Regex, RegexBuilder};
use unicode_normalization::UnicodeNormalization as _;

use super::path::is_blank;

/// No detector finds anything in a shorter text.
pub const BYTES_MIN: usize = 14;

/// Card networks: the range of the first four digits, and the lengths of their numbers.
/// Visa's obsolete 13 digits are left out, because article numbers (EAN-13) look the same.
const ISSUERS: [(RangeInclusive<u16>, &[usize]); 20] = [
    (2200..=2204, &[16]),             // Mir
    (2221..=2720, &[16]),             // Mastercard
    (3000..=3059, &[14, 16]),         // Diners Club
    (3400..=3499, &[15]),             // American Express
    (3528..=3589, &[16]),             // JCB
    (3600..=3699, &[14, 16]),         // Diners Club
    (3700..=3799, &[15]),             // American Express
    (3800..=3999, &[14, 16]),         // Diners Club
    (4000..=4999, &[16, 19]),         // Visa
    (5018..=5020, &[16, 18, 19]),     // Maestro, Dankort
    (5038..=5038, &[16, 18, 19]),     // Maestro
    (5100..=5599, &[16]),             // Mastercard
    (5893..=5893, &[16, 18, 19]),     // Maestro
    (6011..=6011, &[16, 19]),         // Discover
    (6200..=6299, &[16, 17, 18, 19]), // UnionPay
    (6304..=6304, &[16, 18, 19]),     // Maestro
    (6440..=6599, &[16, 19]),         // Discover
    (6759..=6759, &[16, 18, 19]),     // Maestro
    (6761..=6763, &[16, 18, 19]),     // Maestro
    (8100..=8171, &[16]),             // UnionPay
];
const CARD_DIGITS_MAX: usize = 19;

/// The countries of the IBAN registry (ISO 13616): code, length, and `n` where the account has only
/// digits, `c` where it may have letters.
const IBAN_COUNTRIES: &str = "\
    AD24c AE23n AL28c AT20n AZ28c BA20n BE16n BG22c BH22c BI27n BR29c BY28c CH21c CR22n CY28c \
    CZ24n DE22n DJ27n DK18n DO28c EE20n EG29n ES24n FI18n FK18c FO18n FR27c GB22c GE22c GI23c \
    GL18n GR27c GT28c HN28c HR21n HU28n IE22c IL23n IQ23c IS26n IT27c JO30c KW30c KZ20c LB28c \
    LC32c LI21c LT20n LU20c LV21c LY25n MC27c MD24c ME22n MK19c MN20n MR27n MT31c MU30c NI28c \
    NL18c NO15n OM23c PK24c PL28n PS29c PT25n QA29c RO24c RS22n RU33c SA24c SC31c SD18n SE24n \
    SI19n SK24n SM27c SO23n ST25n SV28c TL23n TN24n TR26c UA29c VA22n VG24c XK20n YE30c ";

/// Keys: what they are, their public prefix, and the secret after it.
#[rustfmt::skip]
const KEYS: [(&str, &str, &str); 22] = [
    ("a key of this gate", r"gate_sk_", r"[a-f0-9]{48}"),
    ("an AWS access key", r"\b(?:AKIA|ASIA)", r"[A-Z2-7]{16}\b"),
    ("a GitHub token", r"gh[pousr]_", r"[A-Za-z0-9]{36,}"),
    ("a GitHub token", r"github_pat_", r"\w{82}"),
    ("a GitLab token", r"gl(?:pat|ptt|rt|dt)-", r"[\w-]{20,}"),
    ("a Slack token", r"\b(?:xox[abeprs]|xapp)-", r"\d+-[A-Za-z0-9-]{16,}"),
    ("a Slack webhook", r"hooks\.slack\.com/services/", r"T\w{8,}/B\w{8,}/\w{24}"),
    ("a Stripe key", r"\b[sr]k_(?:live|test)_", r"[A-Za-z0-9]{24,}"),
    ("a webhook secret", r"\bwhsec_", r"[A-Za-z0-9+/]{32,}"),
    ("an Anthropic key", r"\bsk-ant-", r"[a-z]+\d\d-[\w-]{80,}"),
    ("an OpenAI key", r"\bsk-(?:proj|svcacct|admin)-", r"[\w-]{48,}"),
    ("an API key", r"\bsk-(?:or-v1-)?", r"[A-Za-z0-9]{32,}"),
    ("a Google API key", r"\bAIza", r"[\w-]{35}"),
    ("a Google client secret", r"\bGOCSPX-", r"[\w-]{28}"),
    ("a SendGrid key", r"\bSG\.", r"[\w-]{22}\.[\w-]{43}"),
    ("an npm token", r"\bnpm_", r"[A-Za-z0-9]{36}\b"),
    ("a PyPI token", r"\bpypi-", r"AgE[\w-]{50,}"),
    ("a Hugging Face token", r"\bhf_", r"[A-Za-z0-9]{34}\b"),
    ("a Shopify token", r"\bshp(?:at|ca|pa|ss)_", r"[a-fA-F0-9]{32}"),
    ("a DigitalOcean token", r"\bdo[opr]_v1_", r"[a-f0-9]{64}"),
    ("an age key", r"AGE-SECRET-KEY-", r"1[A-Z0-9]{58}"),
    (
        "a private key",
        r"-----BEGIN (?:[A-Z0-9]{1,12} ){0,2}PRIVATE KEY(?: BLOCK)?-----",
        r"[^-]{0,200}(?:-[^-]{1,200}){0,6}?[A-Za-z0-9+/]{32}",
    ),
];

/// A secret with fewer different characters is a placeholder, such as `xxxx…`.
const KEY_SIGNS_MIN: usize = 7;

/// One expression for all keys; those of `KEYS[n]` have the groups `2n + 1` and `2n + 2`.
static KEY_PATTERN: LazyLock<Regex> = LazyLock::new(|| {
    let each = KEYS.map(|(_, prefix, secret)| format!("({prefix})({secret})"));
    RegexBuilder::new(&each.join("|")).unicode(false).build().expect("the patterns are constant")
});

/// What was found, in a form that may be shown and stored.
#[derive(Debug, PartialEq, Eq)]
pub struct Masked {
    /// Such as "a card number".
    pub kind: &'static str,
    /// The masked text.
    pub shown: String,
}

/// The text with plain digits, spaces and dashes, and without invisible characters.
pub fn normalized(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        return Cow::Borrowed(text);
    }
    let plain = |sign: char| match sign {
        '\u{2010}'..='\u{2015}' | '\u{2212}' => Some('-'),
        _ if !sign.is_whitespace() && is_blank(sign) => None,
        _ => Some(sign),
    };
    Cow::Owned(text.nfkc().filter_map(plain).collect())
}

/// The first payment card number.
pub fn card_number(text: &str) -> Option<Masked> {
    card_numbers(text).next().map(|(_, masked)| masked)
}

/// The first international bank account number.
pub fn iban(text: &str) -> Option<Masked> {
    ibans(text).next().map(|(_, masked)| masked)
}

/// The first API key or private key.
pub fn api_key(text: &str) -> Option<Masked> {
    api_keys(text).next().map(|(_, masked)| masked)
}

/// All payment card numbers, each with its place in the text.
pub(super) fn card_numbers(text: &str) -> impl Iterator<Item = (Range<usize>, Masked)> {
    let bytes = text.as_bytes();
    let mut iban_end = 0;
    word_starts(bytes).filter_map(move |start| {
        // Four groups of an IBAN pass for a card now and then.
        if let Some((_, length)) = iban_at(&bytes[start..]) {
            iban_end = start + length;
        }
        let (digits, end) = if start < iban_end { None } else { card_at(bytes, start) }?;
        let shown = format!("****{}", last_four(&digits));
        Some((start..end, Masked { kind: "a card number", shown }))
    })
}

/// All international bank account numbers, each with its place in the text.
pub(super) fn ibans(text: &str) -> impl Iterator<Item = (Range<usize>, Masked)> {
    let bytes = text.as_bytes();
    word_starts(bytes).filter_map(|start| {
        let (signs, length) = iban_at(&bytes[start..])?;
        let shown = format!("{}****{}", String::from_utf8_lossy(&signs[..2]), last_four(&signs));
        Some((start..start + length, Masked { kind: "an IBAN", shown }))
    })
}

/// All API keys and private keys, each with its place in the text. The place of a private key ends
/// where it was recognised, which is before its end.
pub(super) fn api_keys(text: &str) -> impl Iterator<Item = (Range<usize>, Masked)> {
    KEY_PATTERN.captures_iter(text.as_bytes()).filter_map(|groups| {
        let (at, prefix) = (0..KEYS.len()).find_map(|at| Some((at, groups.get(2 * at + 1)?)))?;
        let secret = groups.get(2 * at + 2)?.as_bytes();
        let signs = secret.iter().fold(0_u128, |signs, byte| signs | 1 << (byte & 0x7f));
        let is_varied = usize::try_from(signs.count_ones()).is_ok_and(|n| n >= KEY_SIGNS_MIN);
        // The keys in AWS's documentation end like this.
        let is_real = is_varied && !secret.ends_with(b"EXAMPLE");
        let shown = format!("{}****", String::from_utf8_lossy(prefix.as_bytes()));
        let place = prefix.start()..prefix.end() + secret.len();
        is_real.then_some((place, Masked { kind: KEYS[at].0, shown }))
    })
}

fn word_starts(bytes: &[u8]) -> impl Iterator<Item = usize> {
    let is_in_word = |at: usize| bytes[at].is_ascii_alphanumeric();
    (0..bytes.len()).filter(move |at| is_in_word(*at) && (*at == 0 || !is_in_word(at - 1)))
}

fn last_four(signs: &[u8]) -> Cow<'_, str> {
    String::from_utf8_lossy(&signs[signs.len().saturating_sub(4)..])
}

/// The digits and the end of the card number that starts here: in one piece, or in groups as cards
/// print them.
fn card_at(bytes: &[u8], start: usize) -> Option<(Vec<u8>, usize)> {
    let group_at = |at: usize| {
        let rest = bytes.get(at..).unwrap_or_default();
        let digits = rest.iter().take(CARD_DIGITS_MAX + 1).take_while(|byte| byte.is_ascii_digit());
        &rest[..digits.count()]
    };
    let first = group_at(start);
    let (before, mut end) = (&bytes[..start], start + first.len());
    if first.len() < 4 || matches!(before, [.., b'0'..=b'9', b'.']) {
        return None;
    }
    if first.len() > 4 {
        let is_phone = before.ends_with(b"+") && first.len() <= 15;
        let is_found = !is_phone && ends_number(&bytes[end..]) && is_card(first);
        return is_found.then(|| (first.to_vec(), end));
    }
    let separator = *bytes.get(end).filter(|byte| matches!(byte, b' ' | b'-'))?;
    // Dashes join the groups of one identifier; after a space an expiry date may follow.
    let is_dashed = separator == b'-';
    if is_dashed && matches!(before, [.., b'0'..=b'9', b'-']) {
        return None;
    }
    let mut digits = first.to_vec();
    while bytes.get(end) == Some(&separator) && digits.len() < CARD_DIGITS_MAX {
        let group = group_at(end + 1);
        digits.extend(group);
        end += 1 + group.len();
        let rest = &bytes[end..];
        let continues = is_dashed && matches!(rest, [b'-', b'0'..=b'9', ..]);
        if (2..=6).contains(&group.len()) && !continues && ends_number(rest) && is_card(&digits) {
            return Some((digits, end));
        }
        if !(4..=6).contains(&group.len()) {
            break;
        }
    }
    None
}

/// Whether a whole number ends before this text. Data frames write whole numbers with `.0`.
fn ends_number(rest: &[u8]) -> bool {
    match rest.strip_prefix(b".0").unwrap_or(rest) {
        [b'.', b'0'..=b'9', ..] => false,
        rest => !rest.first().is_some_and(u8::is_ascii_alphanumeric),
    }
}

fn is_card(digits: &[u8]) -> bool {
    let value = |digit: &u8| u16::from(digit - b'0');
    let prefix = digits.iter().take(4).fold(0, |prefix, digit| prefix * 10 + value(digit));
    let luhn = digits.iter().rev().map(value).enumerate().map(|(at, digit)| match at % 2 {
        0 => digit,
        _ => digit * 2 / 10 + digit * 2 % 10,
    });
    ISSUERS
        .iter()
        .any(|(range, lengths)| range.contains(&prefix) && lengths.contains(&digits.len()))
        && luhn.sum::<u16>() % 10 == 0
}

/// The IBAN at the start of a text, in upper case without separators, and its length as written.
fn iban_at(text: &[u8]) -> Option<(Vec<u8>, usize)> {
    let [first, second, b'0'..=b'9', b'0'..=b'9', ..] = text else {
        return None;
    };
    let code = [first, second].map(u8::to_ascii_uppercase);
    if !code.iter().all(u8::is_ascii_uppercase) {
        return None;
    }
    let country = IBAN_COUNTRIES.as_bytes().chunks(6).find(|entry| entry.starts_with(&code))?;
    let length = usize::from(country[2] - b'0') * 10 + usize::from(country[3] - b'0');
    let (mut signs, mut end) = (Vec::with_capacity(length), 0);
    while signs.len() < length {
        end += usize::from(matches!(text.get(end), Some(b' ' | b'-')));
        let sign = *text.get(end)?;
        // Mixed case is a sign of prose or of base64.
        let is_letter = sign.is_ascii_alphabetic()
            && sign.is_ascii_uppercase() == first.is_ascii_uppercase()
            && (signs.len() < 2 || country[4] == b'c');
        if !is_letter && !sign.is_ascii_digit() {
            return None;
        }
        signs.push(sign.to_ascii_uppercase());
        end += 1;
    }
    let rest = signs[4..].iter().chain(&signs[..4]).fold(0, |rest: u32, sign| match sign {
        b'0'..=b'9' => (rest * 10 + u32::from(sign - b'0')) % 97,
        _ => (rest * 100 + u32::from(sign - b'A') + 10) % 97,
    });
    // Dashes must part it into groups of four: a piece of a UUID may have the length of an IBAN.
    let dashes = text[..end].iter().filter(|sign| **sign == b'-').count();
    let is_whole = (dashes == 0 || dashes == (length - 1) / 4)
        && !text.get(end).is_some_and(u8::is_ascii_alphanumeric);
    (rest == 1 && is_whole).then_some((signs, end))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Stands for the secret part of a key, so that no literal looks like one.
    fn secret(alphabet: &str, length: usize) -> String {
        alphabet.chars().cycle().take(length).collect()
    }

    fn grouped(text: &str, separator: &str) -> String {
        let groups: Vec<_> = text.as_bytes().chunks(4).map(String::from_utf8_lossy).collect();
        groups.join(separator)
    }

    #[test]
    #[rustfmt::skip]
    fn cards_are_told_from_other_numbers() {
        let cases = [
            ("card 4111 1111 1111 1111 12/27 123", true), ("3782 822463 10005", true),
            ("Nr.5555-5555-5555-4444.", true), ("2223003122003222", true), ("30569309025904", true),
            ("4111111111111111.0", true), ("order 17 6011111111111117", true),
            ("4111111111111112", false), ("1111111111111117", false), ("41111111111111110", false),
            ("0.4111111111111111", false), ("4111111111111111.5", false),
            ("a4111111111111111", false), ("4111111111111111f", false), ("+30569309025904", false),
            ("4111-1111-1111-1111-1111", false), ("4 1 1 1 1 1 1 1 1 1 1 1 1 1 1 1", false),
        ];
        for (text, is_card) in cases {
            assert_eq!(card_number(text).is_some(), is_card, "{text}");
        }
    }

    #[test]
    #[rustfmt::skip]
    fn ibans_need_their_length_and_checksum() {
        assert!(IBAN_COUNTRIES.as_bytes().chunks(6).all(|entry| entry.ends_with(b" ")));
        let cases = [
            ("Pay GB29 NWBK 6016 1331 9268 19 today", true), ("IBAN:NL91ABNA0417164300.", true),
            ("fr14 2004 1010 0505 0001 3m02 606", true), ("BE68-5390-0754-7034", true),
            ("NL92ABNA0417164300", false), ("NL91ABNA04171643001", false),
            ("XNL91ABNA0417164300", false), ("NL91ABNA041716430", false),
        ];
        for (text, is_iban) in cases {
            assert_eq!(iban(text).is_some(), is_iban, "{text}");
        }
    }

    #[test]
    #[rustfmt::skip]
    fn keys_are_known_by_their_prefix() {
        let (mixed, hex) = (|length| secret("aB3dE5gH7j", length), |n| secret("0a1b2c3d4e", n));
        let pem = |kind: &str| format!("-----BEGIN {kind} KEY-----");
        let cases = [
            ("AKIA", secret("QWERTY2345", 16)), ("ghp_", mixed(36)), ("github_pat_", mixed(82)),
            ("glpat-", mixed(20)), ("xoxb-", format!("1234-{}", mixed(24))),
            ("hooks.slack.com/services/", format!("T{0}/B{0}/{1}", mixed(8), mixed(24))),
            ("sk_live_", mixed(24)), ("whsec_", mixed(32)), ("sk-proj-", mixed(156)),
            ("sk-ant-", format!("api03-{}", mixed(95))), ("sk-", mixed(48)), ("AIza", mixed(35)),
            ("GOCSPX-", mixed(28)), ("SG.", format!("{}.{}", mixed(22), mixed(43))),
            ("npm_", mixed(36)), ("pypi-", format!("AgE{}", mixed(60))), ("hf_", mixed(34)),
            ("shpat_", hex(32)), ("dop_v1_", hex(64)), ("gate_sk_", hex(48)),
            ("AGE-SECRET-KEY-", format!("1{}", secret("QPZRY9X8GF", 58))),
            (&pem("PRIVATE"), format!("\n{}", mixed(64))),
            (&pem("RSA PRIVATE"), format!("\nProc-Type: 4\nDEK-Info: DES-CBC\n\n{}", mixed(64))),
        ];
        for (prefix, secret) in cases {
            let found = api_key(&format!("key=\"{prefix}{secret}\"")).map(|found| found.shown);
            assert_eq!(found, Some(format!("{prefix}****")));
        }
        let harmless = [
            format!("ghp_{}", secret("x", 36)), format!("task-{}", hex(32)),
            format!("pk_live_{}", mixed(24)), format!("AKIA{}EXAMPLE", secret("QWERTY2345", 9)),
            format!("{}\n{}", pem("PUBLIC"), mixed(64)), format!("Look for {}.", pem("PRIVATE")),
        ];
        for text in harmless {
            assert_eq!(api_key(&text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn one_check_digit_makes_a_card(body in "(4[0-9]|5[1-5])[0-9]{13}", gap in "[ -]?") {
            let written = |last| format!("Card: {}, ok", grouped(&format!("{body}{last}"), &gap));
            prop_assert_eq!((0..10).filter_map(|last| card_number(&written(last))).count(), 1);
        }

        #[test]
        fn one_checksum_makes_an_iban(account in "[0-9]{18}", gap in " ?") {
            let written = |sum| grouped(&format!("DE{sum:02}{account}"), &gap);
            let valid: Vec<_> = (2..=98).map(written).filter(|text| iban(text).is_some()).collect();
            prop_assert_eq!(valid.len(), 1);
            prop_assert_eq!(card_number(&valid[0]), None);
        }

        #[test]
        fn ids_and_times_are_not_found(
            text in "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|1[0-9]{9,18}|20[0-9]{12,15}",
        ) {
            prop_assert_eq!(card_number(&text).or(iban(&text)).or(api_key(&text)), None);
        }

        #[test]
        fn no_text_panics(text in "([0-9]{1,5}|DE89|[ .+-]|sk-|\\PC){0,30}") {
            let text = normalized(&text);
            _ = (card_number(&text), iban(&text), api_key(&text));
        }
    }
}
