//! Outside witnesses of the audit tree, from the configuration.
//!
//! Invariant: each has one name and one key, at an address to which the node may connect.

use outbound::{AddressRule, check_url};
use serde::{Deserialize, Serialize};
use tlog::{WitnessKey, WitnessKeyError};
use types::limits::{WITNESS_NAME_BYTES_MAX, WITNESSES_MAX};
use witnesses::Witness;

/// A server that cosigns the checkpoints of the audit log.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, Serialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NamedWitness {
    /// The witness's public key, as `NAME+ID+KEY`.
    key: String,
    /// The witness's URL, without `/add-checkpoint`.
    #[schemars(url)]
    url: String,
}

/// Reads them.
///
/// # Errors
/// The invalid witness and why.
pub(crate) fn read(
    named: &[NamedWitness],
    addresses: &AddressRule,
) -> Result<Vec<Witness>, String> {
    let wrong = |place: usize, why: String| format!("audit.witnesses[{place}]: {why}");
    if named.len() > WITNESSES_MAX {
        return Err(wrong(WITNESSES_MAX, format!("at most {WITNESSES_MAX} are allowed")));
    }
    let mut witnesses: Vec<Witness> = Vec::with_capacity(named.len());
    for (place, NamedWitness { key, url }) in named.iter().enumerate() {
        let key: WitnessKey =
            key.parse().map_err(|error: WitnessKeyError| wrong(place, error.to_string()))?;
        if key.name.len() > WITNESS_NAME_BYTES_MAX {
            let why = format!("its name has more than {WITNESS_NAME_BYTES_MAX} bytes");
            return Err(wrong(place, why));
        }
        let is_same =
            |other: &Witness| other.key.name == key.name || other.key.public == key.public;
        if witnesses.iter().any(is_same) {
            return Err(wrong(place, format!("{} is listed twice, by name or by key", key.name)));
        }
        check_url(url, addresses).map_err(|why| wrong(place, why))?;
        witnesses.push(Witness { key, url: url.clone() });
    }
    Ok(witnesses)
}

#[cfg(test)]
mod tests {
    use gate::SigningKey;
    use tlog::VerifierKey;

    use super::*;

    fn named(name: &str, seed: u8, url: &str) -> NamedWitness {
        let public = SigningKey::of_seed(&[seed; 32]).public();
        let key = WitnessKey { name: name.into(), public }.to_string();
        NamedWitness { key, url: url.into() }
    }

    #[test]
    #[rustfmt::skip]
    fn faults_are_named() {
        let (one, other) = ("https://one.example", "https://other.example/witness/");
        let public = SigningKey::of_seed(&[1; 32]).public();
        let of_a_log = VerifierKey { name: "a".into(), public }.to_string();
        let no_key = NamedWitness { key: of_a_log, url: one.into() };
        let cases = [
            (vec![],                                               ""),
            (vec![named("a", 1, one), named("b", 2, other)],       ""),
            (vec![named("a", 1, one), named("a", 2, other)],       "[1]: a is listed twice"),
            (vec![named("a", 1, one), named("b", 1, other)],       "[1]: b is listed twice"),
            (vec![no_key],                                         "[0]: invalid witness key"),
            (vec![named(&"a".repeat(256), 1, one)],                "[0]: its name has more"),
            (vec![named("a", 1, "http://10.0.0.1")],               "[0]: 10.0.0.1 is a private"),
            (vec![named("a", 1, "one.example")],                   "[0]: the URL cannot be read"),
            ((0..17).map(|n| named("a", n, one)).collect(),        "at most 16"),
        ];
        for (named, fault) in cases {
            match read(&named, &AddressRule::public_only()) {
                Ok(read) => assert_eq!((read.len(), fault), (named.len(), "")),
                Err(why) => assert!(!fault.is_empty() && why.contains(fault), "{why}"),
            }
            let written = serde_json::to_string(&named).unwrap();
            let again: Vec<NamedWitness> = serde_yaml::from_str(&written).unwrap();
            assert_eq!(again, named);
        }
    }
}
