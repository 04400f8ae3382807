//! A request that meets damaged state gets a 503, so that its caller turns to another node.

use cluster_log::{Consistency, ProposeError};
use gate::{ErrorCode, Gate, GateError};
use types::LogIndex;

use crate::response::problem::Problem;

/// Takes the node out of service if the problem is newly detected damage.
pub(crate) fn report(gate: &Gate, problem: &Problem) {
    if let Some(what) = problem.damage() {
        gate.log().found_damage(what);
    }
}

/// The problem to answer a failed request with. State is also read after a commit, for the
/// response, and then the caller must not be told that nothing happened.
pub(crate) async fn answer(gate: &Gate, problem: Problem, may_have_changed: bool) -> Problem {
    report(gate, &problem);
    let denies_change = may_have_changed && problem.code() == ErrorCode::OutOfService;
    let hides_damage = problem.is_internal() && is_out_of_service(gate).await;
    if !denies_change && !hides_damage {
        return problem;
    }
    let replacement =
        if may_have_changed { ProposeError::Unknown } else { ProposeError::OutOfService };
    Problem::from(GateError::Log(replacement)).because(&problem.cause().unwrap_or("out of service"))
}

/// A fault does not say whether it is damage, but the store takes the node out of service if so.
async fn is_out_of_service(gate: &Gate) -> bool {
    gate.log().read_point(Consistency::Stale, LogIndex(0)).await == Err(ProposeError::OutOfService)
}
