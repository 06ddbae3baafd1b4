//! Simulated external systems, which receive an office's deliveries. Each has a [`Mood`] that changes every few seconds,
//! and decides how it fails. Like a correct receiver, it applies only versions that are newer than its own.
//!
//! `life::operators` subscribes the systems, and `oracles::deliveries` checks what they get.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use fasti_model::systems::{Attempt, Delivery, Outcome, SubscriptionId, Tried};

use crate::world::disk::Key;
use crate::world::{Happening, MILLISECOND, SECOND, World};

/// A system's behavior for a while.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Mood {
    Well,
    /// It refuses connections.
    Down,
    /// It responds with an error.
    Failing,
    /// It responds with 429 and a delay.
    Full,
    Slow,
    /// It refuses this event.
    Picky(String),
    /// It responds with 410.
    Gone,
    /// It answers twice.
    Stutters,
    /// It applies the delivery, but its response is lost.
    Mute,
    /// The attempt times out, and arrives afterward.
    Late,
    /// It confirms the delivery without applying it.
    Forgets,
}

/// One external system.
pub(crate) struct System {
    mood: Mood,
    /// When its mood ends.
    until: u64,
    /// The delivery that it last applied for each event.
    pub(crate) copies: BTreeMap<String, Rc<Attempt>>,
    /// The deliveries that it has confirmed, by event and version.
    pub(crate) confirmed: BTreeMap<String, BTreeMap<u64, Rc<Attempt>>>,
}

impl Default for System {
    fn default() -> Self {
        Self { mood: Mood::Well, until: 0, copies: BTreeMap::new(), confirmed: BTreeMap::new() }
    }
}

impl System {
    /// Applies a delivery if it is newer than the system's copy, and returns whether it was.
    fn apply(&mut self, attempt: &Rc<Attempt>) -> bool {
        let Delivery { uid, version, .. } = &attempt.delivery;
        let is_new = self.copies.get(uid).is_none_or(|copy| copy.delivery.version < *version);
        if is_new {
            self.copies.insert(uid.clone(), attempt.clone());
        }
        is_new
    }

    fn confirm(&mut self, attempt: &Rc<Attempt>) {
        let Delivery { uid, version, .. } = &attempt.delivery;
        self.confirmed.entry(uid.clone()).or_default().insert(*version, attempt.clone());
    }

    /// The newest version of an event that it has confirmed.
    pub(crate) fn newest_confirmed(&self, uid: &str) -> Option<&Rc<Attempt>> {
        self.confirmed.get(uid)?.last_key_value().map(|(_, attempt)| attempt)
    }
}

/// An attempt in transit, with the system's reaction to it.
#[derive(Clone)]
pub(crate) struct InFlight {
    at: usize,
    /// The office's process that sent it.
    process: u32,
    attempt: Rc<Attempt>,
    /// Whether the system applies it.
    is_applied: bool,
    /// The response. `None` if the office gets none.
    response: Option<Outcome>,
    /// Whether the response arrives twice.
    twice: bool,
    slow: bool,
}

impl InFlight {
    pub(crate) fn subscription(&self) -> SubscriptionId {
        self.attempt.subscription.id
    }

    fn refuse(&mut self, response: Outcome) {
        self.is_applied = false;
        self.response = Some(response);
    }
}

/// All systems, by the subscription.
#[derive(Default)]
pub(crate) struct Systems {
    pub(crate) all: BTreeMap<SubscriptionId, System>,
    /// The systems that have confirmed a delivery without applying it.
    pub(crate) forgetful: BTreeSet<SubscriptionId>,
    /// The number of deliveries that were not newer than the system's copy.
    pub(crate) stale: u64,
}

impl Systems {
    /// The attempt that delivered a version of an event, if the system has confirmed it.
    pub(crate) fn confirmed(&self, (id, uid): &Key, version: u64) -> Option<&Rc<Attempt>> {
        self.all.get(id)?.confirmed.get(uid)?.get(&version)
    }
}

fn failed(reason: &str) -> Outcome {
    Outcome::Failed { reason: reason.into(), retry_after: None }
}

impl World {
    /// Starts a delivery attempt. The system's current mood decides its outcome.
    pub(crate) fn attempt(&mut self, at: usize, attempt: Rc<Attempt>) {
        let id = attempt.subscription.id;
        let Delivery { uid, version, .. } = &attempt.delivery;
        let mood = self.mood(id, uid);
        let text = || format!("{id} of {uid} {version}, which is {mood:?}");
        self.note(at, "tells", text().as_bytes(), text);

        // A success, which the mood then alters.
        let process = self.offices[at].process;
        let receipt = serde_json::to_vec(&attempt.delivery.event).unwrap_or_default();
        let good = Outcome::Confirmed { applied: None, receipt };
        let mut flight = InFlight {
            at,
            process,
            attempt,
            is_applied: true,
            response: Some(good),
            twice: false,
            slow: false,
        };
        match &mood {
            Mood::Well => {}
            Mood::Down => flight.refuse(failed("connection refused")),
            Mood::Failing => flight.refuse(failed("500")),
            Mood::Full => {
                let retry_after = Some(self.rng.within([SECOND, 20 * SECOND]));
                flight.refuse(Outcome::Failed { reason: "429".into(), retry_after });
            }
            Mood::Picky(event) if event == &flight.attempt.delivery.uid => {
                flight.refuse(failed("422"));
            }
            Mood::Picky(_) => {}
            Mood::Gone => flight.refuse(Outcome::Gone { reason: "410".into() }),
            Mood::Slow => flight.slow = true,
            Mood::Stutters => {
                flight.twice = true;
                if self.rng.chance(0.5) {
                    flight.refuse(failed("503"));
                }
            }
            Mood::Mute => flight.response = Some(failed("timed out")),
            Mood::Late => {
                let timeout = self.rng.within([SECOND, 3 * SECOND]);
                self.after(timeout, self.outcome_event(&flight, failed("timed out")));
                flight.slow = true;
                flight.response = None;
            }
            Mood::Forgets => flight.is_applied = false,
        }

        let takes = self.travel_time(flight.slow);
        self.after(takes, Happening::AttemptArrives(Box::new(flight)));
    }

    /// The event in which the office learns an attempt's outcome.
    fn outcome_event(&self, flight: &InFlight, outcome: Outcome) -> Happening {
        let Attempt { number, subscription, delivery, heads } = (*flight.attempt).clone();
        let tried =
            Tried { number, subscription: subscription.id, uid: delivery.uid, heads, outcome };
        Happening::OutcomeArrives { at: flight.at, process: flight.process, tried: Box::new(tried) }
    }

    /// A random time for a message to reach a system, or to return.
    fn travel_time(&mut self, slow: bool) -> u64 {
        match slow {
            true => self.rng.within([SECOND, 10 * SECOND]),
            false => self.rng.within([MILLISECOND, 150 * MILLISECOND]),
        }
    }

    /// A system's current mood. Once faults have ended, all are well.
    fn mood(&mut self, id: SubscriptionId, uid: &str) -> Mood {
        if !self.injects_faults {
            return Mood::Well;
        }
        if self.systems.all.entry(id).or_default().until > self.now {
            return self.systems.all[&id].mood.clone();
        }
        let unwell = self.rng.chance(self.scenario.systems.unwell);
        let mood = match self.rng.below(12) {
            _ if !unwell => Mood::Well,
            0..2 => Mood::Down,
            2 => Mood::Failing,
            3 => Mood::Full,
            4 => Mood::Slow,
            5 => Mood::Picky(uid.to_owned()),
            6 => Mood::Gone,
            7 => Mood::Stutters,
            8..10 => Mood::Mute,
            10 => Mood::Late,
            _ => Mood::Forgets,
        };
        let lasts = self.rng.within([SECOND, 15 * SECOND]);
        let now = self.now;
        let system = self.systems.all.entry(id).or_default();
        system.mood = mood.clone();
        system.until = now + lasts;
        mood
    }

    /// Lets an attempt reach its system, and schedules the response. `was_emptied` says that the system was reset because
    /// its office restored a backup.
    pub(crate) fn attempt_arrives(&mut self, mut flight: InFlight, was_emptied: bool) {
        // An attempt of a crashed process may be lost. It always is if the system was reset.
        let id = flight.attempt.subscription.id;
        let has_crashed = self.offices[flight.at].process != flight.process;
        if has_crashed && (was_emptied || self.rng.chance(0.5)) {
            return;
        }

        let system = self.systems.all.entry(id).or_default();
        let is_stale = flight.is_applied && !system.apply(&flight.attempt);
        self.systems.stale += u64::from(is_stale);
        if matches!(flight.response, Some(Outcome::Confirmed { .. })) {
            system.confirm(&flight.attempt);
            if !flight.is_applied {
                self.systems.forgetful.insert(id);
            }
        }
        let Delivery { uid, version, .. } = &flight.attempt.delivery;
        let text = || {
            format!(
                "{id}: {uid} {version}: {:?}, {}",
                flight.response,
                flight.is_applied && !is_stale
            )
        };
        self.note(flight.at, "arrives", text().as_bytes(), text);

        let Some(response) = flight.response.take() else { return };
        let outcome_event = self.outcome_event(&flight, response.clone());
        let takes = self.travel_time(flight.slow);
        self.after(takes, outcome_event);
        if flight.twice {
            let outcome_event = self.outcome_event(&flight, response);
            let later = self.rng.within([0, 2 * SECOND]);
            self.after(takes + later, outcome_event);
        }
    }
}
