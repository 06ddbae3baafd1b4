//! Recovers a feed's last version of an event from the log.
//!
//! A subscription's receipt has that version. But a subscription that was added again or restored has no receipts, and another
//! office that follows the same feed outdates them. The feed's next change would then conflict with its own earlier values.
//!
//! For example, a feed sets the title "Fair" and July 4, and a user adds a description. The feed's last version is the stored event
//! without that description. If the feed moves to July 5, only the day has changed, and the description stays.

use std::collections::BTreeSet;

use fasti_base::ids::EntryHash;
use fasti_base::person::{SYSTEM_PREFIX, Tag};
use fasti_events::event::{self, Flat};
use fasti_model::ImportEdit;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;

use crate::transaction::Transaction;

/// Sets `edit.before`, unless it already covers all of the feed's edits. Returns whether it did.
pub fn recover_feed_version(tx: &Transaction<'_>, edit: &mut ImportEdit) -> bool {
    let state = tx.state();
    let graph = state.log.graph();
    let uid = &edit.uid;
    // An erased history does not show who wrote what.
    if state.event(uid).is_none() || history::was_erased(state, uid) {
        return false;
    }

    let edits = history::edits(state, uid);
    let feed_names = feed_names(tx, uid, &edits);
    let is_feeds = |at: &Index| {
        state.log.person_of(*at).is_some_and(|name| feed_names.contains(&Tag::of(&name)))
    };
    let (of_feed, of_users): (Vec<Index>, Vec<Index>) = edits.into_iter().partition(is_feeds);

    // For example, a file's import created the event.
    if of_feed.is_empty() && !of_users.is_empty() {
        return false;
    }
    // A user has made the event private, and may have added details that no history would bring back.
    let owner = state.calendars.people().of(uid).owner;
    let is_feeds_own = owner.is_some_and(|owner| feed_names.contains(&owner));
    if state.calendars.private().contains(uid) && !is_feeds_own {
        return false;
    }
    if let Some((_, heads)) = &edit.before {
        let known: Vec<Index> = heads.iter().filter_map(|hash| graph.index(hash)).collect();
        if of_feed.iter().all(|at| graph.is_ancestor(*at, &known)) {
            return false;
        }
    }

    let version = event::unflatten(&without_users_edits(state, uid, &of_feed, &of_users));
    edit.before = Some((version, latest(state, &of_feed)));
    true
}

/// The authors under whose names the feed has been imported, at any office.
fn feed_names(tx: &Transaction<'_>, uid: &str, edits: &[Index]) -> BTreeSet<Tag> {
    let creator = edits.first().and_then(|at| tx.log().person_of(*at));
    let creating_system = creator.filter(|name| name.starts_with(SYSTEM_PREFIX));

    let mut names = tx.calendars().people().of(uid).sources;
    names.extend(creating_system.as_deref().map(Tag::of));
    names.extend(tx.actor().name().map(Tag::of));
    names
}

/// The event's fields, with the feed's last value wherever a user has written one. Private details have no history, so they count
/// as the feed's.
fn without_users_edits(state: State<'_>, uid: &str, of_feed: &[Index], of_users: &[Index]) -> Flat {
    let graph = state.log.graph();
    let written = |at: &Index| edit_of(graph, *at).map(|edit| edit.fields).unwrap_or_default();
    let users_paths: BTreeSet<String> =
        of_users.iter().flat_map(written).map(|(path, _)| path).collect();

    let mut fields = state.calendars.visible_fields(graph, uid);
    fields.retain(|path, _| !users_paths.contains(path));
    let replaced = of_feed.iter().flat_map(written).filter(|(path, _)| users_paths.contains(path));
    event::edited(fields, &replaced.collect())
}

/// Those of the `edits` that no other descends from, sorted by hash. `edits` has ancestors first.
fn latest(state: State<'_>, edits: &[Index]) -> Vec<EntryHash> {
    let graph = state.log.graph();
    let mut heads = Vec::new();
    for &at in edits.iter().rev() {
        if !graph.is_ancestor(at, &heads) {
            heads.push(at);
        }
    }
    let mut hashes: Vec<EntryHash> = heads.into_iter().map(|at| graph.node(at).hash).collect();
    hashes.sort();
    hashes
}
