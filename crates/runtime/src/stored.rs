//! The migration of files that only earlier releases wrote.

mod office_document;
pub(crate) mod unwritten_edits;
