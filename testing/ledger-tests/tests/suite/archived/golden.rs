//! Objects stay in buckets for years, so those of every feature level must stay readable.

use std::fs;
use std::path::Path;

use ledger::forms::archive::Object;
use ledger::forms::audit::{Term, leaf_hash};
use ledger::forms::table;
use ledger::query::{self, MapState, archive};
use types::Feature;
use types::codec::{decode, encode};
use types::levels::FEATURE_LEVEL;
use types::*;

use super::scene::{Scene, WORD};
use crate::support::NS;

#[test]
fn stored_objects_stay_readable() {
    for level in Feature::Archive.level()..=FEATURE_LEVEL {
        let name = format!("tests/golden/archive-{level}.cbor");
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(name);
        // A sample is never replaced.
        if std::env::var_os("UPDATE_GOLDEN").is_some() && !path.exists() {
            fs::write(&path, encode(&sample())).unwrap();
        }
        let bytes = fs::read(path).expect("UPDATE_GOLDEN=1 saves the sample of a new level");
        let objects: Vec<Object> = decode(&bytes, "objects").unwrap();
        assert!(encode(&objects) == bytes);
        let [Object::Audit { rows, orders }, Object::Intents { bundles, nodes }] = &objects[..]
        else {
            panic!("other kinds of objects")
        };
        let audit = MapState(rows.iter().map(|(key, row)| (key.to_vec(), row.to_vec())).collect());
        let (bundle, id) = (&bundles[0], bundles[0].intent);
        let head = query::head(bundle, NS, id).unwrap().unwrap();
        let (content, payload) = query::content_and_payload(bundle, NS, id, 1).unwrap();
        assert_eq!((head.phase, content.run()), (Phase::Succeeded, Some(WORD)));
        assert!(String::from_utf8(payload.unwrap()).unwrap().contains(WORD));
        let (_, order) = query::find_order(bundle, orders[0].0).unwrap().unwrap();
        assert_eq!(orders[..], [(order.id, NS, order.intent)]);

        let trail = query::trail(bundle, NS, id, None, 99).unwrap().entries;
        assert!(trail.iter().any(|(_, detail)| detail.actor_name.as_deref() == Some("rita")));
        let (last, _) = trail.last().unwrap();
        assert_eq!(query::leaf(&audit, last.sequence).unwrap().unwrap().0, *last);
        assert!(audit.0.contains_key(&table::leaf_term(NS, &Term::resource("crm"), last.sequence)));
        let sibling = head.first_leaf ^ 1;
        assert!(nodes.contains(&(0, sibling, Digest(leaf_hash(&audit.0[&table::leaf(sibling)])))));
    }
}

/// The first leaves of a log, and one intent that was approved and carried out.
fn sample() -> Vec<Object> {
    let mut scene = Scene::new(0);
    let audit = archive::draft_seal(&scene.node.state, 0..24).unwrap().object.unwrap();
    scene.archive();
    let segment = archive::intent_segment(&scene.node.state, NS, scene.long).unwrap().unwrap();
    let mut intents = scene.bucket[&segment.object.unwrap().hash].as_ref().clone();
    if let Object::Intents { bundles, .. } = &mut intents {
        bundles.truncate(1);
    }
    vec![audit, intents]
}
