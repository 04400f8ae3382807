//! Text that people paste into a POSIX shell, or that a shell evaluates.
//!
//! Promise: bash, zsh and dash read a word back as exactly the bytes that it was made from.
//! Invariant: a word has no control or other hidden character, so `harmless` does not change it.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use types::name::is_unseen;

/// Expands to nothing, and sets a variable to a line break and a dot. It is needed because `$(…)`
/// drops line breaks at its end, and dash has no `$'\n'`.
const DEFINE_LINE_BREAK: &str = r#"${PPID#"${PPID#"${qgate_nl=$(printf '\n.')}"}"}"#;
/// That variable without its dot.
const LINE_BREAK: &str = "${qgate_nl%.}";

/// An option with its value, which is not taken for another option.
#[must_use]
pub fn option(name: &str, value: &(impl AsRef<OsStr> + ?Sized)) -> String {
    let separator = if is_like_option(value.as_ref()) { '=' } else { ' ' };
    format!("--{name}{separator}{}", word(value))
}

/// A command's last argument, which is not taken for an option.
#[must_use]
pub fn operand(text: &str) -> String {
    if is_like_option(OsStr::new(text)) { format!("-- {}", word(text)) } else { word(text) }
}

/// A path as one word, which is not taken for an option.
#[must_use]
pub fn path(path: &Path) -> String {
    if is_like_option(path.as_os_str()) { word(&Path::new(".").join(path)) } else { word(path) }
}

/// A text as one word, with quotes only if it needs them.
#[must_use]
pub fn word(text: &(impl AsRef<OsStr> + ?Sized)) -> String {
    let is_plain = |letter: char| letter.is_alphanumeric() || "_-./:=@,+".contains(letter);
    // Zsh replaces `=name` with the path of that program.
    let plain = printable(text.as_ref().as_bytes())
        .filter(|text| !text.is_empty() && !text.starts_with('=') && text.chars().all(is_plain));
    plain.map_or_else(|| quoted(text), str::to_owned)
}

/// A text as one word in quotes.
#[must_use]
pub fn quoted(text: &(impl AsRef<OsStr> + ?Sized)) -> String {
    let bytes = text.as_ref().as_bytes();
    let line_breaks = bytes.iter().rev().take_while(|byte| **byte == b'\n').count();
    let start = &bytes[..bytes.len() - line_breaks];
    let start = match printable(start) {
        Some(text) => format!("'{}'", text.replace('\'', r"'\''")),
        None => format!("\"$(printf '{}')\"", printf_format(start)),
    };
    match line_breaks {
        0 => start,
        count => format!("{start}\"{DEFINE_LINE_BREAK}{}\"", LINE_BREAK.repeat(count)),
    }
}

fn is_like_option(text: &OsStr) -> bool {
    text.as_bytes().starts_with(b"-")
}

fn printable(bytes: &[u8]) -> Option<&str> {
    str::from_utf8(bytes).ok().filter(|text| text.chars().all(is_printable))
}

fn is_printable(letter: char) -> bool {
    letter == ' ' || !is_unseen(letter)
}

/// The format, for use in single quotes, with which `printf` writes these bytes.
fn printf_format(bytes: &[u8]) -> String {
    let octal = |byte: &u8| format!("\\{byte:03o}");
    let mut format = String::new();
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            // An interactive shell loses track of nested quotes when it looks for `!`, and `printf`
            // takes a leading dash for an option.
            let is_special = "'\"!".contains(letter) || (letter == '-' && format.is_empty());
            match letter {
                '\n' => format.push_str(r"\n"),
                '\t' => format.push_str(r"\t"),
                '\\' | '%' => format.extend([letter, letter]),
                _ if is_printable(letter) && !is_special => format.push(letter),
                _ => format.extend(letter.encode_utf8(&mut [0; 4]).as_bytes().iter().map(octal)),
            }
        }
        format.extend(chunk.invalid().iter().map(octal));
    }
    format
}
