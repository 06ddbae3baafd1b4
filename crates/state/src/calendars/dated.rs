//! The network's current day, and the indexes that spare most policies a look at their history.
//!
//! A policy's effective version changes with the day, as when an amendment begins, and so do the events for its sign-off
//! requests. Each is stored with the days for which it holds.
//!
//! For example, a policy with an amendment from July 1 is stored as valid through June 30. The first step on July 1 finds it
//! through [`DatedIndex::take_due`], and stores its new version.
//!
//! The index also records which policies are drafts, which only editors may see, and each policy's [`Notable`] edits. A `tag`
//! below is the hash of a UID.
//!
//! ```text
//! "policies/day"                       the day and the zone of the last check
//! "policies/valid/" | UID              the days for which the stored effective version holds
//! "policies/unknown-zone/" | UID       the time zone of its meeting, which this release lacks
//! "policies/label/" | family           the ReviewLabel of a policy and its parts, by the prefix of their UIDs
//! "policies/sign-offs"                 the premises of all stored sign-off requests
//! "policies/sign-offs/" | UID          the days for which its stored sign-off requests hold
//! "policies/draft/" | tag              no value
//! "policies/gone/" | tag               whether only editors ever saw its last version
//! "policies/edits/" | tag | entry u32  a Notable
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fasti_base::disk::{Disk, DiskError, Pages, Table, key_text, read};
use fasti_base::person::Tag;
use fasti_calendar::Zone;
use fasti_model::ReviewLabel;
use fasti_policy::{self as policy, marks, parts};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::{EventEdit, Statement};
use jiff::civil::Date;
use serde::{Deserialize, Serialize};

use super::rows::Effective;

const DAY: &[u8] = b"policies/day";
const VALID: &[u8] = b"policies/valid/";
const UNKNOWN_ZONE: &[u8] = b"policies/unknown-zone/";
const LABEL: &[u8] = b"policies/label/";
const SIGN_OFF_PREMISES: &[u8] = b"policies/sign-offs";
const SIGN_OFFS_VALID: &[u8] = b"policies/sign-offs/";
pub(super) const DRAFT: &[u8] = b"policies/draft/";
const GONE: &[u8] = b"policies/gone/";
const EDITS: &[u8] = b"policies/edits/";

/// The year, month and day, which compare in date order.
type StoredDay = (i16, i8, i8);

/// Why an edit matters to a policy's adoption. Stored by position.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Notable {
    /// It changes an existing policy's status, as a cancellation does.
    Status,
    /// It marks the policy as awaiting review.
    Proposal,
    /// It marks the policy as a draft.
    Draft,
}

/// The reasons why stored sign-off requests may be outdated, since they were last taken.
pub(crate) struct StaleSignOffs {
    /// The UIDs of the policies that changed.
    pub(crate) policies: BTreeSet<String>,
    /// The sign-offs and retractions that arrived from any office, with their policies' UIDs.
    pub(crate) signed: BTreeMap<Index, String>,
}

/// Tracks the effective versions that a new day or a sign-off makes outdated.
#[derive(Clone)]
pub struct DatedIndex {
    pages: Pages,
    today: Date,
    /// The day and the zone of the last [`Self::take_due`].
    checked: Option<(StoredDay, String)>,
    /// The policies whose sign-off requests this step may have outdated.
    stale_sign_offs: BTreeSet<String>,
    /// The sign-offs and retractions of this step, by any office, with their policies.
    signed: BTreeMap<Index, String>,
    /// A copy of the `SIGN_OFF_PREMISES` row, which every step compares. The *premises* are the facts on which all sign-off
    /// requests depend. `None` makes the next comparison report a change.
    sign_off_premises: Option<Vec<u8>>,
    /// A copy of the `UNKNOWN_ZONE` rows, by UID.
    unknown_zones: BTreeMap<String, String>,
}

impl DatedIndex {
    pub(super) fn open(pages: Pages) -> Self {
        let mut unknown_zones = BTreeMap::new();
        pages.each(Table::Meta, UNKNOWN_ZONE, |key, zone| {
            let Some(uid) = key.strip_prefix(UNKNOWN_ZONE) else { return false };
            unknown_zones.insert(key_text(uid), key_text(zone));
            true
        });
        Self {
            unknown_zones,
            checked: pages.read_as(Table::Meta, DAY),
            sign_off_premises: pages.read(Table::Meta, SIGN_OFF_PREMISES),
            pages,
            today: Date::default(),
            stale_sign_offs: BTreeSet::new(),
            signed: BTreeMap::new(),
        }
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(super) fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }

    pub(super) fn today(&self) -> Date {
        self.today
    }

    pub(super) fn set_today(&mut self, today: Date) {
        self.today = today;
    }

    /// The policies whose meetings this office cannot show, by UID, each with the time zone that this release lacks.
    pub fn unknown_zones(&self) -> &BTreeMap<String, String> {
        &self.unknown_zones
    }

    /// The policies whose effective versions a new day, zone or zone database may have outdated. The clock can also go back.
    pub(crate) fn take_due(&mut self, zone: &str) -> BTreeSet<String> {
        let learned = self.unknown_zones.iter().filter(|(_, name)| Zone::iana(name).is_some());
        let mut due: BTreeSet<String> = learned.map(|(uid, _)| uid.clone()).collect();

        let today = stored(self.today);
        let last_check = self.checked.as_ref().filter(|(_, last_zone)| last_zone == zone);
        if last_check.is_some_and(|(day, _)| *day == today) {
            return due;
        }

        let is_new_zone = last_check.is_none();
        due.extend(self.outdated(VALID, is_new_zone));
        let sign_offs = self.outdated(SIGN_OFFS_VALID, is_new_zone);
        self.stale_sign_offs.extend(sign_offs);

        self.pages.put_as(Table::Meta, DAY, self.checked.insert((today, zone.to_owned())));
        due
    }

    /// The UIDs under a prefix whose days do not include today. In a new zone, all of them.
    fn outdated(&self, prefix: &[u8], is_new_zone: bool) -> BTreeSet<String> {
        let today = stored(self.today);
        let mut uids = BTreeSet::new();
        self.pages.each(Table::Meta, prefix, |key, row| {
            let Some(uid) = key.strip_prefix(prefix) else { return false };
            let is_valid =
                postcard::from_bytes(row).is_ok_and(|days: Range<StoredDay>| days.contains(&today));
            if is_new_zone || !is_valid {
                uids.insert(String::from_utf8_lossy(uid).into_owned());
            }
            true
        });
        uids
    }

    /// Records what would outdate a policy's effective version, and its label. `None` says that the policy does not exist.
    pub(crate) fn set_validity(&mut self, uid: &str, effective: Option<&Effective>) {
        self.set_days(VALID, uid, effective.and_then(|effective| effective.validity.as_ref()));

        if !parts::is_part(uid) {
            let label = effective.and_then(|effective| effective.label);
            let row = label.and_then(|label| postcard::to_vec(&label).ok());
            update(&mut self.pages, &label_key(uid), row);
        }

        let zone = effective.and_then(|effective| effective.unknown_zone.clone());
        if self.unknown_zones.get(uid) != zone.as_ref() {
            let key = [UNKNOWN_ZONE, uid.as_bytes()].concat();
            update(&mut self.pages, &key, zone.clone().map(String::into_bytes));
            match zone {
                Some(zone) => self.unknown_zones.insert(uid.to_owned(), zone),
                None => self.unknown_zones.remove(uid),
            };
        }
    }

    /// `None` says that the policy has no sign-off requests.
    pub(crate) fn set_sign_off_validity(&mut self, uid: &str, days: Option<&Range<Date>>) {
        self.set_days(SIGN_OFFS_VALID, uid, days);
    }

    /// Whether a policy had sign-off requests when they were last stored.
    pub(crate) fn has_sign_offs(&self, uid: &str) -> bool {
        self.pages.read(Table::Meta, &[SIGN_OFFS_VALID, uid.as_bytes()].concat()).is_some()
    }

    fn set_days(&mut self, prefix: &[u8], uid: &str, days: Option<&Range<Date>>) {
        let row =
            days.and_then(|days| postcard::to_vec(&(stored(days.start)..stored(days.end))).ok());
        update(&mut self.pages, &[prefix, uid.as_bytes()].concat(), row);
    }

    /// Ignores events that are not policies.
    pub(crate) fn recheck_sign_offs<'a>(&mut self, uids: impl Iterator<Item = &'a String>) {
        self.stale_sign_offs
            .extend(uids.filter(|uid| policy::candidate_id(uid).is_some()).cloned());
    }

    pub(super) fn recheck_all_sign_offs(&mut self) {
        self.sign_off_premises = None;
    }

    /// Ignores statements other than sign-offs and their retractions.
    pub(super) fn note_sign_off(&mut self, at: Index, statement: &Statement) {
        if let Statement::SignOff(body)
        | Statement::SignOffRequests(body, _)
        | Statement::RetractSignOff(body) = statement
        {
            self.signed.insert(at, body.uid.clone());
        }
    }

    pub(crate) fn take_stale_sign_offs(&mut self) -> StaleSignOffs {
        StaleSignOffs {
            policies: std::mem::take(&mut self.stale_sign_offs),
            signed: std::mem::take(&mut self.signed),
        }
    }

    /// Records the facts on which all sign-off requests depend. Returns whether they have changed.
    pub(crate) fn set_sign_off_premises(&mut self, premises: &impl Serialize) -> bool {
        let row = postcard::to_vec(premises).ok();
        let is_changed = row != self.sign_off_premises;
        if is_changed {
            update(&mut self.pages, SIGN_OFF_PREMISES, row.clone());
            self.sign_off_premises = row;
        }
        is_changed
    }

    /// Whether the terms or the standing have changed with the day since the effective version was stored.
    pub(crate) fn has_expired(&self, uid: &str) -> bool {
        let days: Option<Range<StoredDay>> =
            self.pages.read_as(Table::Meta, &[VALID, uid.as_bytes()].concat());
        days.is_some_and(|days| !days.contains(&stored(self.today)))
    }

    /// A policy's notable edits, with any verdict.
    pub fn notable(&self, uid: &str) -> BTreeMap<Index, Notable> {
        let prefix = [EDITS, &Tag::of(uid).0].concat();
        let mut found = BTreeMap::new();
        self.pages.each(Table::Meta, &prefix, |key, row| {
            let entry = key.strip_prefix(&prefix[..]).and_then(|rest| rest.try_into().ok());
            let Some(entry) = entry else { return false };
            if let Ok(notable) = postcard::from_bytes::<Notable>(row) {
                found.insert(Index::from_be_bytes(entry), notable);
            }
            true
        });
        found
    }

    /// Records a policy's edit if it is [`Notable`].
    pub(super) fn note_edit(&mut self, at: Index, edit: &EventEdit) {
        if policy::candidate_id(&edit.uid).is_none() {
            return;
        }

        let field = |name: &str| edit.fields.iter().find(|(path, _)| path == name);
        let review = field(marks::REVIEW_PATH).and_then(|(_, leaf)| leaf.as_ref());
        let is_creation = field("@type").is_some();
        let notable = match review {
            Some(review) if review.as_str() == Some(marks::DRAFT) => Notable::Draft,
            Some(_) => Notable::Proposal,
            None if field("status").is_some() && !is_creation => Notable::Status,
            None => return,
        };

        let key = [EDITS, &Tag::of(&edit.uid).0, &at.to_be_bytes()].concat();
        self.pages.put_as(Table::Meta, &key, &notable);
    }
}

/// Whether an event is a draft, as of the last step.
pub fn is_draft(disk: &dyn Disk, event: Tag) -> Result<bool, DiskError> {
    Ok(disk.get(Table::Meta, &draft_key(event))?.is_some())
}

/// The label in the effective version of a policy, of one of its parts, or of an event with approvals, as of the last step.
pub fn label(disk: &dyn Disk, uid: &str) -> Result<Option<ReviewLabel>, DiskError> {
    if parts::is_sign_off(uid) {
        return Ok(None);
    }
    read(disk, Table::Meta, &label_key(uid))
}

fn label_key(uid: &str) -> Vec<u8> {
    [LABEL, parts::family(uid).as_bytes()].concat()
}

/// Whether a policy was erased while it was a draft, or before this node showed it.
pub fn is_erased_draft(disk: &dyn Disk, event: Tag) -> Result<bool, DiskError> {
    Ok(read(disk, Table::Meta, &gone_key(event))?.unwrap_or(false))
}

pub(super) fn set_draft(pages: &mut Pages, event: Tag, is_draft: bool) {
    update(pages, &draft_key(event), is_draft.then(Vec::new));
}

/// Records for [`is_erased_draft`] that a policy does not exist. `existed` says whether it was stored until this call.
///
/// Call this before [`set_draft`] clears the policy's row.
pub(super) fn mark_gone(pages: &mut Pages, event: Tag, existed: bool) {
    let key = gone_key(event);
    if pages.read(Table::Meta, &key).is_none() {
        let is_hidden = !existed || pages.read(Table::Meta, &draft_key(event)).is_some();
        pages.put_as(Table::Meta, &key, &is_hidden);
    }
}

/// Undoes [`mark_gone`].
pub(super) fn clear_gone(pages: &mut Pages, event: Tag) {
    update(pages, &gone_key(event), None);
}

fn gone_key(event: Tag) -> Vec<u8> {
    [GONE, &event.0].concat()
}

pub(super) fn draft_key(event: Tag) -> Vec<u8> {
    [DRAFT, &event.0].concat()
}

/// Writes or removes a row, unless it is unchanged.
pub(super) fn update(pages: &mut Pages, key: &[u8], row: Option<Vec<u8>>) {
    match row {
        _ if pages.read(Table::Meta, key) == row => {}
        Some(row) => pages.put(Table::Meta, key, row),
        None => pages.remove(Table::Meta, key),
    }
}

fn stored(day: Date) -> StoredDay {
    (day.year(), day.month(), day.day())
}
