//! The gate as one binary: a node, a local cluster, and the command line for people and scripts.
//!
//! Promise: results on stdout, errors on stderr with what, why and what next, and an exit code
//! that says which kind of error it was.
#![forbid(unsafe_code)]

mod cli;
mod help;
mod node;

use std::process::ExitCode;

use qgate_commands::Program;
use qgate_terminal::failure::{Failure, Outcome};
use qgate_terminal::global::Caller;
use qgate_terminal::output;
use qgate_terminal::print_queue;
use qgate_terminal::recovery::Recovery;

use crate::cli::{Cli, Command};

const PROGRAM: Program = Program {
    definition: cli::command,
    recovery: Recovery {
        restore: node::restore,
        rehearse: node::rehearse,
        check_backup: node::check_backup,
        force_new: node::force_new,
        recover_admin: node::recover_admin,
    },
};

/// A node allocates and frees many small objects per intent, across threads.
#[cfg(feature = "node")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let cli = Cli::from_arguments();
    let output = cli.global.output();
    let code = match run(cli) {
        Ok(exit) => exit.into(),
        Err(failure) if output.is_json() => {
            output::note(&failure.to_json().to_string());
            failure.exit.into()
        }
        Err(failure) => {
            output::note(&failure.to_string());
            failure.exit.into()
        }
    };
    print_queue::flush();
    code
}

fn run(cli: Cli) -> Outcome {
    let Cli { mut global, command } = cli;
    global.caller = match &command {
        Command::Client(client) => client.caller(),
        _ => Caller::User,
    };
    let makes_many_changes = match &command {
        Command::Client(client) => client.makes_many_changes(),
        other => matches!(other, Command::Dev(_) | Command::Demo(_)),
    };
    if makes_many_changes && global.idempotency_key.is_some() {
        let what = "--idempotency-key names one change, and this command makes many";
        return Err(Failure::usage(what).next("run it without the option"));
    }
    if global.output().is_csv() && !matches!(&command, Command::Client(client) if client.has_csv())
    {
        let what = "only `qgate audit query`, `audit report`, `intent list` and `intent totals` \
                    print CSV";
        return Err(Failure::usage(what).next("use --output json"));
    }
    match command {
        Command::Dev(args) => node::dev(args),
        Command::Demo(args) => node::demo(global.output(), args),
        Command::Init(args) => node::init(global.output(), &args),
        Command::Serve(args) => node::serve(args),
        Command::Client(client) => client.run(&global, PROGRAM),
        Command::Inspect(args) => node::inspect(global.output(), &args),
        Command::Witness(args) => qgate_commands::witness(global.output(), &args),
    }
}
