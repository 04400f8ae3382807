//! Limits of backtests.

/// Counters and open intents that a backtest keeps in memory, at about 150 bytes each.
pub const BACKTEST_ROWS_MAX: usize = 3_000_000;
/// The most intents that `last` can ask for.
pub const BACKTEST_LAST_MAX: u64 = 10_000;
/// Examples of each kind of change.
pub const BACKTEST_EXAMPLES_MAX: usize = 3;
/// Audit leaves that a backtest reads before other long reads get a turn.
pub const BACKTEST_STEP_LEAVES_MAX: u64 = 512;
/// Bytes of payloads after which it gives up its turn sooner.
pub const BACKTEST_STEP_BYTES_MAX: usize = 4 * 1024 * 1024;
/// The newest intents that the Policies page compares with the policies.
pub const RECENT_INTENTS_MAX: usize = 1_000;
/// Bytes of their payloads and look-ups after which it reads no more of them.
pub const RECENT_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Allowed intents, and held ones, that a backtest judges to say how many a change would stop.
pub const REHEARSED_INTENTS_MAX: usize = 1_000;
/// Bytes of their payloads after which it judges no more of them.
pub const REHEARSED_BYTES_MAX: usize = 64 * 1024 * 1024;
