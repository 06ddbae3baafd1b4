//! Writing our own entries: they go on top of all that we hold, through the gate that all entries go through,
//! and share a signature for each step.

use super::Ledger;
use crate::booking::resource::{Grant, Reservation};
use crate::error::CommandError;
use crate::events::event::FieldEdits;
use crate::ids::{EntryHash, Incarnation, LogId, OfficeId};
use crate::log::entry::{About, BODY_BYTES_MAX, Body, Entry, Link, PARENTS_MAX};
use crate::log::graph::Index;
use crate::log::row::Verdict;
use crate::log::writer::next_place;
use crate::statement::{EventEdit, Role, Statement};

impl Ledger {
    /// Whether this office is a member as far as it knows.
    pub(crate) fn is_member(&self) -> bool {
        self.roster().member(&self.office()).is_some()
    }

    /// Whether this office has yet to receive the entry that admitted it.
    pub(crate) fn is_newcomer(&self) -> bool {
        !self.is_member() && !self.roster().removed().contains_key(&self.office())
    }

    /// What an office is called; empty if nobody has heard of it.
    pub(crate) fn name_of(&self, office: &OfficeId) -> String {
        self.roster().known(office).map(|member| member.name.clone()).unwrap_or_default()
    }

    /// An office as people know it, with the first digits of its key, as two may have one name.
    pub(crate) fn called(&self, office: &OfficeId) -> String {
        match self.roster().known(office) {
            Some(member) => format!("{} ({office:?})", member.name),
            None => office.to_string(),
        }
    }

    /// Writes the edits of an event. Nothing is written if the change would be too large.
    pub(crate) fn write_edits(
        &mut self,
        uid: &str,
        edits: FieldEdits,
        time: i64,
    ) -> Result<EntryHash, CommandError> {
        self.write(&edited(uid, edits), time)
    }

    /// Whether others wait for our word on their bookings.
    pub(crate) fn owes_grants(&self) -> bool {
        self.may_grant() && self.bookings.next_grant(&self.origin()).is_some()
    }

    fn may_grant(&self) -> bool {
        !self.catching_up && self.bookings.is_asked() && self.may_write()
    }

    /// Whether this office is a member that writes.
    pub(crate) fn may_write(&self) -> bool {
        let member = self.roster().member(&self.office());
        member.is_some_and(|it| it.roles != [Role::Auditor])
    }

    /// This office, as others knew it first.
    pub(crate) fn origin(&self) -> OfficeId {
        let tips: Vec<_> = self.graph.tips().collect();
        self.roster().origin(&self.graph, self.office(), &tips)
    }

    /// Grants what others asked for: whether they get it was decided by the order in which it counts. All at once, and
    /// each only once, so that nothing goes round in circles.
    pub(crate) fn grant_requests(&mut self, time: i64) {
        let office = self.origin();
        let mut before = None;
        while self.may_grant()
            && let Some(next) = self.bookings.next_grant(&office)
            && before.as_ref() != Some(&next)
        {
            let (resource, requests) = next.clone();
            before = Some(next);
            let grant = Statement::Reservation(Reservation::Grant(Grant { resource, requests }));
            if let Err(error) = self.write(&grant, time) {
                self.alarms.push(format!("a grant was not written: {error}; please report this"));
                return;
            }
        }
    }

    /// Writes an entry of ours on top of all that we hold and understand.
    pub(crate) fn write(
        &mut self,
        statement: &Statement,
        time: i64,
    ) -> Result<EntryHash, CommandError> {
        let mut parents: Vec<_> =
            self.graph.tips().map(|index| self.graph.node(index).hash).collect();
        let log = self.writer.own_log(&self.graph, &mut self.pages);
        parents.sort();
        // More than that come of a liar: the rest lies under what is written next.
        parents.truncate(PARENTS_MAX);
        self.write_on(parents, log, statement, time)
    }

    /// Writes edits of an event as somebody did who knew of these entries and no others: in another log than ours, as
    /// what stands there knows of all before it.
    pub(crate) fn write_edits_aside(
        &mut self,
        parents: Vec<EntryHash>,
        uid: &str,
        edits: FieldEdits,
        log: Incarnation,
        time: i64,
    ) -> Result<EntryHash, CommandError> {
        // A run is of one log.
        self.writer.seal(&mut self.graph);
        self.writer.aside = Some(log);
        let log = LogId { author: self.office(), incarnation: log };
        let hash = self.write_on(parents, log, &edited(uid, edits), time);
        self.writer.seal(&mut self.graph);
        hash
    }

    fn write_on(
        &mut self,
        mut parents: Vec<EntryHash>,
        log: LogId,
        statement: &Statement,
        time: i64,
    ) -> Result<EntryHash, CommandError> {
        let (kind, body) = statement.encode();
        if body.len() > BODY_BYTES_MAX {
            return Err(CommandError::TooLarge { size: body.len(), max: BODY_BYTES_MAX });
        }
        let (seq, prev) = next_place(&self.graph, self.network, &log);
        if seq > 1 {
            parents.retain(|hash| *hash != prev);
        }
        let below: Vec<_> =
            parents.iter().chain([&prev]).filter_map(|hash| self.graph.index(hash)).collect();
        self.require_kind(kind, &below)?;
        let (about, counter) = self.name(statement, &below);
        let person = self.person.as_ref().map_or("", |person| &person.name).into();
        let body = Ok(Body { salt: self.writer.salt(), person, statement: body });
        let link = Link { rules: self.rules(), parents, time, kind, about, counter, body };
        let entry = Entry { log, seq, prev, link };
        let hash = entry.hash();
        let at = self.append(hash, entry.clone(), None);
        let verdict = self.graph.node(at).verdict;
        match verdict {
            Verdict::Accepted => {}
            Verdict::Deferred => self.alarms.push(
                "this node writes under rules that it doesn't understand itself: upgrade it".into(),
            ),
            Verdict::Rejected(why) => self
                .alarms
                .push(format!("our own entry {hash} is rejected ({why:?}); please report this")),
        }
        self.writer.add(at, entry, &mut self.graph);
        Ok(hash)
    }

    /// What an entry of ours is about, and the number of its operations.
    fn name(&mut self, statement: &Statement, parents: &[Index]) -> (About, u32) {
        let about = statement.event().map(|uid| self.events.about(uid)).unwrap_or_default();
        let Statement::Edit(edit) = statement else { return (about, 0) };
        let Self { events, pages, graph, .. } = self;
        let highest = events.highest_under(pages, graph, &about, parents);
        (about, highest.saturating_add(edit.fields.len() as u32))
    }
}

fn edited(uid: &str, edits: FieldEdits) -> Statement {
    Statement::Edit(EventEdit { uid: uid.to_owned(), fields: edits.into_iter().collect() })
}
