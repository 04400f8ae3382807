//! Which rows move to the archive, and how each of them is found there.

use types::{ExecutionId, IntentId, NamespaceId};

use crate::forms::table::Table;

/// What the key of a row says about where the row is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Owner {
    /// It is never in the archive.
    Live,
    /// It is with this intent.
    Intent(NamespaceId, IntentId),
    /// It is with the intent of this order.
    Order(ExecutionId),
    /// It is this audit leaf.
    Leaf(u64),
    /// It is with the intent of this leaf, if the leaf has one.
    Detail(u64),
    /// It lists the leaves that have a search term.
    Term,
}

/// The lists become an exhaustive match, so a new table does not compile until it is listed.
macro_rules! tables {
    (by_intent: $($by_intent:ident)*; $($_fate:ident: $($other:ident)*;)*) => {
        /// The tables that move and whose keys begin with the id of their intent.
        pub(crate) const BY_INTENT: &[Table] = &[$(Table::$by_intent),*];

        const _: fn(Table) = |table| match table {
            $(Table::$by_intent => {})*
            $($(Table::$other => {})*)*
        };
    };
}

tables! {
    by_intent:
        Intents Contents Payloads IntentWindows IntentLeaves Webhooks Previews PreviewChunks
        PostedMessages Lookups EarlierPreviews RefusedActionCounts DisclosureCounts ShadowVerdicts
        ShadowShares Undos UndoSteps UndosOfWrites;
    found_through_the_trail:
        Leaves LeafDetails Orders OrderNamespaces;
    rebuilt_by_a_recall:
        IntentsByAgent IntentsByPhase PhaseCounts LeafTerms;
    pin_their_intents:
        Windows IdempotencyKeys RequestKeys Links IntentLinks Deliveries PendingDeliveries
        ChannelDeliveries Rejections StandingApprovals LegalHolds Accounts UnfinishedUndos;
    name_only_open_intents:
        Joinable Twins Runnable ExecutorClaims WaitingOrders LookupRetries;
    may_name_archived_intents:
        Due Replies RepliesAbout FirstAnswers Freezes Turns RowsWanted RecentDisclosures
        RecentRefusedActions;
    stay:
        Meta Namespaces NamespaceNames Keys KeyHashes TreeNodes Agents SubmitCounters PolicyHead
        PolicyCompiled PolicySource SettingsHead Destinations Channels AdminCount UsedNonces
        DuplicateCount ApprovalWaits Nodes FreezeMarks Breakers AuditKeys LabelIndexes Prunings
        Quotas QuotaUse ScopeSubmits Groups Delegations Identities RecentRefusals UsesRestrictions
        SinkCursors Sinks Cosigned OAuthTokens SecretWaits TwinIndex AccountChunks AccountValues
        AuditSegments IntentSegments OrderSegments RetiredObjects StaleSegments Runs;
}

/// The owner of a row, or of the lower bound of a scan.
#[must_use]
pub fn owner(key: &[u8]) -> Owner {
    let is = |table: Table| key.get(4) == Some(&(table as u8));
    if is(Table::LeafTerms) {
        return Owner::Term;
    }
    let Some((namespace, number)) = key.first_chunk::<4>().zip(first_number(key)) else {
        return Owner::Live;
    };
    if is(Table::Leaves) {
        Owner::Leaf(number)
    } else if is(Table::LeafDetails) {
        Owner::Detail(number)
    } else if is(Table::Orders) || is(Table::OrderNamespaces) {
        Owner::Order(ExecutionId(number))
    } else if BY_INTENT.iter().copied().any(is) {
        Owner::Intent(NamespaceId(u32::from_be_bytes(*namespace)), IntentId(number))
    } else {
        Owner::Live
    }
}

/// The number that follows the namespace and the table in a key.
pub(crate) fn first_number(key: &[u8]) -> Option<u64> {
    key.get(5..)?.first_chunk().copied().map(u64::from_be_bytes)
}
