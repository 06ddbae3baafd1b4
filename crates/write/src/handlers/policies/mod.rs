//! Decisions about policies: proposals, approvals and sign-offs, and the settings for them.

pub mod approvals;
pub mod discard;
pub mod reinstate;
pub(crate) mod selection;
pub mod settings;
pub mod sign_off;
mod unasked;
