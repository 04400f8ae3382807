//! What holds of each command besides what its handler does: one table, one line for each.

use crate::forms::command::Command;

/// What holds of all commands of one kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Properties {
    /// Its name in metrics.
    pub name: &'static str,
    /// Who sends it.
    pub sender: Sender,
    /// What happens to it while disk space is low.
    pub low_space: LowSpace,
    /// Whether its reply is kept for a repeated request.
    pub(crate) keeps_reply: KeepsReply,
}

/// Who sends a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sender {
    /// A principal, or a node for itself; it is valid in every term.
    Client,
    /// The leader, for its term alone.
    Leader,
}

/// What happens to a command while disk space is low.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LowSpace {
    /// It only adds to the ledger and is refused.
    Waits,
    /// It finishes something, revokes rights, frees space, or is small and protects data: it is
    /// accepted while there is any space.
    Continues,
}

/// Whether the reply to a command is kept, so that a repeated request gets the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeepsReply {
    /// For ten minutes.
    Always,
    /// Repeated, it changes nothing.
    Never,
    /// Only that of a duplicate or a join: an accepted submit is recognised by its intent's id.
    Duplicate,
}

/// Each line: command, name in metrics, sender, low disk space, kept reply.
macro_rules! commands {
    ($($command:ident $name:literal $sender:ident $low_space:ident $keeps_reply:ident)*) => {
        enum Kind { $($command),* }

        /// The properties of every command, by [`Command::kind`].
        pub const COMMANDS: [Properties; [$($name),*].len()] = [$(Properties {
            name: $name,
            sender: Sender::$sender,
            low_space: LowSpace::$low_space,
            keeps_reply: KeepsReply::$keeps_reply,
        }),*];

        impl Command {
            /// Its place in [`COMMANDS`].
            #[must_use]
            pub fn kind(&self) -> usize {
                let kind = match self { $(Self::$command { .. } => Kind::$command),* };
                kind as usize
            }
        }
    };
}

#[rustfmt::skip]
commands! {
    Bootstrap          "bootstrap"            Client  Continues  Never
    Tick               "tick"                 Leader  Continues  Never
    Submit             "submit"               Client  Waits      Duplicate
    Approve            "approve"              Client  Continues  Always
    Reject             "reject"               Client  Continues  Always
    Cancel             "cancel"               Client  Continues  Always
    RegisterAgent      "register_agent"       Client  Waits      Always
    SetAgentStatus     "set_agent_status"     Client  Continues  Always
    RotateKey          "rotate_key"           Client  Continues  Always
    SetRole            "set_role"             Client  Continues  Always
    CreateNamespace    "create_namespace"     Client  Waits      Always
    CreateTemporaryNamespace "create_temporary_namespace" Client Waits Always
    RemoveNamespace    "remove_namespace"     Client  Continues  Always
    ApplyPolicies      "apply_policies"       Client  Waits      Always
    RaiseFeatureLevel  "raise_feature_level"  Client  Waits      Always
    IssueOrder         "issue_order"          Client  Continues  Always
    ReportOrder        "report_order"         Client  Continues  Always
    Resolve            "resolve"              Client  Continues  Always
    ApplyDestinations  "apply_destinations"   Client  Waits      Always
    ApplyChannels      "apply_channels"       Client  Waits      Always
    TakeOver           "take_over"            Leader  Continues  Never
    Claim              "claim"                Leader  Continues  Never
    ReportAttempt      "report_attempt"       Client  Continues  Never
    RegisterWebhook    "register_webhook"     Client  Waits      Always
    ReportDelivery     "report_delivery"      Client  Continues  Never
    IssueLink          "issue_link"           Client  Continues  Always
    DecideByLink       "decide_by_link"       Client  Continues  Always
    ChangeCluster      "change_cluster"       Client  Continues  Always
    Freeze             "freeze"               Client  Continues  Always
    Unfreeze           "unfreeze"             Client  Continues  Always
    SettleFreezes      "settle_freezes"       Leader  Continues  Always
    ClaimOrder         "claim_order"          Client  Continues  Always
    Heartbeat          "heartbeat"            Client  Continues  Never
    AskForRows         "ask_for_rows"         Client  Continues  Always
    KeepRows           "keep_rows"            Leader  Waits      Always
    EndReading         "end_reading"          Leader  Continues  Always
    RetryLookups       "retry_lookups"        Leader  Waits      Never
    Announce           "announce"             Leader  Waits      Never
    NameApprovers      "name_approvers"       Leader  Waits      Never
    StartUndo          "start_undo"           Client  Waits      Never
    AdvanceUndo        "advance_undo"         Leader  Waits      Never
    SwitchBreaker      "switch_breaker"       Leader  Continues  Always
    EndorseKey         "endorse_key"          Leader  Continues  Never
    KeepCheckpoint     "keep_checkpoint"      Leader  Continues  Never
    Redact             "redact"               Client  Continues  Always
    PlaceLegalHold     "place_legal_hold"     Client  Continues  Always
    LiftLegalHold      "lift_legal_hold"      Client  Continues  Always
    KeepCosigned       "keep_cosigned"        Leader  Continues  Never
    RestoreCluster     "begin_anew"           Client  Continues  Always
    DoubtAll           "doubt_all"            Client  Continues  Always
    RecordSuccessor    "record_successor"     Client  Continues  Never
    RecoverAdmin       "recover_admin"        Client  Continues  Always
    ApplySinks         "apply_sinks"          Client  Waits      Always
    ReportSink         "report_sink"          Leader  Continues  Never
    Revise             "revise"               Client  Waits      Always
    SetQuota           "set_quota"            Client  Continues  Always
    DecideMany         "decide_many"          Client  Continues  Always
    DecideInSlack      "decide_in_slack"      Client  Continues  Always
    ChangeGroup        "change_group"         Client  Continues  Always
    ChangeStanding     "change_standing_approval" Client Continues Always
    ChangeDelegation   "change_delegation"    Client  Continues  Always
    SignIn             "sign_in"              Client  Continues  Always
    SignOut            "sign_out"             Client  Continues  Always
    EndKeySession      "end_key_session"      Client  Continues  Never
    ChangeAccess       "change_access"        Client  Continues  Always
    ChangeTokens       "change_tokens"        Client  Continues  Always
    ReportSecrets      "report_secrets"       Leader  Continues  Never
    Archive            "archive"              Client  Continues  Never
    KeepEffect         "keep_effect"          Leader  Continues  Never
    ChangeRun          "change_run"           Client  Continues  Always
}

impl Command {
    /// What holds of all commands of its kind.
    #[must_use]
    pub fn properties(&self) -> Properties {
        COMMANDS[self.kind()]
    }
}
