//! Sessions of principals of the identity provider.

use types::limits::SESSIONS_MAX;

use super::*;

fn row(reply: Reply) -> AgentRow {
    let Reply::Agent(row) = reply else { panic!("{reply:?}") };
    *row
}

fn approve_with(scene: &mut Scene, session: KeyId) -> String {
    let intent = scene.held();
    said(&scene.node.send(Some(session), scene.approval(intent, None)))
}

#[test]
fn a_session_ends_by_time_sign_out_role_or_number() {
    type End = fn(&mut Scene, KeyId);
    let cases: [(End, &str); 6] = [
        (|scene, _| _ = scene.sign_in("sam", Role::Reviewer, &[]), "approved"),
        (|scene, _| scene.node.wait_ms(HOUR_MS), "refused: InvalidKey"),
        (
            |scene, session| _ = scene.node.send(Some(session), Command::SignOut),
            "refused: InvalidKey",
        ),
        (|scene, _| _ = scene.sign_in("sam", Role::Admin, &[]), "refused: InvalidKey"),
        (
            |scene, _| {
                (1..SESSIONS_MAX).for_each(|_| _ = scene.sign_in("sam", Role::Reviewer, &[]));
            },
            "approved",
        ),
        (
            |scene, _| {
                (0..SESSIONS_MAX).for_each(|_| _ = scene.sign_in("sam", Role::Reviewer, &[]));
            },
            "refused: InvalidKey",
        ),
    ];
    for (row, (end, expected)) in cases.into_iter().enumerate() {
        let mut scene = Scene::new("1");
        let (session, _) = scene.sign_in("sam", Role::Reviewer, &[]);
        end(&mut scene, session);
        assert_eq!(approve_with(&mut scene, session), expected, "{row}");
    }
}

#[test]
fn a_person_is_one_principal_with_the_groups_of_the_last_sign_in() {
    let mut scene = Scene::new("{group: a, count: 2}");
    scene.group("a", &[], &["sec"]);
    let (first, one) = scene.sign_in("sam", Role::Reviewer, &["all", "sec"]);
    let (second, other) = scene.sign_in("sam", Role::Reviewer, &["sec"]);
    assert_eq!(row(one).id, row(other).id);
    let api_key = scene.node.register("laptop", Role::Reviewer, Some("sam@x.example"));
    let intent = scene.held();
    for key in [first, second, api_key] {
        assert_eq!(word(&scene.node.send(Some(key), scene.approval(intent, None))), "vote 1 of 2");
    }
    scene.sign_in("sam", Role::Reviewer, &["all"]);
    assert_eq!(approve_with(&mut scene, first), "refused: NotNeeded");
    assert_eq!(
        ledger::decide::void_votes(&scene.node.state, NS, &scene.node.head(intent), scene.node.now)
            .unwrap()
            .len(),
        1
    );
}

#[test]
fn the_gate_has_the_last_word_and_a_session_is_no_way_to_a_key() {
    let mut scene = Scene::new("1");
    let (session, _) = scene.sign_in("sam", Role::Reviewer, &[]);
    let rotate = RotateKey {
        agent: id(session),
        key: KeyId(9_999),
        key_hash: Digest([9; 32]),
        overlap_ms: 0,
    };
    assert_eq!(
        said(&scene.node.send(Some(session), Command::RotateKey(rotate))),
        "refused: HasNoKey"
    );
    assert_eq!(scene.send(0, Command::SignOut), "refused: NoSession");
    scene.node.set_status(session, AgentStatus::Suspended);
    assert_eq!(word(&scene.sign_in("sam", Role::Reviewer, &[]).1), "refused: Inactive");
    let many = vec!["g".repeat(256); 200];
    let many: Vec<&str> = many.iter().map(String::as_str).collect();
    assert_eq!(said(&scene.sign_in("pat", Role::Reviewer, &many).1), "refused: Invalid");
}

#[test]
fn an_older_token_brings_back_no_role_or_group() {
    for (role, groups, expected) in [
        (Role::Admin, &["all"][..], "refused: Superseded"),
        (Role::Reviewer, &["all", "sec"], "refused: Superseded"),
        (Role::Reviewer, &["all"], "Agent"),
    ] {
        let mut scene = Scene::new("1");
        let older = scene.session("sam", role, groups);
        scene.sign_in("sam", Role::Reviewer, &["all"]);
        let said = said(&scene.node.send(None, Command::SignIn(older.into())));
        assert!(said.starts_with(expected), "{said}");
    }
}

#[test]
fn a_token_without_the_address_does_not_part_a_person_from_their_agent() {
    for owner in [None, Some("sales".to_owned())] {
        let mut scene = Scene::new("1");
        scene.agent = scene.node.register("owned", Role::Agent, Some("sam@x.example"));
        scene.sign_in("sam", Role::Reviewer, &[]);
        let mut without = SignIn { owner, ..scene.session("sam", Role::Reviewer, &[]) };
        without.identity.has_address = false;
        let session = without.key;
        scene.node.send(None, Command::SignIn(without.into()));
        assert_eq!(approve_with(&mut scene, session), "refused: SelfApproval");
    }
}
