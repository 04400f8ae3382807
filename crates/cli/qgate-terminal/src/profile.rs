//! Keeps people from mistaking the speed of a development build for that of the product.

use crate::output::note;

/// Prints one line on stderr if this is a development build.
pub fn note_development_build() {
    if env!("QGATE_BUILD_PROFILE") == "debug" {
        note(
            "note: this is a development build; get an optimised one with `cargo build --release`",
        );
    }
}
