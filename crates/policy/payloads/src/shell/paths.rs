//! Paths as text. The gate has no access to the files, so it follows no symbolic link.

/// Stands for a directory that the command line does not show.
pub(super) const UNKNOWN_DIRECTORY: &str = "$DIRECTORY";

/// A path as seen from a directory, without `.` and with as few `..` as possible.
pub(super) fn join(directory: &str, path: &str) -> String {
    let (first, rest) = path.split_at(path.find('/').unwrap_or(path.len()));
    let whole = match first {
        "$HOME" | "${HOME}" => format!("~{rest}"),
        "$PWD" | "${PWD}" | "$(pwd)" | "`pwd`" => format!("{directory}{rest}"),
        _ if path.starts_with(['/', '~', '$', '`']) => path.to_owned(),
        _ => format!("{directory}/{path}"),
    };
    let is_absolute = whole.starts_with('/');
    let is_name = |part: &str| !matches!(part, ".." | "**") && !part.contains(['~', '$', '`', '{']);
    let mut parts: Vec<&str> = Vec::new();
    for part in whole.split('/') {
        match part {
            "" | "." => {}
            ".." if parts.last().copied().map_or(is_absolute, is_name) => _ = parts.pop(),
            _ => parts.push(part),
        }
    }
    match parts.join("/") {
        joined if is_absolute => format!("/{joined}"),
        joined if joined.is_empty() => ".".to_owned(),
        joined => joined,
    }
}

/// The way from a directory to a path, or the path itself unless both are absolute.
pub(super) fn relative(directory: &str, path: &str) -> String {
    if !directory.starts_with('/') || !path.starts_with('/') {
        return path.to_owned();
    }
    let from: Vec<&str> = directory.split_terminator('/').collect();
    let to: Vec<&str> = path.split_terminator('/').collect();
    let shared = from.iter().zip(&to).take_while(|(one, other)| one == other).count();
    let mut parts = vec![".."; from.len() - shared];
    parts.extend_from_slice(&to[shared..]);
    if parts.is_empty() { ".".to_owned() } else { parts.join("/") }
}

/// The words that the shell makes of `a/{b,c}`. A word with several lists stays as it is.
pub(super) fn alternatives(word: &str) -> impl Iterator<Item = String> {
    let list = word.split_once('{').and_then(|(before, rest)| {
        let (items, after) = rest.split_once('}')?;
        let is_list = items.contains(',') && !before.ends_with('$') && !rest.contains('{');
        is_list.then_some((before, items, after))
    });
    let (before, items, after) = list.unwrap_or((word, "", ""));
    items.split(',').map(move |item| format!("{before}{item}{after}"))
}
