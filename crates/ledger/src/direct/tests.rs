//! Compares the direct forms with the derived ones, on random values and on damaged bytes.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Debug;

use minicbor::{Decode, Encode};
use policy::Finding;
use proptest::prelude::*;
use proptest::test_runner::TestRng;
use types::{Digest, TraceContext, codec};

use super::forms::forms;
use super::{Put, Take};
use crate::audit::LeafBody;
use crate::command::Command;

/// A type with random values.
trait Sample: Sized {
    fn sample(random: &mut TestRng) -> Self;
}

fn below(random: &mut TestRng, end: usize) -> usize {
    random.next_u32() as usize % end
}

fn agrees<T>(random: &mut TestRng)
where
    T: Sample + Put + Take + Encode<()> + for<'b> Decode<'b, ()> + PartialEq + Debug,
{
    let value = T::sample(random);
    let mut bytes = codec::encode(&value);
    assert_eq!(super::encode(&value), bytes, "{value:?}");
    assert_eq!(T::take(&mut bytes.as_slice()), Some(value));
    for _ in 0..8 {
        let (at, byte) = (below(random, bytes.len()), u8::sample(random));
        let before = core::mem::replace(&mut bytes[at], byte);
        for damaged in [&bytes[..], &bytes[..at]] {
            assert_eq!(super::decode::<T>(damaged, "value"), codec::decode(damaged, "value"));
        }
        bytes[at] = before;
    }
}

macro_rules! wrappers {
    ($($name:ty),+) => {$(
        impl Sample for $name {
            fn sample(random: &mut TestRng) -> Self {
                Self(Sample::sample(random))
            }
        }
    )+};
}

macro_rules! structures {
    ($($name:ty { $($field:ident $(as $form:ident)? $([$gap:ident])*),+ })+) => {
        $(impl Sample for $name {
            fn sample(random: &mut TestRng) -> Self {
                Self { $($field: Sample::sample(random)),+ }
            }
        })+

        fn all_agree(random: &mut TestRng) {
            $(agrees::<$name>(random);)+
        }
    };
}

macro_rules! derived {
    ($($name:ty),+) => {$(
        impl Sample for $name {
            fn sample(_: &mut TestRng) -> Self {
                any_value()
            }
        }
    )+};
}

forms!();

proptest! {
    #[test]
    fn direct_forms_agree_with_derived_ones(random in Just(()).prop_perturb(|(), random| random)) {
        all_agree(&mut random.clone());
    }
}

/// A value of a type that is left to its derived implementation: the first of these that fits.
fn any_value<T: for<'b> Decode<'b, ()>>() -> T {
    let (none, empty, digest) = (None::<u8>, [0_u8; 0], Digest([1; 32]));
    let (source, place) = ((2, empty), ("gates.yaml", 3));
    let candidates = [
        codec::encode(&0),
        codec::encode(&(0, empty)),
        codec::encode(&(0, [1])),
        codec::encode(&(0, ["name"])),
        codec::encode(&(1, none, 2)),
        codec::encode(&(1, true)),
        codec::encode(&("name", 1)),
        codec::encode(&(digest, true)),
        codec::encode(&(empty, [1])),
        codec::encode(&(1, 2, empty, true)),
        codec::encode(&(1, (0, true), true)),
        codec::encode(&(1, "name", 2, none, 3)),
        codec::encode(&(1, digest, digest, none, digest)),
        codec::encode(&(source, "rule", 1, place)),
        codec::encode(&(source, "rule", 1, "message", place, empty, 0)),
        codec::encode(&TraceContext { trace_id: [1; 16], span_id: [2; 8], is_sampled: true }),
    ];
    let found = candidates.iter().find_map(|bytes| minicbor::decode(bytes).ok());
    found.unwrap_or_else(|| panic!("no value of {}", core::any::type_name::<T>()))
}

/// Numbers of every encoded length.
impl Sample for u64 {
    fn sample(random: &mut TestRng) -> Self {
        let edge = [24, 1 << 8, 1 << 16, 1 << 32][below(random, 4)];
        [edge - 1, edge, random.next_u64() >> below(random, 64)][below(random, 3)]
    }
}

impl Sample for u32 {
    fn sample(random: &mut TestRng) -> Self {
        u64::sample(random).try_into().unwrap_or(Self::MAX)
    }
}

impl Sample for u8 {
    fn sample(random: &mut TestRng) -> Self {
        random.next_u32().to_be_bytes()[0]
    }
}

impl Sample for bool {
    fn sample(random: &mut TestRng) -> Self {
        below(random, 2) == 0
    }
}

impl<const N: usize> Sample for [u8; N] {
    fn sample(random: &mut TestRng) -> Self {
        core::array::from_fn(|_| u8::sample(random))
    }
}

impl Sample for String {
    fn sample(random: &mut TestRng) -> Self {
        "aé".repeat(below(random, 100))
    }
}

impl<T: Sample> Sample for Option<T> {
    fn sample(random: &mut TestRng) -> Self {
        bool::sample(random).then(|| T::sample(random))
    }
}

impl<T: Sample> Sample for Vec<T> {
    fn sample(random: &mut TestRng) -> Self {
        (0..below(random, 3)).map(|_| T::sample(random)).collect()
    }
}

impl<T: Sample> Sample for Box<T> {
    fn sample(random: &mut TestRng) -> Self {
        Self::new(T::sample(random))
    }
}

impl Sample for Command {
    fn sample(random: &mut TestRng) -> Self {
        Self::Submit(Sample::sample(random))
    }
}

impl Sample for Finding {
    fn sample(random: &mut TestRng) -> Self {
        match below(random, 3) {
            0 => Self::Silent,
            _ => Self::Keys(Sample::sample(random), Sample::sample(random)),
        }
    }
}

impl Sample for LeafBody {
    fn sample(random: &mut TestRng) -> Self {
        if below(random, 4) == 0 {
            return Self::Allowed;
        }
        Self::Submitted {
            phase: Sample::sample(random),
            destination: Sample::sample(random),
            policy: Sample::sample(random),
            payload: Sample::sample(random),
            proposal: Sample::sample(random),
            policy_version: Sample::sample(random),
            policy_digest: Sample::sample(random),
            rules_digest: Sample::sample(random),
            reasons: Sample::sample(random),
            approval_digest: Sample::sample(random),
            approvals_needed: Sample::sample(random),
            windows: Sample::sample(random),
            expires_at: Sample::sample(random),
            credential: Sample::sample(random),
        }
    }
}
