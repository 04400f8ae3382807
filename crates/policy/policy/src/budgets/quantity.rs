//! Exact amounts for budgets: whole numbers of the eighteenth decimal place.

use core::fmt;

use minicbor::{Decode, Decoder, Encode, Encoder, decode, encode};

/// An amount that is not negative. Sums are exact, and saturate far above every limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Quantity(u128);

impl Quantity {
    /// Decimal places. Eighteen are enough for the digits of any binary float that is an amount.
    pub const PLACES: u32 = 18;
    /// Nothing.
    pub const ZERO: Self = Self(0);
    /// One.
    pub const ONE: Self = Self(10_u128.pow(Self::PLACES));

    /// A whole number.
    #[must_use]
    pub fn from_whole(number: u64) -> Self {
        Self(u128::from(number) * Self::ONE.0)
    }

    /// So many units of the last decimal place.
    #[must_use]
    pub fn from_units(units: u128) -> Self {
        Self(units)
    }

    /// The sum.
    #[must_use]
    pub fn plus(self, other: Self) -> Self {
        Self(self.0.saturating_add(other.0))
    }

    /// The difference, or zero if the other is larger.
    #[must_use]
    pub fn minus(self, other: Self) -> Self {
        Self(self.0.saturating_sub(other.0))
    }
}

impl fmt::Display for Quantity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (whole, mut fraction) = (self.0 / Self::ONE.0, self.0 % Self::ONE.0);
        if fraction == 0 {
            return write!(f, "{whole}");
        }
        let mut places = Self::PLACES as usize;
        while fraction % 10 == 0 {
            (fraction, places) = (fraction / 10, places - 1);
        }
        write!(f, "{whole}.{fraction:0places$}")
    }
}

/// Stored as big-endian bytes without leading zeros.
impl<C> Encode<C> for Quantity {
    fn encode<W: encode::Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), encode::Error<W::Error>> {
        let zeros = self.0.leading_zeros() as usize / 8;
        encoder.bytes(&self.0.to_be_bytes()[zeros..])?.ok()
    }
}

impl<'b, C> Decode<'b, C> for Quantity {
    fn decode(decoder: &mut Decoder<'b>, _: &mut C) -> Result<Self, decode::Error> {
        let (bytes, mut all) = (decoder.bytes()?, [0; 16]);
        let zeros = all.len().checked_sub(bytes.len());
        let zeros = zeros.ok_or_else(|| decode::Error::message("an amount of over 16 bytes"))?;
        all[zeros..].copy_from_slice(bytes);
        Ok(Self(u128::from_be_bytes(all)))
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;

    use proptest::prelude::*;
    use types::codec::{decode, encode};

    use super::Quantity;

    #[test]
    fn an_amount_is_shown_without_trailing_zeros() {
        let cent = 10_u128.pow(16);
        let cases = [(0, "0"), (19_900 * cent, "199"), (1_050 * cent, "10.5"), (5 * cent, "0.05")];
        for (units, shown) in cases {
            assert_eq!(Quantity::from_units(units).to_string(), shown);
        }
    }

    proptest! {
        #[test]
        fn an_amount_is_stored_exactly(units: u128, shift in 0..128_u32) {
            let amount = Quantity::from_units(units >> shift);
            prop_assert_eq!(decode::<Quantity>(&encode(&amount), "amount").unwrap(), amount);
        }
    }
}
