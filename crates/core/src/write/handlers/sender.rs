//! Orders a publication that has a time among the other changes to its policy.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use crate::base::person::Tag;
use crate::policy::amendments::{self, ORIGINAL};
use crate::policy::fields::Term;
use crate::policy::sender_time::{Order, Sent};
use crate::policy::{PolicyEvent, marks, paths};
use crate::replication::log::graph::Index;
use crate::state::calendars::documents::edit_of;
use crate::state::calendars::sent::SentTimes;
use crate::state::rules::history;
use crate::write::transaction::Transaction;

/// How far a delivery's version can be ahead of its time, in microseconds. Each delivery in one millisecond adds one.
const VERSION_LEAD_MAX: i64 = 100_000;

/// A publication's time and source. Times are Unix times in microseconds.
pub(super) struct Sender<'a> {
    tx: &'a Transaction<'a>,
    source: String,
    stamps: Stamps,
    /// The paths that newer edits changed.
    newer: OnceCell<Vec<String>>,
}

/// The times to store once a publication has succeeded.
pub(super) struct Stamps {
    uid: String,
    time: i64,
    first_new: Index,
    times: SentTimes,
}

impl<'a> Sender<'a> {
    /// `None` without a time, or with a delivery's own. `version` is that of a write-back's delivery.
    pub(super) fn of(
        tx: &'a Transaction<'a>,
        request: &PolicyEvent,
        version: Option<u64>,
    ) -> Option<Self> {
        let Sent { time, source, is_delivery } = Sent::of(request)?;
        let lead = version.map(|version| version.cast_signed().saturating_sub(time));
        if lead.map_or(is_delivery, |lead| lead >= 0 && (is_delivery || lead < VERSION_LEAD_MAX)) {
            return None;
        }
        let (uid, time) = (request.uid(), time.min(tx.time().saturating_mul(1000)));
        let (first_new, times) = (tx.log().graph().len(), tx.calendars().sent().get(&uid));
        let source =
            hex::encode(Tag::of(&format!("{}\n{source}", tx.actor().name().unwrap_or_default())).0);
        Some(Self {
            tx,
            source,
            stamps: Stamps { uid, time, first_new, times },
            newer: OnceCell::new(),
        })
    }

    pub(super) fn into_stamps(self) -> Stamps {
        self.stamps
    }

    fn tag(&self, path: &str) -> Tag {
        Tag::of(&format!("{}{path}", self.source))
    }

    /// An edit counts from its sender's time if this node knows that, and otherwise from its entry's.
    fn find_newer(&self) -> Vec<String> {
        let (log, Stamps { uid, time, times, .. }) = (self.tx.log(), &self.stamps);
        let sent = BTreeMap::from_iter(times.entries.iter().copied());
        let is_newer = |at: &Index| {
            let node = log.graph().node(*at);
            let received = node.time.min(self.tx.time()).saturating_mul(1000);
            sent.get(&node.hash).unwrap_or(&received) > time
        };
        let edits = history::edits(log, self.tx.calendars(), uid).into_iter().filter(is_newer);
        let fields = edits.filter_map(|at| edit_of(log.graph(), at)).flat_map(|edit| edit.fields);
        let mut paths = Vec::from_iter(fields.filter_map(|(path, _)| in_payload(&path)));
        paths.sort();
        paths.dedup();
        paths
    }
}

impl Order for Sender<'_> {
    fn is_superseded(&self, paths: &[String]) -> bool {
        let is_later =
            |path: &str| self.stamps.times.fields.get(&self.tag(path)) > Some(&self.stamps.time);
        paths.iter().any(|path| {
            is_later(path) || is_later(&format!("{path}/")) || parents(path).any(is_later)
        })
    }

    fn is_outdated(&self, paths: &[String]) -> bool {
        let newer = self.newer.get_or_init(|| self.find_newer());
        let has = |path: &str| newer.binary_search_by(|other| other.as_str().cmp(path)).is_ok();
        let has_inside = |prefix: String| {
            newer
                .get(newer.partition_point(|other| *other < prefix))
                .is_some_and(|other| other.starts_with(&prefix))
        };
        paths
            .iter()
            .any(|path| has(path) || has_inside(format!("{path}/")) || parents(path).any(has))
    }

    /// A parent with a trailing slash says that something inside it was set.
    fn record(&mut self, paths: &[String]) {
        for path in paths {
            for path in parents(path).map(|parent| format!("{parent}/")).chain([path.clone()]) {
                let (tag, time) = (self.tag(&path), self.stamps.time);
                let latest = self.stamps.times.fields.entry(tag).or_insert(time);
                *latest = time.max(*latest);
            }
        }
    }
}

impl Stamps {
    pub(super) fn store(mut self, tx: &mut Transaction<'_>) {
        let graph = tx.log().graph();
        for at in (self.first_new..graph.len()).filter(|at| edit_of(graph, *at).is_some()) {
            self.times.entries.push_front((graph.node(at).hash, self.time));
        }
        tx.sent_mut().set(&self.uid, self.times);
    }
}

fn parents(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices('/').map(|(end, _)| &path[..end])
}

/// The path in a payload that corresponds to a stored one.
fn in_payload(path: &str) -> Option<String> {
    Some(match amendments::locate(path) {
        Some((ORIGINAL, name)) => name.to_owned(),
        Some((day, marks::REMOVED)) => {
            paths::in_amendment(day, "").trim_end_matches('/').to_owned()
        }
        Some((day, name)) => paths::in_amendment(day, name),
        None => {
            Term::at(path).and_then(|term| Some(format!("{}{}", term.name, term.rest_of(path)?)))?
        }
    })
}
