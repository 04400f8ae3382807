//! The limits of conditions, look-ups and budgets.

/// Bytes of the `context` of one call, as JSON.
pub const CONTEXT_BYTES_MAX: usize = 16 * 1024;
/// Bytes of the `message` of a rule.
pub const RULE_MESSAGE_BYTES_MAX: usize = 1_024;
/// Expressions in one policy file.
pub const EXPRESSIONS_MAX: usize = 512;
/// Steps that one rule may take on any intent.
pub const RULE_STEPS_BASE: u64 = 250_000;
/// Further steps for each value and each byte of text in the payload and in look-up answers.
pub const RULE_STEPS_PER_BYTE: u64 = 32;
/// Steps of one rule on the largest intent.
pub const RULE_STEPS_MAX: u64 = 50_000_000;
/// Subschemas of one JSON Schema, with each `$ref` written out.
pub const SCHEMA_PARTS_MAX: usize = 10_000;
/// Levels of those subschemas.
pub const SCHEMA_DEPTH_MAX: usize = 32;
/// Bytes of one SQL text.
pub const SQL_TEXT_BYTES_MAX: usize = 1024 * 1024;
/// Tokens of one SQL text, and of all that the variable `sql` has.
pub const SQL_TOKENS_MAX: usize = 10_000;
/// Statements of one SQL text, and of the variable `sql`.
pub const SQL_STATEMENTS_MAX: usize = 1_000;
/// Nesting of a SQL statement.
pub const SQL_DEPTH_MAX: usize = 32;
/// Operators of one SQL statement that continue a chain, such as `AND` and `UNION`.
pub const SQL_CHAIN_MAX: usize = 256;
/// Bytes of one name in SQL.
pub const SQL_TOKEN_NAME_BYTES_MAX: usize = 128;
/// Bytes of a string of JSON in which the variable `sql` looks for statements.
pub const SQL_JSON_BYTES_MAX: usize = 256 * 1024;
/// Tokens of one GraphQL text.
pub const GRAPHQL_TOKENS_MAX: usize = 50_000;
/// Memory for the copies that binding the parameters of one statement makes.
pub const PARAMETER_COPY_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Bytes of the command lines in one payload.
pub const SHELL_BYTES_MAX: usize = 256 * 1024;
/// Commands in the command lines of one payload.
pub const SHELL_COMMANDS_MAX: usize = 1_000;
/// Unquoted parentheses, braces, negations and compound commands in one payload.
pub const SHELL_GROUPS_MAX: usize = 128;
/// Levels of substitutions and of programs that run other programs.
pub const SHELL_DEPTH_MAX: usize = 16;
/// Look-ups that a policy set declares.
pub const LOOKUPS_MAX: usize = 256;
/// Look-ups in one chain, where each takes its key from the one before.
pub const LOOKUP_CHAIN_MAX: usize = 4;
/// Different reads for one intent.
pub const LOOKUP_READS_MAX: usize = 100;
/// Records of one intent for which `before` reads fields that they do not set.
pub const BEFORE_RECORDS_MAX: usize = 10_000;
/// Bytes of one key of a look-up.
pub const LOOKUP_KEY_BYTES_MAX: usize = 1_024;
/// Bytes of the answer to one read.
pub const LOOKUP_ANSWER_BYTES_MAX: usize = 256 * 1024;
/// Bytes of all answers for one intent.
pub const LOOKUP_ANSWERS_BYTES_MAX: usize = 1024 * 1024;
/// Time for all reads of one intent.
pub const LOOKUPS_MS_MAX: u64 = 5_000;
/// Pages that one read of a look-up follows, including the first.
pub const LOOKUP_PAGES_MAX: usize = 20;
/// The `Age` above which a look-up's answer is stale, in seconds.
pub const LOOKUP_CACHE_SECONDS_MAX: u64 = 5;
/// How long after its start a read may still wait for a `Retry-After`, in milliseconds.
pub const LOOKUP_WAIT_MS_MAX: u64 = 3_000;
/// How long a `Retry-After` can pause the look-ups of a destination, in milliseconds.
pub const LOOKUP_PAUSE_MS_MAX: u64 = 600_000;
/// The longest sliding window of a budget or an order rule: 366 days.
pub const BUDGET_WINDOW_MS_MAX: u64 = 366 * 24 * 60 * 60 * 1_000;
/// Different keys that one intent has in one budget or order rule.
pub const BUDGET_KEYS_MAX: usize = 1_000;
/// Distinct values that one intent adds to one budget.
pub const BUDGET_VALUES_MAX: usize = 10_000;
/// The largest amount of one intent in a budget, and the largest `max`.
pub const BUDGET_AMOUNT_MAX: u64 = 1_000_000_000_000_000;
/// Policy versions that are searched for the people who lowered a held intent's approval rule. If
/// there were more since the intent was judged, its rule is not lowered.
pub const LOWERING_VERSIONS_MAX: u64 = 256;
/// Audit entries of an intent that are searched for revisers from before feature level 11.
pub const REVISER_LEAVES_MAX: usize = 10_000;
/// How long a rejection is remembered: as long as a standing approval may last.
pub const REJECTION_KEPT_MS: u64 = 90 * 24 * 60 * 60 * 1_000;
/// Entries of all named lists of one policy document.
pub const NAMED_LIST_ENTRIES_MAX: usize = 100_000;
