//! Integration tests, in one binary so that the crate is linked once.
#![allow(clippy::unwrap_used)]

mod common;

mod absent;
#[path = "caldav/main.rs"]
mod caldav;
mod folder;
mod kafka;
mod nats;
mod panics;
mod passwords;
mod rabbitmq;
#[path = "webhooks/main.rs"]
mod webhooks;
