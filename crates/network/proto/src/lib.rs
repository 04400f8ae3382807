//! What is said over gRPC: messages and services, generated from `proto/`.
//!
//! Invariant: nothing here knows what the bytes inside mean; who sends and receives them does.
#![forbid(unsafe_code)]

pub use prost_types::Timestamp;

/// Node to node: `proto/gate/v1/peer.proto`.
#[allow(
    missing_docs,
    unreachable_pub,
    unused_qualifications,
    clippy::all,
    clippy::needless_pass_by_value,
    reason = "generated"
)]
pub mod peer {
    tonic::include_proto!("peer/gate.v1");
}

/// The public API: `proto/gate/v1/gate.proto`.
#[allow(
    missing_docs,
    unreachable_pub,
    unused_qualifications,
    clippy::all,
    clippy::needless_pass_by_value,
    reason = "generated"
)]
pub mod gate {
    tonic::include_proto!("gate/gate.v1");
}

/// The standard health check: `proto/grpc/health/v1/health.proto`.
#[allow(
    missing_docs,
    unreachable_pub,
    unused_qualifications,
    clippy::all,
    clippy::needless_pass_by_value,
    reason = "generated"
)]
pub mod health {
    tonic::include_proto!("health/grpc.health.v1");
}
