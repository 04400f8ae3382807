//! Generates the messages and services of `proto/` with compilers that are crates themselves.

use std::path::Path;

/// What is generated for each module of the crate. Two of the files share a package.
const MODULES: [(&str, &str); 3] = [
    ("peer", "gate/v1/peer.proto"),
    ("gate", "gate/v1/gate.proto"),
    ("health", "grpc/health/v1/health.proto"),
];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let root = "../../../proto";
    // Also refuses a name that stands in two files of one package.
    protox::compile(MODULES.map(|(_, file)| file), [root])?;
    for (module, file) in MODULES {
        println!("cargo:rerun-if-changed={root}/{file}");
        let folder = Path::new(&std::env::var("OUT_DIR")?).join(module);
        std::fs::create_dir_all(&folder)?;
        tonic_prost_build::configure()
            // Commands, entries and chunks are not copied out of what was received.
            .bytes(".")
            .out_dir(folder)
            .compile_fds(protox::compile([file], [root])?)?;
    }
    Ok(())
}
