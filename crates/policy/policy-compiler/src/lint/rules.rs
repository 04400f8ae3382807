//! Checks every expression and path of a set, and whether each rule can ever apply.

use std::collections::BTreeSet;

use expression::Number;
use expression::analysis::{Analysis, Bound, Cases, FieldRead, Scalar, Shape, Type};
use payloads::text::title;
use policy::budgets::{Budget, Measure, Order, Quantity};
use policy::declared::Lookup;
use policy::rules::{FieldCheck, RuleKind, Threshold};
use policy::set::{Environment, GateRules, Rule};
use regex::Regex;
use types::LookupSource;

use super::paths::{self, Reach};
use super::place::Place;
use super::schema;
use super::session::Session;
use super::variables::{Context, descendants};

const AMOUNT: &[Type] = &[Type::Number, Type::Text];
const KEY: &[Type] = &[Type::Text, Type::Number, Type::Bool, Type::Timestamp, Type::Duration];
/// From here on, a limit on the number of payments was more likely meant for their amounts.
const AMOUNT_LIKE_MIN: u64 = 1_000;

/// A condition that stops only what another rule stops anyway.
struct Redundant {
    place: Place,
    why: String,
}

/// Checks the rules of one scope.
struct Checker<'c, 's> {
    session: &'c mut Session<'s>,
    context: Context,
    /// The rule or key that is being checked.
    place: Place,
    /// The cases in which the gate applies.
    applies: Cases,
    has_one_record: bool,
}

pub(super) fn check(session: &mut Session<'_>) {
    let set = session.set;
    for declaration in &set.declarations {
        let mut context = session.shapes.declared_context(&[declaration]);
        let place = Place { document: declaration.document, line: declaration.line };
        for source in declaration.expressions() {
            session.expression(&mut context, place, source, &[]);
        }
    }
    for lookup in &set.lookups {
        check_lookup(session, lookup);
    }
    for scope in session.scopes() {
        let Some(list) = set.list(scope) else { continue };
        let context = session.shapes.context(&set.patterns(scope));
        let mut checker = Checker {
            session,
            has_one_record: context.meanings.contains("amount")
                && !context.anywhere.is_open()
                && descendants(&context.payload).forms().all(|form| form.kind != Type::List),
            context,
            place: Place { document: list.document, line: list.line },
            applies: Cases::possible_if(true),
        };
        if let Some(gate) = set.gate(scope) {
            checker.gate(gate);
        }
        let unreachable = checker.rules(&list.rules);
        let overlays = list.environments.iter().map(|one| checker.environment(one, &list.rules));
        let overlays: Vec<Vec<Redundant>> = overlays.collect();
        let fields = checker.context.fields;
        session.fields.push((scope, fields));
        for Redundant { place, why } in unreachable {
            if overlays.iter().all(|found| found.iter().any(|it| it.place == place)) {
                session.warn(place, format!("this rule never matters, because {why}"));
            }
        }
    }
}

fn check_lookup(session: &mut Session<'_>, lookup: &Lookup) {
    let place = Place { document: lookup.document, line: lookup.line };
    let answer = schema::shape(lookup.schema.as_deref());
    for pin in lookup.pins.iter().filter(|pin| !pin.is_empty()) {
        paths::check_in(session, &answer, place, pin, Reach::ThroughLists);
    }
    let LookupSource::Path(parts) = &lookup.source else { return };
    // `$filter=` and `$count` belong to OData.
    let signs = ["/:", "=:", "=$", "$1", "<", "payload.", "record.", "item.", "lookup."];
    let is_sign = |sign: &&str| parts.iter().any(|part| part.contains(sign));
    let dollar = parts.iter().any(|part| part.ends_with('$')).then_some("$");
    if let Some(sign) = dollar.or_else(|| signs.into_iter().find(is_sign)) {
        let advice = "a key stands in plain braces, as in `/orders/{payload.id}`";
        session.warn(place, format!("`{sign}` is sent as a part of the path; {advice}"));
    }
}

/// Says so if a rule is a budget that is as strict as a condition, and stops smaller amounts.
fn lower_budget(rule: &Rule, when_true: &Cases, blocks: bool) -> Option<String> {
    let RuleKind::Budget(budget) = &rule.kind else { return None };
    let (name, max) = (&budget.name, budget.fixed_max?);
    // A condition may repeat the budget's limit, to give it another message.
    let above = Number::parse(&budget.max)?.add(&Number::from(1_i64))?;
    let is_lower = matches!(&budget.measure, Measure::Sum(source) if source == "amount")
        && (budget.blocks || !blocks)
        && Cases::bounded(Some("amount"), Bound::AtMost(above)).and(when_true).is_impossible();
    is_lower.then(|| {
        format!("the budget `{name}` already stops more than {max}; write both in major units")
    })
}

impl<'s> Checker<'_, 's> {
    fn gate(&mut self, gate: &'s GateRules) {
        if let Some(records) = &gate.records {
            self.place.line = records.line;
            self.has_one_record |= records.is_one;
            if let Some(path) = &records.path {
                let found = self.path(path, Reach::Records);
                let items = found.or(found.children());
                self.context.record =
                    Some(items.field("set").map_or(items.clone(), |it| it.or(items)));
            }
            for path in &records.parts {
                self.path(path, Reach::ThroughLists);
            }
        }
        if let Some(shown) = &gate.presentation {
            self.place.line = shown.line;
            let in_title = shown.title.as_deref().and_then(title::placeholders).unwrap_or_default();
            let has_amount = self.context.meanings.contains("amount");
            let is_path = |name: &&str| !(has_amount && matches!(*name, "amount" | "currency"));
            let in_title = in_title.into_iter().filter(is_path);
            for path in in_title.chain(shown.key_fields.iter().map(String::as_str)) {
                self.path(path, Reach::Exact);
            }
        }
        if let Some(when) = &gate.when {
            self.place.line = when.line;
            if let Some([when_true, _]) = self.condition(&when.source, false) {
                self.applies = when_true;
            }
        }
    }

    /// Checks the rules of an environment like [`Self::rules`], and what they replace.
    fn environment(&mut self, environment: &'s Environment, base: &[Rule]) -> Vec<Redundant> {
        // This is how an environment switches a condition off.
        let is_off =
            |rule: &Rule| matches!(&rule.kind, RuleKind::Condition(it) if it.source == "false");
        let unreachable = self.rules(environment.rules.iter().filter(|rule| !is_off(rule)));
        self.place.line = environment.line;
        for lost in base.iter().filter(|rule| !environment.rules.contains(rule)) {
            let key = lost.kind.key();
            let own = environment.rules.iter().filter(|rule| rule.kind.key() == key);
            let (old, new) = (self.fields_of([lost]), self.fields_of(own));
            if !old.is_empty() && !new.is_empty() && old.is_disjoint(&new) {
                self.warn(format!(
                    "this environment replaces every `{key}`, also that about other fields on \
                     line {}; repeat it here to keep it",
                    lost.line
                ));
            }
        }
        unreachable
    }

    fn fields_of<'r>(&self, rules: impl IntoIterator<Item = &'r Rule>) -> BTreeSet<Vec<String>> {
        let places = rules.into_iter().map(|rule| Place { line: rule.line, ..self.place });
        let places: BTreeSet<Place> = places.collect();
        let fields = self.context.fields.iter().filter(|field| places.contains(&field.place));
        fields.map(|field| field.read.path.clone()).collect()
    }

    /// Returns the conditions that never matter.
    fn rules(&mut self, rules: impl IntoIterator<Item = &'s Rule>) -> Vec<Redundant> {
        let (mut unblocked, mut holds) = (self.applies.clone(), Vec::new());
        let (rules, mut redundant) = (Vec::from_iter(rules), Vec::new());
        for &rule in &rules {
            self.place.line = rule.line;
            let RuleKind::Condition(condition) = &rule.kind else {
                self.rule(&rule.kind);
                continue;
            };
            let Some([when_true, when_false]) = self.condition(&condition.source, condition.blocks)
            else {
                continue;
            };
            let lower =
                rules.iter().find_map(|other| lower_budget(other, &when_true, condition.blocks));
            // The budget would not ask the condition's approvers.
            let lower = lower.filter(|_| rule.approvers.is_none());
            redundant.extend(lower.map(|why| Redundant { place: self.place, why }));
            if when_false.is_impossible() && condition.source != "true" {
                self.warn("this condition is never false, so it stops every intent");
            } else if condition.blocks {
                unblocked = unblocked.and(&when_false);
            } else {
                holds.push((self.place, when_true));
            }
        }
        holds.retain(|(_, when_true)| unblocked.and(when_true).is_impossible());
        let why = "a `block_when` blocks every intent that it would hold";
        redundant.extend(holds.into_iter().map(|(place, _)| Redundant { place, why: why.into() }));
        redundant
    }

    /// The cases in which a condition is true and false, unless it has a mistake.
    fn condition(&mut self, source: &'s str, blocks: bool) -> Option<[Cases; 2]> {
        let analysis =
            self.session.expression(&mut self.context, self.place, source, &[Type::Bool]);
        let analysis = analysis.filter(|analysis| analysis.findings.is_empty())?;
        // A literal `false` is the way to allow everything, as `policy init` does for reads.
        if source == "false" {
            return None;
        }
        self.warn_all(self.context.declared.comparison_faults(&analysis));
        let is_of_write = |time: &&FieldRead| {
            let variable = time.path[0].as_str();
            matches!(variable, "payload" | "record" | "before") || variable.starts_with("lookup.")
        };
        let names = |variable| self.session.names(source, variable);
        if let Some(time) = analysis.times.iter().rfind(is_of_write)
            && blocks
            && names("now")
            && !names("write_time")
        {
            self.warn(format!(
                "`now` is the time of the submit, so `{}` can pass while the intent waits; use \
                 `write_time` to check it again before the write",
                time.path.join(".")
            ));
        }
        if analysis.when_true.is_impossible() {
            self.warn("this condition is never true");
        } else if let Some(why) = self.context.declared.contradiction(&analysis.when_true) {
            self.warn(format!("this condition is never true, because {why}"));
        } else if self.applies.and(&analysis.when_true).is_impossible() {
            self.warn("this condition contradicts the `when` of its gate");
        } else {
            return Some([analysis.when_true, analysis.when_false]);
        }
        None
    }

    fn rule(&mut self, kind: &'s RuleKind) {
        match kind {
            RuleKind::Budget(budget) => self.budget(budget),
            RuleKind::Order(order) => self.order(order),
            RuleKind::RequireApprovals(rule) => {
                rule.from.iter().for_each(|from| drop(self.expression(&from.source, &[])));
            }
            RuleKind::FieldChecks(rule) => rule.checks.iter().for_each(|one| self.field_check(one)),
            RuleKind::RequireApprovalOver(rule) => self.threshold(&rule.threshold),
            RuleKind::AutoApproveUnder(rule) => self.threshold(&rule.threshold),
            RuleKind::IdempotencyKey(rule) => {
                let reach = if rule.per_record { Reach::Records } else { Reach::RecordsOrMetadata };
                rule.keys.iter().for_each(|key| drop(self.path(key, reach)));
            }
            RuleKind::RequireApprovalIfClears(rule) => {
                self.field_paths(rule.fields.as_deref());
                self.field_names(rule.except.as_deref());
            }
            RuleKind::RequireApprovalIfChangesOver(rule) => {
                self.field_paths(rule.fields.as_deref());
            }
            RuleKind::RequireApprovalIfTemplateError(rule) => {
                self.field_paths(rule.fields.as_deref());
                let is_regex =
                    |pattern: &&String| pattern.contains(".*") || pattern.contains(r"\{");
                if let Some(pattern) = rule.patterns.iter().flatten().find(is_regex) {
                    self.warn(format!("`{pattern}` is plain text apart from `*`, as in `[[*]]`"));
                }
            }
            RuleKind::AllowedTypes(_) if !self.context.payload.may_be(Type::Text) => {
                self.warn(
                    "`allowed_types` ignores JSON payloads; use a `pattern` in `field_checks`",
                );
            }
            // The other rules name no fields.
            _ => {}
        }
    }

    fn budget(&mut self, budget: &'s Budget) {
        let measured = match &budget.measure {
            Measure::Count => None,
            Measure::Sum(source) => Some((source, AMOUNT)),
            Measure::Distinct(source) => Some((source, &[][..])),
        };
        let max = self.expression(&budget.max, AMOUNT).map(|it| it.path).unwrap_or_default();
        if let Some((source, expected)) = measured
            && let Some(found) = self.expression(source, expected)
        {
            self.warn_all(self.context.declared.unit_fault(&found.path, &max));
            if budget.currency.is_some() && self.context.declared.is_minor_amount(&found.path) {
                let advice = "with `currency`, write `sum: amount` and a `max` in major units";
                self.warn(format!("`{source}` is in minor units; {advice}"));
            }
            let constant = found.shape.single();
            let is_distinct = matches!(budget.measure, Measure::Distinct(_));
            if constant
                .is_some_and(|value| is_distinct || value == Scalar::Number(Number::from(0_i64)))
            {
                self.warn(format!("`{source}` is a constant, so this budget never fills"));
            }
        }
        for key in &budget.per {
            if let Some(key) = self.expression(key, KEY) {
                self.warn_all(self.context.declared.raw_id_fault(&key.path, &key.shape));
            }
            if key == "now"
                || key == "write_time"
                || measured.is_some_and(|(source, _)| source == key)
            {
                self.warn(format!("with `per: {key}`, every new value starts an empty budget"));
            }
        }
        if self.context.mixes_currencies
            && matches!(&budget.measure, Measure::Sum(source) if source == "amount")
            && budget.fixed_max.is_some()
            && budget.currency.is_none()
            && !budget.per.iter().any(|key| key.contains("currency"))
        {
            self.warn("this budget adds up all currencies; add `currency`, or `per: [currency]`");
        }
        let is_large = budget.fixed_max >= Some(Quantity::from_whole(AMOUNT_LIKE_MIN));
        let counts = measured.is_none() || budget.is_short_form;
        if counts && is_large && self.context.meanings.contains("amount") {
            self.warn("this counts intents or records; limit amounts with `sum: amount`");
        }
    }

    fn order(&mut self, order: &'s Order) {
        let mut earlier = self.session.shapes.context(&order.resources().collect::<Vec<_>>());
        for (own, theirs) in order.same.iter().zip(&order.same_as) {
            let key = self.expression(own, KEY);
            let other = self.session.expression(&mut earlier, self.place, theirs, KEY);
            let Some((key, other)) = key.zip(other) else { continue };
            let ways = self.context.declared.comparisons(&key);
            let other_ways = earlier.declared.comparisons(&other);
            if ways.iter().any(|way| other_ways.iter().any(|other| way != other)) {
                self.warn(format!(
                    "`{own}` and the earlier intent's `{theirs}` can spell one id differently; \
                     use subjects with the same `compare` for both"
                ));
            } else if !order.is_required
                && earlier.declared.raw_id_fault(&other.path, &other.shape).is_some()
            {
                self.warn_all(self.context.declared.raw_id_fault(&key.path, &key.shape));
            }
        }
    }

    fn threshold(&mut self, threshold: &Threshold) {
        if let Some(path) = &threshold.count {
            self.path(path, Reach::RecordsOrMetadata);
        } else if self.has_one_record && threshold.limit > 1
            || self.context.meanings.contains("amount") && threshold.limit >= AMOUNT_LIKE_MIN
        {
            self.warn(
                "this rule counts records in one payload; limit an amount with \
                 `require_approval_when`, or many calls with `within`",
            );
        }
    }

    fn field_check(&mut self, check: &FieldCheck) {
        let FieldCheck { path, required, min, max, max_length, pattern, .. } = check;
        let found = self.path(path, Reach::RecordsThroughLists);
        if !required && max_length.is_none() && [min, max, pattern].iter().all(|it| it.is_none()) {
            self.warn(format!("nothing is checked of `{path}`; add a limit or `required: true`"));
        }
        let (values, has_limit) = (descendants(&found), min.is_some() || max.is_some());
        if has_limit && !AMOUNT.iter().any(|kind| values.may_be(*kind)) {
            self.warn(format!("`{path}` is not a number, so it fails `min` and `max`"));
        }
        if max
            .as_deref()
            .and_then(Number::parse)
            .is_some_and(|max| !found.may_be_within(&Bound::AtLeast(max)))
        {
            self.warn(format!("the schema keeps `{path}` below this `max`; check its unit"));
        }
        let Some(pattern) = pattern else { return };
        let ends = [["^", r"\A"], ["$", r"\z"]];
        let is_anchored = ends.iter().all(|end| end.iter().any(|sign| pattern.contains(sign)));
        if !is_anchored && Regex::new(pattern).is_ok_and(|regex| regex.is_match("")) {
            self.warn(format!("`{pattern}` matches every string; put it between `^` and `$`"));
        }
    }

    fn field_paths(&mut self, paths: Option<&[String]>) {
        for path in paths.unwrap_or_default() {
            self.path(path, Reach::RecordsThroughLists);
        }
    }

    /// These rules compare the name of a field, wherever it is.
    fn field_names(&mut self, names: Option<&[String]>) {
        for name in names.unwrap_or_default() {
            match name.rsplit_once('.').filter(|_| self.context.anywhere.field(name).is_none()) {
                Some((_, last)) => {
                    let message = format!("`{name}` is read as one name, and not as a path");
                    self.session.suggest(self.place, message, Some(last));
                }
                None => drop(self.path(name, Reach::Records)),
            }
        }
    }

    fn expression(&mut self, source: &'s str, expected: &[Type]) -> Option<Analysis> {
        self.session.expression(&mut self.context, self.place, source, expected)
    }

    fn path(&mut self, path: &str, reach: Reach) -> Shape {
        paths::check(self.session, &mut self.context, self.place, path, reach)
    }

    fn warn_all(&mut self, messages: impl IntoIterator<Item = String>) {
        messages.into_iter().for_each(|message| self.warn(message));
    }

    fn warn(&mut self, message: impl Into<String>) {
        self.session.warn(self.place, message);
    }
}
