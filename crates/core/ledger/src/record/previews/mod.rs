//! Recording previews and rollbacks.

mod earlier;
mod readings;
