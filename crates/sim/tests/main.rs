//! Integration tests, in one binary so that the crate is linked once.

mod determinism;
mod histories;
mod mutations;
mod seeds;
mod settling;
mod stories;

/// The node's allocator. With the C library's, the histories spend over a tenth of their time allocating.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
