//! A stand-in for the destinations that look-ups read.

use std::sync::Arc;

use futures::future::{BoxFuture, ready};
use types::{Destination, LookupRequest, LookupResult, NamespaceId};

use crate::support::TestApi;

struct Answers<F>(F);

impl TestApi {
    /// Answers every look-up at once.
    pub(crate) fn answer_lookups(
        &self,
        answer: impl Fn(&LookupRequest) -> LookupResult + Send + Sync + 'static,
    ) {
        self.gate.read_lookups_with(Arc::new(Answers(answer)));
    }
}

impl<F: Fn(&LookupRequest) -> LookupResult + Send + Sync> gate::LookupReader for Answers<F> {
    fn read<'a>(
        &'a self,
        _: NamespaceId,
        _: &'a Destination,
        request: &'a LookupRequest,
        _: gate::Asker<'a>,
    ) -> BoxFuture<'a, LookupResult> {
        Box::pin(ready(self.0(request)))
    }
}
