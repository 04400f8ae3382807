//! `qgate completion`: a script that makes a shell complete commands and options.

use std::collections::BTreeSet;
use std::ffi::OsStr;

use clap::builder::{PossibleValue, StringValueParser, TypedValueParser};
use clap::{Arg, Args};
use clap_complete::Shell;
use qgate_terminal::failure::Exit;
use qgate_terminal::output::line;
use types::Phase;

/// Print a completion script for a shell.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    source <(qgate completion bash)\n  \
    qgate completion fish | source")]
pub(crate) struct CompletionArgs {
    /// Shell to generate the script for, e.g. zsh
    shell: Shell,
}

/// Values that help and completion offer. Others are passed on too, since the gate may know more.
#[derive(Clone)]
pub(crate) struct Suggested(BTreeSet<&'static str>);

impl Suggested {
    pub(crate) fn phases() -> Self {
        Self(Phase::ALL.map(Phase::name).into())
    }

    /// Includes the phases, which `--status` accepts too.
    pub(crate) fn statuses() -> Self {
        Self(Phase::ALL.into_iter().flat_map(|phase| [phase.name(), phase.status()]).collect())
    }
}

impl TypedValueParser for Suggested {
    type Value = String;

    fn parse_ref(
        &self,
        command: &clap::Command,
        option: Option<&Arg>,
        value: &OsStr,
    ) -> Result<String, clap::Error> {
        StringValueParser::new().parse_ref(command, option, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        Some(Box::new(self.0.iter().copied().map(PossibleValue::new)))
    }
}

/// Runs `qgate completion`.
pub(crate) fn run(mut command: clap::Command, args: &CompletionArgs) -> Exit {
    // The generator would panic if it wrote to a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut command, "qgate", &mut script);
    line(String::from_utf8_lossy(&script).trim_end());
    Exit::Done
}
