//! The limits of the language. The caller chooses the step limit.

/// The longest source, in bytes.
pub const SOURCE_BYTES_MAX: usize = 4096;
/// The most named expressions that can refer to each other.
pub const NAMED_MAX: usize = 256;
/// How deeply operators, calls and brackets may nest. A chain of `&&` or of `||` is one level.
pub const DEPTH_MAX: usize = 32;
/// How deeply a value may nest when it is compared or converted to JSON.
pub const VALUE_DEPTH_MAX: usize = 128;
/// The most significant digits of a number. A 256-bit integer has 78.
pub const NUMBER_DIGITS_MAX: usize = 100;
/// The most digits that a number has before its decimal point, and the most after it.
pub const NUMBER_PLACES_MAX: i64 = 400;
/// The longest text that is read as a number, a timestamp or a duration, in bytes.
pub const SCALAR_TEXT_BYTES_MAX: usize = 1000;
/// A quotient that does not terminate is rounded to this many significant digits.
pub const QUOTIENT_DIGITS: u64 = 34;
/// The most regular expressions in one source.
pub const PATTERNS_MAX: usize = 32;
/// The largest compiled regular expression, in bytes.
pub const PATTERN_BYTES_MAX: usize = 256 * 1024;
/// Reading or writing this many bytes costs one step.
pub const BYTES_PER_STEP: usize = 16;
/// The bytes that the values built by one evaluation may take, however small its input is.
pub const MEMORY_BYTES_BASE: usize = 16 * 1024 * 1024;
/// Further bytes for each byte of input. A value briefly takes up to three times its size while it
/// is built.
pub const MEMORY_BYTES_PER_INPUT_BYTE: usize = 6;
