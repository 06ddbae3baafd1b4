//! One file for each command. Its function runs the command and returns the text to print.

#[cfg(not(feature = "add-ons"))]
mod absent;
pub(crate) mod agenda;
mod attempts;
pub(crate) mod audit;
pub(crate) mod backup;
pub(crate) mod booking;
pub(crate) mod calendar;
pub(crate) mod conflicts;
pub(crate) mod doctor;
mod documents;
pub(crate) mod duties;
pub(crate) mod event;
pub(crate) mod feed;
#[cfg(feature = "add-ons")]
pub(crate) mod import;
pub(crate) mod join;
pub(crate) mod keep;
pub(crate) mod key;
pub(crate) mod level;
pub(crate) mod login;
pub(crate) mod man;
pub(crate) mod member;
mod member_address;
mod occurrences;
mod office;
pub(crate) mod office_zone;
mod plan;
pub(crate) mod policy;
mod policy_lines;
pub(crate) mod repair;
pub(crate) mod report;
pub(crate) mod resource;
pub(crate) mod restore;
mod room_zone;
pub(crate) mod sign_off;
mod stage;
pub(crate) mod status;
pub(crate) mod system;
mod term_changes;
mod ticket;
pub(crate) mod token;
pub(crate) mod undo;
pub(crate) mod user;
pub(crate) mod verify;
mod verify_receipts;
