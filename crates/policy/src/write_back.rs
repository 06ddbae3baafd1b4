//! Write-backs: the three-way merge of a system's changes to a delivered record with the concurrent changes in Fasti.
//!
//! Fasti *delivers* a policy to an external system as a record of fields. The system may edit the record and return it whole,
//! naming the delivery as its base. Only the fields that differ from the base are written, so an old record does not undo newer
//! changes. The merge also finds the fields that both the system and Fasti changed.
//!
//! | Name | Meaning |
//! |---|---|
//! | `delivered` | The record as it was delivered |
//! | `held` | The same with the system's earlier write-backs of that delivery |
//! | `working_copy` | The policy's working copy in Fasti |
//! | `from` | The record's `fasti:from`. With it, the changes become an amendment, which applies from that day. |
//! | `path`, `target` | A field's path in the record, and the path that it writes, which may be in that amendment |
//!
//! Suppose that Fasti delivers a limit of 50 and the title "Travel", and a user then renames the policy. The system returns 60 and
//! "Travel". Only the limit is written. If the system later returns 50 for the same delivery, that undoes its own change, unless
//! the record is older than another that the system has edited.
//!
//! [`merge`] lists the steps. `docs/two-way.md` has the rules, with examples.

mod base;
mod copies;
mod fingerprint;
mod ignored;
mod merger;
mod periods;
mod repeats;
mod undos;
mod values;

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::status::Status;
use jiff::civil::Date;
use serde_json::{Value, json};

pub use self::base::{Age, Base, Delivered, Schedule, record_of, value};
pub use self::copies::{Copies, ENVELOPE};
pub use self::fingerprint::Salt;
use self::merger::Merger;
use self::periods::AmendedField;
pub use self::periods::Periods;
pub use self::values::History;
use super::fields::{END, ID, REQUEST, START, TITLE};
use super::outcomes::FieldOutcome;
use super::outcomes::OutcomeKind::NotApplied;
use super::sender_time::{self, Sender};
use super::{BASE, PolicyEvent, PolicyKind, STATUS, amendments, mistakes, paths};

/// The member of a delivered CloudEvent's data that has the whole payload.
pub(super) const PAYLOAD: &str = "fasti:payload";
/// The other members of that data that are not the policy's fields.
const METADATA: [&str; 6] = ["uid", "version", "state", "event", "approval", "fasti:conflict"];

/// The changes in a write-back.
pub struct WriteBack {
    /// A publication of only the fields that the system changed.
    pub publication: PolicyEvent,
    /// The subset of those fields that also changed in Fasti, to another value.
    pub collisions: PolicyEvent,
    /// The paths of the plain values that were cleared in Fasti, and that the system has made objects.
    pub cleared_parents: BTreeSet<String>,
    /// The amendments that supplied the changed fields in the delivery.
    pub periods: Periods,
    /// Whether the system has changed this delivery before.
    pub is_repeat: bool,
    /// The values that were merged by their parts.
    pub merges: Vec<MergedValue>,
}

/// A value in which both the system and Fasti changed parts.
pub struct MergedValue {
    /// The field's path within an amendment.
    pub name: String,
    /// The value to write.
    pub result: Leaf,
    /// The value as the system sent it.
    pub own: Leaf,
    /// The result in which Fasti's passages win, if any clash and the system's change is newer.
    pub rival: Option<Leaf>,
    /// Whether its author is known to have seen all other passages of the result.
    pub is_seen: bool,
}

/// The result of [`merge`].
pub struct Merged {
    /// The changes to write. `None` if there are none.
    pub write: Option<WriteBack>,
    /// The result of each change.
    pub outcomes: Vec<FieldOutcome>,
    /// The paths of the changes that are left out because Fasti has newer ones.
    pub outdated: Vec<String>,
    /// The system's record from now on.
    pub after: Base,
}

/// Merges a returned record into the working copy. The system's record `held` began as `delivered`.
pub fn merge(
    salt: Salt,
    [delivered, held]: [&Base; 2],
    request: &PolicyEvent,
    (working_copy, today): (&Object, Date),
    sender: &mut Sender,
    history: &dyn History,
) -> Result<Merged, CommandError> {
    let payload = payload_of(salt, delivered, request)?;
    let mut record = paths::flatten(payload.clone())?;
    undos::respell(salt, delivered, &mut record, history);
    let possible_repeats = repeats::remove(salt, delivered, &mut record, working_copy, today);

    // Find the system's changes.
    let mut after = held.clone();
    let is_repeat = held != delivered;
    let mut plan = PlannedWrite::new(salt, [delivered, held], request.kind, &record, working_copy);
    // A stale record may lack the earlier write-backs, so its edits start from the delivery.
    let held = if delivered.age == Age::Stale { delivered } else { held };
    if !plan.is_empty() && held.knows(salt, ID.name, None) {
        let problem = "this delivery had no terms to compare with, because the policy does not apply to this office; publish the change without a base";
        return Err(invalid(BASE, problem));
    }
    // A record without an end may omit its last day.
    let is_open_ended = held.knows(salt, END.name, None);
    plan.take_both_days_if_crossed(&record, working_copy, is_open_ended);
    let malformed = plan.drop_mistakes(&record)?;
    // As in a publication without a base, a malformed value is an error even if a newer one would hold it back.
    request.with_fields(plan.kind, &plan.changes)?;
    let returned =
        ignored::Returned { salt, delivered, held, record: &record, changes: &plan.changes };
    plan.outcomes = returned.outcomes(request.kind, &payload, working_copy);
    plan.outcomes.extend(possible_repeats);
    plan.outcomes.extend(malformed);

    // Drop those that must not be written.
    let mut periods = Periods::of(salt, held, &plan.changes);
    let merger = Merger {
        salt,
        delivered,
        held,
        record: &record,
        from: paths::from_day(&record),
        base_id: request.base().unwrap_or_default(),
        working_copy,
        periods: &periods,
        stored: record_in(&periods, working_copy),
        history,
    };
    // After a newer delivery, a return to a delivered value may be an old copy of the record. Times rule that out.
    let is_ordered = delivered.age == Age::Replaced && merger.has_timed_predecessor(sender);
    if is_ordered {
        plan.undone.clear();
    }
    merger.report_stale_undos(&mut plan);
    merger.drop_superseded(&mut plan, sender);
    plan.drop_unclearable();
    merger.advance(&mut after, &plan);

    // Compare the rest with the changes in Fasti.
    merger.find_collisions(&mut plan, sender, today);

    if delivered.age == Age::Replaced && is_repeat && !is_ordered {
        merger.find_partial_undos(&mut plan);
    }
    merger.merge_collisions(&mut plan, sender);
    plan.settle_collisions();
    merger.find_replaced_parents(&mut plan);
    merger.merge_into_new_amendment(&mut plan);
    merger.drop_outdated(&mut plan, sender);
    plan.drop_lone_unedited_day();
    merger.follow_delay(&mut plan, sender, &mut after);
    merger.report(&mut plan, sender);

    if plan.is_empty() {
        return Ok(Merged { write: None, outcomes: plan.outcomes, outdated: plan.outdated, after });
    }
    let collisions = plan.collisions.into_iter().map(|(path, leaf)| (merger.target(&path), leaf));
    let collisions: Flat = collisions.collect();
    periods.passed = plan.passed;
    let write = WriteBack {
        publication: request.with_fields(plan.kind, &plan.changes)?,
        collisions: request.with_fields(PolicyKind::Update, &collisions)?,
        cleared_parents: plan.cleared_parents,
        periods,
        is_repeat,
        merges: plan.merges,
    };
    Ok(Merged { write: Some(write), outcomes: plan.outcomes, outdated: plan.outdated, after })
}

/// The write that [`merge`] builds, step by step. All paths are those of the returned record.
struct PlannedWrite {
    /// The type of the publication.
    kind: PolicyKind,
    /// The fields to write.
    changes: Flat,
    /// The changes that replace another change in Fasti.
    collisions: Flat,
    /// See [`WriteBack::cleared_parents`].
    cleared_parents: BTreeSet<String>,
    /// The collisions with a value that the author has seen, which are no conflict.
    seen: Vec<String>,
    /// The changes that return to the delivered value, and so undo the system's own earlier write-back.
    undone: BTreeSet<String>,
    /// The changes that lost against a newer change in Fasti.
    outdated: Vec<String>,
    /// The merged values in which passages of the system lost against a newer change in Fasti.
    partly_outdated: Vec<String>,
    /// The fields of a new amendment that replace an unseen change to the earlier terms.
    replacing_earlier: Vec<String>,
    /// The first or last day that is among the changes only because the other, edited one crosses Fasti's.
    unedited_day: Option<&'static str>,
    /// The changed fields that a later amendment supplies on the system's new first day.
    passed: Vec<AmendedField>,
    merges: Vec<MergedValue>,
    outcomes: Vec<FieldOutcome>,
}

impl PlannedWrite {
    /// Starts with the fields that the system changed. `sent` is the type in the request.
    fn new(
        salt: Salt,
        [delivered, held]: [&Base; 2],
        sent: PolicyKind,
        record: &Flat,
        working_copy: &Object,
    ) -> Self {
        let mut changes = changes_in(salt, [delivered, held], record);
        let mut kind = kind_of(held, sent, &changes, working_copy);
        let undone = undos::among(salt, delivered, &changes);

        // In a stale record, a delivered value is no undo. It was only never edited.
        if delivered.age == Age::Stale {
            changes.retain(|path, _| !undone.contains(path));
            if kind != PolicyKind::Update {
                kind = kind_of(delivered, sent, &changes, working_copy);
            }
        }
        Self {
            kind,
            changes,
            collisions: Flat::new(),
            cleared_parents: BTreeSet::new(),
            seen: Vec::new(),
            undone,
            outdated: Vec::new(),
            partly_outdated: Vec::new(),
            replacing_earlier: Vec::new(),
            unedited_day: None,
            passed: Vec::new(),
            merges: Vec::new(),
            outcomes: Vec::new(),
        }
    }

    /// Whether it sets neither a field nor the status.
    fn is_empty(&self) -> bool {
        sender_time::is_empty(self.kind, &self.changes)
    }

    /// If a changed day crosses one that changed in Fasti, the system's first and last day both win.
    fn take_both_days_if_crossed(
        &mut self,
        record: &Flat,
        working_copy: &Object,
        is_open_ended: bool,
    ) {
        if !paths::crosses_days(&self.changes, working_copy) {
            return;
        }

        let no_end = is_open_ended.then(|| Leaf::Text(String::new()));
        let last_day = record.get(END.name).or(no_end.as_ref());
        for (name, day) in [(START.name, record.get(START.name)), (END.name, last_day)] {
            let Some(day) = day else { continue };
            let was_edited = self.changes.insert(name.to_owned(), day.clone()).is_some();
            if !was_edited {
                self.unedited_day = Some(name);
            }
        }
    }

    /// Drops the unedited day if the edited one is not written.
    ///
    /// Denver moves the first day to September. Boston's system, which still has January, ends the policy in June, but Fasti has a
    /// newer last day. The first day then stays in September.
    fn drop_lone_unedited_day(&mut self) {
        let Some(unedited) = self.unedited_day else { return };
        let has_both_days =
            [START.name, END.name].iter().all(|day| self.changes.contains_key(*day));
        if !has_both_days {
            self.changes.remove(unedited);
            self.collisions.remove(unedited);
        }
    }

    /// Drops the changes that a publication would be refused for, and returns their outcomes. The system's other edits apply.
    ///
    /// A misspelled `fasti:review` or `fasti:from` is an error, because those edits would take effect too early.
    fn drop_mistakes(&mut self, record: &Flat) -> Result<Vec<FieldOutcome>, CommandError> {
        let basic_names = mistakes::BASIC_TERMS.iter().map(|term| term.name);
        let stated: Vec<&str> = basic_names.filter(|name| record.contains_key(*name)).collect();

        let mut outcomes = Vec::new();
        for (path, leaf) in &self.changes {
            let (_, field) = paths::split(path);
            let Some(problem) = mistakes::find(field, leaf, &stated) else { continue };
            if mistakes::is_meant_as_directive(&paths::name(field)) {
                return Err(invalid(path, problem));
            }
            outcomes.push(NotApplied.of(path, Some(&problem)));
        }

        for outcome in &outcomes {
            self.changes.remove(&outcome.field);
            self.undone.remove(&outcome.field);
        }
        Ok(outcomes)
    }

    /// A policy always has a first day and a title.
    fn drop_unclearable(&mut self) {
        for path in [START.name, TITLE.name] {
            if self.changes.get(path) == Some(&amendments::null()) {
                self.changes.remove(path);
                self.outcomes.push(NotApplied.of(path, Some("cannot be cleared")));
            }
        }
    }

    /// Leaves as collisions only the changes that a user should review: unseen overwrites, and undos.
    fn settle_collisions(&mut self) {
        self.collisions.retain(|path, _| !self.seen.contains(path));
        for path in &self.undone {
            if let Some(leaf) = self.changes.get(path) {
                self.collisions.insert(path.clone(), leaf.clone());
            }
        }
    }
}

/// A version of the policy as a record, with each changed field from the period that supplied it in the delivery.
fn record_in(periods: &Periods, version: &Object) -> Value {
    let terms = amendments::on(&periods.select(version), Date::MAX);
    Value::Object(event::unflatten(&record_of(&terms, version)))
}

/// The fields that the system changed. A dated record also takes over its earlier changes from the amendments that it removes.
///
/// A system has raised a limit from March. It returns the same limit from April, and removes March's amendment. The limit is then
/// a change, although the system's record already has it.
fn changes_in(salt: Salt, [delivered, held]: [&Base; 2], record: &Flat) -> Flat {
    let mut changes = held.changes(salt, record);
    if paths::from_day(record).is_none() {
        return changes;
    }

    let removed = changes.keys().filter_map(|path| match paths::split(path) {
        (Some(day), "") => held.schedule.get(day),
        _ => None,
    });
    let removed = Vec::from_iter(removed);
    let was_in_removed = |path: &str| removed.iter().any(|fields| !fields.has(salt, path, None));

    let mut moved = delivered.changes(salt, record);
    moved.retain(|path, _| was_in_removed(path));
    changes.extend(moved);
    changes
}

/// The policy's fields in a request.
fn payload_of(salt: Salt, delivered: &Base, request: &PolicyEvent) -> Result<Object, CommandError> {
    let mut record = request.data.clone();
    record.retain(|name, _| ![BASE, ENVELOPE].contains(&name.as_str()));
    if let Some(Value::Object(payload)) = record.shift_remove(PAYLOAD) {
        record.retain(|name, _| !METADATA.contains(&name.as_str()));
        add_inner_payload(salt, delivered, &mut record, payload)?;
    }
    record.retain(|name, _| ![ID.name, REQUEST.name, BASE, STATUS].contains(&name.as_str()));

    // The later steps know a cleared last day by one spelling.
    if let Some(end) = record.get_mut(END.name).filter(|end| end.is_null()) {
        *end = json!("");
    }
    Ok(record)
}

/// A CloudEvent's data has most fields twice: at its top level, `record`, and in `fasti:payload`. The system may have edited
/// either, so this gives `record` the payload's value wherever its own is unchanged.
fn add_inner_payload(
    salt: Salt,
    delivered: &Base,
    record: &mut Object,
    payload: Object,
) -> Result<(), CommandError> {
    let changes_of = |side: &Object| {
        paths::flatten(side.clone()).map(|side| paths::nest(&delivered.changes(salt, &side)))
    };
    let outer_changes = changes_of(record)?;
    let inner_changes = changes_of(&payload)?;

    for (name, value) in payload {
        match (outer_changes.get(&name), inner_changes.get(&name)) {
            (None, _) => {
                record.insert(name, value);
            }
            (Some(outer), Some(inner)) if outer != inner => {
                let problem = format!("has another value in {PAYLOAD}; change only one");
                return Err(invalid(&name, problem));
            }
            (Some(_), _) => {}
        }
    }
    Ok(())
}

/// The type to write. A type that the system only repeats must neither cancel nor reinstate.
fn kind_of(held: &Base, sent: PolicyKind, changes: &Flat, working_copy: &Object) -> PolicyKind {
    let is_meant = match sent {
        _ if sent.as_str() == held.kind => false,
        PolicyKind::Cancel => !held.is_ended,
        // A start reinstates a canceled policy only if the system knew of the cancellation.
        PolicyKind::Start if Status::has_cancellation(working_copy) => held.is_ended,
        PolicyKind::Start => held.is_ended || changes.contains_key(START.name),
        PolicyKind::End => changes.contains_key(END.name),
        PolicyKind::Update => true,
    };
    if is_meant { sent } else { PolicyKind::Update }
}
