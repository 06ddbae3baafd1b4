//! What the parsers of times need from the running node: its office's time zone, and the current day of policies.
//!
//! Clap's parsers take no context, and the node's directory is itself an argument. So a first pass notes whether a parser
//! [wants](is_wanted) the clock. Only then is the node asked, and the arguments are parsed again.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use jiff::civil::Date;
use jiff::tz::TimeZone;

static CLOCK: OnceLock<NodeClock> = OnceLock::new();
static IS_WANTED: AtomicBool = AtomicBool::new(false);

pub(crate) struct NodeClock {
    /// UTC if the office has no zone.
    pub(crate) office_zone: TimeZone,
    /// Today in the network's time zone.
    pub(crate) policy_day: Date,
}

/// Whether a parsed argument depends on the clock.
pub(crate) fn is_wanted() -> bool {
    IS_WANTED.load(Ordering::Relaxed)
}

pub(crate) fn set(clock: NodeClock) {
    CLOCK.get_or_init(|| clock);
}

/// UTC without a node.
pub(super) fn office_zone() -> TimeZone {
    get().map_or(TimeZone::UTC, |clock| clock.office_zone.clone())
}

pub(super) fn policy_day() -> Option<Date> {
    get().map(|clock| clock.policy_day)
}

fn get() -> Option<&'static NodeClock> {
    IS_WANTED.store(true, Ordering::Relaxed);
    CLOCK.get()
}
