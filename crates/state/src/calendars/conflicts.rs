//! The index of possible conflicts, so that listing them need not read every event. `rules::conflicts` detects them and decides
//! which are open.
//!
//! A hint is stored for each possible conflict within an event. For example, if Boston and Denver retitle an event without seeing
//! each other's edit, it gets `ConflictHint::Field("title")`.
//!
//! The policies that are disputed, or were edited after their approval, are listed only in memory, and found again after a start.
//!
//! A policy or booking whose inputs changed in this step is noted as stale. `derive::finish_step` checks it again.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use fasti_base::disk::{Pages, Table};
use fasti_base::ids::{EntryHash, OfficeId, ResourceId};
use fasti_events::parsed::Event;
use fasti_events::policy_terms::Policy;
use fasti_events::time_fields::OF_SERIES;
use fasti_policy::{self as policy, days};
use fasti_replication::log::graph::Index;

use super::rows::Stored;

/// In [`Table::Meta`]: present once the policies that Fasti 0.1 stored have their hints.
const DAYS_CHECKED: &[u8] = b"policy days checked";

/// An index of the events, policies and resources that may have open conflicts.
#[derive(Clone)]
pub struct Conflicts {
    pages: Pages,
    /// A copy of [`Table::Conflicts`]. Each pair is an event's UID and a hint in its stored form. A row's key joins
    /// them with a zero byte, and it has no value.
    hints: BTreeSet<(String, String)>,
    /// The contested policies, by UID.
    policies: BTreeMap<String, Contest>,
    stale_policies: BTreeSet<String>,
    /// The policies whose statements were replayed at startup. `Some` only from the end of loading until the first step.
    replayed_policies: Option<BTreeSet<String>>,
    /// The UIDs of the events whose bookings must be checked again.
    stale_bookings: BTreeSet<String>,
    /// The forked histories that admins have reviewed, by the entry of each review.
    reviews: BTreeMap<Index, Vec<EntryHash>>,
}

/// The facts needed to list and count a contested policy, as of the last step.
#[derive(Clone)]
pub struct Contest {
    /// The version of its working copy.
    pub version: String,
    /// Whether approvers made conflicting decisions.
    pub is_disputed: bool,
}

/// A possible conflict within one event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConflictHint {
    /// The field at this path has concurrent values.
    Field(String),
    /// A value at this path was removed or replaced, and that awaits a decision. For example, an external system wrote the field
    /// back without having seen the value.
    Overwritten(String),
    /// The amendment's field at this path undoes a concurrent change to an earlier period.
    Outdated(String),
    /// The value at this path has versions that conflict whole, such as a plain value and an object.
    Nested(String),
    /// The event was canceled and edited concurrently.
    Canceled,
    /// The merge gave the occurrence with this recurrence ID a time that no office wrote. An empty ID stands for the event's
    /// whole schedule.
    Time(String),
    /// The occurrence with this recurrence ID was excluded and edited concurrently.
    Dropped(String),
    /// The series was split and edited concurrently.
    Split,
    /// The participant at this path was removed and edited concurrently.
    Guest(String),
    /// The override with this recurrence ID no longer matches an occurrence of the series.
    Orphan(String),
    /// Another office moved the event away from the time for which `office` booked `resource`.
    Moved {
        /// The one that is booked for the old time.
        resource: ResourceId,
        /// The one that made the booking.
        office: OfficeId,
    },
}

impl Conflicts {
    pub(super) fn new(pages: Pages) -> Self {
        Self {
            pages,
            hints: BTreeSet::new(),
            policies: BTreeMap::new(),
            stale_policies: BTreeSet::new(),
            replayed_policies: None,
            stale_bookings: BTreeSet::new(),
            reviews: BTreeMap::new(),
        }
    }

    pub(super) fn load(&mut self) {
        self.pages.each(Table::Conflicts, &[], |key, _| {
            if let Some((uid, hint)) = String::from_utf8_lossy(key).split_once('\0') {
                self.hints.insert((uid.into(), hint.into()));
            }
            true
        });
        if self.pages.read(Table::Meta, DAYS_CHECKED).is_none() {
            self.add_hints_to_stored_policies();
        }
    }

    /// Adds the whole-schedule `ConflictHint::Time` to policies that Fasti 0.1 stored.
    ///
    /// A policy has its dates in two forms: in its terms, and in the event's schedule. Fasti 0.1 did not compare them, and listed
    /// a separate conflict for each field of the schedule.
    fn add_hints_to_stored_policies(&mut self) {
        let prefix = policy::uid("");
        let mut found = Vec::new();
        let mut has_policies = false;
        self.pages.each(Table::Views, prefix.as_bytes(), |key, row| {
            let uid = String::from_utf8_lossy(key);
            if !uid.starts_with(&prefix) {
                return false;
            }
            has_policies = true;
            if let Ok(row) = postcard::from_bytes::<Stored>(row)
                && self.needs_schedule_hint(&uid, &row.into_working_copy(&uid).event)
            {
                found.push(uid.into_owned());
            }
            true
        });

        for uid in found {
            self.set(&uid, &ConflictHint::Time(String::new()), true);
        }
        if has_policies {
            self.pages.put(Table::Meta, DAYS_CHECKED, Vec::new());
        }
    }

    /// Whether a policy has a conflict in a field of its schedule, or its two forms of dates differ.
    fn needs_schedule_hint(&self, uid: &str, event: &Event) -> bool {
        let has_first_day = Policy::of(event.object()).is_some_and(|terms| terms.start().is_some());
        let has_field_hint = |path: &&str| self.has(uid, &ConflictHint::Field((*path).into()));
        if has_first_day && OF_SERIES.iter().any(has_field_hint) {
            return true;
        }
        !event.is_canceled() && days::disagree(uid, event.object())
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(super) fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }

    /// The hints of all events from this UID on, each with its event's UID, in UID order.
    pub(crate) fn hints_from(&self, uid: String) -> impl Iterator<Item = (&str, ConflictHint)> {
        self.hints
            .range((uid, String::new())..)
            .map(|(uid, hint)| (uid.as_str(), ConflictHint::parse(hint)))
    }

    pub(crate) fn hints_of(&self, uid: &str) -> impl Iterator<Item = ConflictHint> {
        let rest = self.hints.range((uid.to_owned(), String::new())..);
        rest.take_while(move |(of, _)| of == uid).map(|(_, hint)| ConflictHint::parse(hint))
    }

    /// Whether an event is listed with this hint.
    pub fn has(&self, uid: &str, hint: &ConflictHint) -> bool {
        self.hints.contains(&(uid.to_owned(), hint.to_string()))
    }

    /// Adds or removes a hint.
    pub(crate) fn set(&mut self, uid: &str, hint: &ConflictHint, is_set: bool) {
        let id = (uid.to_owned(), hint.to_string());
        if self.hints.contains(&id) == is_set {
            return;
        }

        let (_, stored_form) = &id;
        let key = [uid.as_bytes(), &[0], stored_form.as_bytes()].concat();
        if is_set {
            self.hints.insert(id);
            self.pages.put(Table::Conflicts, &key, Vec::new());
        } else {
            self.hints.remove(&id);
            self.pages.remove(Table::Conflicts, &key);
        }
    }

    /// The contested policies, by UID.
    pub fn policies(&self) -> &BTreeMap<String, Contest> {
        &self.policies
    }

    /// `None` records that the policy is not contested.
    pub(crate) fn set_policy(&mut self, uid: String, contest: Option<Contest>) {
        match contest {
            Some(contest) => self.policies.insert(uid, contest),
            None => self.policies.remove(&uid),
        };
    }

    /// Call after the startup replay. It sets aside the policies that the replay made stale, so that the first step can trust
    /// their stored versions instead of computing each again.
    pub(super) fn note_loaded(&mut self) {
        self.replayed_policies = Some(self.take_stale_policies());
    }

    /// `Some` only at the first call after a start.
    pub(crate) fn take_replayed_policies(&mut self) -> Option<BTreeSet<String>> {
        self.replayed_policies.take()
    }

    pub(crate) fn recheck_policies(&mut self, uids: impl IntoIterator<Item = String>) {
        self.stale_policies.extend(uids);
    }

    pub(crate) fn take_stale_policies(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.stale_policies)
    }

    /// Marks these events' bookings to be checked for conflicts again.
    pub fn recheck_bookings(&mut self, uids: impl IntoIterator<Item = String>) {
        self.stale_bookings.extend(uids);
    }

    pub(crate) fn take_stale_bookings(&mut self) -> BTreeSet<String> {
        std::mem::take(&mut self.stale_bookings)
    }

    /// Whether an admin has reviewed the forked history that starts at this entry.
    pub fn is_reviewed(&self, history: &EntryHash) -> bool {
        self.reviews.values().any(|reviewed| reviewed.contains(history))
    }

    /// `None` removes a review that is no longer accepted.
    pub(super) fn set_review(&mut self, at: Index, histories: Option<Vec<EntryHash>>) {
        self.reviews.remove(&at);
        self.reviews.extend(histories.map(|histories| (at, histories)));
    }
}

impl ConflictHint {
    /// The inverse of `Display`. Text in no other form is a field's path.
    fn parse(text: &str) -> Self {
        if text.is_empty() {
            Self::Canceled
        } else if let Some(id) = text.strip_prefix("/time/") {
            Self::Time(id.to_owned())
        } else if let Some(id) = text.strip_prefix("/dropped/") {
            Self::Dropped(id.to_owned())
        } else if let Some(path) = text.strip_prefix("/overwritten/") {
            Self::Overwritten(path.to_owned())
        } else if let Some(path) = text.strip_prefix("/outdated/") {
            Self::Outdated(path.to_owned())
        } else if let Some(path) = text.strip_prefix("/nested/") {
            Self::Nested(path.to_owned())
        } else if text == "/split" {
            Self::Split
        } else if let Some(path) = text.strip_prefix("/removed/") {
            Self::Guest(path.to_owned())
        } else if let Some(id) = text.strip_prefix("/lost/") {
            Self::Orphan(id.to_owned())
        } else {
            Self::parse_moved(text).unwrap_or_else(|| Self::Field(text.to_owned()))
        }
    }

    fn parse_moved(text: &str) -> Option<Self> {
        let (resource, office) = text.strip_prefix("/moved/")?.split_once('/')?;
        Some(Self::Moved { resource: resource.parse().ok()?, office: office.parse().ok()? })
    }
}

/// The stored form, which is also part of a conflict's ID. No field's path is empty or starts with a slash.
impl fmt::Display for ConflictHint {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Field(path) => out.write_str(path),
            Self::Overwritten(path) => write!(out, "/overwritten/{path}"),
            Self::Outdated(path) => write!(out, "/outdated/{path}"),
            Self::Nested(path) => write!(out, "/nested/{path}"),
            Self::Canceled => Ok(()),
            Self::Time(id) => write!(out, "/time/{id}"),
            Self::Dropped(id) => write!(out, "/dropped/{id}"),
            Self::Split => out.write_str("/split"),
            Self::Guest(path) => write!(out, "/removed/{path}"),
            Self::Orphan(id) => write!(out, "/lost/{id}"),
            Self::Moved { resource, office } => write!(out, "/moved/{resource}/{office}"),
        }
    }
}
