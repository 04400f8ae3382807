//! The bytes of stored fields that the golden logs leave at their defaults.

use ledger::forms::Refusal;
use ledger::forms::access::{ChangeAccess, Disclosed, Disclosure};
use ledger::forms::audit::LeafBody;
use ledger::forms::people::{HiddenBy, PeopleRefusal};
use ledger::forms::previews::{
    AffectedTable, EndReading, PreviewRetry, PreviewRow, Reading, RowsWanted,
};
use ledger::forms::retries::{LookupRetry, UnavailableLookup};
use ledger::forms::rules::RuleCause;
use policy::facts::Evidence;
use types::codec::encode;
use types::{
    AgentId, Digest, Incomplete, IntentId, KeyId, LogIndex, LogTime, LookupOptions, NamespaceId,
    Outcome, hex,
};

#[test]
fn refusals_disclosures_and_previews_of_level_16_have_stable_bytes() {
    let hidden = |by| encode(&PeopleRefusal::Hidden(IntentId(1), by));
    let what = Disclosed::Intent(IntentId(3));
    let disclosure = ChangeAccess::Disclosed(Disclosure { to: AgentId(1), key: KeyId(2), what });
    let table = AffectedTable {
        name: "t".into(),
        rows: 1,
        is_measured: false,
        fingerprint: Some(Digest([7; 32])),
        is_identified: true,
    };
    assert_eq!(hex(&encode(&RuleCause::UncheckedRollback)), "03");
    assert_eq!(hex(&hidden(HiddenBy::VisibleTo("a".into()))), "82183282018200816161");
    assert_eq!(hex(&hidden(HiddenBy::AllowedDestinations)), "8218328201820180");
    assert_eq!(hex(&encode(&disclosure)), "82048183010282008103");
    assert_eq!(hex(&encode(&Disclosed::Export)), "820280");
    assert_eq!(hex(&encode(&table)), format!("85617401f45820{}f5", "07".repeat(32)));
}

#[test]
fn readings_and_lookups_of_level_16_have_stable_bytes() {
    let reading = Reading { epoch: LogIndex(1), intent: IntentId(2), revision: 3, number: 4 };
    let end = EndReading {
        reading,
        rows: None,
        fault: None,
        facts: None,
        is_invalid: true,
        may_pass: false,
    };
    assert_eq!(hex(&encode(&end)), "858401020304f6f6f6f5");
    let accepted = vec![Incomplete::FirstPage, Incomplete::Html404, Incomplete::HiddenRows];
    assert_eq!(hex(&encode(&LookupOptions { accepted, follows_links: true })), "8283000103f5");
    let digest = Digest([7; 32]);
    let retried = LeafBody::PolicyChanged {
        policy_version: 1,
        rules_digest: digest,
        outcome: Outcome::Allow,
        approval_digest: digest,
        is_retry: Some(true),
    };
    assert_eq!(hex(&encode(&retried)), format!("820685015820{0}005820{0}f5", "07".repeat(32)));
}

#[test]
fn preview_retries_have_stable_bytes() {
    let reading = Reading { epoch: LogIndex(1), intent: IntentId(2), revision: 3, number: 4 };
    let end = EndReading {
        reading,
        rows: None,
        fault: None,
        facts: None,
        is_invalid: false,
        may_pass: true,
    };
    assert_eq!(hex(&encode(&end)), "868401020304f6f6f6f4f5");
    let wanted = RowsWanted { may_allow: true, is_void: false };
    let row = PreviewRow {
        retry: Some(PreviewRetry { wanted, why: "a".into(), failures: 2 }),
        ..PreviewRow::default()
    };
    assert_eq!(hex(&encode(&row)), "8a0000f6f6f6f6f4f6f48382f5f4616102");
}

#[test]
fn waits_for_look_ups_have_stable_bytes() {
    let held = LookupRetry {
        namespace: NamespaceId(1),
        intent: IntentId(2),
        lookups: vec!["a".into()],
        destination: "b".into(),
        until: LogTime(3),
        may_allow: false,
        is_approved: false,
    };
    assert_eq!(hex(&encode(&held)), "860102816161616203f4");
    assert_eq!(hex(&encode(&LookupRetry { is_approved: true, ..held })), "870102816161616203f4f5");
    let refusal = UnavailableLookup { intent: IntentId(2), lookup: "a".into(), is_held: false };
    assert_eq!(hex(&encode(&Refusal::LookupUnavailable(refusal))), "8218498182026161");
    assert_eq!(hex(&encode(&Evidence::default())), "8200f4");
    let evidence = Evidence { passing_faults: vec![1], ..Evidence::default() };
    assert_eq!(hex(&encode(&evidence)), "8800f4808080f4808101");
}
