//! Recording the cluster's nodes, its namespaces and its restore.

mod namespaces;
mod nodes;
mod restore;
