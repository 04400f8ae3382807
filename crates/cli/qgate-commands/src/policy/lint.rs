//! `qgate policy lint`: checks policies offline, and restores lost indentation.
//!
//! Invariant: a file is written only with `--fix`, and only where its meaning is unambiguous.

use std::path::PathBuf;

use clap::Args;
use policy::PolicySet;
use policy_compiler::{beyond_people, reviser_notes};
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::files;
use qgate_terminal::output::{Output, harmless, json as print_json, line};
use serde_json::{Value, json};
use yaml_reader::Problem;

use crate::policy::sources::{Sources, as_json, shown};

/// Check policies offline. Each problem is printed as `file:line:column: message`.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate policy lint policies\n  \
    qgate policy lint gates.yaml crm.yaml\n  \
    qgate policy lint --strict policies       fail on warnings too\n  \
    qgate policy lint --fix policies          restore lost indentation")]
pub(crate) struct LintArgs {
    /// Policy files or directories to check, e.g. ./policies. The files of a directory are checked
    /// as one set
    #[arg(value_name = "DIR|FILE", required = true)]
    paths: Vec<PathBuf>,
    /// Repair YAML files that lost their indentation when copied, if only one repair is possible
    #[arg(long)]
    fix: bool,
    /// Exit with 1 if there is a warning
    #[arg(long)]
    strict: bool,
    /// Number of available reviewers, used to warn about rules that need more approvers than that,
    /// e.g. 3
    #[arg(long, value_name = "N")]
    people: Option<u32>,
}

/// What was found in all directories.
#[derive(Default)]
struct LintReport {
    files: usize,
    problems: Vec<Problem>,
    warnings: Vec<Problem>,
    /// Files that lost their indentation, with it restored.
    meant: Vec<(PathBuf, String)>,
    /// How many valid tests each directory has, and the command that runs them.
    tests: Vec<(usize, String)>,
}

/// Runs `qgate policy lint`.
pub(crate) fn run(output: Output, args: &LintArgs) -> Outcome {
    let fixed = if args.fix { fix(&args.paths)? } else { Vec::new() };
    let found = look(args)?;
    if output.is_json() {
        let list = |problems: &[Problem]| problems.iter().map(as_json).collect::<Vec<_>>();
        let meant = |(file, text): &(PathBuf, String)| json!({ "file": file, "text": text });
        print_json(&json!({
            "problems": list(&found.problems),
            "warnings": list(&found.warnings),
            "meant": found.meant.iter().map(meant).collect::<Value>(),
            "fixed": fixed,
            "tests": found.tests.iter().map(|(count, _)| count).sum::<usize>(),
        }));
    } else {
        fixed.iter().for_each(|file| line(&harmless(&format!("{}: written", file.display()))));
        print(&found);
    }
    let LintReport { files, problems, warnings, meant, .. } = found;
    if problems.is_empty() && args.strict && !warnings.is_empty() {
        let what = format!("{} warning(s) in {files} file(s)", warnings.len());
        return Err(Failure::refused(what).next("correct the lines above, then lint again"));
    }
    if problems.is_empty() {
        // Scripts may look for the words "no problems".
        output.say(&match warnings.len() {
            0 => format!("{files} file(s), no problems"),
            count => format!("{files} file(s), no problems loading, but {count} warning(s)"),
        });
        return Ok(Exit::Done);
    }
    let next = if meant.is_empty() {
        "correct the lines above, then lint again"
    } else {
        "run it again with --fix to write the files as shown"
    };
    Err(Failure::refused(format!("{} problem(s) in {files} file(s)", problems.len())).next(next))
}

fn look(args: &LintArgs) -> Result<LintReport, Failure> {
    let mut found = LintReport::default();
    for sources in Sources::of_paths(&args.paths)? {
        found.files += sources.files.len() + sources.tests.len();
        // A test file that is named without policies is checked by itself.
        let compiled = (!sources.files.is_empty()).then(|| sources.compile());
        let set = compiled.as_ref().and_then(|compiled| Some(&compiled.as_ref().ok()?.set));
        look_at_tests(&sources, set, &mut found)?;
        let Some(compiled) = compiled else { continue };
        match compiled {
            Ok(mut compiled) => {
                found.warnings.append(&mut compiled.warnings);
                let notes = reviser_notes(&compiled.set);
                found.warnings.extend(notes.into_iter().map(|one| sources.placed(one)));
                if let Some(people) = args.people {
                    let beyond = beyond_people(&compiled.set, people);
                    found.warnings.extend(beyond.into_iter().map(|one| sources.placed(one)));
                }
            }
            Err(mut problems) => {
                found.problems.append(&mut problems);
                found.meant.append(&mut sources.meant());
            }
        }
    }
    Ok(found)
}

fn look_at_tests(
    sources: &Sources,
    set: Option<&PolicySet>,
    found: &mut LintReport,
) -> Result<(), Failure> {
    let mut count = 0;
    for path in &sources.tests {
        match sources.read_tests(path, set)? {
            Ok(tests) => count += tests.len(),
            Err(mut problems) => found.problems.append(&mut problems),
        }
    }
    if count > 0 {
        found.tests.push((count, sources.test_command()));
    }
    Ok(())
}

fn print(found: &LintReport) {
    found.problems.iter().for_each(|problem| line(&shown(problem)));
    found.warnings.iter().for_each(|warning| line(&format!("warning: {}", shown(warning))));
    for (count, command) in &found.tests {
        line(&format!("{count} test(s) were checked but not run; run them with `{command}`"));
    }
    for (file, text) in &found.meant {
        line("");
        line(&harmless(&format!("{} with its indentation restored:", file.display())));
        line("");
        text.lines().for_each(|text| line(&harmless(text)));
        line("");
    }
}

/// Restores lost indentation in files; returns their paths.
fn fix(paths: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    let mut written = Vec::new();
    for sources in Sources::of_paths(paths)? {
        for (file, text) in sources.meant() {
            files::rewrite(&file, text.as_bytes())
                .map_err(|error| Failure::refused(format!("cannot be written: {error}")))?;
            written.push(file);
        }
    }
    Ok(written)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    use super::*;

    const FLAT: &str = "# Guards.\ngates:\n- name: g # one\nresource: r\npolicies:\n- \
                        require_approvals: 3\n";
    const MEANT: &str = "# Guards.\ngates:\n  - name: g # one\n    resource: r\n    \
                         policies:\n      - require_approvals: 3\n";

    fn args(path: &std::path::Path, fix: bool) -> LintArgs {
        LintArgs { paths: vec![path.to_owned()], fix, strict: false, people: Some(2) }
    }

    #[test]
    fn a_file_is_written_on_request_and_keeps_its_place_and_mode() {
        let dir = tempfile::tempdir().unwrap();
        let (real, linked) = (dir.path().join("real.yaml"), dir.path().join("policies/g.yaml"));
        fs::create_dir(dir.path().join("policies")).unwrap();
        fs::write(&real, FLAT).unwrap();
        fs::set_permissions(&real, fs::Permissions::from_mode(0o640)).unwrap();
        symlink("../real.yaml", &linked).unwrap();
        let policies = dir.path().join("policies");

        let found = look(&args(&policies, false)).unwrap();
        assert_eq!((found.problems.len(), found.meant.len()), (1, 1));
        assert_eq!(found.meant[0], (linked.clone(), MEANT.to_owned()));
        assert_eq!(fs::read_to_string(&real).unwrap(), FLAT, "nothing is written unasked");

        run(Output::new(qgate_terminal::output::Format::Table), &args(&policies, true)).unwrap();
        assert_eq!(fs::read_to_string(&real).unwrap(), MEANT);
        assert_eq!(fs::metadata(&real).unwrap().permissions().mode() & 0o777, 0o640);
        assert!(fs::symlink_metadata(&linked).unwrap().is_symlink());
        assert_eq!(fs::read_dir(&policies).unwrap().count(), 1);
        let found = look(&args(&policies, false)).unwrap();
        assert!(found.problems.is_empty());
        for expected in ["more people", "reviser_may_approve"] {
            assert!(found.warnings.iter().any(|one| one.message.contains(expected)), "{expected}");
        }
    }

    #[test]
    fn warnings_fail_only_a_strict_run() {
        let dir = tempfile::tempdir().unwrap();
        let output = Output::new(qgate_terminal::output::Format::Table);
        let passes = |strict| run(output, &LintArgs { strict, ..args(dir.path(), false) }).is_ok();
        fs::write(dir.path().join("p.yaml"), "block_when: count < 0").unwrap();
        assert!(passes(false) && !passes(true));
        fs::write(dir.path().join("p.yaml"), "block_when: count > 9").unwrap();
        assert!(passes(true));
    }

    #[test]
    fn what_nobody_can_know_stays_as_it_is() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("p.yaml");
        let text = "environments:\nprod:\nrequire_approvals: 2\nblock_if_terms: [a]\n";
        fs::write(&file, text).unwrap();
        run(Output::new(qgate_terminal::output::Format::Table), &args(dir.path(), true))
            .unwrap_err();
        assert_eq!(fs::read_to_string(&file).unwrap(), text);
    }
}
