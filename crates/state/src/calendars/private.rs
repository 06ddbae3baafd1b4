//! The details of private events, which never enter the log.
//!
//! They are stored as an overlay, which only this office applies. Other offices can therefore move a private event, but cannot
//! reveal it. For a secret event, the overlay is the whole event.
//!
//! A repair salvages overlays from a damaged store. They are *unprojected* until their events are stored again for readers
//! (`projection`), which happens in batches.

use std::collections::BTreeSet;

use fasti_base::disk::{Pages, Table, key_text};
use fasti_base::error::CommandError;
use fasti_events::event::{self, FieldEdits, Flat};
use fasti_events::privacy::Privacy;
use fasti_replication::log::entry::Capacity;
use serde::{Deserialize, Serialize};

/// In [`Table::Meta`] after a repair: the UID after which the overlays are still unprojected.
pub const UNPROJECTED: &[u8] = b"unprojected overlays";
const PROJECTED_PER_STEP: usize = 200;

/// The overlays of this office's private events and calendars.
#[derive(Clone)]
pub struct PrivateDetails {
    pages: Pages,
    /// The events whose overlay changed in this step.
    changed: BTreeSet<String>,
    /// A copy of the `UNPROJECTED` row. `None` if no salvaged overlays are waiting.
    unprojected_after: Option<String>,
}

/// A row of [`Table::Own`], by UID.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Overlay {
    is_secret: bool,
    fields: FieldEdits,
    created: i64,
    updated: i64,
}

impl PrivateDetails {
    pub(super) fn new(pages: Pages) -> Self {
        let unprojected_after = pages.read(Table::Meta, UNPROJECTED).map(|uid| key_text(&uid));
        Self { pages, changed: BTreeSet::new(), unprojected_after }
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(super) fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }

    /// An event's overlay, if this office has one.
    pub fn get(&self, uid: &str) -> Option<Overlay> {
        self.pages.read_as(Table::Own, uid.as_bytes())
    }

    /// Whether this office has an overlay for the event.
    pub fn contains(&self, uid: &str) -> bool {
        self.pages.read(Table::Own, uid.as_bytes()).is_some()
    }

    /// Whether the event's overlay marks it as secret.
    pub fn is_secret(&self, uid: &str) -> bool {
        self.get(uid).is_some_and(|overlay| overlay.is_secret)
    }

    /// A page of UIDs, in order.
    pub fn uids_after(&self, after: &str, limit: usize) -> Vec<String> {
        let mut uids = Vec::new();
        self.pages.each(Table::Own, after.as_bytes(), |uid, _| {
            if uid != after.as_bytes() {
                uids.push(String::from_utf8_lossy(uid).into_owned());
            }
            uids.len() < limit
        });
        uids
    }

    /// Stores an overlay, and marks its event as changed in this step.
    pub fn insert(&mut self, uid: &str, overlay: &Overlay) {
        self.pages.put_as(Table::Own, uid.as_bytes(), overlay);
        self.changed.insert(uid.to_owned());
    }

    /// Removes an overlay, and marks its event to be projected again at the end of the step.
    pub fn remove(&mut self, uid: &str) {
        if self.contains(uid) {
            self.purge(uid);
            self.changed.insert(uid.to_owned());
        }
    }

    /// Removes an overlay without marking its event as changed. Use it if readers already know that the event is gone.
    pub(crate) fn purge(&mut self, uid: &str) {
        self.pages.remove(Table::Own, uid.as_bytes());
    }

    /// Whether some overlays still have to be visited for the projection.
    pub fn has_unprojected(&self) -> bool {
        self.unprojected_after.is_some()
    }

    /// The UIDs of the next batch of unprojected overlays, which the caller must project. Empty if none remain.
    pub(crate) fn take_unprojected(&mut self) -> Vec<String> {
        let Some(after) = self.unprojected_after.take() else { return Vec::new() };
        let uids = self.uids_after(&after, PROJECTED_PER_STEP);
        self.unprojected_after = uids.last().cloned();
        match uids.last() {
            Some(uid) => self.pages.put(Table::Meta, UNPROJECTED, uid.as_bytes().to_vec()),
            None => self.pages.remove(Table::Meta, UNPROJECTED),
        }
        uids
    }

    pub(super) fn is_changed(&self, uid: &str) -> bool {
        self.changed.contains(uid)
    }

    pub(crate) fn take_changed(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.changed)
    }
}

impl Overlay {
    /// The times are Unix times in milliseconds, by this node's clock.
    ///
    /// # Errors
    /// If the overlay is larger than an entry may be.
    pub fn new(
        is_secret: bool,
        fields: FieldEdits,
        created: i64,
        updated: i64,
    ) -> Result<Self, CommandError> {
        let overlay = Self { is_secret, fields, created, updated };
        Capacity::LARGE.check_bytes(postcard::to_vec(&overlay).map_or(0, |row| row.len()))?;
        Ok(overlay)
    }

    /// Whether the overlay is the whole event. Shared fields under the same UID are then ignored.
    pub fn is_secret(&self) -> bool {
        self.is_secret
    }

    /// The privacy that the overlay enforces, whether the event or its calendar asked for it.
    pub fn privacy(&self) -> Privacy {
        if self.is_secret { Privacy::Secret } else { Privacy::Private }
    }

    /// The values that replace or remove shared fields.
    pub fn fields(&self) -> &FieldEdits {
        &self.fields
    }

    /// The time of its first write.
    pub fn created(&self) -> i64 {
        self.created
    }

    /// The time of its latest write.
    pub fn updated(&self) -> i64 {
        self.updated
    }

    /// The event as this office sees it.
    pub fn apply(&self, mut shared: Flat) -> Flat {
        if self.is_secret {
            shared.clear();
        }
        let edits = event::carried_over(&shared, &self.fields);
        event::edited(shared, &edits)
    }
}
