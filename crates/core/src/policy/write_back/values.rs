//! Merges a value that a system changed with the value that changed in Fasti, from the delivered one.

use jiff::civil::Date;
use serde_json::Value;

use super::base::Base;
use super::fingerprint::Salt;
use crate::base::error::Object;
use crate::events::event::Leaf;
use crate::events::merge::merge;
use crate::policy::{carry, paths};

/// What a write-back needs from the log to merge a value by its parts.
pub(crate) trait History {
    /// The adopted version, if the write-back takes effect at once. A merge must not put a pending passage in force.
    fn protected(&self) -> Option<&Object>;
    /// The stored form of a value from a payload, for the field with this path within an amendment.
    fn stored_form(&self, name: &str, leaf: &Leaf) -> Option<Value>;
    /// The stored form of an earlier value of that field that passes a test.
    fn find(&self, name: &str, test: &dyn Fn(&Value) -> bool) -> Option<Value>;
}

/// The records have the periods that the write-back corrects, and all amendments.
pub(super) struct Sides<'a> {
    pub(super) salt: Salt,
    pub(super) held: &'a Base,
    /// The working copy's record.
    pub(super) stored: &'a Value,
    /// That of [`History::protected`].
    pub(super) adopted: Option<&'a Value>,
    pub(super) history: &'a dyn History,
}

impl Sides<'_> {
    /// The merge in which the newer side wins the clashes, and the one in which the older side does.
    /// `None` if the values clash whole, or if the base is unknown.
    pub(super) fn merge(
        &self,
        path: &str,
        from: Option<Date>,
        own: &Leaf,
        is_newer: bool,
    ) -> Option<[Leaf; 2]> {
        let Self { salt, held, stored, adopted, history } = *self;
        let (name, target) = (paths::split(path).1, paths::target(path, from));
        let (shape, pointer) = (carry::shape(name)?, format!("/{target}"));
        let current = stored.pointer(&pointer);
        if adopted.is_some_and(|adopted| adopted.pointer(&pointer) != current) {
            return None;
        }
        // A field that is new to an amendment started from the value in the system's record.
        let source = if held.knows(salt, &target, None) { name } else { &target };
        let base = match held.knows(salt, source, None) {
            true => Value::Null,
            false => history.find(name, &|value| held.knows(salt, source, Some(value)))?,
        };
        // An amendment without the field was removed, and then its values must not return in a merge.
        let current = current.or(paths::split(&target).0.is_none().then_some(&Value::Null))?;
        let own = history.stored_form(name, own)?;
        let sides = if is_newer { [&own, current] } else { [current, &own] };
        let variants = merge(shape, &base, &sides)?;
        Some([Leaf::of(&variants[0])?, Leaf::of(&variants[1])?])
    }
}
