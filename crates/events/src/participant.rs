//! The people and resources that take part in an event.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use serde_json::Value;

use super::address;
use super::overrides::OVERRIDES;

/// The member of an event that maps IDs to participants.
pub const PARTICIPANTS: &str = "participants";

/// A participant of an event (RFC 8984, section 4.4.6).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Participant {
    id: String,
    name: Option<String>,
    email: Option<String>,
    address: Option<String>,
    response: Response,
    sent_by: Option<String>,
    is_owner: bool,
    expects_reply: bool,
}

/// A participant's response to the invitation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Response {
    /// No response yet, or one that this release does not know.
    NeedsAction,
    /// The participant will attend.
    Accepted,
    /// The participant will not attend.
    Declined,
    /// The participant may attend.
    Tentative,
    /// Another participant attends instead.
    Delegated,
}

impl Response {
    /// As JSCalendar writes it.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NeedsAction => "needs-action",
            Self::Accepted => "accepted",
            Self::Declined => "declined",
            Self::Tentative => "tentative",
            Self::Delegated => "delegated",
        }
    }
}

impl Participant {
    /// The participants of a JSCalendar object or of one of its occurrences.
    pub fn all(event: &Object) -> Vec<Self> {
        Self::unparsed(event).map(|(id, fields)| Self::parse(id, fields)).collect()
    }

    /// The ID and the JSON of each participant in [`Self::all`].
    pub(crate) fn unparsed(event: &Object) -> impl Iterator<Item = (&String, &Value)> {
        event.get(PARTICIPANTS).and_then(Value::as_object).into_iter().flatten()
    }

    /// The participants of each occurrence that changes them, by recurrence ID.
    pub fn of_overrides(event: &Object) -> BTreeMap<&str, Vec<Self>> {
        let overrides = event.get(OVERRIDES).and_then(Value::as_object).into_iter().flatten();
        let patched = overrides
            .filter_map(|(id, patch)| Some((id.as_str(), Self::of_override(event, patch)?)));
        patched.collect()
    }

    /// Its key in the event's `participants`.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// The display name.
    pub fn name(&self) -> Option<&str> {
        self.name.as_deref()
    }

    /// The address for invitations by mail, or else the contact address. It keeps its letter case.
    pub fn email(&self) -> Option<&str> {
        self.email.as_deref()
    }

    /// The calendar user address, in lowercase and without `mailto:`.
    pub fn address(&self) -> Option<&str> {
        self.address.as_deref()
    }

    /// Whether the address has the form of a bookable resource's.
    pub fn is_resource(&self) -> bool {
        self.address().is_some_and(address::is_of_resource)
    }

    /// The stored response. A resource's real response follows from its bookings instead.
    pub fn response(&self) -> Response {
        self.response
    }

    /// Whether the organizer asks for a response.
    pub fn expects_reply(&self) -> bool {
        self.expects_reply
    }

    /// The ID of the participant who acted for this one: iCalendar's `SENT-BY`.
    pub fn sent_by(&self) -> Option<&str> {
        self.sent_by.as_deref()
    }

    /// Whether it has the organizer's role.
    pub(crate) fn is_owner(&self) -> bool {
        self.is_owner
    }

    /// An occurrence's participants. `None` if its patch does not change them, or is invalid.
    fn of_override(event: &Object, patch: &Value) -> Option<Vec<Self>> {
        let changes = patch.as_object()?.iter().filter(|(path, _)| path.starts_with(PARTICIPANTS));
        let changes: Object = changes.map(|(path, value)| (path.clone(), value.clone())).collect();
        if changes.is_empty() {
            return None;
        }

        let series = event.get(PARTICIPANTS).map(|all| (PARTICIPANTS.to_owned(), all.clone()));
        let mut occurrence = Object::from_iter(series);
        fasti_calendar::apply_patch(&mut occurrence, &changes).ok()?;
        Some(Self::all(&occurrence))
    }

    fn parse(id: &str, fields: &Value) -> Self {
        let uri = member(member(fields, "sendTo"), "imip").as_str();
        Self {
            id: id.to_owned(),
            name: member(fields, "name").as_str().map(str::to_owned),
            email: uri
                .or(member(fields, "email").as_str())
                .map(|text| without_mailto(text).to_owned()),
            address: uri.map(address::in_uri),
            sent_by: member(fields, "invitedBy").as_str().map(str::to_owned),
            is_owner: member(member(fields, "roles"), "owner") == true,
            expects_reply: member(fields, "expectReply") == true,
            response: match member(fields, "participationStatus").as_str() {
                Some("accepted") => Response::Accepted,
                Some("declined") => Response::Declined,
                Some("tentative") => Response::Tentative,
                Some("delegated") => Response::Delegated,
                _ => Response::NeedsAction,
            },
        }
    }
}

/// Like `value[name]`. A participant has so few members that comparing their names is faster than hashing one.
fn member<'a>(value: &'a Value, name: &str) -> &'a Value {
    let mut members = value.as_object().into_iter().flatten();
    members.find(|(other, _)| *other == name).map_or(&Value::Null, |(_, member)| member)
}

fn without_mailto(text: &str) -> &str {
    match text.split_once(':') {
        Some((scheme, address)) if scheme.eq_ignore_ascii_case("mailto") => address,
        _ => text,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn mail_goes_to_the_imip_address_or_else_the_contact_address() {
        let event = json!({ "participants": {
            "a": { "sendTo": { "imip": "MAILTO:Ann@example.org" }, "email": "other@example.org" },
            "b": { "email": "Bob@example.org" },
            "c": { "name": "Cy" },
        } });
        let all = Participant::all(event.as_object().unwrap());
        let emails: Vec<_> = all.iter().map(Participant::email).collect();
        assert_eq!(emails, [Some("Ann@example.org"), Some("Bob@example.org"), None]);
    }
}
