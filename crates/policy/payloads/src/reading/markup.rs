//! Syntax by which a text is recognised as data, or as holding some.

use serde_json::{Map, Value};

use crate::reading::encoded::is_blank;
use crate::reading::names::Name;

/// The YAML parser takes far more memory for an entry than any other.
const YAML_ENTRIES_MAX: usize = 50_000;
const YAML_BRACKETS_MAX: usize = 1_000;

/// The contents of fenced code blocks (three backticks), and the text around them. Blocks may be
/// nested, and one without an end goes to the end of the text.
pub(crate) fn fenced(text: &str) -> Option<(Vec<&str>, String)> {
    text.find("```")?;
    let (mut blocks, mut around) = (Vec::new(), String::new());
    let (mut depth, mut start, mut at) = (0_usize, 0, 0);
    for line in text.split_inclusive('\n') {
        let after = at + line.len();
        match line.trim().strip_prefix("```") {
            Some("") if depth > 0 => {
                depth -= 1;
                blocks.extend((depth == 0).then(|| &text[start..at]));
            }
            // A name of a language has no blanks or separators.
            Some(info)
                if info.bytes().all(|it| it.is_ascii_alphanumeric() || b"+#-".contains(&it)) =>
            {
                depth += 1;
                start = if depth == 1 { after } else { start };
            }
            _ if depth == 0 => around.push_str(line),
            _ => {}
        }
        at = after;
    }
    blocks.extend((depth > 0).then(|| &text[start..]));
    blocks.retain(|block| !block.trim_matches(is_blank).is_empty());
    (!blocks.is_empty()).then_some((blocks, around))
}

/// A text that starts as JSON does and has a key, a text or an inner list right after: not `[Note]`
/// and not `{name}`.
pub(crate) fn is_nearly_json(text: &str) -> bool {
    let Some(inner) = text.strip_prefix(['{', '[']) else {
        return false;
    };
    let inner = inner.trim_start();
    if text.starts_with('[') {
        let is_list = inner.starts_with(['"', '\'']) && text.contains(',');
        let is_tuples = inner.starts_with("(") && text.ends_with(")]");
        return is_list || is_tuples || is_nearly_json(inner);
    }
    if inner.starts_with('}') {
        return true;
    }
    let name_end = match inner.chars().next() {
        Some(quote @ ('"' | '\'')) => inner[1..].find(quote).map(|end| end + 2),
        // `{:id=>1}` and `{id=1}` are written so elsewhere.
        Some(':') => return inner.contains("=>"),
        _ => inner.find(|character: char| !character.is_alphanumeric() && character != '_'),
    };
    // `{ color: red; }` is a style.
    name_end.is_some_and(|end| {
        let rest = inner[end..].trim_start();
        end > 0 && rest.starts_with([':', '=']) && !inner.contains(';')
    })
}

/// XML that is no HTML and repeats an element, and TOML with a list of tables.
pub(crate) fn data_language(text: &str) -> Option<&'static str> {
    #[rustfmt::skip]
    const PAGE: [&str; 14] = [
        "a", "b", "body", "br", "div", "h1", "h2", "html", "li", "p", "span", "style", "svg", "tr",
    ];
    let is_entry = |line: &&str| line.starts_with("[[") && line.trim_end().ends_with("]]");
    if text.contains(" = ") && text.lines().filter(is_entry).nth(1).is_some() {
        return Some("TOML");
    }
    if !text.starts_with('<') || !text.ends_with('>') {
        return None;
    }
    let tags = text.split('<').filter(|tag| tag.starts_with(char::is_alphabetic));
    let mut names = std::collections::BTreeSet::new();
    let mut repeats = false;
    for name in tags.filter_map(|tag| tag.split([' ', '>', '/', '\n']).next()) {
        if PAGE.iter().any(|page| name.eq_ignore_ascii_case(page)) {
            return None;
        }
        repeats = repeats || names.len() > 1_000 || !names.insert(name);
    }
    (repeats && text.contains("</")).then_some("XML")
}

/// The value of a text whose lines are all keys, items or their continuations. `Some(None)` where
/// it lists mappings and cannot be parsed.
pub(crate) fn yaml(text: &str) -> Option<Option<Value>> {
    let has_key = |line: &str| {
        let key = line.split_once(": ").map(|(key, _)| key).or(line.strip_suffix(':'));
        key.is_some_and(|key| key.split(' ').count() <= 3 && !key.contains([',', ';']))
    };
    let (mut keys, mut mappings) = (0, 0);
    for line in text.lines().map(str::trim_end) {
        match line.strip_prefix("- ") {
            Some(item) if has_key(item) => mappings += 1,
            // A list in words is prose.
            Some(item) if item.contains(' ') => return None,
            None if has_key(line) => keys += 1,
            None if !line.is_empty() && !line.starts_with([' ', '#']) && line != "---" => {
                return None;
            }
            _ => {}
        }
    }
    if keys + mappings == 0 || text.trim().lines().nth(1).is_none() {
        return None;
    }
    let count = |signs: &[u8]| text.bytes().filter(|byte| signs.contains(byte)).count();
    // An alias copies a value any number of times.
    let has_alias = text.contains('&') && text.contains('*');
    let is_bounded = count(b"\n,") <= YAML_ENTRIES_MAX && count(b"[{") <= YAML_BRACKETS_MAX;
    let parse = || serde_yaml::from_multiple::<Value>(text).ok();
    match (is_bounded && !has_alias).then(parse).flatten() {
        Some::<Vec<Value>>(mut all) if all.len() == 1 => {
            Some(all.pop().filter(|it| !it.is_string()))
        }
        Some(all) => Some(Some(Value::Array(all))),
        None => (mappings > 1).then_some(None),
    }
    .filter(|value| value.is_some() || mappings > 1)
}

/// Whether an object is a file for people or programmers, such as `{"path": "README.md"}`.
pub(crate) fn is_source_file(members: &Map<String, Value>) -> bool {
    #[rustfmt::skip]
    const ENDINGS: [&str; 32] = [
        "adoc", "c", "cpp", "cs", "css", "go", "h", "htm", "html", "ipynb", "java", "js", "jsx",
        "kt", "less", "md", "mdx", "php", "pl", "py", "r", "rb", "rs", "rst", "scala", "scss",
        "svelte", "swift", "tex", "ts", "tsx", "vue",
    ];
    const NAMES: [&str; 6] = ["file", "filename", "filepath", "name", "path", "targetfile"];
    members.iter().any(|(name, value)| {
        let ending =
            value.as_str().and_then(|path| path.rsplit_once('.')).map(|(_, ending)| ending);
        let is_known = |ending: &str| {
            ending.len() <= 6 && ENDINGS.iter().any(|known| ending.eq_ignore_ascii_case(known))
        };
        ending.is_some_and(is_known) && Name::of(name).is_in(&NAMES)
    })
}

/// Members with the text of such a file.
pub(crate) fn holds_source(name: &str) -> bool {
    #[rustfmt::skip]
    const SOURCES: [&str; 13] = [
        "body", "code", "content", "contents", "diff", "filetext", "newstr", "newstring", "oldstr",
        "oldstring", "patch", "source", "text",
    ];
    Name::of(name).is_in(&SOURCES)
}

/// A patch, a style sheet or the source of a program: its lines are no rows.
pub(crate) fn is_program(text: &str) -> bool {
    const PATCHES: [&str; 5] = ["diff --git ", "--- a/", "@@ -", "*** Begin Patch", "Index: "];
    const WORDS: [&str; 10] = [
        "class", "const", "export", "function", "import", "let", "package", "public", "use", "var",
    ];
    if PATCHES.iter().any(|start| text.starts_with(start)) {
        return true;
    }
    let mut lines = text.lines().map(str::trim_end).filter(|line| !line.is_empty()).peekable();
    let begins = lines.peek().is_some_and(|line| {
        line.ends_with('{') || line.split(' ').next().is_some_and(|word| WORDS.contains(&word))
    });
    let ends = |line: &str| line.ends_with(['{', '}', '[', ']', '(', ')', ';', ',', '/']);
    let count = |(all, code), line| (all + 1, code + usize::from(ends(line)));
    begins && text.contains([';', '{']) && {
        let (all, code) = lines.fold((0, 0), count);
        all > 2 && 10 * code >= 9 * all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_is_told_from_text() {
        let nearly = [
            "{\"a\":NaN}",
            "{'id': 1, 'phone': None}",
            "[{:id=>1}, {:id=>2}]",
            "[{id=1, name=Ann}, {id=2, name=Bob}]",
            "[{'id': 1}]",
            "[{\"id\":1},",
            "{id: 1, phone: null}",
            "[\"c1\", \"c2",
            "{\"a\":1}{\"a\":2}",
        ];
        for text in nearly {
            assert!(is_nearly_json(text), "{text}");
        }
        let text = [
            "[Note] call back",
            "{name}, hello",
            "{{name}}",
            "[1] first",
            "{ color: red; }",
            "[x] done",
        ];
        for text in text {
            assert!(!is_nearly_json(text), "{text}");
        }
        assert_eq!(data_language("<all><contact/><contact/></all>"), Some("XML"));
        assert_eq!(data_language("<contact><id>1</id></contact>"), None);
        assert_eq!(data_language("<p>Hello</p>"), None);
        assert_eq!(data_language("<3 you"), None);
        assert_eq!(data_language("[[contacts]]\nid = 1\n\n[[contacts]]\nid = 2\n"), Some("TOML"));
        assert_eq!(data_language("[[Berlin]]\n[[Bonn]]"), None);
    }

    #[test]
    fn code_blocks_and_yaml_are_found() {
        let blocks = |text| fenced(text).unwrap();
        let two = blocks("Here:\n```json\n[1]\n```\nor\n```\n[2]\n```\nok");
        assert_eq!(two, (vec!["[1]\n", "[2]\n"], "Here:\nor\nok".into()));
        assert_eq!(blocks("```\na\n```json\n1\n```\n```").0, ["a\n```json\n1\n```\n"]);
        assert_eq!(blocks("```json\n[1").0, ["[1"]);
        let listed = yaml("delete:\n  - c1\n  - c2\n").flatten();
        assert_eq!(listed, Some(serde_json::json!({"delete": ["c1", "c2"]})));
        assert_eq!(yaml("- id: 1\n  id: 2\n- id: 3"), Some(None));
        for program in
            ["a {\n  color: red;\n}\n", "const a = [\n  {id: 1},\n];\n", "--- a/x\n+++ b/x"]
        {
            assert!(is_program(program), "{program}");
        }
        assert!(!is_program("id;phone;\n1;2;\n3;4;"));
        assert!(yaml("- milk\n- eggs").is_none());
        assert!(yaml("Dear Ann:\n\nthank you").is_none());
    }
}
