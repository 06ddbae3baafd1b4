//! The people who edit, at random offices, few events so that edits meet. What they are told is
//! remembered: an answer is a promise (invariant 3).

use std::collections::BTreeMap;

use fasti_core::collection::Place;
use fasti_core::command::{
    ActivateLevel, Cancel, Condition, ConflictKind, ConflictView, ConflictsQuery, Discard,
    EditCalendar, Event, Patch, Put, Resolve, Save, Written,
};
use fasti_core::level::Level;
use fasti_core::policy::{PolicyEvent, PolicyKind};
use fasti_core::{Answer, Command, Reply, RequestId};
use serde_json::{Value, json};

use crate::life::Life;
use crate::life::requests::Asked;
use crate::oracles::published::Publishing;
use crate::oracles::{Broken, Invariant};
use crate::world::lies::MARK;
use crate::world::{Happening, MILLISECOND};

/// What clients remember.
#[derive(Default)]
pub(crate) struct Clients {
    /// The etag of a write, until it is read back.
    pub(crate) etags: BTreeMap<RequestId, String>,
    /// Conflicts that somebody saw.
    pub(crate) conflicts: Vec<ConflictView>,
    edits: u64,
}

impl Life {
    /// Somebody edits something somewhere, and plans the next edit.
    pub(crate) fn edit(&mut self) -> Result<(), Broken> {
        let max = self.world.scenario.clients.edits_max;
        if !self.world.unkind || (max > 0 && self.clients.edits >= max) {
            return Ok(());
        }
        self.world
            .some_time(self.world.scenario.clients.edit_every_ms * MILLISECOND, Happening::Edit);
        if (1..=self.clients.edits).contains(&self.world.scenario.faults.activate_after_edits)
            && self.world.stats.activations == 0
            && let Some(admin) = self.world.some_admin()
        {
            let request = ActivateLevel { level: Level::NEWEST, force: true };
            self.request(admin, Asked::Activate, request.into())?;
        }
        let at = self.world.rng.below(self.world.offices.len() as u64) as usize;
        if self.world.offices[at].core.is_none() {
            return Ok(());
        }
        loop {
            self.clients.edits += 1;
            let (uid, command) = self.command();
            // Some programs publish several things at once: they share a step.
            let goes_on = matches!(command, Command::Publish(_))
                && !self.world.scenario.clients.publish_only
                && self.world.rng.chance(0.5);
            let asked = match command {
                Command::Conflicts(_) => Asked::Conflicts,
                Command::Publish(PolicyEvent { kind, .. }) => {
                    let entries = self.world.offices[at].disk.rows.len();
                    Asked::Write {
                        at: self.world.now,
                        publishing: Some(Publishing { kind, entries }),
                    }
                }
                _ => Asked::Write { at: self.world.now, publishing: None },
            };
            let text = || format!("{command:?}");
            self.world.note(at, "asked", text().as_bytes(), text);
            let written = self.ask(at, asked, command);
            if let (Some(uid), Some(written)) = (uid, written) {
                self.ask(at, Asked::ReadBack { written }, Command::Event(Event { uid }));
            }
            if !goes_on {
                return self.work(at);
            }
        }
    }

    /// A random command, and the event that it is about if there is just one.
    fn command(&mut self) -> (Option<String>, Command) {
        if self.world.scenario.clients.publish_only {
            let policy = self.publication(PolicyKind::Start);
            return (None, Command::Publish(policy));
        }
        let events = self.world.scenario.clients.events;
        let rng = &mut self.world.rng;
        let uid = format!("event-{}", rng.below(events));
        let room = rng.below(4);
        let condition = if rng.chance(0.1) { Condition::Exists } else { Condition::Always };
        let object = |value: Value| value.as_object().cloned().unwrap_or_default();
        if self.world.scenario.clients.titles_only {
            let title = format!("Title {}", self.clients.edits);
            let event = object(json!({ "title": title, "start": "2024-04-01T09:00:00" }));
            return (
                Some(uid.clone()),
                Command::Put(Put { uid, event, condition: Condition::Always }),
            );
        }
        match rng.below(100) {
            0..25 => {
                let kinds = [
                    PolicyKind::Start,
                    PolicyKind::Start,
                    PolicyKind::Update,
                    PolicyKind::End,
                    PolicyKind::Cancel,
                ];
                let kind = rng.pick(&kinds).copied().unwrap_or(PolicyKind::Start);
                (None, Command::Publish(self.publication(kind)))
            }
            25..50 => {
                let mut event = object(json!({
                    "@type": "Event",
                    "title": format!("Title {room}"),
                    "start": format!("2024-04-{:02}T09:00:00", 1 + rng.below(28)),
                    "duration": "PT1H",
                    "keywords": { "a": true },
                    "locations": { "1": { "@type": "Location", "name": format!("Room {room}") } },
                    "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "weekly" }],
                }));
                if rng.chance(0.5) {
                    event.insert("example.org:x".into(), json!(rng.below(1_000_000) as i64));
                }
                if rng.chance(0.7) {
                    return (Some(uid.clone()), Command::Put(Put { uid, event, condition }));
                }
                // As calendar apps do.
                let calendar = if room > 0 { format!("calendar {room}") } else { "default".into() };
                let name = if rng.chance(0.5) { Place::name_of(&uid) } else { "same.ics".into() };
                event.insert("uid".into(), json!(uid));
                let save =
                    Save { uid: uid.clone(), event, place: Place { calendar, name }, condition };
                (Some(uid), Command::Save(save))
            }
            50..85 => {
                let patch = match rng.below(8) {
                    0 => json!({ "title": format!("Title {}", rng.below(3)) }),
                    6 => {
                        json!({ "fasti:calendar": (room > 0).then(|| format!("calendar {room}")) })
                    }
                    7 => json!({ "fasti:name": (room > 0).then_some("same.ics") }),
                    1 => json!({ "locations": { "1": { "name": format!("Room {room}") } } }),
                    2 => json!({ "locations": { format!("{room}"): { "@type": "Location" } } }),
                    3 => json!({ "priority": room, "description": Value::Null }),
                    4 => json!({ "description": "x".repeat(rng.below(2000) as usize) }),
                    // Now and then, or there are more conflicts than a page holds.
                    5 if rng.chance(0.2) => {
                        // Beside those who move the series.
                        let day = 1 + rng.below(28);
                        let start = format!("2024-04-{day:02}T1{room}:00:00");
                        let patch = rng.chance(0.8).then(|| json!({ "start": start }));
                        json!({ "recurrenceOverrides": { format!("2024-04-{day:02}T09:00:00"): patch } })
                    }
                    _ => json!({ "keywords": { format!("k{room}"): true, "a": Value::Null } }),
                };
                (Some(uid.clone()), Command::Patch(Patch { uid, patch: object(patch), condition }))
            }
            85..88 => (Some(uid.clone()), Command::Cancel(Cancel { uid, condition })),
            88 => (Some(uid.clone()), Command::Discard(Discard { uid, condition })),
            89 => {
                let calendar = format!("calendar {room}");
                let title = format!("Title {}", rng.below(3));
                let patch = rng.chance(0.7).then(|| object(json!({ "title": title })));
                (None, Command::EditCalendar(EditCalendar { calendar, patch }))
            }
            90..95 => (None, Command::Conflicts(ConflictsQuery::default())),
            _ => match self.clients.conflicts.pop() {
                Some(conflict) => {
                    // Nobody keeps what a liar forged: it would be honestly written then.
                    let is_honest = |value: &Value| !value.to_string().contains(MARK);
                    let values = conflict.values.iter().map(|it| it.value.clone());
                    let values: Vec<Value> = values.filter(is_honest).collect();
                    let choices = conflict.choices.iter().map(|it| it.keep.clone());
                    let keeps: Vec<Value> = match conflict.kind {
                        ConflictKind::Field => values,
                        ConflictKind::Cancelled | ConflictKind::Occurrence | ConflictKind::Time => {
                            choices.collect()
                        }
                        // Not everybody may decide those.
                        _ => return (None, Command::Conflicts(ConflictsQuery::default())),
                    };
                    let keep = self.world.rng.pick(&keeps).cloned().unwrap_or(json!("neither"));
                    (None, Command::Resolve(Resolve { conflict: conflict.id, keep }))
                }
                None => (None, Command::Conflicts(ConflictsQuery::default())),
            },
        }
    }

    fn publication(&mut self, kind: PolicyKind) -> PolicyEvent {
        let number = match self.world.scenario.clients.publish_only {
            true => self.clients.edits,
            false => self.world.rng.below(self.world.scenario.clients.events),
        };
        let day = |month: u64, day: u64| format!("2024-{month:02}-{:02}", 1 + day);
        let start = day(4, self.world.rng.below(28));
        let end = day(9, self.world.rng.below(28));
        let mut payload = json!({ "policy_id": format!("P-{number}"), "start_date": start });
        if kind == PolicyKind::End || self.world.rng.chance(0.3) {
            payload["end_date"] = json!(end);
        }
        if self.world.rng.chance(0.3) {
            payload["note"] = json!({ "level": self.world.rng.below(5) });
        }
        if self.world.scenario.clients.crosses_days && kind != PolicyKind::Start {
            let name = if kind == PolicyKind::End { "end_date" } else { "start_date" };
            let day = day(5 + self.world.rng.below(4), 0);
            payload = json!({ "policy_id": payload["policy_id"], name: day });
        }
        let payload = payload.as_object().cloned().unwrap_or_default();
        PolicyEvent::new(kind, payload)
            .unwrap_or_else(|error| unreachable!("a sound publication: {error}"))
    }

    /// An edit was answered as written.
    pub(crate) fn wrote(&mut self, at: usize, when: u64, written: &Written) -> Result<(), Broken> {
        self.world.stats.edits += 1;
        if let Some(meter) = &mut self.world.meter {
            meter.published(written.entry, when);
        }
        let own = self.world.offices[at].id;
        self.oracles.answered_for(&self.world, at, std::iter::once((written.entry, own)))
    }

    /// Nothing can have come between a write and the reading that was asked for with it.
    pub(crate) fn read_back(
        &mut self,
        at: usize,
        written: RequestId,
        reply: Reply,
    ) -> Result<(), Broken> {
        let Some(etag) = self.clients.etags.remove(&written) else { return Ok(()) };
        match reply {
            Ok(Answer::Event(view)) if view.etag == etag => Ok(()),
            reply => {
                let detail =
                    format!("office {at} wrote an event with etag {etag} and then shows {reply:?}");
                Err(Broken::new(Invariant::AnsweredIsKept, detail))
            }
        }
    }
}
