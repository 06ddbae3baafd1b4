//! A *view*: an office's whole visible state, which the oracles collect with several requests.
//!
//! Each of the [`questions`] goes to the office, and [`View::take`] stores its response. Two offices with the same entries
//! must then have the same [`View::text`].

use fasti_base::ids::ResourceId;
use fasti_model::command::{
    Answer, BookingView, BookingsQuery, Command, ConflictView, ConflictsQuery, EventView,
    EventsQuery, FormerMemberView, FormerMembers, Policies, PolicyView, ResourceView, Resources,
    Status, StatusView, Version,
};
use serde_json::json;

/// The responses so far. `status` is the first, and `after` is the last.
#[derive(Default)]
pub(crate) struct View {
    pub(crate) status: Option<StatusView>,
    pub(crate) events: Vec<EventView>,
    pub(crate) conflicts: Vec<ConflictView>,
    pub(crate) former: Vec<FormerMemberView>,
    pub(crate) policies: Vec<PolicyView>,
    pub(crate) resources: Vec<ResourceView>,
    pub(crate) bookings: Vec<BookingView>,
    pub(crate) after: Option<StatusView>,
}

/// The requests for a view. The status is requested twice, which reveals any write in between.
pub(crate) fn questions() -> [(ViewSection, Command); 8] {
    let events = EventsQuery { limit: 1000, version: Version::Working, ..EventsQuery::default() };
    [
        (ViewSection::Status, Command::Status(Status)),
        (ViewSection::Events, Command::Events(events)),
        (ViewSection::Conflicts, Command::Conflicts(ConflictsQuery::default())),
        (ViewSection::FormerMembers, Command::FormerMembers(FormerMembers)),
        (
            ViewSection::Policies,
            Command::Policies(Policies { after: String::new(), proposed: false, approved: false }),
        ),
        (ViewSection::Resources, Command::Resources(Resources)),
        (ViewSection::Bookings, Command::Bookings(all_bookings(None))),
        (ViewSection::StatusAfter, Command::Status(Status)),
    ]
}

impl View {
    pub(crate) fn take(&mut self, part: ViewSection, answer: Answer) {
        match (part, answer) {
            (ViewSection::Status, Answer::Status(status)) => self.status = Some(status),
            (ViewSection::Events, Answer::Events((events, _))) => {
                self.events = events.into_iter().map(EventView::read).collect();
            }
            (ViewSection::Conflicts, Answer::Conflicts(all)) => self.conflicts = all,
            (ViewSection::FormerMembers, Answer::FormerMembers(all)) => self.former = all,
            (ViewSection::Policies, Answer::Policies(all)) => self.policies = all,
            (ViewSection::Resources, Answer::Resources(all)) => self.resources = all,
            (ViewSection::Bookings, Answer::Bookings((bookings, _))) => self.bookings = bookings,
            (ViewSection::StatusAfter, Answer::Status(status)) => self.after = Some(status),
            _ => {}
        }
    }

    /// The state that offices must agree on, as JSON. It omits the policies and the office's facts about itself.
    pub(crate) fn text(&self, status: &StatusView) -> String {
        let members: Vec<_> = status
            .members
            .iter()
            .map(|member| (member.office, &member.name, &member.roles, member.shared_ticket))
            .collect();
        json!({
            "events": self.events, "conflicts": self.conflicts, "members": members,
            "former": self.former, "bookings": self.bookings, "resources": self.resources,
            "counts": [status.events, status.entries, status.conflicts],
        })
        .to_string()
    }
}

/// Where two texts begin to differ.
pub(crate) fn difference(a: &str, b: &str) -> String {
    let at = a.bytes().zip(b.bytes()).take_while(|(a, b)| a == b).count();
    let start = at.saturating_sub(120);
    let part = |text: &str| {
        let bytes = text.as_bytes();
        let end = (at + 120).min(bytes.len());
        String::from_utf8_lossy(&bytes[start.min(end)..end]).into_owned()
    };
    format!("…{}…\n  against …{}…", part(a), part(b))
}

/// Part of what an office shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ViewSection {
    Status,
    Events,
    Conflicts,
    FormerMembers,
    Policies,
    Resources,
    Bookings,
    /// The status again, to check that nothing was written in between.
    StatusAfter,
}

/// The query for all bookings, of one resource or of all.
pub(crate) fn all_bookings(resource: Option<ResourceId>) -> BookingsQuery {
    let resource = resource.map(|id| id.to_string());
    BookingsQuery { resource, limit: 1000, ..BookingsQuery::default() }
}
