//! Fuzzing command lines, through the variable `shell` and the count of records.
//!
//! Invariants: nothing panics, and no later text hides the command of the first line.

use std::sync::Arc;

use payloads::{Inputs, Payload, Subject};
use policy_compiler::{Engine, SourceFile, compile};
use serde_json::json;
use types::{NamespaceId, Outcome};

use crate::support::{Target, shape};
use crate::{judged, proposal_of};

const POLICY: &str = "gates: [{name: g, resource: '*', policies: [
    require_approval_when: \"shell.exists(c, c.program == 'first')\"]}]";

#[rustfmt::skip]
const WORDS: [&[u8]; 24] = [
    b"$(", b"${", b"$((", b"<(", b"))", b"`", b"\\\n", b"$'", b"<<E\n", b"\nE\n", b"<<<", b"2>&",
    b" | ", b" && ", b";;", b"[[ ", b" ]]", b"{ ", b"; }", b"=(", b"eval ", b"sh -c ", b"sudo -",
    b"\xc3\xa9",
];

const SEEDS: [&str; 4] = [
    "for f in $(ls *.{a,b}); do if [[ $f =~ ^(a|b) ]]; then rm -rf \"${f%.a}\" 2>&1; fi; done",
    "git commit -m \"$(cat <<'E'\nit's (done)\nE\n)\" && ssh -p22 host 'sudo -u x env A=1 b' >c",
    "f() { case $1 in a|b) x=(1 `y`);; esac; }; ((i++)); find . -exec sh -c 'a {}' \\; | xargs",
    "docker compose -f x exec -T db bash -s <<-E |& tee -a log\n\techo $((1 << 2)) $'\\n'\n\tE",
];

#[test]
fn command_lines_are_refused_or_listed() {
    let set = compile(&[SourceFile { name: "p.yaml".into(), bytes: POLICY.into() }]).unwrap().set;
    let engine = Engine::new(Arc::new(set), 1);
    let seeds = SEEDS.map(|seed| seed.as_bytes().to_vec()).into();
    let target = Target { name: "shell", iterations: 400, words: &WORDS, seeds, structure: None };
    target.run(|bytes| {
        let line = format!("first\n{}", String::from_utf8_lossy(bytes));
        let payload = &Payload::Json(json!({ "command": line }));
        let (namespace, proposal) = (NamespaceId::DEFAULT, &proposal_of(&json!({}), payload));
        let (metadata, has_rows, inputs) = (None, false, Inputs::default());
        let subject = Subject { namespace, proposal, payload, metadata, has_rows, inputs };
        let judgement = judged(&engine.facts(&subject), engine.set());
        assert_eq!(judgement.outcome, Outcome::Hold);
        shape(&judgement.reasons[0].message)
    });
}
