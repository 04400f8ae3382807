//! The limits of titles, key fields and marks.

/// Bytes of the largest payload that is parsed for its title, key fields and view.
pub const DESCRIBED_BYTES_MAX: usize = 1024 * 1024;
/// Bytes of payloads that one page of a list reads for its titles.
pub const LIST_DESCRIBED_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Characters of the `title` of a gate, before its placeholders are filled in.
pub const TITLE_CHARS_MAX: usize = 200;
/// Placeholders in the `title` of a gate.
pub const TITLE_PLACEHOLDERS_MAX: usize = 6;
/// Characters of one value in a title.
pub const TITLE_VALUE_CHARS_MAX: usize = 80;
/// Key fields that the gate picks by itself.
pub const KEY_FIELDS_DEFAULT: usize = 8;
/// Paths in the `key_fields` of a gate, and key fields that they result in.
pub const KEY_FIELDS_MAX: usize = 12;
/// Characters of the value of a key field.
pub const KEY_VALUE_CHARS_MAX: usize = 200;
/// Values that a message in Slack or an email shows.
pub const MESSAGE_FIELDS_MAX: usize = 20;
/// Characters of one value in such a message.
pub const MESSAGE_VALUE_CHARS_MAX: usize = 2_000;
/// Marks in one statement, command or query.
pub const MARKS_MAX: usize = 2_000;
