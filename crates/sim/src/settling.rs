//! Measures how soon a lone edit is settled and confirmed at every office, and the bytes that this takes.

use fasti_base::error::Condition;
use fasti_model::command::{Command, Put, Reach};
use fasti_model::systems::DeliveryState;
use serde::Serialize;
use serde_json::json;

use crate::life::Life;
use crate::life::requests::Purpose;
use crate::mutation::Mutation;
use crate::oracles::{Broken, Invariant};
use crate::run::Failure;
use crate::scenario::Scenario;
use crate::world::{MILLISECOND, SECOND, World};

/// The time from one edit to the next.
const WINDOW: u64 = 20 * SECOND;
const RESOLUTION: u64 = 100 * MILLISECOND;

/// The figures of one edit. Bytes include heartbeats.
#[derive(Clone, Copy, Debug, Serialize)]
#[non_exhaustive]
pub struct Settling {
    /// Simulated time until every system has accepted `settled`, and the author shows all confirmations.
    pub milliseconds: u64,
    /// The bytes sent in that time, divided by the number of offices.
    pub bytes_per_office: u64,
    /// The same for 20 seconds, which includes the author's own notices.
    pub bytes_per_office_in_20_seconds: u64,
}

/// Lets a scenario's offices connect for its `seconds`, then measures `edits_max` edits by different offices.
///
/// # Errors
/// If an invariant is broken, or an edit is not settled and confirmed within 20 seconds.
pub fn measure_settling(scenario: &Scenario, seed: u64) -> Result<Vec<Settling>, Failure> {
    let mut life = Life::new(World::new(scenario, seed, Mutation::None));
    let mut measure = || -> Result<Vec<Settling>, Broken> {
        life.set_up()?;
        life.run_until(scenario.seconds * SECOND)?;
        let authors = (0..scenario.offices).rev().take(scenario.clients.edits_max as usize);
        authors.map(|author| measure_edit(&mut life, author)).collect()
    };
    measure().map_err(|Broken { invariant, detail }| Failure {
        seed,
        invariant,
        at_us: life.world.now,
        detail,
    })
}

fn measure_edit(life: &mut Life, author: usize) -> Result<Settling, Broken> {
    let began = life.world.now;
    let bytes = life.world.stats.bytes;
    let offices = life.world.offices.len();
    let bytes_per_office = |life: &Life| (life.world.stats.bytes - bytes) / offices as u64;
    let uid = format!("event-{author}");
    let event = json!({ "title": "Call", "start": "2024-04-01T09:00:00" });
    let event = event.as_object().cloned().unwrap_or_default();
    let put = Put { uid: uid.clone(), event, condition: Condition::Always };
    life.request(author, Purpose::Write { at: began, publishing: None }, Command::Put(put))?;
    for elapsed in (RESOLUTION..WINDOW).step_by(RESOLUTION as usize) {
        life.oracles.unaware.clear();
        life.request(author, Purpose::Reach, Command::Reach(Reach { policy: uid.clone() }))?;
        life.run_until(began + elapsed)?;
        let accepted =
            life.world.systems.all.values().filter_map(|system| system.newest_confirmed(&uid));
        let settled = accepted.filter(|attempt| attempt.delivery.state == DeliveryState::Settled);
        if settled.count() == offices && life.oracles.unaware.is_empty() {
            let until_settled = bytes_per_office(life);
            life.run_until(began + WINDOW)?;
            return Ok(Settling {
                milliseconds: elapsed / MILLISECOND,
                bytes_per_office: until_settled,
                bytes_per_office_in_20_seconds: bytes_per_office(life),
            });
        }
    }
    Err(Broken::new(
        Invariant::AllAgreeInTheEnd,
        format!("{uid} is not settled and confirmed everywhere"),
    ))
}
