//! The limits of selections and statistics, and of the lists of rules and policy versions.

/// Characters of a run that the gate keeps.
pub const RUN_CHARS_MAX: usize = 256;
/// Subjects, and record ids, of one intent that are indexed. A search reads an intent with more.
pub const INDEXED_IDS_MAX: usize = 16;
/// Bytes of a payload whose ids are indexed. A search reads a larger one.
pub const INDEXED_BYTES_MAX: usize = 65_536;
/// Audit leaves that one request for statistics reads before it shortens its period.
pub const STATISTICS_ENTRIES_MAX: u64 = 10_000_000;
/// How long it reads before it does so, in milliseconds.
pub const STATISTICS_MS_MAX: u64 = 10_000;
/// Intervals into which its period is divided.
pub const STATISTICS_INTERVALS_MAX: u64 = 2_500;
/// Agents that it lists.
pub const STATISTICS_AGENTS_MAX: usize = 10;
/// Rules that it lists.
pub const STATISTICS_RULES_MAX: usize = 1_000;
/// Intents that it names as examples of one rule.
pub const STATISTICS_EXAMPLES_MAX: usize = 3;
/// Characters of the source text that is shown for one rule.
pub const RULE_SOURCE_CHARS_MAX: usize = 1_000;
