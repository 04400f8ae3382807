//! The sections of a node's configuration that need no process.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use cluster_keys::seal::DataKey;
use gate::SigningKey;
use node::{Egress, Inbound, Outbound, Settings, Sinks};
use oidc::{Issuers, Provider};
use outbound::{Roots, Secret};
use serde::Deserialize;
use types::NodeId;
use types::limits::EXECUTOR_DRAIN_MS_DEFAULT;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Sections {
    oidc: Option<oidc::Settings>,
    outbound: Outbound,
    secrets: BTreeMap<String, Secret>,
    sinks: Sinks,
}

pub(crate) fn read(
    yaml: &str,
    home: &Path,
    id: NodeId,
    data_key: &DataKey,
) -> (Settings, Egress, Inbound) {
    let sections = serde_yaml::from_str::<Option<Sections>>(yaml).unwrap().unwrap_or_default();
    let Sections { oidc, outbound, secrets, sinks } = sections;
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
    let egress = Egress::new(&outbound, &secrets, &sinks, roots, home).unwrap();
    let provider = oidc.map(|section| {
        let (client, secrets) = egress.client();
        Provider::new(section, client, secrets)
    });
    let issuers = Arc::new(Issuers { provider, workloads: Vec::new() });
    (settings, egress, Inbound { issuers, ..Inbound::default() })
}
