//! Checks the readers of an office's disk, which run beside its core (invariant 9). In one state of the disk, lists,
//! calendars, the agenda and single events must agree. A client that reads only the changes since a sequence number (a
//! follower), as calendar apps and stream clients do, must miss none.
//!
//! A [`Reader`] queries the disk directly, as the HTTP and CalDAV servers do. A calendar lists each event as an item, under a
//! file name. A [`View`] is the state that the core reported in its responses. `at` is an office's index.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::disk::DiskError;
use fasti_base::error::CommandError;
use fasti_base::ids::EntryHash;
use fasti_booking::BookingState;
use fasti_calendar::{Agenda, Series, Zone};
use fasti_events::collection::Place;
use fasti_events::{address, event};
use fasti_model::Appended;
use fasti_model::command::{
    AgendaQuery, Attendance, BookingView, CONFLICTS_AT_ONCE, ConflictKind, EventView, EventsQuery,
    PolicyState, Version,
};
use fasti_query::{Item, ItemHead, News, Reader};
use fasti_replication::log;

use crate::oracles::views::View;
use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;

/// The limit on the events or bookings in a list.
const LIMIT: usize = 1000;

/// Keeps a copy of an office's calendars by reading only the change feed.
#[derive(Default)]
pub(crate) struct Follower {
    /// Identifies the change feed. A restored database has a new one.
    numbering: u64,
    calendars: BTreeMap<String, Snapshot>,
    /// The previous view's [`fingerprints`].
    last_view: Option<Snapshot>,
}

/// A state as of one change in the feed.
#[derive(Default)]
struct Snapshot {
    /// The number of that change.
    until: u64,
    /// For a calendar, the ETags of its items by their names.
    values: BTreeMap<String, String>,
}

/// Describes an inconsistency.
struct Problem(String);

impl From<DiskError> for Problem {
    fn from(error: DiskError) -> Self {
        Self(format!("it can't be read: {:?}", error.0))
    }
}

impl From<CommandError> for Problem {
    fn from(error: CommandError) -> Self {
        Self(format!("it doesn't answer: {error}"))
    }
}

fn expect(holds: bool, problem: impl FnOnce() -> String) -> Result<(), Problem> {
    if holds { Ok(()) } else { Err(Problem(problem())) }
}

impl Oracles {
    fn report(&self, at: usize, found: Result<(), Problem>) -> Result<(), Broken> {
        found.map_err(|Problem(problem)| {
            let detail = format!("who reads the disk of office {at} finds that {problem}");
            Broken::new(Invariant::ReadersMissNothing, detail)
        })
    }

    fn follower(&mut self, at: usize) -> &mut Follower {
        self.followers.entry(at).or_default()
    }

    /// Checks an office's disk in its current state, and updates its follower.
    pub(crate) fn check_readers(&mut self, world: &mut World, at: usize) -> Result<(), Broken> {
        if world.offices[at].disk.rows.is_empty() {
            return Ok(());
        }
        let limit = 1 + world.rng.below(20) as usize;
        let store = world.offices[at].disk.store.clone();
        let found = check_listings(Reader::office(&*store));
        let found = found.and_then(|()| self.follower(at).sync(Reader::office(&*store), limit));
        self.report(at, found)
    }

    /// Checks that the changes that a step streamed equal those that a reader gets from the disk afterward.
    pub(crate) fn check_stream(
        &self,
        world: &World,
        at: usize,
        appended: &[Appended],
    ) -> Result<(), Broken> {
        let store = &world.offices[at].disk.store;
        let Some(first) = appended.first() else { return Ok(()) };
        let later =
            Reader::office(&**store).changes(first.number.saturating_sub(1), appended.len());
        let later = later.map(|page| page.items);
        // An entry that was erased since no longer names its events or its user.
        let is_erased = |hash: &EntryHash| {
            let rows = &world.offices[at].disk.rows;
            let row = rows.iter().position(|row| row.hash == *hash);
            let row = row.and_then(|index| log::row(&**store, index as u32).ok());
            row.is_some_and(|row| row.entry.link.body.is_err())
        };
        let is_same = |(later, streamed): (&Appended, &Appended)| {
            if later == streamed {
                return true;
            }
            let erased = Appended { person: String::new(), uids: Vec::new(), ..streamed.clone() };
            *later == erased && is_erased(&streamed.hash)
        };

        let found = later.map_err(Problem::from).and_then(|later| {
            let is_same = later.len() == appended.len() && later.iter().zip(appended).all(is_same);
            expect(is_same, || format!("it says {later:?}, and said {appended:?}"))
        });
        self.report(at, found)
    }

    /// Checks an office's view against its disk. In particular, the change feed must name each event or booking that
    /// differs from the previous view.
    pub(crate) fn check_view(
        &mut self,
        world: &World,
        at: usize,
        view: &View,
    ) -> Result<(), Broken> {
        if view.bookings.len() >= LIMIT {
            // Not all of them are shown.
            self.follower(at).last_view = None;
            return Ok(());
        }
        let store = world.offices[at].disk.store.clone();
        let found = check_booking_conflicts(view)
            .and_then(|()| check_resource_rsvps(Reader::office(&*store), view))
            .and_then(|()| check_approved_schedules(Reader::office(&*store), view))
            .and_then(|()| self.follower(at).compare(Reader::office(&*store), fingerprints(view)));
        self.report(at, found)
    }
}

/// Each event's ETag and each booking's state. Each key starts with the event's UID and a null character.
fn fingerprints(view: &View) -> BTreeMap<String, String> {
    let events = view.events.iter().map(|event| (format!("{}\0", event.uid), event.etag.clone()));
    let bookings = view.bookings.iter();
    let bookings = bookings.map(|booking| {
        (format!("{}\0{}", booking.uid, booking.id), format!("{:?}", booking.state))
    });
    events.chain(bookings).collect()
}

/// Checks that the list of conflicts has exactly the displaced bookings. It may omit those of former members.
fn check_booking_conflicts(view: &View) -> Result<(), Problem> {
    let displaced =
        || view.bookings.iter().filter(|booking| booking.state == BookingState::Displaced);
    let of_bookings =
        view.conflicts.iter().filter(|conflict| conflict.kind == ConflictKind::Booking);
    let listed: BTreeSet<&String> = of_bookings.map(|conflict| &conflict.id).collect();
    let is_gone =
        |booking: &BookingView| view.former.iter().any(|former| former.office == booking.office);
    let all: BTreeSet<&String> = displaced().map(|booking| &booking.id).collect();
    let wanted: BTreeSet<&String> =
        displaced().filter(|booking| !is_gone(booking)).map(|booking| &booking.id).collect();
    // A full page may omit some.
    let may_omit = view.conflicts.len() >= CONFLICTS_AT_ONCE;
    let is_complete = may_omit || wanted.is_subset(&listed);
    let is_right = listed.is_subset(&all) && is_complete;
    expect(is_right, || format!("{all:?} are displaced, and {listed:?} listed"))
}

/// Calendars show the approved schedule, whatever was edited since, and never confirm a proposal or a rejection.
fn check_approved_schedules(reader: Reader<'_>, view: &View) -> Result<(), Problem> {
    if view.after.as_ref().is_none_or(|status| status.merging > 0) {
        return Ok(());
    }
    for policy in &view.policies {
        let Some(shown) = reader.event_in(&policy.uid, Version::Effective)? else { continue };
        let is_right = match (policy.state, policy.approved.first()) {
            (_, Some(approved)) => ["start", "duration", "status", "fasti:policy"]
                .into_iter()
                .all(|name| shown.event.get(name) == approved.content.get(name)),
            (PolicyState::Proposed | PolicyState::Rejected, None) => {
                shown.event.get("status").is_some_and(|status| status != "confirmed")
            }
            _ => true,
        };
        expect(is_right, || format!("its calendars show {:?} for {policy:?}", shown.event))?;
    }
    Ok(())
}

/// Checks that an invited resource accepts exactly if it has a settled booking for the event's time.
fn check_resource_rsvps(reader: Reader<'_>, view: &View) -> Result<(), Problem> {
    for EventView { uid, event, .. } in &view.events {
        let is_cancelled = event.get("status").is_some_and(|status| status == "cancelled");
        // The simulated invitations are in UTC.
        let time =
            event::local_span(event).map(|(from, to)| (format!("{from}Z"), format!("{to}Z")));
        for (address, _) in address::participants(event) {
            let resource = view.resources.iter().find(|resource| resource.address == address);
            let Some((resource, item)) = resource.zip(reader.item_of(uid)?) else { continue };
            let settled = view.bookings.iter().find(|booking| {
                (&booking.uid, booking.resource, booking.state)
                    == (uid, resource.id, BookingState::Settled)
                    && time == Some((booking.start.clone(), booking.end.clone()))
            });
            let is_settled = settled.is_some();
            let rsvp = item.rsvps.iter().find(|rsvp| rsvp.address == address);
            let accepts = rsvp.map(|rsvp| rsvp.attendance == Attendance::Accepted);

            // After a room for two shrinks to one, both bookings stay settled, and the room declines one of the meetings.
            let capacity = resource.description.terms.capacity as usize;
            let may_be_excess = settled.is_some_and(|own| settled_beside(own, view) >= capacity);
            if may_be_excess && accepts == Some(false) {
                continue;
            }
            expect(accepts == Some(is_settled && !is_cancelled), || {
                format!("{uid:?} is answered {rsvp:?}, and settled: {is_settled}")
            })?;
        }
    }
    Ok(())
}

/// The number of other settled bookings of the same resource that overlap this one, or whose buffers can.
fn settled_beside(own: &BookingView, view: &View) -> usize {
    let is_beside = |other: &&BookingView| {
        let is_rival = other.resource == own.resource && other.id != own.id;
        let touches = other.start <= own.end && own.start <= other.end;
        is_rival && touches && other.state == BookingState::Settled
    };
    view.bookings.iter().filter(is_beside).count()
}

impl Follower {
    /// Discards its copy if the change feed is a new one.
    fn reset_if_renumbered(&mut self, reader: Reader<'_>) -> Result<(), Problem> {
        let numbering = reader.numbering()?;
        if self.numbering != numbering {
            *self = Self { numbering, ..Self::default() };
        }
        Ok(())
    }

    /// Reads each calendar's changes in pages of `limit`, and compares the resulting copy with the calendar.
    fn sync(&mut self, reader: Reader<'_>, limit: usize) -> Result<(), Problem> {
        self.reset_if_renumbered(reader)?;
        let last = reader.last_number()?;
        for calendar in reader.calendars()?.into_keys() {
            self.calendars.entry(calendar).or_default();
        }
        for (calendar, Snapshot { until, values: copy }) in &mut self.calendars {
            while *until < last {
                let (news, end) = reader.news(calendar, *until, last, limit)?;
                for (_, change) in news {
                    match change {
                        News::Changed(item) => drop(copy.insert(item.name, item.etag)),
                        News::Departed(name) => drop(copy.remove(&name)),
                    }
                }
                expect(end > *until, || format!("there is no way on from change {end}"))?;
                *until = end;
            }

            let items = items(reader, calendar, limit)?.into_iter();
            let items: BTreeMap<String, String> =
                items.map(|item| (item.name, item.etag)).collect();
            expect(*copy == items, || {
                format!("{calendar:?} has {items:?}, and who followed it until {last} {copy:?}")
            })?;
        }
        Ok(())
    }

    /// Checks that a change since the previous call names each event whose state differs.
    fn compare(
        &mut self,
        reader: Reader<'_>,
        shown: BTreeMap<String, String>,
    ) -> Result<(), Problem> {
        self.reset_if_renumbered(reader)?;
        let last = reader.last_number()?;
        if let Some(Snapshot { until, values: before }) = self.last_view.take() {
            let news = reader.changes(until, usize::MAX)?.items;
            let news: BTreeSet<&str> =
                news.iter().flat_map(|change| &change.uids).map(String::as_str).collect();
            let is_announced =
                |key: &&String| news.contains(key.split('\0').next().unwrap_or_default());
            let differs = |key: &&String| shown.get(*key) != before.get(*key);
            let mut changed = shown.keys().chain(before.keys()).filter(differs);
            if let Some(key) = changed.find(|key| !is_announced(key)) {
                return Err(Problem(format!(
                    "{key:?} was {:?} and is {:?}, of which no change from {until} to {last} speaks",
                    before.get(key),
                    shown.get(key)
                )));
            }
        }
        self.last_view = Some(Snapshot { until: last, values: shown });
        Ok(())
    }
}

/// A calendar's items, read page by page.
fn items(reader: Reader<'_>, calendar: &str, limit: usize) -> Result<Vec<ItemHead>, Problem> {
    let mut all: Vec<ItemHead> = Vec::new();
    loop {
        let after = all.last().map_or("", |item| &item.name).to_owned();
        let page = reader.items(calendar, &after, limit)?.items;
        if page.is_empty() {
            return Ok(all);
        }
        all.extend(page);
    }
}

/// Checks that the list of events, the calendars, single events and the agenda all agree.
fn check_listings(reader: Reader<'_>) -> Result<(), Problem> {
    let query = EventsQuery { limit: LIMIT, version: Version::Working, ..EventsQuery::default() };
    let page = reader.events(&query)?;
    if page.next.is_some() {
        return Ok(());
    }
    let events: Vec<EventView> = page.items.into_iter().map(EventView::read).collect();

    // Each item of a calendar can be read by its name, and no event is listed twice.
    let mut placed = BTreeMap::new();
    for calendar in reader.calendars()?.into_keys() {
        for ItemHead { uid, name, etag, .. } in items(reader, &calendar, LIMIT)? {
            let item = reader.item(&calendar, &name)?;
            let found = item.as_ref().map(|item| (&item.uid, &item.place.name, &item.etag));
            expect(found == Some((&uid, &name, &etag)), || {
                format!("{calendar:?} lists {uid:?} as {name:?}, and has {item:?} there")
            })?;
            let place = Place { calendar: calendar.clone(), name };
            let before = placed.insert(uid.clone(), (place, Item::etag_of_event(&etag).to_owned()));
            expect(before.is_none(), || format!("{uid:?} is in two places"))?;
        }
    }

    // Each event can be read by its UID, and is in the calendar that its effective version names.
    for EventView { uid, etag, .. } in &events {
        let alone = reader.event(uid)?.map(|view| view.etag);
        expect(alone.as_ref() == Some(etag), || {
            format!("{uid:?} is listed as {etag}, and is {alone:?}")
        })?;
        let place = placed.remove(uid);
        let shown = reader.event_in(uid, Version::Effective)?;
        let expected =
            shown.and_then(|view| Some((Place::of(uid, &view.event)?.calendar, view.etag)));
        let found = place.as_ref().map(|(place, etag)| (place.calendar.clone(), etag.clone()));
        expect(found == expected, || format!("{uid:?} says that it is elsewhere than {place:?}"))?;
    }
    expect(placed.is_empty(), || format!("{placed:?} are in calendars, and nowhere else"))?;

    check_agenda(reader, &events, Version::Working)?;
    let effective = reader.events(&EventsQuery { version: Version::Effective, ..query })?.items;
    check_agenda(
        reader,
        &Vec::from_iter(effective.into_iter().map(EventView::read)),
        Version::Effective,
    )
}

/// Checks that the agenda, which reads only some events, equals the expansion of all of them.
fn check_agenda(reader: Reader<'_>, events: &[EventView], version: Version) -> Result<(), Problem> {
    let query = AgendaQuery {
        from: "2024-04-05T00:00:00".into(),
        to: "2024-04-19T00:00:00".into(),
        zone: "America/Denver".into(),
        limit: LIMIT,
        version,
    };
    let shown = reader.agenda(&query)?;
    let zone = Zone::iana(&query.zone);
    let moment = |text: &str| zone.as_ref()?.to_timestamp(text.parse().ok()?);
    let range = moment(&query.from).zip(moment(&query.to));
    let Some((zone, (from, to))) = zone.clone().zip(range) else {
        return Err(Problem("there is no such time".into()));
    };

    let mut all = Agenda::new(from..to, zone, LIMIT);
    for EventView { uid, event, .. } in events {
        if Place::of(uid, event).is_some()
            && let Ok(series) = Series::new(Arc::new(event.clone()))
        {
            all.add(uid, &series);
        }
    }
    let expected: Vec<(String, String)> = all
        .finish()
        .items
        .iter()
        .map(|item| (item.uid.to_string(), item.occurrence.starts_at.to_string()))
        .collect();
    let found = shown
        .occurrences
        .iter()
        .map(|occurrence| (occurrence.uid.clone(), occurrence.starts_at.clone()));
    let found: Vec<(String, String)> = found.collect();
    expect(found == expected, || format!("its agenda has {found:?}, not {expected:?}"))?;

    for view in shown.events.into_iter().map(EventView::read) {
        let is_listed = events.contains(&view);
        expect(is_listed, || format!("its agenda has {view:?}, which isn't there"))?;
    }
    Ok(())
}
