//! Addresses and other texts in the headers of mails.
//!
//! Invariant: a text is one address or one line, so that none adds a header or a recipient.

use lettre::Address;
use lettre::message::Mailbox;
use types::limits;
use url::Host;

/// How an encoded word begins (RFC 2047).
const ENCODED: &str = "=?";
const READS_OTHERWISE: &str =
    "it has `=?`, which mail programs decode: recipients would read another text than reviewers";

/// One address, with a name or without: `ann@example.com` or `Ann Lee <ann@example.com>`.
///
/// # Errors
/// Why it is not one, or would read as another.
pub fn mailbox(text: &str) -> Result<Mailbox, String> {
    let text = text.trim_matches(' ');
    if text.chars().any(char::is_control) {
        return Err("it is not one line without control characters".into());
    }
    let (name, email) = match text.strip_suffix('>').and_then(|text| text.rsplit_once('<')) {
        Some((name, email)) => (name.trim_matches([' ', '"']), email),
        None => ("", text),
    };
    // Several addresses would mean several recipients.
    if name.contains(['@', '<', '>']) {
        return Err("it is not one address".into());
    }
    if name.contains(ENCODED) {
        return Err(READS_OTHERWISE.into());
    }
    let name = (!name.is_empty()).then(|| name.to_owned());
    Ok(Mailbox::new(name, address(email)?))
}

/// Checks a text for a header such as `Subject`.
///
/// # Errors
/// Why it would add a header, or read otherwise than it is written.
pub fn check_line(text: &str) -> Result<(), String> {
    if text.chars().any(char::is_control) {
        return Err("it is not one line without control characters".into());
    }
    if text.contains(ENCODED) {
        return Err(READS_OTHERWISE.into());
    }
    Ok(())
}

/// An address in characters that every mail server accepts.
fn address(text: &str) -> Result<Address, String> {
    let (user, domain) = text.split_once('@').ok_or("not an address such as name@example.com")?;
    if !user.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"<>()[],:;\\".contains(&byte)) {
        return Err("the part before the `@` has characters that few mail servers accept".into());
    }
    let plain = |letter: char| letter.is_alphanumeric() || matches!(letter, '-' | '.');
    let domain = match Host::parse(domain) {
        Ok(Host::Domain(found)) if domain.chars().all(plain) => found,
        _ => return Err("the part after the `@` is not a host name".into()),
    };
    let found =
        Address::new(user, domain).map_err(|_| "not an address such as name@example.com")?;
    if found.to_string().len() > limits::MAIL_ADDRESS_BYTES_MAX {
        return Err(format!("it is longer than {} bytes", limits::MAIL_ADDRESS_BYTES_MAX));
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    #[rustfmt::skip]
    fn a_recipient_is_one_address() {
        let cases = [
            ("ann@example.com",                      Ok((None, "ann@example.com"))),
            (" ann+x@Example.COM ",                  Ok((None, "ann+x@example.com"))),
            ("Ann <ann@example.com>",                Ok((Some("Ann"), "ann@example.com"))),
            ("\"Lee, Dr. Ann\" <ann@example.com>",   Ok((Some("Lee, Dr. Ann"), "ann@example.com"))),
            ("Jörg <j@bücher.example>",            Ok((Some("Jörg"), "j@xn--bcher-kva.example"))),
            ("",                                     Err("not an address")),
            ("ann",                                  Err("not an address")),
            ("@example.com",                         Err("not an address")),
            ("a..b@example.com",                     Err("not an address")),
            ("ann@",                                 Err("not a host name")),
            ("ann@example.com, bob@example.com",     Err("not a host name")),
            ("ann@example.com,bob@example.com",      Err("not a host name")),
            ("ann@x@example.com",                    Err("not a host name")),
            ("ann@[127.0.0.1]",                      Err("not a host name")),
            ("ann@127.0.0.1",                        Err("not a host name")),
            ("ann@ex%61mple.com",                    Err("not a host name")),
            ("a@x.example, Bob <b@x.example>",       Err("not one address")),
            ("Ann <a@x.example> <b@x.example>",      Err("not one address")),
            ("Ann <a@x.example> x",                  Err("few mail servers")),
            ("jörg@example.com",                     Err("few mail servers")),
            ("\"a b\"@example.com",                  Err("few mail servers")),
            ("ann@example.com\r\nBcc: b@x.example",  Err("not one line")),
            ("Ann\nBcc: b <ann@example.com>",        Err("not one line")),
            ("ann@example.com> SIZE=1",              Err("not a host name")),
            ("=?utf-8?q?Bob?= <ann@example.com>",    Err("mail programs decode")),
        ];
        for (text, expected) in cases {
            match (mailbox(text), expected) {
                (Ok(found), Ok((name, email))) => {
                    assert_eq!((found.name.as_deref(), &*found.email.to_string()), (name, email));
                }
                (Err(why), Err(expected)) => assert!(why.contains(expected), "{text:?}: {why}"),
                (other, _) => panic!("{text:?}: {other:?}"),
            }
        }
        let long = format!("ann@{}example.com", "a.".repeat(130));
        assert!(mailbox(&long).is_err());
    }

    proptest! {
        /// Whatever a value is, what comes of it can be written between `<` and `>`.
        #[test]
        fn no_value_leaves_its_brackets(text in "[a-z@<>., \r\n\"()é\u{0}-]{0,20}|.{0,20}") {
            if let Ok(found) = mailbox(&text) {
                let email = found.email.to_string();
                prop_assert!(email.bytes().all(|byte| byte.is_ascii_graphic()), "{}", email);
                prop_assert!(!email.contains(['<', '>', ',']) && email.matches('@').count() == 1);
            }
        }
    }
}
