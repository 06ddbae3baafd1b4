//! Reports rooms that a guest added to an invitation that Fasti does not keep current.
//!
//! Only the organizer's copy of a meeting invites rooms, so a guest who adds one books nothing. Fasti says so in a note on
//! the invitation, and in a *warning* on the subscription. The invitation's sync record has the time when the room appeared.
//! A copy does not say who changed it, so the note and the warning end as soon as the invitation and its meeting agree.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use fasti_calendar::Object;
use fasti_events::participant::Participant;
use fasti_events::scheduling::is_redacted;
use fasti_events::status::Status;
use fasti_model::command::CopyOwner;
use fasti_model::systems::{Direction, Subscription};
use fasti_outbound::error::DeliveryError;
use fasti_query::Reader;
use serde_json::Value;

use crate::mirror::{Mirror, SyncRecord, guard, lock};
use crate::remote::{LISTING_INTERVAL, event_in};

/// Each poll reads the meeting of each watched invitation. The oldest one makes way.
const WATCHED_MAX: usize = 100;
/// The pause after a service refuses a note.
const RETRY_MS: i64 = 600_000;

/// The invitations that may need a note, or have one, by UID.
#[derive(Default)]
pub(super) struct AddedRooms(Mutex<BTreeMap<String, Watch>>);

/// Times are in Unix milliseconds.
#[derive(Default)]
struct Watch {
    added_at: i64,
    /// Names a room that the meeting lacks.
    room: Option<String>,
    /// `None` if unknown.
    has_note: Option<bool>,
    retry_at: i64,
}

/// Whether an invitation has gained a room, and has one that its meeting lacks.
/// `before` is `None` for a new invitation, which its guest may have edited since it arrived.
pub(super) fn is_added(
    mirror: &Mirror,
    uid: &str,
    before: Option<&Object>,
    after: &Object,
) -> bool {
    let has_gained_room = extra_room(after, before.unwrap_or(&Object::new())).is_some();
    has_gained_room && uninvited_room(mirror, uid, after, before.is_some()).is_some()
}

impl AddedRooms {
    /// Call with each record that is loaded or imported. An organizer's update can remove the note.
    pub(super) fn watch(&self, uid: &str, record: &SyncRecord) {
        let Some(added_at) = record.room_added_at else { return };
        let mut all = lock(&self.0);
        all.insert(uid.to_owned(), Watch { added_at, ..Watch::default() });
        if all.len() > WATCHED_MAX {
            let oldest = all.iter().min_by_key(|(_, watch)| watch.added_at);
            let oldest = oldest.map(|(uid, _)| uid.clone()).unwrap_or_default();
            all.remove(&oldest);
        }
    }

    /// Compares the invitations with their meetings, and adds or removes their notes.
    pub(super) async fn review(&self, mirror: &Mirror, subscription: &Subscription) {
        let mut all = std::mem::take(&mut *lock(&self.0));
        for (uid, watch) in &mut all {
            match watch.review(mirror, subscription, uid).await {
                Ok(()) | Err(DeliveryError::Conflict(_)) => {}
                Err(error) => {
                    tracing::warn!(%error, "cannot update the note on an invitation");
                    watch.retry_at = guard::now() + RETRY_MS;
                }
            }
        }
        all.retain(|_, watch| watch.room.is_some() || watch.has_note != Some(false));
        *lock(&self.0) = all;
    }

    /// Names a room that was added in the last day, and that its meeting still lacks.
    pub(super) fn warning(&self) -> Option<String> {
        let all = lock(&self.0);
        let recent = all.iter().filter(|(_, watch)| watch.is_recent());
        let mut rooms = recent.filter_map(|(uid, watch)| Some((uid, watch.room.as_ref()?)));
        let (uid, room) = rooms.next()?;
        let more = match rooms.count() {
            0 => String::new(),
            more => format!(" (and {more} more)"),
        };
        Some(format!(
            "adding {room} to the invitation to {uid}{more} booked nothing: only the organizer can add a room"
        ))
    }
}

impl Watch {
    fn is_recent(&self) -> bool {
        guard::now() - self.added_at < guard::DAY_MS
    }

    async fn review(
        &mut self,
        mirror: &Mirror,
        subscription: &Subscription,
        uid: &str,
    ) -> Result<(), DeliveryError> {
        let record = match mirror.last_record(subscription.id, uid)? {
            Some(record) if record.etag.is_some() => record,
            // The invitation is gone, and its note with it.
            _ => {
                self.room = None;
                self.has_note = Some(false);
                return Ok(());
            }
        };
        let copy = event_in(&record.text).ok();
        self.room = copy.and_then(|copy| uninvited_room(mirror, uid, &copy, self.is_recent()));

        let needs_note = self.room.is_some();
        let now = guard::now();
        // If the organizer added the room, their copy is usually read within two polls.
        let delay = 2 * mirror.options.interval_or(LISTING_INTERVAL).as_millis() as i64;
        let is_early = needs_note && now < self.added_at + delay;
        if self.has_note == Some(needs_note) || is_early || now < self.retry_at {
            return Ok(());
        }

        let is_guest =
            matches!(record.owner, CopyOwner::Attendee(_)) && subscription.filter.room.is_none();
        if is_guest && mirror.options.direction == Direction::Both {
            // A write that fails may still take effect.
            self.has_note = None;
            mirror.remote.set_room_note(&record.href, needs_note).await?;
        }
        self.has_note = Some(needs_note);
        Ok(())
    }
}

/// Names a room that an invitation has, and its meeting lacks.
///
/// Another office's private meeting hides its rooms, so any room counts while the copy `has_new_room`.
fn uninvited_room(mirror: &Mirror, uid: &str, copy: &Object, has_new_room: bool) -> Option<String> {
    let Ok(Some(here)) = Reader::office(&*mirror.disk).event(uid) else { return None };
    let is_restored = mirror.remote.scheduling().writes_invitation(&here.event);
    if is_restored || Status::has_cancellation(&here.event) {
        return None;
    }
    let room = extra_room(copy, &here.event)?;
    if is_redacted(&here.event) { has_new_room.then(|| "a room".to_owned()) } else { Some(room) }
}

/// A room that the series or an occurrence has in `copy`, and not in `other`.
fn extra_room(copy: &Object, other: &Object) -> Option<String> {
    let copy_rooms = rooms(copy);
    let other_rooms = rooms(other);
    let overrides = copy.get("recurrenceOverrides").unwrap_or(&Value::Null);

    let ids = copy_rooms.keys().chain(other_rooms.keys()).copied();
    ids.filter(|id| overrides[*id]["excluded"] != true).find_map(|id| {
        // An occurrence without its own participants has those of the series.
        let in_copy = copy_rooms.get(id).or_else(|| copy_rooms.get(""))?;
        let in_other = other_rooms.get(id).or_else(|| other_rooms.get(""))?;
        in_copy.difference(in_other).next().cloned()
    })
}

/// The addresses of Fasti's resources in each occurrence that changes participants. The series has the empty ID.
fn rooms(event: &Object) -> BTreeMap<&str, BTreeSet<String>> {
    let addresses = |all: &[Participant]| -> BTreeSet<String> {
        let rooms = all.iter().filter(|participant| participant.is_resource());
        rooms.filter_map(|room| room.address().map(str::to_owned)).collect()
    };
    let mut parts = Participant::of_overrides(event);
    parts.insert("", Participant::all(event));
    parts.into_iter().map(|(id, all)| (id, addresses(&all))).collect()
}
