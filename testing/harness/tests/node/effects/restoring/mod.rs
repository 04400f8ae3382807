//! What undos and repeated rollbacks leave at real targets.

mod copies;
mod dependent;
mod dumps;
mod exactness;
mod generated;
mod harmless;
mod histories;
mod migrations;
mod others;
mod scenarios;
mod sessions;
mod statements;
mod tables;
mod triggers;
mod unreliable;
mod withheld;
