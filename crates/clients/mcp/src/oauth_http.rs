//! What both OAuth roles of the proxy need of HTTP: a client with an address rule, and the location
//! of a resource's metadata.
//!
//! Invariant: no request for metadata, keys or tokens reaches a link-local address, and none
//! follows a redirect.

use outbound::{AddressRule, Client, Roots};
use url::Url;

/// The well-known path of RFC 9728.
pub(crate) const RESOURCE_METADATA: &str = "/.well-known/oauth-protected-resource";

const LOOPBACK: [&str; 2] = ["127.0.0.0/8", "::1/128"];
const PRIVATE: [&str; 5] =
    ["10.0.0.0/8", "100.64.0.0/10", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"];

/// The addresses that a client may connect to. Each includes the previous ones.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Reach {
    Public,
    Loopback,
    /// For hosts that the operator has named.
    Private,
}

pub(crate) fn client(reach: Reach) -> Client {
    let networks = match reach {
        Reach::Public => Vec::new(),
        Reach::Loopback => LOOPBACK.to_vec(),
        Reach::Private => [&LOOPBACK[..], &PRIVATE].concat(),
    };
    let rule = AddressRule::new(&networks).expect("the networks are constant");
    Client::new(rule, Roots::of_platform())
}

/// The well-known path goes between a resource's host and its own path (RFC 9728, 3.1).
pub(crate) fn resource_metadata_url(resource: &Url) -> Url {
    let mut url = resource.clone();
    url.set_path(&format!("{RESOURCE_METADATA}{}", resource.path().trim_end_matches('/')));
    url.set_query(None);
    url
}
