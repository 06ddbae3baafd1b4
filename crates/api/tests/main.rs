//! Integration tests, in one binary so that the crate is linked once.
#![allow(clippy::unwrap_used)]

mod common;

mod acts;
mod administration;
mod api;
mod automerge_sync;
mod cached_list;
mod calendar_names;
mod chosen_passwords;
mod cloud_events;
mod collisions;
mod confirmations;
mod contention;
mod dav;
mod description;
mod documents;
mod drafts;
mod dry_runs;
mod duties;
mod earlier_versions;
mod effects;
mod floor;
mod growth;
mod guard;
mod holds;
mod import;
mod labels;
mod long_lists;
mod merge;
mod mistakes;
mod namesakes;
mod offboarding;
mod outcomes;
mod overview;
mod paging;
mod partial_terms;
mod people;
mod plans;
mod policy_acts;
mod policy_meetings;
mod private_titles;
mod reasons;
mod refusals;
mod removed_guests;
mod report;
mod resends;
mod retries;
mod roles;
mod schedule;
mod search;
mod seen;
mod send_back;
mod series;
mod sessions;
mod sign_on;
mod slices;
mod staff;
mod stream;
mod timeline;
mod tokens;
mod unread_bodies;
mod users;
mod warnings;

/// The node's allocator, which is faster than the C library's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
