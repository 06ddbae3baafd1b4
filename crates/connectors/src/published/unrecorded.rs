//! Finds the events that a feed has imported, but for which its subscription has no receipts.
//!
//! Receipts end with their subscription, and backups omit them. Each event still has the names of the subscriptions that imported
//! it at this office, as its *sources*.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::disk::{Disk, DiskError};
use fasti_base::person::Tag;
use fasti_calendar::Object;
use fasti_events::place::DEFAULT_CALENDAR;
use fasti_events::privacy::is_redacted;
use fasti_model::systems::Subscription;
use fasti_query::Reader;
use fasti_state::calendars::copies::editor_of;
use fasti_state::calendars::people::read_people;

use super::{KNOWN_AS, Known};

const PAGE: usize = 1000;

/// Adds those events of the feed's `calendar` to the `known` ones. `published` has the feed's present events, by UID.
pub(super) fn add_unrecorded(
    known: &mut BTreeMap<String, Known>,
    disk: &dyn Disk,
    subscription: &Subscription,
    calendar: &str,
    published: &BTreeMap<String, Object>,
) -> Result<(), DiskError> {
    let reader = Reader::office(disk);
    let mut uids = uids_in(&reader, calendar)?;
    // Of a private event that a backup lacked, the peers return only the stand-in, which names no calendar.
    if published.values().any(|event| event.contains_key("privacy")) {
        uids.extend(uids_in(&reader, DEFAULT_CALENDAR)?);
    }

    let mut sources = BTreeMap::new();
    for uid in uids.into_iter().filter(|uid| !known.contains_key(uid)) {
        let people = read_people(disk, Tag::of(&uid))?;
        sources.insert(uid, people.sources);
    }

    // The feed's present events show its former names, unless such a subscription still exists.
    let of_published = sources.iter().filter(|(uid, _)| published.contains_key(*uid));
    let mut names: BTreeSet<Tag> = of_published.flat_map(|(_, names)| names).copied().collect();
    for other in fasti_outbox::subscriptions(disk)? {
        names.remove(&editor_of(&other.name));
    }
    names.insert(editor_of(&subscription.name));

    for (uid, _) in sources.into_iter().filter(|(_, sources)| !sources.is_disjoint(&names)) {
        let Some(view) = reader.event(&uid)? else { continue };
        let event = view.event;

        // If a user has split a series, its new half has the source but no UID in the feed. A stand-in hides whether it has one.
        let has_uid_in_feed = event.contains_key(KNOWN_AS);
        let is_stand_in = is_redacted(&event);
        if has_uid_in_feed || is_stand_in {
            known.insert(uid, Known { event, heads: None, url: None, has_identity: false });
        }
    }
    Ok(())
}

fn uids_in(reader: &Reader<'_>, calendar: &str) -> Result<Vec<String>, DiskError> {
    let mut uids = Vec::new();
    let mut next = Some(String::new());
    while let Some(after) = next {
        let page = reader.items(calendar, &after, PAGE)?;
        uids.extend(page.items.into_iter().map(|head| head.uid));
        next = page.next;
    }
    Ok(uids)
}
