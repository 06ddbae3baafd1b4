//! Those who read what an office has, beside its core (invariant 9). What they read of one state of its disk fits together:
//! lists, calendars, the agenda and single events. And who asks for what has changed since a number, as calendar apps and
//! followers of the stream do, misses nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_calendar::{Agenda, Series, Zone};
use fasti_core::collection::Place;
use fasti_core::command::{
    AgendaQuery, Attendance, BookingState, BookingView, CONFLICTS_AT_ONCE, ConflictKind, EventView,
    EventsQuery, PolicyState, Version,
};
use fasti_core::reader::{Item, ItemHead, News};
use fasti_core::step::Appended;
use fasti_core::{CommandError, DiskError, EntryHash, Reader, address, event, log};

use crate::oracles::views::View;
use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;

/// Events and bookings in a list, at most.
const LIMIT: usize = 1000;

/// Somebody who keeps a copy of an office's calendar, and asks for nothing but changes.
#[derive(Default)]
pub(crate) struct Follower {
    /// What numbers stand for.
    numbering: u64,
    /// Each calendar until a number: the entity tags of its events, by their names there.
    calendars: BTreeMap<String, (u64, BTreeMap<String, String>)>,
    /// All events and bookings until a number.
    all: Option<(u64, BTreeMap<String, String>)>,
}

/// What doesn't fit together.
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
    fn read(&self, at: usize, found: Result<(), Problem>) -> Result<(), Broken> {
        found.map_err(|Problem(problem)| {
            let detail = format!("who reads the disk of office {at} finds that {problem}");
            Broken::new(Invariant::ReadersMissNothing, detail)
        })
    }

    fn follower(&mut self, at: usize) -> &mut Follower {
        self.followers.entry(at).or_default()
    }

    /// Reads a disk while its node does whatever it does.
    pub(crate) fn check_readers(&mut self, world: &mut World, at: usize) -> Result<(), Broken> {
        if world.offices[at].disk.rows.is_empty() {
            return Ok(());
        }
        let limit = 1 + world.rng.below(20) as usize;
        let store = world.offices[at].disk.store.clone();
        let found = all_of(Reader(&*store));
        let found = found.and_then(|()| self.follower(at).sync(Reader(&*store), limit));
        self.read(at, found)
    }

    /// Who hears of changes as they come is told the same as who asks for them later.
    pub(crate) fn check_stream(
        &self,
        world: &World,
        at: usize,
        appended: &[Appended],
    ) -> Result<(), Broken> {
        let store = &world.offices[at].disk.store;
        let Some(first) = appended.first() else { return Ok(()) };
        let later = Reader(&**store).changes(first.number.saturating_sub(1), appended.len());
        // Of what was erased since nobody can say which event it was, nor who asked for it.
        let is_erased = |hash: &EntryHash| {
            let rows = &world.offices[at].disk.rows;
            let row = rows.iter().position(|row| row.hash == *hash);
            let row = row.and_then(|index| log::row(&**store, index as u32).ok());
            row.is_some_and(|row| row.entry.link.body.is_err())
        };
        let is_same = |(later, said): (&Appended, &Appended)| {
            let erased = Appended { person: String::new(), uids: Vec::new(), ..said.clone() };
            later == said || *later == erased && is_erased(&said.hash)
        };
        let found = later.map_err(Problem::from).and_then(|later| {
            let is_same = later.len() == appended.len() && later.iter().zip(appended).all(is_same);
            expect(is_same, || format!("it says {later:?}, and said {appended:?}"))
        });
        self.read(at, found)
    }

    /// Whatever an office shows otherwise than before, of events or of bookings, it has told its followers; and what is
    /// displaced it has on its list.
    pub(crate) fn check_told(
        &mut self,
        world: &World,
        at: usize,
        view: &View,
    ) -> Result<(), Broken> {
        if view.bookings.len() >= LIMIT {
            // Not all of them are shown.
            self.follower(at).all = None;
            return Ok(());
        }
        let store = world.offices[at].disk.store.clone();
        let found = listed(view)
            .and_then(|()| answered(Reader(&*store), view))
            .and_then(|()| shows_approved(Reader(&*store), view))
            .and_then(|()| self.follower(at).compare(Reader(&*store), shown(view)));
        self.read(at, found)
    }
}

/// All events and bookings, as text, and which event each is about.
fn shown(view: &View) -> BTreeMap<String, String> {
    let events = view.events.iter().map(|it| (format!("{}\0", it.uid), it.etag.clone()));
    let bookings = view.bookings.iter();
    let bookings = bookings.map(|it| (format!("{}\0{}", it.uid, it.id), format!("{:?}", it.state)));
    events.chain(bookings).collect()
}

/// Displaced bookings, and no others, are on the list of conflicts; but for those of offices that are gone.
fn listed(view: &View) -> Result<(), Problem> {
    let displaced = || view.bookings.iter().filter(|it| it.state == BookingState::Displaced);
    let of_bookings = view.conflicts.iter().filter(|it| it.kind == ConflictKind::Booking);
    let listed: BTreeSet<&String> = of_bookings.map(|it| &it.id).collect();
    let is_gone = |it: &BookingView| view.former.iter().any(|former| former.office == it.office);
    let all: BTreeSet<&String> = displaced().map(|it| &it.id).collect();
    let wanted: BTreeSet<&String> =
        displaced().filter(|it| !is_gone(it)).map(|it| &it.id).collect();
    // More than that are not shown at once.
    let are_all = view.conflicts.len() < CONFLICTS_AT_ONCE;
    let is_right = listed.is_subset(&all) && (!are_all || wanted.is_subset(&listed));
    expect(is_right, || format!("{all:?} are displaced, and {listed:?} listed"))
}

/// Calendars show the approved schedule, whatever was edited since, and never confirm a proposal or a rejection.
fn shows_approved(reader: Reader<'_>, view: &View) -> Result<(), Problem> {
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

/// Apps are shown that a resource has accepted exactly where it is settled for the time that the event has.
fn answered(reader: Reader<'_>, view: &View) -> Result<(), Problem> {
    for EventView { uid, event, .. } in &view.events {
        let is_off = event.get("status").is_some_and(|it| it == "cancelled");
        // Those who invite plan in UTC.
        let time =
            event::local_span(event).map(|(from, to)| (format!("{from}Z"), format!("{to}Z")));
        for (address, _) in address::participants(event) {
            let resource = view.resources.iter().find(|it| it.address == address);
            let Some((resource, item)) = resource.zip(reader.item_of(uid)?) else { continue };
            let is_settled = view.bookings.iter().any(|it| {
                (&it.uid, it.resource, it.state) == (uid, resource.id, BookingState::Settled)
                    && time == Some((it.start.clone(), it.end.clone()))
            });
            let rsvp = item.rsvps.iter().find(|it| it.address == address);
            let accepts = rsvp.map(|it| it.attendance == Attendance::Accepted);
            expect(accepts == Some(is_settled && !is_off), || {
                format!("{uid:?} is answered {rsvp:?}, and settled: {is_settled}")
            })?;
        }
    }
    Ok(())
}

impl Follower {
    fn begin_anew(&mut self, reader: Reader<'_>) -> Result<(), Problem> {
        let numbering = reader.numbering()?;
        if self.numbering != numbering {
            *self = Self { numbering, ..Self::default() };
        }
        Ok(())
    }

    /// Asks for what has changed of each calendar, so many changes at a time, and compares its copy with what is there.
    fn sync(&mut self, reader: Reader<'_>, limit: usize) -> Result<(), Problem> {
        self.begin_anew(reader)?;
        let last = reader.last_number()?;
        for calendar in reader.calendars()?.into_keys() {
            self.calendars.entry(calendar).or_default();
        }
        for (calendar, (until, copy)) in &mut self.calendars {
            while *until < last {
                let (news, end) = reader.news(calendar, *until, last, limit)?;
                for (_, it) in news {
                    match it {
                        News::Changed(it) => drop(copy.insert(it.name, it.etag)),
                        News::Departed(name) => drop(copy.remove(&name)),
                    }
                }
                expect(end > *until, || format!("there is no way on from change {end}"))?;
                *until = end;
            }
            let items = items(reader, calendar, limit)?.into_iter();
            let items: BTreeMap<String, String> = items.map(|it| (it.name, it.etag)).collect();
            expect(*copy == items, || {
                format!("{calendar:?} has {items:?}, and who followed it until {last} {copy:?}")
            })?;
        }
        Ok(())
    }

    /// What is shown now is what was shown before, but for what some change since then names.
    fn compare(
        &mut self,
        reader: Reader<'_>,
        shown: BTreeMap<String, String>,
    ) -> Result<(), Problem> {
        self.begin_anew(reader)?;
        let last = reader.last_number()?;
        if let Some((until, before)) = self.all.take() {
            let news = reader.changes(until, usize::MAX)?;
            let news: BTreeSet<&str> =
                news.iter().flat_map(|it| &it.uids).map(String::as_str).collect();
            let is_known =
                |key: &&String| news.contains(key.split('\0').next().unwrap_or_default());
            let differs = |key: &&String| shown.get(*key) != before.get(*key);
            let mut unknown = shown.keys().chain(before.keys()).filter(differs);
            if let Some(key) = unknown.find(|key| !is_known(key)) {
                return Err(Problem(format!(
                    "{key:?} was {:?} and is {:?}, of which no change from {until} to {last} speaks",
                    before.get(key),
                    shown.get(key)
                )));
            }
        }
        self.all = Some((last, shown));
        Ok(())
    }
}

/// All that is in a calendar, page by page.
fn items(reader: Reader<'_>, calendar: &str, limit: usize) -> Result<Vec<ItemHead>, Problem> {
    let mut all: Vec<ItemHead> = Vec::new();
    loop {
        let after = all.last().map_or("", |it| &it.name).to_owned();
        let page = reader.items(calendar, &after, limit)?;
        if page.is_empty() {
            return Ok(all);
        }
        all.extend(page);
    }
}

/// Reads the same in every way in which it can be read.
fn all_of(reader: Reader<'_>) -> Result<(), Problem> {
    let query = EventsQuery { limit: LIMIT, ..EventsQuery::default() };
    let (events, more) = reader.events(&query)?;
    if more {
        return Ok(());
    }
    let events: Vec<EventView> = events.into_iter().map(EventView::read).collect();
    let mut placed = BTreeMap::new();
    for calendar in reader.calendars()?.into_keys() {
        for ItemHead { uid, name, etag, .. } in items(reader, &calendar, LIMIT)? {
            let item = reader.item(&calendar, &name)?;
            let found = item.as_ref().map(|it| (&it.uid, &it.place.name, &it.etag));
            expect(found == Some((&uid, &name, &etag)), || {
                format!("{calendar:?} lists {uid:?} as {name:?}, and has {item:?} there")
            })?;
            let place = Place { calendar: calendar.clone(), name };
            let before = placed.insert(uid.clone(), (place, Item::etag_of_event(&etag).to_owned()));
            expect(before.is_none(), || format!("{uid:?} is in two places"))?;
        }
    }
    for EventView { uid, etag, .. } in &events {
        let alone = reader.event(uid)?.map(|it| it.etag);
        expect(alone.as_ref() == Some(etag), || {
            format!("{uid:?} is listed as {etag}, and is {alone:?}")
        })?;
        let place = placed.remove(uid);
        let shown = reader.event_in(uid, Version::Effective)?;
        let expected =
            shown.and_then(|view| Some((Place::of(uid, &view.event)?.calendar, view.etag)));
        let found = place.as_ref().map(|it| (it.0.calendar.clone(), it.1.clone()));
        expect(found == expected, || format!("{uid:?} says that it is elsewhere than {place:?}"))?;
    }
    expect(placed.is_empty(), || format!("{placed:?} are in calendars, and nowhere else"))?;
    agenda(reader, &events, Version::Working)?;
    let (effective, _) = reader.events_in(&query, Version::Effective)?;
    agenda(reader, &Vec::from_iter(effective.into_iter().map(EventView::read)), Version::Effective)
}

/// The agenda, for which few events are looked at, is as if all had been.
fn agenda(reader: Reader<'_>, events: &[EventView], version: Version) -> Result<(), Problem> {
    let query = AgendaQuery {
        from: "2024-04-05T00:00:00".into(),
        to: "2024-04-19T00:00:00".into(),
        zone: "America/Denver".into(),
        limit: LIMIT,
    };
    let shown = reader.agenda_in(&query, version)?;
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
        .map(|it| (it.uid.to_string(), it.occurrence.starts_at.to_string()))
        .collect();
    let found = shown.occurrences.iter().map(|it| (it.uid.clone(), it.starts_at.clone()));
    let found: Vec<(String, String)> = found.collect();
    expect(found == expected, || format!("its agenda has {found:?}, not {expected:?}"))?;
    for view in shown.events.into_iter().map(EventView::read) {
        let is_listed = events.contains(&view);
        expect(is_listed, || format!("its agenda has {view:?}, which isn't there"))?;
    }
    Ok(())
}
