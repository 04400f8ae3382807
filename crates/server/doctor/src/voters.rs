//! Asks every voter for its results, and merges those that are equal.

use std::time::Duration;

use api::{CheckResult, DoctorCheck};
use cluster_log::{ExamineError, Examiner};
use futures::future::{BoxFuture, join_all};
use service::{Doctor, DoctorRun};
use tokio::time::timeout;
use types::NodeId;

use crate::node::{NODE_WITHIN, NodeDoctor};

/// A node's own deadline, and time for it to catch up and to answer.
const ANSWER_WITHIN: Duration = NODE_WITHIN.saturating_add(Duration::from_secs(10));

impl Doctor for NodeDoctor {
    fn examine_nodes<'a>(
        &'a self,
        nodes: &'a [NodeId],
        run: &'a DoctorRun,
    ) -> BoxFuture<'a, Vec<DoctorCheck>> {
        Box::pin(async move {
            let answers = join_all(nodes.iter().map(|node| self.ask(*node, run))).await;
            merge(nodes.iter().copied().zip(answers))
        })
    }
}

impl Examiner for NodeDoctor {
    fn examine(&self, request: Vec<u8>) -> BoxFuture<'_, Result<Vec<u8>, String>> {
        Box::pin(async move {
            let run: DoctorRun = serde_json::from_slice(&request)
                .map_err(|error| format!("it cannot read the request: {error}"))?;
            let checks = self.examine_here(&run).await.map_err(|error| error.to_string())?;
            serde_json::to_vec(&checks).map_err(|error| error.to_string())
        })
    }
}

impl NodeDoctor {
    async fn ask(&self, node: NodeId, run: &DoctorRun) -> Result<Vec<DoctorCheck>, ExamineError> {
        let failed = |error: serde_json::Error| ExamineError(error.to_string());
        let request = serde_json::to_vec(run).map_err(failed)?;
        let answer = async {
            if node == self.node {
                return self.examine(request).await.map_err(ExamineError);
            }
            self.gate.log().examine(node, request).await
        };
        let answer = timeout(ANSWER_WITHIN, answer).await;
        let answer = answer.map_err(|_| ExamineError("it did not answer in time".into()))?;
        serde_json::from_slice(&answer?).map_err(failed)
    }
}

fn merge(
    answers: impl Iterator<Item = (NodeId, Result<Vec<DoctorCheck>, ExamineError>)>,
) -> Vec<DoctorCheck> {
    let mut merged: Vec<(DoctorCheck, Vec<u64>)> = Vec::new();
    for (NodeId(node), answer) in answers {
        for check in answer.unwrap_or_else(|error| vec![without_results(error)]) {
            match merged.iter_mut().find(|(known, _)| *known == check) {
                Some((_, nodes)) if nodes.contains(&node) => {}
                Some((_, nodes)) => nodes.push(node),
                None => merged.push((check, vec![node])),
            }
        }
    }
    merged.into_iter().map(|(check, nodes)| DoctorCheck { nodes, ..check }).collect()
}

fn without_results(ExamineError(why): ExamineError) -> DoctorCheck {
    let cure = "start the node or repair its network; `qgate cluster status` shows its state";
    let message = format!("nothing was tried from this voter: {why}");
    DoctorCheck::new("cluster", None, "voters", CheckResult::Problem, message).with_cure(cure)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_voter_without_results_is_named_and_shares_no_success() {
        let passed = || Ok(vec![DoctorCheck::new("sink", Some("a"), "tls", CheckResult::Ok, "")]);
        let down = Err(ExamineError("connection refused".into()));
        let answers = [passed(), down, passed()];
        let merged = merge((1..).map(NodeId).zip(answers));
        let found: Vec<_> = merged.iter().map(|one| (one.result.as_str(), &*one.nodes)).collect();
        assert_eq!(found, [("ok", &[1, 3][..]), ("problem", &[2])]);
    }
}
