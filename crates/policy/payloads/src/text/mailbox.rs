//! E-mail addresses, as headers and APIs list them: `Ann <a@x.example>, b@x.example`.
//!
//! Mail parsers repair what is malformed, and each does so differently. This one accepts only the
//! part of RFC 5322 on which they agree.

use unicode_normalization::is_nfkc;

const NO_ADDRESS: &str = "is not an e-mail address";
const AMBIGUOUS: &str = "is not clearly one e-mail address";

/// `local@domain` in lower case.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address(String);

impl Address {
    /// A bare address.
    ///
    /// # Errors
    /// What is wrong with the text, as the rest of a sentence about it.
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        let (local, domain) = text.split_once('@').ok_or(NO_ADDRESS)?;
        // Relays forward `a%b@c` and `b!a@c` to `b`, and some decode `=?…?=` first.
        let is_sign = |sign: char| sign.is_alphanumeric() || ".#$&'*+-/=^_`{|}~".contains(sign);
        let is_local = !local.is_empty() && local.chars().all(is_sign) && is_nfkc(local);
        if is_local && is_domain(domain) { Ok(Self(text.to_lowercase())) } else { Err(AMBIGUOUS) }
    }

    /// The whole address.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The part after the `@`.
    pub fn domain(&self) -> &str {
        self.0.split_once('@').map_or("", |(_, domain)| domain)
    }
}

/// Whether a text is a domain name, without characters that resolvers would map to others.
pub fn is_domain(text: &str) -> bool {
    let is_sign = |sign: char| sign.is_alphanumeric() || matches!(sign, '-' | '_');
    text.split('.').all(|label| !label.is_empty() && label.chars().all(is_sign)) && is_nfkc(text)
}

/// The entries between commas or semicolons, each with its address or what is wrong with it.
pub(crate) fn list(text: &str) -> impl Iterator<Item = (&str, Result<Address, &'static str>)> {
    let mut is_quoted = false;
    let entries = text.split(move |sign| {
        is_quoted ^= sign == '"';
        !is_quoted && matches!(sign, ',' | ';')
    });
    let entries = entries.map(|entry| entry.trim_matches([' ', '\t']));
    entries.filter(|entry| !entry.is_empty()).map(|entry| (entry, mailbox(entry)))
}

/// `a@x.example`, `Ann <a@x.example>` or `"Lee, Ann" <a@x.example>`.
fn mailbox(entry: &str) -> Result<Address, &'static str> {
    let is_break = |sign: char| sign.is_control() || matches!(sign, '\u{2028}' | '\u{2029}');
    if entry.contains(|sign| is_break(sign) && sign != '\t') {
        return Err("has a line break or another control character");
    }
    let Some((name, address)) = entry.strip_suffix('>').and_then(|rest| rest.rsplit_once('<'))
    else {
        return Address::parse(entry);
    };
    let name = name.trim_end();
    if name.eq_ignore_ascii_case(address) || is_display_name(name) {
        Address::parse(address)
    } else {
        Err(AMBIGUOUS)
    }
}

fn is_display_name(name: &str) -> bool {
    if let Some(quoted) = name.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        // Programs that split at commas without regard to quotes would find an address in it.
        let hides_address = quoted.contains('@') && quoted.contains([',', ';', '<', '>']);
        return !quoted.contains(['"', '\\']) && !hides_address;
    }
    let depth = name.chars().try_fold(0_usize, |depth, sign| match sign {
        '(' => Some(depth + 1),
        ')' => depth.checked_sub(1),
        '"' | '\\' | '@' | '<' | '>' | ':' => None,
        _ => Some(depth),
    });
    depth == Some(0)
}
