//! `scripts/c++`, which compiles RocksDB for this workspace: its compilation units contain the
//! complete library, and each is compiled once until its sources change.
#![cfg(all(test, target_os = "linux"))]
#![allow(clippy::unwrap_used)]

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// More than there are units, and not a multiple of them.
const FILES: usize = 21;

/// A library with the layout of `librocksdb-sys`, and a compiler that logs each object it creates.
struct Library {
    home: tempfile::TempDir,
}

impl Library {
    fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        let library = Self { home };
        fs::create_dir_all(library.path("crate/rocksdb/util")).unwrap();
        let mut list = String::from("util/build_version.cc\n");
        for number in 0..FILES {
            let source = format!(
                "#include \"lz4.h\"\nnamespace {{ int own{number} = {number}; }}\n\
                 int part{number}() {{ return own{number} * SCALE; }}\n"
            );
            fs::write(library.path(&format!("crate/rocksdb/part{number}.cc")), source).unwrap();
            list += &format!("part{number}.cc\n");
        }
        fs::write(library.path("crate/rocksdb_lib_sources.txt"), list).unwrap();
        let notes =
            "#!/bin/sh\ncase \"$*\" in *-o*) echo \"$@\" >>\"$NOTES\";; esac\nexec c++ \"$@\"\n";
        fs::write(library.path("noting"), notes).unwrap();
        library
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    /// Calls the script as the build script does, from its directory.
    fn compile(&self, arguments: &[&str]) {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../scripts/c++");
        let compiled = Command::new(script)
            .args(arguments)
            .current_dir(self.path("crate"))
            .env("XDG_CACHE_HOME", self.path("cache"))
            .env("CXX", format!("sh {}", self.path("noting").display()))
            .env("NOTES", self.path("notes"))
            .env_remove("OUT_DIR")
            .output()
            .unwrap();
        assert!(compiled.status.success(), "{}", String::from_utf8_lossy(&compiled.stderr));
    }

    /// Builds the library in a separate target directory and runs a program that calls all of it.
    /// Returns the program's output, and how many units were compiled for it.
    fn build(&self, target: &str, header: &str, flag: &str) -> (String, usize) {
        let out = self.path(target);
        fs::create_dir_all(&out).unwrap();
        fs::write(out.join("lz4.h"), header).unwrap();
        fs::write(self.path("notes"), "").unwrap();
        let object = |name: String| out.join(name).display().to_string();
        let headers = out.display().to_string();
        let mut objects: Vec<String> = Vec::new();
        for number in 0..FILES {
            objects.push(object(format!("part{number}.o")));
            let source = format!("rocksdb/part{number}.cc");
            self.compile(&["-I", &headers, flag, "-o", &objects[number], "-c", &source]);
        }
        let notes = fs::read_to_string(self.path("notes")).unwrap();
        let compiled = notes.lines().filter(|line| line.contains(".o.new")).count();

        let parts = |of: &dyn Fn(usize) -> String| (0..FILES).map(of).collect::<String>();
        let declared = parts(&|number| format!("int part{number}();\n"));
        let sum = parts(&|number| format!(" + part{number}()"));
        let main = format!("#include <cstdio>\n{declared}int main() {{ printf(\"%d\", 0{sum}); }}");
        fs::write(out.join("main.cc"), main).unwrap();
        let (source, program) = (object("main.cc".into()), object("main".into()));
        // From another directory, so it is compiled unchanged.
        let mut link = vec![source.as_str(), "-o", &program];
        link.extend(objects.iter().map(String::as_str));
        self.compile(&link);
        let said = Command::new(&program).output().unwrap();
        (String::from_utf8(said.stdout).unwrap(), compiled)
    }
}

#[test]
fn units_hold_the_whole_library_and_are_compiled_once() {
    let library = Library::new();
    let one = "#define SCALE 1\n";
    assert_eq!(library.build("first", one, "-O1"), ("210".into(), 8));
    assert_eq!(library.build("second", one, "-O1"), ("210".into(), 0), "another target directory");
    assert_eq!(library.build("second", one, "-O2"), ("210".into(), 8), "another flag");
    assert_eq!(library.build("third", "#define SCALE 2\n", "-O1"), ("420".into(), 8));
    assert_eq!(library.build("first", one, "-O1"), ("210".into(), 0), "the first are still there");
}
