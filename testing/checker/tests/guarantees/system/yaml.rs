//! Policies and destinations as an operator would write them.

use std::fmt;

use super::json;
use crate::scenario::*;

/// Nothing connects to these addresses, because the checker plays the executor.
pub(super) const DESTINATIONS: [(&str, &str); 3] = [
    ("accounts", "{kind: http, url: 'https://bank.example', read_only: true}"),
    (
        "bank.debit",
        "{kind: http, order_by: records.0.id, if_unreachable: wait, \
         request: {url: 'https://bank.example'}}",
    ),
    (
        "bank.mandate",
        "{kind: rest, order_by: records.0.id, read: {url: 'https://bank.example/{{ record.id }}'}, \
         write: {url: 'https://bank.example/{{ record.id }}'}}",
    ),
];

/// It has no room for the `before` that previews and rollbacks add to a record.
const SCHEMA: &str = "schema: {properties: {records: {items: {additionalProperties: false, \
    properties: {id: {}, set: {properties: {amount: {type: number}}}}}}}}";

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Payout => "bank.payout",
            Self::Debit => "bank.debit",
            Self::Mandate => "bank.mandate",
        })
    }
}

impl fmt::Display for Policy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pin = match self.pin {
            None => "",
            Some(Field::Balance) => ", pin: [balance]",
            Some(Field::Payee) => ", pin: [payee.id]",
            Some(Field::Manager) => ", pin: [manager]",
            Some(Field::All) => ", pin: all",
        };
        self.write_declarations(f)?;
        // These spellings mean the same, but need the feature level that declarations need.
        let (key, all) = if self.declarations == Declarations::Nothing {
            (format!("{{{}}}", self.account()), "bank.*")
        } else {
            writeln!(f, "expressions: {{account: '{}'}}", self.account())?;
            ("{expr.account}".to_owned(), "[bank.payout, bank.debit, bank.mandate]")
        };
        writeln!(f, "lookups:")?;
        let retry = if self.retries { format!(", retry_for: {RETRY}s") } else { String::new() };
        writeln!(f, "  account: {{destination: accounts, path: '/{key}'{pin}{retry}}}")?;
        writeln!(f, "gates:{}", if self.gates.is_empty() { " []" } else { "" })?;
        for gate in &self.gates {
            if gate.is_renamed {
                writeln!(f, "  - name: renamed-{0}\n    formerly: gate-{0}", gate.id)?;
            } else {
                writeln!(f, "  - name: gate-{}", gate.id)?;
            }
            writeln!(
                f,
                "    resource: {}",
                gate.resource.map_or(all.into(), |one| one.to_string())
            )?;
            if self.lists_triggers {
                writeln!(f, "    trigger: write")?;
            }
            if gate.is_restricted {
                writeln!(f, "    visible_to: [finance]")?;
            }
            if gate.is_shadow {
                writeln!(f, "    mode: shadow")?;
            }
            if let Some(when) = gate.when {
                writeln!(f, "    when: {}", self.condition(when))?;
            }
            writeln!(f, "    policies:")?;
            for rule in &gate.rules {
                writeln!(f, "      - {}: {}", rule.key(), self.settings(*rule))?;
                if let Some(who) = gate.approvers_of(*rule) {
                    writeln!(f, "        approvers: {}", self.settings(Rule::Approvers(who)))?;
                }
            }
        }
        Ok(())
    }
}

/// The id of the gate with this name.
pub(super) fn gate_id(name: &str) -> Option<usize> {
    name.rsplit_once('-')?.1.parse().ok()
}

impl Policy {
    fn write_declarations(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.declarations == Declarations::Nothing {
            return Ok(());
        }
        let meanings = format!(
            "subjects: {{account: 'payload.records[0].id'}}, amount: \
             {{value: 'decimal(payload.records[0].set.amount) * {}', currency: USD, unit: minor}}",
            if self.doubles_amounts { 200 } else { 100 }
        );
        let keys = [self.has_schema.then_some(SCHEMA), self.has_meanings().then_some(&*meanings)];
        let keys = Vec::from_iter(keys.into_iter().flatten()).join(", ");
        writeln!(f, "resources_complete: true\nresources:")?;
        let all = [Resource::Payout, Resource::Debit, Resource::Mandate].into_iter();
        all.filter(|one| self.declares(*one)).try_for_each(|one| writeln!(f, "  {one}: {{{keys}}}"))
    }

    fn settings(&self, rule: Rule) -> String {
        match rule {
            Rule::HoldAlways => "always".into(),
            Rule::HoldAllWeek => "{timezone: UTC}".into(),
            Rule::HoldWhen(test) | Rule::BlockWhen(test) => self.condition(test),
            Rule::ConfirmWhen(test) => {
                format!("{{if: '{}', owner_may_confirm: true}}", self.condition(test))
            }
            Rule::HoldManyRecords | Rule::AllowFewRecords => "10".into(),
            Rule::HoldOrgWide => "org_wide".into(),
            Rule::HoldPlaceholders => "{patterns: ['{{*}}']}".into(),
            Rule::HoldClearing => "{fields: [note]}".into(),
            Rule::HoldDoubling => "{percent: 100, fields: [amount]}".into(),
            Rule::BlockAmountOver(max) => format!("[{{path: amount, max: {max}}}]"),
            Rule::BlockTerms => "[confidential]".into(),
            Rule::BlockCardNumbers => "[card_number]".into(),
            Rule::BlockOutsiders => "[bank.example]".into(),
            Rule::OnlyResource(resource) => format!("[{resource}]"),
            Rule::RateLimit => format!("{{per_agent_per_hour: {RATE_LIMIT}}}"),
            Rule::Dedup => format!("{{window_seconds: {WINDOW}, key: records.0.id}}"),
            Rule::Budget(budget) => self.budget(budget),
            Rule::RequireEarlier(order) | Rule::HoldAfter(order) => format!(
                "{{resource: {}, same: '{}', within: {WINDOW}s, outcome: {}}}",
                order.resource,
                self.account(),
                outcome(order.blocks),
            ),
            Rule::Approvers(Approvers::AnyTwo) => "2".into(),
            Rule::Approvers(Approvers::Finance) => "{group: finance, count: 1}".into(),
            Rule::Approvers(Approvers::FinanceOrLaterSecurity) => {
                let escalate = format!("{{after: {ESCALATION}s, to: security}}");
                format!("{{all_of: [{{group: finance, count: 1, escalate: {escalate}}}]}}")
            }
            Rule::Approvers(Approvers::FinanceAndSecurity) => {
                "{all_of: [{group: finance, count: 1}, {group: security, count: 1}]}".into()
            }
            Rule::Approvers(Approvers::From(source, demand)) => self.named(source, demand),
            Rule::ExcludeRevisers => "false".into(),
            Rule::RequireDigest => "true".into(),
            Rule::ExpiresSoon => format!("{SHORT_EXPIRY}s"),
        }
    }

    fn named(&self, source: Source, demand: Demand) -> String {
        let rows = TABLE.map(|(amount, names)| format!("'{amount}': {}", json::names(names)));
        let table = format!("{{by: '{}', table: {{{}}}}}", self.amount(), rows.join(", "));
        let from = if source == Source::Lookup { "lookup.account.manager" } else { &table };
        let entry = |from: &str, more: &str| format!("{{from: {from}, fallback: finance{more}}}");
        let beside = |other: &str| format!("{{all_of: [{}, {other}]}}", entry(from, ""));
        match demand {
            Demand::One => entry(from, ""),
            Demand::Two => entry(from, ", count: 2"),
            Demand::OneOrLaterSecurity => {
                entry(from, &format!(", escalate: {{after: {ESCALATION}s, to: security}}"))
            }
            Demand::OneAndFinance => beside("{group: finance, count: 1}"),
            Demand::OneAndTable => beside(&entry(&table, "")),
        }
    }

    fn budget(&self, budget: Budget) -> String {
        let measure = match budget.measure {
            Measure::Intents => String::new(),
            Measure::Sum if self.has_meanings() => "sum: amount, currency: USD, ".into(),
            Measure::Sum => format!("sum: '{}', ", self.amount()),
            Measure::DistinctAccounts => format!("distinct: '{}', ", self.account()),
        };
        let per = match budget.per {
            Per::Everybody => String::new(),
            Per::Account => format!("per: ['{}'], ", self.account()),
            Per::Payee => "per: [lookup.account.payee.id], ".into(),
        };
        let max = budget.max.map_or("lookup.account.balance".into(), |max| max.to_string());
        let over = outcome(budget.blocks);
        format!("[{{name: limit, {measure}{per}max: {max}, within: {WINDOW}s, over: {over}}}]")
    }

    fn condition(&self, condition: Condition) -> String {
        let amount = self.amount();
        // Up to feature level 16, the guard hides that `before` has no account.
        let (guard, account) = if self.reads_before {
            ("has(before.account) && ", "before.account")
        } else {
            ("", "lookup.account")
        };
        match condition {
            Condition::AmountOver(limit) => format!("{amount} > {limit}"),
            Condition::DecimalOver(limit) if self.has_meanings() => format!("amount > {limit}"),
            Condition::DecimalOver(limit) => format!("decimal({amount}) > {limit}"),
            Condition::AmountOverBalance => format!("{guard}{amount} > {account}.balance"),
            Condition::BalanceOver(limit) => format!("{guard}{account}.balance > {limit}"),
            Condition::UnlessRollback(limit) => format!("(!rollback && {amount} > {limit})"),
            Condition::PayeeIs(payee) => format!("{guard}{account}.payee.id == {payee}"),
            Condition::AmountRises => format!("decimal({amount}) > decimal(before.amount)"),
        }
    }

    pub(super) fn amount(&self) -> &'static str {
        if self.is_per_record { "record.amount" } else { "payload.records[0].set.amount" }
    }

    fn account(&self) -> &'static str {
        if self.has_meanings() {
            "subjects.account"
        } else if self.is_per_record {
            "record.id"
        } else {
            "payload.records[0].id"
        }
    }
}

fn outcome(blocks: bool) -> &'static str {
    if blocks { "block" } else { "hold" }
}
