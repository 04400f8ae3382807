//! Documents from the outside: text in, a definition or its problems out.

mod channels;
mod databases;
mod destinations;
mod mail;
mod sinks;
