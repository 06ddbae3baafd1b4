//! Loads and stores the times with which a publication's own time is compared.
//!
//! A publication can state when its sender made it, and a field that has a newer value then keeps that. For example, a queue delays
//! a publication from 9:00 until 11:00. A limit that a user changed at 10:00 stays.
//!
//! - A [`Sender`] has the publication's time, and the paths that were changed later. Its times are in Unix microseconds, while entries'
//!   headers and the transaction count milliseconds.
//! - Entries carry their authors' times. For those below feature level 4, this node may have stored the senders' times itself.
//! - A write-back edits a record that this node delivered, and that delivery's version follows the clock.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, invalid};
use fasti_base::mutation::{Mutation, is};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::document::author;
use fasti_events::event::{self, Flat, Leaf};
use fasti_policy::sender_time::{LEAD_MAX, Sender, Sent};
use fasti_policy::{PolicyEvent, amendments, marks, paths};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Cause;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;

use crate::transaction::Transaction;

/// How far a delivery's version can be ahead of its time, in microseconds. Each delivery in one millisecond adds one.
pub(super) const VERSION_LEAD_MAX: i64 = 100_000;

const AHEAD: &str = "more than five minutes ahead of this node's clock";

/// `None` if the publication has no time of its own. `version` is that of a write-back's delivery, and `None` for other publications.
pub(super) fn load(
    tx: &Transaction<'_>,
    request: &PolicyEvent,
    version: Option<u64>,
) -> Option<Sender> {
    let sent = Sent::of(request)?;
    if repeats_delivery_time(sent.time, sent.is_delivery, version) {
        return None;
    }

    let uid = request.uid();
    let time = if is_too_far_ahead(tx, sent.time) { micros(tx.time()) } else { sent.time };
    let mut sender = Sender {
        time: Some(time),
        source: Some(format!("{}\0{}", tx.actor().name().unwrap_or_default(), sent.source)),
        times: tx.calendars().sent().get(&uid),
        salt: first_salt(tx, &uid).unwrap_or_default(),
        ..Sender::default()
    };

    // A write-back is merged with the working copy, so pending changes count too. Other publications yield only to adopted ones.
    let mut newer = newer_writes(tx, &uid, time);
    let is_write_back = version.is_some();
    if is_write_back {
        // Fasti makes such a write itself, to take a withdrawn change out of later amendments.
        newer.retain(|write| write.cause != Cause::Carried);
        sender.newer = newer_below_level_4(tx, &uid, &sender);
    } else {
        retain_adopted(tx, &uid, &mut newer);
    }
    sender.newer.extend(newer.iter().filter_map(|write| paths::of_stored(&write.path)));
    Some(sender)
}

/// Refuses a time in the future. It cannot be when the change was made, and its sender may mean when the change applies.
pub(super) fn check_time(tx: &Transaction<'_>, request: &PolicyEvent) -> Result<(), CommandError> {
    if !Sent::of(request).is_some_and(|sent| is_too_far_ahead(tx, sent.time)) {
        return Ok(());
    }
    let problem =
        format!("{AHEAD}; check both clocks, or use fasti:from for a change that applies later");
    Err(invalid("time", problem))
}

/// The warning for a write-back with such a time. A clerk's edit is never dropped, so its time counts as now.
pub(super) fn warning(tx: &Transaction<'_>, request: &PolicyEvent) -> Option<Warning> {
    let text = format!("\"time\" is {AHEAD}, so it counts as now; check the sender's clock");
    is_too_far_ahead(tx, Sent::of(request)?.time)
        .then(|| Warning::new(WarningKind::SenderFault, text))
}

/// Records the times of a publication that has succeeded.
pub(super) fn store(tx: &mut Transaction<'_>, uid: &str, sender: Sender) {
    if sender.time.is_some() {
        tx.sent_mut().set(uid, sender.times);
    }
}

/// A field of an edit.
pub(super) struct Write {
    pub(super) at: Index,
    /// The stored path.
    pub(super) path: String,
    /// The author's time.
    pub(super) time: i64,
    /// `None` if the edit removed the field.
    leaf: Option<Leaf>,
    pub(super) cause: Cause,
}

/// Whether a publication only returns the time that a delivery had. A delivery's version follows the clock, so it shows
/// when that was sent. `is_delivery` says that the publication's envelope looks like a delivery's, so no close match is needed.
fn repeats_delivery_time(time: i64, is_delivery: bool, version: Option<u64>) -> bool {
    let Some(version) = version else { return is_delivery };
    let lead = version.cast_signed().saturating_sub(time);
    if is_delivery { lead >= 0 } else { (0..VERSION_LEAD_MAX).contains(&lead) }
}

/// The salt of the edit that created an event. Repeated values are hashed with it, so that an erasure makes them unguessable.
pub(super) fn first_salt(tx: &Transaction<'_>, uid: &str) -> Option<[u8; 16]> {
    let graph = tx.log().graph();
    let hash_prefix = tx.calendars().documents().created(graph, uid)?;
    Some(graph.body(graph.index_by_prefix(&hash_prefix)?)?.salt)
}

fn is_too_far_ahead(tx: &Transaction<'_>, time: i64) -> bool {
    time > micros(tx.time()).saturating_add(LEAD_MAX)
}

pub(super) fn micros(milliseconds: i64) -> i64 {
    milliseconds.saturating_mul(1000)
}

/// The writes of level 4 with a later author's time. A time from a clock that is far ahead proves nothing.
pub(super) fn newer_writes(tx: &Transaction<'_>, uid: &str, time: i64) -> Vec<Write> {
    let graph = tx.log().graph();
    let rules = tx.calendars().documents().rules(graph);
    let mut writes = Vec::new();
    for at in history::edits(tx.state(), uid) {
        // An author's time is at most `LEAD_MAX` after the header's, so old edits need not be read.
        let latest_possible = micros(graph.node(at).time).saturating_add(LEAD_MAX);
        if latest_possible <= time || !rules.is_level_4(at) {
            continue;
        }
        let authorship = rules.authorship(at);
        if authorship.latest(|_| true) <= time {
            continue;
        }

        for (path, leaf) in edit_of(graph, at).into_iter().flat_map(|edit| edit.fields) {
            let written = authorship.time_of(&path);
            if written > time && !is_too_far_ahead(tx, written) {
                writes.push(Write { at, path, time: written, leaf, cause: authorship.cause });
            }
        }
    }
    writes
}

/// Keeps the writes by which users and systems chose the adopted values, or the only ones if none were adopted.
fn retain_adopted(tx: &Transaction<'_>, uid: &str, writes: &mut Vec<Write>) {
    writes.retain(|write| {
        matches!(write.cause, Cause::Authored | Cause::Chosen) && !is(Mutation::IgnoreNewer)
    });
    if writes.is_empty() {
        return;
    }

    let record = tx.policy(uid);
    let working = event::flatten(record.working().event.object()).unwrap_or_default();
    // A draft or a first proposal is decided on as a whole, so none of its values is more likely to last than another.
    let adopted = match record.adopted() {
        Some(adopted) => event::flatten(adopted.content()).unwrap_or_default(),
        None => working.clone(),
    };
    writes.retain(|write| is_adopted(tx, uid, write, &adopted, &working));
}

/// Whether a write is part of the `adopted` version. The `working` copy also has the changes that await approval.
fn is_adopted(
    tx: &Transaction<'_>,
    uid: &str,
    write: &Write,
    adopted: &Flat,
    working: &Flat,
) -> bool {
    let Write { at, path, leaf, .. } = write;

    // The removal of an amendment is adopted once that version has none of its fields.
    if let Some(day) = marks::removal(path) {
        return leaf.is_some()
            && marks::under(adopted, &amendments::path_in(day, "")).next().is_none();
    }
    if adopted.get(path) == leaf.as_ref() {
        return true;
    }

    // The adopted value can also be the working copy's merge of this write with concurrent ones.
    if adopted.get(path) != working.get(path) {
        return false;
    }
    let graph = tx.log().graph();
    let concurrent_values = tx.calendars().documents().values(graph, uid, path);
    concurrent_values.iter().any(|value| value.by == author(&graph.node(*at).hash))
}

/// The paths that edits below level 4 changed later. Such an edit counts from its sender's time if this node knows that,
/// and otherwise from its entry's.
fn newer_below_level_4(tx: &Transaction<'_>, uid: &str, sender: &Sender) -> BTreeSet<String> {
    let graph = tx.log().graph();
    let now = micros(tx.time());
    let is_newer = |at: &Index| {
        let node = graph.node(*at);
        let time = match sender.times.entries.iter().find(|(entry, _)| *entry == node.hash) {
            Some((_, sent)) => *sent,
            None => micros(node.time).min(now),
        };
        Some(time) > sender.time && !tx.calendars().documents().rules(graph).is_level_4(*at)
    };

    let edits = history::edits(tx.state(), uid).into_iter().filter(is_newer);
    let fields = edits.filter_map(|at| edit_of(graph, at)).flat_map(|edit| edit.fields);
    fields.filter_map(|(path, _)| paths::of_stored(&path)).collect()
}
