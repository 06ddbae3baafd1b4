//! The document with stock Automerge clients, and a map in place of the log.
#![allow(clippy::unwrap_used)]

mod drafts;
mod network;
mod refusals;

/// The node's allocator, which is faster than the C library's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
