//! Every rule and every command of the gate is either generated, or excluded with a reason.
//!
//! The tables become exhaustive matches, so a new variant does not compile until it is listed.
//! A campaign fails if it never produces a kind that is listed as generated.

use ledger::forms::Command;
use policy::RuleKind;

macro_rules! inventory {
    (
        $name_of:ident($type:ident);
        $list:ident: $($generated:ident)*;
        $(excluded $why:literal: $($excluded:ident)*;)*
    ) => {
        pub(crate) const $list: &[&str] = &[$(stringify!($generated)),*];

        fn $name_of(value: &$type) -> &'static str {
            match value {
                $($type::$generated { .. } => stringify!($generated),)*
                $($($type::$excluded { .. })|* => panic!("{value:?} is excluded: {}", $why),)*
            }
        }
    };
}

inventory! {
    rule_name(RuleKind);
    GENERATED_RULES:
        RequireApproval RequireApprovalOver AutoApproveUnder RequireApprovalFor RequireApprovals
        Destinations FieldChecks BlockIfTerms RateLimits IdempotencyKey ExpiresAfter
        RequireApprovalIfTemplateError RequireApprovalIfClears RequireApprovalIfChangesOver
        Condition Budget Order HoldDuring AllowedRecipients BlockIfPii ReviserMayApprove
        RequireDigest;
    excluded "it applies only to a payload that is a file, whose fields no other rule can read":
        AllowedTypes;
    excluded "it refuses a request before there is an intent":
        RequireProfile;
}

inventory! {
    command_name(Command);
    GENERATED_COMMANDS:
        Bootstrap RegisterAgent ApplyDestinations ApplyPolicies Tick Submit Approve DecideMany
        DecideInSlack IssueLink DecideByLink Reject Cancel Revise ChangeStanding ChangeDelegation
        ChangeGroup SetAgentStatus SetRole AskForRows KeepRows EndReading IssueOrder ClaimOrder
        Claim ReportOrder ReportAttempt Resolve TakeOver Freeze SettleFreezes Unfreeze Redact
        RetryLookups StartUndo AdvanceUndo RotateKey RaiseFeatureLevel RestoreCluster DoubtAll
        ChangeCluster Announce NameApprovers ChangeRun;
    excluded "it stores what a running write does, and changes no intent":
        KeepEffect;
    excluded "it concerns authentication, and every step has a known caller":
        SignIn SignOut EndKeySession ChangeAccess RecoverAdmin;
    excluded "it delays or refuses work, and cannot release a write":
        SetQuota SwitchBreaker Heartbeat ChangeTokens ReportSecrets RecordSuccessor;
    excluded "it notifies others of a decision":
        ApplyChannels RegisterWebhook ReportDelivery ApplySinks ReportSink;
    excluded "it protects the record of past decisions":
        EndorseKey KeepCheckpoint KeepCosigned PlaceLegalHold LiftLegalHold;
    excluded "it must change no reply, which `archive.rs` checks by adding it to histories":
        Archive;
    excluded "a history stays in one namespace":
        CreateNamespace CreateTemporaryNamespace RemoveNamespace;
}

/// The kind of a command, and those of the rules that it puts in force.
pub(crate) fn kinds_in(command: &Command) -> Vec<&'static str> {
    let mut kinds = vec![command_name(command)];
    if let Command::ApplyPolicies(apply) = command {
        let rules = apply.compiled.lists().flat_map(|list| list.all());
        kinds.extend(rules.map(|rule| rule_name(&rule.kind)));
    }
    kinds
}
