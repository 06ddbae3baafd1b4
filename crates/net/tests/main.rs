//! Integration tests, in one binary so that the crate is linked once.
#![allow(clippy::unwrap_used)]

mod common;

mod addresses;
mod faults;
mod links;
mod speed;
