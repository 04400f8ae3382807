//! Amounts in text, and their currencies.
//!
//! Invariant: a text is an amount only if all of it is understood and it has one reading. Nothing
//! is skipped, so neither `5k` nor `5.000 €` is ever 5.

use serde_json::{Map, Value};

use super::decimal::Decimal;
use crate::reading::names::Name;

/// Fields that say which currency the amounts around them are in.
pub const CURRENCY_FIELDS: [&str; 3] = ["currency", "currencycode", "currencyisocode"];

const DOLLARS: &[&str] = &["AUD", "CAD", "HKD", "MXN", "NZD", "SGD", "USD"];

/// Signs and words that may stand for a currency. Others are written by their code.
#[rustfmt::skip]
const SIGNS: [(&str, &[&str]); 25] = [
    ("$", DOLLARS), ("dollar", DOLLARS), ("dollars", DOLLARS), ("US$", &["USD"]), ("A$", &["AUD"]),
    ("C$", &["CAD"]), ("CA$", &["CAD"]), ("HK$", &["HKD"]), ("R$", &["BRL"]), ("€", &["EUR"]),
    ("euro", &["EUR"]), ("euros", &["EUR"]), ("£", &["GBP"]), ("¥", &["CNY", "JPY"]),
    ("₹", &["INR"]), ("₩", &["KRW"]), ("₪", &["ILS"]), ("₺", &["TRY"]), ("₽", &["RUB"]),
    ("₴", &["UAH"]), ("zł", &["PLN"]), ("Kč", &["CZK"]), ("Fr.", &["CHF"]),
    ("kr", &["DKK", "ISK", "NOK", "SEK"]), ("kr.", &["DKK", "ISK", "NOK", "SEK"]),
];

/// The codes of ISO 4217. Not every word of three letters is one: `Mio` and `Mrd` multiply.
pub const CODES: &str = "\
    AED AFN ALL AMD ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BHD BIF BMD BND BOB BRL BSD BTN BWP \
    BYN BZD CAD CDF CHF CLP CNY COP CRC CUP CVE CZK DJF DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP \
    GEL GHS GIP GMD GNF GTQ GYD HKD HNL HTG HUF IDR ILS INR IQD IRR ISK JMD JOD JPY KES KGS KHR \
    KMF KPW KRW KWD KYD KZT LAK LBP LKR LRD LSL LYD MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR MWK \
    MXN MYR MZN NAD NGN NIO NOK NPR NZD OMR PAB PEN PGK PHP PKR PLN PYG QAR RON RSD RUB RWF SAR \
    SBD SCR SDG SEK SGD SHP SLE SOS SRD SSP STN SVC SYP SZL THB TJS TMT TND TOP TRY TTD TWD TZS \
    UAH UGX USD UYU UZS VES VND VUV WST XAF XCD XCG XOF XPF YER ZAR ZMW ZWG";

/// What separates thousands, besides the point or the comma.
const GROUP_SIGNS: [char; 5] = [' ', '\u{a0}', '\u{202f}', '\'', '’'];

/// A number, and what is written before and after it.
pub struct Amount<'v> {
    /// The number, without its marks.
    pub number: Decimal,
    marks: [&'v str; 2],
}

/// The currencies that all amounts so far may be in.
#[derive(Default)]
pub struct Currencies<'v> {
    /// `None` until one is named.
    possible: Option<Vec<&'v str>>,
}

impl<'v> Amount<'v> {
    /// Reads a JSON number, or a text such as `70.50`, `$70`, `1.000,50 EUR` or `20%`.
    pub fn from_value(value: &'v Value) -> Option<Self> {
        match value {
            Value::Number(number) => {
                Some(Self { number: Decimal::parse(&number.to_string())?, marks: [""; 2] })
            }
            Value::String(text) => Self::with_any_marks(text).filter(|amount| {
                let mut currencies = Currencies::default();
                currencies.add_amount(amount);
                amount.marks().all(is_known) && !currencies.are_mixed()
            }),
            _ => None,
        }
    }

    /// Reads the number in a text. The caller must check the [marks](Self::marks) around it.
    pub fn with_any_marks(text: &'v str) -> Option<Self> {
        let is_digit = |sign: char| sign.is_ascii_digit();
        let (mut start, end) = (text.find(is_digit)?, text.rfind(is_digit)? + 1);
        // The point of `.5` is part of the number, and that of `Fr.5` is not.
        if text[..start].strip_suffix('.').is_some_and(|rest| !rest.ends_with(char::is_alphabetic))
        {
            start -= 1;
        }
        let before = text[..start].trim();
        let mark = before.strip_prefix(['-', '+']).or(before.strip_suffix(['-', '+']));
        let number = unsigned(&text[start..end])?;
        Some(Self {
            number: if mark.is_some() && before.contains('-') { number.negated() } else { number },
            marks: [mark.unwrap_or(before).trim(), text[end..].trim()],
        })
    }

    /// The currencies or units that are written with it.
    pub fn marks(&self) -> impl Iterator<Item = &'v str> + use<'v> {
        self.marks.into_iter().filter(|mark| !mark.is_empty())
    }
}

impl<'v> Currencies<'v> {
    /// Adds the currency that is written with an amount.
    pub fn add_amount(&mut self, amount: &Amount<'v>) {
        amount.marks().for_each(|mark| self.add(mark));
    }

    /// Adds the currency that a field of an object names.
    pub(crate) fn add_fields(&mut self, members: Option<&'v Map<String, Value>>) {
        let fields = members.into_iter().flatten().filter(|(name, _)| is_currency_field(name));
        fields.filter_map(|(_, code)| code.as_str()).for_each(|code| self.add(code));
    }

    /// Adds a code or a sign.
    pub fn add(&mut self, mark: &'v str) {
        match (mark.trim(), &mut self.possible) {
            ("", _) => {}
            (mark, Some(possible)) => possible.retain(|code| stands_for(mark, code)),
            (mark, None) => self.possible = Some(codes_of(mark).map_or(vec![mark], <[_]>::to_vec)),
        }
    }

    /// Whether no single currency fits all of them.
    pub fn are_mixed(&self) -> bool {
        self.possible.as_ref().is_some_and(Vec::is_empty)
    }
}

/// Whether a sign or a code may mean the currency with this code.
pub fn stands_for(mark: &str, code: &str) -> bool {
    let is_code = |other: &&str| other.eq_ignore_ascii_case(code);
    is_code(&mark) || codes_of(mark).is_some_and(|codes| codes.iter().any(is_code))
}

/// Whether a field says which currency the amounts around it are in.
pub fn is_currency_field(name: &str) -> bool {
    name.len() >= 8 && Name::of(name).is_in(&CURRENCY_FIELDS)
}

/// Whether a field may say so, such as `sourceCurrency`, `currency_id` and `ccy`.
pub fn is_named_like_currency(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    name.contains("ccy")
        || (name.contains("currency") && !name.contains("concurrency"))
        || matches!(name.as_str(), "cur" | "curr" | "currencies")
}

/// Whether a value may be meant as a number, even if it cannot be read as one.
pub fn has_digits(value: &Value) -> bool {
    value.is_number() || value.as_str().is_some_and(|text| text.contains(char::is_numeric))
}

fn codes_of(mark: &str) -> Option<&'static [&'static str]> {
    SIGNS.iter().find(|(sign, _)| sign.eq_ignore_ascii_case(mark)).map(|(_, codes)| *codes)
}

fn is_known(mark: &str) -> bool {
    mark == "%"
        || codes_of(mark).is_some()
        || CODES.split(' ').any(|code| code.eq_ignore_ascii_case(mark))
}

/// Reads digits in both notations: `1.000` is one in Dublin and a thousand in Berlin.
fn unsigned(digits: &str) -> Option<Decimal> {
    if digits.contains(['e', 'E']) {
        return Decimal::parse(digits);
    }
    match (in_notation(digits, '.', ','), in_notation(digits, ',', '.')) {
        (Some(one), Some(other)) => (one == other).then_some(one),
        (Some(one), None) => Some(one),
        // The comma of `1234,567` may be that of thousands, although another one is missing.
        (None, _) if digits.rsplit_once(',').is_some_and(|(_, last)| last.len() == 3) => None,
        (None, other) => other,
    }
}

fn in_notation(digits: &str, point: char, separator: char) -> Option<Decimal> {
    let (whole, fraction) = digits.split_once(point).unwrap_or((digits, ""));
    let is_separator = |sign: char| sign == separator || GROUP_SIGNS.contains(&sign);
    let mut groups = whole.split(is_separator);
    if let (Some(first), Some(last)) = (groups.next(), groups.next_back()) {
        // India has groups of two before the last one.
        let is_grouped = first.len() <= 3
            && first.bytes().any(|digit| digit != b'0')
            && last.len() == 3
            && groups.all(|group| matches!(group.len(), 2 | 3));
        if !is_grouped {
            return None;
        }
    }
    Decimal::parse(&format!("{}.{fraction}", whole.replace(is_separator, "")))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn read(text: &str) -> Option<String> {
        Amount::from_value(&text.into()).map(|amount| amount.number.text())
    }

    #[test]
    #[rustfmt::skip]
    fn an_amount_is_read_in_either_notation() {
        let cases = [
            ("$70", "70"), (" 70 EUR ", "70"), ("70eur", "70"), ("$70 USD", "70"), ("Fr.5", "5"),
            ("750,00", "750"), ("1.000,50 €", "1000.5"), ("1,000.50", "1000.5"),
            ("1 000,5", "1000.5"), ("CHF 1'000.50", "1000.5"), ("1,000,000", "1000000"),
            ("1.000.000", "1000000"), ("₹1,00,000", "100000"), ("0.125", "0.125"),
            ("1234.567", "1234.567"), ("$.5", "0.5"), ("-5", "-5"), ("-$5", "-5"), ("$-5", "-5"),
            ("+5", "5"), ("-0", "0"), ("1e2", "100"), ("1.5E-2", "0.015"), ("20 %", "20"),
            ("$\u{202f}5", "5"),
        ];
        for (text, expected) in cases {
            assert_eq!(read(text).as_deref(), Some(expected), "{text}");
        }
    }

    #[test]
    #[rustfmt::skip]
    fn a_text_that_is_not_understood_whole_is_no_amount() {
        let cases = [
            "5k", "$5M", "2 Mio", "2 Mrd €", "5 bn", "5万", "5 lakh", "5 TEUR", "k$5",
            "5.000 €", "5.000", "1,750", "1234,567", "1,2,3", "1,5.0", "1.000,000.5", "5 6", "5-6",
            "5-", "5+", "--5", "($70)", ">5", "€5 USD", "5²", "٥5", "0x10", "5e", "5 apples",
            "on request", "",
        ];
        for text in cases {
            assert_eq!(read(text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn a_suffix_is_never_skipped(number in 0..1_000_000_u32, suffix in "[a-jl-z]{1,2}|k") {
            prop_assert_eq!(read(&format!("${number}")), Some(number.to_string()));
            prop_assert_eq!(read(&format!("${number}{suffix}")), None);
        }
    }
}
