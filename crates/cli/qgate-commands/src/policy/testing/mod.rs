//! `qgate policy test`: runs the `NAME.test.yaml` files of a directory, offline.
//!
//! Invariant: the exit code is 0 only if at least one test ran, every file could be read, and
//! every test passed.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use policy_compiler::Engine;
use qgate_terminal::failure::{Exit, Failure, Outcome};
use qgate_terminal::global::{Global, intent_id};
use qgate_terminal::output::{Output, json as print_json, line, note};

use self::coverage::Reached;
use self::results::{Results, TestResult};
use crate::policy::sources::{Sources, shown};

mod coverage;
mod from_intent;
mod results;
mod runner;
mod sandbox;
pub(crate) mod yaml;

/// Run the tests (`NAME.test.yaml`) in a directory of policies, offline.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    qgate policy test policies\n  \
    qgate policy test policies --junit report.xml\n  \
    qgate policy test policies --from INTENT     write a test from a real intent")]
pub(crate) struct TestArgs {
    /// Directory with policies and their `*.test.yaml` files, including subdirectories,
    /// e.g. ./policies
    #[arg(value_name = "DIR", required_unless_present = "from")]
    directory: Option<PathBuf>,
    /// Also write the results to this file as JUnit XML, e.g. report.xml
    #[arg(long, value_name = "FILE", conflicts_with = "from")]
    junit: Option<PathBuf>,
    /// Generate a test from this intent, e.g. int_0123456789abcdef. It is written into `DIR` if you
    /// give one, and printed otherwise
    #[arg(long, value_name = "INTENT", value_parser = intent_id)]
    from: Option<String>,
}

/// Runs `qgate policy test`.
pub(crate) async fn run(global: &Global, args: &TestArgs) -> Outcome {
    let directory = args.directory.as_deref();
    match (&args.from, directory) {
        (Some(intent), _) => from_intent::run(global, intent, directory).await,
        (None, Some(directory)) => run_all(global.output(), directory, args.junit.as_deref()),
        (None, None) => unreachable!("the parser requires one of them"),
    }
}

fn run_all(output: Output, directory: &Path, junit: Option<&Path>) -> Outcome {
    if directory.is_file() {
        let what = format!("{} is a file, and tests need their policies", directory.display());
        return Err(Failure::usage(what).next("name the directory of the policies"));
    }
    let sources = Sources::of_directory(directory)?;
    let results = results_of(&sources)?;
    if output.is_json() {
        print_json(&results.json());
    } else {
        results.text().iter().for_each(|text| line(text));
    }
    if let Some(path) = junit {
        std::fs::write(path, results.junit()).map_err(|error| {
            Failure::usage(format!("cannot write {}: {error}", path.display()))
                .next("give --junit a file in a directory that exists")
        })?;
    }
    let place = directory.display();
    match (results.problems.len(), results.failed(), results.tests.len()) {
        (0, 0, 0) => Err(Failure::refused(format!("there are no tests in {place}"))
            .next("add a file NAME.test.yaml; docs/guides/policy/testing.md describes it")),
        (0, 0, _) => Ok(Exit::Done),
        (0, failed, all) => Err(Failure::refused(format!("{failed} of {all} test(s) failed"))
            .next("correct the rule or the expectation at the lines above")),
        (problems, ..) => Err(Failure::refused(format!("{problems} problem(s) in {place}"))
            .next("correct the lines above, then run the tests again")),
    }
}

fn results_of(sources: &Sources) -> Result<Results<'_>, Failure> {
    let (problems, tests, unreached) = (Vec::new(), Vec::new(), Vec::new());
    let mut results = Results { sources, problems, tests, unreached };
    let compiled = match sources.compile() {
        Ok(compiled) => compiled,
        Err(problems) => return Ok(Results { problems, ..results }),
    };
    compiled.warnings.iter().for_each(|warning| note(&format!("warning: {}", shown(warning))));
    let (engine, mut reached) = (Engine::new(Arc::new(compiled.set), 1), Reached::default());
    for path in &sources.tests {
        let file = sources.directory.join(path).display().to_string();
        match sources.read_tests(path, Some(engine.set()))? {
            Err(problems) => results.problems.extend(problems),
            Ok(tests) => results.tests.extend(tests.into_iter().map(|test| TestResult {
                failure: runner::run(&engine, &test, &mut reached),
                file: file.clone(),
                line: test.line,
                name: test.name,
            })),
        }
    }
    results.unreached = reached.unreached(engine.set());
    Ok(results)
}
