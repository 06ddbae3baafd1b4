//! Recognizes systems that keep publishing the same changes. The record is kept in memory.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use fasti_base::time::{Instant, SECOND};
use fasti_events::event;
use fasti_policy::{self as policy, PolicyEvent, PolicyKind, sender_time};
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::query::viewer::Context;

/// How long a publication is remembered.
pub(super) const WINDOW: u64 = 3600 * SECOND;
/// The number of repeats that make a loop. A user who changes a date back and forth makes fewer.
const REPEATS: usize = 4;
const PUBLICATIONS_MAX: usize = 16;
const POLICIES_MAX: usize = 4096;

/// The time and digest of each policy's last publications, by UID.
#[derive(Clone, Default)]
pub(super) struct Loops(BTreeMap<String, VecDeque<(Instant, [u8; 32])>>);

impl Loops {
    /// Notes a publication that causes a delivery. Returns whether it is part of a loop.
    pub(super) fn note(&mut self, publication: &PolicyEvent, now: Instant) -> bool {
        if self.0.len() >= POLICIES_MAX {
            // A loop that is still running is found again.
            self.0.clear();
        }

        let PolicyEvent { kind, start, end, title, data, terms, .. } = publication;
        let days = [start, end].map(|day| day.map(|day| day.to_string()));
        let terms = sender_time::terms_only(terms);
        let content = json!([*kind == PolicyKind::Cancel, days, title, data, terms]);
        let digest = Sha256::digest(event::canonical(&content)).into();

        let recent = self.0.entry(publication.uid()).or_default();
        let is_repeat = recent.iter().any(|(_, earlier)| *earlier == digest);
        recent.truncate(PUBLICATIONS_MAX - 1);
        recent.push_front((now, digest));
        is_repeat && is_loop(recent, now)
    }

    /// The IDs of the policies with a recent loop.
    pub(super) fn policies(&self, cx: Context<'_>, now: Instant) -> Vec<String> {
        let is_listable = cx.listable();
        let uids = self.0.iter().filter(|(_, recent)| is_loop(recent, now)).map(|(uid, _)| uid);
        let uids = uids.filter(|uid| is_listable(uid) && cx.calendars.event(cx.log, uid).is_some());
        uids.filter_map(|uid| policy::candidate_id(uid)).map(str::to_owned).collect()
    }
}

/// Whether at least `REPEATS` of the publications within `WINDOW` repeat another one's content.
fn is_loop(publications: &VecDeque<(Instant, [u8; 32])>, now: Instant) -> bool {
    let mut seen = BTreeSet::new();
    let recent = publications.iter().filter(|(time, _)| now < time.after(WINDOW));
    recent.filter(|(_, digest)| !seen.insert(*digest)).count() >= REPEATS
}
