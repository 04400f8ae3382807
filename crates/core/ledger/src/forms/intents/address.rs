//! The network address from which a submit came.
//!
//! Invariant: an address is personal data. It is only in the values of encrypted tables, never in
//! an audit leaf, and a redaction erases it.

use core::fmt;
use core::net::IpAddr;

use minicbor::encode::{self, Write};
use minicbor::{Decode, Decoder, Encode, Encoder, decode};

/// An IP address with one form: an IPv4 address that is mapped into IPv6 is stored as IPv4.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CallerAddress(IpAddr);

impl From<IpAddr> for CallerAddress {
    fn from(address: IpAddr) -> Self {
        Self(address.to_canonical())
    }
}

impl CallerAddress {
    /// Passes its 4 or 16 bytes to a function.
    pub(crate) fn with_bytes<T>(self, take: impl FnOnce(&[u8]) -> T) -> T {
        match self.0 {
            IpAddr::V4(address) => take(&address.octets()),
            IpAddr::V6(address) => take(&address.octets()),
        }
    }
}

impl fmt::Display for CallerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl<C> Encode<C> for CallerAddress {
    fn encode<W: Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), encode::Error<W::Error>> {
        self.with_bytes(|bytes| encoder.bytes(bytes).map(|_| ()))
    }
}

impl<C> Decode<'_, C> for CallerAddress {
    fn decode(decoder: &mut Decoder<'_>, _: &mut C) -> Result<Self, decode::Error> {
        let bytes = decoder.bytes()?;
        let short = <[u8; 4]>::try_from(bytes).map(IpAddr::from);
        let address = short.or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from));
        address.map(Self::from).map_err(|_| decode::Error::message("not an IP address"))
    }
}

#[cfg(test)]
mod tests {
    use types::codec::{decode, encode};
    use types::hex;

    use super::*;
    use crate::forms::intents::Label;

    #[test]
    fn addresses_keep_their_stored_form() {
        let cases = [
            ("192.0.2.7", "44c0000207"),
            ("::ffff:192.0.2.7", "44c0000207"),
            ("2001:DB8::7", "5020010db8000000000000000000000007"),
        ];
        for (text, stored) in cases {
            let address = CallerAddress::from(text.parse::<IpAddr>().unwrap());
            assert_eq!(hex(&encode(&address)), stored);
            assert_eq!(decode(&encode(&address), "address"), Ok(address));
        }
        assert!(decode::<CallerAddress>(&[0x41, 0], "address").is_err());
        let address = CallerAddress::from(IpAddr::from([192, 0, 2, 7]));
        assert_eq!(Label::Address(address).fingerprint(), 0xa456_32bf_868a_45e8);
    }
}
