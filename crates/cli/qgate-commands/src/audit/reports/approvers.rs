//! The report `approvers`: who could approve for a group on a day.
//!
//! It replays the changes to roles, groups and delegations from the start of the log, by the rules
//! with which the ledger counts votes.

use std::collections::{BTreeMap, HashMap};

use clap::Args;
use client::Client;
use jiff::civil::Date;
use jiff::{SignedDuration, Timestamp};
use qgate_terminal::failure::Failure;
use qgate_terminal::output::{Output, harmless};
use qgate_terminal::sheet::Sheet;
use serde::Deserialize;
use types::Role;

use crate::audit::entries::{self, Pages, members, time};
use crate::audit::period::{Period, ZoneArg, start_of_day};

#[rustfmt::skip]
const KINDS: [&str; 10] = [
    "agent_registered", "role_changed", "agent_suspended", "agent_resumed", "agent_revoked",
    "signed_in", "group_set", "group_removed", "delegation_created", "delegation_revoked",
];

/// List who could approve for a group on one day: members, people whom the identity provider put
/// in the group, and their delegates.
#[derive(Debug, Args)]
#[command(after_help = "Example: qgate audit report approvers finance --on 2026-11-20")]
pub(super) struct ApproversArgs {
    /// Name of the group, e.g. finance
    group: String,
    /// The day, e.g. 2026-11-20
    #[arg(long, value_name = "DATE", value_parser = crate::audit::period::date)]
    on: Date,
    #[command(flatten)]
    zone: ZoneArg,
}

/// The members of the entries of [`KINDS`]. Each kind has some of them.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Change {
    agent_id: String,
    role: String,
    groups: Vec<String>,
    group: String,
    members: Vec<String>,
    claims: Vec<String>,
    claims_max_age_seconds: Option<i64>,
    delegation_id: String,
    to: String,
    resources: Vec<String>,
    until: Option<String>,
    starts_at: Option<String>,
    from: Option<String>,
}

struct Person {
    role: String,
    is_active: bool,
    /// The groups at the identity provider, and the time of the sign-in that named them.
    claims: Option<(Vec<String>, Timestamp)>,
}

impl Default for Person {
    /// Only the first admin of a namespace has no entry that names its role.
    fn default() -> Self {
        Self { role: Role::Admin.name().into(), is_active: true, claims: None }
    }
}

struct Delegation {
    from: String,
    to: String,
    resources: Vec<String>,
    starts_at: Timestamp,
    until: Timestamp,
}

/// Why a person could approve.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Basis {
    Member,
    Claim(String),
    Delegate { of: String, resources: String },
}

/// People by id, each with a basis and the time at which that ends by itself.
type Rights = BTreeMap<(String, Basis), Timestamp>;

/// The people and the group after the entries so far.
#[derive(Default)]
struct Directory {
    people: HashMap<String, Person>,
    names: HashMap<String, String>,
    group: Option<Change>,
    has_seen_group: bool,
    delegations: BTreeMap<String, Delegation>,
}

/// The spans of time in which people had each right.
#[derive(Default)]
struct Spans(BTreeMap<(String, Basis), Vec<(Timestamp, Timestamp)>>);

pub(super) async fn run(
    client: &Client,
    output: Output,
    args: &ApproversArgs,
) -> Result<(), Failure> {
    let zone = args.zone.get();
    let next_day = args.on.tomorrow().map_err(|error| Failure::usage(error.to_string()))?;
    let (start, end) = (start_of_day(args.on, &zone)?, start_of_day(next_day, &zone)?);
    let period = Period { since: None, until: Some(end.to_string()) };
    let search = entries::search(&period).query("kind", KINDS.join(","));
    let (mut directory, mut spans, mut since) = (Directory::default(), Spans::default(), start);
    let replay = Pages::new(client, search).for_each(|entry| {
        let at = time(&entry.created_at)?;
        if at > since {
            directory.add_rights(&mut spans, since, at);
            since = at;
        }
        directory.apply(entry, at, &args.group)
    });
    replay.await?;
    directory.add_rights(&mut spans, since, end);
    if !directory.has_seen_group {
        let group = harmless(&args.group);
        return Err(Failure::refused(format!("no group `{group}` was created by {}", args.on))
            .next("see the groups with `qgate audit query --kind group_set`"));
    }
    let name = |id: &str| directory.names.get(id).map_or(id, String::as_str).to_owned();
    let mut sheet = Sheet::new(output, &zone, ["person", "person_id", "basis", "from", "until"]);
    for ((id, basis), spans) in &spans.0 {
        let basis = match basis {
            Basis::Member => "member".to_owned(),
            Basis::Claim(claim) => format!("in {claim} at the identity provider"),
            Basis::Delegate { of, resources } => {
                format!("delegate of {} for {resources}", name(of))
            }
        };
        for (from, until) in spans.iter().copied() {
            let (id, basis) = (id.as_str(), basis.as_str());
            sheet.push([name(id).into(), id.into(), basis.into(), from.into(), until.into()])?;
        }
    }
    sheet.finish()
}

impl Directory {
    fn apply(&mut self, entry: api::AuditEntry, at: Timestamp, group: &str) -> Result<(), Failure> {
        let change: Change = members(&entry.metadata)?;
        let actor = entry.actor_id.unwrap_or_default();
        self.names.extend(entry.names);
        match entry.event_type.as_str() {
            "agent_registered" | "role_changed" => {
                self.changed(&change.agent_id).role = change.role;
            }
            "agent_resumed" => self.changed(&change.agent_id).is_active = true,
            "agent_suspended" | "agent_revoked" => self.changed(&change.agent_id).is_active = false,
            "signed_in" => {
                if self.people.get(&actor).is_none_or(|person| person.role != change.role) {
                    self.changed(&actor).role = change.role;
                }
                self.people.entry(actor).or_default().claims = Some((change.groups, at));
            }
            "group_set" if change.group == group => {
                (self.group, self.has_seen_group) = (Some(change), true);
            }
            "group_removed" if change.group == group => self.group = None,
            "delegation_created" => {
                let Change { delegation_id, to, resources, until, starts_at, from, .. } = change;
                let starts_at = starts_at.map_or(Ok(Timestamp::MIN), |text| time(&text))?;
                let from = from.unwrap_or(actor);
                let until = time(&until.unwrap_or_default())?;
                self.delegations.retain(|_, delegation| delegation.until > at);
                self.delegations
                    .insert(delegation_id, Delegation { from, to, resources, starts_at, until });
            }
            "delegation_revoked" => _ = self.delegations.remove(&change.delegation_id),
            _ => {}
        }
        Ok(())
    }

    /// A person whose role or status changes, which ends the delegations that they gave.
    fn changed(&mut self, id: &str) -> &mut Person {
        self.delegations.retain(|_, delegation| delegation.from != id);
        self.people.entry(id.to_owned()).or_default()
    }

    fn may_decide(&self, id: &str) -> bool {
        let deciders = [Role::Reviewer.name(), Role::Admin.name()];
        let decides =
            |person: &Person| person.is_active && deciders.contains(&person.role.as_str());
        self.people.get(id).is_none_or(decides)
    }

    /// Adds the time between two entries, which the start of a delegation divides.
    fn add_rights(&self, spans: &mut Spans, mut since: Timestamp, until: Timestamp) {
        while since < until {
            let starts = self.delegations.values().map(|delegation| delegation.starts_at);
            let next = starts.filter(|start| since < *start).fold(until, Timestamp::min);
            spans.add(self.rights(since), since, next);
            since = next;
        }
    }

    fn rights(&self, now: Timestamp) -> Rights {
        let mut rights = Rights::new();
        let Some(group) = &self.group else { return rights };
        rights.extend(group.members.iter().map(|id| ((id.clone(), Basis::Member), Timestamp::MAX)));
        for (id, person) in self.people.iter().filter(|_| !group.claims.is_empty()) {
            let Some((claims, at)) = &person.claims else { continue };
            let Some(claim) = claims.iter().find(|one| group.claims.contains(one)) else {
                continue;
            };
            let age = group.claims_max_age_seconds.map(SignedDuration::from_secs);
            let until = age.and_then(|age| at.checked_add(age).ok()).unwrap_or(Timestamp::MAX);
            rights.insert((id.clone(), Basis::Claim(claim.clone())), until);
        }
        rights.retain(|(id, _), _| self.may_decide(id));
        let mut delegated = Rights::new();
        let begun = self.delegations.values().filter(|delegation| delegation.starts_at <= now);
        for Delegation { from, to, resources, until, .. } in begun {
            let own =
                rights.iter().filter(|((id, _), _)| id == from).map(|(_, until)| *until).max();
            let Some(own) = own.filter(|_| self.may_decide(to)) else { continue };
            let basis = Basis::Delegate { of: from.clone(), resources: resources.join(", ") };
            let end = delegated.entry((to.clone(), basis)).or_insert(Timestamp::MIN);
            *end = own.min(*until).max(*end);
        }
        rights.append(&mut delegated);
        rights
    }
}

impl Spans {
    /// Adds the rights that people had between two changes.
    fn add(&mut self, rights: Rights, from: Timestamp, until: Timestamp) {
        for (right, ends) in rights.into_iter().filter(|(_, ends)| *ends > from) {
            let spans = self.0.entry(right).or_default();
            match spans.last_mut() {
                Some(last) if last.1 == from => last.1 = until.min(ends),
                _ => spans.push((from, until.min(ends))),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delegate_is_listed_from_the_start_of_the_delegation() {
        let at = |second| Timestamp::from_second(second).unwrap();
        let group = Change { members: vec!["ann".into()], ..Change::default() };
        let (from, to, resources) = ("ann".into(), "bob".into(), Vec::new());
        let delegation = Delegation { from, to, resources, starts_at: at(3), until: at(7) };
        let delegations = [("deleg".into(), delegation)].into();
        let directory = Directory { group: Some(group), delegations, ..Directory::default() };
        let mut spans = Spans::default();
        directory.add_rights(&mut spans, at(0), at(10));
        assert_eq!(Vec::from_iter(spans.0.into_values()), [[(at(0), at(10))], [(at(3), at(7))]]);
    }
}
