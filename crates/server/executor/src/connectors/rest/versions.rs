//! Conditional writes, which keep a change made since the last read from being overwritten.

use types::RestTarget;

use super::reading::FetchedRecord;

/// The `If-Match` for the write of a record. `refused` is the tag that the target last answered
/// with 412.
///
/// Without `precondition: etag`, a tag is sent only where HTTP obliges the target to compare it: it
/// is strong, and comes from a GET of the URL that is written (RFC 9110, 13.1.1). After a 412 the
/// write stays conditional whatever the next read shows, because that read may be stale.
pub(super) fn if_match(
    target: &RestTarget,
    record: &FetchedRecord,
    refused: Option<&str>,
) -> Option<String> {
    if target.has_versions {
        return Some(record.version.clone().unwrap_or_default());
    }
    let (read, write, tag) = (&target.read.request, &target.write, record.version.as_deref());
    let is_same_resource =
        read.method == "GET" && read.url == write.url && target.written_at_a_time == 1;
    let has_own = write.headers.iter().any(|(name, _)| name.eq_ignore_ascii_case("if-match"));
    // A target that honours `Idempotency-Key` would answer the next try with the stored 412.
    let may_send = is_same_resource && !has_own && !write.honours_idempotency_key;
    let usable = tag.filter(|_| may_send && !target.ignores_etags && check_strong(tag).is_ok());
    usable.or(refused).map(str::to_owned)
}

/// Whether an `ETag` can go into `If-Match`, which never matches a weak one (RFC 9110, 13.1.1).
pub(super) fn check_strong(tag: Option<&str>) -> Result<(), String> {
    match tag {
        None => Err("the target gives no `ETag`, which `precondition: etag` needs".into()),
        Some(tag) if tag.trim_start().starts_with("W/") => Err(format!(
            "the target's `ETag` is weak ({tag}), and `If-Match` takes strong ones alone: leave \
             `precondition: etag` out, or have the target give strong ones"
        )),
        Some(_) => Ok(()),
    }
}
