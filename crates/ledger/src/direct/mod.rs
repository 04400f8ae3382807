//! A faster encoder and decoder for the few forms that every submit reads and writes.
//!
//! The derived implementations of `minicbor` define the formats, but they make several calls for
//! each field, which took more than a third of the time to apply a submit.
//! Invariant: [`Put`] writes the same bytes as they do. [`Take`] either returns the value that they
//! would return, or gives up, and then the caller uses them.

mod forms;
#[cfg(test)]
mod tests;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Decoder};

/// The major types of CBOR, as the high bits of an item's first byte.
const NUMBER: u8 = 0x00;
const BYTES: u8 = 0x40;
const TEXT: u8 = 0x60;
const ARRAY: u8 = 0x80;

const FALSE: u8 = 0xf4;
const TRUE: u8 = 0xf5;
const NULL: u8 = 0xf6;

/// Items of a list for which memory is reserved before they are read.
const RESERVED_ITEMS_MAX: usize = 16;

/// A value that can be encoded directly.
pub(crate) trait Put {
    /// Appends its encoding.
    fn put(&self, out: &mut Vec<u8>);

    /// Whether it is left out at the end of a structure.
    #[inline]
    fn is_absent(&self) -> bool {
        false
    }

    /// Appends a list of such values.
    #[inline]
    fn put_list(items: &[Self], out: &mut Vec<u8>)
    where
        Self: Sized,
    {
        put_head(out, ARRAY, items.len() as u64);
        for item in items {
            item.put(out);
        }
    }
}

/// A value that can be decoded directly, if it has its usual form.
pub(crate) trait Take: Sized {
    /// Reads it from the start of the input. After `None` the input is of no further use.
    fn take(input: &mut &[u8]) -> Option<Self>;

    /// Its value if it is left out at the end of a structure.
    #[inline]
    fn absent() -> Option<Self> {
        None
    }

    /// Reads a list of such values.
    #[inline]
    fn take_list(input: &mut &[u8]) -> Option<Vec<Self>> {
        let length = usize::try_from(take_head(input, ARRAY)?).ok()?;
        let mut items = Vec::with_capacity(length.min(RESERVED_ITEMS_MAX));
        for _ in 0..length {
            items.push(Self::take(input)?);
        }
        Some(items)
    }
}

/// The same as [`types::codec::encode`].
pub(crate) fn encode(value: &impl Put) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(512);
    value.put(&mut bytes);
    bytes
}

/// The same as [`types::codec::decode`].
pub(crate) fn decode<T: Take + for<'b> Decode<'b, ()>>(
    bytes: &[u8],
    what: &'static str,
) -> Result<T, types::codec::CodecError> {
    let mut input = bytes;
    match T::take(&mut input) {
        Some(value) if input.is_empty() => Ok(value),
        _ => types::codec::decode(bytes, what),
    }
}

/// Starts a structure or a list of this many items.
#[inline]
pub(crate) fn put_array(out: &mut Vec<u8>, length: u64) {
    put_head(out, ARRAY, length);
}

/// Appends a structure without the absent fields at its end.
macro_rules! put_fields {
    ($out:ident, [$($field:expr),+ $(,)?]) => {{
        let is_absent = [$($field.is_absent()),+];
        let mut left = is_absent.iter().rposition(|is_absent| !is_absent).map_or(0, |at| at + 1);
        $crate::direct::put_array($out, left as u64);
        $(if left > 0 {
            left -= 1;
            $field.put($out);
        })+
        debug_assert_eq!(left, 0);
    }};
}
pub(crate) use put_fields;

#[inline]
fn put_head(out: &mut Vec<u8>, major: u8, number: u64) {
    match u8::try_from(number) {
        Ok(small @ ..24) => out.push(major | small),
        Ok(byte) => out.extend_from_slice(&[major | 24, byte]),
        Err(_) => put_long_head(out, major, number),
    }
}

/// The same for a number above 255.
fn put_long_head(out: &mut Vec<u8>, major: u8, number: u64) {
    let (size, bytes) = match number {
        ..=0xffff => (25, 2),
        0x1_0000..=0xffff_ffff => (26, 4),
        _ => (27, 8),
    };
    // A copy of a fixed length needs no call, so all nine bytes are written and some are cut off.
    let mut head = [major | size; 9];
    let [_, digits @ ..] = &mut head;
    *digits = (number << (64 - 8 * bytes)).to_be_bytes();
    let end = out.len() + 1 + bytes;
    out.extend_from_slice(&head);
    out.truncate(end);
}

#[inline]
fn take_head(input: &mut &[u8], major: u8) -> Option<u64> {
    match *input.split_off_first()? ^ major {
        small @ ..24 => Some(small.into()),
        24 => take_exactly(input).map(|bytes| u8::from_be_bytes(bytes).into()),
        25 => take_exactly(input).map(|bytes| u16::from_be_bytes(bytes).into()),
        26 => take_exactly(input).map(|bytes| u32::from_be_bytes(bytes).into()),
        27 => take_exactly(input).map(u64::from_be_bytes),
        _ => None,
    }
}

#[inline]
fn take_exactly<const N: usize>(input: &mut &[u8]) -> Option<[u8; N]> {
    let (bytes, rest) = input.split_first_chunk()?;
    *input = rest;
    Some(*bytes)
}

#[inline]
fn take_string<'b>(input: &mut &'b [u8], major: u8) -> Option<&'b [u8]> {
    let length = usize::try_from(take_head(input, major)?).ok()?;
    let (bytes, rest) = input.split_at_checked(length)?;
    *input = rest;
    Some(bytes)
}

/// Reads a value with its derived implementation.
fn take_derived<T: for<'b> Decode<'b, ()>>(input: &mut &[u8]) -> Option<T> {
    let mut decoder = Decoder::new(input);
    let value = decoder.decode().ok()?;
    *input = input.get(decoder.position()..)?;
    Some(value)
}

impl Put for u64 {
    #[inline]
    fn put(&self, out: &mut Vec<u8>) {
        put_head(out, NUMBER, *self);
    }
}

impl Take for u64 {
    #[inline]
    fn take(input: &mut &[u8]) -> Option<Self> {
        take_head(input, NUMBER)
    }
}

impl Put for u32 {
    #[inline]
    fn put(&self, out: &mut Vec<u8>) {
        u64::from(*self).put(out);
    }
}

impl Take for u32 {
    #[inline]
    fn take(input: &mut &[u8]) -> Option<Self> {
        u64::take(input)?.try_into().ok()
    }
}

/// A list of bytes is a byte string, as with `minicbor::bytes`.
impl Put for u8 {
    #[inline]
    fn put(&self, out: &mut Vec<u8>) {
        u64::from(*self).put(out);
    }

    #[inline]
    fn put_list(items: &[Self], out: &mut Vec<u8>) {
        put_head(out, BYTES, items.len() as u64);
        out.extend_from_slice(items);
    }
}

impl Take for u8 {
    #[inline]
    fn take(input: &mut &[u8]) -> Option<Self> {
        u64::take(input)?.try_into().ok()
    }

    #[inline]
    fn take_list(input: &mut &[u8]) -> Option<Vec<Self>> {
        take_string(input, BYTES).map(<[u8]>::to_vec)
    }
}

impl<const N: usize> Put for [u8; N] {
    #[inline]
    fn put(&self, out: &mut Vec<u8>) {
        u8::put_list(self, out);
    }
}

impl<const N: usize> Take for [u8; N] {
    #[inline]
    fn take(input: &mut &[u8]) -> Option<Self> {
        take_string(input, BYTES)?.try_into().ok()
    }
}

impl Put for bool {
    #[inline]
    fn put(&self, out: &mut Vec<u8>) {
        out.push(if *self { TRUE } else { FALSE });
    }
}

impl Take for bool {
    #[inline]
    fn take(input: &mut &[u8]) -> Option<Self> {
        match *input.split_off_first()? {
            FALSE => Some(false),
            TRUE => Some(true),
            _ => None,
        }
    }
}

impl Put for String {
    #[inline]
    fn put(&self, out: &mut Vec<u8>) {
        put_head(out, TEXT, self.len() as u64);
        out.extend_from_slice(self.as_bytes());
    }
}

impl Take for String {
    fn take(input: &mut &[u8]) -> Option<Self> {
        str::from_utf8(take_string(input, TEXT)?).ok().map(Self::from)
    }
}

impl<T: Put> Put for Option<T> {
    #[inline]
    fn put(&self, out: &mut Vec<u8>) {
        match self {
            Some(value) => value.put(out),
            None => out.push(NULL),
        }
    }

    #[inline]
    fn is_absent(&self) -> bool {
        self.is_none()
    }
}

impl<T: Take> Take for Option<T> {
    #[inline]
    fn take(input: &mut &[u8]) -> Option<Self> {
        let [NULL, rest @ ..] = *input else { return T::take(input).map(Some) };
        *input = rest;
        Some(None)
    }

    #[inline]
    fn absent() -> Option<Self> {
        Some(None)
    }
}

impl<T: Put> Put for &[T] {
    #[inline]
    fn put(&self, out: &mut Vec<u8>) {
        T::put_list(self, out);
    }
}

impl<T: Put> Put for Vec<T> {
    #[inline]
    fn put(&self, out: &mut Vec<u8>) {
        T::put_list(self, out);
    }
}

impl<T: Take> Take for Vec<T> {
    #[inline]
    fn take(input: &mut &[u8]) -> Option<Self> {
        T::take_list(input)
    }
}

impl<T: Put> Put for Box<T> {
    #[inline]
    fn put(&self, out: &mut Vec<u8>) {
        (**self).put(out);
    }
}

impl<T: Take> Take for Box<T> {
    #[inline]
    fn take(input: &mut &[u8]) -> Option<Self> {
        T::take(input).map(Self::new)
    }
}

impl<A: Put, B: Put> Put for (A, B) {
    #[inline]
    fn put(&self, out: &mut Vec<u8>) {
        put_array(out, 2);
        self.0.put(out);
        self.1.put(out);
    }
}
