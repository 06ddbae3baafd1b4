//! A deterministic simulator of a Fasti network, and the project's main test.
//!
//! Many offices run the real `fasti-core` in one process. Their disks, clocks, network, users and external systems are
//! simulated, with injected faults. A [`Scenario`] describes the network, workload and faults, and a *seed* determines
//! every random choice. *Oracles* check the invariants throughout. [`run()`] runs one seed, and [`sweep`] runs many.
//!
//! # A run
//!
//! ```text
//!   scenario (TOML) + seed
//!           │
//!           ▼             edits, crashes, partitions,      faults stop,         do nodes converge     does traffic
//!   found the network ──► garbage, joins, clock jumps ──► all nodes run ──────► within a bound? ────► stop?
//! ```
//!
//! A run is a pure function of its scenario and seed. It has one virtual clock, one event queue ordered by time and
//! sequence number, one random number generator, and ordered maps. [`Outcome::trace`] is a SHA-256 of the run's events,
//! and is the same in every process.
//!
//! # Invariants
//!
//! The numbers are those of [`Invariant`].
//!
//! 1. Nodes with equal frontiers show byte-identical state.
//! 2. After faults stop, all members converge within a time bound, and each knows that the others have.
//! 3. A successful write survives any crash and eventually reaches every node. Nodes acknowledge only durable entries.
//! 4. A settled booking stays granted at the office that reported it, and at every office with at least the same
//!    entries, unless it depends on a broken promise (see `docs/protocol.md`). No resource is overbooked.
//! 5. A delivery is kept until its external system confirms that version or an operator ends it. Versions increase, and
//!    only one attempt per event and system is in flight. Eventually each system has its office's state.
//! 6. No input from a peer stops a node, makes it exceed its limits or causes endless traffic. No node believes that an
//!    honest office has entries that it lacks.
//! 7. Entries that a removal cuts off have no effect, and the others still count. An admin always remains, and an
//!    office that was not removed stays a member. Honest offices that admit each other must agree, but those that a
//!    removal separated need not.
//! 8. A node that receives an office's entries one at a time, in another order, shows the same state.
//! 9. A reader of an office's disk sees a consistent state. A reader that follows changes by sequence number misses
//!    none, including changes to bookings.
//! 10. Erased content that an office reports as destroyed is no longer on its disk.
//! 11. Reports show the receipts, confirmations and sign-offs that happened, and never lose them.
//! 12. The newest of concurrent values is shown, and no policy ends before it starts.
//!
//! In addition, a run with only honest offices has no alarm, rejected entry or fork. To test the oracles themselves, a
//! [`Mutation`] injects a bug that they must detect.
//!
//! # Modules
//!
//! Each module depends only on those listed before it. In a directory, read the parent module first, and then the files
//! in any order.
//!
//! | Module | Job |
//! |---|---|
//! | `rng`, `trace` | Random numbers, and the running hash |
//! | `entries`, `memo` | Sets of entries, and a cache of signature checks |
//! | `measure` | Propagation latency and duplicate counts |
//! | `scenario`, `mutation` | The TOML files in `scenarios/`, and deliberate bugs |
//! | `world` | The simulated state and its operations: clock, queue, offices, links and external systems |
//! | `oracles` | Check the invariants against the world and the offices' responses |
//! | `life` | Drives offices, users, malicious members and faults |
//! | `run` | Runs one seed or many |
//! | `settling` | Measures how soon an edit is settled and confirmed |
//!
//! | In `world` | Models |
//! |---|---|
//! | `office`, `disk` | A node with its clocks, and its durable state |
//! | `reserved` | Entries about resources, decoded independently of the core |
//! | `links` | Latency, loss and partitions |
//! | `apart` | Offices that cannot connect directly |
//! | `lies` | A malicious member's changes to its own frames |
//! | `systems` | External systems and their failure modes |
//!
//! | In `oracles` | Subject | Invariant |
//! |---|---|---|
//! | `views`, `frontiers` | Visible state at equal frontiers | 1 |
//! | `agreement` | Convergence | 2 |
//! | `claims` | Durability | 3 |
//! | `promises` | Settled bookings | 4 |
//! | `settled` | Settled and confirmed edits have reached all offices | 3, 4 |
//! | `deliveries`, `delivered` | Outstanding deliveries, and the final state of external systems | 5 |
//! | `event_history`, `labels` | Facts about an event that decide whether a delivery is due | 5 |
//! | `published` | Publications reach their subscriptions | 5 |
//! | `quiet` | Stopped nodes, endless traffic and false alarms | 6 |
//! | `members`, `stored_log`, `roles` | Removals and role changes | 7 |
//! | `witness` | Order independence | 8 |
//! | `readers` | Consistent reads and change feeds | 9 |
//! | `erased` | Erasure | 10 |
//! | `receipts` | Evidence in reports | 11 |
//! | `winners` | Concurrent values | 12 |
//! | `accepted` | Confirmations and approved schedules match the accepted messages | 5, 11 |
//!
//! | In `life` | Simulates |
//! |---|---|
//! | `steps`, `connections` | Offices' starts, steps, commits, crashes and link events |
//! | `requests`, `questions` | Requests to offices, and queries for the oracles |
//! | `clients`, `bookers` | Users who edit, book, and manage resources and policies |
//! | `operators` | Operators who manage subscriptions |
//! | `compliance`, `erasers`, `roles` | Sign-offs and reports, erasures, and role changes |
//! | `setup`, `members` | The initial network, and membership changes |
//! | `faults` | Crashes, partitions, garbage frames and clock jumps |
//! | `liars`, `forge` | Malicious members and the entries that they sign |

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
