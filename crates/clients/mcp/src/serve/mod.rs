//! The side of the clients: standard streams, or an HTTP listener.

mod http;
mod isolation;
mod stdio;
mod streams;

pub use http::serve_http;
pub use stdio::serve_stdio;
