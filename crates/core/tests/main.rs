//! Integration tests, in one binary so that the crate is linked once.

mod common;

mod agenda;
mod any_order;
mod approval;
mod bookings;
mod collection;
mod conflicts;
mod erasing;
mod found;
mod garbage;
mod hostile;
mod interleavings;
mod levels;
mod lost;
mod membership;
mod outbox;
mod people;
mod policy_days;
mod private;
mod proof;
mod publishing;
mod removal;
mod report;
mod retention;
mod rights;
mod safety;
mod split;
mod stories;
mod subscriptions;
mod takeover;
mod told;
mod undo;
mod vectors;
mod versions;
