//! Commands on resources and bookings: from what people ask to what is said of resources. Leaves to `booking` what
//! becomes of it, and to `calendar` the events.

use std::sync::Arc;

use fasti_calendar::{Occurrence, Series, Zone};
use jiff::Timestamp;
use jiff::civil::DateTime;
use serde_json::{Value, json};

use crate::booking::resource::{
    Assign, Book, CLAIMS_MAX, ClaimId, Define, Describe, Description, Reservation, Slot, Terms,
};
use crate::booking::{Key, ResourceBookings, Span, State};
use crate::error::{CommandError, Condition, Object, Who, only};
use crate::events::zone::{ZONE, is_floating, zone_of};
use crate::handlers::calendar::{check_uid, invalid};
use crate::ids::{EntryHash, OfficeId, ResourceId, is_name};
use crate::ledger::Ledger;
use crate::model::{BookRequest, NewResource, OwnerView, ResourceEdit};
use crate::person::PersonRole;
use crate::statement::{Role, Statement};
use crate::views;

/// How far ahead a series is booked: 400 days, in seconds.
const HORIZON: i64 = 400 * 86_400;
/// How far apart the ends of a question about free time may be: what is free must fit into an answer.
const FREE_SPAN_MAX: i64 = 367 * 86_400;

impl Ledger {
    pub(super) fn reserve(
        &mut self,
        time: i64,
        said: Reservation,
    ) -> Result<EntryHash, CommandError> {
        self.write(&Statement::Reservation(said), time)
    }

    /// The resource that people mean: by its id, or by its name if only one has it.
    pub(crate) fn resource(&mut self, named: &str) -> Result<ResourceId, CommandError> {
        self.bookings.refresh(&self.graph);
        if let Ok(id) = named.parse::<ResourceId>()
            && self.bookings.register(&id).is_some()
        {
            return Ok(id);
        }
        let mut found = self.bookings.registers().filter(|it| it.description().name == named);
        match (found.next(), found.next()) {
            (Some(one), None) => Ok(one.id),
            (None, _) => Err(CommandError::UnknownResource(named.to_owned())),
            (Some(_), Some(_)) => Err(CommandError::AmbiguousResource(named.to_owned())),
        }
    }

    pub(super) fn register(&self, id: &ResourceId) -> Result<&ResourceBookings, CommandError> {
        let unknown = || CommandError::UnknownResource(id.to_string());
        self.bookings.register(id).ok_or_else(unknown)
    }

    /// An owner's booking is settled at once, so it must know all its earlier grants.
    pub(super) fn check_caught_up(&self, resource: &ResourceId) -> Result<(), CommandError> {
        if self.catching_up && self.register(resource)?.owner() == self.origin() {
            return Err(CommandError::CatchingUp);
        }
        Ok(())
    }

    /// Whether an office can own something.
    fn check_owner(&self, office: &OfficeId) -> Result<(), CommandError> {
        match self.roster().member(office) {
            Some(member) if member.roles == [Role::Auditor] => {
                let problem = "an auditor writes nothing, and so can't grant bookings".into();
                Err(invalid("owner", problem))
            }
            Some(_) => Ok(()),
            None => Err(CommandError::UnknownMember(office.to_string())),
        }
    }

    pub(crate) fn add_resource(
        &mut self,
        time: i64,
        new: NewResource,
    ) -> Result<ResourceId, CommandError> {
        let NewResource { description, owner } = new;
        check_description(&description)?;
        let owner = owner.unwrap_or_else(|| self.office());
        self.check_owner(&owner)?;
        self.check_new_name(&description.name)?;
        let define = Define { description, owner };
        let hash = self.reserve(time, Reservation::Define(define))?;
        let id = ResourceId(hash.0);
        self.register(&id).map(|_| id).map_err(|_| {
            CommandError::NotAllowed("this office has defined as many resources as it may".into())
        })
    }

    fn check_new_name(&mut self, name: &str) -> Result<(), CommandError> {
        self.bookings.refresh(&self.graph);
        match self.bookings.registers().any(|it| it.description().name == name) {
            true => Err(invalid("name", format!("there is a resource {name:?} already"))),
            false => Ok(()),
        }
    }

    pub(crate) fn edit_resource(
        &mut self,
        time: i64,
        named: &str,
        edit: ResourceEdit,
    ) -> Result<ResourceId, CommandError> {
        let resource = self.resource(named)?;
        let ResourceEdit { name, kind, capacity, before, after, owner: new } = edit;
        let register = self.register(&resource)?;
        let old = register.description().clone();
        let description = Description {
            name: name.unwrap_or_else(|| old.name.clone()),
            kind: kind.unwrap_or(old.kind),
            terms: Terms {
                capacity: capacity.unwrap_or(old.terms.capacity),
                before: before.unwrap_or(old.terms.before),
                after: after.unwrap_or(old.terms.after),
            },
        };
        check_description(&description)?;
        let (own, owner, since) = (self.origin(), register.owner(), register.owned_since());
        if description.name != old.name {
            self.check_new_name(&description.name)?;
        }
        let mut assign = None;
        if let Some(new) = new {
            self.check_role(PersonRole::Operator, "decide whose a resource is")?;
            self.check_owner(&new)?;
            let admin = self.roster().member(&self.office());
            if owner != own && !admin.is_some_and(|it| it.roles.contains(&Role::Admin)) {
                let name = self.name_of(&owner);
                let what =
                    format!("take over what is another office's; {name}, whose it is, hands it on");
                return Err(only(Who::Admins, &what));
            }
            assign = Some(new).filter(|it| !self.roster().keys(&owner).contains(it));
        }
        let describe = (description != old).then_some(Describe { resource, description });
        let takes_it = assign.is_some_and(|it| self.roster().keys(&own).contains(&it));
        if describe.is_some() && owner != own && !takes_it {
            return Err(CommandError::NotAllowed(self.only_owner(&owner)));
        }
        let assign =
            assign.map(|owner| Reservation::Assign(Assign { resource, owner, after: since }));
        let describe = describe.map(Reservation::Describe);
        // Only the owner describes it: before it hands it on, or after it has taken it over.
        let said = if owner == own { [describe, assign] } else { [assign, describe] };
        for said in said.into_iter().flatten() {
            self.reserve(time, said)?;
        }
        self.bookings.refresh(&self.graph);
        Ok(resource)
    }

    /// Who changes a resource, and what helps if the owner is gone.
    fn only_owner(&self, owner: &OfficeId) -> String {
        let OwnerView { name, member, .. } = views::bookings::owner(self, owner);
        match member {
            true => format!("only {name}, whose it is, changes it"),
            false => format!(
                "it is {name}'s, and {name} is no member any more: an admin's office gives it to another one first"
            ),
        }
    }

    /// Books for an event: claims what isn't claimed yet, and gives up what is no longer wanted.
    pub(crate) fn book(&mut self, time: i64, request: BookRequest) -> Result<String, CommandError> {
        let BookRequest { resource, uid, event, mut slots, zone } = request;
        check_uid(&uid)?;
        let resource = self.resource(&resource)?;
        self.check_caught_up(&resource)?;
        slots.sort();
        slots.dedup();
        check_slots(&slots)?;
        let of_event = slots.is_empty();
        let mut times = Times { slots, from: i64::MIN };
        if of_event {
            let mut event = match &event {
                Some(event) => event.clone(),
                None => self.event_of(&uid)?,
            };
            if let Some(zone) = &zone {
                event.insert(ZONE.into(), json!(zone));
            }
            times = Times::of(&event, time)?;
        }
        let zone = zone.filter(|_| of_event);
        match (event, zone) {
            (Some(mut event), zone) => {
                event.extend(
                    zone.filter(|_| is_floating(&event)).map(|zone| (ZONE.into(), json!(zone))),
                );
                self.put(time, &uid, event, &Condition::Always).map(|_| ())?;
            }
            (None, Some(zone)) if is_floating(&self.event_of(&uid)?) => {
                let patch = Object::from_iter([(ZONE.to_owned(), json!(zone))]);
                self.patch(time, &uid, patch, &Condition::Always).map(|_| ())?;
            }
            (None, _) => self.event_of(&uid).map(|_| ())?,
        }
        self.claim(time, resource, &uid, times, true)?;
        Ok(uid)
    }

    pub(super) fn event_of(&self, uid: &str) -> Result<Object, CommandError> {
        let view = self.event(uid);
        view.map(|view| view.event).ok_or_else(|| CommandError::UnknownEvent(uid.to_owned()))
    }

    /// Makes these times what this office has booked for an event. What a person gave up before is claimed again only
    /// if one asks for it.
    pub(super) fn claim(
        &mut self,
        time: i64,
        resource: ResourceId,
        uid: &str,
        times: Times,
        is_asked: bool,
    ) -> Result<(), CommandError> {
        self.bookings.refresh(&self.graph);
        let own = self.origin();
        let register = self.register(&resource)?;
        let Times { slots: mut claims, from } = times;
        let mut releases: Vec<ClaimId> = Vec::new();
        for key in register.live(uid, |author| *author == own) {
            let slot = register.slot(key);
            let is_out = matches!(register.state(key), Some(State::Out(_)));
            match claims.binary_search(slot) {
                // Nothing but a new claim helps one that is displaced for good.
                Ok(_) if is_asked && is_out => releases.push(register.id(key)),
                Ok(place) => drop(claims.remove(place)),
                Err(_) if slot.end > from => releases.push(register.id(key)),
                Err(_) => {}
            }
        }
        if !is_asked {
            // What was given up once may have been booked again since.
            let booked = register.occurrences(uid, |author| *author == own);
            claims.retain(|Slot { occurrence, .. }| {
                booked.contains(occurrence) || !register.was_given_up(uid, &own, occurrence)
            });
        }
        releases.sort();
        releases.truncate(CLAIMS_MAX);
        if !(claims.is_empty() && releases.is_empty()) {
            let book = Book { resource, uid: uid.to_owned(), releases, claims };
            self.reserve(time, Reservation::Book(book))?;
        }
        self.bookings.refresh(&self.graph);
        Ok(())
    }

    // ---- What is displaced ----

    /// Whether this office gives up a displaced claim, or moves it.
    pub(crate) fn check_moves(
        &self,
        resource: &ResourceId,
        key: Key,
        keep: &str,
    ) -> Result<(), CommandError> {
        let own = self.origin();
        let register = self.register(resource)?;
        let (author, owner) = (register.book(key.book).author, register.owner());
        if author == own || keep == "cancel" && owner == own {
            return Ok(());
        }
        let by = self.name_of(&author);
        Err(CommandError::NotAllowed(match keep {
            "cancel" => {
                let owner = self.name_of(&owner);
                format!(
                    "only {by}, which booked, or {owner}, which owns the resource, gives that up"
                )
            }
            _ => format!(
                "only {by}, which booked, moves its booking; \"cancel\" gives it up, for the owner of the resource"
            ),
        }))
    }

    /// Gives up a displaced claim, or moves its event to where there is room.
    pub(crate) fn decide_booking(
        &mut self,
        time: i64,
        resource: &ResourceId,
        key: Key,
        keep: &str,
    ) -> Result<String, CommandError> {
        let register = self.register(resource)?;
        let booked = register.book(key.book);
        let (uid, slot, claim) = (booked.uid.clone(), register.slot(key).clone(), register.id(key));
        if keep == "cancel" {
            let (releases, claims) = (vec![claim], Vec::new());
            let book = Book { resource: *resource, uid: uid.clone(), releases, claims };
            self.reserve(time, Reservation::Book(book))?;
            self.bookings.refresh(&self.graph);
            return Ok(uid);
        }
        let event = self.event_of(&uid)?;
        let zone = zone_of(&event).unwrap_or_else(Zone::utc);
        let at: Timestamp = keep.parse().map_err(|_| {
            invalid("keep", "expected a moment such as 2024-04-01T09:00:00Z".into())
        })?;
        let start = json!(local(zone.to_local(at)));
        let mut patch = Object::from_iter([("start".to_owned(), start)]);
        if !slot.occurrence.is_empty() {
            let occurrences = json!({ (slot.occurrence): patch });
            patch = Object::from_iter([("recurrenceOverrides".to_owned(), occurrences)]);
        }
        self.patch(time, &uid, patch, &Condition::Always)?;
        Ok(uid)
    }

    /// Gives up all that an event has booked by this office, or of resources that are this office's.
    pub(crate) fn release(&mut self, time: i64, uid: &str) -> Result<(), CommandError> {
        self.bookings.refresh(&self.graph);
        let resources: Vec<ResourceId> = self.bookings.of_event(uid).collect();
        self.release_of(time, uid, resources)
    }

    /// The same of some resources.
    pub(super) fn release_of(
        &mut self,
        time: i64,
        uid: &str,
        resources: Vec<ResourceId>,
    ) -> Result<(), CommandError> {
        let own = self.origin();
        for resource in resources {
            // One whose definition doesn't count any more has nothing to be given up.
            let Some(register) = self.bookings.register(&resource) else { continue };
            let is_owner = register.owner() == own;
            let keys = register.live(uid, |author| is_owner || *author == own);
            let mut all: Vec<ClaimId> = keys.map(|key| register.id(key)).collect();
            all.sort();
            for releases in all.chunks(CLAIMS_MAX) {
                let (releases, claims) = (releases.to_vec(), Vec::new());
                let book = Book { resource, uid: uid.to_owned(), releases, claims };
                self.reserve(time, Reservation::Book(book))?;
            }
        }
        self.bookings.refresh(&self.graph);
        Ok(())
    }

    /// Gives up what an event has booked, and cancels it; or one resource alone.
    pub(crate) fn cancel_booking(
        &mut self,
        time: i64,
        uid: &str,
        resource: Option<&str>,
    ) -> Result<(), CommandError> {
        let only = resource.map(|it| self.resource(it)).transpose()?;
        match only {
            Some(resource) => self.release_of(time, uid, vec![resource])?,
            None => self.release(time, uid)?,
        }
        let is_live = |id: ResourceId| {
            only.is_none_or(|only| only == id) && self.bookings.is_booked(&id, uid)
        };
        if self.bookings.of_event(uid).any(is_live) {
            return Err(CommandError::NotAllowed(
                "only the office that booked gives that up, or the owner of the resource".into(),
            ));
        }
        if only.is_some() {
            return Ok(());
        }
        match self.cancel(time, uid, &Condition::Always) {
            Ok(_) => Ok(()),
            Err(CommandError::UnknownEvent(_)) if self.bookings.of_event(uid).next().is_some() => {
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    /// When a resource is free.
    pub(crate) fn free(
        &mut self,
        named: &str,
        from: i64,
        to: i64,
    ) -> Result<(ResourceId, Vec<Span>), CommandError> {
        let id = self.resource(named)?;
        let slot = Slot { start: from, end: to, occurrence: String::new() };
        if !slot.is_sound() {
            let days = FREE_SPAN_MAX / 86_400;
            let problem = format!("from and to are moments in order, at most {days} days apart");
            return Err(invalid("to", problem));
        }
        Ok((id, self.register(&id)?.held().free(Span { start: from, end: to })))
    }
}

/// When an event takes place.
#[derive(Clone, PartialEq)]
pub(super) struct Times {
    /// Sorted.
    slots: Vec<Slot>,
    /// What ends no later is left alone.
    from: i64,
}

impl Times {
    /// Each occurrence; of a series those that come next.
    pub(super) fn of(event: &Object, now: i64) -> Result<Self, CommandError> {
        let series = Series::new(Arc::new(event.clone()))
            .map_err(|error| invalid("event", format!("it has no time to be booked: {error}")))?;
        let zone = event.get(ZONE).and_then(Value::as_str).unwrap_or("UTC");
        let zone = Zone::iana(zone).ok_or_else(|| {
            invalid("zone", format!("{zone:?} is no IANA time zone, such as America/Denver"))
        })?;
        let is_series = series.is_recurring();
        let now = now.div_euclid(1000);
        let moment = |at: i64| Timestamp::from_second(at).unwrap_or(Timestamp::MAX);
        let (range, from) = match is_series {
            true => (moment(now)..moment(now.saturating_add(HORIZON)), now),
            false => (Timestamp::MIN..Timestamp::MAX, i64::MIN),
        };
        let slot = |it: Occurrence| Slot {
            start: it.starts_at.as_second(),
            end: it.ends_at.as_second(),
            occurrence: if is_series { local(it.recurrence_id) } else { String::new() },
        };
        let found = series.occurrences(range, &zone, CLAIMS_MAX).occurrences;
        let mut slots: Vec<Slot> = found.into_iter().map(slot).filter(Slot::is_sound).collect();
        slots.sort();
        slots.dedup();
        if slots.is_empty() {
            let problem = "it takes no time, or more than 367 days, or none that is still to come: give it \
                           a duration";
            return Err(invalid("event", problem.into()));
        }
        Ok(Self { slots, from })
    }

    /// Whether nothing of it is to come (milliseconds since 1970).
    pub(super) fn is_over(&self, now: i64) -> bool {
        self.slots.iter().all(|it| it.end <= now.div_euclid(1000))
    }

    /// Their recurrence ids; an empty one if the event doesn't recur.
    pub(super) fn occurrences(&self) -> impl Iterator<Item = &String> {
        self.slots.iter().map(|it| &it.occurrence)
    }

    /// Keeps some of them, by their recurrence ids.
    pub(super) fn retain(&mut self, stays: impl Fn(&String) -> bool) {
        self.slots.retain(|it| stays(&it.occurrence));
    }
}

fn local(at: DateTime) -> String {
    at.strftime("%Y-%m-%dT%H:%M:%S").to_string()
}

fn check_description(description: &Description) -> Result<(), CommandError> {
    use crate::booking::resource::{BUFFER_MAX, CAPACITY_MAX};
    if description.is_sound() {
        return Ok(());
    }
    if !is_name(&description.name) {
        return Err(invalid("name", "a name is 1 to 200 bytes without control characters".into()));
    }
    Err(invalid(
        "capacity",
        format!("a capacity is 1 to {CAPACITY_MAX}, and a buffer at most {BUFFER_MAX} seconds"),
    ))
}

fn check_slots(slots: &[Slot]) -> Result<(), CommandError> {
    if slots.len() > CLAIMS_MAX {
        let problem = format!("at most {CLAIMS_MAX} times are booked at once; book the rest later");
        return Err(invalid("slots", problem));
    }
    match slots.iter().find(|slot| !slot.is_sound()) {
        Some(slot) => {
            let problem = format!(
                "{} to {} can't be booked: it must end after it begins, and within 367 days",
                slot.start, slot.end
            );
            Err(invalid("slots", problem))
        }
        None => Ok(()),
    }
}
