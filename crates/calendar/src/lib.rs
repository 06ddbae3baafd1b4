//! Recurrence, time zones and iCalendar (RFC 5545) conversion for JSCalendar (RFC 8984) events.
//!
//! An event is a JSON [`Object`]. A recurrence [`Rule`] expands to local date-times, each of which is the recurrence ID
//! of one occurrence. A [`Series`] combines an event's rules and overrides with its [`Zone`] to compute each
//! [`Occurrence`]. A floating event uses a default zone that the caller supplies.
//!
//! Invariants:
//!
//! - The crate reads no clock or file, and uses a bundled IANA time zone database. All nodes of one release therefore
//!   compute the same results.
//! - An invalid rule, override or zone does not hide its event. It is ignored, and [`Series::problems`] reports it.
//! - A search for occurrences is bounded. [`Found::is_partial`] tells the caller if there may be more.
//! - iCalendar properties without a JSCalendar equivalent are preserved for export.
//!
//! | Task | Start with |
//! |---|---|
//! | List one event's occurrences | [`Series::occurrences`] |
//! | Query many events by time | [`Agenda`], [`Span`] |
//! | Expand one recurrence rule | [`Rule::occurrences`] |
//! | Apply a JSCalendar patch | [`apply_patch`] |
//! | Edit "this and all following" occurrences | [`split()`] |
//! | Find overrides whose occurrences no longer exist | [`lost()`] |
//! | Convert between iCalendar and JSCalendar | [`ical`] |
//! | Read a file or feed, with errors and warnings | [`encoding`], [`reader`] |
//! | Correct or report nonstandard values | [`normalize()`], [`diagnose`], [`repair`] |
//! | Merge a reimported event with the stored one | [`merge`] |

mod agenda;
mod diagnostics;
mod duration;
pub mod encoding;
#[cfg(test)]
mod growth_tests;
#[doc(hidden)]
pub mod html;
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
pub use occurrences::{Anchor, Found, Occurrence, Problem, Series, SeriesError, Template};
pub use patch::{PatchError, apply_patch};
#[doc(hidden)]
pub use recurrence::local_date_time;
pub use recurrence::{Expansion, Frequency, Rule, RuleError};
pub use split::{SplitError, split};
pub use zone::Zone;
