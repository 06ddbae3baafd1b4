//! What a calendar event means: JSCalendar (RFC 8984), when its occurrences are, and how it is written in
//! iCalendar (RFC 5545). Pure functions of JSON and text: no clock, no files, and time zones from the
//! IANA data that is built in, so that every node of one version gives the same answers.
//!
//! | module | what is there |
//! |---|---|
//! | `object`, `duration`, `zone` | JSCalendar's values |
//! | `patch`, `recurrence` | what an override changes; which dates a rule means |
//! | `occurrences` | when an event takes place |
//! | `agenda` | many events by time |
//! | `split` | "this and all that follow" |
//! | `ical` | iCalendar as JSCalendar, and back |
//! | `encoding`, `reader` | files and feeds, with their errors and warnings |
//! | `normalize`, `diagnostics` | values that are not standard: applied if they are clear, else reported |
//! | `merge` | importing an event again |

mod agenda;
mod diagnostics;
mod duration;
pub mod encoding;
pub mod ical;
pub mod merge;
mod normalize;
mod object;
mod occurrences;
mod patch;
pub mod reader;
mod recurrence;
mod split;
#[doc(hidden)]
pub mod three_way;
mod zone;

pub use agenda::{Agenda, AgendaItem, Page, Span};
pub use diagnostics::{Diagnostic, diagnose, repair, unknown_zone};
pub use normalize::{NORMALIZED, normalize};
pub use object::{ADDED, Kind, Object};
pub use occurrences::lost::{added, lost, nearest};
pub use occurrences::{Anchor, Found, Occurrence, Problem, Series, SeriesError};
pub use patch::{PatchError, apply_patch};
pub use recurrence::{Expansion, Frequency, Rule, RuleError};
pub use split::{SplitError, split};
pub use zone::Zone;
