//! What an external system says of an event, as an edit of this office. It was made by somebody who knew what the system
//! had been told and nothing else: where the event was changed here since then, both are changes that were made at
//! once, and are merged, or shown as a conflict, as those of two offices are.

use fasti_calendar::ical;
use serde_json::json;

use crate::error::{CommandError, Condition, Object};
use crate::events::event::{self, FieldEdits, Flat};
use crate::handlers::calendar::{check_uid, invalid};
use crate::handlers::reserve::Times;
use crate::ids::{EntryHash, Incarnation, LogId, ResourceId};
use crate::ledger::Ledger;
use crate::ledger::lost::mark_added;
use crate::log::graph::Index;
use crate::model::ImportEdit;
use crate::statement::Statement;

impl Ledger {
    /// As [`Ledger::take_over`], of the calendar of a room: what is there books it, and what is taken out there gives it up.
    pub(crate) fn take_over_in_room(
        &mut self,
        time: i64,
        aside: Incarnation,
        said: &ImportEdit,
        room: ResourceId,
    ) -> Result<Vec<EntryHash>, CommandError> {
        let uid = &said.uid;
        self.bookings.refresh(&self.graph);
        self.register(&room)?;
        let was_booked = self.bookings.of_event(uid).any(|it| it == room);
        let by = self.event(uid).and_then(|it| it.office);
        let is_ours = by.is_some_and(|it| self.roster().keys(&self.origin()).contains(&it));
        if said.event.as_ref().is_none_or(event::takes_no_place) {
            // Who clears a room's calendar has no say in others' events, nor in those that have another room.
            let rooms: Vec<_> =
                self.bookings.of_event(uid).filter(|it| self.bookings.is_booked(it, uid)).collect();
            if is_ours && (rooms == [room] || rooms.is_empty() && !was_booked) {
                return self.take_over(time, aside, said);
            }
            self.release_of(time, uid, vec![room])?;
            return Ok(said.before.as_ref().map(|it| it.1.clone()).unwrap_or_default());
        }
        let heads = self.take_over(time, aside, said)?;
        // It was moved here from another room's calendar, which was read first.
        if is_ours
            && !was_booked
            && said.before.is_none()
            && event::takes_no_place(&self.event_of(uid)?)
        {
            let back = Object::from_iter([("status".to_owned(), json!("confirmed"))]);
            self.patch(time, uid, back, &Condition::Always)?;
        }
        // What was given up here, and is still there as it has not been told, asks for nothing.
        let is_put_in = said.before.as_ref().is_none_or(|it| event::takes_no_place(&it.0));
        if (is_put_in || !was_booked)
            && !self.bookings.is_booked(&room, uid)
            && let Some(view) = self.event(uid).filter(|it| !event::takes_no_place(&it.event))
            && let Ok(times) = Times::of(&view.event, time)
            && !times.is_over(time)
        {
            self.claim(time, room, uid, times, true)?;
        }
        Ok(heads)
    }

    /// Writes it; gives the latest entries that have changed the event, as far as the system knows of them now. `aside`
    /// names a log that is new.
    pub(crate) fn take_over(
        &mut self,
        time: i64,
        aside: Incarnation,
        said: &ImportEdit,
    ) -> Result<Vec<EntryHash>, CommandError> {
        let ImportEdit { uid, event, before, calendar, .. } = said;
        check_uid(uid)?;
        let present = self.present(uid);
        let Some(view) = &present.view else {
            // What is left there of an event that was erased is on its way out.
            let is_left = before.is_some() && self.was_erased(uid);
            if let Some(event) = event
                && !event::takes_no_place(event)
                && !is_left
            {
                let mut event = event.clone();
                if let Some(calendar) = calendar {
                    event.entry("fasti:calendar").or_insert_with(|| json!(calendar));
                }
                self.put(time, uid, event, &Condition::Always)?;
            }
            return Ok(self.latest_of(uid));
        };
        let known;
        let (before, heads): (_, Vec<Index>) = match before {
            Some((before, heads)) => {
                (before, heads.iter().filter_map(|hash| self.graph.index(hash)).collect())
            }
            // Two that have the same uid were made at once, as far as anybody knows.
            None => {
                known = ical::as_read(&view.event);
                (&known, Vec::new())
            }
        };
        let mut wanted = match event {
            Some(event) => {
                let mut changed = ical::changed(before, event);
                // How it is written is no edit where nobody knows who wrote it first.
                if said.before.is_none() {
                    changed.remove(ical::KEPT);
                }
                event::replace_members(&changed, before, event)?
            }
            None => {
                let status = event::status_of(&view.event).to_owned();
                event::merge_patch(
                    &Flat::new(),
                    &Object::from_iter([(status, json!("cancelled"))]),
                )?
            }
        };
        if said.before.is_none() && self.is_kept_back(uid, &present.flat, &FieldEdits::new()) {
            self.meet_private(uid, &present.flat, &mut wanted)?;
        }
        let latest = self.latest_of(uid);
        let hashes: Vec<EntryHash> = heads.iter().map(|at| self.graph.node(*at).hash).collect();
        if !hashes.is_empty() && self.is_erased(&self.events.about(uid), &heads) {
            return Ok(hashes);
        }
        self.protect_occurrences(uid, &present.flat, &mut wanted)?;
        let is_kept_back = self.is_kept_back(uid, &present.flat, &wanted);
        if hashes == latest || is_kept_back {
            self.apply(time, uid, &present, |flat| Ok(event::carried_over(flat, &wanted)))?;
            return Ok(self.latest_of(uid));
        }
        let flat = self.flat_at(uid, |at| self.graph.is_ancestor(at, &heads)).unwrap_or_default();
        let mut edits = event::carried_over(&flat, &wanted);
        edits.retain(|path, leaf| present.flat.get(path) != leaf.as_ref());
        if edits.is_empty() {
            // What is there is what is here, or older.
            return Ok(if said.before.is_some() { hashes } else { latest });
        }
        // A value that was written here since came there by a delivery whose answer was lost: it is no second opinion.
        for at in self.history_of(uid).iter().filter(|at| !self.graph.is_ancestor(**at, &heads)) {
            if let Some(Statement::Edit(ours)) = self.statement(*at) {
                edits.retain(|path, leaf| {
                    !ours.fields.iter().any(|it| it.0 == *path && it.1 == *leaf)
                });
            }
        }
        if edits.is_empty() {
            return Ok(hashes);
        }
        let mut shown = present.after(&edits)?;
        mark_added(&flat, &mut shown, &mut edits);
        // On top of our admission, without which we had no say, and of what erased an event of this name before.
        let admissions = self.roster().member(&self.office()).into_iter();
        let ground = admissions.flat_map(|it| it.admissions()).chain(self.erasures_of(uid));
        let ground = ground.map(|at| self.graph.node(at).hash);
        let mut parents: Vec<EntryHash> = ground.chain(hashes).collect();
        parents.sort();
        parents.dedup();
        let aside = self.aside(uid, &heads).unwrap_or(aside);
        let entry = self.write_edits_aside(parents, uid, edits, aside, time)?;
        if let Some(view) = self.event(uid) {
            let before = present.view.as_ref().map(|it| &it.event);
            self.move_bookings(time, uid, before, &view.event)?;
        }
        Ok(vec![entry])
    }

    /// A private event is on both sides, and nobody knows which is newer. Its text has no history, and can't have two values: so
    /// none of it is taken away or written over.
    fn meet_private(
        &self,
        uid: &str,
        here: &Flat,
        there: &mut FieldEdits,
    ) -> Result<(), CommandError> {
        there.retain(|path, leaf| leaf.is_some() && path != "privacy");
        if self.own(uid).is_none() {
            return Ok(());
        }
        if let Some(path) = ["title", "description"]
            .into_iter()
            .find(|it| there.contains_key(*it) && here.contains_key(*it))
        {
            let problem =
                "this private event has another one here: write the same there, or delete it there";
            return Err(invalid(path, problem.into()));
        }
        there.retain(|path, _| !here.contains_key(path));
        Ok(())
    }

    /// The log that was written aside last, if what stands in it knows of no more changes of the event than these.
    fn aside(&self, uid: &str, heads: &[Index]) -> Option<Incarnation> {
        let log = LogId { author: self.office(), incarnation: self.writer.aside? };
        let tip = [self.graph.index(&self.graph.last(&log)?.hash)?];
        let knows_more =
            |at: &Index| self.graph.is_ancestor(*at, &tip) && !self.graph.is_ancestor(*at, heads);
        (!self.history_of(uid).iter().any(knows_more)).then_some(log.incarnation)
    }
}
