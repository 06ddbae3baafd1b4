//! Keeps the reminders and colors that users set in a synced calendar out of the shared event.
//!
//! A user's own settings in that calendar's copy, each an [`Aspect`], must not reach the other offices, and must survive when
//! Fasti overwrites the copy. [`Aspect::take`] removes an aspect from an event and returns it, and [`put`] adds that to another
//! event.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_calendar::ical::KEPT;
use serde::{Deserialize, Serialize};

use super::{Aspect, occurrences_in, put, remove_empty_overrides};
use crate::overrides;

/// Gives an event the reminders, availability and color of the copy that it is about to replace.
pub fn keep_personal(event: &mut Object, mut copy: Object) {
    for aspect in [Aspect::Reminders, Aspect::Availability, Aspect::Color] {
        aspect.take(event);
        put(event, &aspect.take(&mut copy));
    }
}

/// Replaces an event's reminders and color with the defaults. Returns whether that changed it.
pub fn use_defaults(event: &mut Object, defaults: &Object) -> bool {
    // The occurrences that had their own values, and have no default ones.
    let mut occurrences = BTreeSet::new();
    let mut is_changed = false;
    for aspect in Aspect::LOCAL {
        let own = aspect.take(event);
        let default = aspect.take(&mut defaults.clone());
        put(event, &default);
        occurrences.extend(&occurrences_in(&own) - &occurrences_in(&default));
        is_changed |= own != default;
    }

    for (id, _) in overrides::all(defaults) {
        occurrences.remove(id);
    }
    remove_empty_overrides(event, &occurrences);
    is_changed
}

/// Records whether a synced calendar has set its own reminders or color for an event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalFields(BTreeSet<Aspect>);

impl LocalFields {
    /// Whether the copy follows the event's defaults.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the fields that an edit in the calendar changed.
    pub fn add_changed(&mut self, before: &Object, after: &Object) {
        let values = |aspect: Aspect, event: &Object| {
            let mut part = aspect.take(&mut event.clone());
            // Servers reformat the preserved lines.
            part.shift_remove(KEPT);
            part
        };
        let is_changed = |aspect: &Aspect| values(*aspect, before) != values(*aspect, after);
        self.0.extend(Aspect::LOCAL.into_iter().filter(is_changed));
    }

    /// Gives an event these fields of the copy that it is about to replace.
    pub fn keep(&self, event: &mut Object, mut copy: Object) {
        for aspect in &self.0 {
            aspect.take(event);
            put(event, &aspect.take(&mut copy));
        }
    }
}
