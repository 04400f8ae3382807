//! The values of similar intents as the agent sent them: those that are the same in all, and those
//! that differ.

use api::{KeyField, QueueIntent};

use crate::intent::action::key_field;

/// The key fields of a list of intents.
pub(super) struct Sent {
    /// Those that every intent has, with the same value.
    common: Vec<KeyField>,
    /// The names of those that every intent has in full, with any value.
    names: Vec<String>,
}

impl Sent {
    pub(super) fn new(intents: &[QueueIntent]) -> Self {
        // Two values that were cut may differ after the cut.
        let is_whole = |field: &&KeyField| field.omitted_characters.is_none();
        let first = || intents.first().into_iter().flat_map(fields).filter(is_whole);
        let all_have = |is_it: &dyn Fn(&KeyField) -> bool| {
            intents.iter().all(|intent| fields(intent).iter().filter(is_whole).any(is_it))
        };
        let common = first().filter(|field| all_have(&|other| other == *field));
        let names = first().map(|field| &field.name);
        let names = names.filter(|name| all_have(&|other| other.name == **name));
        Self { common: common.cloned().collect(), names: names.cloned().collect() }
    }

    /// The fields that are the same in all, as `name = value`.
    pub(super) fn common(&self) -> impl Iterator<Item = String> {
        self.common.iter().map(key_field)
    }

    /// The other key fields of one intent, and how many of its values are not shown.
    pub(super) fn differing(&self, intent: &QueueIntent) -> Vec<String> {
        let own = fields(intent).iter().filter(|field| !self.common.contains(field));
        let more = intent.description.more_fields.filter(|more| *more > 0);
        own.map(key_field).chain(more.map(|more| format!("and {more} more"))).collect()
    }

    /// Whether a field is shown as it was sent, so that its derived form adds nothing.
    pub(super) fn has(&self, name: &str) -> bool {
        self.names.iter().any(|known| known == name)
    }
}

fn fields(intent: &QueueIntent) -> &[KeyField] {
    &intent.description.key_fields
}
