//! The connector for records behind an HTTP interface: what it writes, what it leaves, and how it
//! continues after a lost message.

mod connections;
mod faults;
mod refusals;
mod support;
mod unconfirmed;
mod writes;
