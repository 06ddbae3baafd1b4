//! Steps that people take in calendar apps and in their office's own calendar server.

use std::collections::BTreeMap;
use std::mem::discriminant;

use serde_json::{Value, json};

use super::Run;
use crate::histories::calendar_server::COLLECTION;
use crate::histories::icalendar::Calendar;
use crate::histories::long_text;
use crate::histories::oracles::invitations::InviteeEdit;
use crate::histories::oracles::merges::{Save, value_conflicts};
use crate::histories::oracles::read_back::{self, CalendarEdit};
use crate::histories::oracles::{copies, meetings, surprises};
use crate::histories::passages::{TEXT, WorkingCopies};
use crate::histories::step::{
    Actor, Edit, Fidelity, Fields, Item, Office, Place, User, policy_uid,
};
use crate::histories::views::{self, Periods, Snapshot};
use crate::histories::world::{SYNCED, items};

impl Run {
    pub(super) fn edit_calendar(&mut self, place: Place, item: &Item, edit: &Edit) {
        let (Some(objects), today) = (self.calendar(place), self.world.today()) else { return };
        let is_item = |object: &Calendar| match item {
            Item::Policy(policy) => object.uid() == policy_uid(policy),
            Item::Event(uid) => object.uid() == *uid,
            Item::MeetingOf(policy) => {
                let is_upcoming =
                    object.occurrences().last().is_some_and(|last| last.start.date() > today);
                object.is_series()
                    && is_upcoming
                    && object.description().contains(&format!("by policy {policy}."))
            }
        };
        let found = objects.iter().find(|(_, object)| is_item(object));
        let stamp = self.world.now().strftime("%Y%m%dT%H%M%SZ").to_string();
        let saved = match (found, edit, item) {
            (None, Edit::Create(title, day), Item::Event(uid)) => {
                vec![Calendar::appointment(uid, title, *day)]
            }
            (None, Edit::Invite(invitation), Item::Event(uid)) => {
                vec![Calendar::invitation(uid, invitation)]
            }
            // Apps hide canceled events.
            (Some((_, object)), ..) if !object.occurrences().is_empty() => {
                let Some(saved) = object.edited(edit, today, &stamp) else { return };
                saved
            }
            _ => return,
        };
        let original = found.map(|(_, object)| object);
        let conflicts = self.conflicts(place.office());
        let revised = match (item, edit) {
            (Item::Policy(policy), Edit::Revise(_)) => {
                let text = saved[0].sentences().value(TEXT);
                self.rejected.release(&text.to_string());
                self.written.add(&Fields::from_iter([(TEXT.to_owned(), text)]));
                Some((policy, WorkingCopies::read(&mut self.world, place.office())))
            }
            _ => None,
        };
        let (mut as_invitee, mut tidied) = (None, None);
        if let (Place::Synced(host), Some(original)) = (place, original) {
            self.guest_responses.add(host, original.uid(), edit);
            as_invitee = InviteeEdit::of(&self.world, host, original);
            let is_foreign = matches!(edit, Edit::Delete)
                && self.originals.is_foreign(&mut self.world, host, original.uid());
            tidied = is_foreign.then_some((host, original.uid()));
        }
        let is_shortened = revised.is_some() && self.is_shortened(place, original.unwrap());
        let pause =
            if let Edit::CutAndPaste { pause_seconds, .. } = edit { *pause_seconds } else { 0 };
        if !self.save(place, found.map(|(path, _)| path.as_str()), &saved, pause) {
            return;
        }
        let kind = discriminant(edit);
        let is_repeat = self.last_edits.insert(format!("{place:?} {item:?}"), kind) == Some(kind);
        self.settle();
        let is_down = matches!(place, Place::Synced(office) if self.world.systems.borrow().down.contains(&office));
        let mut names = Vec::from_iter(original.into_iter().chain(&saved).map(Calendar::uid));
        names.extend(found.map(|(path, _)| path.as_str()));
        if is_down || self.is_held_or_refused(place, &names) {
            return;
        }
        // Invitations get no note, so this replaces reading back.
        if let Some(as_invitee) = as_invitee {
            if self.is_undisturbed() {
                as_invitee.check(&mut self.world, edit, &mut self.findings);
            }
            return;
        }
        if original.is_none() && matches!(edit, Edit::Invite(_)) {
            self.check_booker(place, saved[0].uid());
        }
        if let Some((host, uid)) = tidied {
            copies::check_tidying(&mut self.world, host, uid, &mut self.findings);
        }
        if let Some((policy, before)) = revised {
            let versions = [original.unwrap(), &saved[0]];
            return self.check_revision(place, policy, versions, &before, is_shortened);
        }
        if self.conflicts(place.office()) > conflicts {
            return;
        }
        let moves_policy = matches!((item, edit), (Item::Policy(_), Edit::Reschedule(_)));
        if let (Item::Policy(policy), true) = (item, moves_policy)
            && self.starts_out_of_force(place.office(), policy, &saved[0])
        {
            return;
        }
        let input = match (place, item) {
            (Place::App(_), Item::Policy(_)) => "a policy in an app",
            (Place::App(_), Item::MeetingOf(_)) => "a policy's meeting in an app",
            (Place::App(_), Item::Event(_)) => "an event in an app",
            (Place::Synced(_), Item::Policy(_)) => "a policy in a synced calendar",
            (Place::Synced(_), Item::MeetingOf(_)) => "a policy's meeting in a synced calendar",
            (Place::Synced(host), Item::Event(_))
                if original
                    .and_then(Calendar::organizer)
                    .is_some_and(|own| own != host.address()) =>
            {
                read_back::UNINVITED_COPY
            }
            (Place::Synced(_), Item::Event(_)) => "an event in a synced calendar",
        };
        let (before, after) = (views::occurrences(objects.values()), self.calendar(place).unwrap());
        if let (Edit::CutAndPaste { .. }, Some(original)) = (edit, original) {
            let shown = views::occurrences(after.values());
            meetings::check_paste(original, &saved, &shown, &mut self.findings);
        }
        let sharers = self.sharers(place);
        let mut read = |office: Office| match item {
            Item::Policy(policy) | Item::MeetingOf(policy) => {
                self.world.find(office.operator(), &format!("/v1/events/{}", policy_uid(policy)))
            }
            Item::Event(_) => Value::Null,
        };
        let working_copy = &read(place.office());
        let other_working_copies: Vec<Value> = sharers.into_iter().map(read).collect();
        CalendarEdit {
            input,
            original,
            saved: &saved,
            before: &before,
            edit,
            is_repeat,
            working_copy,
            other_working_copies: &other_working_copies,
            moves_policy,
        }
        .check(&Vec::from_iter(after.values()), &mut self.findings);
    }

    /// A calendar states an outcome with a new note, a warning or a conflict.
    fn check_revision(
        &mut self,
        place: Place,
        policy: &str,
        [original, saved]: [&Calendar; 2],
        before: &WorkingCopies,
        is_shortened: bool,
    ) {
        let after = WorkingCopies::read(&mut self.world, place.office());
        self.written.check(&after, &mut self.findings);
        let [before, after] = [before, &after].map(|side| side.field(policy, TEXT));
        let objects = self.calendar(place).unwrap();
        let current = objects.values().filter(|object| object.uid() == original.uid());
        let (old, notes) = (original.notes(), Vec::from_iter(current.flat_map(Calendar::notes)));
        if is_shortened {
            let (fields, versions) = ([before, after], [original, saved]);
            return copies::check_shortened_edit(fields, versions, &notes, &mut self.findings);
        }
        let is_undone = notes.iter().any(|note| note.contains("undone") && !old.contains(note));
        // That note excuses only the loss of a pending passage, and never that of the edit.
        let replaces = notes.iter().any(|note| note.contains("in place of"));

        // An edit can also join a conflict that was already open, or open one that hides an amendment's.
        let clashes = after.conflicts.len() > before.conflicts.len()
            || after.rivals().count() > before.rivals().count()
            || value_conflicts(after) > value_conflicts(before);

        let outcome = if is_undone {
            "not_applied"
        } else if replaces || clashes {
            "conflict"
        } else {
            ""
        };
        let (base, sent) = (original.sentences(), saved.sentences());
        let state = self.world.find(place.office().operator(), &format!("/v1/policies/{policy}"));
        // A user can edit and save the text that another office wrote there, although this office has yet to get it.
        let knows_rival = self.is_shared(place) && !self.world.network.is_connected();
        let merges = state["state"] == "approved" && !knows_rival;
        let input = if matches!(place, Place::App(_)) {
            "a save in an app"
        } else {
            "an edit in a synced calendar"
        };
        Save { input, name: TEXT, base: &base, sent: &sent, outcome, merges, knows_rival }
            .check([before, after], &mut self.findings);
    }

    /// Notes stay at one office, so another office that shares the calendar may write over them.
    fn check_booker(&mut self, place: Place, uid: &str) {
        if !self.is_undisturbed() || self.is_shared(place) {
            return;
        }
        let objects = self.calendar(place).unwrap();
        if let Some(item) = objects.values().find(|object| object.uid() == uid) {
            self.locations.check_booker(&mut self.world, place.office(), item, &mut self.findings);
        }
    }

    fn is_shared(&self, place: Place) -> bool {
        !self.sharers(place).is_empty()
    }

    /// The other offices that sync an office's calendar server.
    fn sharers(&self, place: Place) -> Vec<Office> {
        let Place::Synced(host) = place else { return Vec::new() };
        let systems = self.world.systems.borrow();
        let offices = systems.connections.values().filter(|other| other.host == host);
        offices.map(|other| other.office).filter(|office| *office != host).collect()
    }

    /// Whether a server's copy cannot hold its event's text.
    fn is_shortened(&mut self, place: Place, copy: &Calendar) -> bool {
        let Place::Synced(host) = place else { return false };
        if self.world.systems.borrow().calendars[&host].fidelity != Fidelity::ShortensText {
            return false;
        }
        let whole = views::app_calendar(&mut self.world, Actor(host, User::Rita));
        let mut versions = whole.values().filter(|object| object.uid() == copy.uid()).chain([copy]);
        versions.any(|object| long_text::is_in(object.description()))
    }

    pub(super) fn restore_calendar(&mut self, office: Office) {
        let Some(backup) = self.calendar_backups.remove(&office) else { return };
        self.rejected.release_all();
        // No erasure reaches a backup.
        for text in backup.items.values() {
            self.texts.send(Calendar::parse(text).uid(), text);
        }
        self.world.systems.borrow_mut().down.remove(&office);
        self.settle();
        let before = Snapshot::take(&mut self.world, office);
        self.world.systems.borrow_mut().calendars.insert(office, backup);
        self.settle();
        surprises::calendar_restore(
            &before,
            &Snapshot::take(&mut self.world, office),
            &mut self.findings,
        );
        let connections = self.world.systems.borrow().connections.clone();
        for connection in connections.values().filter(|connection| connection.host == office) {
            self.reject_held_changes(connection.office);
        }
    }

    pub(super) fn reject_held_changes(&mut self, office: Office) {
        if !self.world.systems.borrow().connections.contains_key(&office) {
            return;
        }
        let line = format!("POST /v1/subscriptions/{SYNCED}/resolve");
        let response = self.world.send(office.operator(), &line, &json!({ "keep": "fasti" }));
        if !response.is_success() {
            self.findings.add(read_back::fault("rejecting held changes"), response.text());
        }
    }

    fn calendar(&mut self, place: Place) -> Option<BTreeMap<String, Calendar>> {
        match place {
            Place::App(by) => Some(views::app_calendar(&mut self.world, by)),
            Place::Synced(office) => views::synced_calendar(&self.world, office),
        }
    }

    /// The first object replaces the one at `path`, and none deletes it. Returns false if the server refuses.
    fn save(
        &mut self,
        place: Place,
        mut path: Option<&str>,
        objects: &[Calendar],
        pause_seconds: u32,
    ) -> bool {
        if objects.is_empty() {
            return self.store(place, path.unwrap(), None);
        }
        objects.iter().enumerate().all(|(index, object)| {
            self.world.wait(if index > 0 { pause_seconds } else { 0 });
            let collection =
                if matches!(place, Place::App(_)) { "/dav/calendars/default/" } else { COLLECTION };
            let path = path
                .take()
                .map_or_else(|| format!("{collection}{}.ics", object.uid()), String::from);
            self.texts.send(object.uid(), &object.to_string());
            self.store(place, &path, Some(object.to_string()))
        })
    }

    pub(super) fn store(&mut self, place: Place, path: &str, text: Option<String>) -> bool {
        let by = match place {
            Place::App(by) => by,
            Place::Synced(office) => {
                let mut systems = self.world.systems.borrow_mut();
                let server = systems.calendars.get_mut(&office).unwrap();
                match text {
                    Some(text) => server.store(path, &text),
                    None => drop(server.items.remove(path)),
                }
                return true;
            }
        };
        let line = format!("{} {path}", if text.is_some() { "PUT" } else { "DELETE" });
        let text = text.unwrap_or_default();
        let response = self.send_and_answer(by, &line, |run, line| {
            run.world.request(by, line, &[("content-type", "text/calendar")], text.clone())
        });
        self.record(response).is_success()
    }

    /// Whether the saved start is now the policy's first day, on which it is suspended or canceled. The edit then reads back
    /// in the terms, because a policy's event spans only the days on which it binds the office.
    fn starts_out_of_force(&mut self, office: Office, policy: &str, saved: &Calendar) -> bool {
        let Some(start) = saved.occurrences().first().map(|first| first.start.date()) else {
            return false;
        };
        let terms = views::terms(&mut self.world, office, policy, start);
        let periods = Periods::parse(&terms["timeline"]);
        let Some((first, _, standing)) = periods.0.first() else { return false };
        *first == start && ["suspended", "cancelled"].contains(&standing.as_str())
    }

    fn conflicts(&mut self, office: Office) -> usize {
        items(&self.world.get(office.operator(), "/v1/conflicts")["conflicts"]).len()
    }

    /// Whether a synced calendar's subscription lists an item, by one of its UIDs or its path, as held or refused.
    ///
    /// No other warning there excuses an edit. One that was undone needs a note in its copy.
    fn is_held_or_refused(&mut self, place: Place, names: &[&str]) -> bool {
        let Place::Synced(office) = place else { return false };
        let subscription =
            self.world.get(office.operator(), &format!("/v1/subscriptions/{SYNCED}"));
        let problem = subscription["problem"].as_str().unwrap_or_default();

        let is_left_out =
            problem.contains("held for a decision") || problem.contains("cannot import");
        // Only the first refused item is named.
        let is_listed =
            problem.ends_with(" more)") || names.iter().any(|name| problem.contains(name));
        is_left_out && is_listed
    }
}
