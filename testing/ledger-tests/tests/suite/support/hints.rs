//! The executor learns of new work from hints, so every entry of every test is checked for them.

use ledger::forms::table::{self, Table};
use ledger::forms::{Effect, Writes};
use types::IntentId;
use types::codec::decode;

pub fn assert_new_work_is_hinted(writes: &Writes, hints: &[Effect]) {
    for (key, value) in writes.sorted() {
        let is_in = |table: Table| key[4] == table as u8;
        let (namespace, intent) = match value {
            Some(row) if is_in(Table::WaitingOrders) => decode(row, "waiting order").unwrap(),
            Some(_) if is_in(Table::Runnable) || is_in(Table::RowsWanted) => {
                let (namespace, id) = table::last_in_namespace(key).unwrap();
                (namespace, IntentId(id))
            }
            _ => continue,
        };
        assert!(hints.contains(&Effect::WorkChanged(namespace, intent)), "no hint for {intent}");
    }
}
