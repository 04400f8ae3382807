//! The guide to the folder works as it is printed.

use std::process::Stdio;

use tempfile::TempDir;

use super::{shell, succeeded};
use crate::support::Process;
use crate::support::node::NO_BALLAST;
use crate::support::ports::base_port;

const PAGE: &str = include_str!("../../../docs/guides/operate/folder.md");

#[test]
fn the_commands_of_the_guide_print_what_it_shows() {
    let home = TempDir::new().unwrap();
    let run = |script: &str| succeeded(&shell(home.path(), script).output().unwrap());
    let blocks = PAGE.split("```").skip(1).step_by(2).filter_map(|block| block.split_once('\n'));
    let mut blocks = blocks.filter(|(language, _)| *language != "text").map(|(_, text)| text);

    let init = blocks.next().unwrap().trim();
    run(&format!("{init} --base-port {}; echo '{NO_BALLAST}' >> gate/node.yaml", base_port()));
    let mut serve = shell(home.path(), &format!("exec {}", blocks.next().unwrap()));
    let _node = Process::start(serve.stdout(Stdio::null()).stderr(Stdio::null()));
    run(blocks.next().unwrap());

    let mut compared = 0;
    for block in blocks {
        let as_admin = |script: &str| run(&format!("cd gate; . secrets/admin.env\n{script}"));
        if !block.starts_with("$ ") {
            as_admin(block);
            continue;
        }
        let (commands, shown): (Vec<_>, Vec<_>) =
            block.split_inclusive('\n').partition(|line| line.starts_with("$ "));
        assert_eq!(as_admin(&commands.concat().replace("$ ", "")), shown.concat());
        compared += 1;
    }
    assert_eq!(compared, 4);
}
