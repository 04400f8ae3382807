//! The files that a patch of Codex or opencode changes.
//!
//! Invariant: a line that either agent could take for a header counts as one, even if it is
//! indented like context. A line that is not understood is an error.

use types::limits::SHELL_COMMANDS_MAX;

use crate::shell::files::{DELETE, EDIT, MOVE, OVERWRITE};

/// What happens to one file.
#[derive(Debug, PartialEq, Eq)]
pub struct FileChange<'a> {
    /// One of [`crate::shell::FILE_ACTIONS`].
    pub action: &'static str,
    /// As it is written.
    pub path: &'a str,
    /// The new text of a file that is overwritten, as far as the call has it.
    pub(super) content: String,
}

/// Adding a file replaces one that exists.
const HEADERS: [(&str, &str); 3] =
    [("*** Add File:", OVERWRITE), ("*** Delete File:", DELETE), ("*** Update File:", EDIT)];

/// The changes of a patch, or why they are unknown.
pub fn changes(patch: &str) -> Result<Vec<FileChange<'_>>, String> {
    let lines: Vec<&str> = patch.trim().lines().collect();
    let body = match without_here_document(&lines) {
        [first, body @ .., last]
            if first.trim() == "*** Begin Patch" && last.trim() == "*** End Patch" =>
        {
            body
        }
        _ => return Err("the patch lacks `*** Begin Patch` or `*** End Patch`".into()),
    };
    let mut all = Vec::new();
    for (at, line) in body.iter().enumerate() {
        if add_line(line, &mut all).is_none() {
            return Err(format!("line {} of the patch is not understood", at + 2));
        }
    }
    match all.len() {
        0 => Err("the patch names no file".into()),
        1..=SHELL_COMMANDS_MAX => Ok(all),
        _ => Err(format!("the patch has more than {SHELL_COMMANDS_MAX} files")),
    }
}

/// Both agents accept a patch that is wrapped as for a shell.
fn without_here_document<'l, 'a>(lines: &'l [&'a str]) -> &'l [&'a str] {
    match lines {
        ["<<EOF" | "<<'EOF'" | "<<\"EOF\"", inner @ .., "EOF"] => inner,
        _ => lines,
    }
}

fn add_line<'a>(line: &'a str, all: &mut Vec<FileChange<'a>>) -> Option<()> {
    let path_after = |header: &str| Some(line.trim().strip_prefix(header)?.trim());
    let header = HEADERS.into_iter().find_map(|(text, action)| Some((action, path_after(text)?)));
    if let Some((action, path)) = header {
        all.push(FileChange { action, path, content: String::new() });
        return (!path.is_empty()).then_some(());
    }
    if line.trim().is_empty() {
        return Some(());
    }
    let last = all.last_mut()?;
    if let Some(path) = path_after("*** Move to:") {
        (last.action == EDIT && !path.is_empty()).then_some(())?;
        last.action = MOVE;
        all.push(FileChange { action: OVERWRITE, path, content: String::new() });
    } else if line.starts_with(['+', '-', ' ', '@']) || line.trim() == "*** End of File" {
        if let Some(added) = line.strip_prefix('+').filter(|_| last.action == OVERWRITE) {
            last.content.extend([added, "\n"]);
        }
    } else {
        return None;
    }
    Some(())
}
