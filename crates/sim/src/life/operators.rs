//! Simulated operators, who subscribe external systems at their office, and pause, change, replay and remove them. This also
//! imports the edits that users make in those systems. `oracles::deliveries` checks the results.
//!
//! The main loop calls [`Life::operate`] at random intervals. A plain subscription's callback gets publications instead of
//! events. `at` is the index of an office.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_calendar::ical;
use fasti_model::command::{
    Answer, Command, DeliveriesQuery, EditSubscription, ImportEdit, Replay, Replayed, Reply,
    SkipCatchUp, Unsubscribe,
};
use fasti_model::systems::{
    NewSubscription, Secret, Start, SubscriptionEdit, SubscriptionId, Target,
};
use fasti_replication::notice::systems::Filter;
use fasti_state::backup;
use serde_json::json;

use crate::life::Life;
use crate::life::requests::{Operation, Purpose};
use crate::oracles::{Broken, Invariant};
use crate::world::lies::FORGED_PREFIX;
use crate::world::{Happening, MILLISECOND};

/// What a subscription needs at the end of a run.
struct Repair {
    id: SubscriptionId,
    should_resume: bool,
}

impl Life {
    /// Performs a random action on a subscription of a random honest office.
    pub(crate) fn operate(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults {
            return Ok(());
        }
        self.world.schedule_random(
            self.world.scenario.systems.operate_every_ms * MILLISECOND,
            Happening::Operate,
        );
        let honest =
            |at: &usize| self.world.is_honest(*at) && self.world.offices[*at].core.is_some();
        let honest: Vec<usize> = (0..self.world.offices.len()).filter(honest).collect();
        let Some(at) = self.world.rng.pick(&honest).copied() else { return Ok(()) };
        let all = Vec::from_iter(self.world.offices[at].disk.outbox.subscriptions.keys().copied());
        let Some(id) = self.world.rng.pick(&all).copied() else { return self.subscribe(at) };
        if (all.len() as u64) < self.world.scenario.systems.per_office {
            return self.subscribe(at);
        }

        let room = self.world.offices[at].disk.outbox.subscriptions[&id].filter.room;
        if room.is_some() && self.world.rng.chance(0.7) {
            let edit = self.external_room_edit(at, id);
            return self.operation(at, Operation::Read, Command::ImportEdit(edit));
        }
        let system = id.to_string();
        let (operation, command) = match self.world.rng.below(100) {
            0..5 => return self.subscribe(at),
            5..10 => (Operation::Unsubscribe, Command::Unsubscribe(Unsubscribe { system })),
            10..40 => (Operation::Edit, self.toggle_pause(at, id)),
            40..50 => {
                let target = Some(target("elsewhere"));
                let edit = SubscriptionEdit { target, ..SubscriptionEdit::default() };
                (Operation::Edit, Command::EditSubscription(EditSubscription { system, edit }))
            }
            50..58 => {
                let filter = Some(if room.is_some() {
                    Filter { room, ..Filter::default() }
                } else {
                    self.random_filter()
                });
                let edit = SubscriptionEdit { filter, ..SubscriptionEdit::default() };
                (Operation::Edit, Command::EditSubscription(EditSubscription { system, edit }))
            }
            58..68 => {
                let uid = self.some_event();
                let what = Replayed::Event(uid.clone());
                (Operation::Event(id, uid), Command::Replay(Replay { system, what }))
            }
            68..76 => (Operation::Dead, replay_dead(system)),
            76..84 => {
                let since = self.some_moment(at);
                let what = Replayed::Since(since);
                (Operation::Since(id, since), Command::Replay(Replay { system, what }))
            }
            84..92 => match self.external_edit(at, id) {
                Some(edit) => (Operation::Read, Command::ImportEdit(edit)),
                None => (Operation::List, list()),
            },
            _ => (Operation::List, list()),
        };
        self.operation(at, operation, command)
    }

    fn operation(
        &mut self,
        at: usize,
        operation: Operation,
        command: Command,
    ) -> Result<(), Broken> {
        if let Command::Unsubscribe(Unsubscribe { system }) = &command {
            self.oracles.deliveries.expect_removal(system);
        }
        self.request(at, Purpose::Operation(operation), command)
    }

    /// Subscribes a system from the beginning. Plain callbacks take turns among four kinds: working copies, effective
    /// versions, approved versions, and starts only. Other systems get everything.
    pub(crate) fn subscribe_to_all(&mut self, at: usize) -> Result<(), Broken> {
        let filter = match self.world.scenario.systems.plain.then_some(at % 4) {
            Some(2) => Filter { approved: true, ..Filter::default() },
            Some(3) => Filter { types: ["policy_start".into()].into(), ..Filter::default() },
            _ => Filter::default(),
        };
        self.subscribe_from(at, Start::Beginning, filter)
    }

    fn subscribe(&mut self, at: usize) -> Result<(), Broken> {
        let start = match self.world.rng.below(4) {
            0 => Start::Now,
            1 => Start::Time(self.some_moment(at)),
            _ => Start::Beginning,
        };
        let filter = match self.world.scenario.systems.rooms {
            true => {
                let Some((room, _)) = self.world.rng.pick(&self.bookers.known) else {
                    return Ok(());
                };
                Filter { room: Some(*room), ..Filter::default() }
            }
            false => self.random_filter(),
        };
        self.subscribe_from(at, start, filter)
    }

    fn subscribe_from(&mut self, at: usize, start: Start, filter: Filter) -> Result<(), Broken> {
        self.world.stats.systems += 1;
        let name = format!("system-{}", self.world.stats.systems);
        let mut target = target(&name);
        if self.world.scenario.systems.plain {
            target.options =
                json!({ "format": "plain", "effective": at % 4 == 1, "proposals": true })
                    .to_string()
                    .into();
        }
        let new = NewSubscription { name, target, filter, start, secret: Secret(vec![1; 32]) };
        self.operation(at, Operation::Subscribe { start }, Command::Subscribe(new))
    }

    /// A random filter. Most systems get everything.
    fn random_filter(&mut self) -> Filter {
        let set = |kinds: &[&str]| kinds.iter().map(|kind| (*kind).to_owned()).collect();
        match self.world.rng.below(10) {
            0 => Filter {
                types: set(&["policy_start", "policy_cancel", "event_cancel"]),
                ..Filter::default()
            },
            1 => Filter { calendars: set(&["policies"]), ..Filter::default() },
            2 | 3 => {
                let offices = self
                    .world
                    .offices
                    .iter()
                    .filter(|office| office.started)
                    .map(|office| office.id);
                let offices: BTreeSet<_> = offices.filter(|_| self.world.rng.chance(0.5)).collect();
                Filter { offices, ..Filter::default() }
            }
            4 => Filter { approved: true, ..Filter::default() },
            5 => Filter { types: set(&["policy_start"]), ..Filter::default() },
            _ => Filter::default(),
        }
    }

    fn some_event(&mut self) -> String {
        let number = self.world.rng.below(self.world.scenario.clients.events);
        match self.world.rng.chance(0.5) {
            true => format!("event-{number}"),
            false => format!("policy-P-{number}"),
        }
    }

    /// A random edit or deletion that a user makes in a system's copy of an event.
    fn external_edit(&mut self, at: usize, subscription: SubscriptionId) -> Option<ImportEdit> {
        let system = self.world.systems.all.get(&subscription)?;
        let uids: Vec<&String> = system.copies.keys().collect();
        let uid = (*self.world.rng.pick(&uids)?).clone();
        let copy = &system.copies[&uid].delivery.event;
        // Importing a forged value would make it an honest office's edit.
        if !copy.contains_key("start") || serde_json::to_string(copy).ok()?.contains(FORGED_PREFIX)
        {
            return None;
        }

        let store = &self.world.offices[at].disk.store;
        // The version that the office and the system last had in common.
        let agreed = fasti_outbox::agreed(&**store, subscription, &uid).ok().flatten();
        // The system usually supplies the version that the edit is based on.
        let before = match agreed {
            Some(agreed) if self.world.rng.chance(0.8) => {
                let before: Option<Object> = serde_json::from_slice(&agreed.receipt).ok();
                let before = before.filter(|before| before.contains_key("start"));
                before.map(|before| (ical::as_read(&before), agreed.heads))
            }
            _ => None,
        };

        let number = self.world.rng.below(4);
        let mut event = ical::as_read(copy);
        let (field, value) = match number {
            0 => ("title", json!(format!("Title {}", self.world.rng.below(3)))),
            1 => ("description", json!("from there")),
            _ => ("priority", json!(self.world.rng.below(4))),
        };
        event.insert(field.into(), value);
        let is_deleted = self.world.rng.chance(0.1);
        let event = if is_deleted { None } else { Some(event) };
        let receipt = serde_json::to_vec(&event.clone().unwrap_or_default()).unwrap_or_default();
        Some(ImportEdit {
            subscription,
            uid,
            event,
            before,
            calendar: None,
            receipt,
            owner: Default::default(),
        })
    }

    /// A user adds an event to a room's calendar at a contested hour, or moves or deletes one.
    fn external_room_edit(&mut self, at: usize, subscription: SubscriptionId) -> ImportEdit {
        let day = 1 + self.world.rng.below(3);
        let hour = 9 + self.world.rng.below(self.world.scenario.clients.hours);
        let start = json!(format!("2024-04-{day:02}T{hour:02}:00:00"));
        if self.world.rng.chance(0.5)
            && let Some(mut edit) = self.external_edit(at, subscription)
        {
            if let Some(event) = &mut edit.event {
                event.insert("start".into(), start);
                edit.receipt = serde_json::to_vec(event).unwrap_or_default();
            }
            return edit;
        }

        let uid = format!("meeting-{}", self.world.rng.below(24));
        let event = json!({ "@type": "Event", "uid": uid, "start": start, "timeZone": "Etc/UTC", "duration": "PT1H" });
        let receipt = event.to_string().into_bytes();
        let event = event.as_object().cloned();
        ImportEdit {
            subscription,
            uid,
            event,
            before: None,
            calendar: None,
            receipt,
            owner: Default::default(),
        }
    }

    /// The beginning of time, or a moment in the last 20 seconds.
    fn some_moment(&mut self, at: usize) -> i64 {
        let wall = self.world.clocks(at).wall;
        match self.world.rng.chance(0.5) {
            true => i64::MIN,
            false => wall - self.world.rng.below(20_000) as i64,
        }
    }

    /// Resumes a subscription that is paused or gone, and pauses any other.
    fn toggle_pause(&self, at: usize, id: SubscriptionId) -> Command {
        let subscription = self.world.offices[at].disk.outbox.subscriptions.get(&id);
        let paused = subscription.is_some_and(|subscription| subscription.pause.is_none());
        set_paused(id, paused)
    }

    /// Acts as an operator at the end of a run: resumes paused subscriptions, replays dead deliveries, and replays everything
    /// after a restore. With `hurry`, it also resumes those with outstanding deliveries, which retries them at once.
    pub(crate) fn clear_deliveries(&mut self, at: usize, hurry: bool) -> Result<(), Broken> {
        // A restored office without peers holds its deliveries until its operator ends the wait.
        if matches!(backup::is_catching_up(&*self.world.offices[at].disk.store), Ok(true))
            && self.world.linked_with(at).is_empty()
        {
            self.operation(at, Operation::SkipCatchUp, SkipCatchUp {}.into())?;
        }
        let outbox = &self.world.offices[at].disk.outbox;
        let repairs: Vec<Repair> = outbox
            .subscriptions
            .values()
            .map(|subscription| {
                let id = subscription.id;
                let outstanding = || outbox.owed.iter().filter(|((other, _), _)| *other == id);
                let should_hurry = hurry && outstanding().next().is_some();
                let should_resume = subscription.pause.is_some() || should_hurry;
                Repair { id, should_resume }
            })
            .collect();

        for Repair { id, should_resume } in repairs {
            if should_resume {
                self.operation(at, Operation::Edit, set_paused(id, false))?;
            }
            if self.oracles.deliveries.to_replay(id) {
                let what = Replayed::Since(i64::MIN);
                let replay = Command::Replay(Replay { system: id.to_string(), what });
                self.operation(at, Operation::Since(id, i64::MIN), replay)?;
            }
        }
        self.operation(at, Operation::List, list())
    }

    /// Handles the response to an operator's request.
    pub(crate) fn handle_operator_reply(
        &mut self,
        at: usize,
        operation: Operation,
        reply: Reply,
    ) -> Result<(), Broken> {
        match (operation, reply) {
            (Operation::Subscribe { start }, Ok(Answer::Subscription(view))) => {
                self.oracles.extend_coverage(view.id, start);
                Ok(())
            }
            (Operation::Edit, Ok(Answer::Subscription(_)))
            | (Operation::Unsubscribe | Operation::SkipCatchUp, Ok(Answer::Done(()))) => Ok(()),
            (Operation::Read, Ok(Answer::TakenOver(taken))) => {
                self.world.stats.taken_over += u64::from(taken);
                Ok(())
            }
            (Operation::Event(id, uid), Ok(Answer::Replayed(_))) => {
                self.world.stats.replayed += 1;
                self.oracles.deliveries.note_replayed_event(id, uid);
                Ok(())
            }
            (Operation::Dead, Ok(Answer::Replayed(count))) => {
                self.world.stats.replayed += count;
                Ok(())
            }
            (Operation::Since(id, since), Ok(Answer::Replayed(_))) => {
                self.world.stats.replayed += 1;
                self.oracles.extend_coverage(id, Start::Time(since));
                Ok(())
            }
            (Operation::List, Ok(Answer::Deliveries((deliveries, more)))) => {
                self.oracles.check_listed(&self.world, at, &deliveries, more)
            }
            (_, Err(error)) => self.oracles.refused(&self.world, at, &error),
            (operation, Ok(answer)) => {
                let detail = format!("office {at} answered {operation:?} by {answer:?}");
                Err(Broken::new(Invariant::NothingOwedVanishes, detail))
            }
        }
    }
}

fn target(name: &str) -> Target {
    Target { url: format!("https://{name}.example/hook"), options: r#"{"effective":false}"#.into() }
}

fn set_paused(id: SubscriptionId, paused: bool) -> Command {
    let edit = SubscriptionEdit { paused: Some(paused), ..SubscriptionEdit::default() };
    Command::EditSubscription(EditSubscription { system: id.to_string(), edit })
}

fn replay_dead(system: String) -> Command {
    Command::Replay(Replay { system, what: Replayed::Dead { from: i64::MIN, to: i64::MAX } })
}

fn list() -> Command {
    Command::Deliveries(DeliveriesQuery { limit: 1000, ..DeliveriesQuery::default() })
}
