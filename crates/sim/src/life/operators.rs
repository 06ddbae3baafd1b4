//! The people who subscribe external systems at their office, and pause, change, replay and remove them. Leaves what
//! must follow to `deliveries`.

use std::collections::BTreeSet;

use fasti_calendar::ical;
use fasti_core::command::{
    DeliveriesQuery, EditSubscription, ImportEdit, Object, Replay, Replayed, SkipCatchUp,
    Unsubscribe,
};
use fasti_core::outbox::{
    self, Filter, NewSubscription, Secret, Start, SubscriptionEdit, SubscriptionId, Target,
};
use fasti_core::{Answer, Command, Reply, backup};
use serde_json::json;

use crate::life::Life;
use crate::life::requests::{Asked, Operation};
use crate::oracles::{Broken, Invariant};
use crate::world::lies::MARK;
use crate::world::{Happening, MILLISECOND};

impl Life {
    /// Somebody does something about the systems of an office.
    pub(crate) fn operate(&mut self) -> Result<(), Broken> {
        if !self.world.unkind {
            return Ok(());
        }
        self.world.some_time(
            self.world.scenario.systems.operate_every_ms * MILLISECOND,
            Happening::Operate,
        );
        let honest =
            |at: &usize| self.world.is_honest(*at) && self.world.offices[*at].core.is_some();
        let honest: Vec<usize> = (0..self.world.offices.len()).filter(honest).collect();
        let Some(at) = self.world.rng.pick(&honest).copied() else { return Ok(()) };
        let all = &self.world.offices[at].disk.outbox.subscriptions;
        let (few, all): (bool, Vec<SubscriptionId>) = (
            (all.len() as u64) < self.world.scenario.systems.per_office,
            all.keys().copied().collect(),
        );
        let Some(id) = self.world.rng.pick(&all).copied().filter(|_| !few) else {
            return self.subscribe(at);
        };
        let room = self.world.offices[at].disk.outbox.subscriptions[&id].filter.room;
        if room.is_some() && self.world.rng.chance(0.7) {
            let said = self.said_of_room(at, id);
            return self.operation(at, Operation::Read, Command::ImportEdit(said));
        }
        let system = id.to_string();
        let (what, command) = match self.world.rng.below(100) {
            0..5 => return self.subscribe(at),
            5..10 => (Operation::Unsubscribe, Command::Unsubscribe(Unsubscribe { system })),
            10..40 => (Operation::Edit, self.pause(at, id)),
            40..50 => {
                let target = Some(target("elsewhere"));
                let edit = SubscriptionEdit { target, ..SubscriptionEdit::default() };
                (Operation::Edit, Command::EditSubscription(EditSubscription { system, edit }))
            }
            50..58 => {
                let filter = Some(if room.is_some() {
                    Filter { room, ..Filter::default() }
                } else {
                    self.filter()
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
            84..92 => match self.said(at, id) {
                Some(said) => (Operation::Read, Command::ImportEdit(said)),
                None => (Operation::List, list()),
            },
            _ => (Operation::List, list()),
        };
        self.operation(at, what, command)
    }

    fn operation(&mut self, at: usize, what: Operation, command: Command) -> Result<(), Broken> {
        if let Command::Unsubscribe(Unsubscribe { system }) = &command {
            self.oracles.deliveries.may_end(system);
        }
        self.request(at, Asked::Operation(what), command)
    }

    /// A system that wants all.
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
            false => self.filter(),
        };
        self.subscribe_from(at, start, filter)
    }

    fn subscribe_from(&mut self, at: usize, start: Start, filter: Filter) -> Result<(), Broken> {
        self.world.stats.systems += 1;
        let name = format!("system-{}", self.world.stats.systems);
        let mut target = target(&name);
        if self.world.scenario.systems.plain {
            target.options = json!({ "format": "plain", "effective": at % 4 == 1 }).to_string();
        }
        let new = NewSubscription { name, target, filter, start, secret: Secret(vec![1; 32]) };
        self.operation(at, Operation::Subscribe { start }, Command::Subscribe(new))
    }

    /// Most systems want all.
    fn filter(&mut self) -> Filter {
        let set = |kinds: &[&str]| kinds.iter().map(|it| (*it).to_owned()).collect();
        match self.world.rng.below(10) {
            0 => Filter {
                types: set(&["policy_start", "policy_cancel", "event_cancel"]),
                ..Filter::default()
            },
            1 => Filter { calendars: set(&["policies"]), ..Filter::default() },
            2 | 3 => {
                let offices = self.world.offices.iter().filter(|it| it.started).map(|it| it.id);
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

    /// What a system says after somebody changed something there, of what it was told before, or of what he found.
    fn said(&mut self, at: usize, subscription: SubscriptionId) -> Option<ImportEdit> {
        let system = self.world.systems.all.get(&subscription)?;
        let uids: Vec<&String> = system.copies.keys().collect();
        let uid = (*self.world.rng.pick(&uids)?).clone();
        let copy = &system.copies[&uid].delivery.event;
        // Nobody says what a liar forged: it would be honestly written then.
        if !copy.contains_key("start") || serde_json::to_string(copy).ok()?.contains(MARK) {
            return None;
        }
        let store = &self.world.offices[at].disk.store;
        let agreed = outbox::agreed(&**store, subscription, &uid).ok().flatten();
        let before = agreed.filter(|_| self.world.rng.chance(0.8)).and_then(|it| {
            let before: Object = serde_json::from_slice(&it.receipt).ok()?;
            before.contains_key("start").then(|| (ical::as_read(&before), it.heads))
        });
        let number = self.world.rng.below(4);
        let mut event = ical::as_read(copy);
        let changed = match number {
            0 => ("title", json!(format!("Title {}", self.world.rng.below(3)))),
            1 => ("description", json!("from there")),
            _ => ("priority", json!(self.world.rng.below(4))),
        };
        event.insert(changed.0.into(), changed.1);
        let event = Some(event).filter(|_| !self.world.rng.chance(0.1));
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

    /// Somebody puts an event into a room's calendar, at an hour that others want too; or moves one, or deletes it.
    fn said_of_room(&mut self, at: usize, subscription: SubscriptionId) -> ImportEdit {
        let (day, hour) = (
            1 + self.world.rng.below(3),
            9 + self.world.rng.below(self.world.scenario.clients.hours),
        );
        let start = json!(format!("2024-04-{day:02}T{hour:02}:00:00"));
        if self.world.rng.chance(0.5)
            && let Some(mut said) = self.said(at, subscription)
        {
            if let Some(event) = &mut said.event {
                event.insert("start".into(), start);
                said.receipt = serde_json::to_vec(event).unwrap_or_default();
            }
            return said;
        }
        let uid = format!("meeting-{}", self.world.rng.below(24));
        let event = json!({ "@type": "Event", "uid": uid, "start": start, "timeZone": "Etc/UTC", "duration": "PT1H" });
        let (receipt, event) = (event.to_string().into_bytes(), event.as_object().cloned());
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

    /// Before everything, or lately.
    fn some_moment(&mut self, at: usize) -> i64 {
        let wall = self.world.clocks(at).wall;
        match self.world.rng.chance(0.5) {
            true => i64::MIN,
            false => wall - self.world.rng.below(20_000) as i64,
        }
    }

    /// What is paused, or gone, goes on; else it is paused.
    fn pause(&self, at: usize, id: SubscriptionId) -> Command {
        let subscription = self.world.offices[at].disk.outbox.subscriptions.get(&id);
        let paused = subscription.is_some_and(|it| it.pause.is_none());
        resume(id, paused)
    }

    /// An operator sees to it that all goes on: what is paused, what was given up, and after a backup was restored all.
    pub(crate) fn tend(&mut self, at: usize, hurry: bool) -> Result<(), Broken> {
        // A restored office without peers holds its deliveries until its operator ends the wait.
        if matches!(backup::is_catching_up(&*self.world.offices[at].disk.store), Ok(true))
            && self.world.linked_with(at).is_empty()
        {
            self.operation(at, Operation::SkipCatchUp, SkipCatchUp {}.into())?;
        }
        let outbox = &self.world.offices[at].disk.outbox;
        let asks: Vec<(SubscriptionId, bool, bool)> = outbox
            .subscriptions
            .values()
            .map(|it| {
                let owed = || outbox.owed.iter().filter(|owed| owed.0.0 == it.id);
                let resume = it.pause.is_some() || hurry && owed().next().is_some();
                (it.id, resume, owed().any(|owed| owed.1.dead.is_some()))
            })
            .collect();
        for (id, to_resume, dead) in asks {
            if to_resume {
                self.operation(at, Operation::Edit, resume(id, false))?;
            }
            if dead {
                self.operation(at, Operation::Dead, replay_dead(id.to_string()))?;
            }
            if self.oracles.deliveries.to_replay(id) {
                let what = Replayed::Since(i64::MIN);
                let replay = Command::Replay(Replay { system: id.to_string(), what });
                self.operation(at, Operation::Since(id, i64::MIN), replay)?;
            }
        }
        self.operation(at, Operation::List, list())
    }

    /// What operators are told.
    pub(crate) fn told_operator(
        &mut self,
        at: usize,
        what: Operation,
        reply: Reply,
    ) -> Result<(), Broken> {
        match (what, reply) {
            (Operation::Subscribe { start }, Ok(Answer::Subscription(view))) => {
                self.oracles.promised_from(view.id, start);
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
                self.oracles.deliveries.promised(id, uid);
                Ok(())
            }
            (Operation::Dead, Ok(Answer::Replayed(count))) => {
                self.world.stats.replayed += count;
                Ok(())
            }
            (Operation::Since(id, since), Ok(Answer::Replayed(_))) => {
                self.world.stats.replayed += 1;
                self.oracles.promised_from(id, Start::Time(since));
                Ok(())
            }
            (Operation::List, Ok(Answer::Deliveries((deliveries, more)))) => {
                self.oracles.check_listed(&self.world, at, &deliveries, more)
            }
            (_, Err(error)) => self.oracles.refused(&self.world, at, &error),
            (what, Ok(answer)) => {
                let detail = format!("office {at} answered {what:?} by {answer:?}");
                Err(Broken::new(Invariant::NothingOwedVanishes, detail))
            }
        }
    }
}

fn target(name: &str) -> Target {
    Target { url: format!("https://{name}.example/hook"), options: "{}".into() }
}

fn resume(id: SubscriptionId, paused: bool) -> Command {
    let edit = SubscriptionEdit { paused: Some(paused), ..SubscriptionEdit::default() };
    Command::EditSubscription(EditSubscription { system: id.to_string(), edit })
}

fn replay_dead(system: String) -> Command {
    Command::Replay(Replay { system, what: Replayed::Dead { from: i64::MIN, to: i64::MAX } })
}

fn list() -> Command {
    Command::Deliveries(DeliveriesQuery { limit: 1000, ..DeliveriesQuery::default() })
}
