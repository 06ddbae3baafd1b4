//! Integration tests, in one binary so that the crate is linked once.

mod determinism;
mod mutations;
mod seeds;
mod settling;
mod stories;
