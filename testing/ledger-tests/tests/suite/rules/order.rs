//! `require_earlier` and `hold_after`.

use types::Effect;

use super::*;

fn phase_for(scene: &mut Scene, image: &str) -> &'static str {
    let intent = scene.submit(&json!({ "image": image }));
    scene.phase(intent)
}

#[test]
fn require_earlier_counts_only_a_reported_success_with_the_same_key() {
    let mut scene =
        Scene::new("{require_earlier: {resource: other, same: payload.image, within: 1h}}");
    let [good, bad] =
        ["v1", "v2"].map(|image| scene.submit_to("other", &json!({ "image": image })));
    let early = scene.submit(&json!({ "image": "v1" }));
    assert_eq!(scene.messages(early), ["No intent to `other` for v1 has succeeded within 1h"]);
    scene.node.wait_ms(HOUR_MS);
    scene.run(good, None);
    scene.run(bad, Some(Effect::Partial));
    scene.node.pass(HOUR_MS - 1);
    assert_eq!(["v1", "v2"].map(|image| phase_for(&mut scene, image)), ["allowed", "held"]);
    scene.node.wait_ms(1);
    assert_eq!(phase_for(&mut scene, "v1"), "held");
}

#[test]
fn hold_after_counts_from_allowance_unless_nothing_happened() {
    let rule = "{hold_after: {resource: oth*, same: record.image, same_as: record.id, within: 1h}}";
    let mut scene = Scene::new(rule);
    let [_, undone] = ["v1", "v2"].map(|id| scene.submit_to("other", &json!({ "id": id })));
    assert_eq!(
        ["v1", "v2", "v3"].map(|image| phase_for(&mut scene, image)),
        ["held", "held", "allowed"]
    );
    scene.run(undone, Some(Effect::None));
    assert_eq!(phase_for(&mut scene, "v2"), "allowed");
    // An earlier intent without a readable key may have been about any.
    scene.submit_to("other", &json!({ "name": "v3" }));
    assert_eq!(phase_for(&mut scene, "v3"), "held");
    scene.node.pass(HOUR_MS);
    assert_eq!(["v1", "v3"].map(|image| phase_for(&mut scene, image)), ["allowed", "allowed"]);
}

#[test]
fn another_earlier_intent_while_it_waits_needs_a_new_approval() {
    let mut scene = Scene::new("{hold_after: {resource: other, same: payload.image, within: 1h}}");
    let payload = json!({ "image": "v1" });
    scene.submit_to("other", &payload);
    let held = scene.submit(&payload);
    scene.submit_to("other", &payload);
    assert_eq!([scene.approve(held), scene.approve(held)], ["policy changed", "approved"]);
}
