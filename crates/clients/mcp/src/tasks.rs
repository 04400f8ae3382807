//! Tasks with an owner: they end when it is dropped.

use parking_lot::Mutex;
use tokio::task::JoinSet;

/// A set of tasks that can be added to through a shared reference.
#[derive(Default)]
pub(crate) struct Tasks(Mutex<JoinSet<()>>);

impl Tasks {
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let mut set = self.0.lock();
        while set.try_join_next().is_some() {}
        set.spawn(task);
    }
}
