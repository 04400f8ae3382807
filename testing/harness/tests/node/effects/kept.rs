//! A target closes the connections that the gate keeps, at each moment of a call.

use faulty_target::Connections;
use harness::Node;
use tempfile::TempDir;
use test_support::api::{LOOPBACK, eventually};
use test_support::phone::{Phone, payload};

const CLOSINGS: [&str; 3] = ["closed and not done", "done, reply lost", "done, reply cut"];

/// Makes a call that must succeed; returns the id of its intent.
async fn call(node: &Node, number: usize, fate: &str) -> String {
    let mut payload = payload(number, fate);
    payload["lead_id"] = number.into();
    let id = node.submit("phone.calls", payload).await;
    node.in_phase(&id, "succeeded").await;
    id
}

#[tokio::test(start_paused = true)]
async fn a_kept_connection_that_closes_causes_neither_a_second_effect_nor_a_doubt() {
    let home = TempDir::new().unwrap();
    let (mut node, phone) = (Node::start(home.path(), LOOPBACK).await, Phone::start().await);
    node.put("destinations", "phone.calls", &phone.patient_document()).await;
    call(&node, 0, "answered").await;
    for (number, fate) in (1..).zip(CLOSINGS) {
        let id = call(&node, number, fate).await;
        assert_eq!((phone.came(&id), phone.done(&id).len()), (2, 1), "{fate}");
        assert_eq!(node.trail(&id, "execution_claimed").await.len(), 1, "{fate}");
    }
    assert_eq!(phone.connections().accepted, 1 + CLOSINGS.len());
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_changed_destination_gets_a_new_connection() {
    let home = TempDir::new().unwrap();
    let (mut node, phone) = (Node::start(home.path(), LOOPBACK).await, Phone::start().await);
    for round in 1..=2 {
        let document = format!("{}concurrency: {round}\n", phone.patient_document());
        node.put("destinations", "phone.calls", &document).await;
        for number in 0..3 {
            call(&node, 3 * round + number, "answered").await;
        }
        assert_eq!(phone.connections().accepted, round);
    }
    let expected = Connections { accepted: 2, open: 1 };
    eventually("the old connection is closed", || async {
        (phone.connections() == expected).then_some(())
    })
    .await;
    node.stop().await;
}
