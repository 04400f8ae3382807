//! The standard gRPC health check: whether this node can serve calls.
//!
//! Promise: however many clients watch, the node checks itself once a second; a watch says
//! `NOT_SERVING` and ends when the node stops.

use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use proto::gate::{audit_server, intents_server};
use proto::health::health_check_response::ServingStatus;
use proto::health::health_server::Health;
use proto::health::{HealthCheckRequest, HealthCheckResponse};
use tokio::sync::watch;
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status};

use crate::http::Http;
use crate::question::Question;

/// The services with a health status, which is the same for all.
const SERVICES: [&str; 3] = ["", intents_server::SERVICE_NAME, audit_server::SERVICE_NAME];
/// How often the node checks itself while somebody watches.
const CHECK_EVERY: Duration = Duration::from_secs(1);

/// Implements it.
pub(crate) struct HealthService {
    pub(crate) http: Http,
    /// Of [`keep_checking`].
    pub(crate) status: watch::Receiver<ServingStatus>,
}

/// Publishes every check while there is a watch, until it is dropped.
pub(crate) async fn keep_checking(http: Http, status: &watch::Sender<ServingStatus>) {
    loop {
        tokio::time::sleep(CHECK_EVERY).await;
        // One receiver is the service's own.
        if status.receiver_count() > 1 {
            status.send_replace(status_of(&http).await);
        }
    }
}

async fn status_of(http: &Http) -> ServingStatus {
    let ready = http.ask(Question::get(&["readyz"]), &MetadataMap::new()).await;
    if ready.is_ok() { ServingStatus::Serving } else { ServingStatus::NotServing }
}

fn reply(status: ServingStatus) -> HealthCheckResponse {
    HealthCheckResponse { status: status.into() }
}

#[tonic::async_trait]
impl Health for HealthService {
    type WatchStream = BoxStream<'static, Result<HealthCheckResponse, Status>>;

    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        if !SERVICES.contains(&request.get_ref().service.as_str()) {
            return Err(Status::not_found("unknown service"));
        }
        Ok(Response::new(reply(status_of(&self.http).await)))
    }

    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        // By the protocol the watch of an unknown service stays open.
        let is_known = SERVICES.contains(&request.get_ref().service.as_str());
        let mut checks = self.status.clone();
        checks.mark_unchanged();
        let first = match is_known {
            true => status_of(&self.http).await,
            false => ServingStatus::ServiceUnknown,
        };
        let changes = stream::unfold((checks, first), move |(mut checks, last)| async move {
            while checks.changed().await.is_ok() {
                let now = *checks.borrow_and_update();
                if is_known && now != last {
                    return Some((now, (checks, now)));
                }
            }
            let stopped = ServingStatus::NotServing;
            (last == ServingStatus::Serving).then_some((stopped, (checks, stopped)))
        });
        Ok(Response::new(stream::iter([first]).chain(changes).map(reply).map(Ok).boxed()))
    }
}
