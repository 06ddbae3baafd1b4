//! Matches a source's new row, which has no UID, with the imported events that share its title and start.
//!
//! Those are its *namesakes*, such as two meetings called "Training" at 9:00 in different rooms. The row key is then a hash of
//! the title and start, followed by the row's position among such rows of one file. So the position says nothing about another
//! file's rows, and the location and the description decide.

use fasti_base::error::Object;
use fasti_calendar::merge;
use fasti_events::place::uid_beside;
use fasti_events::privacy::Privacy;
use serde_json::Value;

use super::Placement;
use crate::handlers::external::file_import::generated_ids::{generated_key, identity_of};
use crate::transaction::Transaction;

/// The most positions that are searched, besides the row's own.
const POSITIONS_MAX: usize = 64;

pub(super) enum Match {
    Stored(String),
    New {
        uid: String,
        /// The strictest privacy of other sources' namesakes, if there are any.
        strictest_privacy: Option<Privacy>,
    },
}

/// A stored namesake, compared with the row.
struct Namesake {
    uid: String,
    privacy: Privacy,
    /// Whether another row of this source is this event.
    is_taken: bool,
    /// Whether the event or the row has no location.
    lacks_location: bool,
    same_location: bool,
    same_description: bool,
}

/// The stored event that the row with this key is, or the UID for a new one.
pub(super) fn find(row: &Placement<'_>, tx: &Transaction<'_>, key: &str) -> Match {
    let Uids { stored, unused } = uids(row, tx, key, row.former_uid.clone());
    let identity = identity_of(key);
    let key_at = |position: usize| generated_key(identity, position);

    // Most rows are the first with their title and start, and need no search.
    let count = if stored.is_empty() && key == key_at(0) { 0 } else { POSITIONS_MAX };
    let other_keys = (0..count).map(key_at).filter(|other| other != key);
    let of_other_keys = other_keys.flat_map(|other| uids(row, tx, &other, None).stored);
    let all = stored.into_iter().chain(of_other_keys);

    // Take the first free event that matches in everything.
    let mut found = Vec::new();
    for event in all.filter_map(|uid| compare(row, tx, uid)) {
        if !event.is_taken && event.same_location && event.same_description {
            return Match::Stored(event.uid);
        }
        found.push(event);
    }

    // Otherwise, take a free one that is the only match of a weaker rule.
    let rules: [fn(&Namesake) -> bool; 3] = [
        |event| event.same_location,
        |event| event.lacks_location && event.same_description,
        |event| event.lacks_location,
    ];
    for rule in rules {
        let matching = Vec::from_iter(found.iter().filter(|event| rule(event)));
        if let [only] = matching[..]
            && !only.is_taken
        {
            return Match::Stored(only.uid.clone());
        }
    }

    let strictest_privacy = found.iter().map(|event| event.privacy).max();
    Match::New { uid: unused, strictest_privacy }
}

/// The UIDs for the rows with one key.
struct Uids {
    /// Those of the events that were created from such rows.
    stored: Vec<String>,
    /// The one for the next event.
    unused: String,
}

fn uids(row: &Placement<'_>, tx: &Transaction<'_>, key: &str, former_uid: Option<String>) -> Uids {
    let source = row.source;
    let Uids { mut stored, unused } = uids_of_user(row, tx, &source.user_name, key);

    // A user's row can also be an event that was imported with the office's token, which has the empty user name. If either is
    // private, they match only when an operator imports for that user.
    let is_private = |uid: &String| {
        Privacy::of(&row.incoming.event) != Privacy::Public
            || tx.calendars().private().contains(uid)
    };
    let mut of_office = if source.user_name.is_empty() {
        Vec::new()
    } else {
        uids_of_user(row, tx, "", key).stored
    };
    of_office.retain(|uid| source.context.owner.is_some() || !is_private(uid));

    // Releases 0.1 and 0.2 used the same UID at every office.
    for uid in former_uid.into_iter().chain([key.to_owned()]).chain(of_office) {
        if !stored.contains(&uid)
            && tx.working_copy(&uid).is_some()
            && source.other_owner(tx, &uid).is_none()
        {
            stored.push(uid);
        }
    }
    Uids { stored, unused }
}

/// One user's events with a key are numbered without gaps.
fn uids_of_user(row: &Placement<'_>, tx: &Transaction<'_>, user: &str, key: &str) -> Uids {
    let mut stored = Vec::new();
    let mut next = row.source.scoped_uid(user, key);
    while tx.working_copy(&next).is_some() {
        stored.push(next);
        next = row.source.scoped_uid(user, &format!("{key}\n{}", stored.len()));
    }
    Uids { stored, unused: next }
}

/// Compares the row with an event, or with that event's copy in the import's calendar.
/// `None` for an event that only this source lists, because the file's reader has ruled it out.
fn compare(row: &Placement<'_>, tx: &Transaction<'_>, uid: String) -> Option<Namesake> {
    let copy = row.calendar.map(|calendar| uid_beside(&uid, calendar));
    let copy = copy.filter(|copy| tx.working_copy(copy).is_some());
    let target = copy.as_ref().unwrap_or(&uid);
    let sources = tx.calendars().imports().sources(target);
    if copy.is_none() && sources == [row.source.tag] {
        return None;
    }

    let stored = tx.working_copy(target)?.into_object();
    let incoming = &row.incoming.event;
    let ours = locations(&stored);
    let theirs = locations(incoming);
    Some(Namesake {
        uid,
        privacy: Privacy::of(&stored),
        is_taken: sources.contains(&row.source.tag),
        lacks_location: ours.is_empty() || theirs.is_empty(),
        same_location: ours == theirs || merge::repeats(&stored, incoming, "locations"),
        same_description: merge::repeats(&stored, incoming, "description"),
    })
}

fn locations(event: &Object) -> Vec<&str> {
    let all = event.get("locations").and_then(Value::as_object).into_iter().flatten();
    all.filter_map(|(_, location)| location["name"].as_str()).collect()
}
