//! Building blocks for routes: extractors, typed responses, errors, and how each appears in the OpenAPI description.

pub(crate) mod attachments;
pub(crate) mod body;
pub(crate) mod chunks;
pub(crate) mod compression;
pub(crate) mod conditions;
pub(crate) mod confirmation;
pub(crate) mod csv;
pub(crate) mod dry_run;
pub(crate) mod entry_log;
pub(crate) mod extract;
pub(crate) mod json;
pub(crate) mod operation;
pub(crate) mod paging;
pub(crate) mod prefer;
pub(crate) mod problem;
pub(crate) mod response;
pub(crate) mod texts;
mod unknown;
pub(crate) mod unread_body;
