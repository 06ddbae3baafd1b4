//! Whether a receipt that names an edit confirms that edit's own result.
//!
//! A version's [`VersionSource`] is a set of log entries that together give its content.
//!
//! A delivery carries the merge of concurrent edits, and its receipt names them all. So an office that confirmed a
//! concurrent edit no later than this one was sent the merge, in which this edit may have lost.
//!
//! For example, Denver sets a limit to 100 while Boston sets it to 200, and 200 wins the merge. Chicago delivers that merge, and its
//! receipt names both edits. It confirms Boston's version, but Chicago's systems never saw Denver's.

use std::collections::BTreeMap;

use fasti_base::ids::OfficeId;
use fasti_events::event;
use fasti_model::report_rules::Ignoring;
use fasti_replication::bodies::approval;
use fasti_replication::bodies::receipts::Claim;
use fasti_replication::log::graph::Index;
use fasti_state::rules::history;
use fasti_state::rules::record::versions::{PolicyVersion, VersionSource};
use fasti_state::{State, approvals};

/// The edits that are concurrent with one source of a version.
pub(crate) struct ConfirmedEdits<'a> {
    state: State<'a>,
    uid: &'a str,
    version: &'a PolicyVersion,
    source: &'a VersionSource,
    edits: Vec<ConfirmedEdit>,
    /// For each set of edits that was merged so far, whether the result has the version's content.
    merges: BTreeMap<Vec<Index>, bool>,
}

struct ConfirmedEdit {
    edit: Index,
    /// The receipts of all offices that confirm it.
    receipts: Vec<Index>,
}

impl<'a> ConfirmedEdits<'a> {
    /// Finds the rivals among the `edits` of the policy `uid`. An approved version has none, because an approval signs one content.
    pub(crate) fn among(
        state: State<'a>,
        (uid, edits): (&'a str, &[Index]),
        version: &'a PolicyVersion,
        source: &'a VersionSource,
    ) -> Self {
        let graph = state.log.graph();
        let is_concurrent = |edit: &&Index| {
            !version.is_approved
                && !graph.is_ancestor(**edit, source)
                && !source.iter().any(|at| graph.is_ancestor(*at, &[**edit]))
        };
        let with_receipts = |&edit: &Index| ConfirmedEdit {
            edit,
            receipts: state.calendars.receipts().naming(edit, Claim::Confirmed),
        };
        let edits = edits.iter().filter(is_concurrent).map(with_receipts).collect();
        Self { state, uid, version, source, edits, merges: BTreeMap::new() }
    }

    /// Whether the office with these keys was sent the version, given the receipt with which it completed the source.
    pub(crate) fn was_sent(&mut self, keys: &[OfficeId], receipt: Index) -> bool {
        let graph = self.state.log.graph();
        let is_own_earlier = |other: &Index| {
            keys.contains(&graph.author(*other)) && graph.is_ancestor(*other, &[receipt])
        };
        let merged = self.edits.iter().filter(|rival| rival.receipts.iter().any(is_own_earlier));
        let heads: Vec<Index> =
            merged.map(|rival| &rival.edit).chain(self.source).copied().collect();
        let has_merged_rival = heads.len() > self.source.len();
        if !has_merged_rival {
            return true;
        }

        // Merge them again, as that office did. Most offices were sent the same merge.
        *self.merges.entry(heads).or_insert_with_key(|heads| {
            let includes = |at| graph.is_ancestor(at, heads);
            let fields = history::fields_at(self.state, self.uid, includes);
            let merge = approval::content(&event::unflatten(&fields.unwrap_or_default()));
            let version = approval::content(&self.version.content);
            approvals::is_same_substance(&merge, &version, Ignoring::ResponsesAndForm)
        })
    }
}
