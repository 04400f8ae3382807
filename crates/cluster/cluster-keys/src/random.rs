//! Random bytes for keys, nonces, salts and ids.

use std::cell::RefCell;

/// Random bytes per call to the operating system; a submit needs some seventy.
const DRAWN_BYTES: usize = 1_024;

/// A buffer of unused random bytes. Used ones are overwritten with zeros.
struct Drawn {
    bytes: [u8; DRAWN_BYTES],
    given: usize,
}

thread_local! {
    static DRAWN: RefCell<Drawn> =
        const { RefCell::new(Drawn { bytes: [0; DRAWN_BYTES], given: DRAWN_BYTES }) };
}

/// Random bytes from the operating system, buffered.
///
/// # Panics
/// If the operating system's random source fails: there is no safe substitute.
#[must_use]
pub fn random<const N: usize>() -> [u8; N] {
    const { assert!(N <= DRAWN_BYTES) };
    DRAWN.with_borrow_mut(|drawn| {
        if drawn.given + N > DRAWN_BYTES {
            getrandom::fill(&mut drawn.bytes).expect("the operating system's random source works");
            drawn.given = 0;
        }
        let from = &mut drawn.bytes[drawn.given..drawn.given + N];
        let mut bytes = [0; N];
        bytes.copy_from_slice(from);
        from.fill(0);
        drawn.given += N;
        bytes
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn random_bytes_are_given_out_once() {
        let drawn: BTreeSet<[u8; 16]> = (0..1_000).map(|_| random()).collect();
        assert_eq!(drawn.len(), 1_000);
        assert!(drawn.iter().all(|bytes| *bytes != [0; 16]));
    }
}
