//! Files as editors, mail and other systems return them: what they add is ignored.

use crate::log::{bytes, export, leaves, receipt, sound};
use crate::{NODE, expect, keys, run};

type Change = fn(&str) -> String;

/// What may happen to a text on its way.
const WAYS: [(&str, Change); 5] = [
    ("as it was", str::to_owned),
    ("Windows line ends", |text| text.replace('\n', "\r\n")),
    ("no last line end", |text| text.trim_end().to_owned()),
    ("blank lines at its end", |text| format!("{text}\n\r\n")),
    ("a byte-order mark", |text| format!("\u{feff}{text}")),
];

#[test]
fn how_a_file_was_saved_makes_no_difference() {
    let all = bytes(&leaves(&sound()));
    let note = NODE.sign(&all);
    let files = [export(&all, 0, &note), receipt(&all, &[1, 2], &note)];
    for (how, change) in WAYS {
        for file in &files {
            for (file, keys) in [(change(file), keys()), (file.clone(), change(&keys()))] {
                let said = run(&file, &keys, None);
                assert_eq!(said.code, Some(0), "{how}: {}", said.text);
            }
        }
        let said = run(&files[0], &keys(), Some(&change(&note.to_string())));
        assert_eq!(said.code, Some(0), "{how}, trusted: {}", said.text);
    }
}

#[test]
fn other_encodings_are_named() {
    let all = bytes(&leaves(&sound()));
    let wide: String = keys().chars().flat_map(|letter| [letter, '\0']).collect();
    let said = run(export(&all, 0, &NODE.sign(&all)), &wide, None);
    assert_eq!(said.code, Some(5), "{}", said.text);
    assert!(said.text.contains("keys.txt: saved as UTF-16; save it as UTF-8"), "{}", said.text);
}

#[test]
fn a_file_in_windows_1252_is_named_as_such() {
    let all = bytes(&leaves(&sound()));
    let note = NODE.sign(&all);
    for file in [export(&all, 0, &note), receipt(&all, &[1, 2], &note)] {
        // The dash of a signature line is the only character that is not ASCII.
        let saved: Vec<u8> = file.chars().map(|one| u8::try_from(one).unwrap_or(0x97)).collect();
        let said = run(saved, &keys(), None);
        assert_eq!(said.code, Some(5), "{}", said.text);
        assert!(said.text.contains("such as Windows-1252: save it as UTF-8"), "{}", said.text);
    }
}

#[test]
fn blank_lines_before_a_file_are_ignored_and_other_text_is_named() {
    let all = bytes(&leaves(&sound()));
    let note = NODE.sign(&all);
    for file in [export(&all, 0, &note), receipt(&all, &[1, 2], &note)] {
        expect(&format!("\n \r\n{file}"), &keys(), 0, "ok: ");
        expect(&format!("\nHello,\n{file}"), &keys(), 5, "line 2 does not begin a receipt");
        expect(&file.replace('\n', " \n"), &keys(), 5, "line 1 ends with a space");
        expect(&file.replace('\n', "\r"), &keys(), 5, "a carriage return alone");
    }
}
