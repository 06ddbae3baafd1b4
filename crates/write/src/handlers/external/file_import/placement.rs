//! Decides which stored event an imported one is, or under which UID it is new.
//!
//! A file's UID is not always enough. Two lists may both number their rows from 1, a row may have no UID, and one event may be
//! imported into two calendars. So this node records which event each row of a source became. That can be another office's or
//! user's event, which makes the row foreign. A *scoped* UID is a hash that differs for each office and user. An event with the
//! row's title and start is one of its [namesakes].
//!
//! [`Placement::find`] takes these steps in order. The first is final if it applies, and each other refines the UID before it.
//!
//! | Step | Question | If so, the UID is |
//! |---|---|---|
//! | 1. `recorded_event` | Did an earlier import of this source place the row? | The recorded one |
//! | 2. `identify` | Has the row no UID, or one like `1` that another owner uses? | A namesake's, or a scoped one |
//! | 3. `copy_uid` | Does the event stay in another calendar? | A hash of the UID and the calendar |
//! | 4. `is_taken` | Does a different event have the UID? | A hash of the UID, title and start |
//!
//! Invariants:
//!
//! - Nothing is written here.
//! - The result is never an event that the user may not see: each return of `find` follows a [`check_visible`] of its UID.
//! - A warning quotes a stored event, or names its owner, only after the same check.
//! - A copy or a possible duplicate of a private event inherits its privacy, unless the file states one. So importing a row
//!   again does not publish it.
//!
//! Every comparison by title and start goes through [`Placement::is_same_event`].

mod namesakes;

use fasti_base::error::{CommandError, Object};
use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::ical::{NO_UID, fingerprint};
use fasti_calendar::merge::{self, Incoming};
use fasti_events::event;
use fasti_events::parsed::Event;
use fasti_events::place::uid_beside;
use fasti_events::privacy::Privacy;
use fasti_state::calendars::imports::SourceRow;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::meetings;
use serde_json::Value;

use self::namesakes::Match;
use super::source::Source;
use crate::transaction::Transaction;

/// The most events at one time among which a duplicate is looked for.
const SIMULTANEOUS_MAX: usize = 32;

const NAMESAKE: &str =
    "another import has an event with the same title and start but other details; both are kept";

/// One event of a file, and the user's choices for it.
pub(super) struct Placement<'a> {
    pub(super) source: &'a Source<'a>,
    pub(super) incoming: &'a Incoming,
    /// Its UID in the file.
    pub(super) key: &'a str,
    /// The source's row with that key, as of the last import.
    pub(super) recorded: Option<SourceRow>,
    /// Another UID under which an earlier import may have stored it.
    pub(super) former_uid: Option<String>,
    pub(super) calendar: Option<&'a str>,
    pub(super) overwrite: bool,
}

/// Where an imported event is stored.
pub(super) struct Destination {
    pub(super) uid: String,
    /// The event that has this UID, if any.
    pub(super) stored: Option<WorkingCopy>,
    /// The UID for calendar apps, if it differs.
    pub(super) known_as: Option<String>,
    /// The strictest privacy of the stored events that it may duplicate. A new event gets it, unless the file states one.
    pub(super) inherited_privacy: Privacy,
}

/// How much an imported event may differ from a stored one, and still be that event.
///
/// It is a different event if it has these new values. A value is *new* if neither the stored event nor its last import has it.
///
/// | The file's UID | `Lenient` | `Strict` |
/// |---|---|---|
/// | Looks unique, like `a1@example.org` | Never | Title and start, with the same `sequence` |
/// | Any other, like `7` | Title and start, with the same `sequence` | Title or start |
///
/// A stricter match risks a duplicate of an edited event. A more lenient one risks overwriting an unrelated event.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Matching {
    Lenient,
    /// For a UID that another list may also use.
    Strict,
}

/// The event that a row is, whatever its calendar.
struct Identity {
    uid: String,
    /// See [`Destination::inherited_privacy`].
    inherited_privacy: Privacy,
}

impl Placement<'_> {
    /// Chooses the event's UID. Fails if that is another user's private event, or if the user must choose between two UIDs.
    pub(super) fn find(
        &self,
        tx: &Transaction<'_>,
        warnings: &mut Vec<Warning>,
    ) -> Result<Destination, CommandError> {
        if let Some(recorded) = self.recorded_event(tx) {
            check_visible(tx, &recorded.uid)?;
            return Ok(Destination {
                uid: recorded.uid.clone(),
                stored: Some(recorded),
                known_as: None,
                inherited_privacy: Privacy::Public,
            });
        }

        let Identity { uid: original_uid, inherited_privacy } = self.identify(tx, warnings)?;

        let copy_uid = self.copy_uid(tx, &original_uid);
        let uid = copy_uid.as_ref().unwrap_or(&original_uid).clone();
        check_visible(tx, &uid)?;
        if self.overwrite || !self.is_taken(tx, &uid) {
            // Calendar apps see a copy under the original's UID.
            let known_as = copy_uid.is_some().then_some(original_uid);
            return Ok(Destination {
                stored: tx.state().event(&uid),
                uid,
                known_as,
                inherited_privacy,
            });
        }

        // The UID belongs to a different event. Only the import that first stores both warns.
        let other = fingerprint(&[&uid, self.text("title"), self.text("start")]);
        check_visible(tx, &other)?;
        if let Some(stored) = tx.working_copy(&uid)
            && tx.working_copy(&other).is_none()
        {
            warnings.push(Warning::new(WarningKind::Duplicate, format!(
                "UID {original_uid:?} belongs to a different event, {:?}; both are kept, and this one has the UID {other}",
                stored.title()
            )));
        }
        Ok(Destination {
            stored: tx.state().event(&other),
            uid: other,
            known_as: None,
            inherited_privacy,
        })
    }

    /// Whether the imported event is the stored one. A scheduling message about it and an export of it always are, and so is
    /// any event if the stored one is a policy, or either is a single occurrence.
    fn is_same_event(&self, stored: &Object, matching: Matching) -> bool {
        !merge::is_unrelated(stored, self.incoming, matching == Matching::Strict)
    }

    /// Finds the event in any calendar: by its UID, or else among its namesakes.
    fn identify(
        &self,
        tx: &Transaction<'_>,
        warnings: &mut Vec<Warning>,
    ) -> Result<Identity, CommandError> {
        let uid = if self.lacks_uid() {
            match namesakes::find(self, tx, self.key) {
                Match::New { uid, strictest_privacy: Some(inherited_privacy) } => {
                    warnings.push(Warning::new(WarningKind::Duplicate, NAMESAKE));
                    return Ok(Identity { uid, inherited_privacy });
                }
                Match::New { uid, strictest_privacy: None } | Match::Stored(uid) => uid,
            }
        } else {
            self.stored_uid(tx, warnings)?
        };
        let inherited_privacy = self.privacy_of_original(tx, &uid).unwrap_or(Privacy::Public);
        Ok(Identity { uid, inherited_privacy })
    }

    /// The UID of the event's copy in the import's calendar, if it needs one or already has one.
    fn copy_uid(&self, tx: &Transaction<'_>, original_uid: &str) -> Option<String> {
        let uid = uid_beside(original_uid, self.calendar?);
        let needs_copy = self.needs_copy(tx, original_uid);
        (needs_copy || tx.working_copy(&uid).is_some()).then_some(uid)
    }

    /// The event that this row became in the source's last import, if it still is that event.
    fn recorded_event(&self, tx: &Transaction<'_>) -> Option<WorkingCopy> {
        let row = self.recorded.as_ref()?;
        let stored = tx.state().event(&row.uid)?;

        let is_same = match (self.is_list(), row.is_foreign) {
            // A list's UID column decides alone for the list's own events, however much the row was edited.
            (true, false) => true,
            // Another owner's event must still resemble the row. So must a download's, because unrelated downloads can share
            // a file name and a UID.
            (true, true) | (false, false) => {
                self.is_same_event(stored.event.object(), Matching::Lenient)
            }
            (false, true) => false,
        };
        is_same.then_some(stored)
    }

    /// Whether the event is a row of a named list, and not a download, which has a modification time.
    fn is_list(&self) -> bool {
        !self.source.context.source.name.is_empty() && self.incoming.modified.is_none()
    }

    /// The privacy of the event with this UID, if that is the imported event and the user may see it.
    fn privacy_of_original(&self, tx: &Transaction<'_>, uid: &str) -> Option<Privacy> {
        let stored = tx.working_copy(uid)?;
        check_visible(tx, uid).ok()?;
        let is_original = self.is_same_event(stored.object(), Matching::Lenient);
        is_original.then(|| Privacy::of(stored.object()))
    }

    /// Whether the event with this UID stays in another calendar than the import names.
    fn needs_copy(&self, tx: &Transaction<'_>, uid: &str) -> bool {
        let Some(stored) = tx.working_copy(uid) else { return false };
        let is_elsewhere = self.calendar.is_some_and(|calendar| calendar != stored.calendar());
        // An event in another calendar may come from another list, and a move must not take it from there.
        let may_move = || self.overwrite || self.is_same_event(stored.object(), Matching::Strict);
        let is_moved = self.source.context.moves && may_move();
        is_elsewhere && !is_moved && !merge::is_addressed_to(stored.object(), self.incoming)
    }

    /// Whether a different event has this UID.
    fn is_taken(&self, tx: &Transaction<'_>, uid: &str) -> bool {
        let Some(stored) = tx.working_copy(uid) else { return false };
        let sources = tx.calendars().imports().sources(uid);
        let may_be_of_other_list = if merge::is_unique(self.key) {
            // Programs that count their events can make UIDs that look unique.
            !sources.is_empty() && !sources.contains(&self.source.tag)
        } else {
            self.is_list() && self.is_numbered()
        };
        let matching = if may_be_of_other_list { Matching::Strict } else { Matching::Lenient };
        !self.is_same_event(stored.object(), matching)
    }

    /// Whether the file's UID is a row number. Each list numbers its rows from 1, so that says little about the event.
    fn is_numbered(&self) -> bool {
        self.key.bytes().all(|byte| byte.is_ascii_digit())
    }

    /// Whether the file's reader generated the UID.
    pub(super) fn lacks_uid(&self) -> bool {
        // An export names a generated UID as its own, and always has a modification time.
        let is_export = self.former_uid.is_none() && self.incoming.modified.is_some();
        self.key.ends_with(NO_UID) && !is_export
    }

    /// The stored UID for the file's UID, whatever its calendar.
    fn stored_uid(
        &self,
        tx: &Transaction<'_>,
        warnings: &mut Vec<Warning>,
    ) -> Result<String, CommandError> {
        let source = self.source;
        let key = self.key;
        // Outlook's UIDs can exceed the limit.
        if !key.is_empty() && !event::is_uid(key) {
            return Ok(format!("{}@long-uid", fingerprint(&[key])));
        }

        // An earlier import may have stored the row under a scoped UID.
        let scoped = source.scoped_uid(&source.user_name, key);
        if tx.working_copy(&scoped).is_some() {
            return Ok(scoped);
        }
        let Some(stored) = tx.working_copy(key) else {
            return self.former_or_new_uid(tx, key);
        };
        let is_separate = self.is_separate_from(tx, &stored, warnings);
        Ok(if is_separate { scoped } else { key.into() })
    }

    /// Whether the row must stay apart from the `stored` event with its UID, because that is another owner's unrelated or
    /// private event. For example, Denver's and Boston's lists both have a row `7`.
    fn is_separate_from(
        &self,
        tx: &Transaction<'_>,
        stored: &Event,
        warnings: &mut Vec<Warning>,
    ) -> bool {
        let key = self.key;
        let is_local_to_list = !merge::is_unique(key)
            && self.incoming.modified.is_none()
            && !merge::is_addressed_to(stored.object(), self.incoming);
        if !is_local_to_list {
            return false;
        }
        let Some(owner) = self.source.other_owner(tx, key) else { return false };
        // A private event is neither compared nor mentioned, because either would disclose something about it.
        if check_visible(tx, key).is_err() {
            return true;
        }

        let is_number = self.is_numbered();
        let matching = if is_number { Matching::Strict } else { Matching::Lenient };
        let is_same_event = self.is_same_event(stored.object(), matching);
        // Even on request, a row number overwrites another owner's event only if the titles are equal.
        let can_overwrite = !is_number || stored.title() == self.text("title");
        let overwrites = self.overwrite && can_overwrite;
        if is_same_event || overwrites {
            return false;
        }
        warnings.push(Warning::new(
            WarningKind::Duplicate,
            format!("{owner} has a different event with the UID {key:?}; both are kept"),
        ));
        true
    }

    /// The UID for a `key` that no event has. Release 0.2 may have read another UID from the same cell, and stored the row there.
    fn former_or_new_uid(&self, tx: &Transaction<'_>, key: &str) -> Result<String, CommandError> {
        let source = self.source;
        if let Some(former) = &source.context.former_id
            && tx.working_copy(former).is_some()
            && source.other_owner(tx, former).is_none()
            && source.keeps_former_id(key, former)?
        {
            return Ok(former.clone());
        }
        Ok(key.into())
    }

    /// Names another office or user that has the file's `event` too, probably from the same list.
    pub(super) fn duplicate_warning(&self, tx: &Transaction<'_>, event: &Event) -> Option<Warning> {
        let projection = tx.calendars().projection();
        let owner = projection.resembling(event, SIMULTANEOUS_MAX).iter().find_map(|uid| {
            let owner = self.source.other_owner(tx, uid)?;
            meetings::check_visible(tx.state(), tx.actor(), uid).ok()?;
            let other = tx.working_copy(uid)?;
            (other.title() == event.title() && !other.is_canceled()).then_some(owner)
        })?;
        let uid = if self.lacks_uid() { "no" } else { "another" };
        Some(Warning::new(
            WarningKind::Duplicate,
            format!(
                "{owner} has an event with the same title and start; both are kept, because this one has {uid} UID"
            ),
        ))
    }

    fn text(&self, name: &str) -> &str {
        self.incoming.event.get(name).and_then(Value::as_str).unwrap_or_default()
    }
}

/// Refuses another user's private event, because warnings quote the stored event.
fn check_visible(tx: &Transaction<'_>, uid: &str) -> Result<(), CommandError> {
    meetings::check_visible(tx.state(), tx.actor(), uid)
        .map_err(|_| meetings::private_to_another_user(uid))
}
