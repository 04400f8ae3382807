//! The pages about policies: their examples load, and they name every key that exists.

use policy_compiler::compile;

use crate::common;

/// The path and the text of a page of the manual.
macro_rules! page {
    ($path:literal) => {
        ($path, include_str!(concat!("../../../../../docs/", $path)))
    };
}

/// The pages that describe policy files and their rules.
const FORMAT: [(&str, &str); 2] = [page!("reference/policy.md"), page!("reference/rules.md")];
const OTHERS: [(&str, &str); 8] = [
    page!("guides/policy/budgets.md"),
    page!("guides/policy/conditions.md"),
    page!("guides/policy/lookups.md"),
    page!("reference/backtests.md"),
    page!("reference/declarations.md"),
    page!("reference/expressions.md"),
    page!("reference/lookups.md"),
    page!("reference/payloads.md"),
];

/// Line of each example in the pages about the format, and the example.
pub(crate) fn examples() -> Vec<(usize, String)> {
    FORMAT.into_iter().flat_map(|(_, text)| examples_of(text)).collect()
}

fn examples_of(page: &str) -> Vec<(usize, String)> {
    let (mut found, mut open): (Vec<(usize, String)>, bool) = (Vec::new(), false);
    for (at, line) in page.lines().enumerate() {
        match line {
            "```yaml" => {
                open = true;
                found.push((at + 2, String::new()));
            }
            "```" => open = false,
            line if open => {
                let (_, text) = found.last_mut().expect("an example was opened");
                text.push_str(line);
                text.push('\n');
            }
            _ => {}
        }
    }
    found
}

#[test]
fn every_example_of_a_policy_loads_without_a_warning() {
    assert!(examples().len() >= 12, "{}", examples().len());
    // The guides also show policy tests and destinations.
    let is_policy = |text: &str| {
        !text.lines().any(|line| line.starts_with("tests:") || line.starts_with("kind:"))
    };
    for (page, text) in FORMAT.into_iter().chain(OTHERS) {
        for (line, text) in examples_of(text).into_iter().filter(|(_, text)| is_policy(text)) {
            let warnings = compile(&[common::file("example.yaml", &text)]).map(|set| set.warnings);
            assert_eq!(warnings, Ok(Vec::new()), "docs/{page}:{line}");
        }
    }
}

/// What `make run` loads says what the user's documents say, and names no other product.
#[test]
fn the_example_policies_are_those_of_the_incidents() {
    let read = |folder: &str, name: &str| -> String {
        let root = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../");
        std::fs::read_to_string(format!("{root}{folder}/{name}")).expect("a policy")
    };
    let set = |folder: &str| {
        // The example adds a window, which also stops the overwrite in slices.
        // It also keeps revisers from approving.
        let plain = |name| {
            let text = read(folder, name).replace("{ over: 100, within: 1h }", "100");
            let kept = text.split_inclusive('\n').filter(|line| !line.contains("reviser_may"));
            kept.collect::<String>()
        };
        let files = ["gates.yaml", "gate.yaml"].map(|name| (name, plain(name)));
        let files: Vec<(&str, &str)> =
            files.iter().map(|(name, text)| (*name, text.as_str())).collect();
        let set = common::compiled(&files).set;
        (set.gates, set.resources, set.default_policy)
    };
    assert_eq!(set("examples/policies"), set("tests/fixtures/incident"));
    let gate = read("examples/policies", "gate.yaml");
    assert!(gate.contains("127.0.0.1") && gate.contains("QGATE_API_KEY"), "{gate}");
}

/// The list that an unknown key is answered with is the list of all keys that do something.
#[test]
fn every_key_there_is_stands_in_the_page() {
    let told = common::problems("p.yaml", "zzzzzzzzzzzzzzzzzzzz: 1\n").remove(0);
    let keys: Vec<&str> = told.split('`').skip(3).step_by(2).collect();
    assert!(keys.len() > 18, "{told}");
    let pages = FORMAT.map(|(_, text)| text).concat();
    for key in keys {
        let named = [format!("`{key}`"), format!("{key}:"), format!("### {key}")];
        assert!(named.iter().any(|name| pages.contains(name.as_str())), "{key}");
    }
}

/// Patterns cover what the page says that they cover, and nothing that it excludes.
#[test]
fn the_default_patterns_are_as_the_page_says() {
    let policy = "require_approval_if_template_error\n";
    let gate = format!("gates: [{{name: g, resource: r, policies: [{}]}}]", policy.trim());
    let engine = common::engine(&[("g.yaml", &gate)]);
    let held = |text: &str| {
        let payload = serde_json::json!({ "body": text }).to_string();
        common::Ask::to("r").json(&payload).judged(&engine).outcome == types::Outcome::Hold
    };
    for text in ["{{x}}", "{%x%}", "${x}", "<%x%>", "[[x]]", "%NAME%", "null", "dear undefined"] {
        assert!(held(text), "{text}");
    }
    for text in ["*|X|*", "%a.b%", "%%x%%", "{!x}", "{$x}", "[%xy%]", "Hi [it],", "Hi #REF!"] {
        assert!(held(text), "{text}");
    }
    for text in ["{name}", "%name%", "[First Name]", "Dear Mr. NULL,", "Hello , a", "Dear FNAME,"] {
        assert!(held(text), "{text}");
    }
    for text in ["{x}", "$x", ":x", "#x#", "{{x", "[[1,2]]", "<x>", "%PATH%", "[x](y)", "None"] {
        assert!(!held(text), "{text}");
    }
    for text in ["[1]", "[sic]", "/users/{user_id}", "N/A", "", "Dear Mr. Null,"] {
        assert!(!held(text), "{text}");
    }
}
