//! Polls the files, and logs each change and each new error once.
//!
//! Polling notices every way in which files are replaced, links and mounts included, and needs no
//! support from the file system; three small files cost it nothing.
//! Invariant: one line for each change, one for each error that differs from the last one logged.

use std::sync::Arc;
use std::time::Duration;

use platform::blocking;
use tokio::time::sleep;

use crate::error::TlsError;
use crate::identity::Identity;

/// The shortest polling interval.
const EVERY_MIN: Duration = Duration::from_millis(100);

/// Certificates that are read again from their files.
pub(crate) trait Reloads: Send + Sync + 'static {
    fn reload(&self) -> Result<bool, TlsError>;
    /// Whose they are, and when they expire.
    fn subject(&self) -> (String, u64);
}

impl Reloads for Identity {
    fn reload(&self) -> Result<bool, TlsError> {
        Self::reload(self)
    }

    fn subject(&self) -> (String, u64) {
        (self.name().to_string(), self.expires_at())
    }
}

impl Identity {
    /// Reloads at this interval, and logs changes and new errors. Never ends: its owner drops it.
    pub fn watch(self: &Arc<Self>, every: Duration) -> impl Future<Output = ()> + Send + use<> {
        watch(Arc::clone(self), every)
    }
}

pub(crate) async fn watch(certificates: Arc<impl Reloads>, every: Duration) {
    let mut told = LastError::default();
    loop {
        sleep(every.max(EVERY_MIN)).await;
        let reader = Arc::clone(&certificates);
        // A disk may be slow, and this thread may serve requests.
        let result = blocking(move || reader.reload()).await;
        let result = result.unwrap_or_else(|error| {
            Err(TlsError::Unusable(format!("reading the files failed ({error})")))
        });
        log(certificates.as_ref(), told.news(result));
    }
}

/// What is worth a log line.
#[derive(Debug, PartialEq)]
enum News {
    Nothing,
    Changed,
    Failed(TlsError),
    /// The files match the active identity again.
    Mended,
}

/// The last error logged, while it persists.
#[derive(Default)]
struct LastError(Option<TlsError>);

impl LastError {
    fn news(&mut self, result: Result<bool, TlsError>) -> News {
        match result {
            Ok(changed) => match (changed, self.0.take()) {
                (true, _) => News::Changed,
                (false, Some(_)) => News::Mended,
                (false, None) => News::Nothing,
            },
            Err(error) if self.0.as_ref() == Some(&error) => News::Nothing,
            Err(error) => {
                self.0 = Some(error.clone());
                News::Failed(error)
            }
        }
    }
}

fn log(certificates: &impl Reloads, news: News) {
    let (of, expires_at) = certificates.subject();
    match news {
        News::Nothing => {}
        News::Changed => {
            tracing::info!(%of, expires_at, "new certificates are active for new connections");
        }
        News::Failed(error) => {
            tracing::error!(%of, expires_at, %error, "reload failed; old certificates kept");
        }
        News::Mended => {
            tracing::info!(%of, expires_at, "the certificate files are valid again");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_new_thing_is_told_once() {
        let error = |text: &str| TlsError::Unusable(text.into());
        let rounds = [
            (Ok(false), News::Nothing),
            (Err(error("a")), News::Failed(error("a"))),
            (Err(error("a")), News::Nothing),
            (Err(error("b")), News::Failed(error("b"))),
            (Err(error("a")), News::Failed(error("a"))),
            (Ok(false), News::Mended),
            (Ok(false), News::Nothing),
            (Err(error("a")), News::Failed(error("a"))),
            (Ok(true), News::Changed),
            (Err(error("a")), News::Failed(error("a"))),
        ];
        let mut told = LastError::default();
        for (round, (result, expected)) in rounds.into_iter().enumerate() {
            assert_eq!(told.news(result), expected, "round {round}");
        }
    }
}
