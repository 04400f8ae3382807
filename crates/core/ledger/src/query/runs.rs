//! Reading the rows of runs.

use types::codec::decode;
use types::{AgentId, Digest, NamespaceId};

use crate::forms::Fault;
use crate::forms::runs::{RunRow, run_id, run_key};
use crate::query::read::Read;

/// The run of an agent with this name.
pub fn run(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    agent: AgentId,
    name: &str,
) -> Result<RunRow, Fault> {
    let id = run_id(agent, &Digest::of(name.as_bytes()));
    Ok(stored(ledger, namespace, &id)?.unwrap_or_default())
}

pub(crate) fn stored(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: &Digest,
) -> Result<Option<RunRow>, Fault> {
    let bytes = ledger.get(&run_key(namespace, id))?;
    Ok(bytes.map(|bytes| decode(&bytes, "run")).transpose()?)
}
