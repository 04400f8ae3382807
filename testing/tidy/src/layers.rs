//! The ledger has one order of layers, in which a module imports only from those before it.

use crate::cycles::imports;
use crate::{assert_none, sources_of};

const LAYERS: [&str; 5] = ["forms", "query", "decide", "record", "session"];

#[test]
fn ledger_modules_import_only_from_earlier_layers() {
    let mut faults = Vec::new();
    for (module, imported) in imports(&sources_of("ledger")) {
        let Some(layer) = module.first() else { continue };
        if !LAYERS.contains(&layer.as_str()) {
            faults.push(format!("ledger::{layer} must be in one of the layers {LAYERS:?}"));
        }
        for other in imported {
            if !other.first().is_some_and(|other| may_import(layer, other)) {
                faults.push(format!("{} must not import {}", module.join("::"), other.join("::")));
            }
        }
    }
    assert_none(&faults);
}

#[test]
fn decisions_and_recording_do_not_import_each_other() {
    assert!(may_import("decide", "query") && may_import("session", "record"));
    assert!(!may_import("decide", "record") && !may_import("record", "decide"));
    assert!(!may_import("forms", "query"));
}

fn may_import(layer: &str, other: &str) -> bool {
    let position = |name| LAYERS.iter().position(|layer| *layer == name);
    // Rows follow from events alone, so recording has no use for a decision.
    position(other) <= position(layer) && (layer, other) != ("record", "decide")
}
