//! The options of `qgate cluster restore`, `rehearse`, `check-backup`, `force-new` and
//! `recover-admin`. They are parsed with the client commands, and carried out by the node's code.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use crate::failure::Outcome;
use crate::output::Output;

/// What carries out these commands in this build.
#[derive(Debug, Clone, Copy)]
pub struct Recovery {
    /// Runs `qgate cluster restore`.
    pub restore: fn(Output, RestoreArgs) -> Outcome,
    /// Runs `qgate cluster rehearse`.
    pub rehearse: fn(Output, RehearseArgs) -> Outcome,
    /// Runs `qgate cluster check-backup`.
    pub check_backup: fn(Output, CheckBackupArgs) -> Outcome,
    /// Runs `qgate cluster force-new`.
    pub force_new: fn(Output, ForceNewArgs) -> Outcome,
    /// Runs `qgate cluster recover-admin`.
    pub recover_admin: fn(Output, RecoverAdminArgs) -> Outcome,
}

/// Restore a backup into an empty data directory, as a new single-node cluster. This works offline.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate cluster restore --config node.yaml \
    --from s3://acme-backups/gate \\\n    --by \"Ada Lovelace\" --reason \"the site burnt \
    down\"\n\n\
    The new node needs the old cluster's data key, and an id that no old node had. If it uses\n\
    peer.tls, it also needs a certificate for a new cluster id. The new cluster starts frozen,\n\
    and sends nothing to other systems until a person ends the freeze\n\
    (docs/guides/operate/recovery.md).")]
pub struct RestoreArgs {
    /// URL of a continuous backup, or a directory from `qgate cluster backup`, e.g.
    /// s3://acme-backups/gate. For a cloud, the configuration needs the endpoint and the
    /// credentials in `backup.bucket`
    #[arg(long, value_name = "URL|DIR")]
    pub from: PathBuf,
    /// Restore the state of this time instead of the newest state, e.g. 2027-01-31T14:05:00Z
    #[arg(long, value_name = "TIME", value_parser = past_time)]
    pub at: Option<jiff::Timestamp>,
    /// Id or folder of the cluster to restore, if the URL has several, e.g. 3f9c0a7e
    #[arg(long, value_name = "ID")]
    pub cluster: Option<String>,
    /// Make a copy that can never take over, and that uploads nothing
    #[arg(long)]
    pub rehearsal: bool,
    /// What both commands take.
    #[command(flatten)]
    pub begin: BeginArgs,
}

/// Check a continuous backup: read all its objects, and build its newest state in a temporary
/// directory. Exits with 1 if an object is missing or changed.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate cluster check-backup --config node.yaml\n\n\
    The command only reads the bucket, and does not contact the cluster.")]
pub struct CheckBackupArgs {
    /// The backup, and how it is checked.
    #[command(flatten)]
    pub backup: BackupArgs,
}

/// Rehearse a restore: restore a continuous backup into a temporary directory, verify its audit log
/// and its archive, and delete it again.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate cluster rehearse --config node.yaml --max-age 5m\n\n\
    The command only reads the buckets, and starts no node, so it is safe beside production.")]
pub struct RehearseArgs {
    /// The backup, and how it is checked.
    #[command(flatten)]
    pub backup: BackupArgs,
}

/// A continuous backup to read into a temporary directory.
#[derive(Debug, Args)]
pub struct BackupArgs {
    /// Configuration file that names the bucket and the data key, e.g. node.yaml
    #[arg(long, value_name = "FILE")]
    pub config: PathBuf,
    /// URL to check instead of the configured one, e.g. s3://acme-backups/gate
    #[arg(long, value_name = "URL")]
    pub from: Option<String>,
    /// Id or folder of the cluster to check, if the URL has several, e.g. 3f9c0a7e
    #[arg(long, value_name = "ID")]
    pub cluster: Option<String>,
    /// Directory with room for a copy of the state, instead of the system's temporary one, e.g.
    /// ./scratch
    #[arg(long, value_name = "DIR")]
    pub scratch: Option<PathBuf>,
    /// Do not read the objects of the archive, which can be far larger than the backup
    #[arg(long)]
    pub skip_archive: bool,
    /// Exit with 1 if the last upload is older than this, e.g. 5m. An idle cluster uploads once a
    /// minute
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    pub max_age: Option<Duration>,
}

/// Create a new cluster from one surviving node, after a majority of nodes is permanently lost.
/// This works offline.
#[derive(Debug, Args)]
#[command(
    after_help = "Example: qgate cluster force-new --config node.yaml --from old/data \\\n    \
    --by \"Ada Lovelace\" --reason \"two of three sites are lost\"\n\n\
    The command does not change the old node's data. Never start any node of the old cluster\n\
    again, because both clusters would execute the same intents. The requirements of `qgate\n\
    cluster restore` also apply (docs/guides/operate/recovery.md)."
)]
pub struct ForceNewArgs {
    /// Data directory of the surviving node, which must be stopped, e.g. old/data
    #[arg(long, value_name = "DIR")]
    pub from: PathBuf,
    /// Use the node even if the continuous backup cannot be read, or has later changes, which are
    /// then lost
    #[arg(long)]
    pub even_if_backup_is_newer: bool,
    /// What both commands take.
    #[command(flatten)]
    pub begin: BeginArgs,
}

/// The new node, who creates it, and why.
#[derive(Debug, Args)]
pub struct BeginArgs {
    /// Configuration file of the new node, whose `data_dir` must be empty, e.g. node.yaml
    #[arg(long, value_name = "FILE")]
    pub config: PathBuf,
    /// Your name, for the audit log, e.g. "Ada Lovelace"
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub by: String,
    /// Reason for the recovery, shown in the audit log and as the reason for the freeze with which
    /// the new cluster starts, e.g. "the site burnt down"
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    pub reason: String,
}

/// Create a new admin and print its API key, if all admin keys are lost. Run this on the machine of
/// a running node.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate cluster recover-admin --config node.yaml \
    --by \"Ada Lovelace\"\n\n\
    You need no API key, but you must be able to read the node's data key and to write to its\n\
    data directory. The audit log records the new admin and the node.")]
pub struct RecoverAdminArgs {
    /// Configuration file of the running node, e.g. node.yaml
    #[arg(long, value_name = "FILE")]
    pub config: PathBuf,
    /// Your name, which becomes the name of the new admin, e.g. "Ada Lovelace"
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    pub by: String,
    /// Raise the cluster's feature level to 16 if it is lower. You cannot undo this
    #[arg(long)]
    pub raise_level: bool,
}

fn duration(text: &str) -> Result<Duration, String> {
    let whole_days = jiff::SpanRelativeTo::days_are_24_hours();
    let duration = text.parse::<jiff::Span>().and_then(|span| span.to_duration(whole_days));
    duration.and_then(Duration::try_from).map_err(|_| "write it like 90s, 5m or 1d".into())
}

fn past_time(text: &str) -> Result<jiff::Timestamp, String> {
    let now = jiff::Timestamp::now();
    match text.parse::<jiff::Timestamp>() {
        Ok(time) if time <= now => Ok(time),
        Ok(_) => Err(format!(
            "that is in the future, as it is now {now:.0}; check the time zone, or leave out --at \
             to restore the newest state"
        )),
        Err(_) => Err(format!(
            "write a date and a time with Z for UTC or an offset like +01:00, e.g. {now:.0}"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duration_has_a_unit_and_is_not_negative() {
        let seconds =
            ["90s", "5m", "1d", "5", "-1h"].map(|text| duration(text).ok().map(|it| it.as_secs()));
        assert_eq!(seconds, [Some(90), Some(300), Some(86_400), None, None]);
    }

    #[test]
    fn time_of_a_restore_has_a_zone_and_is_past() {
        assert!(past_time("2001-01-31 14:05:00+01:00").is_ok());
        assert!(past_time("2001-01-31 14:05:00").unwrap_err().contains("e.g."));
        assert!(past_time("9001-01-31T14:05:00Z").unwrap_err().contains("future"));
    }
}
