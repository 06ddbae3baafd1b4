//! Recognizes and records the external systems that have an event's original, as opposed to a copy that Fasti wrote.
//!
//! Such a system keeps details that others lose. For example, Ana creates an appointment in her synced calendar, and later makes
//! it private. Other calendars then get only a stand-in, which says "Busy". Hers has the original, and so keeps the details.

use fasti_base::actor::Actor;
use fasti_base::person::Tag;
use fasti_events::privacy::is_redacted;
use fasti_model::command::{CopyOwner, ImportEdit, Observation, Provenance};

use crate::dispatch::Dispatcher;

/// Whether this edit shows that the system has the event's original. `existed` says whether Fasti had the event before.
pub(super) fn is_original(edit: &ImportEdit, observed: &Observation, existed: bool) -> bool {
    match (&edit.owner, &edit.before) {
        (CopyOwner::Organizer, _) => true,
        // The event has moved to another calendar.
        (owner, _) if owner.is_former() => false,
        // An invitation is the original only if the event first reaches Fasti through it.
        (CopyOwner::Attendee(_) | CopyOwner::Room(_), _) => !existed,
        // The event has no known organizer, and is newly found in this system.
        // A restored node also finds the copies that it wrote itself. Those have Fasti's mark, and a stand-in is one of them
        // even without it.
        (CopyOwner::Shared, None) => {
            let is_copy = observed.provenance == Some(Provenance::Copy)
                || edit.event.as_ref().is_some_and(is_redacted);
            !existed || !is_copy
        }
        // A meeting's only guest may have become its owner, which removes the organizer's address (`replyTo`).
        (CopyOwner::Shared, Some((before, _))) => {
            before.contains_key("replyTo")
                && edit.event.as_ref().is_some_and(|after| !after.contains_key("replyTo"))
        }
    }
}

/// Records that a system has the original. Otherwise, making the event private would replace that with its stand-in.
pub(super) fn record_source(node: &mut Dispatcher<'_>, system: &Actor, uid: &str) {
    let source = system.name().map(Tag::of);
    if source.is_some() && node.state().event(uid).is_some() {
        node.calendars.people_mut().update(uid, |people| people.sources.extend(source));
    }
}
