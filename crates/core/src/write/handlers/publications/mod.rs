//! Publications and edits of terms, compared with the values that their sender had seen.

pub(crate) mod drafts;
mod earlier_values;
mod own_pending;
mod sender;
pub(crate) mod term_edits;
pub(crate) mod timed;
pub(crate) mod write_back;
