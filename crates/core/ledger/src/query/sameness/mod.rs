//! The request keys, dedup windows and rejections by which a repeated request is recognised.

pub(crate) mod keys;
pub(crate) mod rejections;
pub(crate) mod windows;
