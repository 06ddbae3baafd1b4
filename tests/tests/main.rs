//! End-to-end tests of the `fasti` binary. The target is declared in crates/node/Cargo.toml.

mod automerge;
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
mod demo;
#[path = "elsewhere/main.rs"]
mod elsewhere;
mod embed;
mod erasing;
mod evidence;
mod faults;
mod flood;
mod https;
mod icalendar;
mod layers;
mod level_two;
mod levels;
mod mail;
mod manual;
mod members;
mod memory;
mod monitoring;
mod nat;
mod network;
mod openapi;
mod page;
#[path = "policy_model/main.rs"]
mod policy_model;
mod private;
mod publish_subscribe;
mod published;
mod restore;
mod secrets;
mod subscription_urls;
mod upgrade;
