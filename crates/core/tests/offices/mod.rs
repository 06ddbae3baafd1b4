//! Membership, keys, roles and feature levels.

mod activation;
mod floor;
mod keys;
mod levels;
mod membership;
mod recovery;
mod removal;
mod rights;
mod roles;
mod versions;
