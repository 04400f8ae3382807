//! How fast each kind of receiver is sent to, and what is not sent any more.

use std::time::Duration;

use gate::{Dispatch, Target};
use types::limits::DELIVERIES_AT_A_TIME_MAX;
use types::{ChannelKind, ChannelSettings, Notice, Phase};

/// Slack takes a message a second for each channel, and 50 updates a minute for each app
/// (<https://docs.slack.dev/apis/web-api/rate-limits>); channels that share an app may meet a 429.
pub(crate) const SLACK_PAUSE: Duration = Duration::from_secs(1);
const SLACK_UPDATE_PAUSE: Duration = Duration::from_millis(1_200);
/// A Teams workflow posts 25 cards in 300 s, and answers before it posts
/// (<https://learn.microsoft.com/connectors/teams/>).
const MERGED_JSON_PAUSE: Duration = Duration::from_secs(12);
const MAIL_PAUSE: Duration = Duration::from_secs(10);

/// The pace of one receiver.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Pace {
    /// Messages on their way at a time.
    pub(crate) share: usize,
    /// From the start of one to that of the next.
    pub(crate) pause: Duration,
    /// From this many on, waiting events of one kind become one message.
    pub(crate) together_min: Option<usize>,
}

impl Pace {
    pub(crate) fn of(dispatch: &Dispatch) -> Self {
        let share = DELIVERIES_AT_A_TIME_MAX / 4;
        let in_parallel = Self { share, pause: Duration::ZERO, together_min: None };
        let in_turn = |pause, together_min| Self { share: 1, pause, together_min };
        let Some(Target::Channel(channel)) = &dispatch.to else { return in_parallel };
        match channel.settings.as_deref() {
            _ if dispatch.row.updates.is_some() => in_turn(SLACK_UPDATE_PAUSE, None),
            None if channel.kind == ChannelKind::Slack => in_turn(SLACK_PAUSE, Some(4)),
            None => in_parallel,
            // A message of several has no buttons, so a few are worth some seconds.
            Some(ChannelSettings::SlackApp(_)) => in_turn(SLACK_PAUSE, Some(10)),
            Some(ChannelSettings::Email(_)) => in_turn(MAIL_PAUSE, Some(2)),
            Some(ChannelSettings::Json(json)) if json.merges => in_turn(MERGED_JSON_PAUSE, Some(2)),
            // In turn, or the end of an alert could overtake its beginning.
            Some(ChannelSettings::Json(_)) => in_turn(Duration::ZERO, None),
        }
    }
}

/// Whether two events of one channel have the same heading and the same recipients.
pub(crate) fn may_share_message(one: &Dispatch, other: &Dispatch) -> bool {
    one.row.notice == other.row.notice
        && one.row.notice != Notice::Delegated
        && one.intent.is_confirmed == other.intent.is_confirmed
        && one.intent.has_no_approver() == other.intent.has_no_approver()
        && one.addresses == other.addresses
}

/// Whether it says what is no longer true. Sent late, it would offer buttons that
/// decide nothing, or open an alert after the event that closes it.
pub(crate) fn is_outdated(dispatch: &Dispatch) -> bool {
    let Dispatch { row, intent, to: Some(Target::Channel(channel)), .. } = dispatch else {
        return false;
    };
    let is_over = match row.notice {
        Notice::InDoubt => intent.phase != Phase::InDoubt,
        // It would close the alert of an intent that is held again.
        Notice::Approved => intent.phase == Phase::Held,
        notice => notice.asks_for_approval() && intent.phase != Phase::Held,
    };
    is_over
        && row.updates.is_none()
        && !matches!(channel.kind, ChannelKind::Webhook | ChannelKind::Slack)
}
