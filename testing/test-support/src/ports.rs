//! Free ports, reserved until they are used.
//!
//! They lie below the ephemeral ports, since a node that is restarted needs its ports again. To
//! reserve them, a process listens on one more port of each node, its mark, as `qgate demo` does.

use std::net::{Ipv4Addr, TcpListener};

/// Distance between the ports of two nodes, as in `qgate dev`.
const PORT_STEP: u16 = 10;
/// Ports of one node.
const PORTS_PER_NODE: u16 = 4;
/// Offset of the port that marks those of a node as reserved.
const MARK_OFFSET: u16 = PORT_STEP - 1;
/// Nodes for which a row has ports.
const NODES_MAX: u16 = 5;
const PORTS_FROM: u16 = 20_000;
const PORT_ROWS: u16 = 240;

/// The first port of a row for five nodes, reserved until this process ends.
pub fn base_port() -> u16 {
    let own = u16::try_from(std::process::id() % u32::from(PORT_ROWS)).expect("a small number");
    let rows = (0..PORT_ROWS).map(|step| (own + step) % PORT_ROWS);
    let mut firsts = rows.map(|row| PORTS_FROM + row * PORT_STEP * NODES_MAX);
    firsts.find(|first| take(*first)).expect("free ports in a row")
}

fn take(first: u16) -> bool {
    let bind = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
    let nodes = || (0..NODES_MAX).map(|node| first + node * PORT_STEP);
    let Ok(marks) = nodes().map(|node| bind(node + MARK_OFFSET)).collect::<Result<Vec<_>, _>>()
    else {
        return false;
    };
    let mut ports = nodes().flat_map(|node| (node..).take(usize::from(PORTS_PER_NODE)));
    let free = ports.all(|port| bind(port).is_ok());
    if free {
        // Never closed while the process runs: nodes restart on the same ports.
        marks.into_iter().for_each(std::mem::forget);
    }
    free
}
