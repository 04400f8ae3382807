//! Reads a node's connections to the outside from its configuration.

use std::path::Path;

use node::Egress;
use outbound::Roots;
use qgate_terminal::failure::Failure;
use qgate_terminal::files;

use crate::config::Config;

/// Bytes of a file of certificates.
const ROOTS_BYTES_MAX: usize = 1024 * 1024;

/// Where calls and notifications may go, and with which secrets.
pub(crate) fn outward(config: &Config) -> Result<Egress, Failure> {
    let Config { outbound, secrets, sinks, audit, base, .. } = config;
    let mut roots = Roots::of_platform();
    if let Some(file) = &outbound.ca_file {
        roots = with_file(roots, &base.join(file))
            .map_err(|why| unusable(format!("outbound.ca_file: {why}")))?;
    }
    let outward = Egress::new(outbound, secrets, sinks, roots, base);
    outward.and_then(|all| all.with_witnesses(&audit.witnesses)).map_err(unusable)
}

/// Adds the certificate authorities of a PEM file, or says why it cannot be used.
pub(crate) fn with_file(mut roots: Roots, file: &Path) -> Result<Roots, String> {
    let pem = files::read(file, ROOTS_BYTES_MAX).map_err(|error| error.to_string())?;
    roots.add_pem(&pem).map_err(|why| format!("{}: {why}", file.display()))?;
    Ok(roots)
}

/// An invalid configuration.
pub(crate) fn unusable(what: String) -> Failure {
    Failure::usage(what).next("correct that setting; docs/reference/configuration.md describes it")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_file_of_authorities_is_named() {
        let why = with_file(Roots::none(), Path::new("/etc/qgate/none.pem")).unwrap_err();
        assert!(why.contains("none.pem"), "{why}");
    }
}
