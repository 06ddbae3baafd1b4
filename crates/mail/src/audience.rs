//! The guests of a series and of its single occurrences, and those among them that get mail.
//!
//! Guests are invited to a `scope`: the whole series or one occurrence. An occurrence's override (`patch`) has its differences from
//! the series, by path. Guests are keyed by their lowercase addresses.
//!
//! Each delivery builds an [`Addressees`]: from the event's own attendees, or from the subscription's fixed list in its `to` option.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::encoding::is_other_line_break;
use fasti_calendar::ical::{self, Line};
use fasti_calendar::{Object, apply_patch};
use fasti_events::address;
use fasti_events::privacy::Privacy;
use lettre::message::Mailbox;
use serde_json::{Value, json};

/// The scope of a whole event. The scope of one occurrence is its recurrence ID.
pub(super) const SERIES: &str = "";
pub(super) const PARTICIPANTS: &str = "participants";
pub(super) const OVERRIDES: &str = "recurrenceOverrides";

/// Guests by lowercase address.
pub(super) type Guests = BTreeMap<String, Guest>;

/// A participant that has an address.
#[derive(Clone)]
pub(super) struct Guest {
    /// Its key in `participants`.
    pub(super) id: String,
    /// Without `mailto:`, in its original letter case.
    pub(super) address: String,
    /// The JSCalendar Participant.
    pub(super) fields: Value,
}

/// The people that an event's messages name and go to.
pub(super) struct Addressees {
    /// The guests of the series, and of each occurrence that changes participants, by scope.
    pub(super) guests: BTreeMap<String, Guests>,
    /// The guests that get mail, by lowercase address.
    pub(super) recipients: BTreeMap<String, Mailbox>,
    /// Lowercase addresses that get no mail, not even a cancellation of an earlier invitation.
    pub(super) exempt: BTreeSet<String>,
    pub(super) organizer: Option<Guest>,
    /// Whether the recipients come from a `to` option, and not from the event.
    pub(super) is_list: bool,
}

impl Addressees {
    /// An event's own attendees. `sender` is never invited.
    pub(super) fn attendees(event: &Object, sender: &Mailbox) -> Self {
        let mut guests = BTreeMap::from([(SERIES.to_owned(), guests_of(event))]);
        for (id, patch) in overrides(event) {
            if !is_excluded(patch) && patch.keys().any(|path| is_participant_path(path)) {
                guests.insert(id.clone(), guests_at(event, id));
            }
        }

        let organizer = organizer(event, &guests[SERIES]);
        let all = || guests.values().flatten();

        // The sender and the organizer need no invitation. Nor do guests whom an app invites, or who are to get none.
        let mut exempt = invited_by_client(event);
        exempt.insert(key(sender.email.as_ref()));
        exempt.extend(organizer.as_ref().map(|organizer| key(&organizer.address)));
        let with_other_agent = all().filter(|(_, guest)| guest.has_other_agent());
        exempt.extend(with_other_agent.map(|(key, _)| key.clone()));

        let mut recipients = BTreeMap::new();
        for (key, guest) in all().filter(|(key, _)| !exempt.contains(*key)) {
            if !recipients.contains_key(key) {
                recipients.extend(guest.mailbox().map(|mailbox| (key.clone(), mailbox)));
            }
        }
        Self { guests, recipients, exempt, organizer, is_list: false }
    }

    /// The addresses of a `to` option. A private event goes only to those that are its attendees.
    pub(super) fn list(event: &Object, sender: &Mailbox, list: &[Mailbox]) -> Self {
        let listed = list.iter().map(|mailbox| (key(mailbox.email.as_ref()), mailbox.clone()));
        let listed: BTreeMap<String, Mailbox> = listed.collect();
        if Privacy::of(event) != Privacy::Public {
            let Self { guests, mut recipients, .. } = Self::attendees(event, sender);
            recipients.retain(|key, _| listed.contains_key(key));
            let exempt = BTreeSet::new();
            return Self { guests, recipients, exempt, organizer: None, is_list: true };
        }

        // The listed addresses are the only guests. They keep the kind and response that the event has for them.
        let known = guests_of(event);
        let guest = |(key, mailbox): (&String, &Mailbox)| {
            let stored = |name: &str| known.get(key).map(|guest| &guest.fields[name]);
            let fields = json!({
                "name": mailbox.name,
                "kind": stored("kind"),
                "participationStatus": stored("participationStatus"),
            });
            (key.clone(), Guest { id: String::new(), address: mailbox.email.to_string(), fields })
        };
        let guests = BTreeMap::from([(SERIES.to_owned(), listed.iter().map(guest).collect())]);
        Self { guests, recipients: listed, exempt: BTreeSet::new(), organizer: None, is_list: true }
    }

    /// The guests of one scope.
    pub(super) fn at(&self, scope: &str) -> &Guests {
        self.guests.get(scope).unwrap_or_else(|| &self.guests[SERIES])
    }
}

impl Guest {
    /// The display name, without characters that would end a header.
    pub(super) fn name(&self) -> Option<String> {
        self.fields["name"].as_str().map(one_line).filter(|name| !name.is_empty())
    }

    pub(super) fn has_role(&self, role: &str) -> bool {
        self.fields["roles"].get(role).is_some()
    }

    /// Whether `scheduleAgent` leaves the invitation to an app, or asks for none.
    fn has_other_agent(&self) -> bool {
        self.fields["scheduleAgent"].as_str().is_some_and(|agent| agent != "server")
    }

    /// `None` if mail cannot reach the address.
    pub(super) fn mailbox(&self) -> Option<Mailbox> {
        let email = self.address.parse().ok()?;
        (!address::is_of_network(&key(&self.address))).then(|| Mailbox::new(self.name(), email))
    }
}

/// The form in which addresses are compared.
pub(super) fn key(address: &str) -> String {
    address::in_uri(address)
}

/// Replaces the characters that would end a header or a line.
pub(super) fn one_line(text: &str) -> String {
    text.replace(|c: char| c.is_control() || is_other_line_break(c), " ")
}

/// An event's patches, by recurrence ID.
pub(super) fn overrides(event: &Object) -> impl Iterator<Item = (&String, &Object)> {
    let all = event.get(OVERRIDES).and_then(Value::as_object).into_iter().flatten();
    all.filter_map(|(id, patch)| Some((id, patch.as_object()?)))
}

pub(super) fn is_excluded(patch: &Object) -> bool {
    patch.get("excluded") == Some(&Value::Bool(true))
}

pub(super) fn is_participant_path(path: &str) -> bool {
    member_of(path) == PARTICIPANTS
}

/// The top-level member that a patch's path changes.
pub(super) fn member_of(path: &str) -> &str {
    path.split_once('/').map_or(path, |(member, _)| member)
}

/// The guests of one scope of an event.
pub(super) fn guests_at(event: &Object, scope: &str) -> Guests {
    let patch = event.get(OVERRIDES).and_then(|all| all.get(scope)?.as_object());
    let changes = patch.into_iter().flatten().filter(|(path, _)| is_participant_path(path));
    let series = event.get(PARTICIPANTS).cloned().unwrap_or_else(|| json!({}));
    let mut occurrence = Object::from_iter([(PARTICIPANTS.to_owned(), series)]);
    for (path, value) in changes {
        // A path can outlive its participant, and must not disable the other paths.
        let _ = apply_patch(&mut occurrence, &Object::from_iter([(path.clone(), value.clone())]));
    }
    guests_of(&occurrence)
}

fn guests_of(event: &Object) -> Guests {
    let all = event.get(PARTICIPANTS).and_then(Value::as_object).into_iter().flatten();
    let guest = |(id, fields): (&String, &Value)| {
        let address = fields["sendTo"]["imip"].as_str().or(fields["email"].as_str())?;
        let address = without_mailto(address).to_owned();
        Some((key(&address), Guest { id: id.clone(), address, fields: fields.clone() }))
    };
    all.filter_map(guest).collect()
}

/// The guest that `replyTo` names, even if it is not a participant. Without `replyTo`, the owner.
fn organizer(event: &Object, guests: &Guests) -> Option<Guest> {
    let Some(uri) = event.get("replyTo").and_then(|uris| uris["imip"].as_str()) else {
        return guests.values().find(|guest| guest.has_role("owner")).cloned();
    };
    let unlisted =
        || Guest { id: String::new(), address: without_mailto(uri).into(), fields: Value::Null };
    Some(guests.get(&key(uri)).cloned().unwrap_or_else(unlisted))
}

/// The attendees whose `SCHEDULE-AGENT` is not `SERVER` (RFC 6638, section 7.1). The parameter
/// exists only in the preserved iCalendar lines.
fn invited_by_client(event: &Object) -> BTreeSet<String> {
    let groups = event.get(ical::KEPT).and_then(Value::as_object).into_iter().flatten();
    let attendees = groups.filter(|(name, _)| name.ends_with("#ATTENDEE"));
    // A group's first element lists its original lines.
    let lines = attendees.filter_map(|(_, group)| group[0].as_array()).flatten();
    let text: Vec<&str> = lines.filter_map(Value::as_str).collect();
    let text = format!("BEGIN:VEVENT\r\n{}\r\nEND:VEVENT\r\n", text.join("\r\n"));
    let has_other_agent = |line: &Line| {
        line.param("SCHEDULE-AGENT").is_some_and(|agent| !agent.eq_ignore_ascii_case("SERVER"))
    };
    let lines = ical::components_of(text.as_bytes()).into_iter().flat_map(|part| part.lines);
    lines.filter(has_other_agent).map(|line| key(&line.value)).collect()
}

pub(super) fn without_mailto(uri: &str) -> &str {
    match uri.trim().split_once(':') {
        Some((scheme, address)) if scheme.eq_ignore_ascii_case("mailto") => address,
        _ => uri.trim(),
    }
}
