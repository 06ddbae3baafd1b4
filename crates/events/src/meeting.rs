//! A meeting's organizer and attendees, in the series and in single occurrences.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::Object;
use fasti_base::person::User;

use super::address;
use super::participant::{Participant, Response};

/// Attendees' responses by recurrence ID, which is `None` for the series, and by address.
pub type Responses = BTreeMap<(Option<String>, String), Response>;

/// The participants of an event.
pub struct Meeting {
    organizer: Option<String>,
    series: Vec<Participant>,
    /// Only the occurrences that change participants, by recurrence ID.
    occurrences: BTreeMap<String, Vec<Participant>>,
}

impl Meeting {
    /// Reads a JSCalendar object. The organizer is its `replyTo`, or else the participant with the role `owner`.
    pub fn of(event: &Object) -> Self {
        let series = Participant::all(event);
        let reply_to = event.get("replyTo").and_then(|uris| uris["imip"].as_str());
        let owner = || series.iter().find(|one| one.is_owner())?.address().map(str::to_owned);
        let occurrences = Participant::of_overrides(event).into_iter();
        Self {
            organizer: reply_to.map(address::in_uri).or_else(owner),
            occurrences: occurrences.map(|(id, all)| (id.to_owned(), all)).collect(),
            series,
        }
    }

    /// The organizer's address.
    pub fn organizer(&self) -> Option<&str> {
        self.organizer.as_deref()
    }

    /// Whether the organizer's address is one of the user's.
    pub fn is_organized_by(&self, user: &User) -> bool {
        self.organizer().is_some_and(|address| user.has_address(address))
    }

    /// The first of a user's addresses that takes part, or else the primary one.
    pub fn address_among<'a>(&self, addresses: &'a [String]) -> &'a str {
        let takes_part = |own: &&String| {
            self.attendees().chain(self.organizer()).any(|address| address == own.as_str())
        };
        addresses.iter().find(takes_part).or(addresses.first()).map_or("", String::as_str)
    }

    /// The participants of one occurrence, or of the series.
    pub fn at(&self, occurrence: Option<&str>) -> &[Participant] {
        occurrence.and_then(|id| self.occurrences.get(id)).unwrap_or(&self.series)
    }

    /// The participant with this address.
    pub fn find(&self, occurrence: Option<&str>, address: &str) -> Option<&Participant> {
        self.at(occurrence).iter().find(|one| one.address() == Some(address))
    }

    /// The participant with this ID.
    pub fn get(&self, occurrence: Option<&str>, id: &str) -> Option<&Participant> {
        self.at(occurrence).iter().find(|one| one.id() == id)
    }

    /// The recurrence IDs of the occurrences that change participants.
    pub fn occurrences(&self) -> impl Iterator<Item = &str> {
        self.occurrences.keys().map(String::as_str)
    }

    /// The occurrences that an attendee of the series has not declined, among those with their own participants.
    pub fn undeclined<'a>(
        &'a self,
        address: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a Participant)> {
        let attends_series = self.find(None, address).is_some_and(|one| self.is_attendee(one));
        let in_occurrences =
            self.occurrences().filter_map(move |id| Some((id, self.find(Some(id), address)?)));
        in_occurrences
            .filter(move |(_, one)| attends_series && one.response() != Response::Declined)
    }

    /// Whether a participant responds: it is neither the organizer nor a bookable resource.
    pub fn is_attendee(&self, participant: &Participant) -> bool {
        !participant.is_resource()
            && participant.address().is_none_or(|address| Some(address) != self.organizer())
    }

    /// The responses to the series, and to the occurrences that change participants.
    pub fn responses(&self) -> Responses {
        let mut responses = Responses::new();
        for occurrence in std::iter::once(None).chain(self.occurrences().map(Some)) {
            for attendee in self.at(occurrence).iter().filter(|one| self.is_attendee(one)) {
                let Some(address) = attendee.address() else { continue };
                let key = (occurrence.map(str::to_owned), address.to_owned());
                responses.insert(key, attendee.response());
            }
        }
        responses
    }

    /// The addresses of the bookable resources of any occurrence.
    pub fn resources(&self) -> BTreeSet<&str> {
        let all = self.series.iter().chain(self.occurrences.values().flatten());
        all.filter(|one| one.is_resource()).filter_map(Participant::address).collect()
    }

    /// The addresses of the attendees of any occurrence, with repetitions.
    pub fn attendees(&self) -> impl Iterator<Item = &str> {
        let all = self.series.iter().chain(self.occurrences.values().flatten());
        all.filter(|one| self.is_attendee(one)).filter_map(Participant::address)
    }
}

/// Whether the series or any occurrence has a participant.
pub fn has_participants(event: &Object) -> bool {
    Participant::unparsed(event).next().is_some() || !Participant::of_overrides(event).is_empty()
}
