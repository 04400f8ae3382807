//! The files that redirections and the standard file utilities change.

use serde_json::{Value, json};

use super::options::Arguments;
use super::wrappers::has;
use super::{Allowance, Command, Unreadable, paths};

/// The values of a file's `action`.
pub const FILE_ACTIONS: [&str; 5] = [DELETE, MOVE, OVERWRITE, EDIT, PERMISSIONS];

pub(super) const DELETE: &str = "delete";
pub(super) const MOVE: &str = "move";
pub(super) const OVERWRITE: &str = "overwrite";
pub(super) const EDIT: &str = "edit";
const PERMISSIONS: &str = "permissions";

/// Stands for arguments that the command line does not show.
pub(super) const UNKNOWN_FILES: &str = "$FILES";
/// The size of the patterns of one `find`, beyond which its files count as unknown.
const FOUND_BYTES_MAX: usize = 2_048;

struct Change {
    action: &'static str,
    path: String,
    is_recursive: bool,
}

/// The field `files` of a command, for a line that starts in the directory `start`.
pub(super) fn changed(
    command: &Command,
    start: &str,
    project: &str,
    allowance: &mut Allowance,
) -> Result<Vec<Value>, Unreadable> {
    let mut files = Vec::new();
    for change in changes(command) {
        for word in words(command, &change.path, allowance)? {
            for directory in &command.state.directories {
                let path = paths::join(&paths::join(start, directory), &word);
                allowance.charge(start.len() + path.len())?;
                let file = entry(change.action, &path, project, change.is_recursive);
                if files.last() != Some(&file) {
                    files.push(file);
                }
            }
        }
    }
    Ok(files)
}

/// A file as expressions see it.
pub(super) fn entry(action: &str, path: &str, project: &str, is_recursive: bool) -> Value {
    json!({
        "action": action,
        "path": path,
        "relative": paths::relative(project, path),
        "recursive": is_recursive,
    })
}

/// Patterns for the files that `find` selects, such as `src/**/*.pyc`. Empty files are left out.
pub(super) fn found(args: &[String]) -> Vec<String> {
    let args: Vec<&str> =
        args.iter().map(String::as_str).skip_while(|arg| has("-E -H -L -P", arg)).collect();
    let count = args.iter().take_while(|arg| !arg.starts_with(['-', '(', '!'])).count();
    let (roots, tests) = args.split_at(count);
    let roots: &[&str] = if roots.is_empty() { &["."] } else { roots };
    let (mut patterns, mut bytes) = (Vec::new(), 0);
    for name in tests.split(|test| has("-o -or ,", test)).filter_map(selected_name) {
        for root in roots {
            bytes += root.len() + name.len() + size_of::<String>();
            if bytes > FOUND_BYTES_MAX {
                return vec![UNKNOWN_FILES.to_owned()];
            }
            patterns.push(format!("{root}/**/{name}"));
        }
    }
    patterns
}

/// The names that one alternative of `find` selects. A test after its action has no effect.
fn selected_name<'a>(tests: &[&'a str]) -> Option<&'a str> {
    if tests.last() == Some(&"-prune") {
        return None;
    }
    let mut tests = tests.iter().copied();
    while let Some(test) = tests.next() {
        match test {
            "!" | "-not" if tests.next() == Some("(") => break,
            "-delete" | "-exec" | "-execdir" | "-print" | "-print0" => break,
            "-empty" => return None,
            "-name" | "-iname" | "-path" => return tests.next(),
            _ => {}
        }
    }
    Some("*")
}

/// The words that an argument becomes.
fn words(
    command: &Command,
    argument: &str,
    allowance: &mut Allowance,
) -> Result<Vec<String>, Unreadable> {
    let supplied = match &command.supplied {
        Some(files) if argument.contains("{}") => {
            files.iter().map(|file| argument.replacen("{}", file, 1)).collect()
        }
        _ => vec![argument.to_owned()],
    };
    let mut words = Vec::new();
    for word in supplied {
        for word in paths::alternatives(&command.state.expand(&word)) {
            allowance.charge(word.len())?;
            words.push(word);
        }
    }
    Ok(words)
}

fn changes(command: &Command) -> Vec<Change> {
    let mut args = command.args.clone();
    if command.supplied.is_some() && !args.iter().any(|arg| arg.contains("{}")) {
        args.push("{}".to_owned());
    }
    let mut all = by_program(&command.program, &args);
    // `overwrites` is a part of `writes`, in the same order.
    let mut overwrites = command.overwrites.iter().peekable();
    for path in &command.writes {
        let action = if overwrites.next_if_eq(&path).is_some() { OVERWRITE } else { EDIT };
        if !has("/dev/null /dev/stderr /dev/stdout", path) {
            all.push(Change { action, path: path.clone(), is_recursive: false });
        }
    }
    all
}

fn by_program(program: &str, args: &[String]) -> Vec<Change> {
    let valued = match program {
        "cp" | "install" | "ln" | "mv" => "-S -g -m -o -t --target-directory",
        "curl" => "-o --output",
        "perl" | "sed" => "-e -f --expression --file",
        "rsync" => "-e --exclude --include",
        "shred" | "truncate" => "-n -r -s --size",
        "wget" => "-O --output-document",
        _ => "",
    };
    let parsed = Arguments::parse(args, valued);
    let is_recursive = has("find rimraf", program) || parsed.has("-R -r --recursive");
    let each = |action: &'static str, paths: &[&str]| -> Vec<Change> {
        paths.iter().map(|path| Change { action, path: (*path).to_owned(), is_recursive }).collect()
    };
    let operands = parsed.operands.as_slice();
    match program {
        "rimraf" | "rm" | "shred" | "unlink" => each(DELETE, operands),
        "find" if args.iter().any(|arg| arg == "-delete") => {
            let paths = found(args).into_iter();
            paths.map(|path| Change { action: DELETE, path, is_recursive }).collect()
        }
        "tee" if parsed.has("-a --append") => each(EDIT, operands),
        "tee" | "truncate" => each(OVERWRITE, operands),
        "curl" | "wget" => each(OVERWRITE, &parsed.values(valued)),
        "dd" => {
            let output = operands.iter().rev().find_map(|operand| operand.strip_prefix("of="));
            each(OVERWRITE, output.as_slice())
        }
        "perl" | "sed" if parsed.has("-i --in-place") => {
            // The `sed` of BSD takes an empty suffix after `-i`.
            let words = operands.iter().copied().filter(|word| !word.is_empty());
            each(EDIT, &words.skip(usize::from(!parsed.has(valued))).collect::<Vec<_>>())
        }
        "chattr" | "chgrp" | "chmod" | "chown" | "setfacl" => {
            // A mode such as `-x` looks like an option.
            each(PERMISSIONS, &operands[usize::from(operands.len() > 1)..])
        }
        "cp" | "install" | "ln" | "mv" | "rsync" => copies(program, &parsed),
        _ => Vec::new(),
    }
}

/// What a program changes whose operands are sources and a target.
fn copies(program: &str, parsed: &Arguments<'_>) -> Vec<Change> {
    let mut sources = parsed.operands.clone();
    let directory = parsed.values("-t --target-directory").pop().filter(|it| !it.is_empty());
    let Some(target) = directory.or_else(|| sources.pop()) else { return Vec::new() };
    let target = if target.len() > FOUND_BYTES_MAX { UNKNOWN_FILES } else { target };
    let is_directory =
        directory.is_some() || sources.len() > 1 || target.ends_with(['/', '.', '~']);
    let keeps_target = if program == "ln" {
        !parsed.has("-f --force")
    } else {
        parsed.has("-n --dry-run --no-clobber")
    };
    let action = if keeps_target { EDIT } else { OVERWRITE };
    let mut all = Vec::new();
    for source in sources {
        if program == "mv" {
            all.push(Change { action: MOVE, path: source.to_owned(), is_recursive: true });
        }
        let name = source.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
        let path = if is_directory { format!("{target}/{name}") } else { target.to_owned() };
        all.push(Change { action, path, is_recursive: false });
    }
    all
}
