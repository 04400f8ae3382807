//! Seals, moves and recalls: what refuses them, and what they leave behind.

use ledger::decide::is_free_of_erased_text;
use ledger::forms::archive::ArchiveState;
use ledger::forms::audit::{CosignedRow, Term};
use ledger::forms::intents::Cancel;
use ledger::query::Direction;
use types::codec::encode;
use types::limits::PRUNING_MS;
use types::{ExecutionId, LogTime, Phase, hex};

use super::*;
use crate::support::replay;

#[test]
fn a_seal_needs_level_16_and_the_next_signed_and_aligned_leaves() {
    let mut scene = Scene::at_first_level(BLOCKING);
    let next = scene.fill_segment();
    let order = ExecutionId(7 << 40);
    let seal = |step, from, end| ArchiveCommand::Seal {
        step,
        segment: AuditSegment { from, end, ..next.clone() },
        order_slots: vec![archive::order_slot(order)],
    };
    assert_eq!(scene.send(&seal(0, 0, 256)), OUTDATED);
    scene.raise_level();
    for (step, from, end) in [(1, 0, 256), (0, 1, 256), (0, 0, 0), (0, 0, 255), (0, 0, 512)] {
        assert_eq!(scene.send(&seal(step, from, end)), OUTDATED, "{step}: {from}..{end}");
    }
    assert_eq!(scene.send(&seal(0, 0, 256)), Reply::Done);
    assert_eq!(scene.send(&seal(0, 0, 256)), OUTDATED);
    for (to, reply) in [(257, OUTDATED), (200, Reply::Done), (100, OUTDATED)] {
        assert_eq!(scene.send(&ArchiveCommand::Exported { to }), reply);
    }

    let state = &scene.node.state;
    let has = |leaf| archive::audit_segment(state, leaf).unwrap().is_some();
    assert_eq!([0, 255, 256].map(has), [true, true, false]);
    assert_eq!(archive::order_segments(state, order).unwrap(), [next]);
    assert!(archive::order_segments(state, ExecutionId(1)).unwrap().is_empty());
}

#[test]
fn a_move_is_refused_if_an_intent_has_changed_since_the_upload() {
    let mut scene = Scene::new(BLOCKING);
    let [redacted, other] = [scene.blocked(), scene.blocked()];
    scene.seal();
    let uploaded = scene.upload();
    let mut different = uploaded.clone();
    let ArchiveCommand::Move { digest, .. } = &mut different else { unreachable!() };
    digest.0[0] ^= 1;
    assert_eq!(scene.send_for_erasure(&different), (OUTDATED, false));
    scene.redact(redacted);
    assert_eq!(scene.send_for_erasure(&uploaded), (OUTDATED, true));
    assert!(scene.is_live(other));

    let again = scene.upload();
    assert_eq!(scene.send(&again), Reply::Done);
    assert_eq!(scene.send_for_erasure(&again), (OUTDATED, false));
    assert_eq!([redacted, other].map(|id| scene.is_live(id)), [true, false]);
}

#[test]
fn a_redaction_drops_the_old_key_from_the_state_and_the_log() {
    let mut scene = Scene::new(BLOCKING);
    let intent = scene.blocked();
    scene.seal();
    let seal_entry = scene.node.entries.len() - 1;
    scene.move_all();
    let (rewrite, recall) = (scene.upload(), scene.recall_of(intent));
    assert_eq!(scene.send_for_erasure(&recall), (Reply::Done, false));
    let can_stay = |Scene { node, .. }: &Scene| {
        [0, 1, 2].map(|at| is_free_of_erased_text(&node.state, &node.entries[seal_entry + at]))
    };
    assert_eq!(can_stay(&scene), [true; 3].map(Ok));
    assert_eq!(scene.send(&rewrite), OUTDATED, "its object has the recalled intent");

    scene.redact(intent);
    assert_eq!(scene.send_for_erasure(&recall), (Reply::Done, true));
    let old = archive::stale(&scene.node.state, 9).unwrap().remove(0).object.unwrap();
    let rewrite = scene.upload();
    assert_eq!(scene.send_for_erasure(&rewrite), (Reply::Done, true));
    assert_eq!(can_stay(&scene), [true, false, false].map(Ok));
    assert!(archive::stale(&scene.node.state, 9).unwrap().is_empty());

    let retired = |scene: &Scene| archive::retired(&scene.node.state, LogIndex(0), 9).unwrap();
    let index = LogIndex(scene.node.entries.len() as u64);
    assert_eq!(retired(&scene), [(index, scene.node.now, old.name)]);
    scene.send(&ArchiveCommand::Forget { retired: vec![index] });
    assert!(retired(&scene).is_empty());

    scene.seal();
    scene.move_all();
    assert_eq!(scene.send_for_erasure(&recall), (OUTDATED, true), "it has the erased payload");
    assert!(replay(&scene.node.entries, usize::MAX) == scene.node.state);
}

#[test]
fn a_recall_writes_no_rows_of_anything_else() {
    let mut scene = Scene::new(BLOCKING);
    let intent = scene.blocked();
    scene.seal();
    scene.move_all();
    for key in
        [ledger::forms::table::agent(NS, AgentId(1)), ledger::forms::table::intent(NS, IntentId(1))]
    {
        let mut recall = scene.recall_of(intent);
        let ArchiveCommand::Recall { bundles, .. } = &mut recall else { unreachable!() };
        bundles[0].rows.push((key.into(), vec![0_u8].into()));
        bundles[0].rows.sort();
        assert_eq!(scene.send(&recall), OUTDATED);
    }
}

#[test]
fn intents_that_share_rows_of_the_search_index_move_and_return_separately() {
    let mut scene = Scene::new(BLOCKING);
    let names = ["zebulon", "open", "zebulon", "open", "zebulon"];
    let submits = names.map(|name| scene.submission(&request(name)));
    let ids: Vec<_> = scene.node.commit(&submits).iter().map(accepted).collect();
    scene.seal();
    scene.move_all();
    let mut live = vec![ids[1], ids[3]];
    for (count, id) in (1_u64..).zip([ids[2], ids[4], ids[0]]) {
        scene.recall(id);
        live.push(id);
        live.sort();
        let search = query::LeafSearch {
            namespaces: &[NS],
            terms: &[Term::resource("crm")],
            intent: None,
            from: 0,
            to: u64::MAX,
            order: Direction::Ascending,
            limit: 9,
        };
        let found = query::search(&scene.node.state, search).unwrap().entries;
        assert_eq!(Vec::from_iter(found.iter().filter_map(|entry| entry.leaf.intent)), live);
        let counts = query::phase_counts(&scene.node.state, NS).unwrap();
        assert!(counts.contains(&(Phase::Blocked, count)));
    }
}

#[test]
fn late_commands_about_archived_rows_change_nothing() {
    let mut scene = Scene::new(BLOCKING);
    let submit = [scene.submission(&request("zebulon"))];
    scene.node.commit(&submit);
    scene.node.register("later", Role::Agent, None);
    scene.sign();
    let head = query::checkpoint(&scene.node.state).unwrap().unwrap();
    scene.seal();
    scene.move_all();
    assert_eq!(scene.node.commit(&submit), [OUTDATED]);
    let cosigned = Command::KeepCosigned(Box::new(CosignedRow::alone(head)));
    assert_eq!(scene.node.send(None, cosigned), Reply::Done);
}

#[test]
fn withdrawing_an_archived_intent_asks_for_a_recall_instead_of_another_role() {
    let mut scene = Scene::new(BLOCKING);
    let intent = scene.blocked();
    scene.seal();
    scene.move_all();
    let cancel = Cancel { intent, reason: None, guard: None, withdraws: Some(true) };
    let reply = scene.node.send(Some(scene.agent), Command::Cancel(cancel));
    assert_eq!(reply, Reply::Refused(Refusal::UnknownIntent { id: intent }));
}

#[test]
fn retention_erases_recalled_intents_and_continues_past_those_that_move_again() {
    let policy = "gate: { retain_payload_days: 1, default_policy: { block_if_terms: [zebulon] } }";
    let mut scene = Scene::new(policy);
    let is_kept =
        |scene: &Scene, id| query::payload(&scene.node.state, NS, id, 1).unwrap().is_some();
    let [first, second] = [scene.blocked(), scene.blocked()];
    scene.seal();
    scene.move_all();
    let due = archive::prune_at(&scene.node.state, NS, &scene.uploaded[&first]).unwrap();
    assert_eq!(due, Some(scene.node.now.plus_ms(DAY_MS)));
    scene.blocked();
    scene.node.pass(DAY_MS + PRUNING_MS);
    scene.recall(first);
    scene.node.pass(0);
    assert!(!is_kept(&scene, first));

    scene.recall(second);
    scene.move_all();
    let later = scene.blocked();
    scene.node.pass(DAY_MS + PRUNING_MS);
    assert!(!scene.is_live(second) && !is_kept(&scene, later));
}

#[test]
fn a_range_ends_at_its_count_or_at_its_size() {
    let mut scene = Scene::new(BLOCKING);
    let ids = [scene.blocked(), scene.blocked(), scene.blocked()];
    let next =
        |Scene { node, .. }: &Scene, max| archive::next_range(&node.state, NS, node.now, max);
    assert_eq!(next(&scene, 2), Ok(Some((IntentId(0)..=ids[1], true))));
    assert_eq!(next(&scene, 4), Ok(Some((IntentId(0)..=ids[2], false))));
    assert_eq!(archive::next_range(&scene.node.state, NS, LogTime(0), 4), Ok(None));

    // No recall could carry this intent, so it stays.
    scene.seal();
    scene.node.state.0.insert(ledger::forms::table::payload(NS, ids[0], 1), vec![0; 32 << 20]);
    assert_eq!(next(&scene, 4), Ok(Some((IntentId(0)..=ids[0], true))));
    scene.move_all();
    assert_eq!(ids.map(|id| scene.is_live(id)), [true, false, false]);
}

#[test]
fn the_catalog_and_its_commands_keep_their_bytes() {
    let (hash, id, time) = (Digest([7; 32]), IntentId(5), LogTime(6));
    let object = ObjectRef { name: "a".into(), hash, bytes: 9, key: [7; 32] };
    let audit = AuditSegment { from: 1, end: 2, last_time: time, object: object.clone() };
    let segment = IntentSegment {
        namespace: NS,
        first: IntentId(4),
        last: id,
        version: 2,
        object: Some(object),
        oldest_unredacted: Some(time),
        has_stale_copies: true,
    };
    let bundles = vec![Bundle { intent: id, rows: vec![(vec![1_u8].into(), vec![2_u8].into())] }];
    let digest = hex(&archive::digest(&bundles).0);
    let commands = [
        ArchiveCommand::Seal { step: 3, segment: audit, order_slots: vec![4] },
        ArchiveCommand::Move { step: 3, segment, intents: vec![id], digest: hash },
        ArchiveCommand::Recall { namespace: NS, last: id, object: hash, bundles },
        ArchiveCommand::Exported { to: 1 },
        ArchiveCommand::Forget { retired: vec![LogIndex(1)] },
    ];
    let short = |bytes: &[u8]| hex(bytes).replace(&hex(&encode(&hash)), "#");
    assert_eq!(
        commands.map(|command| short(&encode(&Command::Archive(Box::new(command))))),
        [
            "821878818200830384010206846161#09#8104",
            "82187881820184038701040502846161#09#06f58105#",
            "821878818202840105#818205818241014102",
            "8218788182038101",
            "821878818204818101",
        ]
    );
    let state = ArchiveState {
        step: 1,
        sealed_to: 2,
        live_since: Some(time),
        exported_to: 3,
        moved: 4,
        highest_id: Some(id),
    };
    assert_eq!(short(&encode(&state)), "86010206030405");
    assert_eq!(short(&encode(&Refusal::ArchiveOutdated)), "82185080");
    assert_eq!(digest, "81a8db04ccc5cc24674f3913da1cfafc28a93daa2c22bfe2796a5f93f818d829");
}
