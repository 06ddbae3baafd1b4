//! Integration tests, in one binary so that the crate is linked once.

mod common;

mod backup;
mod crash;
mod full;
mod journal;
mod salvage;
mod store;
