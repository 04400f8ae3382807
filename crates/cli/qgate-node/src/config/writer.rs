//! Writes a configuration as YAML, for the nodes of `qgate dev`.

use std::collections::BTreeMap;
use std::path::Path;

use qgate_terminal::authority_dir::PeerTls;
use qgate_terminal::logging::LogFormat;

use super::{Audit, Cluster, Config, Join, Peer, Profile, disk_limits, sign_in};

impl Config {
    /// The file that [`Config::load`] reads as this.
    pub fn to_yaml(&self) -> String {
        // JSON's quotes and escapes are those of YAML, and paths may hold any character.
        let quoted = |path: &Path| serde_json::Value::from(path.to_string_lossy()).to_string();
        let mut text = format!(
            "node: {{id: {}, region: {}, priority: {}}}\ndata_dir: {}\n",
            self.node.id,
            quoted(Path::new(&self.node.region)),
            self.node.priority,
            quoted(&self.data_dir),
        );
        for (name, listener) in self.listeners() {
            text.push_str(&format!("{name}: {}\n", listener.to_yaml()));
        }
        if !self.trusted_proxies.is_empty() {
            let proxies = serde_json::json!(self.trusted_proxies);
            text.push_str(&format!("trusted_proxies: {proxies}\n"));
        }
        if let Some(Peer { listen, advertise, tls }) = &self.peer {
            text.push_str(&format!("peer:\n  listen: \"{listen}\"\n"));
            if let Some(advertise) = advertise {
                text.push_str(&format!("  advertise: {}\n", quoted(Path::new(advertise))));
            }
            if let Some(PeerTls { ca, certificate, key }) = tls {
                let [ca, certificate, key] = [ca, certificate, key].map(|file| quoted(file));
                let files = format!("ca: {ca}, certificate: {certificate}, key: {key}");
                text.push_str(&format!("  tls: {{{files}}}\n"));
            }
        }
        let Cluster { profile, initialise, ask_first, join, .. } = &self.cluster;
        let profile = profile.word();
        let nodes = |nodes: &BTreeMap<u64, String>| {
            let nodes = nodes.iter().map(|(id, peer)| format!("{id}: {}", quoted(Path::new(peer))));
            nodes.collect::<Vec<_>>().join(", ")
        };
        text.push_str(&format!("cluster:\n  profile: {profile}\n  initialise: {initialise}\n"));
        if !ask_first.is_empty() {
            text.push_str(&format!("  ask_first: {{{}}}\n", nodes(ask_first)));
        }
        if let Some(Join { ask, token_file, learner }) = join {
            let (ask, token) = (nodes(ask), quoted(token_file));
            let learner = if *learner { ", learner: true" } else { "" };
            text.push_str(&format!("  join: {{ask: {{{ask}}}, token_file: {token}{learner}}}\n"));
        }
        if self.cluster.hold_feature_level {
            text.push_str("  hold_feature_level: true\n");
        }
        for (name, number) in [
            ("snapshot_bytes_per_second", self.cluster.snapshot_bytes_per_second),
            ("snapshot_entries", self.cluster.snapshot_entries),
            ("log_kept_entries", self.cluster.log_kept_entries),
        ] {
            if let Some(number) = number {
                text.push_str(&format!("  {name}: {number}\n"));
            }
        }
        text.push_str(&format!("registration: {{open: {}}}\n", self.registration.open));
        text.push_str(&sign_in::to_yaml(self));
        let Audit { public, witnesses } = &self.audit;
        let witnesses = serde_json::json!(witnesses);
        text.push_str(&format!("audit: {{public: {public}, witnesses: {witnesses}}}\n"));
        let format = match self.log.format {
            LogFormat::Text => "text",
            LogFormat::Json => "json",
        };
        let filter = quoted(Path::new(&self.log.filter));
        text.push_str(&format!("log: {{format: {format}, filter: {filter}}}\n"));
        // JSON is YAML.
        text.push_str(&format!("outbound: {}\n", self.outbound.to_yaml()));
        if !self.secrets.is_empty() {
            text.push_str("secrets:\n");
        }
        for (name, secret) in &self.secrets {
            text.push_str(&format!("  {}: {}\n", quoted(Path::new(name)), secret.to_yaml()));
        }
        text.push_str(&self.sinks.to_yaml());
        text.push_str(&format!("executor_drain_seconds: {}\n", self.executor_drain_seconds));
        text.push_str(&disk_limits::to_yaml(self));
        text.push_str(&format!("data_key_file: {}\n", quoted(&self.data_key_file)));
        if let Some(file) = &self.admin_key_file {
            text.push_str(&format!("admin_key_file: {}\n", quoted(file)));
        }
        if let Some(dir) = &self.backup_dir {
            text.push_str(&format!("backup_dir: {}\n", quoted(dir)));
        }
        if let Some(archive) = &self.archive {
            text.push_str(&archive.to_yaml());
        }
        text
    }
}

impl Profile {
    fn word(self) -> &'static str {
        match self {
            Self::Lan => "lan",
            Self::Continental => "continental",
            Self::Regional => "regional",
            Self::Global => "global",
        }
    }
}
