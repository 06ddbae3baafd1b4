//! Booking by invitation: an event that a calendar app saves books the resources among its participants, and gives up those that
//! are none any more. From then on these are bookings like all others. Leaves to `ledger::invited` what the resources answer.

use fasti_calendar::Kind;

use crate::booking::resource::{Book, CLAIMS_MAX, ClaimId, Reservation};
use crate::error::{CommandError, Object};
use crate::events::event;
use crate::handlers::calendar::invalid;
use crate::handlers::reserve::Times;
use crate::ids::ResourceId;
use crate::ledger::Ledger;
use crate::ledger::invited::{INVITED_MAX, Invited};

impl Ledger {
    /// The claims that an edit gives up. Refused before anything is written if they are not this office's to give up: else the
    /// resource would stay booked, and no app would show it.
    pub(super) fn uninvited(
        &mut self,
        uid: &str,
        before: Option<&Object>,
        after: &Object,
    ) -> Result<Vec<(ResourceId, Vec<ClaimId>)>, CommandError> {
        self.bookings.refresh(&self.graph);
        let (was, is) = (self.invited_before(uid, before), self.invited(uid, after));
        if is.is_cut && !was.is_cut {
            let problem = format!("an event invites at most {INVITED_MAX} resources");
            return Err(invalid("participants", problem));
        }
        for resource in is.ids() {
            self.check_caught_up(&resource)?;
        }
        let mut all = Vec::new();
        for resource in was.ids() {
            let (register, mut claims) = (self.register(&resource)?, Vec::new());
            let stays = is.ids().contains(&resource);
            for key in register.live(uid, |_| true) {
                let id = &register.slot(key).occurrence;
                if !stays || was.has(resource, id) && !is.has(resource, id) {
                    self.check_moves(&resource, key, "cancel")?;
                    claims.push(register.id(key));
                }
            }
            claims.sort();
            all.push((resource, claims));
        }
        Ok(all)
    }

    /// Gives up and books what an edit means that was just written.
    pub(super) fn book_invited(
        &mut self,
        time: i64,
        uid: &str,
        before: Option<&Object>,
    ) -> Result<(), CommandError> {
        let event = self.event_of(uid)?;
        for (resource, claims) in self.uninvited(uid, before, &event)? {
            for releases in claims.chunks(CLAIMS_MAX) {
                let (releases, claims) = (releases.to_vec(), Vec::new());
                let book = Book { resource, uid: uid.to_owned(), releases, claims };
                self.reserve(time, Reservation::Book(book))?;
            }
        }
        self.bookings.refresh(&self.graph);
        // A booking would tell all offices when it takes place.
        let is_secret = self.own(uid).is_some_and(|it| it.is_alone);
        if is_secret || event::takes_no_place(&event) || Kind::of(&event) != Kind::Event {
            return Ok(());
        }
        let Ok(times) = Times::of(&event, time) else { return Ok(()) };
        let is_moved = before.and_then(|it| Times::of(it, time).ok()).as_ref() != Some(&times);
        let (was, is) = (self.invited_before(uid, before), self.invited(uid, &event));
        let own = self.origin();
        for resource in is.ids() {
            let register = self.register(&resource)?;
            let booked = register.occurrences(uid, |_| true);
            // What the owner has cancelled is not asked for again by a new title, but by a new time.
            let begins =
                booked.is_empty() && (is_moved || register.books(Some(uid)).next().is_none());
            let is_asked = |id: &String| !booked.contains(id) && (begins || !was.has(resource, id));
            let mut times = self.times_invited(resource, uid, &is, times.clone());
            if times.occurrences().any(is_asked) {
                times.retain(|id| {
                    is_asked(id) || booked.contains(id) || !register.was_given_up(uid, &own, id)
                });
                self.claim(time, resource, uid, times, true)?;
            }
        }
        Ok(())
    }

    /// Those of an event's times that this office books a resource for: all, unless it is invited. Then those that invite it, and
    /// that no other office has booked. What is booked stays: any office can edit participants.
    pub(super) fn times_invited(
        &self,
        resource: ResourceId,
        uid: &str,
        invited: &Invited,
        mut times: Times,
    ) -> Times {
        if let Some(register) = self.bookings.register(&resource)
            && invited.ids().contains(&resource)
        {
            let own = self.origin();
            let ours = register.occurrences(uid, |author| *author == own);
            let theirs = register.occurrences(uid, |author| *author != own);
            times.retain(|id| {
                ours.contains(id) || invited.has(resource, id) && !theirs.contains(id)
            });
        }
        times
    }

    /// An event that takes place again invites anew.
    fn invited_before(&self, uid: &str, before: Option<&Object>) -> Invited {
        let before = before.filter(|it| !event::takes_no_place(it));
        before.map(|it| self.invited(uid, it)).unwrap_or_default()
    }
}
