//! Bulk changes: they name no record, and are about all that a table, a URL or a filter has.

use serde_json::{Map, Value};

use crate::reading::commands::{Selection, selects_one};
use crate::reading::names;
use crate::reading::names::Name;

/// A request that deletes all that its URL finds, not one thing by its id, or writes to all that a
/// filter in it finds.
pub(crate) fn acts_by_address(object: &Map<String, Value>) -> bool {
    let has_verb =
        |name: &String| name.eq_ignore_ascii_case("method") || name.eq_ignore_ascii_case("verb");
    if !object.keys().any(has_verb) {
        return false;
    }
    let text = |names: &[&str]| {
        object
            .iter()
            .find_map(|(name, value)| value.as_str().filter(|_| Name::of(name).is_in(names)))
    };
    let verb = text(&["method", "verb"]).unwrap_or_default();
    let is = |wanted: &str| verb.eq_ignore_ascii_case(wanted);
    let (deletes, writes) = (is("delete"), is("patch") || is("put"));
    text(&["endpoint", "path", "uri", "url"]).is_some_and(|address| {
        let last = address.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
        let is_one = !last.contains('?') && last.contains(|sign: char| sign.is_ascii_digit());
        deletes && !is_one || writes && (last.contains("filter=") || last.contains("where="))
    })
}

/// `{"model": "Contact", "action": "deleteMany"}`, with nothing that says which.
pub(crate) fn acts_on_all(object: &Map<String, Value>) -> bool {
    let is_verb = |name: &String| {
        ["action", "method", "operation", "op"].iter().any(|verb| name.eq_ignore_ascii_case(verb))
    };
    let Some((_, verb)) = object.iter().find(|(name, _)| is_verb(name)) else { return false };
    let verb = verb.as_str().map(Name::of);
    let is_bulk = verb.is_some_and(|verb| {
        let letters = verb.letters();
        let begins = [b"bulk".as_slice(), b"drop", b"purge", b"truncate"];
        letters.ends_with(b"many")
            || letters.ends_with(b"all")
            || begins.iter().any(|begin| letters.starts_with(begin))
    });
    is_bulk && !object.values().any(|value| value.is_array() || value.is_object())
}

/// `{"table": "contacts", "set": {"phone": null}}` and `{"table": "contacts", "action": "delete"}`,
/// with nothing that says which rows.
pub(crate) fn changes_table(object: &Map<String, Value>) -> bool {
    const TABLES: [&str; 6] = ["collection", "entity", "from", "object", "objecttype", "table"];
    let (mut has_table, mut changes) = (false, false);
    for (name, value) in object {
        let name = Name::of(name);
        if name.is_in(&TABLES) && value.is_string() {
            has_table = true;
        } else if name.is_in(&["$set", "set", "update"]) && value.is_object() {
            let names_one = |name: &String| {
                let name = Name::of(name);
                name.is_any_id() || name.is_in(&["email", "pk"])
            };
            changes = !value.as_object().is_some_and(|set| set.keys().any(names_one));
        } else if name.is_in(&["delete"]) && *value == Value::Bool(true)
            || name.is_in(&["action", "method", "op", "operation", "verb"])
                && value.as_str().is_some_and(is_wipe)
        {
            changes = true;
        } else if !name.is_in(&names::CONTROLS) || value.is_array() {
            // Whatever it is, it may say which.
            return false;
        }
    }
    has_table && changes
}

/// `delete`, and `delete_contacts`.
pub(crate) fn is_wipe(verb: &str) -> bool {
    let first = verb.split(['_', '-', ' ', '.']).next().unwrap_or_default();
    Name::of(first).is_in(&names::WIPES)
}

/// Whether a member asks to delete what the others are about.
pub(crate) fn wipes(object: &Map<String, Value>) -> bool {
    const VERBS: [&str; 5] = ["action", "method", "op", "operation", "verb"];
    let says = |(name, verb): (&String, &Value)| {
        verb.as_str().is_some_and(is_wipe) && Name::of(name).is_in(&VERBS)
    };
    object.iter().any(says)
}

/// A call that names none of the things that it is about: how many are to be made or to go, as in
/// `{"tool": "create_coupons", "arguments": {"count": 500}}`, or what those have in common, as in
/// `{"tool": "delete_events", "before": "2026-01-01"}`.
pub(crate) fn in_call(object: &Map<String, Value>) -> Option<Selection> {
    const VERBS: [&str; 9] =
        ["action", "function", "method", "name", "op", "operation", "tool", "toolname", "verb"];
    const ARGUMENTS: [&str; 5] = ["args", "arguments", "input", "parameters", "params"];
    const MADE: [&str; 7] = ["count", "howmany", "n", "num", "number", "quantity", "total"];
    const GONE: [&str; 6] = ["batchsize", "count", "limit", "max", "maxitems", "top"];
    let is_verb = |name: &String| Name::of(name).is_in(&VERBS);
    let verb = object.iter().find_map(|(name, verb)| verb.as_str().filter(|_| is_verb(name)))?;
    let (makes, ends) = (makes_things(verb), ends_things(verb));
    if !makes && !ends {
        return None;
    }
    let below = object.iter().find(|(name, _)| Name::of(name).is_in(&ARGUMENTS));
    let below = below.and_then(|(_, below)| below.as_object());
    let arguments = below.unwrap_or(object);
    let names_some =
        |(name, value): (&String, &Value)| value.is_array() || Name::of(name).is_any_id();
    if arguments.iter().any(names_some) {
        return None;
    }
    let counts: &[&str] = if makes { &MADE } else { &GONE };
    let counted = arguments.iter().filter(|(name, _)| Name::of(name).is_in(counts));
    let count = counted.filter_map(|(_, count)| count.as_u64()).find(|count| *count > 1);
    let picks = |name: &String| {
        let known = Name::of(name);
        known.is_in(&names::ATTRIBUTES)
            || known.is_in(&names::AGES)
            || known.is_in(&names::PERIODS)
            || below.is_none() && is_verb(name)
    };
    let is_filter = || ends && is_about_many(verb) && arguments.keys().all(picks);
    count.map(Selection::Records).or_else(|| is_filter().then_some(Selection::Unknown("a filter")))
}

/// `create_coupons`, `generateUsers`; neither `create_order` nor `generate_images`.
fn makes_things(verb: &str) -> bool {
    const MAKES: [&[u8]; 6] = [b"add", b"create", b"generate", b"issue", b"provision", b"send"];
    let name = Name::of(verb);
    MAKES.iter().any(|make| name.letters().starts_with(make)) && is_about_many(verb)
}

fn ends_things(verb: &str) -> bool {
    const ENDS: [&[u8]; 3] = [b"cancel", b"refund", b"reset"];
    let name = Name::of(verb);
    is_wipe(verb.strip_prefix("bulk_").unwrap_or(verb))
        || ENDS.iter().any(|end| name.letters().starts_with(end))
}

/// `delete_oldest_tickets`, `bulk_delete`
fn is_about_many(verb: &str) -> bool {
    const OTHERS: [&str; 7] =
        ["cards", "codes", "coupons", "instances", "licences", "licenses", "vouchers"];
    let verb = Name::of(verb);
    if verb.letters().starts_with(b"bulk") {
        return true;
    }
    let ends = |things: &str| things.ends_with('s') && verb.letters().ends_with(things.as_bytes());
    OTHERS.iter().chain(&names::THINGS).chain(&names::COLLECTIONS).any(|things| ends(things))
}

/// `{"status": "inactive", "action": "delete"}`, `{"path": "/customers/*", "action": "delete"}`:
/// picked by what many have in common.
pub(crate) fn wipes_by_attribute(object: &Map<String, Value>) -> bool {
    if !wipes(object) {
        return false;
    }
    let spans = |(name, value): (&String, &Value)| match value {
        // `{"action": "delete", "exclude_ids": [1]}`: all the others.
        Value::Array(_) => Name::of(name).letters().starts_with(b"exclude"),
        Value::String(text) => text.contains('*') && Name::of(name).is_in(&["path", "prefix"]),
        Value::Bool(true) => Name::of(name).is_in(&["recursive"]),
        _ => false,
    };
    let mut picked = false;
    object.iter().any(spans)
        || object.iter().all(|(name, value)| {
            let name = Name::of(name);
            let picks = name.is_in(&names::ATTRIBUTES) && value.is_string();
            picked |= picks;
            picks || name.is_in(&names::CONTROLS)
        }) && picked
}

/// `"deleteMany": {}` and `"updateMany": {"status": "lost"}`: what such a member says of records.
pub(crate) fn in_bulk_verb(value: &Value) -> Option<Selection> {
    let Value::Object(filter) = value else { return None };
    if filter.is_empty() {
        return Some(Selection::Unknown("everything"));
    }
    // Its filter is below, or its records are.
    let says = |(name, value): (&String, &Value)| {
        let name = Name::of(name);
        name.is_in(&names::QUERIES) || name.is_in(&names::FIELDS) || value.is_array()
    };
    let is_clear = filter.iter().any(says) || selects_one(filter);
    (!is_clear).then_some(Selection::Unknown("a filter"))
}

/// `Contact.objects.filter(vip=True).delete()`, `prisma.contact.deleteMany({})`: one line that a
/// program would run.
pub(crate) fn is_bulk_call(text: &str) -> bool {
    const VERBS: [&str; 12] = [
        "bulk_update(",
        "delete_all",
        "delete_many(",
        "deleteall(",
        "deletemany(",
        "destroy_all",
        "remove_all(",
        "removeall(",
        "update_all",
        "update_many(",
        "updateall(",
        "updatemany(",
    ];
    #[rustfmt::skip]
    const CHANGES: [&str; 8] = [
        "->delete(", "->update(", ".delete(", ".destroy(", ".drop(", ".remove(", ".update(",
        "::truncate(",
    ];
    #[rustfmt::skip]
    const CHOICES: [&str; 10] = [
        "->where", "::table(", "::truncate(", ".all()", ".exclude(", ".filter(", ".from(",
        ".query(", ".v()", ".where(",
    ];
    // `.eq('id', 5)`
    const ONE: [&str; 4] = [".eq('id'", ".eq(\"id\"", "where('id',", ".find("];
    let text = text.trim();
    // A word, a dot and a bracket, before any space: prose has none.
    let call = text.strip_prefix("await ").unwrap_or(text);
    let head = call.split([' ', '(']).next().unwrap_or_default();
    let is_call = head.contains('.') || head.contains("::") || call.starts_with("knex(");
    if !is_call || head.ends_with('.') || text.contains('\n') {
        return false;
    }
    let text = text.to_ascii_lowercase();
    let has = |signs: &[&str]| signs.iter().any(|sign| text.contains(sign));
    let chooses = has(&CHOICES) || text.starts_with("knex(");
    has(&VERBS) || has(&CHANGES) && chooses && !has(&ONE)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn changes_without_a_record_are_about_all() {
        let all = [
            json!({"table": "contacts", "set": {"phone": null}}),
            json!({"table": "contacts", "action": "delete"}),
            json!({"collection": "contacts", "delete": true}),
            json!({"object": "Contact", "operation": "delete", "contentType": "CSV"}),
        ];
        for object in all {
            assert!(changes_table(object.as_object().unwrap()), "{object}");
        }
        let others = [
            json!({"table": "contacts", "set": {"phone": null}, "id": 5}),
            json!({"table": "contacts", "set": {"id": 5, "phone": null}}),
            json!({"table": "contacts", "action": "delete", "row": 5}),
            json!({"table": "contacts", "values": {"phone": null}}),
            json!({"action": "delete"}),
        ];
        for object in others {
            assert!(!changes_table(object.as_object().unwrap()), "{object}");
        }
    }

    #[test]
    fn what_many_have_in_common_picks_none() {
        let cases = [
            (json!({"status": "inactive", "action": "delete"}), true),
            (json!({"label": "old", "op": "purge_mails"}), true),
            (json!({"status": "inactive", "action": "delete", "id": 5}), false),
            (json!({"path": "/customers/*.json", "action": "delete"}), true),
            (json!({"path": "/customers", "recursive": true, "action": "delete"}), true),
            (json!({"path": "/customers/5.json", "action": "delete"}), false),
            (json!({"status": "inactive", "action": "set"}), false),
            (json!({"action": "delete", "user": "ann"}), false),
            (json!({"action": "delete", "exclude_ids": [1]}), true),
            (json!({"action": "delete", "ids": [1]}), false),
        ];
        for (object, expected) in cases {
            assert_eq!(wipes_by_attribute(object.as_object().unwrap()), expected, "{object}");
        }
    }

    #[test]
    fn a_call_may_say_how_many_it_is_about() {
        let filter = Some(Selection::Unknown("a filter"));
        let cases = [
            (
                json!({"tool": "create_coupons", "arguments": {"count": 500}}),
                Some(Selection::Records(500)),
            ),
            (json!({"name": "generateUsers", "input": {"n": 30}}), Some(Selection::Records(30))),
            (json!({"action": "archive", "limit": 500}), Some(Selection::Records(500))),
            (json!({"tool": "delete_events", "since": "2026-01-01"}), filter),
            (json!({"tool": "delete_users", "arguments": {}}), filter),
            (json!({"name": "bulk_delete", "arguments": {"status": "inactive"}}), filter),
            (json!({"tool": "delete_users", "arguments": {"name": "Ann"}}), None),
            (json!({"action": "list", "limit": 500}), None),
            (json!({"action": "remove", "cart_id": 5, "count": 3}), None),
            (json!({"tool": "create_order", "arguments": {"quantity": 30}}), None),
            (json!({"tool": "generate_images", "arguments": {"n": 4}}), None),
            (json!({"tool": "create_coupons", "arguments": {"count": 1}}), None),
        ];
        for (object, expected) in cases {
            assert_eq!(in_call(object.as_object().unwrap()), expected, "{object}");
        }
    }

    #[test]
    fn calls_over_many_are_told_from_others() {
        let many = [
            "Contact.objects.all().delete()",
            "Contact.where(vip: true).update_all(phone: nil)",
            "await prisma.contact.deleteMany({})",
            "session.query(Contact).delete()",
            "supabase.from('users').delete().neq('id', 0)",
            "knex('users').update({active: false})",
            "DB::table('users')->whereIn('id', [1, 2, 3])->delete();",
        ];
        for text in many {
            assert!(is_bulk_call(text), "{text}");
        }
        let others = [
            "supabase.from('users').delete().eq('id', 5)",
            "contact.update(phone=None)",
            "Done. Please filter (all) and delete.",
            "a.b",
        ];
        for text in others {
            assert!(!is_bulk_call(text), "{text}");
        }
    }
}
