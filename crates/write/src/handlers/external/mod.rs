//! Events that come from calendar apps, synced calendars and files.

pub mod attachments;
pub mod caldav;
mod expired;
pub mod file_import;
pub mod import;
pub mod last_copy;
