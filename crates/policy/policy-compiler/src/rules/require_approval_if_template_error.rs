//! Parses [`RequireApprovalIfTemplateError`] and extracts its facts.

use payloads::text::path::Path;
use payloads::text::tokens::{Pattern, Scanner};
use payloads::text::walk::{self, Hits};
use payloads::{Content, View};
use policy::facts::Finding;
use policy::rules::RequireApprovalIfTemplateError;
use yaml_reader::{Node, Report};

pub(super) const OPTIONS: [&str; 2] = ["patterns", "fields"];

pub(super) fn parse(
    node: &Node,
    report: &mut Report<'_>,
) -> Option<RequireApprovalIfTemplateError> {
    let mut rule = RequireApprovalIfTemplateError { patterns: None, fields: None };
    if node.is_null() {
        return Some(rule);
    }
    let fields = report.fields(node, &OPTIONS)?;
    if let Some(list) = fields.get("patterns") {
        let patterns = report.sought_texts(list)?;
        for (pattern, item) in patterns.iter().zip(list.list().unwrap_or_default()) {
            if Pattern::parse(pattern).is_none() {
                report.error(item, "a pattern needs some text besides `*`");
                return None;
            }
        }
        rule.patterns = Some(patterns);
    }
    if let Some(names) = fields.get("fields") {
        rule.fields = Some(report.paths(names)?);
    }
    Some(rule)
}

/// `None` if a pattern has no literal text.
pub(super) fn prepare(rule: &RequireApprovalIfTemplateError) -> Option<Scanner> {
    match &rule.patterns {
        None => Some(Scanner::Defaults),
        Some(patterns) => {
            let parsed: Option<_> =
                patterns.iter().map(|pattern| Pattern::parse(pattern)).collect();
            Some(Scanner::of(parsed?))
        }
    }
}

pub(super) fn facts(
    rule: &RequireApprovalIfTemplateError,
    scanner: &Scanner,
    view: &View<'_>,
) -> Finding {
    let mut hits = Hits::default();
    match &view.content {
        Content::Absent => return Finding::Silent,
        Content::Opaque(_) => {
            let message = "the payload's text cannot be read, so its templates cannot be checked";
            return Finding::Failed(message.into());
        }
        Content::Text(text) => {
            scanner.scan(text, &mut |token| hits.add(&Path::Root, token));
        }
        Content::Json(value) => walk::strings(value, &mut |text, path| {
            if wants(rule, path) {
                scanner.scan(text, &mut |token| hits.add(path, token));
            }
        }),
    }
    // Decoding a text leaves out the words around its data.
    if hits.total == 0 {
        for (place, text) in view.whole_texts() {
            place.with(&mut |path| {
                if wants(rule, path) {
                    scanner.scan(text, &mut |token| hits.add(path, token));
                }
            });
        }
    }
    let Some(first) = hits.first_excerpt() else {
        return Finding::Silent;
    };
    let message = match hits.total {
        1 => format!("Template error: {first} was not filled in"),
        total => {
            format!("Template error: {first} and {} more were not filled in", total - 1)
        }
    };
    Finding::Found(hits.found(message))
}

fn wants(rule: &RequireApprovalIfTemplateError, path: &Path<'_>) -> bool {
    rule.fields.as_ref().is_none_or(|fields| fields.iter().any(|field| path.is_at_or_below(field)))
}

#[cfg(test)]
mod tests {
    use policy::facts::Finding;
    use types::Outcome::{Allow, Hold};

    use crate::common::{Ask, gate, named, refused, says, says_of_counts};

    const X: &str = "Template error: {{x}} was not filled in";
    const UNSEEN: &str = "the payload's text cannot be read, so its templates cannot be checked";

    #[test]
    #[rustfmt::skip]
    fn patterns_and_fields_are_lists_of_what_can_match() {
        refused(&[
            ("require_approval_if_template_error: {patterns: ['**']}\n",
             "1:49: a pattern needs some text besides `*`"),
            ("require_approval_if_template_error: {patterns: '<*>'}\n",
             "1:48: expected a list of texts, found text"),
            ("require_approval_if_template_error: {fields: [a.]}\n",
             "1:47: expected a dot path such as `customer.id`"),
            ("require_approval_if_template_error: {field: [a]}\n",
             "1:38: unknown key `field` (did you mean `fields`?)"),
        ]);
    }

    #[test]
    #[rustfmt::skip]
    fn every_string_is_scanned_and_no_key() {
        let template = gate("require_approval_if_template_error");
        says(&template, &[
            ("Hello {{name}}", Hold, "Template error: {{name}} was not filled in"),
            ("Hello Ada", Allow, ""),
            ("{\"a\":\"\\u007b\\u007bx}}\",\"b\":null}", Hold, X),
            ("{\"{{key}}\":\"fine\"}", Allow, ""),
            ("letter.pdf", Hold, UNSEEN),
            ("Hi {{x}}, see:\n```\n[1]\n```\n", Hold, X),
        ]);
        assert_eq!(Ask::to("r").judged(&template).outcome, Allow, "nothing was sent");
        let only_body = gate("require_approval_if_template_error: {fields: [body]}");
        says(&only_body, &[
            ("{\"subject\":\"{{x}}\",\"body\":\"ok\"}", Allow, ""),
            ("{\"m\":[{\"body\":{\"html\":\"{{x}}\"}}]}", Hold, X),
            ("{{x}}", Hold, X),
        ]);
        let own = gate("require_approval_if_template_error: {patterns: ['<<*>>']}");
        says(&own, &[
            ("Hello <<name>>", Hold, "Template error: <<name>> was not filled in"),
            ("Hello {{name}}", Allow, ""),
        ]);
    }

    /// One text for each way in which mailers, HTML and programs leave a name open.
    #[test]
    #[rustfmt::skip]
    fn what_common_mailers_leave_is_held() {
        let template = gate("require_approval_if_template_error");
        let held = |token: &str| format!("Template error: {token} was not filled in");
        let cases = [
            ("Hi {{nick}}!", "{{nick}}"),
            ("Dear *|LNAME|*, hello", "*|LNAME|*"),
            ("Hey %%City%% people", "%%City%%"),
            ("Hola [Last Name]!", "[Last Name]"),
            ("Your plan, {user_name}, ends", "{user_name}"),
            ("See %recipient.seat%.", "%recipient.seat%"),
            ("Owner: {!Lead.Owner}", "{!Lead.Owner}"),
            ("Hi [% nick | default %]", "[% nick | default %]"),
            ("In ###city_name### today", "###city_name###"),
            ("https://x.example/%7B%7Bstop%7D%7D", "{{stop}}"),
            ("<p>&#123;&#123;nick&#125;&#125;</p>", "{{nick}}"),
            ("Good morning None!", "None"),
            ("Hey nan,", "nan"),
            ("Liebe NULL,", "NULL"),
            ("Hallo N/A,", "N/A"),
            ("Hey , are you there", "Hey ,"),
        ];
        for (text, token) in cases {
            says(&template, &[(text, Hold, &held(token))]);
        }
    }

    /// Whatever step of the policy ended the others.
    #[test]
    fn a_named_policy_hears_it_besides_its_steps() {
        let engine = named("auto_approve_under: 1\nrequire_approval_if_template_error:");
        let within = "Record count 1 is within auto-approve threshold (1)";
        says_of_counts(
            &engine,
            &[
                ("{{x}}", Some(1), Hold, X),
                ("leads.csv", Some(1), Hold, UNSEEN),
                ("fine", Some(1), Allow, within),
            ],
        );
    }

    #[test]
    fn hits_are_counted_and_shown_in_their_places() {
        let engine = gate("require_approval_if_template_error");
        let ask = Ask::to("r").json("{\"a\":[\"{{x}} {{y}}\"],\"b\":\"{{z}}\"}");
        let Finding::Found(found) = ask.finding(&engine) else {
            panic!("{:?}", ask.finding(&engine));
        };
        assert_eq!(found.message, "Template error: {{x}} and 2 more were not filled in");
        let hits: Vec<_> =
            found.hits.iter().map(|hit| (hit.path.as_str(), hit.excerpt.as_str())).collect();
        assert_eq!(hits, [("$.a[0]", "{{x}}"), ("$.a[0]", "{{y}}"), ("$.b", "{{z}}")]);
        assert_eq!(found.total, 3);
    }
}
