//! The names of groups, the same in policies and in requests.

/// What [`is_group_name`] accepts, for messages.
pub const GROUP_NAME: &str = "a group's name has letters, digits, `.`, `_` and `-`, at most 64";

/// Whether a group may have this name.
#[must_use]
pub fn is_group_name(name: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    (1..=64).contains(&name.len()) && name.bytes().all(is_plain)
}
