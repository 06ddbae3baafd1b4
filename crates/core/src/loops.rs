//! Recognizes systems that keep publishing the same changes. The record is kept in memory.
//!
//! For example, two systems each publish every version that they receive. If they have different dates for a policy, they
//! overwrite each other forever. That is a *loop*: within an hour, the policy is repeatedly published with earlier content.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use fasti_base::time::{Instant, SECOND};
use fasti_events::event;
use fasti_policy::{self as policy, PolicyEvent, PolicyKind, sender_time};
use fasti_query::viewer::Context;
use serde_json::json;
use sha2::{Digest as _, Sha256};

/// How long a publication is remembered.
pub(crate) const WINDOW: u64 = 3600 * SECOND;
/// The number of repeats that make a loop. A user who changes a date back and forth makes fewer.
const REPEATS: usize = 4;
const PUBLICATIONS_MAX: usize = 16;
const POLICIES_MAX: usize = 4096;

/// Each policy's last publications, newest first, by UID.
#[derive(Clone, Default)]
pub(crate) struct Loops(BTreeMap<String, VecDeque<Publication>>);

#[derive(Clone)]
struct Publication {
    time: Instant,
    digest: [u8; 32],
}

impl Loops {
    /// Notes a publication that causes a delivery. Returns whether it is part of a loop.
    pub(crate) fn note(&mut self, publication: &PolicyEvent, now: Instant) -> bool {
        if self.0.len() >= POLICIES_MAX {
            // A loop that is still running is found again.
            self.0.clear();
        }

        let digest = content_digest(publication);
        let recent = self.0.entry(publication.uid()).or_default();
        let is_repeat = recent.iter().any(|earlier| earlier.digest == digest);
        recent.truncate(PUBLICATIONS_MAX - 1);
        recent.push_front(Publication { time: now, digest });
        is_repeat && is_loop(recent, now)
    }

    /// The IDs of the policies with a recent loop.
    pub(crate) fn policies(&self, cx: Context<'_>, now: Instant) -> Vec<String> {
        let is_listable = cx.listable();
        let mut ids = Vec::new();
        for (uid, recent) in &self.0 {
            if is_loop(recent, now) && is_listable(uid) && cx.state.event(uid).is_some() {
                ids.extend(policy::candidate_id(uid).map(str::to_owned));
            }
        }
        ids
    }
}

/// Identifies a publication's content. It omits the sender's time, which differs between repeats.
fn content_digest(publication: &PolicyEvent) -> [u8; 32] {
    let PolicyEvent { kind, start, end, title, data, terms, .. } = publication;
    let days = [start, end].map(|day| day.map(|day| day.to_string()));
    let terms = sender_time::terms_only(terms);
    let content = json!([*kind == PolicyKind::Cancel, days, title, data, terms]);
    Sha256::digest(event::canonical(&content)).into()
}

/// Whether at least `REPEATS` of the publications within `WINDOW` repeat another one's content.
fn is_loop(publications: &VecDeque<Publication>, now: Instant) -> bool {
    let mut digests = BTreeSet::new();
    let mut repeats = 0;
    for Publication { time, digest } in publications {
        let is_recent = now < time.after(WINDOW);
        if is_recent && !digests.insert(*digest) {
            repeats += 1;
        }
    }
    repeats >= REPEATS
}
