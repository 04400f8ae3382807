//! Stand-ins for the commands that need the node. Each says why it is unavailable, and what to do.

use std::ffi::OsString;

use clap::Args;
use qgate_terminal::failure::{Failure, Outcome};
use qgate_terminal::output::Output;
use qgate_terminal::recovery::{
    CheckBackupArgs, ForceNewArgs, RecoverAdminArgs, RehearseArgs, RestoreArgs,
};

const NEXT: &str = "use a release package, or build qgate again without --no-default-features";

/// Unavailable, because this qgate was built without the feature `node`.
#[derive(Debug, Args)]
#[command(after_help = format!("To get this command, {NEXT}."))]
pub(crate) struct AnyArgs {
    // Without this, the user would be told that a correct option is unknown.
    #[arg(hide = true, trailing_var_arg = true, allow_hyphen_values = true)]
    _ignored: Vec<OsString>,
}

pub(crate) type DevArgs = AnyArgs;
pub(crate) type DemoArgs = AnyArgs;
pub(crate) type InitArgs = AnyArgs;
pub(crate) type ServeArgs = AnyArgs;
pub(crate) type InspectArgs = AnyArgs;

pub(crate) fn dev(_: DevArgs) -> Outcome {
    unavailable("dev")
}

pub(crate) fn demo(_: Output, _: DemoArgs) -> Outcome {
    unavailable("demo")
}

pub(crate) fn init(_: Output, _: &InitArgs) -> Outcome {
    unavailable("init")
}

pub(crate) fn serve(_: ServeArgs) -> Outcome {
    unavailable("serve")
}

pub(crate) fn inspect(_: Output, _: &InspectArgs) -> Outcome {
    unavailable("inspect")
}

pub(crate) fn restore(_: Output, _: RestoreArgs) -> Outcome {
    unavailable("cluster restore")
}

pub(crate) fn rehearse(_: Output, _: RehearseArgs) -> Outcome {
    unavailable("cluster rehearse")
}

pub(crate) fn check_backup(_: Output, _: CheckBackupArgs) -> Outcome {
    unavailable("cluster check-backup")
}

pub(crate) fn force_new(_: Output, _: ForceNewArgs) -> Outcome {
    unavailable("cluster force-new")
}

pub(crate) fn recover_admin(_: Output, _: RecoverAdminArgs) -> Outcome {
    unavailable("cluster recover-admin")
}

fn unavailable(command: &str) -> Outcome {
    let why = "this qgate was built without the feature `node`";
    Err(Failure::usage(format!("`qgate {command}` is unavailable, because {why}")).next(NEXT))
}
