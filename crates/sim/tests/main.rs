//! Integration tests, in one binary so that the crate is linked once.

mod determinism;
mod histories;
mod mutations;
mod seeds;
mod settling;
mod stories;
