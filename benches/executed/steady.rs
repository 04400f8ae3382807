//! The steady state: all systems have the same duties, and their dedup windows and budget bookings
//! end as fast as they get new ones. The gate and the outbox have also stored many writes.

use std::time::{Duration, Instant};

use anyhow::Result;

use crate::Options;
use crate::callers::{RESOURCE, lead_id, payload};
use crate::load::Caller;
use crate::timing::{Figures, Load};

/// How long a dedup window and a booking last.
pub(crate) const WINDOW: Duration = Duration::from_secs(20);
const CUSTOMERS: u64 = 50_000;
pub(crate) const BUDGET: u64 = 1_000;

/// Deletes the windows that have ended, and takes expired bookings out of the totals.
pub(crate) const EXPIRE: [&str; 2] = [
    "delete from windows where ends_at <= now()",
    "with expired as (delete from bookings where ends_at <= now() returning customer, cost)
     update budgets set spent = spent - freed.cost
     from (select customer, sum(cost) as cost from expired group by customer) as freed
     where budgets.customer = freed.customer",
];

/// How many writes a system gets.
#[derive(Clone, Copy)]
pub(crate) struct Plan {
    /// The least number before a round counts.
    pub(crate) stored: u64,
    pub(crate) round_writes: u64,
}

/// The payload of the other benchmarks, with a customer and a cost.
pub(crate) fn priced_payload(number: u64) -> String {
    let (customer, rest) = (number % CUSTOMERS, payload(&lead_id(number)));
    format!(r#"{{"customer":"c-{customer}","cost":1,{}"#, &rest[1..])
}

/// The duties as a policy of the gate.
pub(crate) fn policy() -> String {
    let seconds = WINDOW.as_secs();
    format!(
        "gates:
  - name: calls
    resource: {RESOURCE}
    policies:
      - idempotency_key: {{ key: lead_id, window_seconds: {seconds} }}
      - budgets:
          - name: spent
            sum: payload.cost
            max: {BUDGET}
            per: [payload.customer]
            within: {seconds}s
"
    )
}

/// The duties in SQL, beside the table `outbox`. A submit is one call of a function, so that it
/// takes one round trip and one commit.
pub(crate) fn schema() -> String {
    let seconds = WINDOW.as_secs();
    format!(
        "
create table windows (lead text primary key, ends_at timestamptz not null);
create index on windows (ends_at);
create table budgets (customer text primary key, spent numeric not null) with (fillfactor = 70);
create table bookings (customer text not null, cost numeric not null, ends_at timestamptz not null);
create index on bookings (ends_at);
create function submit(key text, target text, body text) returns bigint language plpgsql as $$
declare
    fields jsonb := body::jsonb;
    amount numeric := (fields ->> 'cost')::numeric;
    ends timestamptz := now() + interval '{seconds} seconds';
    created bigint;
begin
    insert into outbox (idempotency_key, resource, payload) values (key, target, body)
    on conflict (idempotency_key) do nothing returning id into created;
    if not found then return (select id from outbox where idempotency_key = key); end if;

    insert into windows values (fields ->> 'lead_id', ends)
    on conflict (lead) do update set ends_at = ends where windows.ends_at <= now();
    if not found then raise 'a duplicate'; end if;

    insert into budgets values (fields ->> 'customer', amount)
    on conflict (customer) do update set spent = budgets.spent + amount
    where budgets.spent + amount <= {BUDGET};
    if not found or amount > {BUDGET} then raise 'over the budget'; end if;
    insert into bookings values (fields ->> 'customer', amount, ends);
    return created;
end $$"
    )
}

/// Runs the load until the planned writes are stored and the first windows have expired, and then
/// measures each round. `finished` is that of [`Load::measure`].
pub(crate) async fn rounds<C: Caller>(
    options: &Options,
    load: &mut Load<C>,
    plan: Plan,
    servers: &[u32],
    finished: impl AsyncFn(u64) -> Result<()>,
) -> Result<Vec<Figures>> {
    let (began, mut rounds) = (Instant::now(), Vec::new());
    while rounds.len() < options.rounds as usize {
        let is_steady = load.submitted >= plan.stored && began.elapsed() >= WINDOW;
        let figures = load.measure(plan.round_writes, servers, &finished).await?;
        let stage = if is_steady { "measured" } else { "filling" };
        println!("  {stage:<9}{:>9} writes   {figures}", load.submitted);
        rounds.extend(is_steady.then_some(figures));
    }
    Ok(rounds)
}
