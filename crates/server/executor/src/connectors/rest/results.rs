//! What the answer to a write of several records reports of each.

use std::collections::HashMap;

use serde_json::Value as Json;
use types::RestResults;

use super::reading::at;
use crate::connectors::answer::holds;

/// The records that an answer refuses, by their places among those that were sent, each with the
/// target's message; `None` if its form is not the one that the document describes.
pub(super) fn refused(
    results: &RestResults,
    answer: &Json,
    sent: &[&str],
) -> Option<Vec<(usize, Json)>> {
    let items = at(answer, results.list.as_ref())?.as_array()?;
    let is_written = |item: &Json| results.when.iter().all(|check| holds(Some(item), check));
    let Some(id) = &results.id else {
        // Without ids the order counts, and so does every item.
        if items.len() != sent.len() {
            return None;
        }
        let refused = items.iter().enumerate().filter(|(_, item)| !is_written(item));
        return Some(refused.map(|(place, item)| (place, item.clone())).collect());
    };
    let name = |item: &Json| match at(item, Some(id))? {
        Json::String(text) => Some(text.clone()),
        number @ Json::Number(_) => Some(number.to_string()),
        _ => None,
    };
    let by_id: HashMap<String, &Json> =
        items.iter().filter_map(|item| Some((name(item)?, item))).collect();
    let refused = sent.iter().enumerate().filter_map(|(place, id)| match by_id.get(*id) {
        Some(item) => (!is_written(item)).then(|| (place, (*item).clone())),
        None => Some((place, Json::Null)),
    });
    Some(refused.collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use types::AnswerCheck;

    use super::*;

    fn results(list: Option<&str>, id: Option<&str>, when: Option<&str>) -> RestResults {
        let check = |path: &str| AnswerCheck { path: path.into(), value: "true".into() };
        RestResults {
            list: list.map(str::to_owned),
            id: id.map(str::to_owned),
            when: when.map(check).into_iter().collect(),
        }
    }

    #[test]
    #[rustfmt::skip]
    fn an_answer_speaks_of_each_record() {
        let in_order = results(None, None, Some("success"));
        let by_id = results(Some("results"), Some("id"), None);
        let both = results(Some("data.done"), Some("key"), Some("ok"));
        let cases = [
            (&in_order, json!([{"success": true}, {"success": false, "a": [1]}]), Some(vec![1])),
            (&in_order, json!([{"success": true}, {"success": true}]), Some(vec![])),
            (&in_order, json!([{"success": true}]), None),
            (&in_order, json!({"success": true}), None),
            (&by_id, json!({"results": [{"id": "b"}]}), Some(vec![0])),
            (&by_id, json!({"results": []}), Some(vec![0, 1])),
            (&by_id, json!({"status": "PENDING"}), None),
            (&both, json!({"data": {"done": [{"key": "b", "ok": 0}, {"key": "a", "ok": true}]}}),
             Some(vec![1])),
        ];
        for (results, answer, expected) in cases {
            let found = refused(results, &answer, &["a", "b"]);
            let places =
                found.map(|all| all.into_iter().map(|(place, _)| place).collect::<Vec<_>>());
            assert_eq!(places, expected, "{answer}");
        }
    }
}
