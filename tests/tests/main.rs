//! End-to-end tests of the `fasti` binary. The target is declared in crates/node/Cargo.toml.

mod backup;
mod bad_input;
mod bookings;
mod caldav;
mod calendar;
mod calendar_apps;
mod cli;
mod compat;
mod conflicts;
mod copies;
mod crash;
mod damage;
mod dav;
mod deliveries;
#[path = "elsewhere/main.rs"]
mod elsewhere;
mod erasing;
mod faults;
mod flood;
mod https;
mod icalendar;
mod layers;
mod levels;
mod mail;
mod members;
mod monitoring;
mod nat;
mod network;
mod page;
mod private;
mod publish_subscribe;
mod published;
mod restore;
mod secrets;
mod subscription_urls;
mod upgrade;
