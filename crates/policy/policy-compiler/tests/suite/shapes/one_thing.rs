//! Payloads that are about one thing are not held for their size. Generated ones, whose lists are
//! within the documented bounds, pass a limit of one record. Those in `one_thing.json` have small
//! lists of every kind, and pass a limit of ten.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Map, Value, json};
use types::Outcome;

use super::{Dice, judgement};
use crate::common::{self, gate};

const SAMPLES: usize = 20_000;
const WORDS: [&str; 9] = [
    "vip",
    "newsletter",
    "berlin",
    "q4",
    "do-not-call",
    "partner",
    "B2B",
    "trial 2026",
    "warm lead",
];

fn many(dice: &mut Dice, count: usize, make: impl Fn(&mut Dice) -> Value) -> Value {
    (0..count).map(|_| make(dice)).collect()
}

fn real(dice: &mut Dice) -> Value {
    json!((dice.below(2_000) as f64 - 1_000.0) / 997.0)
}

fn point(dice: &mut Dice) -> Value {
    json!([real(dice), real(dice)])
}

fn word(dice: &mut Dice) -> Value {
    dice.pick(&WORDS).into()
}

fn line(dice: &mut Dice) -> Value {
    json!({ "sku": format!("A-{}", dice.below(999)), "qty": 1 + dice.below(9), "price": "9.90" })
}

fn service(dice: &mut Dice) -> Value {
    json!({ "description": "Consulting", "quantity": 1 + dice.below(9), "unit_price": 120 })
}

fn block(dice: &mut Dice) -> Value {
    json!({ "type": "section", "text": { "type": "mrkdwn", "text": word(dice) } })
}

/// One thing with a list that is within the bounds of the manual.
fn made(dice: &mut Dice) -> (Value, &'static str) {
    let (count, few) = (1 + dice.below(200), 1 + dice.below(20));
    match dice.below(8) {
        0 => (json!({ "id": "d1", "embedding": many(dice, 10 * count, real) }), "an embedding"),
        1 => (json!({ "zone": "north", "polygon": many(dice, count, point) }), "a polygon"),
        2 => {
            let shape = json!({ "type": "Polygon", "coordinates": [many(dice, count, point)] });
            (json!({ "type": "Feature", "geometry": shape }), "GeoJSON")
        }
        3 => (json!({ "id": "c7", "name": "Ann Lee", "tags": many(dice, few, word) }), "tags"),
        4 => {
            let name = dice.pick(&["lines", "line_items", "items", "lineItems"]);
            let lines = many(dice, few, line);
            (json!({ "order_id": 4711, "customer": "c7", name: lines }), "lines of an order")
        }
        5 => {
            let lines = many(dice, few, service);
            (json!({ "invoice": { "id": "i1", "currency": "EUR", "lines": lines } }), "an invoice")
        }
        6 => {
            let blocks = many(dice, few, block);
            (json!({ "channel": "C024BE91L", "text": "Report", "blocks": blocks }), "a message")
        }
        _ => {
            let mut picture = vec![0x89, 0x50, 0x4e, 0x47];
            picture.extend((0..count * 20).map(|_| u8::try_from(dice.below(256)).unwrap()));
            let uri = format!("data:image/png;base64,{}", STANDARD.encode(picture));
            (json!({ "id": "p1", "avatar": uri }), "a picture")
        }
    }
}

#[test]
fn what_is_one_thing_passes() {
    let engine = gate("require_approval_over: 1");
    let fixed: Map<String, Value> = serde_json::from_str(include_str!("one_thing.json")).unwrap();
    let ten = gate("require_approval_over: 10");
    let held: Vec<_> = fixed
        .iter()
        .map(|(kind, payload)| (kind, judgement(&ten, payload)))
        .filter(|(_, judgement)| judgement.outcome != Outcome::Allow)
        .map(|(kind, judgement)| format!("{kind}: {}", judgement.reasons[0].message))
        .collect();
    assert!(held.is_empty(), "{} of {} held: {held:#?}", held.len(), fixed.len());
    let made = (0..SAMPLES as u64).map(|seed| {
        let (payload, kind) = made(&mut Dice(seed));
        (payload, kind.to_owned())
    });
    let (mut all, mut held) = (0, BTreeMap::<String, (usize, String, String)>::new());
    for (payload, kind) in made {
        all += 1;
        let judgement = judgement(&engine, &payload);
        if judgement.outcome != Outcome::Allow {
            let reason = judgement.reasons[0].message.clone();
            let payload = payload.to_string().chars().take(180).collect();
            held.entry(kind).or_insert((0, payload, reason)).0 += 1;
        }
    }
    let wrong: usize = held.values().map(|(times, _, _)| times).sum();
    common::shown(&format!("shapes: {} of {all} payloads about one thing passed", all - wrong));
    let mut shown = String::new();
    for (kind, (times, payload, reason)) in &held {
        let _ = writeln!(shown, "{times} times {kind}: {reason}: {payload}");
    }
    assert!(wrong == 0, "{wrong} held\n{shown}");
}
