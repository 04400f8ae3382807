//! Warnings about changes of policies and destinations: history that is lost, and look-ups
//! that no destination can answer.

use policy::PolicySet;
use policy::declared::Lookup;
use types::{Connector, Destination, LookupSource, NamespaceId};
use yaml_reader::Problem;

use super::{history, restrictions};
use crate::errors::GateError;
use crate::handle::Gate;

impl Gate {
    /// The warnings about earlier intents for a set that is about to replace the one in force, and
    /// what the gate would forget.
    pub(super) fn history_warnings(
        &self,
        namespace: NamespaceId,
        set: &PolicySet,
    ) -> Result<(Vec<Problem>, Vec<String>), GateError> {
        let in_force = self.engines.in_force(self.log.as_ref(), namespace)?;
        // Nobody expects the first policies of a namespace to know of earlier intents.
        if in_force.engine.version() == 0 {
            return Ok(Default::default());
        }
        let before = in_force.engine.set();
        let history::Edits { forgotten: mut warnings, others } = history::edits(before, set);
        let forgotten = warnings.iter().map(|one| one.message.clone());
        let losses = forgotten.chain(shorter_retention(before, set)).collect();
        warnings.extend(others);
        warnings.sort_by(|one, other| (&one.file, one.line).cmp(&(&other.file, other.line)));
        warnings.extend(restrictions::warnings(before, set));
        Ok((warnings, losses))
    }

    /// The warnings about the look-ups in force after a change of one destination, or of all.
    pub(crate) fn destination_warnings(
        &self,
        namespace: NamespaceId,
        name: Option<&str>,
    ) -> Result<Vec<Problem>, GateError> {
        let in_force = self.engines.in_force(self.log.as_ref(), namespace)?;
        let set = in_force.engine.set();
        let affected =
            set.lookups.iter().filter(|lookup| name.is_none_or(|name| lookup.destination == name));
        let warnings = affected.filter_map(|lookup| {
            lookup_warning(set, lookup, in_force.destination(&lookup.destination))
        });
        Ok(warnings.collect())
    }
}

fn shorter_retention(before: &PolicySet, after: &PolicySet) -> Option<String> {
    let days = after.retain_payload_days?;
    let kept = match before.retain_payload_days {
        Some(kept) if kept <= days => return None,
        Some(kept) => format!("for {kept} days"),
        None => "for ever".to_owned(),
    };
    Some(format!(
        "`retain_payload_days: {days}` erases the payloads and old values of older intents, so \
         their writes can never be undone; they are now kept {kept}"
    ))
}

/// The warning for a look-up of the set whose destination is missing, or cannot answer it.
#[must_use]
pub fn lookup_warning(
    set: &PolicySet,
    lookup: &Lookup,
    destination: Option<&Destination>,
) -> Option<Problem> {
    let (name, why) = (&lookup.name, unreadable(lookup, destination)?);
    let message = format!("look-up `{name}` will fail and hold its intents: {why}");
    let file = set.place(lookup.document, lookup.line).file;
    Some(Problem { file, line: lookup.line, column: 1, message, nearest: None })
}

/// Why the destination cannot answer the look-up, if its kind shows that.
pub(super) fn unreadable(lookup: &Lookup, destination: Option<&Destination>) -> Option<String> {
    let name = &lookup.destination;
    let Some(Destination { connector, .. }) = destination else {
        return Some(format!(
            "there is no destination `{name}`; add it with `qgate destination put`"
        ));
    };
    let is_http = matches!(connector, Connector::Http(_) | Connector::Rest(_));
    let is_sql = matches!(connector, Connector::Postgres(_));
    let has_table = matches!(connector, Connector::Postgres(target) if target.has_table());
    let (fits, needs) = match lookup.source {
        LookupSource::Record => {
            (is_http || has_table, "`id` needs http, rest, or postgres with a `table`")
        }
        LookupSource::Path(_) => (is_http, "`path` needs http or rest"),
        LookupSource::Row(_) | LookupSource::Rows(_) => (is_sql, "`query` needs postgres"),
        // A policy cannot declare it.
        LookupSource::Before(_) => return None,
    };
    (!fits).then(|| format!("destination `{name}` is of kind {}, and {needs}", connector.kind()))
}
