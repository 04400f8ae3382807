//! The sections of a node's configuration that need no process.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use cluster_keys::seal::DataKey;
use gate::SigningKey;
use node::{Egress, Outbound, Settings, Sinks};
use outbound::{Roots, Secret};
use serde::Deserialize;
use types::NodeId;
use types::limits::EXECUTOR_DRAIN_MS_DEFAULT;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Sections {
    outbound: Outbound,
    secrets: BTreeMap<String, Secret>,
    sinks: Sinks,
}

pub(crate) fn read(yaml: &str, home: &Path, id: NodeId, data_key: &DataKey) -> (Settings, Egress) {
    let sections = serde_yaml::from_str::<Option<Sections>>(yaml).unwrap().unwrap_or_default();
    let Sections { outbound, secrets, sinks } = sections;
    let mut roots = Roots::none();
    if let Some(file) = &outbound.ca_file {
        roots.add_pem(&std::fs::read(home.join(file)).unwrap()).unwrap();
    }
    let settings = Settings {
        id,
        version: env!("CARGO_PKG_VERSION"),
        open_registration: false,
        data_key: data_key.clone(),
        audit_key: SigningKey::of_seed(&[id.0.to_le_bytes()[0]; 32]),
        audit_is_public: false,
        drain: Duration::from_millis(EXECUTOR_DRAIN_MS_DEFAULT),
        archive: None,
        backup: None,
    };
    (settings, Egress::new(&outbound, &secrets, &sinks, roots, home).unwrap())
}
