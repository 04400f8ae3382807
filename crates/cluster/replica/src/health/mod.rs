//! A node's checks of itself: its disk, its state, its clock.

pub(crate) mod degradation;
pub(crate) mod disk;
pub(crate) mod files;
pub(crate) mod lag;
pub(crate) mod report;
pub(crate) mod scrub;
pub(crate) mod service;
pub(crate) mod strain;
pub(crate) mod syncs;
pub(crate) mod unfit;
