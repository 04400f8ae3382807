//! The text that people read in HTML: tags removed, entities decoded.

/// Inline elements: words continue across them.
const INLINE: [&str; 22] = [
    "a", "abbr", "b", "bdi", "big", "code", "del", "em", "font", "i", "ins", "kbd", "mark", "s",
    "small", "span", "strong", "sub", "sup", "tt", "u", "wbr",
];

/// The words of a page or a mail; `None` if the text has neither tags nor entities.
pub fn read(text: &str) -> Option<String> {
    let has_tag = || text.contains('<') && text.contains('>');
    let has_character = || text.contains('&') && text.contains(';');
    if !has_tag() && !has_character() {
        return None;
    }
    let mut words = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find('<') {
        let (before, tag) = rest.split_at(at);
        words.push_str(before);
        match tag_name(tag).zip(tag.find('>')) {
            Some((name, end)) => {
                if !INLINE.iter().any(|inline| name.eq_ignore_ascii_case(inline)) {
                    words.push(' ');
                }
                rest = &tag[end + 1..];
            }
            None => {
                words.push('<');
                rest = &tag[1..];
            }
        }
    }
    words.push_str(rest);
    Some(html_escape::decode_html_entities(&words).into_owned())
}

fn tag_name(tag: &str) -> Option<&str> {
    let name = tag[1..].trim_start_matches(['/', '!']);
    let end = name.find(|sign: char| !sign.is_ascii_alphanumeric()).unwrap_or(name.len());
    name.starts_with(|first: char| first.is_ascii_alphabetic() || first == '-')
        .then(|| &name[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_are_read_as_people_see_them() {
        let cases = [
            ("wire&nbsp;transfer", Some("wire\u{a0}transfer")),
            ("re<b class=x>fund</b>", Some("refund")),
            ("one<br>two<!-- no -->three", Some("one two three")),
            ("caf&eacute; &lt;b&gt;", Some("café <b>")),
            ("5 < 6 > 4", Some("5 < 6 > 4")),
            ("a & b", None),
        ];
        for (text, expected) in cases {
            assert_eq!(read(text).as_deref(), expected, "{text}");
        }
    }
}
