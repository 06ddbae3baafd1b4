//! Amendments that conflict with the terms before them.
//!
//! An amendment stores whole values, so it can undo a change that its author had not seen. For example, Boston corrects a sentence
//! of the original text while Denver amends another sentence from July 1. From July, Denver's text has the uncorrected sentence
//! again. That amendment is outdated, and a user decides on [`BOTH`], [`AS_WRITTEN`] or [`EARLIER`]. [`Kind`] lists the other
//! causes.
//!
//! Of several outdated amendments of one field, only the earliest is listed. The later ones *wait*, because they must merge with
//! its resolution.
//!
//! This file describes such a conflict and its resolutions. `search` finds them in the history.

mod search;

use fasti_base::error::Object;
use fasti_base::level::Level;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::{self, FieldEdits};
use fasti_events::merge::Shape;
use fasti_policy::fields::{DOCUMENTS, MOVES, SUSPENDED};
use fasti_policy::{amendments, carry, display, parts, paths, text};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::ANNOTATIONS;
use jiff::civil::Date;
use serde_json::Value;

use self::search::search;
use super::is_covered;
use crate::CalendarState;
use crate::calendars::conflicts::ConflictHint;
use crate::calendars::documents::undecided;
use crate::rules::adoption::Scope;
use crate::rules::record::PolicyRecord;

/// The decision that carries the earlier change into the amendment.
pub const BOTH: &str = "both";
/// The decision that leaves the amendment as it is.
pub const AS_WRITTEN: &str = "as-written";
/// The decision that takes the preceding period's passages where the amendment clashes with them.
pub const EARLIER: &str = "earlier";

/// The fields that are checked at every feature level. From level 4, so is any other whose value has parts, such as a list.
const ALWAYS_CHECKED: [&str; 3] = [text::FIELD, DOCUMENTS.name, SUSPENDED.name];

/// A field of an amendment that lacks a change to the preceding period's value.
pub struct Outdated {
    /// The amendment's first day.
    pub day: Date,
    /// The field's name within the amendment.
    name: String,
    kind: Kind,
    /// The field's stored path, which includes the day.
    path: String,
    /// The amendment's value.
    pub value: Value,
    /// The edit that the value is attributed to. See [`origin`].
    pub writer: Index,
    /// The preceding value that the writer knew. Null unless the kind is `Concurrent`.
    base: Value,
    /// The value that competes with the amendment's. [`Kind`] describes it for each case.
    pub preceding: Value,
    /// The last concurrent edit of an earlier period, or the edit that moved the meeting. If the conflict
    /// [is stored](Self::is_stored), there is no such edit, and this equals `writer`.
    pub rival: Index,
    /// The edits behind `preceding` that the writer did not know.
    unseen: Vec<Index>,
}

/// The cause of a conflict.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// The amendment undoes a concurrent change. `preceding` is the preceding period's current value.
    ///
    /// It has the level and the shape by which the values merge, or `None` if they merge by the rules from before level 4.
    Concurrent(Option<(Level, Shape)>),
    /// It changes a passage of a change that was rejected or removed. `preceding` is the amendment's value with the preceding
    /// period's passages.
    Withdrawn,
    /// It had one of those conflicts when the policy's history was erased. `preceding` is that conflict's other value.
    Erased,
    /// Its meeting rule has no meeting on a day whose meeting was moved concurrently. `preceding` has that day and its new start.
    LostMove,
}

/// The two merges of an amendment with the earlier change. They differ only in the passages that clash.
struct Merges {
    amendment_wins: Value,
    earlier_wins: Value,
}

impl Outdated {
    /// The stored path of the amendment's value.
    pub fn path(&self) -> String {
        self.path.clone()
    }

    /// The cause of the conflict.
    pub fn kind(&self) -> Kind {
        self.kind
    }

    /// Whether the conflict's other value is stored in the amendment's log entry, instead of following from an earlier
    /// period.
    pub fn is_stored(&self) -> bool {
        matches!(self.kind, Kind::Withdrawn | Kind::Erased)
    }

    /// Whether the value is the list of suspended offices.
    pub fn is_stay(&self) -> bool {
        self.name == SUSPENDED.name
    }

    /// Describes the conflict for users.
    pub fn problem(&self) -> String {
        let name = paths::name(&self.name);
        let label = display::label(&name);
        let effect = match (self.kind, self.name.as_str()) {
            (Kind::LostMove, _) => {
                "has no meeting on a day whose meeting was moved concurrently".into()
            }
            (Kind::Withdrawn, _) => {
                format!("clashes with a rejected or removed change to {label:?}")
            }
            (Kind::Erased, _) => {
                format!("had a conflict in {label:?} when the policy's history was erased")
            }
            (_, text::FIELD) => "undoes a concurrent change to the earlier text".into(),
            _ if self.lifts_stay() => "lifts a stay that was entered concurrently".into(),
            (_, name) if name == DOCUMENTS.name => {
                "undoes a concurrent change to the earlier documents".into()
            }
            _ => format!("undoes a concurrent change to {label:?} in an earlier period"),
        };
        format!("the amendment from {} {effect}", self.day)
    }

    /// The value with both changes, if that differs from the amendment's. Where they clash, it has the amendment's passages.
    pub fn merged(&self) -> Option<Value> {
        let merged = self.merges()?.amendment_wins;
        (merged != self.value).then_some(merged)
    }

    /// The amendment's value after one of the offered decisions.
    pub fn result(&self, decision: &str) -> Value {
        match decision {
            BOTH => self.merged().unwrap_or_else(|| self.value.clone()),
            EARLIER => self.with_earlier_passages(),
            _ => self.value.clone(),
        }
    }

    /// Whether `kept` is the amendment's value, as written or with the earlier change merged into it.
    pub(super) fn is_won_by_amendment(&self, kept: &Value) -> bool {
        [AS_WRITTEN, BOTH].iter().any(|decision| self.result(decision) == *kept)
    }

    /// The value in which the earlier period wins every clash.
    pub(super) fn with_earlier_passages(&self) -> Value {
        self.merges().map_or_else(|| self.preceding.clone(), |merges| merges.earlier_wins)
    }

    /// The warning for edits that end the conflict without including the concurrent change.
    pub fn warning(mut self, edits: &FieldEdits) -> Option<Warning> {
        let edit = edits.get(&self.path)?;
        self.value = edit.as_ref()?.to_json();

        // An edit that leaves a conflict between periods open names one origin: the amendment's writer.
        let stays_open = fasti_events::undecided::origins::<1>(&self.path, edits.keys()).is_some();
        if stays_open || !self.lacks_change() {
            return None;
        }
        Some(Warning::new(
            WarningKind::Conflict,
            format!("this edit closes a conflict, so check the result: {}", self.problem()),
        ))
    }

    /// Whether a user can let the earlier period's passages win.
    pub fn offers_earlier(&self) -> bool {
        match self.kind {
            Kind::Concurrent(_) => self.clashes() && self.with_earlier_passages() != self.value,
            Kind::Withdrawn | Kind::Erased => true,
            Kind::LostMove => false,
        }
    }

    /// Whether some passages clash.
    pub fn clashes(&self) -> bool {
        self.merges().is_none_or(|merges| merges.amendment_wins != merges.earlier_wins)
    }

    /// Whether a plain edit that resolves it would publish a proposal's content.
    pub fn awaits_approval(&self, scope: Scope<'_>, uid: &str) -> bool {
        let record = PolicyRecord::at(scope, uid, scope.state.calendars.today());
        let mut edits = self.unseen.iter().chain([&self.writer]);
        record.lifecycle.was_only_published() && edits.any(|at| record.lifecycle.holds_back(*at))
    }

    fn lifts_stay(&self) -> bool {
        let Self { name, base, preceding, value, .. } = self;
        self.is_stay() && carry::apply(name, base, preceding, value).as_ref() != Some(value)
    }

    /// Whether the amendment's value lacks any part of the earlier change.
    fn lacks_change(&self) -> bool {
        let Some(merges) = self.merges() else { return true };
        merges.amendment_wins != self.value || merges.earlier_wins != self.value
    }

    /// `None` if the values do not merge.
    fn merges(&self) -> Option<Merges> {
        let Self { name, base, preceding, value, .. } = self;
        let Kind::Concurrent(merge_rules) = self.kind else { return None };

        // A stay is a set of offices, except that one for all offices is `true`, which has no parts.
        let has_stay_for_all =
            self.is_stay() && [base, preceding, value].iter().any(|stay| **stay == true);
        match merge_rules {
            Some((level, shape)) if !has_stay_for_all => {
                let [amendment_wins, earlier_wins] =
                    carry::variants(level, shape, base, preceding, value)?;
                Some(Merges { amendment_wins, earlier_wins })
            }
            // This merge fails if anything clashes, so it has only one result.
            _ => {
                let merged = carry::apply(name, base, preceding, value)?;
                Some(Merges { amendment_wins: merged.clone(), earlier_wins: merged })
            }
        }
    }
}

/// The earliest outdated amendment of each field. Searches the history.
pub fn find(scope: Scope<'_>, uid: &str) -> Vec<Outdated> {
    search(scope, uid, 1)
}

/// Like [`find`], with the amendments that wait for an earlier one.
pub fn all(scope: Scope<'_>, uid: &str) -> Vec<Outdated> {
    search(scope, uid, usize::MAX)
}

/// Whether the conflict at a path is of this kind.
pub fn is_listed(calendars: &CalendarState, uid: &str, path: &str) -> bool {
    let hint = ConflictHint::Outdated(path.to_owned());
    calendars.conflicts().has(uid, &hint) && !is_covered(calendars, uid, &hint)
}

/// The conflict at a path, if it is of this kind.
pub fn listed(scope: Scope<'_>, uid: &str, path: &str) -> Option<Outdated> {
    if !is_listed(scope.state.calendars, uid, path) {
        return None;
    }
    find(scope, uid).into_iter().find(|found| found.path == path)
}

/// Like [`find`] for the working copy, but reads no history without a hint.
pub fn open(scope: Scope<'_>, uid: &str) -> Vec<Outdated> {
    if is_marked(scope, uid) { find(scope, uid) } else { Vec::new() }
}

/// Like [`open`], with the amendments that wait for an earlier one.
pub fn with_waiting(scope: Scope<'_>, uid: &str) -> Vec<Outdated> {
    if is_marked(scope, uid) { all(scope, uid) } else { Vec::new() }
}

/// Like [`open`], for readers without hints. It reads no history unless an amendment has a value with parts.
pub fn in_content(scope: Scope<'_>, uid: &str, working_copy: &Object) -> Vec<Outdated> {
    let amends_checked_field = amendments::all(working_copy)
        .into_values()
        .any(|fields| ALWAYS_CHECKED.iter().any(|name| fields.contains_key(*name)));
    let amends_value_with_parts = || {
        has_level_4(scope)
            && !amendments::all(working_copy).is_empty()
            && !carry::with_parts(&event::flatten(working_copy).unwrap_or_default()).is_empty()
    };
    // A move is stray if its day has no meeting.
    let has_stray_move =
        || MOVES.value(working_copy).is_some() && !parts::stray_moves(working_copy).is_empty();

    let is_possible = amends_checked_field || amends_value_with_parts() || has_stray_move();
    if is_possible { find(scope, uid) } else { Vec::new() }
}

/// The edit that last decided how an amendment's field relates to earlier periods.
///
/// That is its `writer`, unless that edit changed only other passages and so left a conflict open. It then names the edit that
/// began the conflict.
pub fn origin(scope: Scope<'_>, uid: &str, path: &str, writer: Index) -> Index {
    let edits = scope.state.calendars.documents().edits(scope.state.log.graph(), uid);
    undecided::origins(&edits, writer, path).map_or(writer, |[origin]| origin)
}

/// The paths of all amendments' values that conflict with an earlier period, including those that wait.
pub fn paths(scope: Scope<'_>, uid: &str) -> Vec<String> {
    let all = all(scope, uid).into_iter();
    all.filter(|found| found.kind != Kind::LostMove).map(|found| found.path).collect()
}

fn is_marked(scope: Scope<'_>, uid: &str) -> bool {
    scope
        .state
        .calendars
        .conflicts()
        .hints_of(uid)
        .any(|hint| matches!(hint, ConflictHint::Outdated(_)))
}

fn has_level_4(scope: Scope<'_>) -> bool {
    scope.state.log.levels().active() >= ANNOTATIONS.level
}
