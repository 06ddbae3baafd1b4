//! The simulator: many offices in one process, under one seed. Each runs the real `fasti-core`; the disk,
//! the clock, the network and the people around it are simulated, and unkind. It is Fasti's main test.
//!
//! # What a run is
//! ```text
//!   scenario (TOML) + seed
//!           │
//!           ▼            edits, crashes, partitions,      faults over            all agree
//!   founding, members ──► garbage, joins, clock jumps ──► and everyone up ──► within a bound? ──► quiet?
//!                         (oracles watch all the while)
//! ```
//! A run is a pure function of scenario and seed: one virtual clock, one queue of events ordered by time
//! and number, one source of random numbers, ordered maps. [`Outcome::trace`] is a SHA-256 over all that
//! happened; it is the same in every process.
//!
//! # What must hold (see [`Invariant`])
//! 1. Nodes with equal frontiers show the same, byte for byte.
//! 2. Once faults stop, all members hold the same and know it of each other, within a bound.
//! 3. What a caller was told is written is there after any crash, and at the end everywhere. Nobody
//!    acknowledges what is not durable.
//! 4. What anybody called settled is held, there and wherever as much is known, unless a promise was broken on which
//!    it hangs; and never is more held than fits.
//! 5. What an external system wants is owed to it until it confirmed that version, or somebody ended it; versions rise;
//!    one attempt for an event is under way at a time; in the end each system has what its office shows.
//! 6. Nothing that a peer sends stops a node, makes it keep more than the limits say, or makes the network talk for
//!    ever. Nobody believes of an honest office that it holds what it doesn't.
//! 7. What removals cut off shows nowhere, and what they don't counts; an admin always remains; whom nobody removed
//!    stays. (Honest offices that admit each other must agree: those whom a removal parted need not.)
//! 8. Somebody who is told an office's entries one by one, in another order, shows what it shows.
//! 9. Who reads an office's disk sees a state that was there; who follows it by numbers misses nothing, what becomes of
//!    bookings among it.
//!
//! That the oracles bite is a test of its own: see [`Mutation`].
//!
//! # Code map
//! From the lowest to the highest: each module uses those above it in this table, and none below. In a folder each file can be
//! read by itself, after the one that has the folder's name.
//!
//! | module | what is there |
//! |---|---|
//! | `rng`, `trace`, `entries`, `memo`, `measure` | random numbers; the running hash; sets of entries; remembered signature checks; how fast changes get around |
//! | `scenario`, `mutation` | what a run is like: the TOML files in `scenarios/`; bugs made on purpose |
//! | `world` | what there is: clock, queue, offices with their disks, links, external systems; and what can be done with it |
//! | `oracles` | what must hold: a file for each invariant. They look at the world, and are told what offices answer |
//! | `life` | what happens: offices take their steps, people edit, book and decide, liars lie, and things go wrong |
//! | `run` | one run from seed to outcome; many runs |
//!
//! | in `world` | what is there |
//! |---|---|
//! | `office`, `disk`, `reserved` | a node and its clocks; what is durable; what entries say of resources |
//! | `links`, `apart` | links, latency, loss, partitions; links that can never be |
//! | `lies` | what a liar makes of its own node's frames |
//! | `systems` | external systems and their moods |
//!
//! | in `oracles` | invariant |
//! |---|---|
//! | `views`, `frontiers` | all that an office shows; equal frontiers show the same (1) |
//! | `agreement` | all agree in the end (2) |
//! | `claims` | what was answered is kept (3) |
//! | `promises` | what is settled is held (4) |
//! | `settled` | settled and confirmed edits have really reached all offices (3, 4) |
//! | `deliveries`, `delivered` | nothing owed vanishes; what external systems must have in the end (5) |
//! | `quiet` | nothing stops a node, and honest runs raise no alarm (6) |
//! | `members` | who was removed counts for nothing (7) |
//! | `witness` | any order shows the same (8) |
//! | `readers` | readers miss nothing (9) |
//!
//! | in `life` | who acts |
//! |---|---|
//! | `steps`, `connections` | offices: start, step, commit, crash; what they hear of their links |
//! | `requests`, `questions` | what is asked of offices; what is asked for the oracles |
//! | `clients`, `bookers`, `operators` | people who edit; who book, and decide about resources and policies; who subscribe external systems |
//! | `setup`, `members` | the network as a run finds it; who comes and who leaves |
//! | `faults` | crashes, partitions, garbage, clock jumps |
//! | `liars`, `forge` | members that lie; what they sign |

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod entries;
mod life;
mod measure;
mod memo;
mod mutation;
mod oracles;
mod rng;
mod run;
mod scenario;
mod settling;
mod trace;
mod world;

pub use measure::Figures;
pub use mutation::Mutation;
pub use oracles::Invariant;
pub use rng::Rng;
pub use run::{Failure, Options, Outcome, Sweep, run, sweep};
pub use scenario::{Scenario, ScenarioError};
pub use settling::{Settling, measure_settling};
pub use world::Stats;
