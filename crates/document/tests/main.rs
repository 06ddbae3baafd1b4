//! The document with stock Automerge clients, and a map in place of the log.
#![allow(clippy::unwrap_used)]

mod crossings;
mod drafts;
mod histories;
mod interpretation;
mod library;
mod network;
mod pending;
mod refusals;
mod support;
mod typing;
mod typists;

/// The node's allocator, which is faster than the C library's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
