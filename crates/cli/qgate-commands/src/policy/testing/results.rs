//! The results of a run: as text for people, as JSON, and as JUnit XML for CI systems.
//!
//! Invariant: all three say the same, and text from a test or a payload stays text in each.

use std::fmt::Write as _;

use qgate_terminal::output::harmless;
use serde_json::{Value, json};
use types::{Reason, SourceLocation};
use yaml_reader::Problem;

use super::coverage::Unreached;
use super::runner::{StepFailure, gate_of};
use crate::policy::sources::{Sources, as_json, shown};

/// The result of one test.
pub(super) struct TestResult {
    pub(super) file: String,
    pub(super) line: u32,
    pub(super) name: String,
    pub(super) failure: Option<StepFailure>,
}

/// The results of one directory.
pub(super) struct Results<'a> {
    pub(super) sources: &'a Sources,
    /// Mistakes in policies and in test files. The tests of such a file have not run.
    pub(super) problems: Vec<Problem>,
    /// Tests of one file are adjacent.
    pub(super) tests: Vec<TestResult>,
    pub(super) unreached: Vec<Unreached>,
}

impl Results<'_> {
    pub(super) fn failed(&self) -> usize {
        failures(&self.tests)
    }

    /// The lines for a terminal.
    pub(super) fn text(&self) -> Vec<String> {
        let mut lines: Vec<String> = self.problems.iter().map(shown).collect();
        for tests in self.files() {
            lines.push(tests[0].file.clone());
            for test in tests {
                let mark = if test.failure.is_some() { "FAIL" } else { "ok  " };
                lines.push(format!("  {mark}  {}", test.name));
                lines.extend(self.details(test).iter().map(|line| format!("        {line}")));
            }
        }
        if self.tests.is_empty() {
            return lines;
        }
        lines.push(String::new());
        lines.push(match self.unreached.len() {
            0 => "The tests reached every rule.".into(),
            count => format!("No test reached {count} rule(s):"),
        });
        for Unreached { place, gate, rule } in &self.unreached {
            lines.push(format!("  {}:{}: {gate} {rule}", self.path(place), place.line));
        }
        let (all, failed) = (self.tests.len(), self.failed());
        lines.extend([String::new(), format!("{} passed, {failed} failed", all - failed)]);
        lines.iter().map(|line| harmless(line)).collect()
    }

    pub(super) fn json(&self) -> Value {
        let test = |test: &TestResult| {
            json!({
                "file": test.file,
                "line": test.line,
                "name": test.name,
                "passed": test.failure.is_none(),
                "failure": test.failure.as_ref().map(|failure| self.failure_json(failure)),
            })
        };
        let unreached = |Unreached { place, gate, rule }: &Unreached| {
            let file = self.path(place);
            json!({ "file": file, "line": place.line, "gate": gate, "rule": rule })
        };
        json!({
            "passed": self.tests.len() - self.failed(),
            "failed": self.failed(),
            "tests": self.tests.iter().map(test).collect::<Value>(),
            "unreached": self.unreached.iter().map(unreached).collect::<Value>(),
            "problems": self.problems.iter().map(as_json).collect::<Value>(),
        })
    }

    /// One suite for each file. A mistake in a file is a test case with an error.
    pub(super) fn junit(&self) -> String {
        let counts = |tests: usize, failures: usize, errors: usize| {
            format!(r#"tests="{}" failures="{failures}" errors="{errors}""#, tests + errors)
        };
        let case = |file: &str, line: u32, name: &str| {
            let (file, name) = (escaped(file), escaped(name));
            format!(r#"    <testcase name="{name}" classname="{file}" file="{file}" line="{line}""#)
        };
        let mut xml = String::from("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
        let all = counts(self.tests.len(), self.failed(), self.problems.len());
        _ = writeln!(xml, r#"<testsuites name="qgate policy test" {all}>"#);
        for problems in self.problems.chunk_by(|one, next| one.file == next.file) {
            let (name, counts) = (escaped(&problems[0].file), counts(0, 0, problems.len()));
            _ = writeln!(xml, r#"  <testsuite name="{name}" {counts}>"#);
            for problem in problems {
                let name = format!("line {}, column {}", problem.line, problem.column);
                let message = escaped(&problem.to_string());
                _ = writeln!(xml, "{}>", case(&problem.file, problem.line, &name));
                _ = writeln!(xml, "      <error message=\"{message}\"/>\n    </testcase>");
            }
            xml.push_str("  </testsuite>\n");
        }
        for tests in self.files() {
            let (name, counts) = (escaped(&tests[0].file), counts(tests.len(), failures(tests), 0));
            _ = writeln!(xml, r#"  <testsuite name="{name}" {counts}>"#);
            for test in tests {
                xml.push_str(&case(&test.file, test.line, &test.name));
                let Some(failure) = &test.failure else {
                    xml.push_str("/>\n");
                    continue;
                };
                let details: Vec<_> = self.details(test).iter().map(|line| escaped(line)).collect();
                let (message, details) = (escaped(&failure.message), details.join("\n"));
                _ = writeln!(xml, ">\n      <failure message=\"{message}\">{details}</failure>");
                xml.push_str("    </testcase>\n");
            }
            xml.push_str("  </testsuite>\n");
        }
        xml + "</testsuites>\n"
    }

    fn files(&self) -> impl Iterator<Item = &[TestResult]> {
        self.tests.chunk_by(|one, next| one.file == next.file)
    }

    /// The place of a failure, what was expected, and every reason of the actual decision.
    fn details(&self, test: &TestResult) -> Vec<String> {
        let Some(failure) = &test.failure else { return Vec::new() };
        let mut lines = vec![format!("{}:{}: {}", test.file, failure.line, failure.message)];
        for reason in failure.comparison.iter().flat_map(|(_, observed)| &observed.reasons) {
            let Reason { place, rule, message, outcome, .. } = reason;
            let gate = gate_of(reason).map(|gate| format!("{gate} ")).unwrap_or_default();
            lines.push(match place.line {
                0 => format!("  {gate}{rule}: {message}"),
                line => {
                    let (file, outcome) = (self.path(place), outcome.name());
                    format!("  {file}:{line}: {outcome} by {gate}{rule}: {message}")
                }
            });
        }
        lines
    }

    fn failure_json(&self, failure: &StepFailure) -> Value {
        let reason = |reason: &Reason| {
            let place = Some(&reason.place).filter(|place| place.line > 0);
            json!({
                "gate": gate_of(reason),
                "rule": reason.rule,
                "outcome": reason.outcome.name(),
                "message": reason.message,
                "file": place.map(|place| self.path(place)),
                "line": place.map(|place| place.line),
            })
        };
        let observed = failure.comparison.as_ref().map(|(_, observed)| observed);
        json!({
            "line": failure.line,
            "message": failure.message,
            "expected": failure.comparison.as_ref().map(|(expected, _)| expected),
            "actual": observed.map(|observed| observed.state.word()),
            "reasons": observed.iter().flat_map(|one| &one.reasons).map(reason).collect::<Value>(),
        })
    }

    fn path(&self, place: &SourceLocation) -> String {
        self.sources.path_of(&place.file)
    }
}

fn failures(tests: &[TestResult]) -> usize {
    tests.iter().filter(|test| test.failure.is_some()).count()
}

/// Text for an attribute or an element. XML 1.0 cannot contain most control characters, not even
/// as references, so they are spelled out as they are in a terminal.
fn escaped(text: &str) -> String {
    let mut xml = String::with_capacity(text.len());
    for character in harmless(text).chars() {
        match character {
            '&' => xml.push_str("&amp;"),
            '<' => xml.push_str("&lt;"),
            '>' => xml.push_str("&gt;"),
            '"' => xml.push_str("&quot;"),
            '\u{fffe}' | '\u{ffff}' => xml.extend(character.escape_unicode()),
            _ => xml.push(character),
        }
    }
    xml
}
