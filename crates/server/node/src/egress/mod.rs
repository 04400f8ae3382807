//! Outbound access of a node, from its configuration: networks beyond the public ones, secrets and
//! their sources. Documents refer to secrets by name and to nothing else of this.
//!
//! Invariant: nothing replicated decides what a node reads or where its secrets go.

mod proxy;
mod sink_files;
mod witness_list;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bucket::Bucket;
use executor::connectors;
use gate::{DocumentChecks, WitnessKey};
use outbound::{AddressRule, Client, Proxy, Roots, Secret, SecretDeclaration, Secrets};
use serde::Deserialize;
use serde_json::json;
use types::SinkTarget;
use witnesses::Witness;

use self::proxy::ProxySettings;
use self::sink_files::SinkFiles;
pub use self::sink_files::Sinks;
pub use self::witness_list::NamedWitness;

/// Where the executor and the notifier may connect, and how.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Outbound {
    /// The non-public networks that the gate may call, in CIDR notation such as `10.1.0.0/16`.
    pub allow: Vec<String>,
    /// The non-public networks that webhooks registered by agents may point to.
    pub webhooks_allow: Vec<String>,
    /// A PEM file with certificate authorities to trust in addition to the system's.
    pub ca_file: Option<PathBuf>,
    /// The URL of the review page, for links in messages.
    #[schemars(url)]
    pub page_url: Option<String>,
    /// The proxy for all outbound HTTP requests.
    pub proxy: Option<ProxySettings>,
}

impl Outbound {
    /// What a gate for development may reach: targets on the same machine.
    pub fn of_loopback() -> Self {
        let loopback = || vec!["127.0.0.0/8".to_owned(), "::1/128".to_owned()];
        Self { allow: loopback(), webhooks_allow: loopback(), ..Self::default() }
    }

    /// As the configuration writes it; without certificates and proxy.
    pub fn to_yaml(&self) -> String {
        let Self { allow, webhooks_allow, ca_file: _, page_url, proxy: _ } = self;
        json!({ "allow": allow, "webhooks_allow": webhooks_allow, "page_url": page_url })
            .to_string()
    }
}

/// What the executor, the notifier and other senders of this node need.
#[derive(Debug, Clone)]
pub struct Egress {
    addresses: AddressRule,
    webhook_addresses: AddressRule,
    proxy: Option<Proxy>,
    webhook_proxy: Option<Proxy>,
    roots: Roots,
    secrets: Secrets,
    files: SinkFiles,
    witnesses: Vec<Witness>,
    page: Option<String>,
}

impl Egress {
    /// Reads the configuration; files are relative to `base`. `roots` must include the
    /// certificates of `ca_file`.
    ///
    /// # Errors
    /// The invalid key and why.
    pub fn new(
        outbound: &Outbound,
        secrets: &BTreeMap<String, Secret>,
        sinks: &Sinks,
        roots: Roots,
        base: &Path,
    ) -> Result<Self, String> {
        let rule = |key: &str, networks: &[String]| {
            AddressRule::new(networks).map_err(|error| format!("outbound.{key}: {error}"))
        };
        let addresses = rule("allow", &outbound.allow)?;
        let webhook_addresses = rule("webhooks_allow", &outbound.webhooks_allow)?.for_webhooks();
        let mut declared = Vec::with_capacity(secrets.len());
        for (name, secret) in secrets {
            let source = secret.source(base).map_err(|why| format!("secrets.{name}{why}"))?;
            declared.push(SecretDeclaration {
                name: name.clone(),
                source,
                namespaces: secret.namespaces.clone(),
                hosts: secret.hosts.clone(),
            });
        }
        let proxies = outbound.proxy.as_ref().map(|settings| settings.read(&declared));
        let (proxy, webhook_proxy) = proxies.transpose()?.unzip();
        let asks = Client::new(addresses.clone(), roots.clone()).with_proxy(proxy.clone());
        let asks = Arc::new(asks);
        let secrets = Secrets::new(declared).map_err(|error| error.to_string())?.asked_with(asks);
        let page = outbound.page_url.as_deref().map(page_address).transpose()?;
        let files = sinks.files(base)?;
        let witnesses = Vec::new();
        Ok(Self {
            addresses,
            webhook_addresses,
            proxy,
            webhook_proxy,
            roots,
            secrets,
            files,
            witnesses,
            page,
        })
    }

    /// The same, with the witnesses that cosign the audit tree.
    ///
    /// # Errors
    /// The invalid witness and why.
    pub fn with_witnesses(self, named: &[NamedWitness]) -> Result<Self, String> {
        let witnesses = witness_list::read(named, &self.addresses)?;
        Ok(Self { witnesses, ..self })
    }

    /// The keys of the witnesses.
    pub(crate) fn witness_keys(&self) -> Vec<WitnessKey> {
        self.witnesses.iter().map(|witness| witness.key.clone()).collect()
    }

    /// The checks of documents on this node before they are proposed to the log.
    pub(crate) fn checks(&self) -> DocumentChecks {
        let [declared, of_targets, of_channels, of_sinks] = [(); 4].map(|()| self.secrets.clone());
        let (webhooks, sink_files) = (self.webhook_addresses.clone(), self.files.clone());
        let page = self.page.clone();
        DocumentChecks {
            secret_declared: Arc::new(move |name, namespace| declared.declares(name, namespace)),
            check_destination: Some(Arc::new(move |destination| {
                connectors::check(destination)?;
                connectors::of(&destination.connector).check_secrets(&of_targets)
            })),
            check_channel: Some(Arc::new(move |channel| {
                notifier::check(channel, &of_channels, page.as_deref())
            })),
            check_sink: Some(Arc::new(move |sink, namespace| {
                let name = (namespace.to_owned(), sink.name.clone());
                if sink.target == SinkTarget::File && !sink_files.contains_key(&name) {
                    let home = if namespace == "default" { "" } else { &format!("{namespace}/") };
                    return Err(format!(
                        "kind: no file is named for this sink; set its path under `sinks: \
                         {{files: {{{home}{}: …}}}}` in the configuration of every node",
                        sink.name
                    ));
                }
                sink.url().map_or(Ok(()), |url| check_secrets(&of_sinks, url, sink.texts()))
            })),
            check_webhook: Some(Arc::new(move |url| outbound::check_url(url, &webhooks))),
        }
    }

    /// A client for addresses that operators and admins name, and the secrets for its requests.
    pub fn client(&self) -> (Client, Secrets) {
        let client = Client::new(self.addresses.clone(), self.roots.clone());
        (client.with_proxy(self.proxy.clone()), self.secrets.clone())
    }

    /// The same for a server that has a CA of its own: it trusts only `roots`.
    pub fn client_trusting(&self, roots: Roots) -> (Client, Secrets) {
        Self { roots, ..self.clone() }.client()
    }

    /// A client for the node's own buckets. It ignores `outbound.allow`, because a network that is
    /// listed there is open to destinations too.
    pub fn bucket_client(&self) -> Client {
        let anywhere = AddressRule::new(&["0.0.0.0/0", "::/0"]).expect("these are networks");
        Client::new(anywhere, self.roots.clone()).with_proxy(self.proxy.clone())
    }

    /// What sending to channels and webhooks needs.
    pub(crate) fn channels(&self) -> Arc<notifier::Context> {
        let (client, secrets) = self.client();
        let webhooks = Client::new(self.webhook_addresses.clone(), self.roots.clone());
        let webhooks = webhooks.with_proxy(self.webhook_proxy.clone());
        Arc::new(notifier::Context::new(client, webhooks, secrets, self.page.clone()))
    }

    /// What `qgate doctor` connects with. Its secrets cannot request an OAuth token.
    pub(crate) fn for_doctor(&self, backup: Option<Arc<dyn Bucket>>) -> doctor::Outbound {
        let egress = Self { secrets: self.secrets.without_tokens(), ..self.clone() };
        let ((client, secrets), channels) = (egress.client(), egress.channels());
        let Self { page, files: sink_files, .. } = egress;
        doctor::Outbound { client, secrets, channels, page, sink_files, backup }
    }

    /// What sending the audit log to sinks needs.
    pub(crate) fn sinks(&self) -> Arc<notifier::SinkContext> {
        let (client, secrets) = self.client();
        Arc::new(notifier::SinkContext { client, secrets, files: self.files.clone() })
    }

    /// What asking the witnesses needs.
    pub(crate) fn witnesses(&self) -> Arc<witnesses::Context> {
        Arc::new(witnesses::Context { client: self.client().0, witnesses: self.witnesses.clone() })
    }
}

/// Whether the secrets of a document may go to the host of its url.
fn check_secrets<'t>(
    secrets: &Secrets,
    url: &str,
    mut texts: impl Iterator<Item = &'t str>,
) -> Result<(), String> {
    // A URL that is a secret as a whole reveals its host only when it is used.
    let Ok(host) = outbound::host_of(url) else { return Ok(()) };
    let refused = texts.find_map(|text| secrets.check_host(text, &host).err());
    refused.map_or(Ok(()), |error| Err(error.to_string()))
}

/// The address of the review page, without its last `/`. It is used in messages unchanged.
fn page_address(url: &str) -> Result<String, String> {
    let host = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"));
    let is_plain = url.bytes().all(|byte| byte.is_ascii_graphic() && !b"<>|?#".contains(&byte));
    match host.map(|host| host.trim_end_matches('/')) {
        Some(host) if !host.is_empty() && is_plain => Ok(url.trim_end_matches('/').to_owned()),
        _ => Err("outbound.page_url: expected an address such as https://gate.example".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(yaml: &str) -> Result<Egress, String> {
        #[derive(Deserialize)]
        struct Both {
            #[serde(default)]
            outbound: Outbound,
            #[serde(default)]
            secrets: BTreeMap<String, Secret>,
            #[serde(default)]
            sinks: Sinks,
        }
        let both: Both = serde_yaml::from_str(yaml).map_err(|error| error.to_string())?;
        let base = Path::new("/etc/qgate");
        Egress::new(&both.outbound, &both.secrets, &both.sinks, Roots::none(), base)
    }

    #[test]
    #[rustfmt::skip]
    fn faults_are_named() {
        let cases = [
            ("{}", ""),
            ("outbound: {allow: [\"127.0.0.0/8\", \"::1/128\"]}", ""),
            ("secrets: {a: {env: A, hosts: [x]}, b: {file: b, hosts: []}}", ""),
            ("secrets: {a: {command: [pass, show], hosts: [x], namespaces: [blue]}}", ""),
            ("outbound: {webhooks_allow: [\"10.0.0.0/8\"]}", ""),
            ("outbound: {allow: [nowhere]}", "outbound.allow"),
            ("outbound: {webhooks_allow: [nowhere]}", "outbound.webhooks_allow"),
            ("outbound: {page_url: \"https://gate.example/\"}", ""),
            ("outbound: {page_url: gate.example}", "outbound.page_url"),
            ("outbound: {page_url: \"https://gate.example/|x>\"}", "outbound.page_url"),
            ("secrets: {a: {hosts: [x]}}", "secrets.a: set its source"),
            ("secrets: {a: {env: A, file: b, hosts: [x]}}", "secrets.a: set its source"),
            ("secrets: {a: {env: A, hosts: [], oauth2: {token_url: u, client_id: c}}}", "not both"),
            ("secrets: {a: {hosts: [], oauth2: {token_url: u, client_id: c}}}", "oauth2: set how"),
            ("secrets: {a: {hosts: [], oauth2: {token_url: u, client_id: c, \
              client_secret: {env: S}}}}", "`token_url`"),
            ("secrets: {a: {env: A}}", "hosts"),
            ("secrets: {\"a b\": {env: A, hosts: [x]}}", "a b"),
            ("secrets: {a: {env: A, hosts: [x], value: s3cret}}", "value"),
        ];
        for (yaml, fault) in cases {
            match read(yaml) {
                Ok(_) => assert_eq!(fault, "", "{yaml}"),
                Err(what) => assert!(!fault.is_empty() && what.contains(fault), "{yaml}: {what}"),
            }
        }
    }

    #[test]
    #[rustfmt::skip]
    fn an_invalid_proxy_is_refused_with_its_key() {
        let secrets = "secrets: {p: {env: P, hosts: [proxy.example]}, far: {env: F, hosts: [x]}, \
            token: {hosts: ['*'], oauth2: {token_url: 'https://a', client_id: c, \
            client_secret: {env: S}}}}";
        let url = "url: 'http://proxy.example:3128'";
        let with = |more: &str| format!("{url}, {more}");
        let cases = [
            (url.to_owned(),                                  ""),
            (with("user: gate, password: '${secret:p}'"),     ""),
            (with("bypass: [10.0.0.0/8], remote_dns: ['*']"), ""),
            ("url: 'proxy.example:3128'".into(),              "proxy.url: the URL's scheme"),
            ("url: 'socks5://proxy.example'".into(),          "proxy.url: the URL's scheme"),
            ("url: 'http://proxy.example/a.pac'".into(),      "proxy.url: the URL has a path"),
            ("url: 'http://a:canary@proxy.example'".into(),   "proxy.url: the URL names a user"),
            (with("user: gate"),                              "both `user` and `password`"),
            (with("user: 'a:b', password: '${secret:p}'"),    "proxy.user: "),
            (with("user: gate, password: canary"),            "proxy.password: expected"),
            (with("user: gate, password: '${secret:no}'"),    "declare `no`"),
            (with("user: gate, password: '${secret:far}'"),   "add `proxy.example` to"),
            (with("user: gate, password: '${secret:token}'"), "access token"),
            (with("bypass: [.corp.example]"),                 "proxy.bypass: `.corp.example`"),
            (with("remote_dns: [10.0.0.0/8]"),                "proxy.remote_dns: "),
            (with("webhooks_remote_dns: ['a b']"),            "proxy.webhooks_remote_dns: "),
        ];
        for (proxy, fault) in cases {
            let found = read(&format!("outbound: {{proxy: {{{proxy}}}}}\n{secrets}")).err();
            assert_eq!(found.is_none(), fault.is_empty(), "{proxy}: {found:?}");
            let why = found.unwrap_or_default();
            assert!(why.contains(fault) && !why.contains("canary"), "{proxy}: {why}");
        }
    }

    #[test]
    fn a_secret_that_may_not_go_to_its_host_refuses_the_document() {
        let secrets = "secrets: {t: {env: T, hosts: [\"*.phone.example\"]}}";
        let checks = read(secrets).unwrap().checks();
        let destination = |host: &str| {
            let yaml = format!(
                "kind: http\nrequest:\n  url: \"https://{host}/calls\"\n  \
                 headers: {{Authorization: \"Bearer ${{secret:t}}\"}}\n"
            );
            let document = documents::destination("phone", yaml.as_bytes()).unwrap();
            checks.check_destination.as_ref().unwrap()(&document)
        };
        assert_eq!(destination("api.phone.example"), Ok(()));
        let why = destination("crm.example").unwrap_err();
        assert!(why.contains("`t` may not be sent to `crm.example`"), "{why}");
        let channel = |url: &str| {
            let yaml = format!("kind: webhook\nurl: \"{url}\"\nevents: [held]\n");
            let document = documents::channel("ops", yaml.as_bytes()).unwrap();
            checks.check_channel.as_ref().unwrap()(&document)
        };
        assert_eq!(channel("https://api.phone.example/x?t=${secret:t}"), Ok(()));
        assert_eq!(channel("${secret:t}"), Ok(()), "its host is known only when it is used");
        let why = channel("https://crm.example/${secret:t}").unwrap_err();
        assert!(why.contains("`t` may not be sent to `crm.example`"), "{why}");
    }

    #[test]
    fn a_sink_writes_only_where_the_node_says() {
        let yaml = "{sinks: {files: {audit: a}}, secrets: {t: {env: T, hosts: [siem.example]}}}";
        let checks = read(yaml).unwrap().checks();
        let check = |name: &str, namespace: &str, yaml: &str| {
            let document = documents::sink(name, yaml.as_bytes()).unwrap();
            checks.check_sink.as_ref().unwrap()(&document, namespace)
        };
        assert_eq!(check("audit", "default", "kind: file\n"), Ok(()));
        for (name, namespace) in [("other", "default"), ("audit", "blue")] {
            let why = check(name, namespace, "kind: file\n").unwrap_err();
            assert!(why.starts_with("kind: no file is named"), "{why}");
        }
        let otlp = |host: &str| {
            let header = "headers: {Authorization: \"${secret:t}\"}";
            check("a", "default", &format!("kind: otlp\nurl: https://{host}/v1/logs\n{header}\n"))
        };
        assert_eq!(otlp("siem.example"), Ok(()));
        assert!(otlp("other.example").unwrap_err().contains("may not be sent to"));
    }

    #[test]
    fn agents_reach_less_than_admins() {
        let checks = read("outbound: {allow: [\"10.0.0.0/8\"]}").unwrap().checks();
        let webhook = checks.check_webhook.as_ref().unwrap();
        assert!(webhook("https://a.example/hook").is_ok());
        let why = webhook("http://10.0.0.7/hook").unwrap_err();
        assert!(why.contains("10.0.0.7 is a private"), "{why}");
        assert!(why.contains("add the network to `outbound.webhooks_allow`"), "{why}");
        let more = "outbound: {webhooks_allow: [\"10.0.0.0/8\"]}";
        let checks = read(more).unwrap().checks();
        assert!(checks.check_webhook.as_ref().unwrap()("http://10.0.0.7/hook").is_ok());
    }
}
