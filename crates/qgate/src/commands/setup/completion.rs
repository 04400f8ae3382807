//! `qgate completion`: a script that makes a shell complete commands and options.

use clap::Args;
use clap_complete::Shell;

use crate::terminal::failure::Exit;
use crate::terminal::output::line;

/// Print a completion script for a shell.
#[derive(Debug, Args)]
#[command(after_help = "Examples:\n  \
    source <(qgate completion bash)\n  \
    qgate completion fish | source")]
pub(crate) struct CompletionArgs {
    /// The shell, e.g. zsh
    shell: Shell,
}

/// Runs `qgate completion`.
pub(crate) fn run(mut command: clap::Command, args: &CompletionArgs) -> Exit {
    // The generator would panic if it wrote to a closed pipe.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut command, "qgate", &mut script);
    line(String::from_utf8_lossy(&script).trim_end());
    Exit::Done
}
