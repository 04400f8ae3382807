//! The gate as programs use it, over HTTP and gRPC.

mod before;
mod grpc;
mod namespaces;
mod sign_in;
