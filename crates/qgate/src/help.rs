//! The layout of `qgate --help`, which lists the commands in groups. clap has no such groups.

use std::fmt::Write as _;

/// Every command belongs to exactly one group; a test checks that.
const GROUPS: &[(&str, &[&str])] = &[
    ("Get started", &["demo", "dev", "init", "apply", "whoami", "context", "completion"]),
    ("Guard agents", &["mcp", "hook", "proxy", "agent", "execution"]),
    ("Set the rules", &["policy", "destination", "channel", "group", "budget", "quota"]),
    ("Review writes", &["intent", "queue", "standing", "delegation", "undo", "freeze", "unfreeze"]),
    ("Audit", &["audit", "sink", "legal-hold", "witness"]),
    ("Operate", &["serve", "health", "cluster", "namespace", "verify", "inspect", "bench"]),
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
