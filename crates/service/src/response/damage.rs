//! A request that meets damaged state gets a 503, so that its caller turns to another node.

use cluster_log::{Consistency, ProposeError};
use gate::{Gate, GateError};
use types::LogIndex;

use crate::response::problem::Problem;

/// The problem to answer a failed read with. If it found damage, the node leaves service.
pub(crate) async fn after_read(gate: &Gate, problem: Problem) -> Problem {
    if let Some(what) = problem.damage() {
        gate.log().found_damage(what);
    }
    replace_if_damaged(gate, problem, ProposeError::OutOfService).await
}

/// The problem to answer a failed change with. State is also read after the commit, for the
/// response, so the outcome is unknown.
pub(crate) async fn after_change(gate: &Gate, problem: Problem) -> Problem {
    replace_if_damaged(gate, problem, ProposeError::Unknown).await
}

/// A fault does not say whether it is damage, but the store takes the node out of service if so.
async fn replace_if_damaged(gate: &Gate, problem: Problem, replacement: ProposeError) -> Problem {
    if !problem.is_internal() {
        return problem;
    }
    match gate.log().read_point(Consistency::Stale, LogIndex(0)).await {
        Err(ProposeError::OutOfService) => {
            Problem::from(GateError::Log(replacement)).because(&problem.cause().unwrap_or_default())
        }
        _ => problem,
    }
}
