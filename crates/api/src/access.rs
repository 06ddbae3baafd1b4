//! The state behind access control: users, tokens, sessions, feeds, failed logins, and the limits on connections and
//! memory.

pub(crate) mod attempts;
pub(crate) mod chosen;
pub(crate) mod feeds;
pub(crate) mod identity;
pub(crate) mod ignored_edits;
pub(crate) mod large;
pub(crate) mod last_use;
pub(crate) mod memory;
pub(crate) mod people;
pub(crate) mod places;
pub(crate) mod refusals;
pub(crate) mod scopes;
pub(crate) mod sessions;
pub(crate) mod sign_on;
pub(crate) mod sockets;
pub(crate) mod streams;
pub(crate) mod token_reads;
pub(crate) mod tokens;
