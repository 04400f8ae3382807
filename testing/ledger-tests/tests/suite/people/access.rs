//! How access ends: suspensions, refused sign-ins, logouts, and claims that are too old.

use types::AgentStatus::{Active, Revoked, Suspended};
use types::Feature;
use types::limits::{REFUSED_SIGN_INS_MAX, REFUSED_SIGN_INS_WINDOW_MS};

use super::*;
use crate::support::leaves;

/// Sam has signed in, and is in the group `a` by a claim that counts for a minute.
fn with_sam() -> (Scene, KeyId) {
    let mut scene = Scene::new("{group: a}");
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::Review.level()));
    let (name, claims) = ("a".into(), vec!["sec".into()]);
    let row = GroupRow { name, members: vec![], claims, claims_max_age_seconds: Some(60) };
    scene.node.send(Some(ADMIN), Command::ChangeGroup(ChangeGroup::Set(row).into()));
    let (session, _) = scene.sign_in("sam", Role::Reviewer, &["sec"]);
    (scene, session)
}

fn change(scene: &mut Scene, by: Option<KeyId>, change: ChangeAccess) -> String {
    said(&scene.node.send(by, Command::ChangeAccess(change.into())))
}

fn refuse(scene: &mut Scene, subject: &str, cause: RefusalCause) {
    let SignIn { identity, name, .. } = scene.session(subject, Role::Reviewer, &[]);
    let refusal = RefusedSignIn { identity, name, cause, salt: Salt([5; 32]), key_holders: None };
    change(scene, None, ChangeAccess::Refused(refusal));
}

fn log_out(scene: &mut Scene, agent: AgentId, provider_session: Option<Digest>) {
    let (token, expires_at) = (Digest([7; 32]), scene.node.now.plus_ms(HOUR_MS));
    change(
        scene,
        None,
        ChangeAccess::LoggedOut(Logout { agent, provider_session, token, expires_at }),
    );
}

fn approves(scene: &mut Scene, session: KeyId) -> String {
    let intent = scene.held();
    said(&scene.node.send(Some(session), scene.approval(intent, None)))
}

fn refusals(scene: &Scene) -> Vec<query::LeafEntry> {
    let all = leaves(&scene.node.state, &[NS], None, 1_000).entries.into_iter();
    all.filter(|entry| entry.leaf.body.kind() == "sign_in_refused").collect()
}

fn redaction(entries: Vec<u64>) -> ChangeAccess {
    ChangeAccess::Redact(entries, SaltedReason { text: "asked for".into(), salt: Salt([6; 32]) })
}

#[test]
fn a_person_without_a_role_is_suspended_even_when_refusals_are_over_the_limit() {
    let (mut scene, session) = with_sam();
    (0..100).for_each(|at| refuse(&mut scene, &format!("stranger {at}"), RefusalCause::NoRole));
    refuse(&mut scene, "sam", RefusalCause::UnusableClaims);
    assert_eq!(approves(&mut scene, session), "approved");
    let older = scene.session("sam", Role::Reviewer, &["sec"]);
    refuse(&mut scene, "sam", RefusalCause::NoRole);
    assert_eq!(said(&scene.node.send(None, Command::SignIn(older.into()))), "refused: Inactive");
    let (again, _) = scene.sign_in("sam", Role::Reviewer, &["sec"]);
    assert_eq!(approves(&mut scene, again), "approved");
    assert_eq!(approves(&mut scene, session), "refused: InvalidKey");
}

#[test]
fn a_standing_approval_pauses_with_old_claims_and_ends_with_the_role() {
    let (mut scene, session) = with_sam();
    let like = scene.held();
    let (_, create) = scene.new_standing(like, 20, None);
    assert_eq!(said(&scene.node.send(Some(session), create)), "done");
    scene.node.wait_ms(60_000);
    assert_eq!(approves(&mut scene, session), "refused: NotNeeded");
    scene.sign_in("sam", Role::Reviewer, &["sec"]);
    assert_eq!(word(&scene.submit(&records(2))), "allowed");
    refuse(&mut scene, "sam", RefusalCause::NoRole);
    scene.sign_in("sam", Role::Reviewer, &["sec"]);
    assert_eq!(word(&scene.submit(&records(2))), "held");
}

#[test]
fn refusals_are_limited_and_their_names_can_be_erased() {
    let (mut scene, _) = with_sam();
    (0..5).for_each(|_| refuse(&mut scene, "nick", RefusalCause::NoRole));
    assert_eq!(refusals(&scene).len(), 1);
    (0..100).for_each(|at| refuse(&mut scene, &format!("stranger {at}"), RefusalCause::NoRole));
    assert_eq!(refusals(&scene).len(), REFUSED_SIGN_INS_MAX);
    scene.node.pass(REFUSED_SIGN_INS_WINDOW_MS);
    refuse(&mut scene, "pat", RefusalCause::NoRole);
    assert_eq!(refusals(&scene).len(), REFUSED_SIGN_INS_MAX + 1);

    let has_name = |scene: &Scene| {
        scene.node.state.0.values().any(|row| row.windows(4).any(|bytes| bytes == b"nick"))
    };
    let (nick, reviewer) = (refusals(&scene)[0].leaf.sequence, scene.people[0]);
    assert_eq!(change(&mut scene, Some(reviewer), redaction(vec![nick])), "refused: Role");
    assert_eq!(change(&mut scene, Some(ADMIN), redaction(vec![nick, 0])), "refused: Invalid");
    assert!(has_name(&scene));
    assert_eq!(change(&mut scene, Some(ADMIN), redaction(vec![nick])), "Done");
    assert!(!has_name(&scene));
}

#[test]
#[rustfmt::skip]
fn reviewers_change_only_programs_and_never_undo_what_an_admin_did() {
    let (mut scene, session) = with_sam();
    let (bot, rita) = (scene.agent, scene.people[0]);
    let steps = [
        (rita,  bot,     Suspended, "Agent"),
        (rita,  bot,     Active,    "Agent"),
        (rita,  bot,     Suspended, "Agent"),
        (ADMIN, bot,     Suspended, "Agent"),
        (rita,  bot,     Suspended, "Agent"),
        (rita,  bot,     Active,    "refused: SuspendedByAdmin"),
        (rita,  session, Suspended, "refused: NotAProgram"),
        (rita,  session, Revoked,   "refused: NotAProgram"),
        (ADMIN, bot,     Active,    "Agent"),
        (ADMIN, session, Suspended, "Agent"),
        (ADMIN, session, Active,    "Agent"),
    ];
    for (step, (by, whom, status, expected)) in steps.into_iter().enumerate() {
        let command = Command::SetAgentStatus(SetAgentStatus { agent: id(whom), status });
        let said = said(&scene.node.send(Some(by), command));
        assert!(said.starts_with(expected), "step {step}: {said}");
    }
    assert_eq!(approves(&mut scene, session), "refused: InvalidKey");
}

#[test]
fn a_bearer_token_from_before_a_suspension_begins_no_session_after_it() {
    let (mut scene, session) = with_sam();
    scene.node.wait_ms(5_000);
    let suspended_at = scene.node.now.0 / 1_000;
    for status in [Suspended, Active] {
        let command = SetAgentStatus { agent: id(session), status };
        scene.node.send(Some(ADMIN), Command::SetAgentStatus(command));
        scene.node.wait_ms(5_000);
    }
    // The old token is also refused after a newer one was used.
    for (issued_at, begins) in [(suspended_at - 1, false), (suspended_at + 2, true), (0, false)] {
        let mut token = scene.session("sam", Role::Reviewer, &["sec"]);
        (token.is_bearer, token.identity.issued_at) = (Some(true), Some(issued_at));
        let reply = scene.node.send(None, Command::SignIn(token.into()));
        assert_eq!(matches!(reply, Reply::Agent(_)), begins, "{issued_at}: {reply:?}");
    }
}

#[test]
fn a_logout_ends_the_sessions_that_it_names_once() {
    let (mut scene, unnamed) = with_sam();
    let begin = |scene: &mut Scene, sid| {
        let provider_session = Some(Digest([sid; 32]));
        let command = SignIn { provider_session, ..scene.session("sam", Role::Reviewer, &["sec"]) };
        let key = command.key;
        scene.node.send(None, Command::SignIn(command.into()));
        key
    };
    let (named, other) = (begin(&mut scene, 1), begin(&mut scene, 2));
    log_out(&mut scene, id(unnamed), Some(Digest([1; 32])));
    let later = begin(&mut scene, 1);
    log_out(&mut scene, id(unnamed), Some(Digest([1; 32])));
    let works = [unnamed, named, other, later].map(|key| approves(&mut scene, key) == "approved");
    assert_eq!(works, [false, false, true, true]);
}

/// These additions of feature level 11, for the golden bytes.
pub(crate) fn golden_log() -> Node {
    let (mut scene, session) = with_sam();
    let moved = SignIn {
        owner: Some("new@x.example".into()),
        provider_session: Some(Digest([1; 32])),
        is_bearer: Some(true),
        ..scene.session("sam", Role::Reviewer, &["sec"])
    };
    scene.node.send(None, Command::SignIn(moved.into()));
    log_out(&mut scene, id(session), Some(Digest([1; 32])));
    refuse(&mut scene, "sam", RefusalCause::NoRole);
    let entries = vec![refusals(&scene)[0].leaf.sequence];
    change(&mut scene, Some(ADMIN), redaction(entries));
    scene.node
}

#[test]
fn api_keys_leave_with_their_person_except_that_of_the_last_admin() {
    for (cause, expected) in
        [(RefusalCause::UnusableClaims, Active), (RefusalCause::NoRole, Suspended)]
    {
        let (mut scene, _) = with_sam();
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(12));
        let laptop = AgentId(scene.node.register("laptop", Role::Reviewer, None).0);
        let admin = query::key(&scene.node.state, ADMIN).unwrap().unwrap().agent;
        let SignIn { identity, name, .. } = scene.session("sam", Role::Reviewer, &[]);
        let (salt, key_holders) = (Salt([5; 32]), Some(vec![laptop, admin]));
        let refusal = RefusedSignIn { identity, name, cause, salt, key_holders };
        change(&mut scene, None, ChangeAccess::Refused(refusal));
        let status = |id| query::agent(&scene.node.state, NS, id).unwrap().unwrap().status;
        assert_eq!([laptop, admin].map(status), [expected, Active]);
    }
}
