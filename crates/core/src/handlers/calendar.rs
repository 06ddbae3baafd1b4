//! Commands on events: from what people ask to the fields that are written. Reads the event as it
//! stands, so that only what differs is written and concurrent edits of other fields survive.

use serde_json::{Value, json};

use crate::error::{CommandError, Condition, Object, Written};
use crate::events::event::{self, FieldEdits, Flat};
use crate::events::place::{REMOVED, is_calendar};
use crate::events::policy::{PolicyEvent, is_verbatim};
use crate::ledger::lost::{drop_lost, mark_added};
use crate::ledger::{Ledger, complete};
use crate::model::EventView;

/// An event before an edit.
pub(crate) struct Present {
    /// What is said of a calendar is no event, and need not be valid as one.
    is_calendar: bool,
    pub(crate) flat: Flat,
    pub(crate) view: Option<EventView>,
}

impl Present {
    /// The event after these edits.
    pub(crate) fn after(&self, edits: &FieldEdits) -> Result<Object, CommandError> {
        let mut after = self.flat.clone();
        for (path, leaf) in edits {
            match leaf {
                Some(leaf) => after.insert(path.clone(), leaf.clone()),
                None => after.remove(path),
            };
        }
        let shown = event::unflatten(&after);
        if !self.is_calendar {
            event::validate(&shown, self.view.as_ref().map(|view| &view.event))?;
        }
        if after.len() > event::FIELDS_MAX {
            return Err(invalid("", format!("an event has at most {} fields", event::FIELDS_MAX)));
        }
        Ok(shown)
    }
}

/// Members of an event that Fasti derives, which nobody writes.
const DERIVED: [&str; 3] = ["uid", "created", "updated"];

impl Ledger {
    pub(crate) fn present(&self, uid: &str) -> Present {
        Present { is_calendar: is_calendar(uid), flat: self.flat(uid), view: self.event(uid) }
    }

    /// A publication about a policy.
    pub(crate) fn publish(
        &mut self,
        time: i64,
        policy: &PolicyEvent,
    ) -> Result<Written, CommandError> {
        let uid = policy.uid();
        let present = self.present(&uid);
        check_condition(&policy.condition, present.view.as_ref())?;
        let patch = policy.patch(present.view.as_ref().map(|view| &view.event))?;
        let written = self.apply(time, &uid, &present, |flat| {
            let edits = event::merge_patch(flat, &patch)?;
            // Another spelling of the same content must not require a new approval.
            let is_change = edits.keys().any(|path| !is_verbatim(path));
            Ok(if is_change { edits } else { FieldEdits::new() })
        })?;
        Ok(Written { warnings: policy.warnings.clone(), ..written })
    }

    pub(crate) fn put(
        &mut self,
        time: i64,
        uid: &str,
        mut wanted: Object,
        condition: &Condition,
    ) -> Result<Written, CommandError> {
        check_uid(uid)?;
        if let Some(own) = wanted.get("uid")
            && own != uid
        {
            return Err(invalid(
                "uid",
                format!("the event's uid is {own}, but it is put at {uid:?}"),
            ));
        }
        wanted.entry("@type").or_insert(json!("Event"));
        let present = self.present(uid);
        check_condition(condition, present.view.as_ref())?;
        strip(&mut wanted);
        let wanted = event::flatten(&wanted)?;
        self.apply(time, uid, &present, |flat| Ok(event::replace(flat, &wanted)))
    }

    pub(crate) fn patch(
        &mut self,
        time: i64,
        uid: &str,
        mut patch: Object,
        condition: &Condition,
    ) -> Result<Written, CommandError> {
        let present = self.existing(uid, condition)?;
        if let Some(own) = patch.get("uid")
            && own != uid
        {
            return Err(invalid("uid", "an event keeps its uid; put a new one instead".into()));
        }
        strip(&mut patch);
        self.apply(time, uid, &present, |flat| event::merge_patch(flat, &patch))
    }

    pub(crate) fn cancel(
        &mut self,
        time: i64,
        uid: &str,
        condition: &Condition,
    ) -> Result<Written, CommandError> {
        let present = self.existing(uid, condition)?;
        let status = present.view.as_ref().map_or("status", |view| event::status_of(&view.event));
        let patch = Object::from_iter([(status.to_owned(), json!("cancelled"))]);
        self.apply(time, uid, &present, |flat| event::merge_patch(flat, &patch))
    }

    pub(super) fn existing(
        &mut self,
        uid: &str,
        condition: &Condition,
    ) -> Result<Present, CommandError> {
        let present = self.present(uid);
        // What is said of calendars is said by other requests, which see to it that it is sound.
        if present.view.is_none() || present.is_calendar {
            return Err(CommandError::UnknownEvent(uid.to_owned()));
        }
        check_condition(condition, present.view.as_ref())?;
        Ok(present)
    }

    /// Writes a field over all values that it has, whichever shows: that is what ends a conflict.
    pub(crate) fn write_value(
        &mut self,
        time: i64,
        uid: &str,
        path: &str,
        value: Value,
    ) -> Result<Written, CommandError> {
        let present = self.present(uid);
        self.apply(time, uid, &present, |flat| {
            let mut edits = event::merge_patch(flat, &nested(path, value))?;
            if let Some(leaf) = flat.get(path) {
                edits.entry(path.to_owned()).or_insert_with(|| Some(leaf.clone()));
            }
            Ok(edits)
        })
    }

    /// Makes an event what it was, but for how it was written in another program.
    pub(crate) fn restore(
        &mut self,
        time: i64,
        uid: &str,
        content: Object,
    ) -> Result<(), CommandError> {
        let present = self.present(uid);
        let mut wanted = event::flatten(&content)?;
        let kept = present.flat.iter().filter(|(path, _)| event::is_kept(path));
        wanted.extend(kept.map(|(path, leaf)| (path.clone(), leaf.clone())));
        self.apply(time, uid, &present, |flat| Ok(event::replace(flat, &wanted))).map(|_| ())
    }

    /// Writes the edits, unless the event would not be valid or nothing would change.
    pub(crate) fn apply(
        &mut self,
        time: i64,
        uid: &str,
        present: &Present,
        edit: impl FnOnce(&Flat) -> Result<FieldEdits, CommandError>,
    ) -> Result<Written, CommandError> {
        if let Some(why) = self.events.problem(&self.pages, &self.graph, uid) {
            return Err(CommandError::NotAllowed(format!(
                "this version of the program fails at merging event {uid:?} ({why}): upgrade this node, then edit it"
            )));
        }
        let mut edits = edit(&present.flat)?;
        let warnings = Vec::from_iter(self.protect_occurrences(uid, &present.flat, &mut edits)?);
        let created = present.view.is_none();
        let mut shown = Object::new();
        if created || !edits.is_empty() {
            shown = present.after(&edits)?;
            mark_added(&present.flat, &mut shown, &mut edits);
            self.clear_lost(uid, &present.flat, &mut edits);
        }
        if let Some(view) = &present.view
            && edits.is_empty()
        {
            let entry = self.last_entry(uid);
            return Ok(Written::new(uid, entry, view.etag.clone(), false));
        }
        // What takes place again is in its calendar again.
        let takes_place = !present.is_calendar && !event::takes_no_place(&shown);
        if takes_place && shown.shift_remove(REMOVED).is_some() {
            edits.insert(REMOVED.to_owned(), None);
        }
        // A removal leaves no field behind that could say when it was, and what was lost may show again: the event has that
        // occurrence again.
        let may_differ = edits.values().all(Option::is_none) || self.has_lost(uid);
        let entry = self.write_event(time, uid, &present.flat, edits)?;
        if self.own(uid).is_none_or(|it| !it.is_alone) {
            // It may be this edit that moves the series.
            drop_lost(&mut shown);
        }
        let before = present.view.as_ref().map(|it| &it.event);
        self.move_bookings(time, uid, before, &shown)?;
        if may_differ {
            let etag = self.event(uid).map(|view| view.etag).unwrap_or_default();
            return Ok(Written { warnings, ..Written::new(uid, entry, etag, created) });
        }
        complete(
            &mut shown,
            uid,
            present.view.as_ref().and_then(|view| view.event.get("created")).cloned(),
            time,
        );
        let etag = event::etag(&shown);
        Ok(Written { warnings, ..Written::new(uid, entry, etag, created) })
    }

    /// Whatever an event was edited by: who cancels gives up what was booked. Who edits one that somebody else had cancelled
    /// doesn't.
    pub(crate) fn move_bookings(
        &mut self,
        time: i64,
        uid: &str,
        before: Option<&Object>,
        event: &Object,
    ) -> Result<(), CommandError> {
        if event::takes_no_place(event) {
            if !before.is_some_and(event::takes_no_place) {
                self.release(time, uid)?;
            }
        } else if self.bookings.of_event(uid).next().is_some()
            && !event.contains_key("recurrenceRules")
        {
            // A series waits until nobody edits it any more.
            self.follow(time, uid)?;
        }
        Ok(())
    }
}

pub(super) fn strip(object: &mut Object) {
    for name in DERIVED {
        object.shift_remove(name);
    }
}

/// The merge patch that sets one path.
fn nested(path: &str, value: Value) -> Object {
    let mut keys = event::keys(path).rev();
    let mut object = Object::new();
    if let Some(last) = keys.next() {
        object.insert(last, value);
    }
    keys.fold(object, |inner, name| Object::from_iter([(name, Value::Object(inner))]))
}

pub(crate) fn check_uid(uid: &str) -> Result<(), CommandError> {
    if event::is_uid(uid) && !is_calendar(uid) {
        Ok(())
    } else {
        Err(invalid(
            "uid",
            format!(
                "{uid:?} can't name an event: uids are 1 to {} bytes without control characters, or spaces at the ends",
                event::UID_BYTES_MAX
            ),
        ))
    }
}

pub(crate) fn check_condition(
    condition: &Condition,
    view: Option<&EventView>,
) -> Result<(), CommandError> {
    let holds = match condition {
        Condition::Always => true,
        Condition::Exists => view.is_some(),
        Condition::Absent => view.is_none(),
        Condition::Matches(etags) => view.is_some_and(|view| etags.contains(&view.etag)),
    };
    if holds {
        Ok(())
    } else {
        Err(CommandError::Precondition { now: view.map(|view| view.etag.clone()) })
    }
}

pub(crate) fn invalid(path: &str, problem: String) -> CommandError {
    CommandError::Invalid { path: path.into(), problem }
}
