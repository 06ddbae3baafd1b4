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

mod agenda;
mod duration;
pub mod ical;
mod object;
mod occurrences;
mod patch;
mod recurrence;
mod split;
mod zone;

pub use agenda::{Agenda, AgendaItem, Page, Span};
pub use object::{ADDED, Kind, Object};
pub use occurrences::lost::{added, lost, nearest};
pub use occurrences::{Anchor, Found, Occurrence, Problem, Series, SeriesError};
pub use patch::{PatchError, apply_patch};
pub use recurrence::{Expansion, Frequency, Rule, RuleError};
pub use split::{SplitError, split};
pub use zone::Zone;
