//! Printed commands have exactly the original arguments when they are pasted into a real shell.

use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Output};

use qgate_terminal::output::harmless;
use qgate_terminal::shell;
use tempfile::TempDir;

use super::{json, stdout};
use crate::support::ports::base_port;
use crate::support::{Dev, qgate, until};

/// Interactive shells also expand `!`.
const SHELLS: [&[&str]; 6] = [
    &["bash", "-u"],
    &["bash", "--norc", "-i"],
    &["zsh", "-f", "-u"],
    &["zsh", "-f", "-i"],
    &["dash", "-u"],
    &["dash", "-i"],
];

const TEXT: &str = "-Ann's\u{a0}\"100%\" \u{1b}[2J!!\n$HOME\n";

fn directory_name() -> OsString {
    OsString::from_vec([b"-\xff", TEXT.as_bytes()].concat())
}

/// Types a line into a shell that has `qgate` on its path.
fn paste(shell: &[&str], home: &Path, line: &str) -> Output {
    assert_eq!(harmless(line), line);
    let programs = Path::new(env!("CARGO_BIN_EXE_qgate")).parent().unwrap();
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    let typed = home.join("typed");
    fs::write(&typed, format!("{line}\n")).unwrap();
    // In a session of its own, an interactive shell cannot take the developer's terminal.
    let mut command = Command::new("setsid");
    command.arg("--wait").args(shell).current_dir(home).stdin(File::open(typed).unwrap());
    command.env_clear().env("PATH", path).env("HOME", home).env("LC_ALL", "C.UTF-8");
    command.output().unwrap()
}

/// The rest of the first line that has `before`, up to `after`.
#[track_caller]
fn printed(text: &[u8], before: &str, after: &str) -> String {
    let text = str::from_utf8(text).unwrap();
    let (_, rest) = text.lines().find_map(|line| line.split_once(before)).expect(text);
    rest.rsplit_once(after).expect(text).0.to_owned()
}

#[test]
fn shells_read_every_word_back_unchanged() {
    #[rustfmt::skip]
    let texts = [
        "", "plain", "Zoë", "=ls", "~", "*", "{a,b}", "#", "a b", "-n", "--", "it's", "!!", "a\\",
        "\n", "\n\n", "a\n", "a\r\n\n", "\na", "a\nb", "-\n-", "\t%s\\n\\c\\", "\u{1}1\u{7f}",
        "a\u{a0}b", "\u{3164}", "\u{202e}é\u{2028}", "\t`id` $(id) ) \" ' #", TEXT, "after!that",
    ];
    let single_bytes = (1..=u8::MAX).map(|byte| vec![byte]);
    let mut words: Vec<Vec<u8>> = texts.map(Vec::from).into_iter().chain(single_bytes).collect();
    words.extend([(1..=u8::MAX).collect(), b"caf\xe9 \xe2\x82".into(), "last!word".into()]);
    let pasted: Vec<_> = words.iter().map(|word| shell::word(OsStr::from_bytes(word))).collect();
    let line = format!("IFS=a; env printf '%s\\0' {} >read", pasted.join(" "));
    for shell in SHELLS {
        let home = TempDir::new().unwrap();
        let done = paste(shell, home.path(), &line);
        assert!(done.status.success(), "{shell:?}: {done:?}");
        let read = fs::read(home.path().join("read")).unwrap();
        let read: Vec<_> = read.split(|byte| *byte == 0).collect();
        for ((read, word), pasted) in read.iter().zip(&words).zip(&pasted) {
            assert_eq!(read, word, "{shell:?}: {pasted}");
        }
        assert_eq!(read.len(), words.len() + 1, "{shell:?}");
    }
}

#[test]
fn advice_about_a_directory_finds_it() {
    let home = TempDir::new().unwrap();
    let (home, name) = (home.path(), directory_name());
    let run = |words: &[&str], directory: &Path| {
        qgate().current_dir(home).args(words).arg(directory).output().unwrap()
    };
    let (folder, policies) = (Path::new(&name), Path::new(".").join(&name).join("more"));
    let created = stdout(run(&["init", "--"], folder));
    let serve = printed(created.as_bytes(), "  qgate serve", "");
    let cd = printed(created.as_bytes(), "  cd", "");
    let test = printed(&run(&["policy", "init", "--pack", "email"], &policies).stderr, "`", "`");
    let lines = [format!("qgate serve {serve} --check"), format!("cd {cd} && ls node.yaml"), test];
    for shell in SHELLS {
        for line in &lines {
            stdout(paste(shell, home, line));
        }
    }

    fs::write(home.join(&policies).join("broken.yaml"), "gates: 1").unwrap();
    let lint = printed(&run(&["policy", "apply"], &policies).stderr, "then run `", "`");
    fs::remove_file(home.join(&policies).join("broken.yaml")).unwrap();
    stdout(paste(SHELLS[0], home, &lint));

    let contexts = home.join(&name).join("qgate/contexts.json");
    fs::create_dir(contexts.parent().unwrap()).unwrap();
    fs::write(&contexts, "{}").unwrap();
    fs::set_permissions(&contexts, fs::Permissions::from_mode(0o644)).unwrap();
    let mut list = qgate();
    list.env("XDG_CONFIG_HOME", home.join(&name)).args(["context", "list"]);
    stdout(paste(SHELLS[0], home, &printed(&list.output().unwrap().stderr, "with: ", "")));
    stdout(list.output().unwrap());
}

#[test]
fn undo_command_selects_the_run_that_was_planned() {
    let home = TempDir::new().unwrap();
    let (data, policies) = (home.path().join("Ann's data"), home.path().join("policies"));
    for directory in [&data, &policies] {
        fs::create_dir(directory).unwrap();
    }
    let policy = "gates: [{name: all, resource: notes, policies: [require_approval: always]}]";
    fs::write(policies.join("gates.yaml"), policy).unwrap();
    let dev = Dev::start(&data, &policies, base_port());
    let run = format!("--run={TEXT}");
    let submit = ["intent", "submit", "--json", "--resource", "notes", "--payload", "{}", &run];
    let submitted = json(dev.qgate("/agent_key", &submit));
    let planned = stdout(dev.qgate("/admin_key", &["undo", "--dry-run", &run]));
    let undo = printed(planned.as_bytes(), "to start it: ", "");

    let banner = until("the banner", || {
        fs::read_to_string(data.join("dev.out")).ok().filter(|text| text.contains("Approve it"))
    });
    let env = printed(banner.as_bytes(), "  . ", "");
    stdout(paste(
        &["dash"],
        home.path(),
        &format!(". {env}; QGATE_API_KEY=$QGATE_ADMIN_KEY {undo}"),
    ));
    let show = ["intent", "show", "--json", submitted["intentId"].as_str().unwrap()];
    assert_eq!(json(dev.qgate("/admin_key", &show))["phase"], "cancelled");
}
