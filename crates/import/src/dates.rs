//! Dates and times as people and spreadsheets write them.

pub(crate) use fasti_dates::weekday;
pub use fasti_dates::{DateOrder, Day, UnknownDateOrder, Written};

/// A date cell without a date format shows as days since 1900. This range is 1954 to 2118.
pub(crate) const SERIAL_DAYS: std::ops::Range<i32> = 20_000..80_000;
