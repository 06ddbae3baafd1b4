//! Simulated users who edit at random offices. They use few events, so that edits are concurrent. Each successful write is
//! recorded, because it must survive (invariant 3).
//!
//! The main loop calls [`Life::edit`] at random intervals. A write to one event is followed by a read of it, which must show
//! that write. `at` is the index of the office that gets the request.

use std::collections::BTreeMap;

use fasti_base::error::{Condition, Object, Written};
use fasti_base::level::Level;
use fasti_core::RequestId;
use fasti_events::collection::Place;
use fasti_model::command::{
    ActivateLevel, Answer, Cancel, Command, ConflictKind, ConflictView, ConflictsQuery, Discard,
    EditCalendar, Event, Patch, Put, Reply, Resolve, Save,
};
use fasti_policy::{PolicyEvent, PolicyKind};
use serde_json::{Value, json};

use crate::life::Life;
use crate::life::requests::Purpose;
use crate::oracles::published::Publishing;
use crate::oracles::{Broken, Invariant};
use crate::rng::Rng;
use crate::world::lies::FORGED_PREFIX;
use crate::world::{Happening, MILLISECOND};

/// What clients remember.
#[derive(Default)]
pub(crate) struct Clients {
    /// The etag of a write, until it is read back.
    pub(crate) etags: BTreeMap<RequestId, String>,
    /// The conflicts in the last list, to be resolved.
    pub(crate) conflicts: Vec<ConflictView>,
    edits: u64,
}

impl Life {
    /// Makes an edit at a random office, and schedules the next one.
    pub(crate) fn edit(&mut self) -> Result<(), Broken> {
        let max = self.world.scenario.clients.edits_max;
        let has_reached_max = max > 0 && self.clients.edits >= max;
        if !self.world.injects_faults || has_reached_max {
            return Ok(());
        }
        self.world.schedule_random(
            self.world.scenario.clients.edit_every_ms * MILLISECOND,
            Happening::Edit,
        );
        self.activate_if_due()?;

        let at = self.world.some_office();
        if self.world.offices[at].core.is_none() {
            return Ok(());
        }

        loop {
            self.clients.edits += 1;
            let (uid, command) = self.command();
            // Some programs publish several things at once: they share a step.
            let has_more = matches!(command, Command::Publish(_))
                && !self.world.scenario.clients.publish_only
                && self.world.rng.chance(0.5);
            let purpose = self.purpose_of(at, &command);

            let text = || format!("{command:?}");
            self.world.note(at, "asked", text().as_bytes(), text);
            let written = self.ask(at, purpose, command);
            if let (Some(uid), Some(written)) = (uid, written) {
                self.ask(at, Purpose::ReadBack { written }, Command::Event(Event { uid }));
            }
            if !has_more {
                return self.work(at);
            }
        }
    }

    /// Lets an admin activate the newest feature level after the scenario's number of edits, where 0 means never. This is
    /// repeated before each edit until it succeeds.
    fn activate_if_due(&mut self) -> Result<(), Broken> {
        let after_edits = self.world.scenario.faults.activate_after_edits;
        let is_due = after_edits > 0 && self.clients.edits >= after_edits;
        if !is_due || self.world.stats.activations > 0 {
            return Ok(());
        }
        let Some(admin) = self.world.some_admin() else { return Ok(()) };
        let request = ActivateLevel { level: Level::NEWEST, force: true };
        self.request(admin, Purpose::Activate, request.into())
    }

    fn purpose_of(&self, at: usize, command: &Command) -> Purpose {
        let publishing = match command {
            Command::Conflicts(_) => return Purpose::Conflicts,
            Command::Publish(PolicyEvent { kind, .. }) => {
                Some(Publishing { kind: *kind, entries: self.world.offices[at].disk.rows.len() })
            }
            _ => None,
        };
        Purpose::Write { at: self.world.now, publishing }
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
        // One small number picks the room, title and calendar, so that concurrent edits often agree and often clash.
        let variant = rng.below(4);
        let condition = if rng.chance(0.1) { Condition::Exists } else { Condition::Always };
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
                let mut event = random_event(rng, variant);
                if rng.chance(0.7) {
                    return (Some(uid.clone()), Command::Put(Put { uid, event, condition }));
                }
                // As calendar apps do.
                let calendar =
                    if variant > 0 { format!("calendar {variant}") } else { "default".into() };
                let name = if rng.chance(0.5) { Place::name_of(&uid) } else { "same.ics".into() };
                event.insert("uid".into(), json!(uid));
                let save =
                    Save { uid: uid.clone(), event, place: Place { calendar, name }, condition };
                (Some(uid), Command::Save(save))
            }
            50..85 => {
                let patch = random_patch(rng, variant);
                (Some(uid.clone()), Command::Patch(Patch { uid, patch: object(patch), condition }))
            }
            85..88 => (Some(uid.clone()), Command::Cancel(Cancel { uid, condition })),
            88 => (Some(uid.clone()), Command::Discard(Discard { uid, condition })),
            89 => {
                let calendar = format!("calendar {variant}");
                let title = format!("Title {}", rng.below(3));
                let patch = rng.chance(0.7).then(|| object(json!({ "title": title })));
                (None, Command::EditCalendar(EditCalendar { calendar, patch }))
            }
            90..95 => (None, Command::Conflicts(ConflictsQuery::default())),
            _ => (None, self.resolution()),
        }
    }

    /// Resolves a conflict from the last list, or else requests a new list.
    fn resolution(&mut self) -> Command {
        let list = || Command::Conflicts(ConflictsQuery::default());
        let Some(conflict) = self.clients.conflicts.pop() else { return list() };
        let keeps: Vec<Value> = match conflict.kind {
            ConflictKind::Field => {
                // Keeping a forged value would make it an honest office's edit.
                let values = conflict.values.iter().map(|side| side.value.clone());
                values.filter(|value| !value.to_string().contains(FORGED_PREFIX)).collect()
            }
            ConflictKind::Cancelled | ConflictKind::Occurrence | ConflictKind::Time => {
                conflict.choices.iter().map(|choice| choice.keep.clone()).collect()
            }
            // Not every office may decide the other kinds.
            _ => return list(),
        };
        let keep = self.world.rng.pick(&keeps).cloned().unwrap_or(json!("neither"));
        Command::Resolve(Resolve { conflict: conflict.id, keep })
    }

    /// A publication of a random policy, which starts in April 2024 and may end in September.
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

        // Sends only one of the two days, from May to August. Concurrent ones can then put the end before the start.
        if self.world.scenario.clients.crosses_days && kind != PolicyKind::Start {
            let name = if kind == PolicyKind::End { "end_date" } else { "start_date" };
            let day = day(5 + self.world.rng.below(4), 0);
            payload = json!({ "policy_id": payload["policy_id"], name: day });
        }
        let mut payload = payload.as_object().cloned().unwrap_or_default();
        // A cancellation applies at once, so a later last day would contradict it.
        if kind == PolicyKind::Cancel {
            payload.shift_remove("end_date");
        }
        PolicyEvent::new(kind, payload)
            .unwrap_or_else(|error| unreachable!("a sound publication: {error}"))
    }

    /// Records a successful edit, which was requested at the time `when`.
    pub(crate) fn wrote(&mut self, at: usize, when: u64, written: &Written) -> Result<(), Broken> {
        self.world.stats.edits += 1;
        if let Some(meter) = &mut self.world.meter {
            meter.published(written.entry, when);
        }
        let own = self.world.offices[at].id;
        self.oracles.claim_in_response(&self.world, at, std::iter::once((written.entry, own)))
    }

    /// Checks that an event has the ETag of its write. The read was queued with that write, so no other can intervene.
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

fn object(value: Value) -> Object {
    value.as_object().cloned().unwrap_or_default()
}

fn random_event(rng: &mut Rng, variant: u64) -> Object {
    let mut event = object(json!({
        "@type": "Event",
        "title": format!("Title {variant}"),
        "start": format!("2024-04-{:02}T09:00:00", 1 + rng.below(28)),
        "duration": "PT1H",
        "keywords": { "a": true },
        "locations": { "1": { "@type": "Location", "name": format!("Room {variant}") } },
        "recurrenceRules": [{ "@type": "RecurrenceRule", "frequency": "weekly" }],
    }));
    if rng.chance(0.5) {
        event.insert("example.org:x".into(), json!(rng.below(1_000_000) as i64));
    }
    event
}

fn random_patch(rng: &mut Rng, variant: u64) -> Value {
    match rng.below(8) {
        0 => json!({ "title": format!("Title {}", rng.below(3)) }),
        1 => json!({ "locations": { "1": { "name": format!("Room {variant}") } } }),
        2 => json!({ "locations": { format!("{variant}"): { "@type": "Location" } } }),
        3 => json!({ "priority": variant, "description": Value::Null }),
        4 => json!({ "description": "x".repeat(rng.below(2000) as usize) }),
        // An override can conflict with a move of the series. It is rare, or the conflicts would exceed one page.
        5 if rng.chance(0.2) => {
            let day = 1 + rng.below(28);
            let start = format!("2024-04-{day:02}T1{variant}:00:00");
            let patch = rng.chance(0.8).then(|| json!({ "start": start }));
            json!({ "recurrenceOverrides": { format!("2024-04-{day:02}T09:00:00"): patch } })
        }
        6 => json!({ "fasti:calendar": (variant > 0).then(|| format!("calendar {variant}")) }),
        7 => json!({ "fasti:name": (variant > 0).then_some("same.ics") }),
        _ => json!({ "keywords": { format!("k{variant}"): true, "a": Value::Null } }),
    }
}
