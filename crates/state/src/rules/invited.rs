//! Finds the resources (rooms, vehicles and people that can be booked) among an event's participants, by their addresses.
//!
//! One occurrence of a series can have participants of its own. So a weekly meeting can invite Room 1, and Room 2 on March 8 instead.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::ids::ResourceId;
use fasti_events::address;
use fasti_events::parsed::Event;
use fasti_events::participant::Participant;

use crate::CalendarState;

/// The limit on the resources of one event. Each is looked up whenever the event changes.
pub const INVITED_MAX: usize = 32;

/// The resources among an event's participants.
#[derive(Default)]
pub struct Invited {
    /// By recurrence ID, the addresses of each occurrence that changes participants. The empty ID has those of all others.
    addresses: BTreeMap<String, BTreeSet<String>>,
    /// The resource that each address names, if any.
    pub(super) resources: BTreeMap<String, Option<ResourceId>>,
    is_truncated: bool,
}

impl Invited {
    /// Finds the resources among an event's participants.
    pub fn of(calendars: &CalendarState, uid: &str, event: &Event) -> Self {
        let resources_among = |participants: &[Participant]| -> BTreeSet<String> {
            let resources = participants.iter().filter(|participant| participant.is_resource());
            resources.filter_map(|resource| Some(resource.address()?.to_owned())).collect()
        };
        let mut addresses =
            BTreeMap::from([(String::new(), resources_among(event.participants()))]);
        for (id, participants) in Participant::of_overrides(event.object()) {
            addresses.insert(id.to_owned(), resources_among(&participants));
        }

        let all: BTreeSet<&String> = addresses.values().flatten().collect();
        let is_truncated = all.len() > INVITED_MAX;
        let resolved = |address: &String| (address.clone(), resolve(calendars, uid, address));
        let resources = all.into_iter().take(INVITED_MAX).map(resolved).collect();
        Self { addresses, resources, is_truncated }
    }

    /// Whether there are more than [`INVITED_MAX`].
    pub fn is_truncated(&self) -> bool {
        self.is_truncated
    }

    /// The invited resources that the network knows.
    pub fn ids(&self) -> BTreeSet<ResourceId> {
        self.resources.values().flatten().copied().collect()
    }

    /// The address by which the event invites a resource.
    pub fn address_of(&self, resource: ResourceId) -> Option<&str> {
        self.resources.iter().find(|(_, id)| **id == Some(resource)).map(|(address, _)| &**address)
    }

    /// Whether the occurrence with this recurrence ID invites a resource.
    pub fn includes(&self, resource: ResourceId, occurrence: &str) -> bool {
        let Some(invited) = self.addresses.get(occurrence).or_else(|| self.addresses.get(""))
        else {
            return false;
        };
        self.resources
            .iter()
            .any(|(address, id)| *id == Some(resource) && invited.contains(address))
    }
}

/// The resource with an address. `None` if there are none or several.
fn resolve(calendars: &CalendarState, uid: &str, address: &str) -> Option<ResourceId> {
    let bookings = calendars.bookings();
    // An address can include the resource's ID.
    let matches = |name: &str, id: &ResourceId| {
        address::of_resource(name, None) == address
            || address::of_resource(name, Some(id)) == address
    };

    // A resource that the event has booked also answers to its former names.
    let booked = bookings
        .of_event(uid)
        .filter_map(|id| bookings.register(&id))
        .filter(|register| register.books(uid).next().is_some())
        .find(|register| register.was_named(|name| matches(name, &register.id)));
    if let Some(register) = booked {
        return Some(register.id);
    }

    let mut named =
        bookings.registers().filter(|register| matches(&register.description().name, &register.id));
    let first = named.next()?;
    named.next().is_none().then_some(first.id)
}
