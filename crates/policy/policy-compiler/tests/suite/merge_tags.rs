//! A corpus of texts: what mailers, templating tools and programs leave unfilled is held by the
//! bare rule `require_approval_if_template_error`, and ordinary text passes.
//!
//! The texts and their format are in `tests/merge-tags`. They are labelled by a model.

use types::Outcome;

use crate::common::{Ask, gate, shown};

const UNFILLED: &str = include_str!("../merge-tags/unfilled.txt");
const INNOCENT: &str = include_str!("../merge-tags/innocent.txt");

/// Every third kind was held out while the rule was tuned.
const KEPT_OUT: usize = 3;

/// Texts and how many of them were held.
#[derive(Default)]
struct Rate {
    held: usize,
    texts: usize,
}

impl Rate {
    fn count(&mut self, held: bool) {
        self.texts += 1;
        self.held += usize::from(held);
    }

    fn percent(&self) -> String {
        let hundredths = self.held * 10_000 / self.texts.max(1);
        format!("{}.{:02} % ({} of {})", hundredths / 100, hundredths % 100, self.held, self.texts)
    }
}

/// Checks every text with the rule: the rates of tuned and of held-out kinds, and the texts that
/// were judged other than `expected`.
fn judged(corpus: &str, expected: Outcome) -> ([Rate; 2], Vec<String>) {
    let engine = gate("require_approval_if_template_error");
    let (mut rates, mut wrong) = (<[Rate; 2]>::default(), Vec::new());
    let (mut kind, mut kinds) = ("", 0);
    for line in corpus.lines().filter(|line| !matches!(*line, "" | "#") && !line.starts_with("# "))
    {
        if let Some(name) = line.strip_prefix("== ") {
            (kind, kinds) = (name, kinds + 1);
            continue;
        }
        let payload = serde_json::json!({ "body": line.replace('⏎', "\n") }).to_string();
        let outcome = Ask::to("r").json(&payload).judged(&engine).outcome;
        let kept_out = kinds % KEPT_OUT == 0;
        rates[usize::from(kept_out)].count(outcome == Outcome::Hold);
        if outcome != expected {
            wrong.push(format!("{kind}: {line}"));
        }
    }
    (rates, wrong)
}

#[test]
fn unfilled_templates_are_held_and_ordinary_text_passes() {
    let (unfilled, missed) = judged(UNFILLED, Outcome::Hold);
    let (innocent, false_holds) = judged(INNOCENT, Outcome::Allow);
    for (name, index) in [("tuned", 0), ("kept out", 1)] {
        let (recall, held) = (unfilled[index].percent(), innocent[index].percent());
        shown(&format!("merge tags, {name} kinds: recall {recall}, false holds {held}"));
    }
    let texts = |rates: &[Rate; 2]| rates[0].texts + rates[1].texts;
    let (unfilled, innocent) = (texts(&unfilled), texts(&innocent));
    assert!(unfilled >= 250 && innocent >= 250, "{unfilled} and {innocent} texts");
    assert!(missed.len() * 100 <= unfilled * 2, "recall is below 98 %: {missed:#?}");
    assert!(false_holds.len() * 100 <= innocent, "more than 1 % is held falsely: {false_holds:#?}");
}

#[test]
fn every_kind_names_its_source() {
    let kinds = UNFILLED.lines().filter_map(|line| line.strip_prefix("== "));
    let kinds: Vec<_> = kinds.map(|kind| kind.split_once(" | ").unwrap_or((kind, ""))).collect();
    let is_page = |source: &str| source.trim_start_matches("third party: ").starts_with("http");
    let without: Vec<_> = kinds.iter().filter(|(_, source)| !is_page(source)).copied().collect();
    assert_eq!(without, [("zoho campaigns", "not verified"), ("percent-encoded", "not verified")]);
    let own = [
        ("mailchimp", "mailchimp.com"),
        ("sendgrid substitution tags", "twilio.com"),
        ("salesforce classic", "help.salesforce.com"),
        ("marketing cloud", "help.salesforce.com"),
        ("hubspot", "developers.hubspot.com"),
        ("brevo", "help.brevo.com"),
        ("word mail merge", "support.microsoft.com"),
        ("liquid", "shopify.github.io"),
        ("handlebars", "github.com/handlebars-lang"),
        ("erb", "docs.ruby-lang.org"),
    ];
    for (name, site) in own {
        let cites = |(kind, source): &(&str, &str)| {
            *kind == name && source.starts_with(&format!("https://{site}/"))
        };
        assert!(kinds.iter().any(cites), "{name} does not cite {site}");
    }
}
