//! Log time as requests see it, and an operator's confirmation that it may jump.

use cluster_log::{CLOCK_GAP_MS_MAX, ChangeError};
use ledger::forms::cluster::ChangeCluster;
use ledger::forms::{Command, RequestKey};
use types::LogTime;

use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::caller::{Caller, CommandReply};

impl Gate {
    /// This node's estimate of log time. The time of the last entry is no substitute, because
    /// deadlines also pass while the cluster is idle.
    #[must_use]
    pub fn now(&self) -> LogTime {
        self.log.now()
    }

    /// Moves log time forward to the voters' wall clocks. That cannot be undone, so the operator
    /// states the time too, and neither a wrong clock nor a typing error is enough alone.
    ///
    /// # Errors
    /// [`GateError::Change`] if the clocks disagree with `stated`, or are far behind log time;
    /// refusals of the ledger are answers.
    pub async fn confirm_time(
        &self,
        caller: &Caller,
        stated: LogTime,
        request_key: Option<RequestKey>,
    ) -> Result<CommandReply, GateError> {
        let now = self.known_time().await?;
        let wall = self.log.wall_time().ok_or(ChangeError::NoLeader)?;
        let off_ms = wall.0.abs_diff(stated.0);
        if off_ms > CLOCK_GAP_MS_MAX {
            let side = if wall > stated { "ahead of" } else { "behind" };
            let why = format!(
                "the clocks of most voters are {} s {side} the time that you gave; give the \
                 present time, or correct the clocks",
                off_ms / 1_000
            );
            return Err(ChangeError::Refused(why).into());
        }
        if now.since_ms(wall) > CLOCK_GAP_MS_MAX {
            let why = "log time is ahead of the clocks, and cannot go back; wait for them to catch \
                       up, or restore a backup from before the jump";
            return Err(ChangeError::Refused(why.into()).into());
        }
        let command = Command::ChangeCluster(ChangeCluster::ConfirmTime(wall));
        self.command(caller, request_key, command).await
    }

    /// The estimate of log time, for which a node that has just started waits.
    pub(crate) async fn known_time(&self) -> Result<LogTime, GateError> {
        if !self.log.knows_time() {
            self.log.wait_for_time().await?;
        }
        Ok(self.now())
    }
}
