//! Tells the crate which kind of profile it is built in. Debug assertions do not show that, because
//! the development profile may switch them off.

fn main() {
    let profile = std::env::var("PROFILE").expect("cargo sets PROFILE");
    println!("cargo::rustc-env=QGATE_BUILD_PROFILE={profile}");
    println!("cargo::rerun-if-changed=build.rs");
}
