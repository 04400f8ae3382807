//! The command line: its commands and options, with an example for each command and each value.
//!
//! Invariant: every command shows an example and every value says what it looks like; a test walks
//! through all of them.

use clap::{Arg, CommandFactory, FromArgMatches, Parser, Subcommand};
use qgate_commands::{ClientCommand, WitnessArgs};
use qgate_terminal::connection::CONTEXT_ID;
use qgate_terminal::global::Global;

use crate::help;
use crate::node::{DemoArgs, DevArgs, InitArgs, InspectArgs, ServeArgs};

/// Quorum Gate checks an agent's writes against policy before they happen.
#[derive(Debug, Parser)]
#[command(
    name = "qgate",
    version,
    propagate_version = true,
    after_help = "Examples:\n  \
        qgate demo                          replay and check four incidents\n  \
        qgate dev --policies policies       run a local gate with your policies\n  \
        qgate policy lint policies          check policies offline\n  \
        qgate intent list --status held     list intents awaiting approval\n\n\
        Exit codes:\n  \
        0   The command succeeded. A submitted intent may still be waiting.\n  \
        1   The request was refused, or a check such as `policy lint` failed.\n  \
        2   The command line is invalid.\n  \
        3   The gate is unreachable.\n  \
        4   The cluster has no quorum.\n  \
        5   A disk is full.\n\
        A single `intent submit` also uses:\n  \
        11  The intent was blocked, rejected or cancelled, or has expired.\n  \
        12  The intent is a duplicate.\n  \
        15  The execution failed.\n\
        --exit-decision uses 11, 12 and:\n  \
        10  The intent is held for review.\n  \
        13  The intent is allowed but cannot run yet.\n  \
        14  The wait timed out, and the gate may still make the write.\n\
        `intent wait` uses 11, 13 to 15 and:\n  \
        16  The outcome is in doubt.\n\
        `undo` and `intent rollback --wait` also use:\n  \
        17  Not everything was restored."
)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) global: Global,
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// The subcommand.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Dev(DevArgs),
    Demo(DemoArgs),
    Init(InitArgs),
    Serve(ServeArgs),
    #[command(flatten)]
    Client(Box<ClientCommand>),
    Inspect(InspectArgs),
    Witness(WitnessArgs),
}

impl Cli {
    /// Parses the arguments of this process, or exits with the help or a usage error.
    pub(crate) fn from_arguments() -> Self {
        let matches = command().get_matches();
        let mut cli = Self::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
        cli.global.options.read_sources(&matches);
        cli
    }
}

/// The definition of the whole command line.
pub(crate) fn command() -> clap::Command {
    let root = help::with_global_options_once(help::with_groups(Cli::command()));
    let context = root.get_arguments().find(|option| option.get_id() == CONTEXT_ID).cloned();
    let context = context.expect("the connection options include --context");
    with_option(root, &context.hide(true))
}

/// Adds an option to every command that has none of that name. `--context` cannot be an ordinary
/// global option, because `intent submit` has its own.
fn with_option(command: clap::Command, option: &Arg) -> clap::Command {
    let is_taken = command.get_arguments().any(|own| own.get_long() == option.get_long());
    let command = if is_taken { command } else { command.arg(option) };
    command.mut_subcommands(|subcommand| with_option(subcommand, option))
}

#[cfg(test)]
#[cfg(feature = "node")]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        command().debug_assert();
    }

    #[test]
    fn every_command_shows_an_example_and_every_value_says_what_it_looks_like() {
        fn walk(command: &clap::Command, path: &str, faults: &mut Vec<String>) {
            let help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            if command.get_about().is_none() {
                faults.push(format!("{path}: no description"));
            }
            if !help.contains("Example") {
                faults.push(format!("{path}: no example"));
            }
            for argument in command.get_arguments() {
                let help = argument.get_help().map(ToString::to_string).unwrap_or_default();
                let takes_value = argument.get_num_args().is_none_or(|range| range.takes_values());
                if help.is_empty() || (takes_value && !help.contains(", e.g. ")) {
                    faults.push(format!("{path} {}: {help:?}", argument.get_id()));
                }
            }
            for sub in command.get_subcommands() {
                walk(sub, &format!("{path} {}", sub.get_name()), faults);
            }
        }
        let mut command = command();
        command = command.disable_help_subcommand(true);
        command.build();
        let mut faults = Vec::new();
        walk(&command, "qgate", &mut faults);
        faults.retain(|fault| !fault.ends_with(" help: \"Print help\""));
        faults.retain(|fault| !fault.contains(" version: \"Print version\""));
        assert!(faults.is_empty(), "{}", faults.join("\n"));
    }

    /// What the releases documented: a script written against one runs unchanged.
    #[test]
    fn released_commands_and_options_are_accepted() {
        fn longs(command: &clap::Command, found: &mut Vec<String>) {
            for argument in command.get_arguments() {
                let names = argument.get_long_and_visible_aliases().unwrap_or_default();
                let hidden = argument.get_aliases().unwrap_or_default();
                found.extend(names.iter().chain(&hidden).map(|name| format!("--{name}")));
            }
            command.get_subcommands().for_each(|sub| longs(sub, found));
        }
        let released = include_str!("../../../tests/fixtures/released/interface.json");
        let released: serde_json::Value = serde_json::from_str(released).unwrap();
        for words in released["commands"].as_array().unwrap() {
            let words: Vec<String> = serde_json::from_value(words.clone()).unwrap();
            if let Err(error) = Cli::try_parse_from(&words) {
                panic!("{words:?}: {error}");
            }
        }
        let mut known = Vec::new();
        longs(&Cli::command(), &mut known);
        for option in released["flags"].as_array().unwrap() {
            assert!(known.iter().any(|known| *option == known.as_str()), "{option} is gone");
        }
    }

    #[test]
    fn lines_that_make_no_sense_are_usage_errors() {
        let cases = [
            "qgate",
            "qgate intent show",
            "qgate intent show 17",
            "qgate agent show",
            "qgate --output xml cluster status",
            "qgate cluster status --json -o wide",
            "qgate completion dos",
            "qgate intent wait int_2c2846cac3071a90 --timeout soon",
            "qgate health --wait long",
            "qgate cluster promote",
            "qgate cluster remove 0",
            "qgate cluster transfer-leader eu",
            "qgate cluster token --valid soon",
            "qgate cluster certificates --dir ca --cluster-id x",
            "qgate cluster certificates --dir ca --cluster-id x --nodes 0",
            "qgate cluster certificates --dir ca --cluster-id x --nodes 1;2",
            "qgate intent show int_2c2846cac3071a90 --wait soon",
            "qgate agent register x --role king",
            "qgate intent submit x.json --idempotency-key é",
            "qgate intent submit x.json --batch y.ndjson",
            "qgate intent submit --batch y.ndjson --policy p",
            "qgate intent resolve --outcome failed --reason x",
            "qgate intent resolve --all --outcome failed",
            "qgate intent resolve int_2c2846cac3071a90 --all --outcome failed --reason x",
            "qgate intent resolve int_2c2846cac3071a90 --dry-run",
            "qgate intent redact --reason x --yes",
            "qgate intent redact int_2c2846cac3071a90 --run r --reason x",
            "qgate destination put crm.contacts",
            "qgate channel delete ops --if-version soon",
            "qgate sink put siem",
            "qgate legal-hold place --reason x",
            "qgate legal-hold lift lgh_2c2846cac3071a90",
            "qgate execution claim --wait 61s",
            "qgate execution heartbeat int_2c2846cac3071a90",
            "qgate execution report exe_2b79489d5315d7fd --status perhaps",
            "qgate mcp --name files",
            "qgate mcp --name a.b -- server",
            "qgate mcp --name files --upstream http://127.0.0.1:1/mcp -- server",
            "qgate mcp --name files --upstream http://user:word@127.0.0.1:1/mcp",
            "qgate mcp --name files --upstream-token-env TOKEN -- server",
            "qgate mcp --name files --lease 4s -- server",
            "qgate hook --listen 127.0.0.1:1 --read Read|Glob",
            "qgate hook --listen 127.0.0.1:1 --expires-in 31d",
            "qgate bench --intent x.json --vary /a --rate 0",
            "qgate bench --intent x.json --vary /a --rate 10 --closed",
            "qgate bench --intent x.json --vary /a --rate 10 --duplicates",
            "qgate bench --intent x.json --vary /a --rate 10 --connections 4097",
            "qgate bench --intent x.json --vary /a --rate 10 --metrics localhost:4003",
            "qgate bench --intent x.json --vary /a",
            "qgate bench --vary /a --rate 10",
        ];
        for case in cases {
            let error = Cli::try_parse_from(case.split(' ')).expect_err(case);
            assert_eq!(error.exit_code(), 2, "{case}");
        }
    }
}
