//! Messages about unknown names, with the nearest valid word.

use super::tokens::shortened;

/// The message for a path such as `lookup.order.total` that starts with no declared variable.
pub(super) fn unknown_variable(path: &[&str], declared: &[&str], locals: &[String]) -> String {
    let root = path[0];
    if let ["int" | "uint" | "double"] = path {
        return format!("there is no type `{root}`; all numbers have the type `number`");
    }
    let in_root = |name: &&str| name.split_once('.').is_some_and(|(first, _)| first == root);
    let members: Vec<&str> = declared.iter().copied().filter(in_root).collect();
    if let Some(example) = members.first() {
        let Some(member) = path.get(1) else {
            return format!("`{root}` needs a name after it, as in `{example}`");
        };
        let name = shortened(&format!("{root}.{member}"));
        let words = members.iter().map(|name| &name[root.len() + 1..]);
        return match nearest(member, words) {
            Some(word) => format!("unknown variable `{name}` (did you mean `{root}.{word}`?)"),
            None => format!("unknown variable `{name}`; {}", choices(&members)),
        };
    }
    let mut roots: Vec<&str> = declared.iter().filter_map(|name| name.split('.').next()).collect();
    roots.extend(locals.iter().map(String::as_str));
    roots.sort_unstable();
    roots.dedup();
    let name = shortened(root);
    match nearest(root, roots.iter().copied().chain(["true", "false", "null"])) {
        Some(word) => format!("unknown variable `{name}` (did you mean `{word}`?)"),
        None => format!("unknown variable `{name}`; {}", choices(&roots)),
    }
}

/// ` (did you mean …?)`, or nothing if no word is near.
pub(super) fn suggestion<'w>(word: &str, valid: impl Iterator<Item = &'w str>) -> String {
    nearest(word, valid).map(|near| format!(" (did you mean `{near}`?)")).unwrap_or_default()
}

pub(crate) fn nearest<'w>(word: &str, valid: impl Iterator<Item = &'w str>) -> Option<&'w str> {
    let word = word.to_ascii_lowercase();
    let edits_max = (word.len() / 3).clamp(1, 3);
    valid
        .filter(|other| other.len().abs_diff(word.len()) <= edits_max)
        .map(|other| (strsim::osa_distance(&word, &other.to_ascii_lowercase()), other))
        .filter(|(edits, _)| *edits <= edits_max && *edits < word.len())
        .min()
        .map(|(_, other)| other)
}

fn choices(names: &[&str]) -> String {
    const SHOWN_MAX: usize = 12;
    if names.is_empty() {
        return "none is declared".to_owned();
    }
    let more = if names.len() > SHOWN_MAX { " and more" } else { "" };
    format!("declared: `{}`{more}", names[..names.len().min(SHOWN_MAX)].join("`, `"))
}
