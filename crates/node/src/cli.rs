//! The commands other than `fasti run` and `fasti demo`, with their HTTP client and their output.

pub(crate) mod ask;
pub(crate) mod calls;
pub(crate) mod client;
pub(crate) mod errors;
pub(crate) mod file_format;
pub(crate) mod lines;
pub(crate) mod print;
pub(crate) mod response;
pub(crate) mod streams;
