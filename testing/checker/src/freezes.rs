//! Freezes, checked against the audit log and the effects at targets: no claim after one, and no
//! effect after its answer that the answer did not name.
//!
//! Invariant: what a freeze covers is derived from the requests, not from what the gate did.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::Value;

/// A freeze as its caller was answered.
#[derive(Debug, Clone)]
pub struct Freeze {
    /// Its id.
    pub id: String,
    /// Its place in the log.
    pub index: u64,
    /// When the answer had arrived: nothing that it covers may start from then on.
    pub answered: Duration,
    /// When somebody first requested its end.
    pub end_began: Duration,
    /// Intents that had already started, as the answer named them.
    pub running: BTreeSet<String>,
}

/// An effect at a target: its intent, time and fence.
#[derive(Debug, Clone)]
pub struct ObservedEffect {
    /// When.
    pub at: Duration,
    /// For which intent.
    pub intent: String,
    /// The log index of its claim.
    pub fence: u64,
}

/// What an intent requests.
struct IntentScope<'e> {
    agent: &'e str,
    resource: &'e str,
}

/// What a freeze covers, and which part of the log.
struct Covers<'e> {
    scope: &'e str,
    matches: &'e str,
    from: u64,
    to: Option<u64>,
}

impl Covers<'_> {
    fn holds(&self, asked: &IntentScope<'_>) -> bool {
        let fits = |name: &str| match self.matches.split_once('*') {
            Some((before, after)) => name.starts_with(before) && name.ends_with(after),
            None => name == self.matches,
        };
        match self.scope {
            "all" | "namespace" => true,
            "agent" => asked.agent == self.matches,
            // Every destination of a run has the name of its resource.
            "resource" | "destination" => fits(asked.resource),
            // Nothing in a run names its environment.
            "environment" => true,
            _ => false,
        }
    }
}

/// The first broken promise; returns how many freezes the log has.
///
/// # Errors
/// What is wrong, for people.
pub fn check(
    entries: &[Value],
    freezes: &[Freeze],
    happened: &[ObservedEffect],
) -> Result<u64, String> {
    let mut asked: BTreeMap<&str, IntentScope<'_>> = BTreeMap::new();
    let mut stood: BTreeMap<&str, Covers<'_>> = BTreeMap::new();
    for entry in entries {
        let sequence = entry["sequence"].as_u64().ok_or_else(|| format!("no place: {entry}"))?;
        let (metadata, kind) = (&entry["metadata"], entry["event_type"].as_str());
        let freeze = metadata["freeze_id"].as_str();
        let intent = entry["intent_id"].as_str();
        match (kind, freeze, intent) {
            (Some("intent_submitted"), _, Some(intent)) => {
                let (agent, resource) = (&entry["actor_id"], &metadata["destination"]);
                let agent = agent.as_str().unwrap_or_default();
                let resource = resource.as_str().unwrap_or_default();
                asked.insert(intent, IntentScope { agent, resource });
            }
            (Some("frozen"), Some(freeze), _) => {
                let scope = metadata["scope"].as_str().unwrap_or_default();
                let matches = metadata["match"].as_str().unwrap_or_default();
                let covers = Covers { scope, matches, from: sequence, to: None };
                if stood.insert(freeze, covers).is_some() {
                    return Err(format!("{freeze} begins twice"));
                }
            }
            (Some("unfrozen"), Some(freeze), _) => match stood.get_mut(freeze) {
                Some(covers) if covers.to.is_none() => covers.to = Some(sequence),
                _ => return Err(format!("{freeze} ends and is not active")),
            },
            (Some("execution_requested" | "execution_claimed"), _, Some(intent)) => {
                let Some(asked) = asked.get(intent) else { continue };
                let standing = stood.iter().find(|(_, covers)| {
                    covers.to.is_none() && covers.from < sequence && covers.holds(asked)
                });
                if let Some((freeze, _)) = standing {
                    let who = metadata["executionId"].as_str().unwrap_or_default();
                    return Err(format!("{intent} was claimed as {who} under {freeze}"));
                }
            }
            _ => {}
        }
    }
    for freeze in freezes {
        let id = &freeze.id;
        let covers = stood.get(id.as_str()).ok_or_else(|| format!("{id} is lost"))?;
        for ObservedEffect { at, intent, fence } in happened {
            let meanwhile = *at > freeze.answered && *at < freeze.end_began;
            let covered = asked.get(intent.as_str()).is_some_and(|asked| covers.holds(asked));
            // What was named had its claim before the freeze.
            let was_named = freeze.running.contains(intent) && *fence <= freeze.index;
            if meanwhile && covered && !was_named {
                let answered = freeze.answered;
                return Err(format!(
                    "{intent} was carried out at {at:?}, and {id} was answered at {answered:?}"
                ));
            }
        }
    }
    Ok(stood.len() as u64)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn entry(sequence: u64, kind: &str, intent: Option<&str>, metadata: &Value) -> Value {
        json!({
            "sequence": sequence, "event_type": kind, "intent_id": intent, "actor_id": "agt_1",
            "metadata": metadata,
        })
    }

    /// Two intents; the first is claimed before a freeze of its resource, the second after it.
    fn sound() -> (Vec<Value>, Vec<Freeze>, Vec<ObservedEffect>) {
        let freeze = json!({ "freeze_id": "f", "scope": "resource", "match": "phone.*" });
        let entries = vec![
            entry(1, "intent_submitted", Some("a"), &json!({ "destination": "phone.plain" })),
            entry(2, "intent_submitted", Some("b"), &json!({ "destination": "phone.plain" })),
            entry(3, "intent_submitted", Some("c"), &json!({ "destination": "crm.note" })),
            entry(4, "execution_requested", Some("a"), &json!({ "executionId": "x" })),
            entry(5, "frozen", None, &freeze),
            entry(6, "execution_requested", Some("c"), &json!({ "executionId": "z" })),
            entry(7, "unfrozen", None, &json!({ "freeze_id": "f" })),
            entry(8, "execution_requested", Some("b"), &json!({ "executionId": "y" })),
        ];
        let at = Duration::from_secs;
        let running = BTreeSet::from(["a".to_owned()]);
        let id = "f".to_owned();
        let freezes = vec![Freeze { id, index: 40, answered: at(10), end_began: at(20), running }];
        let happened = vec![did(at(11), "a", 40), did(at(12), "c", 41)];
        (entries, freezes, happened)
    }

    #[test]
    fn a_sound_history_passes() {
        let (entries, freezes, happened) = sound();
        assert_eq!(check(&entries, &freezes, &happened), Ok(1));
    }

    fn did(at: Duration, intent: &str, fence: u64) -> ObservedEffect {
        ObservedEffect { at, intent: intent.to_owned(), fence }
    }

    type Break = fn(&mut Vec<Value>, &mut Vec<Freeze>, &mut Vec<ObservedEffect>);

    fn everywhere(entries: &mut [Value]) {
        entries[4]["metadata"]["scope"] = json!("namespace");
    }

    fn without(entries: &mut Vec<Value>, places: &[usize]) {
        for place in places.iter().rev() {
            entries.remove(*place);
        }
    }

    fn another(happened: &mut Vec<ObservedEffect>) {
        happened.push(did(Duration::from_secs(19), "b", 39));
    }

    #[test]
    #[rustfmt::skip]
    fn every_broken_one_is_seen() {
        let at = Duration::from_secs;
        let cases: [(&str, Break); 9] = [
            ("b was claimed as y under f",   |entries, _, _| without(entries, &[6])),
            ("b was claimed as y under f",   |entries, _, _| entries.swap(6, 7)),
            ("c was claimed as z under f",   |entries, _, _| everywhere(entries)),
            ("f begins twice",               |entries, _, _| entries.push(entries[4].clone())),
            ("f ends and is not active",     |entries, _, _| entries.push(entries[6].clone())),
            ("f is lost",                    |entries, _, _| without(entries, &[4, 6])),
            ("a was carried out at 11s",     |_, freezes, _| freezes[0].running.clear()),
            ("a was carried out at 11s",     |_, _, happened| happened[0].fence = 41),
            ("b was carried out at 19s",     |_, _, happened| another(happened)),
        ];
        for (expected, break_it) in cases {
            let (mut entries, mut freezes, mut happened) = sound();
            break_it(&mut entries, &mut freezes, &mut happened);
            let what = check(&entries, &freezes, &happened).unwrap_err();
            assert!(what.starts_with(expected), "{expected}: {what}");
        }
        for fine in [at(9), at(21)] {
            let (entries, freezes, mut happened) = sound();
            happened.push(did(fine, "b", 39));
            assert_eq!(check(&entries, &freezes, &happened), Ok(1), "{fine:?}");
        }
    }
}
