//! The documentation of the parameters in paths, queries and headers, and of response headers.

use axum::http::Method;
use service::Operation;
use utoipa::PartialSchema;
use utoipa::openapi::path::{Parameter, ParameterIn};
use utoipa::openapi::{
    HeaderBuilder, Object, RefOr, Required, Response, ResponseBuilder, Schema, Type,
};

/// The paths of the sets of documents, whose changes take `If-Match`.
const VERSIONED: [&str; 4] = ["/v1/policies", "/v1/destinations", "/v1/channels", "/v1/sinks"];

/// The header without which the gate ignores cookies.
const SESSION: &str = "Gate-Session";
/// The operations that need it.
const PAGE_ONLY: [&str; 4] = ["beginSignIn", "createSession", "createKeySession", "signOut"];

/// The schema and the description of a parameter.
type Meaning = (RefOr<Schema>, &'static str);

/// All parameters of a route. The contract tests fail if one has no description.
pub(super) fn parameters(route: &Operation) -> Vec<Parameter> {
    let parameter = |name: &str, place, (schema, description): Meaning| {
        let is_required = place == ParameterIn::Path
            || matches!((name, route.id), ("leaf" | SESSION, _) | ("from", "getConsistencyProof"));
        Parameter::builder()
            .name(name)
            .parameter_in(place)
            .required(if is_required { Required::True } else { Required::False })
            .description(Some(description))
            .schema(Some(schema))
            .build()
    };
    let path = route.path.split('/').filter_map(|part| {
        let name = part.strip_prefix('{')?.strip_suffix('}')?.trim_start_matches('*');
        Some(parameter(name, ParameterIn::Path, in_path(name)))
    });
    let query = route
        .query
        .iter()
        .map(|name| parameter(name, ParameterIn::Query, in_query(name, route.id)));
    let headers = headers(route)
        .map(|(name, text)| parameter(name, ParameterIn::Header, (String::schema(), text)));
    let session = PAGE_ONLY.contains(&route.id).then(|| {
        let text = "The gate uses cookies only if the request has this header, which protects \
                    against cross-site request forgery.";
        parameter(SESSION, ParameterIn::Header, (one_of(&["cookie"]), text))
    });
    path.chain(query).chain(headers).chain(session).collect()
}

/// Adds the optional headers that the responses of a route can have.
pub(super) fn with_headers(route: &Operation, mut response: ResponseBuilder) -> Response {
    let header = |schema: RefOr<Schema>, text: &str| {
        HeaderBuilder::new().schema(Some(schema)).description(Some(text)).build()
    };
    if route.path.starts_with("/v1/") {
        let text = "The position in the Raft log that the response reflects, if any.";
        response = response.header("Gate-Index", header(u64::schema(), text));
    }
    if route.remembers_requests() {
        let text = "Present if this is the stored response to an earlier attempt of the request.";
        response = response.header("Idempotency-Replayed", header(one_of(&["true"]), text));
    }
    response.build()
}

fn in_path(name: &str) -> Meaning {
    let description = match name {
        "revision" => return (u32::schema(), "The number of the revision, counted from 1."),
        "id" => "The id of the item.",
        "name" => "The name of the item.",
        "key" => "The value of the header `Gate-Call-Key`.",
        "namespace" => "The name of the namespace.",
        "file" => "The name of a file or a folder.",
        "token" => "The approval link's token, or `-` if you send it as the bearer token.",
        "tile" => {
            "The path of a block of the audit tree, such as `0/x001/234` or `entries/000.p/7`. \
             Only auditors and admins in the namespace `default` may read `entries/`."
        }
        _ => "",
    };
    (String::schema(), description)
}

fn in_query(name: &str, operation: &str) -> Meaning {
    match (name, operation) {
        ("consistency", _) => (
            one_of(&["linearizable", "lease", "stale"]),
            "The consistency level of the read. The default is `linearizable`.",
        ),
        ("min_index", _) => (
            u64::schema(),
            "The log index that the node must apply before it responds. To read your own write, \
             pass the `Gate-Index` header from that write's response.",
        ),
        ("limit", _) => (u64::schema(), "The maximum number of items to return."),
        ("after", "listAgents" | "listPeople" | "listBudgets") => {
            (String::schema(), "The `next` value from the previous page.")
        }
        ("after", "streamChanges" | "streamAuditEntries") => {
            (u64::schema(), "The id of the last event that was received.")
        }
        ("after", _) => (u64::schema(), "The `next` value from the previous page."),
        ("before", "listPolicyVersions" | "listPolicyHistory") => {
            (u64::schema(), "The `next` value from the previous page.")
        }
        ("before", _) => (String::schema(), "The `next` value from the previous page."),
        ("cursor", _) => (String::schema(), "The `cursor` value from the previous page."),
        ("wait", _) => (String::schema(), "How long to wait for a change, up to `60s`."),
        ("until", "getIntent" | "getProposal") => (
            one_of(&["decided", "done"]),
            "Whether `wait` lasts until the intent is `decided` (the default) or `done`.",
        ),
        ("view", _) => (
            one_of(&["full", "status", "commitments"]),
            "Which set of fields to return. The default is `full`.",
        ),
        ("proof", _) => (one_of(&["0", "1"]), "Set this to `1` to get an audit proof."),
        ("repeat_window", _) => (
            String::schema(),
            "Refuses equal requests for this long after the intent has run, e.g. `10m`.",
        ),
        ("repeat_key", _) => (
            String::schema(),
            "With `repeat_window`, only requests with the same value repeat each other.",
        ),
        ("key_lifetime", _) => (
            String::schema(),
            "How long the request's key lasts after its intent has ended, from `24h` (the \
             default) to `90d`.",
        ),
        ("former_key", _) => (String::schema(), "It is accepted, and has no effect."),
        ("twins", _) => (
            one_of(&["refuse"]),
            "Refuses the request if the agent already has an open intent with the same content.",
        ),
        ("sort", _) => (
            String::schema(),
            "The sort order: `expires`, `oldest`, `newest`, `records`, `outliers`, \
             `smallest:FIELD` or `largest:FIELD`.",
        ),
        ("order", "getDiff") => {
            (one_of(&["payload", "unfilled_first"]), "The order of the records.")
        }
        ("order", _) => {
            (one_of(&["oldest", "newest"]), "Which entries come first. The default is `oldest`.")
        }
        ("summary", _) => (bool::schema(), "Whether to include the totals of all records."),
        ("witnesses", _) => {
            (u64::schema(), "The number of witnesses that must have cosigned the tree.")
        }
        ("from", "getConsistencyProof") => (u64::schema(), "The size of the earlier audit tree."),
        ("from", _) => (u64::schema(), "The sequence number of the first audit entry."),
        ("to" | "size", _) => {
            (u64::schema(), "The size of the audit tree. The default is the latest signed size.")
        }
        ("leaf", _) => (u64::schema(), "The sequence number of the audit entry."),
        ("namespace", _) => (
            String::schema(),
            "The namespace to read. Only admins of `default` may read other namespaces.",
        ),
        ("by", _) => (
            one_of(&["requests", "bytes", "refused"]),
            "What to sort by. The default is `requests`.",
        ),
        ("disclose", _) => (
            bool::schema(),
            "Whether to add the payloads, reasons and results that the entries commit to. This \
             needs the role reviewer, auditor or admin.",
        ),
        ("version", _) => {
            (u64::schema(), "The version of the policies. The default is the active version.")
        }
        ("group_by", _) => (
            String::schema(),
            "Up to three of `agent`, `resource`, `run`, `outcome`, `day`, `month` and \
             `subject:NAME`, separated by commas.",
        ),
        ("tz", _) => (String::schema(), "The time zone of days and months. The default is UTC."),
        ("verbose", _) => (bool::schema(), "Whether to list every check."),
        _ => filter(name, operation),
    }
}

fn filter(name: &str, operation: &str) -> Meaning {
    match (name, operation) {
        ("until", _) => (String::schema(), "Only items before this time or date."),
        ("since", "getStatistics") => {
            (String::schema(), "The start of the period. The default is 24 hours ago.")
        }
        ("interval", _) => (
            String::schema(),
            "The length of each interval, such as `15m`. The default is the fewest whole hours \
             that divide the period into at most 2,500 intervals.",
        ),
        ("archived", _) => (
            bool::schema(),
            "Also searches the archive, one segment for each page, so a page can be empty although \
             more follow. It needs the role reviewer, auditor or admin.",
        ),
        ("titles", _) => (bool::schema(), "Adds the title of its intent to each entry."),
        ("unmatched", _) => (
            bool::schema(),
            "Also lists the parts of the policies that matched none of the latest intents.",
        ),
        ("max_entries", _) => (
            u64::schema(),
            "The number of audit entries after which the gate stops and answers for a shorter \
             period. The default and the maximum are 10,000,000.",
        ),
        ("since", _) => (String::schema(), "Only items at or after this time or date."),
        ("status", _) => {
            (String::schema(), "Only intents with this status, such as `pending_approval`.")
        }
        ("phase", _) => (String::schema(), "Only items with this phase, such as `held`."),
        (
            "agent",
            "listIntents" | "listProposals" | "getTotals" | "getQueue" | "listQueueIntents"
            | "listAuditEntries" | "streamAuditEntries",
        ) => (String::schema(), "Only intents of the agent with this name or id."),
        ("agent", _) => (String::schema(), "Only items about the agent with this id."),
        ("actor", _) => {
            (String::schema(), "Only events that the principal with this name or id caused.")
        }
        ("min_records", _) => (
            u64::schema(),
            "Only events about intents that had at least this many records, or an unknown number.",
        ),
        ("key_id", _) => (String::schema(), "Only entries whose `submitted_with` is this key id."),
        ("address", _) => (
            String::schema(),
            "Only entries whose `submitted_from` is this IP address. Only admins and auditors can \
             use this filter.",
        ),
        ("node", _) => (u64::schema(), "Only entries whose `node_id` is this node."),
        ("intent", _) => (String::schema(), "Only events of the intent with this id."),
        ("approver", _) => {
            (String::schema(), "Only intents that the reviewer with this name or id approved.")
        }
        ("run", _) => (
            String::schema(),
            "Only intents of this run. Agents choose their runs, so give `agent` too.",
        ),
        ("subject", _) => {
            (String::schema(), "Only intents about this declared subject, as `NAME=ID` or `ID`.")
        }
        ("record", _) => (
            String::schema(),
            "Only intents with this value in a payload field such as `id` or `order_id`.",
        ),
        ("outcome", _) => (
            String::schema(),
            "Only intents that are now in one of these phases, separated by commas.",
        ),
        ("resource", _) => {
            (String::schema(), "Only intents for this resource, or for a pattern such as `crm.*`.")
        }
        ("destination", _) => (String::schema(), "Another name for `resource`."),
        ("gate", _) => {
            (String::schema(), "Only items for this gate (a named set of policy rules).")
        }
        ("budget", _) => (String::schema(), "Only the budget with this name."),
        ("rule", _) => (String::schema(), "Only intents that were held for review by this rule."),
        ("kind", "getQueue" | "listQueueIntents") => {
            (String::schema(), "Only the intents of the group with this `kind`.")
        }
        ("kind", _) => {
            (String::schema(), "Only events with this `event_type`. Separate several with commas.")
        }
        ("mine", _) => (bool::schema(), "Only intents that the caller may approve."),
        ("waiting_for", _) => (
            String::schema(),
            "Only intents that wait for `people`, for a `read` or for `nobody`. Separate several \
             with commas.",
        ),
        ("search", _) => (String::schema(), "Only items that contain this text, ignoring case."),
        ("revision", "getDiff") => {
            (u32::schema(), "The revision to show, with its last preview, instead of the current.")
        }
        ("preview", "getDiff") => {
            (u32::schema(), "The number of the preview to show, instead of the newest.")
        }
        ("only", _) => {
            (one_of(&["changed", "cleared", "missing", "unfilled"]), "Only records in this state.")
        }
        ("field", _) => (String::schema(), "Only records that have this field."),
        _ => (String::schema(), ""),
    }
}

fn headers(route: &Operation) -> impl Iterator<Item = (&'static str, &'static str)> {
    let submits = matches!(route.id, "submitIntent" | "propose");
    let streams = route.path.ends_with("/stream");
    let is_versioned = matches!(route.method, Method::PUT | Method::DELETE)
        && VERSIONED.iter().any(|set| route.path.starts_with(set));
    let all = [
        (
            route.remembers_requests(),
            "Idempotency-Key",
            "A retry with the same key takes effect only once.",
        ),
        (
            submits,
            "Gate-Call-Key",
            "Identifies a retry whose `Idempotency-Key` has changed with the API key.",
        ),
        (
            submits,
            "Gate-Call-Metadata",
            "Is compared instead of `metadata` by `join`, and when a `Gate-Call-Key` is repeated.",
        ),
        (
            submits,
            "Gate-Claim",
            "Claims the intent for execution in the same request, if the intent is allowed. Send \
             a random value of 16 to 255 characters.",
        ),
        (
            submits,
            "Gate-Lease",
            "How long a `Gate-Claim` claim lasts without a heartbeat, from `5s` to `15m`.",
        ),
        (
            submits || route.id == "executeIntent",
            "Gate-Target-Key",
            "What the target recognises a repeat of the claimed write by, such as its idempotency \
             key. It can have 1,024 characters.",
        ),
        (
            route.id == "executeIntent",
            "Gate-Repeat-Within",
            "Asks for another order of an intent in doubt, if its first order had the same \
             `Gate-Target-Key` and is younger than this duration.",
        ),
        (
            submits,
            "Gate-Wait",
            "How long to wait for the outcome if the gate carries the intent out, up to `60s`.",
        ),
        (
            matches!(route.id, "submitIntent" | "submitBatch"),
            "Prefer",
            "Send `return=minimal` to get a shorter response for an intent that is allowed.",
        ),
        (
            submits || matches!(route.id, "submitBatch" | "executeIntent"),
            "Gate-Run",
            "The conversation or job that the intents belong to, percent-encoded.",
        ),
        (
            submits || route.id == "executeIntent",
            "Gate-Run-Start",
            "Refuses the request unless this is the present `start` of its run.",
        ),
        (
            is_versioned,
            "If-Match",
            "Applies the change only if the set of documents is still at this version.",
        ),
        (streams, "Last-Event-ID", "The id of the last event that was received."),
        (
            streams || matches!(route.id, "listAuditEntries" | "exportAuditLog" | "listChanges"),
            "Gate-Seen-Index",
            "The log index that came with the position from which you continue. The request is \
             refused if a restore has lost that position.",
        ),
    ];
    all.into_iter().filter_map(|(applies, name, text)| applies.then_some((name, text)))
}

fn one_of(values: &[&str]) -> RefOr<Schema> {
    Object::builder().schema_type(Type::String).enum_values(Some(values.iter().copied())).into()
}
