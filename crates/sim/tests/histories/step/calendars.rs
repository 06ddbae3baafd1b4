//! The parts of steps about calendar servers, invitations and the room.

use std::fmt;

use jiff::civil::{Date, DateTime};

use super::Office;

/// The network's only room, so that bookings often compete.
pub(crate) const ROOM: &str = "Hall";
pub(crate) const ROOM_ADDRESS: &str = "hall@fasti.invalid";
/// The events that can have guests or the room. A history creates each at most once.
pub(crate) const GATHERINGS: [&str; 8] =
    ["workshop", "briefing", "interview", "training", "audit", "retreat", "seminar", "forum"];

/// An office's subscription for a calendar server.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Connection {
    pub(crate) office: Office,
    /// The office that owns the server. Two offices share a calendar if they name the same host.
    pub(crate) host: Office,
    /// Whether the subscription has the host's `address`.
    pub(crate) has_address: bool,
    pub(crate) fidelity: Fidelity,
}

/// How much of an item a calendar server keeps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Fidelity {
    #[default]
    Exact,
    ShortensText,
    DropsFields,
}

/// A new event of one hour with an `ORGANIZER`.
#[derive(Clone, Debug)]
pub(crate) struct Invitation {
    pub(crate) title: String,
    pub(crate) start: DateTime,
    pub(crate) organizer: String,
    /// The addresses of its guests and its room.
    pub(crate) attendees: Vec<String>,
}

/// A node dies at one of its commits after a user's action, and starts again at once.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Crash {
    pub(crate) office: Office,
    /// The number of commits that succeed before it.
    pub(crate) commits: usize,
    /// Whether the last commit reaches the disk. Its effects are lost either way.
    pub(crate) is_durable: bool,
}

impl Connection {
    /// To the office's own server, with the default options.
    pub(crate) fn new(office: Office) -> Self {
        Self { office, host: office, has_address: false, fidelity: Fidelity::Exact }
    }
}

impl fmt::Display for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { office, host, has_address, fidelity } = self;
        let owner = if office == host { "its".into() } else { format!("{host}'s") };
        let option = if *has_address { "with" } else { "without" };
        write!(f, "{office} syncs {owner} calendar server ({fidelity:?}), {option} `address`")
    }
}

impl fmt::Display for Crash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let moment = if self.is_durable { "after" } else { "before" };
        write!(f, "{} crashes just {moment} its commit {}", self.office, self.commits + 1)
    }
}

/// A booking of a new room for a whole day.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DayBooking {
    pub(crate) owner: Office,
    pub(crate) booker: Office,
    pub(crate) route: BookingRoute,
    pub(crate) day: Date,
}

/// The first two send a booking request. The others invite the room.
#[derive(Clone, Copy, Debug)]
pub(crate) enum BookingRoute {
    NewEvent,
    ExistingEvent,
    Api,
    App,
    SyncedCalendar,
    File,
}

impl BookingRoute {
    pub(crate) const ALL: [Self; 6] = [
        Self::NewEvent,
        Self::ExistingEvent,
        Self::Api,
        Self::App,
        Self::SyncedCalendar,
        Self::File,
    ];
}
