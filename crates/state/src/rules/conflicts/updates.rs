//! Describes how an event's hints change. A [`ConflictHint`] is a stored note that an event has a conflict of some kind.

use crate::calendars::conflicts::ConflictHint;

/// A hint, and whether it is set from now on. A hint without an update stays as it is.
pub(crate) type Update = (ConflictHint, bool);

/// The updates that clear the `old` hints and set the `new` ones. A hint that is in both stays set.
pub(super) fn replace(mut old: Vec<ConflictHint>, new: Vec<ConflictHint>) -> Vec<Update> {
    old.retain(|hint| !new.contains(hint));
    let cleared = old.into_iter().map(|hint| (hint, false));
    let set = new.into_iter().map(|hint| (hint, true));
    cleared.chain(set).collect()
}
