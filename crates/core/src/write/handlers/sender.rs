//! Loads and stores the times with which a publication's own is compared.

use crate::policy::amendments::{self, ORIGINAL};
use crate::policy::fields::Term;
use crate::policy::sender_time::{Sender, Sent};
use crate::policy::{PolicyEvent, STATUS, marks, paths};
use crate::replication::log::graph::Index;
use crate::state::calendars::documents::edit_of;
use crate::state::rules::history;
use crate::write::transaction::Transaction;

/// How far a delivery's version can be ahead of its time, in microseconds. Each delivery in one millisecond adds one.
const VERSION_LEAD_MAX: i64 = 100_000;

/// `None` without a time, or with a delivery's own. `version` is that of a write-back's delivery.
pub(super) fn load(
    tx: &Transaction<'_>,
    request: &PolicyEvent,
    version: Option<u64>,
) -> Option<Sender> {
    let Sent { time, source, is_delivery } = Sent::of(request)?;
    let lead = version.map(|version| version.cast_signed().saturating_sub(time));
    if lead.map_or(is_delivery, |lead| lead >= 0 && (is_delivery || lead < VERSION_LEAD_MAX)) {
        return None;
    }
    let (uid, graph, now) = (request.uid(), tx.log().graph(), tx.time().saturating_mul(1000));
    let (time, times) = (time.min(now), tx.calendars().sent().get(&uid));
    // An edit counts from its sender's time if this node knows that, and otherwise from its entry's.
    let is_newer = |at: &Index| {
        let node = graph.node(*at);
        let sent = times.entries.iter().find(|(entry, _)| *entry == node.hash);
        sent.map_or(node.time.saturating_mul(1000).min(now), |(_, sent)| *sent) > time
    };
    let edits = version.map(|_| history::edits(tx.log(), tx.calendars(), &uid)).unwrap_or_default();
    let edits = edits.into_iter().filter(is_newer).filter_map(|at| edit_of(graph, at));
    let newer =
        edits.flat_map(|edit| edit.fields).filter_map(|(path, _)| in_payload(&path)).collect();
    let source = format!("{}\0{source}", tx.actor().name().unwrap_or_default());
    Some(Sender { time: Some(time), source, times, newer })
}

/// Call it once a publication has succeeded. Its entries begin at `first_new`.
pub(super) fn store(tx: &mut Transaction<'_>, uid: &str, sender: Sender, first_new: Index) {
    let Sender { time: Some(time), mut times, .. } = sender else { return };
    let graph = tx.log().graph();
    for at in (first_new..graph.len()).filter(|at| edit_of(graph, *at).is_some()) {
        times.entries.push_front((graph.node(at).hash, time));
    }
    tx.sent_mut().set(uid, times);
}

/// The path in a payload that corresponds to a stored one.
fn in_payload(path: &str) -> Option<String> {
    Some(match amendments::locate(path) {
        Some((ORIGINAL, name)) => name.to_owned(),
        Some((day, marks::REMOVED)) => {
            paths::in_amendment(day, "").trim_end_matches('/').to_owned()
        }
        Some((day, name)) => paths::in_amendment(day, name),
        None if path == "status" => STATUS.to_owned(),
        None => {
            Term::at(path).and_then(|term| Some(format!("{}{}", term.name, term.rest_of(path)?)))?
        }
    })
}
