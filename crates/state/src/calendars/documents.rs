//! Merges each event from its log entries, and stores the result.
//!
//! An event's document has its fields, each with its live values. Applying an entry to it is *folding*. Only the entries that
//! `replica` has accepted are folded. The result does not depend on the order of arrival, so an event is *rebuilt* from its entries
//! when a verdict changes.
//!
//! Each event has a stored [`Row`]. An event is [`Open`] while its document is loaded. The changed rows are saved at the end of
//! each step.
//!
//! A document only collects concurrent values. Three sets of rules turn them into the fields that users see:
//!
//! 1. `ranking` picks each field's winner, such as the later of two titles.
//! 2. `reconcile` combines values instead where it can, such as edits of two paragraphs of one text. The result is [`Merged`].
//! 3. `newest` hides the values that would make a schedule that no office wrote, such as Boston's start in Denver's time zone.
//!    It also hides those that lost to a newer removal or to another form of the same value, which `edits` finds.
//!
//! To merge only some edits, as for a past state, `edits` reapplies them without a document. Policies have long histories, so two
//! indexes spare reading them: a [`Listing`] has an event's entries by kind, and [`Footprints`] have the fields that each writes.

mod ancestry;
mod edit_set;
pub(crate) mod edits;
pub mod footprints;
pub mod listings;
mod newest;
mod open;
mod past;
pub mod ranking;
pub(crate) mod reconcile;
pub(crate) mod sign_off_entries;
#[cfg(test)]
mod tests;
pub(crate) mod times;
pub mod undecided;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use fasti_base::disk::{Pages, Table};
use fasti_base::ids::NetworkId;
use fasti_base::level::Level;
use fasti_events::document::{Author, Document, Written};
use fasti_events::event::FieldEdits;
use fasti_events::overwrite;
use fasti_events::privacy::Privacy;
use fasti_events::time_fields::START;
use fasti_model::policy_index::Extent;
use fasti_policy as policy;
use fasti_replication::log::entry::About;
use fasti_replication::log::graph::{Graph, Index};
use fasti_replication::log::row::Verdict;
use fasti_replication::statement::{EventEdit, Statement};

use self::edit_set::EditSet;
use self::edits::Edits;
use self::footprints::Footprints;
use self::listings::{LentListings, Listing, Listings};
use self::newest::Newest;
use self::open::{Open, Row};
use self::ranking::{AuthorshipCache, Rules};
use self::reconcile::{AcceptedEdits, HiddenDetails, Merged, RemovedGuest};
use self::times::ScheduleWrites;
use crate::caching::is_caching;

/// The limit on the events that stay open after a step. An event that was just edited is often edited again.
const OPEN_MAX: usize = 64;

/// From this number of entries on, a policy has stored [`Footprints`].
const INDEXED_ENTRIES_MIN: usize = 4;

/// The row of an event that is not open.
#[derive(Clone)]
struct CachedRow {
    row: Row,
    is_unsaved: bool,
}

/// An event's changes since the last step.
#[derive(Clone, Debug, Default)]
pub(crate) struct Changed {
    /// Whether any field may be different. `paths` and `by` are then incomplete.
    pub(crate) is_rebuilt: bool,
    /// The fields that were edited.
    pub(crate) paths: BTreeSet<String>,
    /// The entries that edited them.
    pub(crate) by: Vec<Index>,
    /// Whether one of the edits is concurrent with an earlier one.
    pub(crate) is_concurrent: bool,
    /// Whether one of the edits has a mark that [keeps a conflict](keeps_conflict).
    pub(crate) overwrites: bool,
}

/// An edit and its entry.
pub(crate) struct EditEntry {
    pub(crate) at: Index,
    /// See [`fasti_replication::log::entry::Link::counter`].
    pub(crate) counter: u32,
    pub(crate) edit: EventEdit,
}

/// The documents of all events. An event is in at most one of `open` and `rows`, and otherwise only on disk.
#[derive(Clone)]
pub struct Documents {
    network: NetworkId,
    pages: Pages,
    open: BTreeMap<About, Open>,
    rows: BTreeMap<About, CachedRow>,
    /// The entries that raise the feature level.
    activations: BTreeMap<Index, Level>,
    authorships: AuthorshipCache,
    listings: Listings,
}

impl Documents {
    pub(crate) fn new(network: NetworkId, pages: Pages) -> Self {
        Self {
            network,
            pages,
            open: BTreeMap::new(),
            rows: BTreeMap::new(),
            activations: BTreeMap::new(),
            authorships: AuthorshipCache::default(),
            listings: Listings::default(),
        }
    }

    /// The merge rules of an edit depend on the activations among its ancestors.
    pub(super) fn note_activation(&mut self, at: Index, level: Level) {
        self.activations.insert(at, level);
    }

    /// Whether these entries or their ancestors activate a level.
    pub(super) fn has_level(&self, graph: &Graph, level: Level, entries: &[Index]) -> bool {
        self.activations
            .iter()
            .any(|(at, active)| *active >= level && graph.is_ancestor(*at, entries))
    }

    /// The merge rules, which depend on the feature level of each entry.
    pub fn rules<'a>(&'a self, graph: &'a Graph) -> Rules<'a> {
        Rules { graph, activations: &self.activations, cache: &self.authorships }
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(super) fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }

    /// The digest by which entries name an event.
    pub fn about(&self, uid: &str) -> About {
        About::event(&self.network, uid)
    }

    /// Opens an event, and keeps it open.
    fn open(&mut self, graph: &Graph, uid: &str) -> (&mut Open, &mut Pages) {
        let about = self.about(uid);
        let Self { open, rows, pages, .. } = self;
        let open = open.entry(about).or_insert_with(|| {
            let cached = rows.remove(&about).unwrap_or_else(|| CachedRow::read(pages, &about));
            let mut open = Open::new(uid, cached.row, pages, graph, &about);
            open.is_unsaved |= cached.is_unsaved;
            open
        });
        (open, pages)
    }

    /// Reads an event's document. If the event is not open, it is loaded for this call only.
    fn read_document<T>(&self, graph: &Graph, uid: &str, read: impl FnOnce(&Open) -> T) -> T {
        let about = self.about(uid);
        if let Some(open) = self.open.get(&about) {
            return read(open);
        }

        let row = match self.rows.get(&about) {
            Some(cached) => cached.row.clone(),
            None => Row::read(&self.pages, &about),
        };
        read(&Open::new(uid, row, &self.pages, graph, &about))
    }

    /// The row of an event that is not open.
    fn cached_row(&mut self, about: &About) -> (&mut CachedRow, &mut Pages) {
        let Self { rows, pages, .. } = self;
        (rows.entry(*about).or_insert_with(|| CachedRow::read(pages, about)), pages)
    }

    /// An event's row, which is marked as unsaved.
    fn row_mut(&mut self, about: &About) -> (&mut Row, &mut Pages) {
        let Self { open, rows, pages, .. } = self;
        if let Some(open) = open.get_mut(about) {
            open.is_unsaved = true;
            return (&mut open.row, pages);
        }

        let cached = rows.entry(*about).or_insert_with(|| CachedRow::read(pages, about));
        cached.is_unsaved = true;
        (&mut cached.row, pages)
    }

    /// Reads an event's row without loading its document.
    fn read_row<T>(&self, about: &About, read: impl FnOnce(&Row) -> T) -> T {
        match (self.open.get(about), self.rows.get(about)) {
            (Some(open), _) => read(&open.row),
            (_, Some(cached)) => read(&cached.row),
            _ => read(&Row::read(&self.pages, about)),
        }
    }

    // ---- Adding entries ----

    /// The highest operation counter of the event's edits among `parents` and their ancestors, with any verdict.
    pub(crate) fn highest_under(&mut self, graph: &Graph, about: &About, parents: &[Index]) -> u32 {
        if let Some(open) = self.open.get_mut(about) {
            return open.row.past.highest_under(&self.pages, graph, about, parents);
        }
        let (cached, pages) = self.cached_row(about);
        cached.row.past.highest_under(pages, graph, about, parents)
    }

    /// Adds an event's next edit, and folds it if it is accepted.
    pub(crate) fn add_edit(&mut self, graph: &Graph, entry: EditEntry, is_accepted: bool) {
        let about = self.about(&entry.edit.uid);
        self.listings.add(&about, entry.at);

        let (open, pages) = self.open(graph, &entry.edit.uid);
        open.row.past.add(pages, graph, &about, entry.at, entry.counter);
        open.row.folded += 1;
        open.is_unsaved = true;
        if is_accepted {
            open.fold(graph, entry);
        }
    }

    /// Adds an event's next edit, and leaves folding it until the event is opened.
    ///
    /// Returns whether all earlier entries were folded. The caller must then queue the event for [`Self::catch_up`].
    pub(crate) fn defer_edit(&mut self, graph: &Graph, uid: &str, at: Index, counter: u32) -> bool {
        let about = self.about(uid);
        self.listings.add(&about, at);

        // An open event has all its entries folded, so it must be closed.
        let was_open = self.open.contains_key(&about);
        if let Some(open) = self.open.remove(&about) {
            let is_unsaved = open.changed.is_some() || open.is_unsaved;
            let row = if open.changed.is_some() {
                // Go back to the stored document. This step's edits will be folded again.
                open.row.with_merge_of(Row::read(&self.pages, &about))
            } else {
                open.row
            };
            self.rows.insert(about, CachedRow { row, is_unsaved });
        }

        let (CachedRow { row, is_unsaved }, pages) = self.cached_row(&about);
        let was_folded = was_open || row.folded == row.past.count;
        row.past.add(pages, graph, &about, at, counter);
        *is_unsaved = true;
        was_folded
    }

    /// Adds an entry that needs no folding: an approval, or an edit without a body.
    pub(crate) fn add_without_folding(
        &mut self,
        graph: &Graph,
        about: &About,
        at: Index,
        counter: u32,
    ) {
        self.listings.add(about, at);

        let (row, pages) = self.row_mut(about);
        if row.folded == row.past.count {
            row.folded += 1;
        }
        row.past.add(pages, graph, about, at, counter);
    }

    pub(crate) fn note_erasure(&mut self, about: &About, at: Index) {
        let (row, _) = self.row_mut(about);
        row.erased_by.push(at);
    }

    /// An event's erasures, with any verdict.
    pub fn erased_by(&self, about: &About) -> Vec<Index> {
        self.read_row(about, |row| row.erased_by.clone())
    }

    /// Folds the entries that [`Self::defer_edit`] deferred.
    pub(crate) fn catch_up(&mut self, graph: &Graph, uid: &str) {
        self.open(graph, uid);
    }

    /// Merges an event again from its accepted edits.
    pub(crate) fn rebuild(&mut self, graph: &Graph, uid: &str) {
        let about = self.about(uid);
        let row = match self.open.remove(&about) {
            Some(open) => open.row,
            None => match self.rows.remove(&about) {
                Some(cached) => cached.row,
                None => Row::read(&self.pages, &about),
            },
        };
        let mut open = Open::empty(uid, row.with_merge_of(Row::default()));
        open.fold_rest(&self.pages, graph, &about);
        self.open.insert(about, open);
    }

    /// The fields that the included edits merge to, whatever their verdicts. `None` without any.
    pub(crate) fn fields_of(
        &self,
        graph: &Graph,
        uid: &str,
        includes: impl Fn(Index) -> bool,
    ) -> Option<BTreeMap<String, Written>> {
        self.merge_of(graph, uid, includes).map(|(fields, _)| fields)
    }

    /// Like [`Self::fields_of`], with the paths whose concurrent values differ and do not merge.
    pub fn merge_of(
        &self,
        graph: &Graph,
        uid: &str,
        includes: impl Fn(Index) -> bool,
    ) -> Option<(BTreeMap<String, Written>, BTreeSet<String>)> {
        let edits = self.edits_among(graph, uid, includes);
        let mut merged = edits.merge()?;
        let mut disputed = std::mem::take(&mut merged.disputed);
        if merged.has_undecided {
            disputed.extend(undecided::paths(&edits));
        }
        if edits.rules.ranks_by_time() {
            let newest = Newest::find(&merged, || edits);
            if !newest.is_empty() {
                disputed.insert(START.to_owned());
            }
            disputed.extend(newest.whole_paths().cloned());
            newest.apply(&mut merged.fields);
        }
        Some((merged.fields, disputed))
    }

    /// The values that show in place of conflicting ones. `None` below feature level 3. `merged` is the result of [`Self::merged`], if the caller has it.
    fn newest<'a>(
        &self,
        graph: &Graph,
        open: &'a Open,
        merged: Option<&Merged>,
    ) -> Option<&'a Newest> {
        if !self.rules(graph).ranks_by_time() {
            return None;
        }

        let edits = || self.edits(graph, &open.uid);
        Some(open.newest.get_or_init(|| match merged {
            Some(merged) => Newest::find(merged, edits),
            None => Newest::find(&self.merged(graph, open), edits),
        }))
    }

    /// An event's current fields under all merge rules except [`Newest`].
    fn merged(&self, graph: &Graph, open: &Open) -> Merged {
        let Ok(document) = &open.document else { return Merged::default() };
        let rules = self.rules(graph);
        let (mut fields, contested) = document.fields();
        let values = |path: &str| rules.ranked(path, document.values(path));

        // The document picks its winners without the edits' times.
        if rules.ranks_by_time() {
            for path in &contested {
                if let Some(winner) = values(path).pop() {
                    fields.insert(path.clone(), winner);
                }
            }
        }

        let mut merged =
            Merged { fields, contested, may_clash: open.may_clash, ..Merged::default() };
        let source =
            AcceptedEdits { rules, edits: &|| self.edits(graph, &open.uid).set, values: &values };
        source.reconcile(&mut merged, &mut open.variants.borrow_mut());
        merged
    }

    // ---- Reading ----

    /// All edits and approvals about an event, with any verdict, in order of arrival.
    pub fn past(&self, about: &About) -> Vec<Index> {
        let all = self.read_row(about, |row| row.past.all(&self.pages, about));
        all.into_iter().map(|entry| entry.at).collect()
    }

    /// The first entry of [`Self::past`], which never changes.
    pub fn first_entry(&self, about: &About) -> Option<Index> {
        self.read_row(about, |row| row.past.first(&self.pages, about))
    }

    /// `None` for an event without entries.
    pub fn extent(&self, uid: &str) -> Option<Extent> {
        let extent = |row: &Row| Some(Extent { count: row.past.count, last: row.past.last()? });
        self.read_row(&self.about(uid), extent)
    }

    /// The values of a field that no edit has replaced, in ascending order of rank. The last one is shown.
    pub fn values(&self, graph: &Graph, uid: &str, path: &str) -> Vec<Written> {
        self.read_document(graph, uid, |open| {
            let values = open.document.as_ref().map(|document| document.values(path));
            self.rules(graph).ranked(path, values.unwrap_or_default())
        })
    }

    /// Like [`Self::values`], but each value has the edits of the others that it does not clash with.
    pub fn variants(&self, graph: &Graph, uid: &str, path: &str) -> Vec<Written> {
        let mut values = self.values(graph, uid, path);
        if values.len() > 1 {
            let variants = self.read_document(graph, uid, |open| {
                // Merging fills the cache of variants.
                self.merged(graph, open);
                open.variants.borrow().get(path).cloned().flatten()
            });

            // Below level 4, a merged text has one result.
            let variants = variants.unwrap_or_default().into_iter().cycle();
            for (value, variant) in values.iter_mut().zip(variants) {
                value.leaf = variant;
            }
        }
        values
    }

    /// The winning values under all merge rules, by path. `None` if there is no such event.
    pub fn fields(&self, graph: &Graph, uid: &str) -> Option<BTreeMap<String, Written>> {
        self.read_document(graph, uid, |open| {
            open.row.created?;
            let mut merged = self.merged(graph, open);
            if let Some(newest) = self.newest(graph, open, Some(&merged)) {
                newest.apply(&mut merged.fields);
            }
            Some(merged.fields)
        })
    }

    /// The accepted edits.
    pub fn edits<'a>(&'a self, graph: &'a Graph, uid: &str) -> Edits<'a> {
        self.edits_among(graph, uid, move |at| graph.node(at).verdict == Verdict::Accepted)
    }

    fn edits_among<'a>(
        &'a self,
        graph: &'a Graph,
        uid: &str,
        includes: impl Fn(Index) -> bool + 'a,
    ) -> Edits<'a> {
        let listing = self.listing(graph, uid);
        let entries = Arc::clone(&listing.entries);
        let footprints =
            is_indexed(uid, entries.len()).then(|| self.footprints_of(graph, uid, &listing));
        Edits {
            rules: self.rules(graph),
            is_policy: policy::candidate_id(uid).is_some(),
            set: EditSet { graph, entries, includes: Rc::new(includes), footprints },
        }
    }

    /// Like [`Self::past`], with lists by kind. A policy's is cached.
    pub(crate) fn listing(&self, graph: &Graph, uid: &str) -> Arc<Listing> {
        let about = self.about(uid);
        if policy::candidate_id(uid).is_none() || !is_caching() {
            return Arc::new(Listing::new(graph, self.past(&about)));
        }
        self.listings.get(graph, &about, || self.past(&about))
    }

    /// The cached listings that a reader would be slow to make, if there are any.
    pub fn lend_listings(&self, graph: &Graph) -> Option<LentListings> {
        self.listings.lend(graph)
    }

    /// Caches those of the engine's listings that are complete in this snapshot.
    pub fn borrow_listings(&mut self, graph: &Graph, lent: &LentListings) {
        self.listings
            .borrow(graph, lent, |about| self.read_row(about, |row| row.past.count as usize));
    }

    /// `None` for a short history, and for an event that is not a policy.
    pub(crate) fn stored_footprints(&self, graph: &Graph, uid: &str) -> Option<Arc<Footprints>> {
        let listing = self.listing(graph, uid);
        is_indexed(uid, listing.entries.len()).then(|| self.footprints_of(graph, uid, &listing))
    }

    /// For an event that is not a policy, this reads the whole history.
    pub fn footprints(&self, graph: &Graph, uid: &str) -> Arc<Footprints> {
        self.footprints_of(graph, uid, &self.listing(graph, uid))
    }

    fn footprints_of(&self, graph: &Graph, uid: &str, listing: &Listing) -> Arc<Footprints> {
        listing.footprints(|| match is_indexed(uid, listing.entries.len()) {
            true => Footprints::load(&self.pages, graph, &self.about(uid), &listing.entries),
            false => Footprints::default().extended(graph, &listing.entries),
        })
    }

    /// The latest writes to the schedule.
    pub(crate) fn schedule<'a>(&'a self, graph: &'a Graph, uid: &str) -> ScheduleWrites<'a> {
        let merged = self.read_document(graph, uid, |open| self.merged(graph, open));
        ScheduleWrites::new(self.edits(graph, uid), merged)
    }

    /// Like [`Self::schedule`], among the included edits.
    pub fn schedule_among<'a>(
        &'a self,
        graph: &'a Graph,
        uid: &str,
        includes: impl Fn(Index) -> bool + 'a,
    ) -> ScheduleWrites<'a> {
        ScheduleWrites::read(self.edits_among(graph, uid, includes))
    }

    /// Whether the newest edit's schedule shows in place of the merged one.
    pub(crate) fn hides_schedule(&self, graph: &Graph, uid: &str) -> bool {
        self.read_document(graph, uid, |open| {
            self.newest(graph, open, None).is_some_and(|newest| !newest.is_empty())
        })
    }

    /// Whether an edit of level 6 may conflict with a concurrent one by a removal, or by the form of a value.
    pub(crate) fn may_have_replaced_values(&self, graph: &Graph, uid: &str) -> bool {
        self.rules(graph).has_level_6()
            && self.read_document(graph, uid, |open| {
                self.newest(graph, open, None).is_some_and(|newest| newest.has_clash)
            })
    }

    /// `None` unless an edit of level 6 made the event private.
    pub fn hidden_details(&self, graph: &Graph, uid: &str) -> Option<HiddenDetails> {
        self.read_document(graph, uid, |open| {
            let settings = open.document.as_ref().ok()?.values(Privacy::FIELD);
            if !settings.iter().any(|setting| Privacy::is_restricted(Some(&setting.leaf))) {
                return None;
            }
            self.merged(graph, open).hidden_details
        })
    }

    /// Like [`Self::complete_edit`], for the whole values in an edit of the earlier version at `parents`.
    pub fn complete_earlier_edit(
        &self,
        graph: &Graph,
        uid: &str,
        parents: &[Index],
        edits: &mut FieldEdits,
    ) {
        if !self.rules(graph).has_level_6() {
            return;
        }
        let known = self.edits(graph, uid).only(move |at| graph.is_ancestor(at, parents));
        if let Some(merged) = known.merge() {
            Newest::find(&merged, || known).complete_wholes(edits);
        }
    }

    /// Makes a new edit of a schedule or a whole value in conflict write all that its author saw of it. See [`Newest::complete`].
    ///
    /// Opens the event, which is about to be edited.
    pub fn complete_edit(&mut self, graph: &Graph, uid: &str, edits: &mut FieldEdits) {
        self.open(graph, uid);
        self.read_document(graph, uid, |open| {
            if let Some(newest) = self.newest(graph, open, None) {
                newest.complete(edits);
            }
        });
    }

    /// The paths of fields that have several values, which no merge rule combines.
    pub(crate) fn contested(&self, graph: &Graph, uid: &str) -> BTreeSet<String> {
        self.read_document(graph, uid, |open| {
            let paths = open.document.as_ref().map(Document::contested).unwrap_or_default();
            if paths.is_empty() { paths } else { self.merged(graph, open).contested }
        })
    }

    /// The participants that were removed and edited concurrently.
    pub(crate) fn removed_guests(&self, graph: &Graph, uid: &str) -> Vec<RemovedGuest> {
        self.read_document(graph, uid, |open| {
            let has_one_entry = open.row.past.count == 1;
            if has_one_entry { Vec::new() } else { self.merged(graph, open).removed_guests }
        })
    }

    /// The paths of all fields.
    pub(crate) fn paths(&self, graph: &Graph, uid: &str) -> Vec<String> {
        self.read_document(graph, uid, |open| {
            open.document.as_ref().map(Document::paths).unwrap_or_default()
        })
    }

    /// The accepted edits that no other one descends from, in order of arrival.
    pub fn latest(&self, graph: &Graph, uid: &str) -> Vec<Index> {
        // Opening an event loads its document, which only the edits that are not folded yet need.
        let stored = |row: &Row| (row.folded >= row.past.count).then(|| row.latest.clone());
        let latest = self.read_row(&self.about(uid), stored);
        latest.unwrap_or_else(|| self.read_document(graph, uid, |open| open.row.latest.clone()))
    }

    /// The ID of the event's first edit, which is the same on every node.
    pub fn created(&self, graph: &Graph, uid: &str) -> Option<Author> {
        let (_, author) = self.read_document(graph, uid, |open| open.row.created)?;
        Some(author)
    }

    /// The reason why this release cannot merge the event, if it cannot.
    pub fn problem(&self, graph: &Graph, uid: &str) -> Option<String> {
        self.read_document(graph, uid, |open| open.document.as_ref().err().map(ToString::to_string))
    }

    /// Whether an edit was folded into the event since the last step.
    pub(crate) fn is_changed(&self, uid: &str) -> bool {
        self.open.get(&self.about(uid)).is_some_and(|open| open.changed.is_some())
    }

    // ---- The end of a step ----

    /// Stores the changed rows. Returns the changed events, sorted by UID.
    pub(crate) fn save(&mut self) -> Vec<(String, Changed)> {
        for (about, cached) in &mut self.rows {
            if std::mem::take(&mut cached.is_unsaved) {
                self.pages.put_as(Table::Events, &about.0, &cached.row);
            }
        }

        let mut all = Vec::new();
        for (about, open) in &mut self.open {
            if let Some(changed) = open.save(&mut self.pages, about) {
                all.push((open.uid.clone(), changed));
            }
        }
        all.sort_by(|(a, _), (b, _)| a.cmp(b));
        all
    }

    /// Stores the footprints of a policy's new entries, and any that an upgrade, a restore or an erasure left missing.
    pub(crate) fn store_footprints(&mut self, graph: &Graph, uid: &str) {
        let about = self.about(uid);
        if let Some(open) = self.open.get(&about)
            && is_indexed(uid, open.row.past.count as usize)
        {
            footprints::store(&mut self.pages, graph, &about, &open.row.past);
        }
    }

    /// Destroys the paths and names that were copied from an event's bodies.
    pub(crate) fn destroy_footprints(&mut self, about: &About) {
        footprints::remove(&mut self.pages, about);
        self.listings.remove(about);
    }

    /// Frees the open events and the cached rows, if there are many. Call it after the step has saved and read them.
    pub(crate) fn close(&mut self) {
        if self.open.len() > OPEN_MAX {
            self.open.clear();
        }
        if self.rows.len() > OPEN_MAX {
            self.rows.clear();
        }
    }
}

impl Changed {
    /// Whether the event's privacy was edited, which can hide or uncover any of its details.
    pub(crate) fn has_privacy(&self) -> bool {
        self.paths.contains(Privacy::FIELD)
    }
}

impl CachedRow {
    fn read(pages: &Pages, about: &About) -> Self {
        Self { row: Row::read(pages, about), is_unsaved: false }
    }
}

/// An entry's edit. `None` unless it is an accepted edit with a body.
pub fn edit_of(graph: &Graph, at: Index) -> Option<EventEdit> {
    let (kind, verdict) = {
        let node = graph.node(at);
        (node.kind, node.verdict)
    };
    if verdict != Verdict::Accepted {
        return None;
    }

    let statement = Statement::decode(kind, &graph.body(at)?.statement).ok()?;
    match statement {
        Statement::Edit(edit) => Some(edit),
        _ => None,
    }
}

/// Whether a path is a mark by which an edit keeps the values that it replaces in a conflict.
pub fn keeps_conflict(path: &str) -> bool {
    overwrite::is_mark(path) || fasti_events::undecided::is_mark(path)
}

/// Whether an event's footprints are stored.
fn is_indexed(uid: &str, entry_count: usize) -> bool {
    entry_count >= INDEXED_ENTRIES_MIN && policy::candidate_id(uid).is_some() && is_caching()
}
