//! A stand-in for the destinations that look-ups read.

use std::sync::Arc;

use futures::future::{BoxFuture, ready};
use gate::LookupRead;
use types::{Destination, LookupRequest, LookupResult, NamespaceId};

use crate::support::TestApi;

struct Answers<F>(F);

impl TestApi {
    /// Answers every look-up at once.
    pub(crate) fn answer_lookups(
        &self,
        answer: impl Fn(&LookupRequest) -> LookupResult + Send + Sync + 'static,
    ) {
        self.read_lookups(move |request| LookupRead::Final(answer(request)));
    }

    /// The same, where a read can meet a passing fault.
    pub(crate) fn read_lookups(
        &self,
        read: impl Fn(&LookupRequest) -> LookupRead + Send + Sync + 'static,
    ) {
        self.gate.read_lookups_with(Arc::new(Answers(read)));
    }
}

impl<F: Fn(&LookupRequest) -> LookupRead + Send + Sync> gate::LookupReader for Answers<F> {
    fn read<'a>(
        &'a self,
        _: NamespaceId,
        _: &'a Destination,
        request: &'a LookupRequest,
        _: gate::Asker<'a>,
    ) -> BoxFuture<'a, LookupRead> {
        Box::pin(ready(self.0(request)))
    }
}
