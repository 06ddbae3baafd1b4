//! Integration tests, in one binary so that the crate is linked once.

mod common;

mod faults;
mod links;
mod speed;
