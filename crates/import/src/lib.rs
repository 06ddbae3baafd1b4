//! Reads the files that offices import: iCalendar, CSV, xlsx, and zip archives such as Google Takeout.
//!
//! The command line and the HTTP API both call [`read_file`]. It changes nothing: the node merges each [`Item`].
//!
//! ```
//! use fasti_import::{Options, Subject};
//!
//! let file = b"Policy ID;Title;Start date\nP-1;Libraries;17.06.2027\n";
//! let mut items = Vec::new();
//! let messages = fasti_import::read(file, &Options::new(Subject::Policies), |item| {
//!     items.push(item);
//!     true
//! });
//! assert_eq!(messages.unwrap(), []);
//! assert_eq!(items[0].content["start_date"], "2027-06-17");
//! ```

mod archive;
mod baseline;
mod clock;
pub mod dates;
mod earlier_row;
mod error;
mod event_rows;
mod file;
mod format;
mod groups;
mod item;
mod mapping;
mod options;
mod output;
mod policy_rows;
mod private_rows;
mod reading;
mod recognition;
mod report;
mod revision;
mod spreadsheet;
mod status;
mod summary;
mod survey;
mod table;
mod twins;
mod workbook;

pub use error::Error;
pub use file::read;
pub use groups::{read_file, read_groups};
pub use item::{Item, Subject};
pub use mapping::{Mapping, OtherSource};
pub use options::Options;
pub use reading::{ColumnReading, SheetReading, typed_name};
pub use report::{Continued, Message, MessageAdvice, Report};
pub use status::Status;
pub use summary::Summary;
pub use workbook::policy_workbook;
