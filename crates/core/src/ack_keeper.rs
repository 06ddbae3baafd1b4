//! Keeps each office's first acknowledgment of a policy version, where no receipt can be expected.
//!
//! That applies to versions written before level 2, and to offices that have not upgraded.
//!
//! An acknowledgment is a gossip notice, so the office's next one replaces it, whereas a receipt lasts in the log. Without a
//! receipt, the kept acknowledgment is the evidence that the office received the version.
//!
//! An acknowledgment's *coverage* is how far it reaches into each branch of the log, counted only up to that branch's last policy
//! version. It is kept if it covers more than the office's last kept one.

use std::collections::BTreeSet;

use fasti_base::disk::{Pages, Table};
use fasti_base::ids::OfficeId;
use fasti_replication::bodies::receipts::RECEIPTS;
use fasti_replication::gossip::latest::LatestNotices;
use fasti_replication::log::graph::{Clock, Graph, Index};
use fasti_replication::notice::{SignedNotice, Topic};
use fasti_replication::replica::Replica;
use fasti_state::calendars::acknowledgments::{Acknowledgments, stored_heads};
use serde::{Deserialize, Serialize};

const KEY: &[u8] = b"receipts/versions";

pub(crate) struct AckKeeper {
    versions: LastVersions,
    /// Whether `versions` differs from its stored row.
    is_unsaved: bool,
    /// The version of the latest notices at the last step.
    last_notices_version: u64,
    /// The length of the log at the last step.
    last_log_length: Index,
    /// Offices whose latest acknowledgment names entries that have not arrived.
    unresolved: BTreeSet<OfficeId>,
    /// Offices whose kept acknowledgment covers every version from before level 2.
    up_to_date: BTreeSet<OfficeId>,
}

/// For each branch of the log, its length up to the last policy version.
#[derive(Serialize, Deserialize)]
struct LastVersions {
    /// Counts only the versions written before level 2, which introduced receipts.
    before_receipts: Clock,
    /// Counts all versions.
    all: Clock,
}

impl AckKeeper {
    pub(crate) fn open(graph: &Graph, pages: &Pages) -> Self {
        let stored = pages.read_as(Table::Meta, KEY);
        Self {
            is_unsaved: stored.is_none(),
            // Any entry that Fasti 0.1 stored may be a policy version.
            versions: stored
                .unwrap_or_else(|| LastVersions { before_receipts: graph.now(), all: graph.now() }),
            last_notices_version: 0,
            last_log_length: graph.len(),
            unresolved: BTreeSet::new(),
            up_to_date: BTreeSet::new(),
        }
    }

    /// Records that the entry `at` is a policy version.
    pub(crate) fn note_version(&mut self, log: &Replica, at: Index) {
        let node = log.graph().node(at);
        let raise = |clock: &mut Clock| {
            let length = clock.entry(node.branch).or_default();
            *length = (node.nth + 1).max(*length);
        };
        raise(&mut self.versions.all);
        if log.levels().at(log.graph(), &[at]) < RECEIPTS.level {
            raise(&mut self.versions.before_receipts);
            self.up_to_date.clear();
        }
        self.is_unsaved = true;
    }

    /// Examines the acknowledgments that arrived, or whose entries arrived, in this step.
    pub(crate) fn update(
        &mut self,
        graph: &Graph,
        latest: &LatestNotices,
        kept: &mut Acknowledgments,
        pages: &mut Pages,
    ) {
        if std::mem::take(&mut self.is_unsaved) {
            pages.put_as(Table::Meta, KEY, &self.versions);
        }

        let old_version = std::mem::replace(&mut self.last_notices_version, latest.version());
        let mut offices = BTreeSet::new();
        for posted in latest.since(old_version) {
            if posted.notice.topic == Topic::Acknowledgement {
                offices.insert(posted.notice.office);
            }
        }

        let old_length = std::mem::replace(&mut self.last_log_length, graph.len());
        if old_length < graph.len() {
            offices.append(&mut self.unresolved);
        }

        for notice in offices.iter().filter_map(|id| latest.about(id, Topic::Acknowledgement)) {
            self.examine(graph, notice, kept);
        }
    }

    /// Keeps an acknowledgment if it covers more policy versions than the office's last kept one.
    fn examine(&mut self, graph: &Graph, notice: &SignedNotice, kept: &mut Acknowledgments) {
        let Some(ack) = notice.acknowledgement() else { return };
        let office = notice.office;
        let heads = stored_heads(graph, notice);
        if heads.len() < ack.heads.len() {
            self.unresolved.insert(office);
        }

        // An office that understands every entry has upgraded. Only the versions from before receipts then need evidence.
        let writes_receipts = ack.understands;
        if writes_receipts && self.up_to_date.contains(&office) {
            return;
        }

        let LastVersions { before_receipts, all } = &self.versions;
        let versions = if writes_receipts { before_receipts } else { all };
        let kept_heads = kept.last(&office).map(|last| stored_heads(graph, &last));
        let old = coverage(graph, kept_heads.unwrap_or_default(), versions);
        let new = coverage(graph, heads, versions);

        // A restored office acknowledges less for a while.
        if new.iter().zip(&old).any(|(new, old)| new < old) {
            return;
        }
        if new != old {
            kept.push(notice);
        }
        if new.iter().eq(versions.values()) {
            self.up_to_date.insert(office);
        }
    }
}

/// For each branch in `versions`, the number of entries that these heads cover, up to the branch's last policy version.
fn coverage(graph: &Graph, heads: Vec<Index>, versions: &Clock) -> Vec<u32> {
    let covered = graph.clock(heads);
    versions
        .iter()
        .map(|(branch, end)| covered.get(branch).map_or(0, |length| *length.min(end)))
        .collect()
}
