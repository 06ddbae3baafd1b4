//! Decides which version of an event an outlet sees, and which of its fields. Every output passes through here.
//!
//! Storage hands out [`Versions`], whose content is private to this module. Every output therefore
//! has to name its [`Outlet`] and call [`present`]. [`Outlet::version`] is the only place that
//! assigns a version to an outlet: a policy's record and the outbox ask it too.

mod rooms;

use fasti_base::error::Object;
use fasti_base::ids::OfficeId;
use fasti_events::event;
use fasti_events::guest_part::GuestPart;
use fasti_events::overrides::OVERRIDES;
use fasti_events::personal::Personal;
use fasti_events::place::content;
use fasti_events::privacy::{self, Privacy};
use fasti_events::status::Status;
use fasti_model::{ApprovalStatus, EventText, EventView};
use fasti_policy::parts;
use serde_json::json;

pub use self::rooms::{BOOKED, ROOM_SEPARATOR, RoomNotes, has_location};

/// Where an event goes, which decides its version and its fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outlet {
    /// This office's editors, and programs that read one event or ask for working copies.
    Office,
    /// A file of this office's events, which people read.
    Export,
    /// Like [`Self::Export`], for a user who asked for working copies.
    WorkingCopyExport,
    /// This office's lists, agendas, web UI, mail and synced calendars.
    Agenda,
    /// This office's CalDAV clients.
    CalendarApp,
    /// Anyone who has a feed's URL.
    Feed,
    /// An office that is joining and does not have the log yet.
    NewOffice,
    /// This office's webhooks and brokers.
    Subscriber,
    /// A subscription to approved versions only.
    ApprovedSubscriber,
}

/// One of a policy's three versions. An event without approvals has no approved version, and the other two are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum VersionKind {
    /// It has all edits, adopted or not.
    Working,
    /// Calendars show it: the adopted version, or a labeled first proposal.
    Effective,
    /// An approver signed it.
    Approved,
}

impl Outlet {
    /// The version that the outlet gets.
    pub fn version(self) -> VersionKind {
        match self {
            Self::Office | Self::WorkingCopyExport | Self::Subscriber => VersionKind::Working,
            Self::Agenda | Self::Export | Self::CalendarApp | Self::Feed => VersionKind::Effective,
            Self::ApprovedSubscriber => VersionKind::Approved,
            // It stores the preview as its working copy, so it gets only the events that pass `can_be_previewed`.
            Self::NewOffice => VersionKind::Working,
        }
    }

    /// Whether the outlet is outside this office, and needs [`Versions::with_local_privacy`].
    pub fn is_external(self) -> bool {
        matches!(self, Self::Feed | Self::NewOffice)
    }
}

/// The versions of one event.
pub struct Versions {
    /// Includes this office's private details.
    working_copy: EventView<Content>,
    /// How much this office keeps from the network. `None` if it was not looked up.
    local_privacy: Option<Privacy>,
    /// `None` if it was not looked up.
    effective: Option<Shown>,
    approved: Option<Object>,
    /// `None` for the office as a whole.
    user: Option<UserInput>,
    rooms: RoomNotes,
}

/// How one user's view of an event differs from the office's.
pub struct UserInput {
    /// How much of the event the user may see.
    pub access: Access,
    /// The user's own data for the event, such as reminders.
    pub personal: Personal,
    /// The addresses by which the user can be a participant.
    pub addresses: Vec<String>,
    /// If the user is a guest of a private event, they see only the occurrences that invite one of these addresses.
    pub guest_addresses: Option<Vec<String>>,
}

impl UserInput {
    /// For a viewer who takes part in no event, and has no personal data.
    pub fn anonymous(access: Access) -> Self {
        Self { access, personal: Personal::default(), addresses: Vec::new(), guest_addresses: None }
    }
}

/// How much of an event one user or subscription of this office sees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Everything that this office has.
    Full,
    /// Only its times, as other offices do.
    Busy,
    /// Not even that it exists.
    None,
}

/// What this office's calendars show of an event. `rules::effective` decides it.
pub(crate) enum Shown {
    WorkingCopy,
    Other {
        etag: String,
        event: Content,
    },
    /// The policy applies to other offices only.
    Hidden,
}

/// One version, ready for output.
pub struct Presented {
    view: EventView<Content>,
    is_partial: bool,
}

/// Stored events stay unparsed where possible, which takes a tenth of the memory.
#[derive(Clone)]
pub enum Content {
    /// The text of a stored row.
    Json(String),
    /// An event that was built or changed in memory.
    Parsed(Object),
}

/// The version that an outlet sees, or `None` if it must not learn of the event.
pub fn present(versions: Versions, outlet: Outlet) -> Option<Presented> {
    let Versions { working_copy, local_privacy, effective, approved, user, mut rooms } = versions;
    if outlet == Outlet::NewOffice && !can_be_previewed(&working_copy, effective.as_ref()?) {
        return None;
    }

    let mut view = match outlet.version() {
        VersionKind::Working => working_copy,
        VersionKind::Effective => match effective? {
            Shown::WorkingCopy => working_copy,
            Shown::Other { etag, event } => EventView { etag, event, ..working_copy },
            Shown::Hidden => return None,
        },
        VersionKind::Approved => {
            let mut event = approved?;
            event.insert("uid".into(), json!(working_copy.uid));
            EventView { event: Content::Parsed(event), ..working_copy }
        }
    };

    // Redacting can remove the participants, so a guest's part is found first.
    let mut part = None;
    if let Some(addresses) = user.as_ref().and_then(|user| user.guest_addresses.as_deref()) {
        let event = view.event.into_object();
        part = GuestPart::of(&event, addresses);
        view.event = Content::Parsed(event);
    }
    if part.is_some() {
        // A label can name the dates of other occurrences.
        rooms = rooms.without_label();
    }

    view.event = redact(view.event, outlet, local_privacy)?;
    view.event = rooms.shown_to(outlet, view.event);
    if let Some(user) = user {
        view = personalize(view, &user, outlet)?;
    }

    // This comes last, so that no step can add another occurrence. The part keeps the event's ETag, which a response names.
    if let Some(part) = &part {
        view.event = Content::Parsed(part.reduce(view.event.into_object())?);
    }
    Some(Presented { view, is_partial: part.is_some() })
}

/// A preview has only one version, and no audience or parts, until the log arrives.
fn can_be_previewed(working_copy: &EventView<Content>, effective: &Shown) -> bool {
    let has_one_version = match effective {
        Shown::WorkingCopy => true,
        Shown::Other { .. } => working_copy.approval.is_none(),
        Shown::Hidden => false,
    };
    has_one_version && !parts::is_part(&working_copy.uid)
}

/// Removes the fields that an outlet must not get. `None` if the whole event is secret.
fn redact(event: Content, outlet: Outlet, local_privacy: Option<Privacy>) -> Option<Content> {
    match outlet {
        Outlet::Office
        | Outlet::Export
        | Outlet::WorkingCopyExport
        | Outlet::Agenda
        | Outlet::Subscriber
        | Outlet::ApprovedSubscriber => Some(event),
        Outlet::CalendarApp => Some(Content::Parsed(content(&event.into_object()))),
        Outlet::Feed => {
            let event = content(&event.into_object());
            let privacy = match local_privacy? {
                // Fasti 0.1 replicates private occurrences. At least keep them out of feeds.
                Privacy::Public if event.contains_key(OVERRIDES) => event::flatten(&event)
                    .map_or(Privacy::Public, |fields| Privacy::of_occurrences(&fields)),
                privacy => privacy,
            };
            restrict(Content::Parsed(event), privacy)
        }
        Outlet::NewOffice => restrict(event, local_privacy?),
    }
}

fn personalize(
    view: EventView<Content>,
    user: &UserInput,
    outlet: Outlet,
) -> Option<EventView<Content>> {
    let UserInput { access, personal, addresses, .. } = user;
    match access {
        Access::None => None,
        Access::Busy => {
            let busy = restrict(view.event, Privacy::Private)?.into_object();
            Some(EventView { etag: event::etag(&busy), event: Content::Parsed(busy), ..view })
        }
        Access::Full if *personal == Personal::default() => Some(view),
        Access::Full => {
            let mut event = view.event.into_object();
            if matches!(outlet, Outlet::CalendarApp | Outlet::Feed) {
                event = personal.apply_for_app(event, addresses)?;
            } else {
                personal.apply(&mut event);
            }
            Some(EventView {
                etag: personal.etag(&view.etag),
                event: Content::Parsed(event),
                ..view
            })
        }
    }
}

/// What subscribers get in place of an event that they may have received and can no longer see.
pub fn tombstone(uid: &str) -> Object {
    let members = [("@type", "Event"), ("uid", uid), ("status", Status::CANCELED)];
    members.into_iter().map(|(name, value)| (name.to_owned(), json!(value))).collect()
}

impl Versions {
    /// An event that has only a working copy.
    pub fn new(uid: &str, etag: String, creator: Option<OfficeId>, event: Content) -> Self {
        let working_copy = EventView {
            uid: uid.to_owned(),
            etag,
            office: creator,
            approval: None,
            labels: None,
            event,
        };
        Self {
            working_copy,
            local_privacy: None,
            effective: None,
            approved: None,
            user: None,
            rooms: RoomNotes::default(),
        }
    }

    pub(crate) fn with_rooms(self, rooms: RoomNotes) -> Self {
        Self { rooms, ..self }
    }

    /// Applies a user's access and personal data.
    pub fn with_user(self, user: Option<UserInput>) -> Self {
        Self { user, ..self }
    }

    /// Limits what a subscription sees.
    pub fn with_access(self, access: Access) -> Self {
        self.with_user(Some(UserInput::anonymous(access)))
    }

    /// Without this, outlets of the effective version see nothing.
    pub(crate) fn with_effective(mut self, shown: Shown, approval: Option<ApprovalStatus>) -> Self {
        self.working_copy.approval = approval;
        Self { effective: Some(shown), ..self }
    }

    /// Without this, external outlets see nothing.
    pub fn with_local_privacy(self, privacy: Privacy) -> Self {
        Self { local_privacy: Some(privacy), ..self }
    }

    /// The input for [`Outlet::ApprovedSubscriber`], which sees nothing of any other input.
    pub fn approved_only(uid: &str, approved: Object) -> Self {
        let working_copy = Content::Parsed(tombstone(uid));
        Self { approved: Some(approved), ..Self::new(uid, String::new(), None, working_copy) }
    }
}

impl Presented {
    /// The ETag of the version that the outlet sees.
    pub fn etag(&self) -> &str {
        &self.view.etag
    }

    /// Whether it is a guest's part of a private series.
    pub fn is_partial(&self) -> bool {
        self.is_partial
    }

    /// Only the content, parsed.
    pub fn into_object(self) -> Object {
        self.view.event.into_object()
    }

    /// The response, with parsed content.
    pub fn into_view(self) -> EventView {
        let EventView { uid, etag, office, approval, labels, event } = self.view;
        EventView { uid, etag, office, approval, labels, event: event.into_object() }
    }

    /// The response, with its content as JSON text. A stored row is not parsed for this.
    pub fn into_text_view(self) -> EventView<EventText> {
        let EventView { uid, etag, office, approval, labels, event } = self.view;
        let json = match event {
            Content::Json(json) => json,
            Content::Parsed(object) => serde_json::to_string(&object).unwrap_or_default(),
        };
        EventView { uid, etag, office, approval, labels, event: EventText(json) }
    }
}

impl Content {
    fn into_object(self) -> Object {
        match self {
            Self::Json(json) => serde_json::from_str(&json).unwrap_or_default(),
            Self::Parsed(object) => object,
        }
    }
}

fn restrict(event: Content, privacy: Privacy) -> Option<Content> {
    match privacy {
        Privacy::Public => Some(event),
        Privacy::Private => {
            let event = event.into_object();
            let mut shared = event::unflatten(&privacy::redact(&event::flatten(&event).ok()?));
            shared.extend(event.get("uid").map(|uid| ("uid".to_owned(), uid.clone())));
            Some(Content::Parsed(shared))
        }
        Privacy::Secret => None,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn versions() -> Versions {
        let event = json!({
            "@type": "Event", "uid": "a", "title": "Draft", "start": "2024-05-01T09:00:00",
            "fasti:calendar": "hr",
        });
        Versions::new("a", String::new(), None, Content::Json(event.to_string()))
    }

    fn title(versions: Versions, outlet: Outlet) -> Option<Value> {
        present(versions, outlet).map(|event| event.into_object()["title"].clone())
    }

    #[test]
    fn each_outlet_gets_its_version_of_a_private_event_with_a_pending_change() {
        let approved = json!({ "title": "Approved" }).as_object().cloned();
        for (outlet, if_private, if_secret) in [
            (Outlet::Office, Some("Draft"), Some("Draft")),
            (Outlet::Agenda, Some("Effective"), Some("Effective")),
            (Outlet::CalendarApp, Some("Effective"), Some("Effective")),
            (Outlet::Subscriber, Some("Draft"), Some("Draft")),
            (Outlet::ApprovedSubscriber, Some("Approved"), Some("Approved")),
            (Outlet::Feed, Some("Busy"), None),
            (Outlet::NewOffice, Some("Busy"), None),
        ] {
            for (privacy, expected) in
                [(Privacy::Private, if_private), (Privacy::Secret, if_secret)]
            {
                let event = Content::Json(json!({ "title": "Effective" }).to_string());
                let shown = Shown::Other { etag: String::new(), event };
                let versions = Versions {
                    approved: approved.clone(),
                    ..versions().with_local_privacy(privacy).with_effective(shown, None)
                };
                assert_eq!(title(versions, outlet), expected.map(Value::from), "{outlet:?}");
            }
        }
    }

    #[test]
    fn an_output_that_omits_an_input_gets_nothing() {
        for outlet in [
            Outlet::Agenda,
            Outlet::CalendarApp,
            Outlet::Feed,
            Outlet::NewOffice,
            Outlet::ApprovedSubscriber,
        ] {
            assert_eq!(title(versions(), outlet), None, "{outlet:?}");
        }
    }
}
