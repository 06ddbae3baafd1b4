//! Integration tests, in one binary so that the crate is linked once.
#![allow(clippy::unwrap_used)]

#[path = "support/rng.rs"]
mod rng;

mod agreement;
mod corpus;
mod hostile;
mod mapping;
mod occurrences;
mod rules;
