//! The layout of the help. Only `qgate --help` lists the global options, and it lists the commands
//! in groups, which clap does not have.

use std::fmt::Write as _;

use clap::Arg;

/// Every command belongs to exactly one group; a test checks that.
const GROUPS: &[(&str, &[&str])] = &[
    ("Get started", &["demo", "dev", "init", "apply", "whoami", "context", "completion"]),
    ("Guard agents", &["mcp", "hook", "proxy", "agent", "execution"]),
    ("Set the rules", &["policy", "destination", "channel", "person", "group", "budget", "quota"]),
    ("Review writes", &["intent", "queue", "standing", "delegation", "undo", "freeze", "unfreeze"]),
    ("Audit", &["audit", "sink", "legal-hold", "witness"]),
    (
        "Operate",
        &["serve", "doctor", "health", "cluster", "namespace", "verify", "inspect", "bench"],
    ),
];

/// Replaces the list of commands in the help of the root command with the groups.
pub(crate) fn with_groups(root: clap::Command) -> clap::Command {
    let (header, literal) = (root.get_styles().get_header(), root.get_styles().get_literal());
    let width = root.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let mut groups = String::new();
    for (title, names) in GROUPS {
        _ = writeln!(groups, "{header}{title}:{header:#}");
        for command in names.iter().filter_map(|name| root.find_subcommand(name)) {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            let summary = about.split(". ").next().unwrap_or_default();
            _ = writeln!(groups, "  {literal}{:width$}{literal:#}  {summary}", command.get_name());
        }
        groups.push('\n');
    }
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{groups}\
         {header}Global options:{header:#}\n{{options}}{{after-help}}"
    );
    root.help_template(template)
}

/// Leaves the global options out of the help of all subcommands, which say where they are instead.
pub(crate) fn with_global_options_once(root: clap::Command) -> clap::Command {
    let global = root.get_arguments().filter(|option| option.is_global_set());
    let hidden: Vec<Arg> = global.map(|option| option.clone().hide(true)).collect();
    // clap passes a global option on to each subcommand that has none with its id.
    root.mut_subcommands(|command| {
        let is_taken =
            |option: &&Arg| command.get_arguments().any(|own| own.get_id() == option.get_id());
        let inherited: Vec<Arg> =
            hidden.iter().filter(|option| !is_taken(option)).cloned().collect();
        with_reference(command.args(inherited))
    })
}

fn with_reference(command: clap::Command) -> clap::Command {
    let header = command.get_styles().get_header();
    let examples = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let notes = format!(
        "{header}Global options:{header:#} `qgate --help` lists --endpoint, --output and the \
         others.\n\n{examples}"
    );
    // Without a long text, `--help` would put each option and its description on one long line.
    command.after_long_help(notes.clone()).after_help(notes).mut_subcommands(with_reference)
}

#[cfg(test)]
mod tests {
    use crate::cli::command;

    #[test]
    fn the_help_lists_every_command_once_in_a_group() {
        let help = command().render_help().to_string();
        let (_, rest) = help.split_once("\nGet started:\n").expect(&help);
        let (groups, _) = rest.split_once("\nGlobal options:\n").expect(&help);
        let mut listed: Vec<&str> =
            groups.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next()).collect();
        let root = command();
        let mut all: Vec<&str> = root.get_subcommands().map(clap::Command::get_name).collect();
        listed.sort_unstable();
        all.sort_unstable();
        assert_eq!(listed, all);
    }
}
