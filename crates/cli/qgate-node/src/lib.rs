//! The process of a node: its configuration, keys and listeners, and the commands that open its
//! data.
#![forbid(unsafe_code)]

mod archive_check;
mod backup_checks;
mod bucket_backup;
pub mod config;
mod init;
mod inspect;
pub mod keys;
mod listeners;
mod metrics_listener;
mod old_uploads;
mod open_files;
#[cfg(target_os = "linux")]
mod process_meters;
mod replication;
mod restore;
mod serve;
#[cfg(target_os = "linux")]
mod service_manager;

pub use crate::backup_checks::{check_backup, rehearse};
pub use crate::init::{InitArgs, init};
pub use crate::inspect::{InspectArgs, inspect};
pub use crate::keys::admin_recovery::recover_admin;
pub use crate::listeners::BIND_WITHIN;
pub use crate::restore::{force_new, restore};
pub use crate::serve::{ServeArgs, serve};
