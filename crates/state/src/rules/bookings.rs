//! Finds resources, and computes the times for which an event needs one.
//!
//! A booking makes one claim for each occurrence's [`Slot`] in the resource's register ([`ResourceBookings`]). If the booking
//! follows its event, its office *rebooks* it when the event moves, or when further occurrences come within the [`HORIZON`].

use std::collections::BTreeSet;
use std::ops::Range;

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::{OfficeId, ResourceId};
use fasti_booking::{Key, ResourceBookings, Span};
use fasti_calendar::{Diagnostic, Occurrence, Series, Zone, unknown_zone};
use fasti_events::overrides::OVERRIDES;
use fasti_events::parsed::Event;
use fasti_events::status::Status;
use fasti_policy::parts;
use fasti_replication::bodies::resource::{CLAIMS_MAX, Slot};
use jiff::Timestamp;
use jiff::civil::DateTime;

use super::effective;
use crate::{CalendarState, State};

/// How far ahead a series is booked: 400 days, in seconds.
pub(super) const HORIZON: i64 = 400 * 86_400;

/// The times at which an event needs a resource.
#[derive(Clone, PartialEq)]
pub struct Times {
    /// Sorted.
    slots: Vec<Slot>,
    /// Existing bookings that end by this Unix time stay as they are.
    from: i64,
}

/// Finds a resource by its ID or by a unique name.
pub fn find(calendars: &CalendarState, name: &str) -> Result<ResourceId, CommandError> {
    let bookings = calendars.bookings();
    if let Some(register) = name.parse().ok().and_then(|id| bookings.register(&id)) {
        return Ok(register.id);
    }
    let mut named = bookings.registers().filter(|register| register.description().name == name);
    match (named.next(), named.next()) {
        (Some(register), None) => Ok(register.id),
        (None, _) => Err(CommandError::UnknownResource(name.to_owned())),
        (Some(_), Some(_)) => Err(CommandError::AmbiguousResource(name.to_owned())),
    }
}

/// The only resource that has ever had this name.
pub fn formerly_named(calendars: &CalendarState, name: &str) -> Option<ResourceId> {
    let registers = calendars.bookings().registers();
    let named: Vec<_> = registers.filter(|room| room.was_named(|old| old == name)).collect();
    match named[..] {
        [only] => Some(only.id),
        _ => None,
    }
}

/// A resource's bookings, or an error if it is unknown.
pub fn register<'a>(
    calendars: &'a CalendarState,
    id: &ResourceId,
) -> Result<ResourceBookings<'a>, CommandError> {
    calendars.bookings().register(id).ok_or_else(|| CommandError::UnknownResource(id.to_string()))
}

/// The events that may need rebooking at this Unix time, and all policies' meetings.
pub fn to_rebook(calendars: &CalendarState, now: i64) -> Vec<String> {
    let mut uids = calendars.bookings().to_rebook(now);
    calendars.projection().each_uid(parts::UID_PREFIX, |uid| {
        if parts::is_meeting(&uid) {
            uids.push(uid.clone());
        }
        parts::is_part(&uid)
    });
    uids
}

/// The events that have booked a resource for today or later.
pub fn upcoming(calendars: &CalendarState, register: ResourceBookings<'_>) -> Vec<String> {
    let start = start_of_today(calendars);
    let claims = register.overlapping(Span { start, end: i64::MAX }).into_iter();
    let books: BTreeSet<_> = claims.map(|(key, _)| key.book).collect();
    books.into_iter().map(|book| register.book(book).uid.clone()).collect()
}

/// A Unix time at which today had not begun in any time zone.
pub(crate) fn start_of_today(calendars: &CalendarState) -> i64 {
    let midnight = Zone::utc().to_timestamp(calendars.today().into());
    midnight.map_or(0, |time| time.as_second() - 86_400)
}

/// Until which Unix time an event may need rebooking even without another edit: while a series lasts, or while an office's
/// claims differ from the event's time. `None` if it needs none.
pub(crate) fn rebook_until(state: State<'_>, uid: &str) -> Option<i64> {
    const FOREVER: i64 = i64::MAX;
    let bookings = state.calendars.bookings();
    let mut claims = Vec::new();
    let mut follows = false;
    for register in bookings.of_event(uid).filter_map(|id| bookings.register(&id)) {
        follows |= register.follows(uid, &state.log.origin().first_key());
        claims.extend(register.live(uid, |_| true).map(|key| (register, key)));
    }
    if claims.is_empty() && !follows {
        return None;
    }

    let event = effective::scheduled(state, uid).filter(|event| !event.is_canceled());
    let Some(event) = event else {
        // The event does not take place, so its remaining claims must be released.
        return if claims.is_empty() { None } else { Some(FOREVER) };
    };

    let series = event.series().ok()?;
    if series.is_recurring() {
        let ends = claims.iter().map(|(register, key)| register.span(*key).end);
        return ends.chain([series.last_second().unwrap_or(FOREVER)]).max();
    }

    // A single event's times do not depend on the clock.
    let times = Times::of(&event, 0).ok()?;
    if claims_match(claims, &times) { None } else { Some(FOREVER) }
}

/// Whether each claim is for exactly a single event's time, and no office has two on one resource.
fn claims_match(claims: Vec<(ResourceBookings<'_>, Key)>, times: &Times) -> bool {
    let mut seen = BTreeSet::new();
    claims.into_iter().all(|(register, key)| {
        let is_first = seen.insert((register.id, register.book(key.book).author));
        is_first && times.slots == [register.slot(key)]
    })
}

/// Whether an occurrence is not canceled on its own.
pub(super) fn is_live(series: &Series, occurrence: &Occurrence) -> bool {
    if !occurrence.is_override {
        return true;
    }
    let overrides = series.event().get(OVERRIDES);
    let patch =
        overrides.and_then(|all| all.get(local_time(occurrence.recurrence_id))?.as_object());
    !patch.is_some_and(Status::has_cancellation)
}

/// The slots of an event's occurrences that overlap a span and are not canceled.
pub(super) fn slots_during(event: &Event, span: Span) -> Vec<Slot> {
    let mut slots =
        all_slots(event, timestamp(span.start)..timestamp(span.end)).unwrap_or_default();
    slots.retain(Slot::is_sound);
    slots
}

/// Like [`slots_during`], including those that cannot be booked.
fn all_slots(event: &Event, range: Range<Timestamp>) -> Result<Vec<Slot>, CommandError> {
    let series = event
        .series()
        .map_err(|error| invalid("event", format!("it has no bookable time: {error}")))?;
    if let Some(name) = unknown_zone(series) {
        return Err(invalid("timeZone", Diagnostic::UnknownZone(name).to_string()));
    }
    let zone = event.schedule().booking_zone().unwrap_or("UTC");
    let zone = Zone::iana(zone).ok_or_else(|| {
        invalid("zone", format!("{zone:?} is not an IANA time zone such as America/Denver"))
    })?;

    let occurrences = series.occurrences(range, &zone, CLAIMS_MAX).occurrences.into_iter();
    let slot = |occurrence: Occurrence| Slot {
        start: occurrence.starts_at.as_second(),
        end: occurrence.ends_at.as_second(),
        occurrence: occurrence_id(series, &occurrence),
    };
    Ok(occurrences.filter(|occurrence| is_live(series, occurrence)).map(slot).collect())
}

fn no_time() -> CommandError {
    let problem = "it has no duration, lasts more than 367 days, or has no future occurrence: give it a duration";
    invalid("event", problem)
}

/// A LocalDateTime of RFC 8984.
pub fn local_time(time: DateTime) -> String {
    time.strftime("%Y-%m-%dT%H:%M:%S").to_string()
}

/// The ID under which an occurrence is booked. That of a single event is empty.
pub(super) fn occurrence_id(series: &Series, occurrence: &Occurrence) -> String {
    if series.is_recurring() { local_time(occurrence.recurrence_id) } else { String::new() }
}

pub(super) fn timestamp(second: i64) -> Timestamp {
    Timestamp::from_second(second).unwrap_or(Timestamp::MAX)
}

impl Times {
    /// Times that the caller lists.
    pub fn explicit(mut slots: Vec<Slot>) -> Result<Self, CommandError> {
        slots.sort();
        slots.dedup();
        if slots.len() > CLAIMS_MAX {
            let problem = format!(
                "at most {CLAIMS_MAX} occurrences can be booked at a time; book the rest later"
            );
            return Err(invalid("slots", problem));
        }
        if let Some(Slot { start, end, .. }) = slots.iter().find(|slot| !slot.is_sound()) {
            let problem = format!(
                "cannot book {start} to {end}: it must end after it begins, and within 367 days"
            );
            return Err(invalid("slots", problem));
        }
        Ok(Self { slots, from: i64::MIN })
    }

    /// Like [`Self::live`], for a request that must book at least one time.
    pub fn of(event: &Event, now: i64) -> Result<Self, CommandError> {
        let times = Self::live(event, now)?;
        if times.slots.is_empty() { Err(no_time()) } else { Ok(times) }
    }

    /// An event's time, or a series' upcoming occurrences that are not canceled. `now` is a Unix time in milliseconds.
    pub(crate) fn live(event: &Event, now: i64) -> Result<Self, CommandError> {
        let now = now.div_euclid(1000);
        let (range, from) = if event.series().is_ok_and(Series::is_recurring) {
            (timestamp(now)..timestamp(now.saturating_add(HORIZON)), now)
        } else {
            (Timestamp::MIN..Timestamp::MAX, i64::MIN)
        };
        let mut slots = all_slots(event, range)?;
        let takes_place = !slots.is_empty();

        slots.retain(Slot::is_sound);
        slots.sort();
        slots.dedup();
        if slots.is_empty() && takes_place {
            return Err(no_time());
        }
        Ok(Self { slots, from })
    }

    /// Adds a series' later occurrences at the times that an office has claimed ahead, for the events that `is_own` selects.
    ///
    /// A resource's owner makes such a claim before it grants a later request: see [`earlier`](super::collisions::earlier).
    pub fn keep_ahead(
        &mut self,
        event: &Event,
        register: ResourceBookings<'_>,
        office: &OfficeId,
        is_own: impl Fn(&str) -> bool,
    ) {
        let Ok(series) = event.series() else { return };
        let start = self.slots.last().map_or(self.from, |last| last.end);
        let end = series.last_second().unwrap_or(i64::MAX);
        if !series.is_recurring() || end <= start {
            return;
        }

        for (key, span) in register.overlapping(Span { start, end }) {
            if register.author(key) == *office
                && !register.is_given_up(key)
                && is_own(&register.book(key.book).uid)
            {
                self.slots.extend(slots_during(event, span));
            }
        }
        self.slots.sort();
        self.slots.dedup();
    }

    /// Adds the slots that `is_missing` selects from other times.
    pub fn add_from(&mut self, other: Self, is_missing: impl Fn(&Slot) -> bool) {
        self.slots.extend(other.slots.into_iter().filter(is_missing));
        self.slots.sort();
        self.slots.dedup();
    }

    /// The slots, sorted.
    pub fn slots(&self) -> &[Slot] {
        &self.slots
    }

    /// No times, past or future.
    pub fn none() -> Self {
        Self { slots: Vec::new(), from: i64::MIN }
    }

    /// No times after this Unix time in milliseconds.
    pub fn none_after(now: i64) -> Self {
        Self { slots: Vec::new(), from: now.div_euclid(1000) }
    }

    /// Whether all slots have ended. `now` is a Unix time in milliseconds.
    pub fn is_over(&self, now: i64) -> bool {
        self.slots.iter().all(|slot| slot.end <= now.div_euclid(1000))
    }

    /// The recurrence IDs. That of a single event is empty.
    pub fn occurrences(&self) -> impl Iterator<Item = &String> {
        self.slots.iter().map(|slot| &slot.occurrence)
    }

    /// Keeps the slots whose recurrence IDs pass the test.
    pub(crate) fn retain(&mut self, keep: impl Fn(&String) -> bool) {
        self.slots.retain(|slot| keep(&slot.occurrence));
    }

    /// The slots, and the time by which an existing booking must end to be left alone.
    pub fn into_parts(self) -> (Vec<Slot>, i64) {
        (self.slots, self.from)
    }
}
