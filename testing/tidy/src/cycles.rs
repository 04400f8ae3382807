//! Import cycles within a crate stay small: a file can be understood without all the others.
//!
//! A file imports the module that a `use` or a path from `crate` or `super` names, also where that
//! only re-exports the item. Unit tests do not count.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use crate::{assert_none, crate_folders, read, rust_files, shown};

const CYCLE_FILES_MAX: usize = 10;

/// The path of a module from its crate's root.
type Module = Vec<String>;

#[test]
fn no_import_cycle_is_large() {
    let mut faults = BTreeSet::new();
    for folder in crate_folders().into_iter().filter(|folder| folder.join("src").exists()) {
        let imports = imports(&folder.join("src"));
        let reach: BTreeMap<_, _> =
            imports.keys().map(|from| (from, reachable(&imports, from))).collect();
        for (module, reached) in &reach {
            let cycle = reached.iter().filter(|other| reach[**other].contains(module));
            let cycle: Vec<String> = cycle.map(|other| format!("::{}", other.join("::"))).collect();
            if cycle.len() > CYCLE_FILES_MAX {
                faults.insert(format!("{}: these import each other: {cycle:?}", shown(&folder)));
            }
        }
    }
    assert_none(&Vec::from_iter(faults));
}

#[test]
fn paths_are_read_from_trees_and_expressions() {
    let source = "use crate::{a::{B, c}, d as e};\nfn f() { super::g::h(); } // crate::i\n\
                  mod tests {\nuse j;";
    let found: Vec<String> = paths(source).iter().map(|path| path.join(" ")).collect();
    assert_eq!(found, ["crate a B", "crate a c", "crate d", "super g h"]);
}

fn reachable<'a>(
    imports: &'a BTreeMap<Module, BTreeSet<Module>>,
    from: &'a Module,
) -> BTreeSet<&'a Module> {
    let (mut seen, mut open) = (BTreeSet::from([from]), vec![from]);
    while let Some(module) = open.pop() {
        open.extend(imports[module].iter().filter(|next| seen.insert(*next)));
    }
    seen
}

/// The modules that each module below a folder imports.
pub(crate) fn imports(sources: &Path) -> BTreeMap<Module, BTreeSet<Module>> {
    let module = |file: &Path| -> Module {
        let path = file.strip_prefix(sources).unwrap_or(file).with_extension("");
        let names = path.iter().map(|name| name.to_string_lossy().into_owned());
        names.filter(|name| !["mod", "lib", "main"].contains(&name.as_str())).collect()
    };
    let files: BTreeMap<_, _> =
        rust_files(sources).into_iter().map(|file| (module(&file), file)).collect();
    let resolve = |from: &Module, path: Module| {
        let mut target = from.clone();
        let is_relative = ["crate", "super", "self"].contains(&path[0].as_str());
        for name in path {
            match name.as_str() {
                "crate" => target.clear(),
                "super" => _ = target.pop(),
                "self" => {}
                _ => target.push(name),
            }
        }
        let found =
            (0..=target.len()).rev().find(|length| files.contains_key(&target[..*length]))?;
        // Else it begins with another crate.
        (is_relative || found > from.len()).then(|| target[..found].to_vec())
    };
    let of = |from: &Module, file| {
        paths(&read(file)).into_iter().filter_map(|path| resolve(from, path)).collect()
    };
    files.iter().map(|(from, file)| (from.clone(), of(from, file))).collect()
}

/// The paths that a source imports, or writes out from `crate` or `super`.
fn paths(source: &str) -> Vec<Module> {
    let lines = source.lines().take_while(|line| *line != "mod tests {");
    let mut is_inline = false;
    let code = lines.map(|line| {
        is_inline = line.starts_with("mod ") && line.ends_with('{') || is_inline && line != "}";
        // Visibility imports nothing, and the parent of an inline module is this file.
        let line = line.split("//").next().unwrap_or_default().replace("(in crate::", "(");
        if is_inline { line.replacen("super::", "self::", 1) } else { line }
    });
    let code: Vec<String> = code.collect();
    let mut spaced = code.join(" ");
    for sign in ["{", "}", ",", ";"] {
        spaced = spaced.replace(sign, &format!(" {sign} "));
    }
    let words =
        spaced.split(|letter: char| !letter.is_alphanumeric() && !"_:{},;*".contains(letter));
    let (mut found, mut prefixes, mut last) = (Vec::new(), Vec::<String>::new(), "");
    for word in words.filter(|word| !word.is_empty()) {
        let path = match (word, prefixes.last()) {
            ("use", None) => {
                prefixes.push(String::new());
                None
            }
            (";" | "}", Some(_)) => prefixes.pop().and(None),
            ("{" | "," | "as", _) => None,
            (_, Some(prefix)) if word.ends_with("::") => {
                prefixes.push(format!("{prefix}{word}"));
                None
            }
            (_, Some(prefix)) => (last != "as").then(|| format!("{prefix}{word}")),
            (_, None) => (word.starts_with("crate::") || word.starts_with("super::"))
                .then(|| word.to_owned()),
        };
        found.extend(path.map(|path| path.split("::").map(str::to_owned).collect::<Module>()));
        last = word;
    }
    found
}
