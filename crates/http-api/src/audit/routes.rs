//! The routes of the audit log and of legal holds.

use crate::audit::{exports, legal_holds, log, proofs, stream, tiles};
use crate::routes::content::Content;
use crate::routes::route::{ADMIN, Access, READ, Route, get, post, put};

/// Query parameters for audit leaves.
#[rustfmt::skip]
const ENTRIES: [&str; 17] = [
    "limit", "after", "cursor", "order", "since", "until", "agent", "resource", "destination",
    "gate", "phase", "kind", "actor", "intent", "min_records", "consistency", "min_index",
];
const STREAM: [&str; 11] = [
    "from",
    "after",
    "agent",
    "resource",
    "destination",
    "gate",
    "phase",
    "kind",
    "actor",
    "intent",
    "min_records",
];
const TREE: Access = Access::Key("any agent or person, unless the node sets `audit.public`");

pub(crate) fn audit_routes() -> Vec<Route> {
    vec![
        get("/v1/audit/entries", log::entries, "Search the namespace's audit log")
            .id("listAuditEntries")
            .answer::<api::AuditEntries>(200)
            .who(Access::Key("a reviewer, auditor or admin"))
            .query(&ENTRIES),
        get("/v1/audit/stream", stream::stream, "Stream audit entries as they are recorded")
            .id("streamAuditEntries")
            .answer_as(200, Content::events::<api::AuditEntry>())
            .answer_as(200, Content::events::<api::AuditProgress>())
            .who(Access::Key("a reviewer, auditor or admin"))
            .query(&STREAM),
        get("/v1/audit/checkpoint", log::checkpoint, "Get the audit log's size and root hash")
            .id("getCheckpoint")
            .answer::<api::Checkpoint>(200)
            .query(READ),
        get("/v1/audit/export", exports::export, "Export the audit log")
            .id("exportAuditLog")
            .answer::<api::AuditExport>(200)
            .who(Access::Key("a reviewer, auditor or admin"))
            .query(&["from", "to", "limit", "witnesses", "consistency", "min_index"]),
        get("/v1/audit/keys", proofs::keys, "List the nodes' signing keys")
            .id("listAuditKeys")
            .answer::<api::AuditKeys>(200)
            .query(READ),
        get(
            "/v1/audit/proof/inclusion",
            proofs::inclusion,
            "Prove that an entry is in the audit log",
        )
        .id("getInclusionProof")
        .answer::<api::InclusionProof>(200)
        .query(&["leaf", "size", "consistency", "min_index"]),
        get(
            "/v1/audit/proof/consistency",
            proofs::consistency,
            "Prove that the audit log extends an earlier version",
        )
        .id("getConsistencyProof")
        .answer::<api::ConsistencyProof>(200)
        .query(&["from", "to", "consistency", "min_index"]),
        get("/v1/audit/log/checkpoint", tiles::head, "Get the signed checkpoint as text")
            .id("getSignedHead")
            .answer_as(200, Content::text("text/plain"))
            .who(TREE),
        get("/v1/audit/log/tile/{*tile}", tiles::tile, "Get a block of audit hashes or entries")
            .id("getTile")
            .answer_as(200, Content::BYTES)
            .who(TREE),
    ]
}

pub(crate) fn legal_hold_routes() -> Vec<Route> {
    vec![
        get("/v1/legal-holds", legal_holds::list, "List active legal holds")
            .id("listLegalHolds")
            .answer::<api::LegalHoldList>(200)
            .who(Access::Key("a reviewer, auditor or admin"))
            .query(READ),
        put("/v1/legal-holds", legal_holds::put, "Place a legal hold")
            .id("placeLegalHold")
            .body::<api::LegalHoldRequest>()
            .answer::<api::LegalHold>(200)
            .answer::<api::LegalHold>(201)
            .who(ADMIN),
        post("/v1/legal-holds/{id}/lift", legal_holds::lift, "Lift a legal hold")
            .id("liftLegalHold")
            .body::<api::RequiredReason>()
            .answer::<api::LegalHold>(200)
            .who(ADMIN),
    ]
}
