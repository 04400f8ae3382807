//! Recording principals, their keys and their access.

mod principals;
mod sign_ins;
