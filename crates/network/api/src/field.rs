//! Names of JSON members that the compiler checks against the types of this crate.
//!
//! Some code cannot use serde for a body. For example, the server's error messages and the lenient
//! forms that it accepts are part of the API. Such code names each member with [`crate::field!`].

use std::fmt;
use std::marker::PhantomData;

use serde_json::Value;

/// A member of a larger object is found by its hash.
const COMPARED_MEMBERS_MAX: usize = 16;

/// Returns the [`Field`] for one field of a struct.
///
/// ```
/// let owner: api::Field<Option<String>> = api::field!(api::RegisterRequest, owner);
/// assert_eq!(owner.name(), "owner");
/// assert_eq!(api::field!(api::FreezeRequest, r#match).path(), "$.match");
/// ```
///
/// A misspelled field does not compile:
///
/// ```compile_fail,E0609
/// let owner: api::Field<Option<String>> = api::field!(api::RegisterRequest, onwer);
/// ```
///
/// Neither does a field that is used with the wrong type:
///
/// ```compile_fail,E0308
/// let owner: api::Field<Option<u64>> = api::field!(api::RegisterRequest, owner);
/// ```
///
/// The macro cannot see `#[serde(rename)]`. Request types therefore use raw identifiers for
/// keywords, and [`crate::legacy::aliases`] has a constant for each field with an older name.
#[macro_export]
macro_rules! field {
    ($body:ty, $field:ident) => {
        const { $crate::Field::new(stringify!($field), |body: &$body| &body.$field) }
    };
}

/// A member of a JSON object, which its struct declares with the Rust type `T`.
pub struct Field<T> {
    name: &'static str,
    declared: PhantomData<fn() -> T>,
}

impl<T> Field<T> {
    /// Only for [`crate::field!`]. The accessor proves that the field exists, and determines `T`.
    #[doc(hidden)]
    #[must_use]
    pub const fn new<B>(identifier: &'static str, _accessor: fn(&B) -> &T) -> Self {
        let name = match identifier.as_bytes() {
            [b'r', b'#', ..] => identifier.split_at(2).1,
            _ => identifier,
        };
        Self { name, declared: PhantomData }
    }

    /// Returns the member's name in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.name
    }

    /// Returns the JSON path of a top-level member, such as `$.owner`.
    #[must_use]
    pub fn path(self) -> String {
        format!("$.{self}")
    }

    /// Returns the member's value in an object, even if the value is null.
    #[must_use]
    pub fn value_in(self, object: &Value) -> Option<&Value> {
        let members = object.as_object()?;
        // Comparing a few names takes less time than hashing one.
        if members.len() > COMPARED_MEMBERS_MAX {
            return members.get(self.name);
        }
        members.iter().find_map(|(name, value)| (name == self.name).then_some(value))
    }

    /// Returns the same field under another name.
    pub(crate) const fn spelled(self, name: &'static str) -> Self {
        Self { name, ..self }
    }
}

// Deriving `Clone` and `Copy` would require them of `T`.
impl<T> Clone for Field<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Field<T> {}

impl<T> fmt::Display for Field<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name)
    }
}
