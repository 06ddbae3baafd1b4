//! Reads and writes the events of one request, and remembers how each was before.

use std::collections::BTreeMap;

use fasti_base::error::{CommandError, Condition, Object, Written};
use fasti_calendar::ical::KEPT;
use fasti_events::event::{self, Flat};
use fasti_events::personal::ETAG_SEPARATOR;
use fasti_events::place::{KNOWN_AS, NAME};
use fasti_model::command::{EditedEvent, Split};
use fasti_state::calendars::undoable::{ChangedEvent, EventSnapshot, UndoableEdit};
use fasti_state::calendars::working_copy::{WorkingCopy, remove_derived};
use fasti_state::rules::{effective, history, meetings};
use jiff::civil::DateTime;
use serde_json::Value;

use super::{Chosen, revision, rooms};
use crate::handlers::events;
use crate::handlers::meetings::{meeting_edits, split};
use crate::handlers::rooms::claims;
use crate::interpret::{Change, EditTarget};
use crate::transaction::Transaction;

/// The members that tie an occurrence to its series.
const OF_SERIES: [&str; 6] =
    ["recurrenceId", "recurrenceIdTimeZone", "relatedTo", KEPT, KNOWN_AS, NAME];

/// An event, or one part of a split series, as the actor sees it.
#[derive(Clone)]
pub(super) struct Part {
    pub(super) uid: String,
    /// With the actor's personal data, and without derived members.
    pub(super) event: Object,
    /// Names this version in a write.
    pub(super) condition: Condition,
}

/// The writes of one request.
pub(super) struct Editor<'t, 'a> {
    pub(super) tx: &'t mut Transaction<'a>,
    before: BTreeMap<String, EventSnapshot>,
    is_pending: bool,
}

impl Part {
    /// The working copy, or the effective version if the condition has its ETag.
    pub(super) fn load(
        tx: &Transaction<'_>,
        uid: &str,
        condition: &Condition,
    ) -> Result<Self, CommandError> {
        let working = tx.event(uid)?;
        let copy = if is_named(condition, &working) {
            working
        } else {
            let shown = effective::of(tx.state(), &working).event;
            let shown = shown.filter(|copy| is_named(condition, copy));
            shown.ok_or(CommandError::Precondition { now: Some(working.etag) })?
        };

        let mut event = copy.event.into_object();
        remove_derived(&mut event);
        if let Some(user) = meetings::user(tx.log(), tx.actor()) {
            tx.calendars().people().personal(uid, &user).apply(&mut event);
        }
        Ok(Self { uid: uid.to_owned(), event, condition: Condition::Matches(vec![copy.etag]) })
    }

    pub(super) fn current(tx: &Transaction<'_>, uid: &str) -> Result<Self, CommandError> {
        Self::load(tx, uid, &Condition::Always)
    }
}

impl<'t, 'a> Editor<'t, 'a> {
    pub(super) fn new(tx: &'t mut Transaction<'a>) -> Self {
        Self { tx, before: BTreeMap::new(), is_pending: false }
    }

    /// Must precede the first change to an event or its bookings.
    pub(super) fn remember(&mut self, uid: &str) {
        if !self.before.contains_key(uid) {
            let before = snapshot(self.tx, uid);
            self.before.insert(uid.to_owned(), before);
        }
    }

    /// Gives a part a new version.
    pub(super) fn write(&mut self, part: &Part, event: Object) -> Result<(), CommandError> {
        let patch = difference(&part.event, &event);
        // A merge patch cannot write the null with which an override removes a member.
        if revision::patched(&part.event, &patch)? == revision::patched(&event, &Object::new())? {
            self.patch(part, patch)
        } else {
            self.save(part, Change::Replace(event))
        }
    }

    pub(super) fn patch(&mut self, part: &Part, patch: Object) -> Result<(), CommandError> {
        if patch.is_empty() { Ok(()) } else { self.save(part, Change::Patch(patch)) }
    }

    pub(super) fn cancel(&mut self, part: &Part) -> Result<(), CommandError> {
        self.remember(&part.uid);
        let written = events::write(self.tx, &part.uid, Change::Cancel, &part.condition)?;
        self.report(written);
        Ok(())
    }

    /// Splits a series without changing any occurrence, and returns the new part.
    pub(super) fn split(
        &mut self,
        uid: &str,
        recurrence_id: DateTime,
        new_uid: &str,
    ) -> Result<Part, CommandError> {
        self.remember(uid);
        self.remember(new_uid);
        let request = Split {
            uid: uid.to_owned(),
            recurrence_id,
            new_uid: new_uid.to_owned(),
            patch: Object::new(),
            condition: Condition::Always,
            dry_run: false,
        };
        split::split(self.tx, request)?;
        Part::current(self.tx, new_uid)
    }

    /// Makes an occurrence an event of its own, without bookings, and returns that.
    pub(super) fn detach(
        &mut self,
        series: &Part,
        id: DateTime,
        new_uid: &str,
    ) -> Result<Part, CommandError> {
        let uid = series.uid.as_str();
        split::check_splittable(self.tx, &EditTarget::load(self.tx.state(), uid), new_uid)?;
        let shared = self.tx.event(uid)?.event;
        split::check_holds(self.tx, uid, shared.calendar())?;

        let mut single = revision::instance(shared.object(), id)?;
        single.retain(|name, _| !OF_SERIES.contains(&name.as_str()));
        remove_derived(&mut single);
        let fields = event::replace(&Flat::new(), &event::flatten(&single)?);

        self.write(series, revision::without(&series.event, id))?;
        self.remember(new_uid);
        events::write(self.tx, new_uid, Change::Fields(fields), &Condition::Absent)?;
        self.tx.continue_series(uid, new_uid);
        Part::current(self.tx, new_uid)
    }

    /// Keeps what undoes the request, and returns its response. `named` is the request's occurrence, and `chosen` its new place.
    pub(super) fn finish(self, named: Chosen, chosen: Chosen) -> EditedEvent {
        let Self { tx, before, is_pending } = self;
        let mut events = Vec::new();
        for (uid, before) in before {
            let after = snapshot(tx, &uid);
            events.push(ChangedEvent { uid, before, after });
        }

        let id = hex::encode(tx.salt());
        let edit = UndoableEdit {
            id: id.clone(),
            author: tx.actor().name().unwrap_or_default().to_owned(),
            time: tx.time(),
            uid: named.uid,
            recurrence_id: named.recurrence_id.map(|id| id.to_string()),
            events,
        };
        tx.note_undoable(edit);

        EditedEvent {
            uid: chosen.uid,
            recurrence_id: chosen.recurrence_id.map(|id| id.to_string()),
            pending: is_pending,
            undo: Some(id),
        }
    }

    fn save(&mut self, part: &Part, change: Change<'_>) -> Result<(), CommandError> {
        self.remember(&part.uid);
        let written = meeting_edits::write(self.tx, &part.uid, change, &part.condition)?;
        self.report(written);
        // A series' bookings would otherwise follow only after a pause.
        self.tx.refresh_bookings();
        claims::follow(self.tx, &part.uid)
    }

    fn report(&mut self, written: Written) {
        self.is_pending |= written.pending;
        for warning in written.warnings {
            self.tx.warn(warning);
        }
    }
}

pub(super) fn snapshot(tx: &mut Transaction<'_>, uid: &str) -> EventSnapshot {
    tx.refresh_bookings();
    let user = meetings::user(tx.log(), tx.actor());
    EventSnapshot {
        fields: tx.calendars().visible_fields(tx.log().graph(), uid),
        personal: user.map(|user| tx.calendars().people().personal(uid, &user)).unwrap_or_default(),
        rooms: rooms::booked(tx, uid),
        erasures: history::erasures(tx.state(), uid).len(),
    }
}

/// Whether a condition holds for a version. A change to the user's own reminders does not make their ETag stale.
fn is_named(condition: &Condition, copy: &WorkingCopy) -> bool {
    let Condition::Matches(etags) = condition else { return condition.holds(Some(&copy.etag)) };
    etags.iter().any(|etag| etag.split(ETAG_SEPARATOR).next() == Some(copy.etag.as_str()))
}

/// The JSON Merge Patch from one object to another.
fn difference(old: &Object, new: &Object) -> Object {
    let removed = old.keys().filter(|name| !new.contains_key(*name));
    let mut patch: Object = removed.map(|name| (name.clone(), Value::Null)).collect();

    for (name, value) in new {
        let change = match (old.get(name), value) {
            (Some(same), _) if same == value => continue,
            (Some(Value::Object(before)), Value::Object(after)) => {
                Value::Object(difference(before, after))
            }
            _ => value.clone(),
        };
        patch.insert(name.clone(), change);
    }
    patch
}
