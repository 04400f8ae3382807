//! Setting and removing groups.
//!
//! Both are always possible, also where a rule can no longer be met then: who has left must stop
//! counting at once.

use alloc::boxed::Box;
use alloc::format;

use types::Stamp;
use types::group::{GROUP_NAME, is_group_name};
use types::limits::{
    CLAIMS_AGE_SECONDS_MAX, GROUP_CLAIM_BYTES_MAX, GROUP_CLAIMS_MAX, GROUP_MEMBERS_MAX, GROUPS_MAX,
};

use crate::decide::access::principals::admin;
use crate::decide::transition::Transition;
use crate::forms::people::{Actor, ChangeGroup, GrantEvent, GroupRow, PeopleEvent, PeopleRefusal};
use crate::forms::{Effect, Envelope, Event, Refusal, Reply, Stop};
use crate::query::Read;
use crate::query::people::grants;
use crate::query::state::agent;

/// Changes one group.
///
/// # Errors
/// Refused for others than admins, for unknown members, and beyond the limits.
pub(crate) fn change(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ChangeGroup,
) -> Result<Transition, Stop> {
    let (by, namespace) = (admin(ledger, stamp, envelope)?, envelope.namespace);
    let (ChangeGroup::Set(GroupRow { name, .. }) | ChangeGroup::Remove(name)) = command;
    PeopleRefusal::unless(is_group_name(name), "name", GROUP_NAME)?;
    match (command, grants::group(ledger, namespace, name)?) {
        (ChangeGroup::Remove(_), None) => {
            return Err(PeopleRefusal::Unknown(format!("group {name}")).into());
        }
        (ChangeGroup::Remove(_), Some(_)) => {}
        (ChangeGroup::Set(row), Some(before)) if *row == before => {
            return Ok(Transition::reply(Reply::Done));
        }
        (ChangeGroup::Set(row), before) => {
            check(row)?;
            for id in row.members.iter().copied() {
                agent(ledger, namespace, id)?.ok_or(Refusal::UnknownAgent { id })?;
            }
            if before.is_none() && grants::groups(ledger, namespace)?.len() >= GROUPS_MAX {
                return Err(PeopleRefusal::GroupsFull.into());
            }
        }
    }
    let event = PeopleEvent::Grant(GrantEvent::GroupChanged(command.clone(), Actor::of(&by, None)));
    Ok(Transition {
        events: alloc::vec![Event::People(Box::new(event))],
        effects: alloc::vec![Effect::PrincipalsChanged],
        reply: Reply::Done,
    })
}

fn check(row: &GroupRow) -> Result<(), PeopleRefusal> {
    let GroupRow { members, claims, claims_max_age_seconds: age, .. } = row;
    let expected = format!("expected 1 to {CLAIMS_AGE_SECONDS_MAX} seconds");
    let is_valid = age.is_none_or(|age| (1..=CLAIMS_AGE_SECONDS_MAX).contains(&age));
    PeopleRefusal::unless(is_valid, "claims_max_age_seconds", &expected)?;
    let expected = format!("a group lists at most {GROUP_MEMBERS_MAX} principals");
    PeopleRefusal::unless(members.len() <= GROUP_MEMBERS_MAX, "members", &expected)?;
    let fits = |claim: &alloc::string::String| (1..=GROUP_CLAIM_BYTES_MAX).contains(&claim.len());
    let expected =
        format!("at most {GROUP_CLAIMS_MAX} names, each of 1 to {GROUP_CLAIM_BYTES_MAX} bytes");
    PeopleRefusal::unless(
        claims.len() <= GROUP_CLAIMS_MAX && claims.iter().all(fits),
        "claims",
        &expected,
    )
}
