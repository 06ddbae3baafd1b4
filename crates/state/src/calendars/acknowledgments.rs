//! Acknowledgments that are kept as evidence from offices that cannot write receipts.
//!
//! An acknowledgment covers the heads that it lists, and their ancestors. A receipt says the same in a log entry, which lasts, but
//! an office's next acknowledgment replaces its last. So the node keeps the first one that covers each policy version, and reports
//! cite it to show when the office had that version.
//!
//! Each kept acknowledgment of an office covers all policy versions that the previous one covers, so a binary search finds the
//! first one for a version.
//!
//! ```text
//! "receipts/acks/" | office                   the number of kept acknowledgments
//! "receipts/acks/" | office | position u32    a signed notice
//! ```

use fasti_base::disk::{Pages, Table};
use fasti_base::ids::OfficeId;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::notice::SignedNotice;

const PREFIX: &[u8] = b"receipts/acks/";

/// The kept acknowledgments of each office, oldest first.
#[derive(Clone)]
pub struct Acknowledgments {
    pages: Pages,
}

impl Acknowledgments {
    pub(super) fn new(pages: Pages) -> Self {
        Self { pages }
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(super) fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }

    /// Appends an acknowledgment, which must cover all policy versions that its office's last one covers.
    pub fn push(&mut self, notice: &SignedNotice) {
        let count = self.count(&notice.office);
        self.pages.put(Table::Meta, &key(&notice.office, count), notice.encode());
        self.pages.put_as(Table::Meta, &count_key(&notice.office), &count.saturating_add(1));
    }

    /// The newest one that is kept for an office.
    pub fn last(&self, office: &OfficeId) -> Option<SignedNotice> {
        self.get(office, self.count(office).checked_sub(1)?)
    }

    /// The office's first acknowledgment of an entry.
    pub fn first_covering(
        &self,
        graph: &Graph,
        office: &OfficeId,
        entry: Index,
    ) -> Option<SignedNotice> {
        let lacks = |notice: &SignedNotice| !graph.is_ancestor(entry, &stored_heads(graph, notice));
        self.get(office, self.partition_point(office, lacks))
    }

    /// The office's acknowledgments up to a time by its clock, oldest first.
    pub fn until(
        &self,
        office: &OfficeId,
        time: i64,
    ) -> impl DoubleEndedIterator<Item = SignedNotice> {
        let end = self.partition_point(office, |notice| notice_time(notice) <= time);
        (0..end).filter_map(|position| self.get(office, position))
    }

    /// The position of the office's first acknowledgment for which `is_before` is false, by binary search.
    fn partition_point(&self, office: &OfficeId, is_before: impl Fn(&SignedNotice) -> bool) -> u32 {
        let (mut low, mut high) = (0, self.count(office));
        while low < high {
            let middle = low + (high - low) / 2;
            if self.get(office, middle).is_some_and(|notice| is_before(&notice)) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }

    fn count(&self, office: &OfficeId) -> u32 {
        self.pages.read_as(Table::Meta, &count_key(office)).unwrap_or(0)
    }

    fn get(&self, office: &OfficeId, position: u32) -> Option<SignedNotice> {
        self.pages.read_as(Table::Meta, &key(office, position))
    }
}

/// The acknowledged heads that this node has.
pub fn stored_heads(graph: &Graph, notice: &SignedNotice) -> Vec<Index> {
    let heads = notice.acknowledgement().into_iter().flat_map(|ack| ack.heads);
    heads.filter_map(|hash| graph.index(&hash)).collect()
}

/// A notice's counter follows its office's clock, in Unix milliseconds.
pub fn notice_time(notice: &SignedNotice) -> i64 {
    i64::try_from(notice.counter).unwrap_or(i64::MAX)
}

fn count_key(office: &OfficeId) -> Vec<u8> {
    [PREFIX, &office.0].concat()
}

fn key(office: &OfficeId, position: u32) -> Vec<u8> {
    [PREFIX, &office.0, &position.to_be_bytes()].concat()
}
