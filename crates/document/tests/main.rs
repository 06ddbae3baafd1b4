//! The document with stock Automerge clients, and a map in place of the log.
#![allow(clippy::unwrap_used)]

mod histories;
mod interpretation;
mod refusals;
mod support;
mod typing;
