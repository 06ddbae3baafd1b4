//! The behavior and the failures of each service: CalDAV servers, Google Calendar and Microsoft 365.

mod caldav;
pub(super) mod cloud;
mod conditions;
mod duplicates;
mod expired_links;
mod late_writes;
mod outlook_series;
pub(super) mod quirks;
mod servers;
mod strict;
