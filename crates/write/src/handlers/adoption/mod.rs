//! The steps that the commands on policies share: submitting, adopting and carrying changes.

pub(crate) mod carry;
pub(crate) mod publisher;
pub(crate) mod repeats;
pub(crate) mod submission;
