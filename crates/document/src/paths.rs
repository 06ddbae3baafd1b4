//! The keys of the document.

use std::sync::Arc;

pub(crate) const TODAY: &str = "today";
pub(crate) const POLICIES: &str = "policies";
pub(crate) const TERMS: &str = "terms";
pub(crate) const EDITS: &str = "edits";
pub(crate) const FROM: &str = "fasti:from";
/// They apply to each edit while they are in the terms.
pub(crate) const DIRECTIVES: [&str; 2] = [FROM, "fasti:review"];

/// The keys from the root to a field of the terms, or to a value that is read-only as a whole.
pub(crate) type Path = Vec<Arc<str>>;
