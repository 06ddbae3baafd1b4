//! Integration tests, in one binary so that the crate is linked once.

#[path = "support/rng.rs"]
mod rng;

mod agreement;
mod corpus;
mod hostile;
mod mapping;
mod occurrences;
mod rules;
