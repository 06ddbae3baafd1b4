//! A file for each call of `fasti` but those that run nodes: a function that does it, and returns the text to print.

pub(crate) mod agenda;
pub(crate) mod audit;
pub(crate) mod backup;
pub(crate) mod booking;
pub(crate) mod conflicts;
pub(crate) mod event;
pub(crate) mod feed;
pub(crate) mod import;
pub(crate) mod keep;
pub(crate) mod key;
pub(crate) mod level;
pub(crate) mod login;
pub(crate) mod man;
pub(crate) mod member;
mod member_address;
mod plan;
pub(crate) mod policy;
pub(crate) mod report;
pub(crate) mod resource;
pub(crate) mod restore;
pub(crate) mod sign_off;
pub(crate) mod status;
pub(crate) mod system;
pub(crate) mod undo;
pub(crate) mod user;
pub(crate) mod verify;
mod verify_receipts;
