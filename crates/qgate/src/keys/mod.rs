//! Keys and certificates in files.

pub(crate) mod audit_key;
pub(crate) mod authority_dir;
pub(crate) mod data_key;
pub(crate) mod first_key;
pub(crate) mod key_file;
