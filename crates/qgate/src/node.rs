//! The commands that need the node, or stand-ins for them in a build without the feature `node`.

#[cfg(not(feature = "node"))]
mod unavailable;

#[cfg(feature = "node")]
pub(crate) use qgate_demo::{DemoArgs, DevArgs, demo, dev};
#[cfg(feature = "node")]
pub(crate) use qgate_node::{
    InitArgs, InspectArgs, ServeArgs, check_backup, force_new, init, inspect, recover_admin,
    rehearse, restore, serve,
};
#[cfg(not(feature = "node"))]
pub(crate) use unavailable::*;
