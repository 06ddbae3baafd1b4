//! The end of a step: what events have become, for readers and followers; and what was edited two ways.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use serde_json::{Value, json};

use super::{Finished, Ledger};
use crate::disk::{Pages, Table};
use crate::error::Object;
use crate::events::document::Author;
use crate::events::event::{self, Flat};
use crate::events::place::is_calendar;
use crate::ids::OfficeId;
use crate::ledger::lost::drop_lost;
use crate::log::graph::Index;
use crate::model::{Appended, EventView};
use crate::mutation::{Mutation, is};
use crate::state::documents::Changed;
use crate::state::rows::{
    CHANGES, ChangeRow, EVENT_COUNT, LAST_NUMBER, Stored, change_place, show,
};

/// A member of an event that this version can't merge: why.
const PROBLEM: &str = "fasti:problem";

/// What has changed, for those who follow.
#[derive(Default)]
pub(super) struct Changes {
    /// The number of the last change: see [`Table::Changes`].
    pub(super) last: u64,
    /// Those of this step.
    pending: Vec<Change>,
}

/// By which entry, and which events are different.
struct Change {
    entry: Index,
    uids: Vec<String>,
    /// It is the entry that says which.
    is_edit: bool,
}

impl Changes {
    /// Others than those that an entry edits are different with it.
    pub(super) fn add(&mut self, entry: Index, uids: Vec<String>) {
        self.pending.push(Change { entry, uids, is_edit: false });
    }

    /// An entry was taken.
    pub(super) fn taken(&mut self, entry: Index, uids: Vec<String>, is_edit: bool) {
        self.pending.push(Change { entry, uids, is_edit });
    }

    /// What no entry says: events are different as a peer has it, or it was erased which ones earlier changes were about.
    pub(super) fn tell(&mut self, pages: &mut Pages, uids: Vec<String>) {
        self.store(pages, [ChangeRow { entry: None, uids: Some(uids) }].into_iter());
        self.last += 1;
        pages.put_as(Table::Meta, LAST_NUMBER.as_bytes(), &self.last);
    }

    fn store(&self, pages: &mut Pages, new: impl Iterator<Item = ChangeRow>) {
        let mut new = new.peekable();
        let mut next = self.last + 1;
        while new.peek().is_some() {
            let (key, place) = change_place(next);
            let mut rows: Vec<ChangeRow> = match place {
                0 => Vec::new(),
                _ => pages.read_as(Table::Changes, &key).unwrap_or_default(),
            };
            rows.extend(new.by_ref().take(CHANGES - place));
            next += (rows.len() - place) as u64;
            pages.put_as(Table::Changes, &key, &rows);
        }
    }
}

impl Ledger {
    /// Gives every change its number, and stores what events have become.
    pub(crate) fn finish(&mut self) -> Finished {
        self.writer.seal(&mut self.graph);
        let mut changed = self.events.save(&mut self.pages);
        self.note_bookings();
        if !self.owned.is_empty() {
            let named =
                self.changes.pending.iter().flat_map(|it| it.uids.iter().cloned()).collect();
            for uid in self.take_owned(&named) {
                if !changed.iter().any(|it| it.0 == uid) {
                    changed.push((uid, Changed::default()));
                }
            }
        }
        let answered = self.note_answers(&changed);
        let (mut numbers, mut appended) = (BTreeMap::new(), Vec::new());
        let pending = std::mem::take(&mut self.changes.pending);
        if !pending.is_empty() {
            let row = |it: &Change| ChangeRow {
                entry: Some(it.entry),
                uids: (!it.is_edit).then(|| it.uids.clone()),
            };
            self.changes.store(&mut self.pages, pending.iter().map(row));
        }
        for (number, Change { entry, uids, .. }) in (self.changes.last + 1..).zip(pending) {
            self.changes.last = number;
            numbers.extend(uids.iter().map(|uid| (uid.clone(), number)));
            appended.push(self.appended(entry, number, uids));
        }
        if !appended.is_empty() {
            self.pages.put_as(Table::Meta, LAST_NUMBER.as_bytes(), &self.changes.last);
        }
        for (uid, changed) in changed {
            let number = numbers.get(&uid).copied().unwrap_or(self.changes.last);
            let event = self.event_anew(&uid);
            self.find_conflicts(&uid, &changed, event.as_ref());
            self.find_ends(&uid, &changed);
            self.find_lost(&uid, &changed, event.as_ref().map(|it| &it.event));
            if let Some(why) = self.events.problem(&self.pages, &self.graph, &uid) {
                self.leave(&uid, &why, self.graph.len().saturating_sub(1));
            }
            // Private details stay while a hold or a removal can still overturn the erasure.
            if event.is_none()
                && self.was_erased(&uid)
                && self.erasures_of(&uid).all(|at| !self.erasures.open.contains(&at))
            {
                self.pages.remove(Table::Own, uid.as_bytes());
            }
            let (is_event, is_there) = (!is_calendar(&uid), event.is_some());
            let rsvps = event.as_ref().map(|it| self.rsvps(&uid, &it.event)).unwrap_or_default();
            let was_there = show(&mut self.pages, &uid, number, event, rsvps);
            self.verified(&uid);
            if is_event && is_there != was_there {
                self.approvals.note_found_anew(&uid);
                self.events.count = match is_there {
                    true => self.events.count + 1,
                    false => self.events.count - 1,
                };
                self.pages.put_as(Table::Meta, EVENT_COUNT.as_bytes(), &self.events.count);
            }
        }
        for (uid, event) in answered {
            let number = numbers.get(&uid).copied().unwrap_or(self.changes.last);
            let rsvps = self.rsvps(&uid, &event.event);
            show(&mut self.pages, &uid, number, Some(event), rsvps);
        }
        self.find_contested_policies();
        for uid in std::mem::take(&mut self.conflicts.booked) {
            self.find_moved(&uid);
        }
        self.events.close();
        Finished { fresh: self.writer.take_fresh(), appended }
    }

    /// An entry about a resource may change what becomes of others' bookings, and names none of them.
    fn note_bookings(&mut self) {
        let mut changed = self.bookings.take_changed(&self.graph);
        self.conflicts.booked.extend(changed.iter().cloned());
        if changed.is_empty() || is(Mutation::Untold) {
            return;
        }
        for uid in self.changes.pending.iter().flat_map(|it| &it.uids) {
            changed.remove(uid);
        }
        if let (false, Some(last)) = (changed.is_empty(), self.changes.pending.last()) {
            let cause = last.entry;
            self.changes.add(cause, changed.into_iter().collect());
        }
    }

    /// Events that nobody edited, and that get another answer from a resource. Apps fetch what a change names.
    fn note_answers(&mut self, edited: &[(String, Changed)]) -> BTreeMap<String, EventView> {
        let mut answered = self.answered_anew();
        for (uid, _) in edited {
            answered.remove(uid);
        }
        let mut unnamed: BTreeSet<String> = answered.keys().cloned().collect();
        for uid in self.changes.pending.iter().flat_map(|it| &it.uids) {
            unnamed.remove(uid);
        }
        if !unnamed.is_empty() {
            self.changes.add(self.graph.len().saturating_sub(1), unnamed.into_iter().collect());
        }
        answered
    }

    fn appended(&self, at: Index, number: u64, uids: Vec<String>) -> Appended {
        let node = self.graph.node(at);
        let person = self.person_of(at).unwrap_or_default();
        let author = self.graph.author(at);
        Appended { number, hash: node.hash, author, time: node.time, person, uids }
    }

    /// When an entry was written that wrote a value, by its author's clock.
    fn time_of(&self, by: &Author) -> Option<i64> {
        self.graph.index_by_prefix(by).map(|at| self.graph.node(at).time)
    }

    /// An event as its edits make it.
    pub(super) fn event_anew(&self, uid: &str) -> Option<EventView> {
        let (events, pages, graph) = (&self.events, &self.pages, &self.graph);
        let own = self.own(uid);
        if let Some(own) = own.as_ref().filter(|it| it.is_alone) {
            let mut event = event::unflatten(&own.over(Flat::new()));
            complete(&mut event, uid, Some(utc(own.created)), own.updated);
            return Some(view(uid, Some(self.office()), event));
        }
        let fields = events.fields(pages, graph, uid)?;
        let first = events.created(pages, graph, uid).and_then(|by| graph.index_by_prefix(&by));
        let created = first.map_or(0, |at| graph.node(at).time);
        let office = first.map(|at| graph.author(at));
        if let Some(why) = events.problem(pages, graph, uid) {
            // It stays as it was.
            let before: Option<Stored> = pages.read_as(Table::Views, uid.as_bytes());
            let mut event = before.map(|it| it.object()).unwrap_or_default();
            if event.is_empty() {
                complete(&mut event, uid, None, created);
            }
            event.insert(PROBLEM.into(), json!(why));
            return Some(view(uid, office, event));
        }
        let latest = fields.values().max_by_key(|it| (it.counter, it.by));
        let mut updated = latest.and_then(|it| self.time_of(&it.by)).unwrap_or(created);
        let mut event = event::unflatten(fields.iter().map(|(path, it)| (path, &it.leaf)));
        if let Some(own) = own {
            let shared = fields.into_iter().map(|(path, it)| (path, it.leaf)).collect();
            event = event::unflatten(&own.over(shared));
            updated = updated.max(own.updated);
        }
        drop_lost(&mut event);
        complete(&mut event, uid, Some(utc(created)), updated);
        Some(view(uid, office, event))
    }
}

fn view(uid: &str, office: Option<OfficeId>, event: Object) -> EventView {
    EventView { uid: uid.to_owned(), etag: event::etag(&event), office, event }
}

/// Adds the members that are derived from the log: an event's uid and when it was made and changed.
pub(crate) fn complete(event: &mut Object, uid: &str, created: Option<Value>, updated: i64) {
    event.insert("uid".into(), json!(uid));
    event.insert("created".into(), created.unwrap_or_else(|| utc(updated)));
    event.insert("updated".into(), utc(updated));
}

/// A UTCDateTime of RFC 8984, in whole seconds.
pub(crate) fn utc(millis: i64) -> Value {
    let seconds = Timestamp::from_second(millis.div_euclid(1000)).unwrap_or(Timestamp::UNIX_EPOCH);
    json!(seconds.to_string())
}
