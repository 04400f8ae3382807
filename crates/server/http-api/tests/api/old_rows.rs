//! Makes the rows that the ledger stored at an earlier feature level.

use ledger::forms::table::{self, Meta};

use crate::support::TestApi;

/// Runs requests, whose commands the ledger applies as it did at this level. The commands
/// themselves are those of this build, and the node never sees the earlier level.
pub(crate) async fn applied_at<T>(
    api: &TestApi,
    level: u32,
    requests: impl Future<Output = T>,
) -> T {
    let set_level = |level: u32| {
        let row = types::codec::encode(&level);
        api.log.state.lock().0.0.insert(table::meta(Meta::FeatureLevel), row);
    };
    let (current, mut requests) = (api.gate.feature_level().unwrap(), Box::pin(requests));
    api.log.keep_waiting();
    loop {
        if let Some(answer) = futures::future::poll_immediate(&mut requests).await {
            api.log.keep_no_longer();
            return answer;
        }
        set_level(level);
        api.log.let_go(api.log.waiting());
        set_level(current);
        tokio::task::yield_now().await;
    }
}
