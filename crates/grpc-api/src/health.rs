//! The standard gRPC health check: whether this node can serve calls.

use proto::gate::{audit_server, intents_server};
use proto::health::health_check_response::ServingStatus;
use proto::health::health_server::Health;
use proto::health::{HealthCheckRequest, HealthCheckResponse};
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status};

use crate::http::Http;
use crate::question::Question;

/// The services with a health status, which is the same for all.
const SERVICES: [&str; 3] = ["", intents_server::SERVICE_NAME, audit_server::SERVICE_NAME];

/// Implements it.
pub(crate) struct HealthService(pub(crate) Http);

#[tonic::async_trait]
impl Health for HealthService {
    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        if !SERVICES.contains(&request.get_ref().service.as_str()) {
            return Err(Status::not_found("unknown service"));
        }
        let ready = self.0.ask(Question::get(&["readyz"]), &MetadataMap::new()).await;
        let status = if ready.is_ok() { ServingStatus::Serving } else { ServingStatus::NotServing };
        Ok(Response::new(HealthCheckResponse { status: status.into() }))
    }
}
