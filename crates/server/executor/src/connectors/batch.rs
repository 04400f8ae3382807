//! Batches: one HTTP request with a list of items, each of which the target accepts or refuses.
//!
//! Invariant: an item counts as refused only if the answer has exactly one result for each item,
//! and the item's result has another value of the expected type. Anything unclear is in doubt.

use std::collections::BTreeMap;
use std::mem::discriminant;

use outbound::{OutboundAnswer, Redactor};
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use types::{AnswerCheck, Effect, HttpTarget, limits};

use crate::connectors::answer::{holds, text};
use crate::connectors::request::shown;
use crate::connectors::{Outcome, ranges, short};

/// A request whose answer is judged item by item.
pub(super) struct Batch<'a> {
    /// The number of items in the request.
    items: usize,
    /// The path of the results in the answer; `None` if the answer is that list.
    list: Option<&'a str>,
    /// The path within a result of the value that decides.
    field: &'a str,
    /// The value of an accepted item.
    wanted: Value,
    /// All of `success.when`.
    checks: &'a [AnswerCheck],
}

/// The items by their places, from 1.
#[derive(Default)]
struct Tally {
    accepted: Vec<usize>,
    refused: Vec<usize>,
    in_doubt: Vec<usize>,
    /// The results of the first refused items.
    answers: Vec<Value>,
    /// What the first doubt, or else the first refusal, is about.
    why: String,
}

impl<'a> Batch<'a> {
    /// The batch in a request's body; `None` unless `success.when` has a path with `*`.
    ///
    /// # Errors
    /// The body has no list of items, so no answer could be matched to it.
    pub(super) fn from_request(target: &'a HttpTarget, body: &str) -> Result<Option<Self>, String> {
        let checks = target.success_when.as_deref().unwrap_or_default();
        let per_item = checks.iter().find_map(|check| Some((check, check.per_item()?)));
        let Some((check, (list, field))) = per_item else { return Ok(None) };
        let items = count_items(body).filter(|items| *items > 0).ok_or(
            "request.body: `success.when` judges each item, so the body must be a JSON list with \
             at least one item, or an object with exactly one such list",
        )?;
        let wanted = serde_json::from_str(&check.value).unwrap_or_default();
        Ok(Some(Self { items, list, field, wanted, checks }))
    }

    /// The outcome of an answer whose status is in `success`.
    pub(super) fn outcome(&self, answer: &OutboundAnswer, redactor: &Redactor) -> Outcome {
        let tally = self.tally(answer, redactor).unwrap_or_else(|why| Tally {
            in_doubt: (1..=self.items).collect(),
            why,
            ..Tally::default()
        });
        let Tally { accepted, refused, in_doubt, answers, why } = tally;
        let mut account = shown(answer, redactor);
        account["records"] = self.items.into();
        account["accepted"] = json!(ranges(&accepted));
        account["refused"] = json!(ranges(&refused));
        account["in_doubt"] = json!(ranges(&in_doubt));
        account["answers"] = answers.into();
        if accepted.len() == self.items {
            return Outcome::Succeeded { status: answer.status, answer: account };
        }
        let why = short(redactor.text(&format!(
            "of {} items {} were accepted, {} refused, {} are in doubt: {why}",
            self.items,
            accepted.len(),
            refused.len(),
            in_doubt.len(),
        )));
        if !in_doubt.is_empty() {
            return Outcome::Doubt { why, answer: Some(account) };
        }
        let effect = if accepted.is_empty() { Effect::None } else { Effect::Partial };
        Outcome::Failed { effect, why, answer: Some(account) }
    }

    /// Judges each item, or says why the answer cannot be matched to the items.
    fn tally(&self, answer: &OutboundAnswer, redactor: &Redactor) -> Result<Tally, String> {
        let body: Value = serde_json::from_str(text(answer)?)
            .map_err(|_| "the target's answer is not valid JSON")?;
        let mut tally = Tally::default();
        for (place, result) in (1..).zip(self.results(&body)?) {
            let value = at(result, self.field);
            match value.filter(|value| discriminant(*value) == discriminant(&self.wanted)) {
                Some(value) if gate::is_same(value, &self.wanted) => tally.accepted.push(place),
                Some(_) => {
                    tally.refused.push(place);
                    if tally.answers.len() < limits::REST_ANSWERS_MAX {
                        let body = excerpt(result, redactor);
                        if tally.why.is_empty() {
                            tally.why = format!("the target refused item {place}: {body}");
                        }
                        tally.answers.push(json!({ "record": place, "body": body }));
                    }
                }
                None => {
                    if tally.in_doubt.is_empty() {
                        tally.why = format!(
                            "the result of item {place} has no `{}` of the same type as {}",
                            self.field, self.wanted
                        );
                    }
                    tally.in_doubt.push(place);
                }
            }
        }
        Ok(tally)
    }

    /// One result for each item.
    fn results<'j>(&self, body: &'j Value) -> Result<&'j [Value], String> {
        let mut of_all = self.checks.iter().filter(|check| check.per_item().is_none());
        if let Some(AnswerCheck { path, value }) = of_all.find(|check| !holds(Some(body), check)) {
            return Err(format!("the target's answer does not say that `{path}` is {value}"));
        }
        let results = self.list.map_or(Some(body), |list| at(body, list)).and_then(Value::as_array);
        match (results, self.list) {
            (Some(results), _) if results.len() == self.items => Ok(results),
            (Some(results), _) => Err(format!("the target's answer has {} results", results.len())),
            (None, Some(list)) => Err(format!("the target's answer has no list at `{list}`")),
            (None, None) => Err("the target's answer is not a list".into()),
        }
    }
}

/// The length of the list that a body is, or of the only list among its members.
fn count_items(body: &str) -> Option<usize> {
    let length = |text| serde_json::from_str::<Vec<IgnoredAny>>(text).ok().map(|list| list.len());
    length(body).or_else(|| {
        let members: BTreeMap<String, &RawValue> = serde_json::from_str(body).ok()?;
        let mut lengths = members.into_values().filter_map(|member| length(member.get()));
        lengths.next().filter(|_| lengths.next().is_none())
    })
}

fn at<'j>(value: &'j Value, path: &str) -> Option<&'j Value> {
    path.split('.').try_fold(value, |value, name| match value {
        Value::Array(items) => items.get(name.parse::<usize>().ok()?),
        other => other.get(name),
    })
}

/// A result without secrets: as it is, or the beginning of its text if it is long or deeply nested.
fn excerpt(result: &Value, redactor: &Redactor) -> Value {
    let result = redactor.json(result.clone());
    let text = result.to_string();
    let is_small = text.len() <= limits::ERROR_CHARS_MAX
        && text.matches(['[', '{']).count() <= limits::JSON_DEPTH_MAX;
    if is_small { result } else { short(text).into() }
}
