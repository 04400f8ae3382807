//! Parses [`RequireApprovals`].

use policy::approvers::ApproversFrom;
use policy::rules::RequireApprovals;
use policy::{Escalation, GroupNeed};
use types::group::{GROUP_NAME, is_group_name};
use types::limits::{APPROVALS_MAX, EXPIRES_IN_MS_MAX, RULE_GROUPS_MAX};
use yaml_reader::{Fields, Node, Report};

use crate::compile::approvers::read_from;

/// Keys by which other products decide when time runs out.
const ON_TIMEOUT: [&str; 4] = ["on_timeout", "on_expiry", "on_no_response", "then"];

/// One entry of `all_of`.
enum Entry {
    Group(GroupNeed),
    From(ApproversFrom),
}

pub(crate) fn parse(node: &Node, report: &mut Report<'_>) -> Option<RequireApprovals> {
    let mut rule = RequireApprovals { count: 1, all_of: Vec::new(), from: Vec::new() };
    if !node.is_map() {
        return Some(RequireApprovals { count: people(node, report)?, ..rule });
    }
    let is_one_entry = ["group", "from", "fallback"].iter().any(|key| has_key(node, key));
    let items = if is_one_entry { std::slice::from_ref(node) } else { items(node, report)? };
    for item in items {
        match entry(item, report)? {
            Entry::From(from) => rule.from.push(from),
            Entry::Group(need) if rule.all_of.iter().any(|other| other.group == need.group) => {
                let message = format!("group `{}` comes twice; add up its counts", need.group);
                report.error(item, &message);
                return None;
            }
            Entry::Group(need) => rule.all_of.push(need),
        }
    }
    rule.all_of.sort_by(|one, other| one.group.cmp(&other.group));
    let count: u32 = rule.needs(&[]).iter().map(|need| need.count).sum();
    if count > APPROVALS_MAX {
        report.error(node, &format!("{count} approvals in all; at most {APPROVALS_MAX}"));
        return None;
    }
    rule.count = rule.all_of.iter().map(|need| need.count).sum::<u32>().max(1);
    Some(rule)
}

fn has_key(node: &Node, wanted: &str) -> bool {
    node.map().unwrap_or_default().iter().any(|(key, _)| key.written() == Some(wanted))
}

fn items<'n>(node: &'n Node, report: &mut Report<'_>) -> Option<&'n [Node]> {
    nothing_on_timeout(node, report)?;
    let fields = report.fields(node, &["all_of"])?;
    let list = report.required(node, &fields, "all_of")?;
    let items = list.list().filter(|items| (1..=RULE_GROUPS_MAX).contains(&items.len()));
    if items.is_none() {
        let example = "[{group: security, count: 2}]";
        report.error(list, &format!("expected 1 to {RULE_GROUPS_MAX} groups, such as {example}"));
    }
    items
}

fn entry(node: &Node, report: &mut Report<'_>) -> Option<Entry> {
    nothing_on_timeout(node, report)?;
    if !has_key(node, "from") && !has_key(node, "fallback") {
        let fields = report.fields(node, &["group", "count", "escalate"])?;
        let name = report.required(node, &fields, "group")?;
        return need(name, &fields, report).map(Entry::Group);
    }
    let fields = report.fields(node, &["from", "fallback", "count", "escalate"])?;
    let (source, names) = read_from(report.required(node, &fields, "from")?, report)?;
    let Some(name) = fields.get("fallback") else {
        let why = "`fallback` is missing; name the group that approves if the data names nobody \
                   who may";
        report.error(node, why);
        return None;
    };
    Some(Entry::From(ApproversFrom { source, names, fallback: need(name, &fields, report)? }))
}

fn need(name: &Node, fields: &Fields<'_>, report: &mut Report<'_>) -> Option<GroupNeed> {
    let group = group(name, report)?;
    let count = fields.get("count").map_or(Some(1), |count| people(count, report))?;
    let escalation = match fields.get("escalate") {
        None => None,
        Some(node) => Some(escalation(node, report)?),
    };
    Some(GroupNeed { group, count, escalation, named: None })
}

fn escalation(node: &Node, report: &mut Report<'_>) -> Option<Escalation> {
    nothing_on_timeout(node, report)?;
    let fields = report.fields(node, &["after", "to"])?;
    let after = report.required(node, &fields, "after")?;
    let after_ms = report.span(after, "the time", EXPIRES_IN_MS_MAX)?;
    let to = group(report.required(node, &fields, "to")?, report)?;
    Some(Escalation { after_ms, to })
}

fn nothing_on_timeout(node: &Node, report: &mut Report<'_>) -> Option<()> {
    let is_one = |key: &&Node| key.written().is_some_and(|key| ON_TIMEOUT.contains(&key));
    let Some(key) = node.map().unwrap_or_default().iter().map(|(key, _)| key).find(is_one) else {
        return Some(());
    };
    let message = "a time-out never approves: an intent that nobody decides expires; to let \
                   more people decide, write `escalate: {after: 4h, to: GROUP}`";
    report.error(key, message);
    None
}

fn group(node: &Node, report: &mut Report<'_>) -> Option<String> {
    let name = report.text(node)?;
    if !is_group_name(&name) {
        report.error(node, GROUP_NAME);
        return None;
    }
    Some(name)
}

fn people(node: &Node, report: &mut Report<'_>) -> Option<u32> {
    let count = report.whole_number(node, u64::from(APPROVALS_MAX))?;
    if count == 0 {
        report.error(node, "at least one person must approve");
        return None;
    }
    u32::try_from(count).ok()
}

#[cfg(test)]
mod tests {
    use policy::facts::Finding;
    use policy::rules::RuleKind;
    use types::Outcome::{Allow, Block, Hold};

    use super::RequireApprovals;
    use crate::common::{Ask, compiled, engine, gate, named, refused};

    #[test]
    fn it_is_a_number_of_people_within_its_limit() {
        refused(&[
            (
                "require_approvals: {all_off: []}\n",
                "1:21: unknown key `all_off` (did you mean `all_of`?)",
            ),
            ("require_approvals: two\n", "1:20: expected a whole number, found text"),
            ("require_approvals: 0\n", "1:20: at least one person must approve"),
            ("require_approvals: 33\n", "1:20: expected a whole number from 0 up to 32, found 33"),
        ]);
        for (text, count) in [("require_approvals: 1", 1), ("require_approvals: 32", 32)] {
            let rules = &compiled(&[("p.yaml", text)]).set.named[0].rules.rules;
            let expected = RequireApprovals { count, all_of: vec![], from: vec![] };
            assert_eq!(rules[0].kind, RuleKind::RequireApprovals(expected), "{text}");
        }
    }

    #[test]
    fn groups_are_named_once_and_no_time_out_approves() {
        let never = "a time-out never approves: an intent that nobody decides expires; to let more \
                     people decide, write `escalate: {after: 4h, to: GROUP}`";
        let cases = [
            ("{all_of: []}", 29, "expected 1 to 8 groups, such as [{group: security, count: 2}]"),
            ("{all_of: [{group: a}, {group: a}]}", 42, "group `a` comes twice; add up its counts"),
            ("{all_of: [{count: 1}]}", 30, "`group` is missing"),
            ("{group: a, count: 0}", 38, "at least one person must approve"),
            ("{group: a b}", 28, types::group::GROUP_NAME),
            (
                "{all_of: [{group: a, count: 32}, {group: b}]}",
                20,
                "33 approvals in all; at most 32",
            ),
            ("{group: a, escalate: {after: 1h}}", 41, "`to` is missing"),
            ("{all_of: [{group: a}], on_timeout: approve}", 43, never),
            ("{group: a, on_expiry: approve}", 31, never),
            ("{group: a, escalate: {after: 1h, then: approve}}", 53, never),
        ];
        for (rule, column, message) in cases {
            refused(&[(
                &format!("require_approvals: {rule}\n"),
                &format!("1:{column}: {message}"),
            )]);
        }
    }

    #[test]
    fn groups_of_all_that_matched_add_up_and_escalate_only_if_all_agree() {
        let to = |group: &str, hours: u32| format!("escalate: {{after: {hours}h, to: {group}}}");
        let cases = [
            ("{group: b}".into(), "{group: a, count: 2}".into(), "3: a 2, b 1"),
            ("{group: a}".into(), "{all_of: [{group: a, count: 2}]}".into(), "2: a 2"),
            ("{group: a}".into(), "3".into(), "3: a 1"),
            (format!("{{group: a, {}}}", to("x", 1)), "1".into(), "1: a 1 x 1h"),
            (format!("{{group: a, {}}}", to("x", 1)), "{group: a}".into(), "1: a 1"),
            (
                format!("{{group: a, {}}}", to("x", 1)),
                format!("{{group: a, {}}}", to("y", 1)),
                "1: a 1",
            ),
            (
                format!("{{group: a, {}}}", to("x", 2)),
                format!("{{group: a, {}}}", to("x", 1)),
                "1: a 1 x 2h",
            ),
        ];
        let cases: [(String, String, &str); 7] = cases;
        for (one, other, expected) in cases {
            let engine =
                gate(&format!("{{require_approvals: {one}}}, {{require_approvals: {other}}}"));
            let rule = Ask::under(&engine).judged(&engine).approvals;
            let shown = rule.all_of.iter().map(|need| {
                let to = need.escalation.as_ref();
                let to = to.map(|to| format!(" {} {}h", to.to, to.after_ms / 3_600_000));
                format!("{} {}{}", need.group, need.count, to.unwrap_or_default())
            });
            let shown = format!("{}: {}", rule.count, shown.collect::<Vec<_>>().join(", "));
            assert_eq!(shown, expected, "{one} and {other}");
        }
    }

    #[test]
    fn it_counts_and_never_holds_by_itself() {
        let hold = "{require_approval: always}";
        let cases = [
            (gate("require_approvals: 2"), Allow, 2),
            (gate(hold), Hold, 1),
            (gate(&format!("require_approvals: 2, {hold}")), Hold, 2),
            (gate(&format!("require_approvals: 2, {hold}, {{require_approvals: 3}}")), Hold, 3),
            (gate(&format!("require_approvals: 3, {hold}, {{require_approvals: 2}}")), Hold, 3),
            (gate("require_approvals: 2, {block_if_terms: [x]}"), Block, 2),
            (named("require_approvals: 2"), Hold, 2),
            (named("require_approvals: 2\nauto_approve_under: 1"), Allow, 2),
            (named("require_approvals: 2\nblock_if_terms: [x]"), Block, 2),
        ];
        for (row, (engine, outcome, count)) in cases.iter().enumerate() {
            let judgement = Ask::under(engine).claim(1).text("x").judged(engine);
            assert_eq!((judgement.outcome, judgement.approvals.count), (*outcome, *count), "{row}");
            assert!(judgement.approvals.all_of.is_empty(), "{row}");
            assert!(judgement.reasons.iter().all(|reason| reason.rule != "require_approvals"));
        }
        assert_eq!(Ask::under(&cases[0].0).finding(&cases[0].0), Finding::Silent);
    }

    #[test]
    fn the_strictest_of_the_flags_counts_and_none_holds() {
        let cases = [
            ("require_approvals: 2", (false, false)),
            ("reviser_may_approve: true", (false, false)),
            ("reviser_may_approve: false", (true, false)),
            ("{reviser_may_approve: false}, {reviser_may_approve: true}", (true, false)),
            ("require_digest: false", (false, false)),
            ("{require_digest: true}, {require_digest: false}", (false, true)),
        ];
        for (rules, expected) in cases {
            let engine = gate(rules);
            let judgement = Ask::under(&engine).judged(&engine);
            let rule = judgement.approvals;
            assert_eq!((rule.excludes_revisers, rule.requires_digest), expected, "{rules}");
            assert_eq!(judgement.outcome, Allow, "{rules}");
        }
    }

    #[test]
    fn the_largest_number_of_all_that_matched_counts() {
        let gates = "gates: [{name: a, resource: r, policies: [{require_approvals: 2}]}, \
                     {name: b, resource: other, policies: [{require_approvals: 9}]}]";
        let engine = engine(&[("g.yaml", gates), ("p.yaml", "require_approvals: 4")]);
        assert_eq!(Ask::to("r").judged(&engine).approvals.count, 2);
        assert_eq!(Ask::to("r").policy("p").judged(&engine).approvals.count, 4);
        assert_eq!(Ask::to("other").policy("p").judged(&engine).approvals.count, 9);
    }
}
