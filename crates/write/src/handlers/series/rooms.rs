//! Exchanges one of an event's resources for another.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::ResourceId;
use fasti_events::timing;
use fasti_model::BookRequest;
use fasti_model::command::EditEvent;
use fasti_replication::bodies::resource::ResourceKind;
use fasti_state::rules::collisions::warnings::Written;
use fasti_state::rules::{self, meetings, staff};

use crate::handlers::bookings;
use crate::handlers::rooms::claims;
use crate::transaction::Transaction;

/// The resources that a request gives up and asks for.
pub(super) struct RoomChange {
    old: Option<ResourceId>,
    new: Option<ResourceId>,
}

impl RoomChange {
    /// Fails if the chosen occurrence does not have the resources that the request expects. Its ETag does not cover them.
    pub(super) fn of(tx: &Transaction<'_>, request: &EditEvent) -> Result<Self, CommandError> {
        let find = |name: &str| rules::bookings::find(tx.calendars(), name);
        let old = request.release.as_deref().map(find).transpose()?;
        let new = request.book.as_deref().map(find).transpose()?;
        let change = Self { old, new };
        if change.is_empty() {
            return Ok(change);
        }
        if request.patch.is_none() {
            return Err(invalid("delete", "a deletion takes no book or release"));
        }

        let uid = request.uid.as_str();
        let id = request.recurrence_id.map(|id| id.to_string());
        let has_now = |room: ResourceId| {
            let Some(register) = tx.calendars().bookings().register(&room) else { return false };
            let claimed = register.occurrences(uid, |_| true);
            id.as_ref().map_or(!claimed.is_empty(), |id| claimed.contains(id))
        };
        let is_as_seen = match old {
            Some(old) => has_now(old),
            None => !change.replaced(tx, uid).into_iter().any(has_now),
        };
        if !is_as_seen {
            return Err(CommandError::Precondition { now: Some(tx.event(uid)?.etag) });
        }
        Ok(change)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.old.is_none() && self.new.is_none()
    }

    /// Comes before the event's edit, which would otherwise move the old booking.
    pub(super) fn release(&self, tx: &mut Transaction<'_>, uid: &str) -> Result<(), CommandError> {
        match self.old {
            Some(old) => release(tx, uid, old),
            // The series may have a room on other dates than the chosen one.
            None => self.replaced(tx, uid).into_iter().try_for_each(|room| release(tx, uid, room)),
        }
    }

    pub(super) fn book(&self, tx: &mut Transaction<'_>, uid: &str) -> Result<(), CommandError> {
        let Some(new) = self.new else { return Ok(()) };
        book(tx, uid, new.to_string())
    }

    /// Books the new resource for an occurrence that has left its series, and those of the series that stay.
    pub(super) fn book_with_rest(
        &self,
        tx: &mut Transaction<'_>,
        uid: &str,
        of_series: BTreeSet<ResourceId>,
    ) -> Result<(), CommandError> {
        for room in of_series {
            let is_replaced =
                self.old.map_or_else(|| self.is_of_same_kind(tx, room), |old| old == room);
            if !is_replaced {
                claims::request(tx, room, uid)?;
            }
        }
        self.book(tx, uid)
    }

    /// Changes another part of the series, whichever room it has. A part that is over keeps its bookings.
    pub(super) fn follow_in(
        &self,
        tx: &mut Transaction<'_>,
        uid: &str,
    ) -> Result<(), CommandError> {
        if self.is_empty() || is_over(tx, uid)? {
            return Ok(());
        }
        for room in self.replaced(tx, uid) {
            release(tx, uid, room)?;
        }

        let Some(new) = self.new else { return Ok(()) };
        check_may_change(tx, uid)?;
        tx.check_collisions(uid, Written::Applied);
        claims::request(tx, new, uid)
    }

    /// An event's other resources of the kind that changes. A new room replaces a room, and no vehicle.
    pub(super) fn replaced(&self, tx: &Transaction<'_>, uid: &str) -> Vec<ResourceId> {
        let bookings = tx.calendars().bookings();
        let others = bookings.of_event(uid).filter(|room| Some(*room) != self.new);
        others
            .filter(|room| bookings.is_booked(room, uid) && self.is_of_same_kind(tx, *room))
            .collect()
    }

    fn is_of_same_kind(&self, tx: &Transaction<'_>, room: ResourceId) -> bool {
        self.old.or(self.new).is_some_and(|changed| kind_of(tx, changed) == kind_of(tx, room))
    }
}

/// An event's resources that this office can release and book again: those that it has booked, and its own.
pub(super) fn booked(tx: &Transaction<'_>, uid: &str) -> BTreeSet<ResourceId> {
    let bookings = tx.calendars().bookings();
    let office = tx.log().origin().first_key();
    let is_own = |room: &ResourceId| {
        bookings.register(room).is_some_and(|register| register.owner() == office)
    };
    let own = bookings.of_event(uid).filter(|room| is_own(room) && bookings.is_booked(room, uid));
    own.chain(claims::followed(tx, uid)).collect()
}

/// Books a resource, by its name or ID, at an event's times.
pub(super) fn book(
    tx: &mut Transaction<'_>,
    uid: &str,
    resource: String,
) -> Result<(), CommandError> {
    let request =
        BookRequest { resource, uid: uid.to_owned(), event: None, slots: Vec::new(), zone: None };
    bookings::book(tx, request).map(drop)
}

/// Books an event's resources again that were released from a time on (Unix milliseconds). One that was released earlier stays free.
pub(super) fn book_released(
    tx: &mut Transaction<'_>,
    uid: &str,
    since: i64,
) -> Result<(), CommandError> {
    tx.refresh_bookings();
    let bookings = tx.calendars().bookings();
    let is_wanted = |room: &ResourceId| {
        let Some(register) = bookings.register(room) else { return false };
        let Some(last) = register.books(uid).last().map(|at| register.book(at)) else {
            return false;
        };
        let is_released = last.claims.is_empty() && last.time >= since;
        is_released && !register.is_retired()
    };
    let rooms: Vec<ResourceId> = bookings.of_event(uid).filter(is_wanted).collect();

    for room in rooms {
        check_may_change(tx, uid)?;
        claims::check_caught_up(tx, &room)?;
        tx.check_collisions(uid, Written::Applied);
        claims::request(tx, room, uid)?;
    }
    Ok(())
}

/// Refuses an actor who may not change an event's bookings.
pub(super) fn check_may_change(tx: &Transaction<'_>, uid: &str) -> Result<(), CommandError> {
    staff::check_target(tx.state(), tx.actor(), uid)?;
    meetings::check_editable(tx.state(), tx.actor(), uid)
}

fn release(tx: &mut Transaction<'_>, uid: &str, room: ResourceId) -> Result<(), CommandError> {
    check_may_change(tx, uid)?;
    bookings::cancel(tx, uid, Some(&room.to_string())).map(drop)
}

fn kind_of(tx: &Transaction<'_>, room: ResourceId) -> Option<ResourceKind> {
    Some(tx.calendars().bookings().register(&room)?.description().kind)
}

fn is_over(tx: &Transaction<'_>, uid: &str) -> Result<bool, CommandError> {
    let last_second = timing::last_second(tx.event(uid)?.event.object());
    Ok(last_second.is_some_and(|last| last < tx.time().div_euclid(1000)))
}
