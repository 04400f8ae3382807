//! Generates `docs/reference/cli.md` from the definition of the command line.
//!
//! `UPDATE_GOLDEN=1 cargo test --bin qgate reference` rewrites the page.

use std::fs;
use std::path::Path;

use clap::{Arg, Command};

const INTRODUCTION: &str = "\
# Command-line reference

<!-- Generated. To update it, run: UPDATE_GOLDEN=1 cargo test --bin qgate reference -->

This page lists every command and option of `qgate`. Every command accepts the
[options of `qgate` itself](#qgate). For an introduction, see
[The command line](../start/command-line.md).
";

#[test]
fn the_reference_is_current() {
    let mut command = super::command().disable_help_subcommand(true);
    command.build();
    let page = INTRODUCTION.to_owned() + &section(&mut command, "qgate");
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/cli.md");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(&path, &page).unwrap();
    }
    let is_current = fs::read_to_string(path).is_ok_and(|text| text == page);
    assert!(is_current, "docs/reference/cli.md is out of date: run this test with UPDATE_GOLDEN=1");
}

/// Describes a command and all commands below it.
fn section(command: &mut Command, path: &str) -> String {
    let depth = path.split(' ').count();
    let usage = command.render_usage();
    let about = sentence(command.get_long_about().or(command.get_about()).unwrap());
    let heading = "#".repeat(depth.max(2));
    let link = |child: &Command| {
        let (name, about) = (child.get_name(), sentence(child.get_about().unwrap()));
        format!("- [`{name}`](#{}-{name}): {about}\n", path.replace(' ', "-"))
    };
    let options = command
        .get_arguments()
        .filter(|option| !option.is_hide_set())
        .filter(|option| depth == 1 || !is_common(option));
    let mut text = format!("\n{heading} {path}\n\n{about}\n\n```text\n{usage}\n```\n");
    let commands = command.get_subcommands().filter(|child| !child.is_hide_set());
    let lists: [(&str, String); 2] =
        [("Commands", commands.map(link).collect()), ("Options", options.map(item).collect())];
    for (title, list) in lists.iter().filter(|(_, list)| !list.is_empty()) {
        text += &format!("\n{title}:\n\n{list}");
    }
    text += &format!("\n```text\n{}\n```\n", command.get_after_help().unwrap());
    for child in command.get_subcommands_mut().filter(|child| !child.is_hide_set()) {
        let path = format!("{path} {}", child.get_name());
        text += &section(child, &path);
    }
    text
}

fn is_common(option: &Arg) -> bool {
    option.is_global_set()
        || option.get_id() == super::CONTEXT_ID
        || matches!(option.get_short(), Some('h' | 'V'))
}

fn item(option: &Arg) -> String {
    let short = option.get_short().map_or_else(String::new, |short| format!("`-{short}`, "));
    let help = option.get_help().unwrap().to_string();
    let (help, example) = help.split_once(", e.g. ").unwrap_or((&help, ""));
    let (help, example) = match example.split_once(". ") {
        Some((example, remark)) => (format!("{help}. {remark}"), example),
        None => (help.to_owned(), example),
    };
    let mut text = format!("- {short}`{option}`: {}", sentence(&help));
    let mut add = |title: &str, values: Vec<&str>| {
        if !values.is_empty() {
            text += &format!(" {title}: `{}`.", values.join("`, `"));
        }
    };
    if option.get_action().takes_values() {
        let values = option.get_possible_values();
        if values.is_empty() && option.get_default_values() != [example] {
            add("Example", vec![example]);
        }
        add("Values", values.iter().map(|value| value.get_name()).collect());
        add(
            "Default",
            option.get_default_values().iter().filter_map(|value| value.to_str()).collect(),
        );
    }
    add(
        "Environment variable",
        option.get_env().and_then(|name| name.to_str()).into_iter().collect(),
    );
    text + "\n"
}

/// Turns help text into a sentence of Markdown.
fn sentence(help: &impl ToString) -> String {
    let help = help.to_string();
    // Every second part is code already.
    let parts = help.split('`').enumerate().map(|(index, part)| match index % 2 {
        0 => part.split(' ').map(word).collect::<Vec<_>>().join(" "),
        _ => part.to_owned(),
    });
    let text = parts.collect::<Vec<_>>().join("`");
    if text.ends_with('.') { text } else { text + "." }
}

/// Sets options, variables and addresses as code, and escapes other words.
fn word(text: &str) -> String {
    let bare = text.trim_matches([',', '.', ';', ':', '(', ')', '\'']);
    if bare.starts_with("--") || bare.starts_with("QGATE_") || bare.contains("://") {
        return text.replacen(bare, &format!("`{bare}`"), 1);
    }
    let escape = |text: String, sign: char| text.replace(sign, &format!("\\{sign}"));
    "\\*<[$\"".chars().fold(text.replace("e.g.", "for example"), escape)
}
