//! Parses [`BlockIfPii`] and extracts its facts.

use payloads::reading::encoded::{form_decoded, has_document};
use payloads::text::path::Path;
use payloads::text::walk::{self, Hits};
use payloads::text::{html, pii};
use payloads::{Content, View};
use policy::facts::Finding;
use policy::rules::{BlockIfPii, Detector};
use serde_json::Value;
use yaml_reader::{Node, Report};

const DETECTORS: [(&str, Detector); 3] = [
    ("card_number", Detector::CardNumber),
    ("iban", Detector::Iban),
    ("api_key", Detector::ApiKey),
];

/// Stands in a path for a key that must not be repeated.
const MASKED_KEY: &str = "****";

pub(super) fn parse(node: &Node, report: &mut Report<'_>) -> Option<BlockIfPii> {
    if node.flag() == Some(false) {
        report.warn(node, "`block_if_pii: false` has no effect");
        return None;
    }
    if node.flag() == Some(true) || node.is_null() {
        return Some(BlockIfPii { detectors: DETECTORS.map(|(_, detector)| detector).into() });
    }
    let names = DETECTORS.map(|(name, _)| name);
    let Some(items) = node.list() else {
        let (names, kind) = (names.join(", "), node.kind());
        let message = format!("expected true or a list of detectors ({names}), found {kind}");
        report.error(node, &message);
        return None;
    };
    let mut detectors = Vec::new();
    for (word, item) in report.text_list(node)?.iter().zip(items) {
        let Some((_, detector)) = DETECTORS.iter().find(|(name, _)| name == word) else {
            report.unknown_word(item, "detector", word, &names);
            return None;
        };
        if !detectors.contains(detector) {
            detectors.push(*detector);
        }
    }
    Some(BlockIfPii { detectors })
}

pub(super) fn facts(rule: &BlockIfPii, view: &View<'_>) -> Finding {
    let mut search = Search { rule, hits: Hits::default(), message: None, document: None };
    match &view.content {
        Content::Absent => return Finding::Silent,
        Content::Text(text) => _ = search.text(text, &Path::Root),
        Content::Opaque(name) => _ = search.text(name, &Path::Root),
        Content::Json(value) => search.value(value, &Path::Root),
    }
    // Opening a text moves words apart, and digits may decode as hexadecimal by chance.
    for opened in &view.texts.opened {
        if search.message.is_none() {
            opened.place.with(&mut |path| _ = search.text(&opened.text, path));
        }
    }
    if let Some(message) = search.message {
        return Finding::Found(search.hits.found(message));
    }
    let is_opaque = matches!(view.content, Content::Opaque(_));
    let opaque = is_opaque.then(|| "the payload's text cannot be read".to_owned());
    let unread = opaque.or_else(|| view.unread.as_ref().map(ToString::to_string));
    unread.or(search.document).map_or(Finding::Silent, |why| {
        Finding::Failed(format!("{why}, so it cannot be checked for sensitive data"))
    })
}

/// What the first detector finds in a text, or in the text without its escapes.
fn detect(rule: &BlockIfPii, text: &str) -> Option<pii::Masked> {
    if text.len() < pii::BYTES_MIN {
        return None;
    }
    let in_text = |text: &str| {
        let text = pii::normalized(text);
        rule.detectors.iter().find_map(|detector| match detector {
            Detector::CardNumber => pii::card_number(&text),
            Detector::Iban => pii::iban(&text),
            Detector::ApiKey => pii::api_key(&text),
        })
    };
    let in_url = || text.contains(['%', '+']).then(|| form_decoded(text));
    let unescaped = || text.contains("\\n").then(|| text.replace("\\n", "\n"));
    in_text(text)
        .or_else(|| in_text(&html::read(text)?))
        .or_else(|| in_text(&in_url().filter(|_| !text.starts_with('+'))?))
        .or_else(|| in_text(&unescaped()?))
}

struct Search<'a> {
    rule: &'a BlockIfPii,
    hits: Hits,
    /// About the first hit.
    message: Option<String>,
    /// Says where the first file is whose text cannot be searched.
    document: Option<String>,
}

impl Search<'_> {
    fn value(&mut self, value: &Value, path: &Path<'_>) {
        match value {
            Value::String(text) => _ = self.text(text, path),
            Value::Number(number) => _ = self.text(number.as_str(), path),
            Value::Object(members) => {
                for (name, member) in members {
                    let masked = path.key(MASKED_KEY);
                    let is_hit = self.text(name, &masked);
                    self.value(member, &if is_hit { masked } else { path.key(name) });
                }
            }
            _ => walk::children(value, path, &mut |item, path| self.value(item, path)),
        }
    }

    /// One hit per text; true if it has one.
    fn text(&mut self, text: &str, path: &Path<'_>) -> bool {
        let Some(pii::Masked { kind, shown }) = detect(self.rule, text) else {
            if self.document.is_none() && text.len() >= pii::BYTES_MIN && has_document(text) {
                self.document = Some(format!("`{}` holds a file", path.shown()));
            }
            return false;
        };
        self.hits.add(path, &shown);
        let message = || format!("Payload contains {kind} ({shown}) in `{}`", path.shown());
        self.message.get_or_insert_with(message);
        true
    }
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use policy::Finding;
    use serde_json::json;
    use types::Outcome::{Allow, Block, Hold};

    use crate::common::{Ask, gate, refused, says, warnings};

    const CARD: &str = "4242424242424242";
    const IBAN: &str = "DE89 3704 0044 0532 0130 00";

    #[test]
    #[rustfmt::skip]
    fn detectors_are_named() {
        refused(&[
            ("block_if_pii: [passport]",
             "1:16: no such detector: `passport`; known are card_number, iban, api_key"),
            ("block_if_pii: iban",
             "1:15: expected true or a list of detectors (card_number, iban, api_key), found text"),
            ("block_if_pii: []", "1:15: expected 1 to 256 entries, found 0"),
        ]);
        let found = warnings("p.yaml", "block_if_pii: false\nrequire_approval: always");
        assert_eq!(found, ["p.yaml:1:15: `block_if_pii: false` has no effect"]);
        says(&gate("block_if_pii: [iban]"), &[
            (CARD, Allow, ""),
            (IBAN, Block, "Payload contains an IBAN (DE****3000) in `$`"),
            ("{\"note\":\"hello\"}", Allow, ""),
            ("leads.csv", Hold,
             "the payload's text cannot be read, so it cannot be checked for sensitive data"),
        ]);
    }

    #[test]
    fn a_document_that_cannot_be_searched_is_held() {
        let [pdf, zip, png] = [b"%PDF-1", b"PK\x03\x04\0\0", b"\x89PNG\r\n"].map(|start| {
            let bytes: Vec<u8> = start.iter().copied().chain(0..42).collect();
            base64::engine::general_purpose::STANDARD.encode(bytes)
        });
        let link = |data: &str| format!("<a href=\"data:a/b;base64,{data}\">Open</a>");
        let cases = [
            (json!({ "attachments": [{ "content": pdf }] }), true),
            (json!({ "content": format!("data:application/pdf;base64,{pdf}") }), true),
            (json!({ "arguments": json!({ "content": pdf }).to_string() }), true),
            (json!({ "html": link(&pdf) }), true),
            (json!({ "html": link(&zip) }), true),
            (json!({ "html": link(&png) }), false),
            (json!({ "body": "Such files begin with %PDF-1.7" }), false),
        ];
        let engine = gate("block_if_pii: true");
        for (payload, is_held) in cases {
            let finding = Ask::under(&engine).json(&payload.to_string()).finding(&engine);
            assert_eq!(matches!(finding, Finding::Failed(_)), is_held, "{payload}: {finding:?}");
        }
    }

    #[test]
    fn a_number_is_found_in_every_shape_and_never_repeated() {
        let encoded = base64::engine::general_purpose::STANDARD
            .encode(format!("Please charge my card {CARD} for the order."));
        let payloads = [
            json!({ "card": CARD }),
            json!({ "card": 4_242_424_242_424_242_u64 }),
            json!({ CARD: { "again": CARD } }),
            json!({ "body": format!("Card:\\n{CARD}") }),
            json!({ "html": "<b>4242</b>&nbsp;4242&nbsp;4242&nbsp;4242" }),
            json!({ "body": "４242\u{a0}4242\u{a0}42\u{200b}42\u{a0}4242" }),
            json!({ "url": "https://x.example/?q=4242%204242%204242%204242" }),
            json!({ "content": encoded }),
            json!(format!("name,card\nAnn,{CARD}\nBob,none\n")),
        ];
        let engine = gate("block_if_pii: true");
        for payload in payloads {
            let finding = Ask::under(&engine).json(&payload.to_string()).finding(&engine);
            let Finding::Found(found) = finding else { panic!("{payload}: {finding:?}") };
            assert!(found.message.starts_with("Payload contains a card number (****4242) in `$"));
            assert!(!format!("{found:?}").contains("42424"), "{found:?}");
        }
    }
}
