//! Warnings about policies that load, but cannot do what they say.
//!
//! Invariant: nothing here changes whether a set loads, or what it decides.

mod declarations;
mod lists;
mod meanings;
mod paths;
mod place;
mod resources;
mod rules;
mod schema;
mod session;
mod spellings;
mod standing;
mod traffic;
mod variables;

use policy::PolicySet;
use policy::set::RuleList;
use yaml_reader::Problem;

use self::place::Place;
use self::session::Session;
pub(crate) use self::standing::forbidden_field;
pub use self::traffic::Traffic;

/// The warnings about a set, in the order of its files and lines. `files` are its documents.
pub(crate) fn warnings(set: &PolicySet, files: &[&[u8]]) -> Vec<Problem> {
    let texts = files.iter().map(|file| types::text::decode(file).unwrap_or_default());
    let texts: Vec<String> = texts.map(Into::into).collect();
    let mut session = Session::new(set, &texts);
    if session.is_too_large() {
        let message = "the set has too many resources or rules to be checked for mistakes";
        session.warn(Place { document: 0, line: 1 }, message);
    } else {
        rules::check(&mut session);
        declarations::check(&mut session);
        resources::check(&mut session);
        lists::check_entries(&mut session, &texts);
        spellings::check(&mut session);
        // A file of lists can be checked by itself.
        if set.lists().flat_map(RuleList::all).next().is_some() {
            lists::check_unused(&mut session);
        }
    }
    session.into_warnings().collect()
}
