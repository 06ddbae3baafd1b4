//! Integration tests, in one binary so that the crate is linked once.

mod client;
mod container;
mod other_releases;
mod packaging;
mod service;
