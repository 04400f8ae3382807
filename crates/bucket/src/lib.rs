//! Object storage: an S3-compatible bucket or a directory.
