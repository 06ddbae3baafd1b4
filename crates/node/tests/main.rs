//! Integration tests, in one binary so that the crate is linked once.

mod client;
mod container;
mod packaging;
mod service;
