//! The latest holds and refusals of a client's runs, which `qgate proxy run` prints because many
//! programs hide the proxy's message.

use std::collections::VecDeque;
use std::time::SystemTime;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::limits::NOTICES_MAX;

/// A request that is held or was refused.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Notice {
    /// The code of the refusal, such as `held`.
    pub code: String,
    /// What happened.
    pub message: String,
    /// The page of its intent, if it has one.
    pub link: Option<String>,
}

/// The notices of a run after a cursor.
#[derive(Serialize, Deserialize)]
pub(crate) struct Page {
    pub(crate) notices: Vec<Notice>,
    pub(crate) next: u64,
}

/// Each with its cursor and its run, oldest first.
#[derive(Default)]
pub(crate) struct Notices(Mutex<VecDeque<(u64, String, Notice)>>);

impl Notices {
    pub(crate) fn add(&self, run: &str, notice: Notice) {
        let mut all = self.0.lock();
        // Cursors follow the time, so that one from before a restart of the proxy skips nothing.
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_micros();
        let after_last = all.back().map_or(0, |(cursor, ..)| cursor + 1);
        all.push_back((after_last.max(now.try_into().unwrap_or(0)), run.to_owned(), notice));
        if all.len() > NOTICES_MAX {
            all.pop_front();
        }
    }

    pub(crate) fn has_hold(&self, run: &str) -> bool {
        self.0.lock().iter().any(|(_, of, notice)| of == run && notice.code == "held")
    }

    /// Without a cursor, the page has only the next one.
    pub(crate) fn after(&self, run: &str, cursor: Option<u64>) -> Page {
        let all = self.0.lock();
        let is_new = |at: u64| cursor.is_some_and(|cursor| at > cursor);
        let new = all.iter().filter(|(at, of, _)| is_new(*at) && of == run);
        Page {
            notices: new.map(|(.., notice)| notice.clone()).collect(),
            next: all.back().map(|(at, ..)| *at).or(cursor).unwrap_or(0),
        }
    }
}
