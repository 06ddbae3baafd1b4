//! Dates and times as people and spreadsheets write them.

pub(crate) use fasti_dates::weekday;
pub use fasti_dates::{DateOrder, Day, UnknownDateOrder, Written};
use jiff::civil::{Date, date};

/// A spreadsheet stores a date as its *serial* number: the days since this one.
///
/// Serial 1 is January 1, 1900, but Excel also counts February 29, 1900, which did not exist. So this holds from March 1900 on.
pub(crate) const SERIAL_EPOCH: Date = date(1899, 12, 30);

/// A date cell without a date format shows as days since 1900. This range is 1954 to 2118.
pub(crate) const SERIAL_DAYS: std::ops::Range<i32> = 20_000..80_000;
