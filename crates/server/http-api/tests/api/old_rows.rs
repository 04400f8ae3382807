//! Makes the rows that the ledger stored at an earlier feature level.

use ledger::forms::Command;
use ledger::forms::table::{self, Meta};
use types::Feature;

use crate::support::TestApi;

/// From this level on, an intent is indexed by its run, subjects and record ids.
const LABELS_LEVEL: u32 = 16;

/// Changes the stored level, without a command and without telling the node.
pub(crate) fn set_level(api: &TestApi, level: u32) {
    let row = types::codec::encode(&level);
    api.log.state.write().rows.0.insert(table::meta(Meta::FeatureLevel), row);
}

/// Runs requests, whose commands the ledger applies as it did at this level. Submits lose
/// what the gate did not send then, and the node never sees the earlier level.
pub(crate) async fn applied_at<T>(
    api: &TestApi,
    level: u32,
    requests: impl Future<Output = T>,
) -> T {
    let (current, mut requests) = (api.gate.feature_level().unwrap(), Box::pin(requests));
    api.log.keep_waiting();
    loop {
        if let Some(answer) = futures::future::poll_immediate(&mut requests).await {
            api.log.keep_no_longer();
            return answer;
        }
        api.log.edit_waiting(|command| {
            if let Command::Submit(submit) = command {
                submit.facts.has_present_rules = Feature::PresentRules.is_on_at(level);
                submit.labels.take_if(|_| level < LABELS_LEVEL);
            }
        });
        set_level(api, level);
        api.log.let_go(api.log.waiting());
        set_level(api, current);
        tokio::task::yield_now().await;
    }
}
