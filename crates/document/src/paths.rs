//! The keys of the Automerge document.
//!
//! ```text
//! policies/ID/terms/NAME    the editable fields, such as the title and the days
//! policies/ID/NAME          the policy's other members, such as its status
//! ```

use std::sync::Arc;

pub(crate) const POLICIES: &str = "policies";
pub(crate) const TERMS: &str = "terms";
pub(crate) const TITLE: &str = "title";
pub(crate) const DESCRIPTION: &str = "description";
/// Either day can be valid only with the other one.
pub(crate) const DAYS: [&str; 2] = ["start_date", "end_date"];
pub(crate) const FROM: &str = "fasti:from";
pub(crate) const REVIEW: &str = "fasti:review";

/// The keys from the root to a field of the terms, or to a value that is read-only as a whole.
pub(crate) type Path = Vec<Arc<str>>;
