//! Publications and edits of terms, compared with the values that their sender had seen.
//!
//! The sender of a publication may not know the latest changes, and must not undo them.
//!
//! | Request | Shows what the sender had seen by | Module |
//! |---|---|---|
//! | A plain publication | Its time or ETag, if it has one | [`timed`] |
//! | A write-back | Naming the delivery that it edits | [`write_back`] |
//! | An edit in an app | Stating the earlier values | [`term_edits`] |

pub(crate) mod drafts;
mod earlier_values;
mod own_pending;
mod seen_values;
mod sender;
pub(crate) mod term_edits;
pub(crate) mod timed;
pub(crate) mod write_back;
