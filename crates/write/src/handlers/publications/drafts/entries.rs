//! Finds the log entries that a draft has already produced, so that submitting it again writes nothing twice.
//!
//! An entry has the salt of one of the draft's changes, and stands for all changes up to that one. For a field, that can be
//! untrue in two ways:
//!
//! - The entry's value awaited approval, and was then rejected, discarded or undone.
//! - The entry is *overlooked*. Denver writes a limit of 200. The user sets it back, and submits at Boston, which lacks Denver's
//!   entry and so sees no change of the limit. Boston's entry has the later salt, but not that revert.

use std::collections::{BTreeMap, BTreeSet};

use fasti_model::{DraftEntries, DraftSearch, WrittenField};
use fasti_policy::paths;
use fasti_policy::selection::key_of;
use fasti_replication::log::graph::Index;
use fasti_state::State;
use fasti_state::calendars::documents::footprints::Footprint;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::record::PolicyRecord;

use crate::authorship::overlap;
use crate::handlers::publications::term_edits::erasure_count;

/// The limit on other users' edits of one part that are examined for its withdrawal. Each costs two earlier records.
const LATER_EDITS_MAX: usize = 16;

/// A draft's accepted entries for one policy, whichever office wrote them.
pub(super) struct Entries {
    uid: String,
    /// By position and hash. Partitioned offices can each write the same position.
    all: Vec<Entry>,
}

#[derive(Clone, Copy)]
struct Entry {
    position: usize,
    at: Index,
}

/// The edits of each pending part by its key, among the entries that arrived before an index.
type PendingParts = BTreeMap<Index, BTreeMap<String, BTreeSet<Index>>>;

/// The response to [`FindDraftEntries`](fasti_model::FindDraftEntries).
pub fn describe(state: State<'_>, policy: &str, search: &DraftSearch) -> DraftEntries {
    let scope = Scope::now(state);
    let entries = Entries::find(scope, &fasti_policy::uid(policy), search);
    let hashes =
        entries.all.iter().map(|entry| (entry.position, state.log.graph().node(entry.at).hash));

    DraftEntries {
        entries: hashes.collect(),
        withdrawn: entries.withdrawn(scope),
        overlooked: entries.overlooked(scope),
        erasures: erasure_count(state),
        has_other_offices: state.log.roster().members().len() > 1,
    }
}

impl Entries {
    pub(super) fn find(scope: Scope<'_>, uid: &str, search: &DraftSearch) -> Self {
        let graph = scope.state.log.graph();
        let positions: BTreeMap<&[u8; 16], usize> = search.salts.iter().zip(0..).collect();

        // An office writes a draft only once it has the draft's base, so older entries need not be read.
        let base = Vec::from_iter(search.base.iter().filter_map(|hash| graph.index(hash)));
        let candidates = scope.footprints(uid).matching_after(graph, &base, |_| true);

        let mut all = Vec::new();
        for at in candidates.into_iter().filter(|at| scope.counts(*at)) {
            let position = graph.body(at).and_then(|body| positions.get(&body.salt).copied());
            all.extend(position.map(|position| Entry { position, at }));
        }
        all.sort_by_key(|entry| (entry.position, graph.node(entry.at).hash));
        Self { uid: uid.to_owned(), all }
    }

    pub(super) fn count(&self) -> usize {
        self.all.len()
    }

    /// Whether one of them was written after an entry had arrived.
    pub(super) fn follow(&self, scope: Scope<'_>, at: Index) -> bool {
        self.all.iter().any(|entry| scope.precedes(at, entry.at))
    }

    /// Whether they wrote a path in a payload, and no other edit has written it since the first of them did.
    pub(super) fn are_only_writers(&self, scope: Scope<'_>, path: &str) -> bool {
        let Some(&first) = self.writers_of(scope, path).first() else { return false };
        let later = scope.edits_after(&self.uid, &[first.at], |edit| writes(edit, path));
        later.into_iter().all(|at| self.contains(at))
    }

    /// Whether partitioned offices wrote different versions of the draft to a path in a payload.
    pub(super) fn have_diverged(&self, scope: Scope<'_>, path: &str) -> bool {
        self.writers_of(scope, path).windows(2).any(|pair| {
            pair[0].position != pair[1].position && !scope.precedes(pair[0].at, pair[1].at)
        })
    }

    /// The fields whose last written values are withdrawn.
    pub(super) fn withdrawn(&self, scope: Scope<'_>) -> Vec<WrittenField> {
        let mut pending = PendingParts::new();
        let mut fields = Vec::new();

        for (stored, mut writers) in self.writers(scope) {
            let Some((path, key)) = paths::of_stored(&stored).zip(key_of(&stored)) else {
                continue;
            };

            // A value can be rejected, proposed again, and rejected again.
            let count = writers.len();
            while let Some(last) = writers.last()
                && let Some(edits) = self.withdrawn_with(scope, last.at, &key, &mut pending)
            {
                writers.retain(|writer| !edits.contains(&writer.at));
            }
            if writers.len() < count {
                let position = writers.last().map(|writer| writer.position);
                fields.push(WrittenField { path, position });
            }
        }
        fields
    }

    /// The fields whose last writer was unknown to the offices that wrote the draft's last position.
    fn overlooked(&self, scope: Scope<'_>) -> Vec<WrittenField> {
        let Some(last) = self.all.last() else { return Vec::new() };
        let latest = self.all.iter().filter(|entry| entry.position == last.position);
        let latest = Vec::from_iter(latest.map(|entry| entry.at));

        let mut fields = Vec::new();
        for (stored, writers) in self.writers(scope) {
            if let Some(writer) = writers.last()
                && !scope.state.log.graph().is_ancestor(writer.at, &latest)
                && let Some(path) = paths::of_stored(&stored)
            {
                fields.push(WrittenField { path, position: Some(writer.position) });
            }
        }
        fields
    }

    fn contains(&self, at: Index) -> bool {
        self.all.iter().any(|entry| entry.at == at)
    }

    fn writers_of(&self, scope: Scope<'_>, path: &str) -> Vec<Entry> {
        let footprints = scope.footprints(&self.uid);
        let mut writers = self.all.clone();
        writers.retain(|entry| footprints.of(entry.at).is_some_and(|edit| writes(edit, path)));
        writers
    }

    /// By stored path, the entries that write it.
    fn writers(&self, scope: Scope<'_>) -> BTreeMap<String, Vec<Entry>> {
        let footprints = scope.footprints(&self.uid);
        let mut writers = BTreeMap::<String, Vec<Entry>>::new();
        for entry in &self.all {
            for path in footprints.of(entry.at).into_iter().flat_map(Footprint::paths) {
                writers.entry(path.to_owned()).or_default().push(*entry);
            }
        }
        writers
    }

    /// If an edit's change to a part ended without an approval: all edits of that change.
    fn withdrawn_with(
        &self,
        scope: Scope<'_>,
        edit: Index,
        key: &str,
        pending: &mut PendingParts,
    ) -> Option<BTreeSet<Index>> {
        let mut pending_before = |end: Index| {
            let parts = pending.entry(end).or_insert_with(|| self.pending_parts(scope, end));
            let with_edit =
                parts.iter().find(|(part, edits)| overlap(part, key) && edits.contains(&edit));
            with_edit.map(|(_, edits)| edits.clone())
        };

        let writes_part =
            |other: &Footprint| other.paths().filter_map(key_of).any(|part| overlap(&part, key));
        let mut later = scope.edits_after(&self.uid, &[edit], writes_part);
        later.retain(|at| *at > edit && !self.contains(*at));
        later.sort_unstable();

        for at in later.into_iter().take(LATER_EDITS_MAX) {
            // If the edit was no longer pending by then, it had taken effect.
            let edits = pending_before(at)?;
            if pending_before(at + 1).is_none() {
                return Some(edits);
            }
        }
        None
    }

    fn pending_parts(&self, scope: Scope<'_>, end: Index) -> BTreeMap<String, BTreeSet<Index>> {
        let earlier = Scope { includes: &|at| at < end, ..scope };
        let record = PolicyRecord::at(earlier, &self.uid, scope.state.calendars.today());
        let changes = record.pending().changes.iter();
        changes.map(|change| (change.key.clone(), change.edits.clone())).collect()
    }
}

/// Whether an edit writes a path in a payload.
fn writes(edit: &Footprint, path: &str) -> bool {
    edit.paths().any(|stored| paths::of_stored(stored).is_some_and(|name| name == path))
}
