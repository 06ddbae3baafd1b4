//! "This and following": ends a series before an occurrence and continues it as a new event.

use fasti_calendar::{SplitError, ical};
use serde_json::Value;

use super::calendar::{check_uid, invalid, strip};
use super::reserve::Times;
use crate::booking::resource::{Book, CLAIMS_MAX, ClaimId, Reservation};
use crate::command::Split;
use crate::error::{CommandError, Condition, Object};
use crate::events::event::{self, FieldEdits, Flat};
use crate::events::place::{KNOWN_AS, NAME};
use crate::events::policy;
use crate::ids::ResourceId;
use crate::ledger::Ledger;
use crate::ledger::own::{Privacy, edited};
use crate::log::entry::BODY_BYTES_MAX;
use crate::model::EventView;

/// Room for the UID and for the fields that writing an event adds.
const ENTRY_OVERHEAD_BYTES: usize = 1024;

impl Ledger {
    /// Returns the shortened series and its continuation. Checks both before it writes either.
    pub(crate) fn split(
        &mut self,
        time: i64,
        request: Split,
    ) -> Result<[EventView; 2], CommandError> {
        let Split { uid, recurrence_id, new_uid, mut patch, condition, dry_run } = request;
        let fields = self.existing(&uid, &condition)?.flat;
        self.check_splits(&uid, &fields, &new_uid)?;
        let original = self.event_of(&uid)?;
        let (preceding, mut following) =
            fasti_calendar::split(&original, recurrence_id, &new_uid).map_err(refusal)?;
        let first_id = recurrence_id.to_string();
        detach(&mut following, &first_id);
        strip(&mut patch);
        let fields = event::flatten(&following)?;
        let edits = event::merge_patch(&fields, &patch)?;
        let fields = edited(fields, &edits);
        let following = self.check_new(&new_uid, &fields)?;
        let rooms = self.claims_from(time, &uid, &first_id)?;
        if !rooms.is_empty() && self.privacy(&new_uid, &fields) == Privacy::Secret {
            return Err(invalid(
                "patch/privacy",
                "a series with a room cannot be secret, because all offices see bookings".into(),
            ));
        }
        if dry_run {
            let view = |(uid, event)| EventView { uid, etag: String::new(), office: None, event };
            return Ok([(uid, preceding), (new_uid, following)].map(view));
        }

        self.put(time, &uid, preceding, &Condition::Always)?;
        if let Err(error) = self.put(time, &new_uid, following.clone(), &Condition::Absent) {
            // Entries cannot be rolled back, so compensate within the same transaction.
            self.put(time, &uid, original, &Condition::Always)?;
            return Err(error);
        }
        for (resource, claims) in rooms {
            self.transfer(time, resource, &claims, [&uid, &new_uid], &following)?;
        }
        let view = |uid: String| self.event(&uid).ok_or(CommandError::UnknownEvent(uid));
        Ok([view(uid)?, view(new_uid)?])
    }

    fn check_splits(&self, uid: &str, fields: &Flat, new_uid: &str) -> Result<(), CommandError> {
        check_uid(new_uid)?;
        if self.event(new_uid).is_some() || policy::id_of(new_uid).is_some() {
            return Err(invalid("uid", format!("{new_uid:?} is already in use or names a policy")));
        }
        let problem = if policy::is_policy(uid, fields) {
            "a policy cannot be split; publish a new policy that supersedes it"
        } else if self.own(uid).is_none() && self.privacy(uid, fields) != Privacy::Public {
            "this series is private at another office, and only that office can split it"
        } else {
            return Ok(());
        };
        Err(CommandError::NotAllowed(problem.into()))
    }

    /// The new event, if it is valid and fits into an entry.
    fn check_new(&self, uid: &str, fields: &Flat) -> Result<Object, CommandError> {
        let edits: FieldEdits = event::replace(&Flat::new(), fields);
        let size = postcard::to_stdvec(&edits).unwrap_or_default().len() + ENTRY_OVERHEAD_BYTES;
        if size > BODY_BYTES_MAX {
            return Err(CommandError::TooLarge { size, max: BODY_BYTES_MAX });
        }
        self.present(uid).after(&edits)
    }

    /// The upcoming bookings from an occurrence on. Fails if this office may not release one.
    fn claims_from(
        &mut self,
        time: i64,
        uid: &str,
        first_id: &str,
    ) -> Result<Vec<(ResourceId, Vec<ClaimId>)>, CommandError> {
        self.bookings.refresh(&self.graph);
        let mut rooms = Vec::new();
        for register in self.bookings.of_event(uid).filter_map(|id| self.bookings.register(&id)) {
            let mut claims = Vec::new();
            for key in register.live(uid, |_| true) {
                let slot = register.slot(key);
                if slot.occurrence.as_str() >= first_id && slot.end > time.div_euclid(1000) {
                    self.check_moves(&register.id, key, "cancel")?;
                    claims.push(register.id(key));
                }
            }
            claims.sort();
            if !claims.is_empty() {
                self.check_caught_up(&register.id)?;
                rooms.push((register.id, claims));
            }
        }
        Ok(rooms)
    }

    /// Releases the old series' claims and books the same resource for the new series.
    fn transfer(
        &mut self,
        time: i64,
        resource: ResourceId,
        claims: &[ClaimId],
        [old, new]: [&str; 2],
        following: &Object,
    ) -> Result<(), CommandError> {
        let (own, register) = (self.origin(), self.register(&resource)?);
        let booked = register.occurrences(old, |_| true);
        let times = Times::of(following, time).ok().filter(|_| !event::takes_no_place(following));
        let times = times.map(|mut times| {
            times.retain(|id| booked.contains(id) || !register.was_given_up(old, &own, id));
            self.times_invited(resource, new, &self.invited(new, following), times)
        });
        for releases in claims.chunks(CLAIMS_MAX) {
            let release = Book {
                resource,
                uid: old.to_owned(),
                releases: releases.to_vec(),
                claims: Vec::new(),
            };
            self.reserve(time, Reservation::Book(release))?;
        }
        self.bookings.refresh(&self.graph);
        times.map_or(Ok(()), |times| self.claim(time, resource, new, times, true))
    }
}

/// Removes the original's identity, and the preserved iCalendar lines of earlier occurrences.
fn detach(following: &mut Object, first_id: &str) {
    strip(following);
    following.retain(|name, _| name != NAME && name != KNOWN_AS);
    if let Some(Value::Object(lines)) = following.get_mut(ical::KEPT) {
        lines.retain(|place, _| {
            !place.starts_with(|first: char| first.is_ascii_digit()) || place.as_str() >= first_id
        });
    }
}

fn refusal(error: SplitError) -> CommandError {
    let problem = match error {
        SplitError::NotTheSame(at) => format!(
            "splitting at {at} would change other occurrences; edit one occurrence or the whole series"
        ),
        other => other.to_string(),
    };
    invalid("recurrence_id", problem)
}
