//! The state that accepted entries produce, and the rules that read it.

pub(crate) mod approvals;
pub mod backup;
pub mod caching;
pub(crate) mod calendars;
pub(crate) mod derive;
pub(crate) mod present;
pub(crate) mod retention;
pub(crate) mod rules;
pub(crate) mod settings;
pub(crate) mod snapshot;

pub(crate) use calendars::CalendarState;
pub(crate) use calendars::state::State;
