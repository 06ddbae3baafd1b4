//! Names the values that a draft's user has changed, and that the policy lacks although the submit does not write them.
//!
//! A submit writes only the draft's new changes. Ann submits a limit of 200, and Ben then sets it to 150. If she goes on to edit
//! the title, his limit stays, but her screen still has 200. So the response names the limit.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_calendar::three_way::respelled;
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::merge::Shape;
use fasti_events::status::Status;
use fasti_model::{DraftEdit, DraftVersion, EditTerms};
use fasti_policy::fields::{AMENDMENTS, ID, SUSPENDED, TITLE};
use fasti_policy::outcomes::OutcomeKind::{Applied, NotApplied};
use fasti_policy::selection::covers;
use fasti_policy::term_edits::terms_on;
use fasti_policy::write_back::record_of;
use fasti_policy::{self as policy, FieldOutcome, STATUS, carry, paths, text};
use fasti_state::rules::adoption::Scope;
use serde_json::{Value, json};

use super::entries::Entries;
use super::with_line_feeds;
use crate::handlers::adoption::repeats::sent_value;
use crate::transaction::Transaction;

const WITHDRAWN: &str = "this value was rejected, retracted or discarded after an earlier submit; to propose it again, change the draft and submit it";
const REPLACED: &str = "the policy has another value, and this submit does not change it; to set it, repeat the edit in a new clone";
const PARTLY_REPLACED: &str =
    "this edit was written, but other parts of the value differ from the draft's earlier edits";

/// The draft's values that this submit may not write. All paths are those of a payload.
pub(super) struct Differences {
    /// The values that the user started from.
    cloned: DraftVersion,
    wanted: Flat,
    /// The paths to compare.
    paths: BTreeSet<String>,
    withdrawn: BTreeSet<String>,
    /// Whether the policy's values count for nothing, because its first proposal has ended.
    is_ended: bool,
}

impl Differences {
    /// Call it before the write. `None` for a draft's first submit of an existing policy, in which every change gets an outcome.
    pub(super) fn expect(
        tx: &Transaction<'_>,
        request: &EditTerms,
        draft: &DraftEdit,
        entries: &Entries,
        is_ended: bool,
    ) -> Option<Self> {
        if entries.count() == 0 && !request.is_new {
            return None;
        }

        let cloned = draft.cloned.clone().unwrap_or_default();
        let wanted = flatten(&DraftVersion {
            terms: request.terms.clone(),
            amendments: draft.amendments.clone(),
            is_canceled: draft.is_canceled,
        });
        let withdrawn = entries.withdrawn(Scope::now(tx.state()));
        let withdrawn = BTreeSet::from_iter(withdrawn.into_iter().map(|field| field.path));

        let mut paths = BTreeSet::from_iter(event::replace(&flatten(&cloned), &wanted).into_keys());
        paths.extend(withdrawn.iter().cloned());
        // The user sees a new policy without the fields that it may already have. Its title defaults to its ID.
        if request.is_new {
            let existing = working_values(tx, &policy::uid(&request.policy)).into_keys();
            paths.extend(existing.filter(|path| path != TITLE.name));
        }

        // An undated stay is stored as an amendment.
        let incomparable = [ID.name, SUSPENDED.name];
        paths.retain(|path| !paths::is_directive(path) && !incomparable.contains(&path.as_str()));
        Some(Self { cloned, wanted, paths, withdrawn, is_ended })
    }

    /// Adds the values that the policy lacks after the write to its `outcomes`.
    pub(super) fn report(
        &self,
        tx: &Transaction<'_>,
        uid: &str,
        draft: &DraftEdit,
        outcomes: &mut Vec<FieldOutcome>,
    ) {
        let entries = Entries::find(Scope::now(tx.state()), uid, &draft.search);
        let working = working_values(tx, uid);
        let mut added = Vec::new();

        for path in &self.paths {
            let current = comparable(tx, path, working.get(path));
            if !self.is_ended && self.is_in(tx, &entries, path, &current) {
                continue;
            }

            let overlaps = |field: &str| covers(field, path) || covers(path, field);
            match outcomes.iter_mut().find(|outcome| overlaps(&outcome.field)) {
                // The user edits one passage, and a colleague has replaced another that the draft wrote earlier.
                Some(outcome)
                    if outcome.outcome == Applied && parts_shape(path, &current).is_some() =>
                {
                    outcome.reason.get_or_insert_with(|| PARTLY_REPLACED.into());
                }
                Some(_) => {}
                None if self.is_ended || self.withdrawn.contains(path) => {
                    added.push(NotApplied.of(path, Some(WITHDRAWN)));
                }
                None => added.push(NotApplied.of(path, Some(REPLACED))),
            }
        }
        outcomes.extend(added);
    }

    /// Whether a field's current value has the user's change. A text or list may have colleagues' changes too.
    fn is_in(&self, tx: &Transaction<'_>, entries: &Entries, path: &str, current: &Value) -> bool {
        let wanted = comparable(tx, path, self.wanted.get(path));
        if wanted == *current {
            return true;
        }

        let Some(shape) = parts_shape(path, current) else { return false };

        // The merge of two versions of the draft keeps a passage that the later one has taken back.
        let scope = Scope::now(tx.state());
        if entries.have_diverged(scope, path) {
            return false;
        }
        // The draft's own entries can have merges, which merging the whole draft again need not reproduce.
        if entries.are_only_writers(scope, path) {
            return true;
        }

        let cloned = comparable(tx, path, self.cloned_value(path).as_ref());
        let level = tx.log().levels().active();
        carry::variants(level, shape, &cloned, current, &wanted)
            .is_some_and(|[draft_wins, _]| draft_wins == *current)
    }

    /// A field that is new to an amendment started from the terms of that day.
    fn cloned_value(&self, path: &str) -> Option<Leaf> {
        let DraftVersion { terms, amendments, .. } = &self.cloned;
        let (day, name) = paths::split(path);
        let terms = day.map_or_else(|| terms.clone(), |day| terms_on(day, terms, amendments));
        paths::flatten(terms).ok()?.remove(name)
    }
}

/// How a value merges, if it has parts.
fn parts_shape(path: &str, value: &Value) -> Option<Shape> {
    let (_, name) = paths::split(path);
    carry::shape(name).filter(|shape| name == text::FIELD || shape.has_parts(value))
}

fn flatten(version: &DraftVersion) -> Flat {
    let mut payload: Object = version.terms.clone();
    payload.insert(AMENDMENTS.name.into(), version.amendments.clone().into());
    with_status(paths::flatten(payload).unwrap_or_default(), version.is_canceled)
}

fn working_values(tx: &Transaction<'_>, uid: &str) -> Flat {
    let Some(event) = tx.working_copy(uid) else { return Flat::new() };
    let event = event.object();
    with_status(record_of(event, event), Status::has_cancellation(event))
}

/// Adds the status, and drops empty objects, which only stand for their missing members.
fn with_status(mut values: Flat, is_canceled: bool) -> Flat {
    values.retain(|_, leaf| !matches!(leaf, Leaf::Json(_)) || leaf.to_json() != json!({}));
    if is_canceled {
        values.insert(STATUS.to_owned(), Leaf::Bool(true));
    }
    values
}

/// A value as it is stored, with a draft's line ends. Null stands for none, as does an empty text.
fn comparable(tx: &Transaction<'_>, path: &str, leaf: Option<&Leaf>) -> Value {
    let stored = leaf.and_then(|leaf| sent_value(tx, path, leaf)).filter(|value| value != "");
    stored.map_or(Value::Null, |value| respelled(&value, with_line_feeds))
}
