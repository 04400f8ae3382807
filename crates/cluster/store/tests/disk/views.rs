//! Views of the state while it is written.

use std::sync::mpsc::{TryRecvError, channel};

use ledger::forms::Writes;
use ledger::forms::table::Table;
use ledger::query::{Direction, Read};
use store::state::StateStore;

use crate::common::{MASTER, applied, key};
use crate::state::scan;

/// Views share a cache of some rows, and of the absence of freezes. Another thread keeps moving
/// rows from the buffer to the database.
#[test]
fn views_see_whole_writes_while_they_share_cached_rows() {
    const WRITES: u64 = 20_000;
    let dir = tempfile::tempdir().expect("dir");
    let store = StateStore::open(dir.path(), &MASTER).expect("open");
    let [hot, viewed, cold, freeze] =
        [Table::Agents, Table::Intents, Table::Payloads, Table::Freezes].map(|t| key(1, t, 1));
    let (from, to) = (&freeze[..5], ledger::forms::table::end_of(&freeze[..5]));
    let value = |index: u64| index.to_be_bytes().to_vec();
    let look = |view: &dyn Read, index: Option<u64>| {
        for row in [&hot, &viewed, &cold, &viewed, &hot] {
            assert_eq!(view.get(row).expect("get"), index.map(value));
        }
        let freezes = scan(view, from, &to, Direction::Ascending).len();
        assert_eq!(freezes == 1, index.is_some_and(|index| index % 3 == 0), "{index:?}");
        index
    };
    std::thread::scope(|threads| {
        let writer = threads.spawn(|| {
            for index in 1..=WRITES {
                let writes = Writes::from([
                    (hot.clone(), Some(value(index))),
                    (viewed.clone(), Some(value(index))),
                    (cold.clone(), Some(value(index))),
                    (freeze.clone(), (index % 3 == 0).then(Vec::new)),
                ]);
                store.write(&writes, &applied(index)).expect("write");
            }
        });
        let (done, is_done) = channel::<()>();
        let store = &store;
        threads.spawn(move || {
            while is_done.try_recv() == Err(TryRecvError::Empty) {
                store.store_buffer().expect("stored");
                store.with_view(look).expect("view");
            }
        });
        while !writer.is_finished() {
            store.with_view(look).expect("view");
        }
        drop(done);
    });
    assert_eq!(store.with_view(look).expect("view"), Some(WRITES));
}
