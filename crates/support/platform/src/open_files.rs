//! The process's limit of open files, and how a node divides it.
//!
//! A database that cannot open a file stops the node, so clients must never use up the limit.
//! Invariant: the shares here add up to less than 80% of the limit. The rest is reserved for
//! peers, outbound calls and files that are open only briefly.

use std::io;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The limit is raised no further. Some systems allow a billion files, and child processes that
/// close every possible descriptor would then take minutes to start.
const RAISED_MAX: u64 = 1 << 20;

/// How many files each part of a node may keep open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OpenFiles {
    /// The soft limit of the process.
    pub limit: usize,
    /// Connections that the HTTP listener serves, and as many for gRPC.
    pub client_connections: usize,
    /// Connections that the metrics listener serves.
    pub metrics_connections: usize,
    /// Files of the state's database.
    pub state: usize,
    /// Files of the log's database, and as many for a snapshot that is being checked.
    pub log: usize,
}

impl OpenFiles {
    /// The shares of the limit that is in force.
    #[must_use]
    pub fn current() -> Self {
        // A simulation must not depend on the machine that it runs on.
        let soft = if crate::IS_SIMULATED { None } else { getrlimit(Resource::Nofile).current };
        let limit = soft.unwrap_or(RAISED_MAX).min(RAISED_MAX);
        let limit = usize::try_from(limit).unwrap_or(usize::MAX);
        Self {
            limit,
            client_connections: limit / 4,
            metrics_connections: limit / 64,
            state: limit / 8,
            log: limit / 32,
        }
    }

    /// Raises the soft limit to the hard one. Call it before databases and listeners are opened.
    ///
    /// # Errors
    /// If the operating system refuses. The limit is unchanged then.
    pub fn raise_limit() -> io::Result<()> {
        let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
        let wanted = maximum.unwrap_or(RAISED_MAX).min(RAISED_MAX);
        if current.is_some_and(|soft| soft < wanted) {
            setrlimit(Resource::Nofile, Rlimit { current: Some(wanted), maximum })?;
        }
        Ok(())
    }
}
