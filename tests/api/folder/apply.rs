//! `qgate apply` against a real node.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::mpsc;
use std::{fs, thread};

use rustix::process::Signal;
use serde_json::{Value, json};

use super::{OF_GROUP, Site, assert_mentions};
use crate::support::{DEADLINE, Process, log_file};

const WORKER: &str = "kind: worker\n";
const LOOKUP: &str = "lookups:\n  order: {destination: shop, id: payload.order}
gates: [{name: refunds, resource: refund, policies: [block_when: lookup.order == null]}]";

const CREATED: &str = "\
created group legal
created destination notes.*
created destination shop
created channel chat
created sink siem
created policy notes
created policy refunds
";

/// A site whose folder has one of everything that is not applied yet, and the server that its
/// documents name.
fn with_everything() -> (Site, TcpListener) {
    let (site, server) = (Site::running(), TcpListener::bind("127.0.0.1:0").unwrap());
    let url = format!("url: http://{}/", server.local_addr().unwrap());
    site.add_reviewers();
    site.write("groups/legal.yaml", "members: [bob, alice]\nclaims_max_age: 7d\n");
    site.write("destinations/notes.*.yaml", WORKER);
    site.write("destinations/eu/shop.yml", format!("kind: http\nread_only: true\n{url}"));
    site.write(
        "channels/chat.yaml",
        format!("kind: slack\nevents: [held]\ngroups: [legal]\n{url}"),
    );
    site.write("sinks/siem.yaml", format!("kind: otlp\n{url}"));
    site.write("policies/notes.yaml", OF_GROUP);
    site.write("policies/refunds.yaml", LOOKUP);
    (site, server)
}

#[test]
fn changes_are_shown_then_made_in_order_and_only_once() {
    let (site, _server) = with_everything();
    let size = site.audit_size();
    let shown = site.run("qgate apply . --dry-run");
    assert_mentions(
        &shown,
        &["+++ folder/sinks/siem.yaml", &CREATED.replace("created", "would create")],
    );
    assert_eq!(site.audit_size(), size);
    assert_eq!(site.run("qgate apply ."), format!("{CREATED}Made 7 change(s).\n"));

    let size = site.audit_size();
    assert_eq!(site.run("qgate apply . --prune 2>&1"), "Nothing to change.\n");
    assert_eq!(site.audit_size(), size);

    site.write("destinations/notes.*.yaml", "kind: worker\nenvironment: prod\n");
    assert_mentions(&site.run("qgate apply . --dry-run"), &[" kind: worker\n+environment: prod\n"]);
    let changed = json!([{ "kind": "destination", "name": "notes.*", "action": "update" }]);
    assert_eq!(site.json("qgate apply .")["changed"], changed);
}

#[test]
fn all_problems_are_reported_at_once_and_nothing_changes() {
    let (site, _server) = with_everything();
    site.write("groups/legal.yaml", "members:\n  - bob\n  - alise\n");
    site.write("groups/a b.yaml", "members: []");
    site.write("groups/empty.yaml", "");
    site.write("destinations/broken.yaml", "kind: worker\nenviroment: x\n");
    site.write("destinations/crm.yam", WORKER);
    site.write("destinations/eu/notes.*.yaml", WORKER);
    site.write("channels/ops.yaml", "kind: slack\nevents: [held]\nurl: ${secret:hook}\n");
    site.write(
        "channels/hr.yaml",
        "kind: slack\nevents: [held]\nurl: http://localhost/\ngroups: [hr]",
    );
    site.write("sinks/disk.yaml", "kind: file");
    site.write("sink/other.yaml", "kind: file");
    site.write("policies/eu/hr.yml", OF_GROUP.replace("legal", "hr").replace("notes", "hr"));
    site.write("policies/lists.ymal", "lists: {a: [b]}");
    site.run("rm destinations/eu/shop.yml");
    let expected = [
        "./channels/hr.yaml:4:9: there is no group `hr`",
        "./channels/ops.yaml:3:6: the secret `hook` is not declared",
        "./destinations/broken.yaml:2:1: ",
        "./destinations/crm.yam:1:1: the file of a destination must end in `.yaml`",
        "also defines the destination `notes.*`",
        "./groups/a b.yaml:1:1: a group's name",
        "./groups/empty.yaml:1:1: expected a mapping",
        "./groups/legal.yaml:3:5: found nobody named `alise`; add them with `qgate person add` \
         first (did you mean `alice`?)",
        "./policies/eu/hr.yml:6:1: no group is named `hr`",
        "./policies/lists.ymal:1:1: ",
        "./policies/refunds.yaml:2:1: look-up `order` reads the destination `shop`",
        "(did you mean `sinks/`?)",
        "./sinks/disk.yaml:1:7: kind: no file is named",
        "13 problem(s) in .; nothing was changed",
    ];
    for options in ["", "--dry-run", "--prune"] {
        assert_mentions(&site.refused(&format!("qgate apply . {options}")), &expected);
    }
    let done = site.command("qgate apply . --json").output().unwrap();
    let [report, error] =
        [done.stdout, done.stderr].map(|text| serde_json::from_slice::<Value>(&text).unwrap());
    assert_eq!((report["problems"].as_array().unwrap().len(), &error["exit"]), (13, &json!(1)));
}

#[test]
fn a_rule_is_checked_against_the_members_that_its_group_will_have() {
    let (site, _server) = with_everything();
    site.write("groups/legal.yaml", "members: [alice]");
    assert_mentions(&site.refused("qgate apply ."), &["notes.yaml:6:1: nobody can meet this rule"]);

    site.write("groups/legal.yaml", "members: [alice, carol]");
    let said = site.run("qgate apply . --allow-missing-members 2>&1");
    assert_mentions(&said, &["nobody named `carol`", "nobody can meet", "created policy notes"]);
    site.run("qgate agent register carol --role reviewer");
    assert_eq!(site.run("qgate apply . 2>&1"), "updated group legal\nMade 1 change(s).\n");

    let second = site.json("qgate agent register carol --role reviewer");
    let second = second["agentId"].as_str().unwrap();
    assert_mentions(&site.refused("qgate apply ."), &["several are named `carol`", second]);
    site.run(&format!("qgate agent revoke {second}"));
    assert_eq!(site.run("qgate apply . 2>&1"), "Nothing to change.\n");

    site.write("groups/legal.yaml", "members: [alice, bob, carol]");
    assert_mentions(&site.run("qgate person remove bob 2>&1"), &["any channel"]);
    assert_mentions(&site.run("qgate apply . 2>&1"), &["`bob` has no access any more"]);
}

#[test]
fn a_renamed_file_is_noticed() {
    let site = Site::running();
    site.write("destinations/crm.contacts.yaml", "kind: worker");
    site.run("qgate apply . && mv destinations/crm.contacts.yaml destinations/contacts.yaml");
    site.run("mv policies/gates.yaml policies/contacts.yaml");
    assert_mentions(&site.refused("qgate apply ."), &["if you have renamed"]);
    let said = site.run("qgate apply . --prune --dry-run 2>&1");
    assert_mentions(&said, &["the policies name `crm.contacts`, which would have no destination"]);
    site.run("mv destinations/contacts.yaml destinations/crm.contacts.yaml");
    assert!(!site.run("qgate apply . --prune 2>&1").contains("warning"));
}

#[test]
fn only_prune_deletes_and_never_for_a_wrong_folder() {
    let (site, _server) = with_everything();
    site.run("qgate apply . && mkdir -p ../empty ../hollow/policies ../hollow/groups");
    for wrong in ["../empty", "../hollow", "policies", "../nowhere", "node.yaml"] {
        assert_mentions(&site.refused(&format!("qgate apply {wrong} --prune")), &["`policies`"]);
    }

    site.run("rm -r groups/legal.yaml channels destinations/eu");
    assert_mentions(&site.run("qgate apply ."), &["kept group legal", "Nothing to change"]);
    let expected = ["the gate's channels/chat.yaml:3", "named `legal`", "destination `shop`"];
    assert_mentions(&site.refused("qgate apply . --prune"), &expected);

    site.run("rm policies/notes.yaml");
    let said = site.refused("qgate apply .");
    site.run(said.split('`').nth(1).unwrap());
    assert_mentions(&site.run("qgate apply ."), &["Nothing to change"]);

    site.run("rm -r policies/notes.yaml policies/refunds.yaml sinks && mkdir channels");
    let expected = "\
deleted policy notes
deleted policy refunds
deleted channel chat
deleted destination shop
deleted group legal
kept sink siem, which is not in the folder; without the subfolder sinks, none is deleted
Made 5 change(s).
";
    assert_eq!(site.run("qgate apply . --prune"), expected);
}

#[test]
fn files_are_read_however_they_were_saved_or_mounted() {
    let (site, _server) = with_everything();
    site.run("qgate apply .");
    for path in ["groups/legal.yaml", "sinks/siem.yaml", "channels/mail.yaml"] {
        let text = format!("\u{feff}{}", fs::read_to_string(site.folder.join(path)).unwrap());
        let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for saved in [text.into_bytes(), wide] {
            site.write(path, saved);
            assert_eq!(site.run("qgate apply . --prune 2>&1"), "Nothing to change.\n", "{path}");
        }
    }
    site.write("destinations/later.yaml", "---\r\n# kind: worker\r\n");
    let said = site.run(
        "cd sinks && touch siem.yaml~ .siem.yaml.swp .DS_Store README.md siem.yaml.orig
        mkdir ..2027 && mv siem.yaml ..2027 && ln -s ..2027 ..data && ln -s ..data/siem.yaml .
        cd .. && mkdir ..2027 && mv groups ..2027 && ln -s ..2027 ..data && ln -s ..data/groups .
        qgate apply . --prune 2>&1",
    );
    let warning = "./sinks/siem.yaml.orig:1:1: not read: it looks like a backup of siem.yaml";
    assert_eq!(said, format!("warning: {warning}\nNothing to change.\n"));

    site.write("sinks/siem.yaml", b"kind: otlp\n# caf\xe9\n");
    assert_mentions(&site.refused("qgate apply . --prune"), &["siem.yaml:2:6: invalid UTF-8"]);
}

#[test]
fn an_interrupted_run_says_what_it_did_and_the_next_one_finishes() {
    let (site, _server) = with_everything();
    let (port, stalled) = relay_until("PUT /v1/channels/", site.port);
    let mut command =
        site.command(&format!("exec qgate apply . --endpoint http://127.0.0.1:{port}"));
    let log = log_file(site.home.path(), "apply.log");
    let mut apply = Process::start(command.stdout(log.try_clone().unwrap()).stderr(log));
    let _connection = stalled.recv_timeout(DEADLINE).unwrap();
    assert_eq!(apply.stop(Signal::TERM).code(), Some(1));

    let (done, left) = CREATED.split_at(CREATED.find("created channel").unwrap());
    let said = fs::read_to_string(site.home.path().join("apply.log")).unwrap();
    assert_mentions(&said, &[done, "made 3 of 7 change(s)", "run the same command again"]);
    assert_eq!(site.run("qgate apply ."), format!("{left}Made 4 change(s).\n"));
}

/// Relays connections to a node, and hands over the one that sends this text instead.
fn relay_until(text: &'static str, node_port: u16) -> (u16, mpsc::Receiver<TcpStream>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (port, (sender, stalled)) = (listener.local_addr().unwrap().port(), mpsc::channel());
    let relay = move |mut caller: TcpStream| {
        let mut node = TcpStream::connect(("127.0.0.1", node_port)).unwrap();
        let (mut answers, mut back) = (node.try_clone().unwrap(), caller.try_clone().unwrap());
        thread::spawn(move || io::copy(&mut answers, &mut back));
        let mut buffer = [0; 4096];
        while let Ok(count @ 1..) = caller.read(&mut buffer) {
            if buffer[..count].starts_with(text.as_bytes()) {
                return sender.send(caller).unwrap();
            }
            node.write_all(&buffer[..count]).unwrap();
        }
    };
    thread::spawn(move || {
        for caller in listener.incoming().flatten() {
            let relay = relay.clone();
            thread::spawn(move || relay(caller));
        }
    });
    (port, stalled)
}
