//! Parses [`AllowedTypes`] and extracts its facts.

use payloads::{Payload, View};
use policy::facts::{Finding, Objection};
use policy::rules::AllowedTypes;
use serde_json::Value;
use yaml_reader::{Node, Report};

pub(super) fn parse(node: &Node, report: &mut Report<'_>) -> Option<AllowedTypes> {
    let written = report.text_list(node)?;
    let allowed =
        written.iter().map(|name| name.trim_start_matches('.').to_ascii_lowercase()).collect();
    Some(AllowedTypes { allowed })
}

pub(super) fn facts(rule: &AllowedTypes, view: &View<'_>) -> Finding {
    let media = view.media_type.as_deref();
    let objection = |name: &str| {
        let is_allowed = |one: &String| one == name || Some(one.as_str()) == media;
        (!rule.allowed.iter().any(is_allowed)).then(|| {
            let allowed = rule.allowed.join(", ");
            format!("Payload type '{name}' not allowed. Allowed: [{allowed}]")
        })
    };
    if let Some(message) = view.payload_type.as_deref().and_then(objection) {
        return Finding::Found(Objection::saying(message));
    }
    let (Payload::Text(text) | Payload::Reference(text) | Payload::Json(Value::String(text))) =
        view.sent
    else {
        return Finding::Silent;
    };
    match extension(text).filter(|_| media.is_none()).and_then(|name| objection(&name)) {
        None => Finding::Silent,
        // `annual report.exe` is a file, and `visit example.com` is not.
        Some(message) if text.trim().contains(char::is_whitespace) => {
            Finding::Failed(format!("The text may be a file name. {message}"))
        }
        Some(message) => Finding::Found(Objection::saying(message)),
    }
}

/// The extension of a text that may be a file name or a file's URL, in lower case.
fn extension(text: &str) -> Option<String> {
    const NAME_BYTES_MAX: usize = 1_024;
    const EXTENSION_BYTES_MAX: usize = 24;
    let text = text.trim().trim_matches(['"', '\'']);
    let path = match text.split_once("://") {
        Some((_, url)) => url.split(['?', '#']).next()?.split_once('/')?.1,
        None => text,
    };
    // Windows drops the dots at the end of a name.
    let name = path.rsplit(['/', '\\']).next()?.trim_end_matches('.');
    if name.len() > NAME_BYTES_MAX || text.contains('\n') {
        return None;
    }
    let (_, extension) = name.rsplit_once('.')?;
    // Neither `1.5` nor `the price is 1.5` is a file, but `backup.001` is.
    let lettered = if name.contains(' ') { extension } else { name };
    let is_extension = extension.len() <= EXTENSION_BYTES_MAX
        && extension.chars().all(|sign| sign.is_alphanumeric() || "-_+~%".contains(sign))
        && lettered.contains(char::is_alphabetic);
    is_extension.then(|| extension.to_lowercase())
}

#[cfg(test)]
mod tests {
    use policy::facts::Finding;
    use types::Outcome::{Allow, Block, Hold};

    use crate::common::{Ask, gate, named, refused, says};

    const PDF: &str = "Payload type 'pdf' not allowed. Allowed: [csv, json]";

    #[test]
    #[rustfmt::skip]
    fn types_are_a_list_of_texts() {
        refused(&[
            ("allowed_types: csv\n", "1:16: expected a list of texts, found text"),
            ("allowed_types: [csv, '']\n", "1:22: expected text, found empty text"),
        ]);
    }

    #[test]
    fn a_type_is_an_ending_or_that_of_a_data_uri() {
        let types = gate("allowed_types: [.CSV, json]");
        says(
            &types,
            &[
                ("a.csv", Allow, ""),
                ("A.CSV", Allow, ""),
                ("data:application/json,%7B%7D", Allow, ""),
                ("a.pdf", Block, PDF),
                ("text", Allow, ""),
                ("{\"type\":\"pdf\"}", Allow, ""),
            ],
        );
        let media = gate("allowed_types: [text/csv]");
        says(
            &media,
            &[
                ("data:text/csv,a", Allow, ""),
                ("data:text/plain,a", Allow, ""),
                ("data:text/html,a", Block, "Payload type 'html' not allowed. Allowed: [text/csv]"),
            ],
        );
        assert_eq!(Ask::to("r").finding(&types), Finding::Silent, "nothing was sent");
    }

    #[test]
    #[rustfmt::skip]
    fn an_unknown_extension_is_a_type_too() {
        let types = gate("allowed_types: [csv, png]");
        let cases = [
            ("setup.exe", Block), ("leads.csv.EXE", Block), ("leads.csv#.exe", Block),
            ("setup.exe.", Block), (r"C:\Users\ann\run.ps1", Block), (".env", Block),
            ("backup.001", Block), ("https://files.example/a.docx?name=a.csv", Block),
            ("annual report.exe", Hold), ("annual report.pdf", Hold),
            ("logo.png", Allow), ("https://files.example/a.csv?v=1.2", Allow),
            ("https://files.example", Allow), ("12.50", Allow), ("the price is 1.5", Allow),
            ("Done.", Allow), ("Hello Ann,\nsee example.com", Allow), (r#"{"a":"b.c"}"#, Allow),
        ];
        for (text, outcome) in cases {
            assert_eq!(Ask::to("r").text(text).judged(&types).outcome, outcome, "{text}");
        }
    }

    #[test]
    fn a_named_policy_blocks_alike() {
        let engine = named("allowed_types: [csv, json]");
        let waits = "Awaiting review";
        says(&engine, &[("a.pdf", Block, PDF), ("a.csv", Hold, waits), ("text", Hold, waits)]);
    }
}
