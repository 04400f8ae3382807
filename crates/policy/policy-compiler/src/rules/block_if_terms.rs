//! Parses [`BlockIfTerms`] and extracts its facts.

use payloads::reading::encoded::has_document;
use payloads::text::fold::{self, Folder};
use payloads::text::html;
use payloads::text::path::Path;
use payloads::text::walk::{self, Hits};
use payloads::{Content, View};
use policy::facts::Finding;
use policy::rules::BlockIfTerms;
use yaml_reader::{Node, Report};

/// The folded terms, in the document's order.
pub(super) type FoldedTerms = Vec<String>;

pub(super) fn parse(node: &Node, report: &mut Report<'_>) -> Option<BlockIfTerms> {
    let terms = report.sought_texts(node)?;
    let list = node.list().unwrap_or_default();
    for (term, item) in terms.iter().zip(list) {
        if fold::fold(term).is_empty() {
            let message = "the term has neither letters nor digits, so it never matches";
            report.error(item, message);
            return None;
        }
    }
    Some(BlockIfTerms { terms })
}

pub(super) fn prepare(rule: &BlockIfTerms) -> FoldedTerms {
    rule.terms.iter().map(|term| fold::fold(term)).collect()
}

pub(super) fn facts(
    rule: &BlockIfTerms,
    folded: &FoldedTerms,
    view: &View<'_>,
    named: bool,
) -> Finding {
    let mut search =
        Search { folded, folder: Folder::default(), hits: Hits::default(), document: None };
    let mut first = None;
    match &view.content {
        Content::Absent => return Finding::Silent,
        Content::Text(text) => search.text(text, &Path::Root, &mut first),
        Content::Opaque(name) => search.text(name, &Path::Root, &mut first),
        Content::Json(value) => walk::strings(value, &mut |text, path| {
            search.text(text, path, &mut first);
        }),
    }
    // Decoding a table moves words apart.
    if first.is_none() {
        for (place, text) in view.whole_texts() {
            place.with(&mut |path| search.text(text, path, &mut first));
        }
    }
    let opaque = matches!(view.content, Content::Opaque(_));
    match first.and_then(|index| rule.terms.get(index)) {
        Some(term) => {
            let message = format!("Payload contains blocked term: \"{term}\"");
            Finding::Found(search.hits.found(message))
        }
        None if opaque && !named => {
            let message = "the payload's text cannot be read, so its terms cannot be checked";
            Finding::Failed(message.into())
        }
        None => search.document.filter(|_| !named).map_or(Finding::Silent, |path| {
            Finding::Failed(format!("`{path}` holds a file, so its terms cannot be checked"))
        }),
    }
}

/// The words in a URL (`wire%20transfer`), or in a text that was escaped twice.
fn unescaped(text: &str) -> Option<String> {
    if text.contains("%20") {
        return Some(percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned());
    }
    text.contains("\\n").then(|| text.replace("\\r", "").replace("\\n", "\n"))
}

struct Search<'a> {
    folded: &'a FoldedTerms,
    folder: Folder,
    hits: Hits,
    /// The path of the first file whose text cannot be searched.
    document: Option<String>,
}

impl Search<'_> {
    /// One hit per string; `first` is the first term in the document's order.
    fn text(&mut self, text: &str, path: &Path<'_>, first: &mut Option<usize>) {
        let found = self.folder.first_of(text, self.folded).or_else(|| {
            html::read(text).and_then(|words| self.folder.first_of(&words, self.folded))
        });
        let found = found.or_else(|| {
            unescaped(text).and_then(|words| self.folder.first_of(&words, self.folded))
        });
        if let Some(index) = found {
            self.hits.add(path, text);
            *first = Some(first.map_or(index, |first| first.min(index)));
        } else if self.document.is_none() && has_document(text) {
            self.document = Some(path.shown());
        }
    }
}

#[cfg(test)]
mod tests {
    use policy::facts::Finding;
    use types::Outcome::{Allow, Block, Hold};

    use crate::common::{Ask, gate, named, refused, says, says_of_counts};

    const FOUND: &str = "Payload contains blocked term: \"refund guaranteed\"";

    #[test]
    fn an_attached_document_is_held() {
        let engine = gate("block_if_terms: [confidential]");
        for (content, is_held) in [
            ("JVBERi0xLjcKJeLjz9MKMSAwIG9iago8", true),
            ("UEsDBBQABgAIAAAAIQDfpNJsWgEAACAF", true),
            ("iVBORw0KGgoAAAANSUhEUgAAAAEAAAAB", false),
            ("See the PDF", false),
        ] {
            let content = content.repeat(2);
            let payload = format!(r#"{{"to": "a@example.com", "attachment": "{content}"}}"#);
            let finding = Ask::under(&engine).json(&payload).finding(&engine);
            assert_eq!(matches!(finding, Finding::Failed(_)), is_held, "{content}: {finding:?}");
        }
    }

    #[test]
    #[rustfmt::skip]
    fn terms_are_a_list_of_what_can_match() {
        refused(&[
            ("block_if_terms: ['!!!']\n",
             "1:18: the term has neither letters nor digits, so it never matches"),
            ("block_if_terms: [ok, '!!!']\n",
             "1:22: the term has neither letters nor digits, so it never matches"),
            ("block_if_terms: refund\n", "1:17: expected a list of texts, found text"),
            ("block_if_terms: []\n", "1:17: expected 1 to 256 entries, found 0"),
        ]);
    }

    #[test]
    #[rustfmt::skip]
    fn terms_are_seen_through_disguises() {
        let engine = gate("block_if_terms: [refund guaranteed]");
        let unseen = "the payload's text cannot be read, so its terms cannot be checked";
        says(&engine, &[
            ("Refund GUARANTEED!", Block, FOUND),
            ("refund guaranteed, see terms.txt", Block, FOUND),
            ("<p>A <b>refund</b>&nbsp;guaran<i>teed</i></p>", Block, FOUND),
            ("{\"a\":[\"\\u0072éfund gu4ranteed\"]}", Block, FOUND),
            ("data:text/plain;base64,cmVmdW5kIGd1YXJhbnRlZWQ=", Block, FOUND),
            ("{\"refund guaranteed\":\"no\"}", Allow, ""),
            ("refund-guaranteed.txt", Block, FOUND),
            ("notes.txt", Hold, unseen),
            ("hello", Allow, ""),
        ]);
        assert_eq!(Ask::to("r").judged(&engine).outcome, Allow, "nothing was sent");
    }

    #[test]
    fn a_named_policy_lets_pass_what_it_cannot_see() {
        let engine = named("auto_approve_under: 1\nblock_if_terms: [refund guaranteed]");
        let within = "Record count 1 is within auto-approve threshold (1)";
        says_of_counts(
            &engine,
            &[
                ("leads.csv", Some(1), Allow, within),
                ("refund-guaranteed.txt", Some(1), Block, FOUND),
                ("{\"a\":\"refund guaranteed\"}", Some(1), Block, FOUND),
                ("hello", Some(1), Allow, within),
            ],
        );
    }

    /// The message names the first term of the document, the hits come in the payload's order.
    #[test]
    fn every_string_is_one_hit() {
        let engine = gate("block_if_terms: [beta, alpha]");
        let ask = Ask::to("r").json("{\"a\":\"alpha\",\"b\":[\"no\",\"alpha beta alpha\"]}");
        let Finding::Found(found) = ask.finding(&engine) else {
            panic!("{:?}", ask.finding(&engine));
        };
        assert_eq!(found.message, "Payload contains blocked term: \"beta\"");
        let hits: Vec<_> =
            found.hits.iter().map(|hit| (hit.path.as_str(), hit.excerpt.as_str())).collect();
        assert_eq!(hits, [("$.a", "alpha"), ("$.b[1]", "alpha beta alpha")]);
        assert_eq!(found.total, 2);
    }
}
