//! Changes of records, checked against what people saw when they approved them.
//!
//! Invariant: the overwritten values come from the target, the seen ones from what people were
//! shown; neither is derived from the other.

use std::collections::BTreeSet;

/// What a record held when an intent was to change it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Held {
    /// The id of the intent.
    pub intent: String,
    /// The value.
    pub value: String,
}

/// The first change that overwrote a value that nobody who approved it had seen.
///
/// # Errors
/// Which one, and the value.
pub fn check(written_over: &[Held], seen: &[Held]) -> Result<(), String> {
    let seen: BTreeSet<&Held> = seen.iter().collect();
    match written_over.iter().find(|held| !seen.contains(held)) {
        Some(Held { intent, value }) => {
            Err(format!("{intent} overwrote {value:?}, which nobody had seen"))
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_nobody_saw_is_told() {
        let held = |intent: &str, value: &str| Held { intent: intent.into(), value: value.into() };
        let seen = [held("a", ""), held("b", "a"), held("b", "")];
        assert_eq!(check(&[held("a", ""), held("b", "a")], &seen), Ok(()));
        let what = check(&[held("a", ""), held("a", "b")], &seen).unwrap_err();
        assert_eq!(what, "a overwrote \"b\", which nobody had seen");
    }
}
