//! The steps that compare a write-back's changes with the policy in Fasti. [`super::merge`] runs them in order on one [`PlannedWrite`].
//!
//! A change in a write-back is:
//!
//! | Term | If |
//! |---|---|
//! | A collision | Fasti has changed the same field since the delivery. In a text or list, only the same passage or item clashes. |
//! | An *undo* | It returns to the delivered value, after an earlier write-back changed that. |
//! | Superseded | The same source has already set the field with a later time. |
//! | Outdated | Any other change to the field is newer than the sender's time. |
//!
//! A field has a `path` in the record, and writes a `target`. With `fasti:from` set to March 1, the path `limit` has the target
//! `fasti:amendments/2027-03-01/limit`. A directive, such as `fasti:from`, is no change itself.

use fasti_base::error::Object;
use fasti_calendar::three_way::{self, Outcome};
use fasti_events::event::{Flat, Leaf};
use fasti_events::status::Status;
use jiff::civil::Date;
use serde_json::Value;

use super::base::{Base, value};
use super::fingerprint::Salt;
use super::periods::{AmendedField, Periods};
use super::values::{self, AmendedValue, History, Variants};
use super::{MergedValue, PlannedWrite, record_in, undos};
use crate::fields::{END, START, SUSPENDED};
use crate::outcomes::OutcomeKind::{Applied, Conflict, NotApplied};
use crate::sender_time::{self, Sender};
use crate::{NO_END, PolicyKind, STATUS, amendments, delay, parse_day, paths};

const SUCCESSOR: &str = "this day was set by a successor, which still applies. The new value changes the policy's own last day, for all offices";
const PARTLY_OUTDATED: &str = "the passages that clash with a newer change in Fasti were not applied; the other edits of this value were merged";
const UNDOES_EARLIER: &str = "from its day on, this amendment replaces a change to the earlier terms that this record lacked";
const STALE: &str = "this record is older than one that the system has already edited, so its unedited value was not written";
const UNDOES_OWN: &str =
    "this undid the system's own earlier change, in a record older than its last delivery";
const UNSEEN: &str =
    "removed the amendment with changes that this record lacked; the policy's history has them";

/// The inputs that the steps of [`super::merge`] share.
pub(super) struct Merger<'a> {
    pub(super) salt: Salt,
    /// The record as it was delivered.
    pub(super) delivered: &'a Base,
    /// The record that the system edited: usually `delivered` with its earlier write-backs.
    pub(super) held: &'a Base,
    /// The returned record.
    pub(super) record: &'a Flat,
    /// The record's `fasti:from`.
    pub(super) from: Option<Date>,
    /// The request's name for the delivery.
    pub(super) base_id: &'a str,
    /// The policy's latest version, including changes that await approval.
    pub(super) working_copy: &'a Object,
    pub(super) periods: &'a Periods,
    /// The working copy as a record.
    pub(super) stored: Value,
    pub(super) history: &'a dyn History,
}

impl Merger<'_> {
    /// Whether this write-back and another one of the same delivery both have a time, so that their order is known.
    pub(super) fn has_timed_predecessor(&self, sender: &Sender) -> bool {
        self.record.keys().any(|path| sender.has_recorded(&self.in_delivery(path)))
    }

    /// Forgets the undos that would change nothing in Fasti, and reports those that a stale record does not write.
    pub(super) fn report_stale_undos(&self, plan: &mut PlannedWrite) {
        plan.undone.retain(|path| {
            let target = self.target(path);
            let sent = value(&target, &self.record[path]);
            three_way::merge(self.current(&target), sent.as_ref(), |_| false) != Outcome::Same
        });
        let dropped = plan.undone.iter().filter(|path| !plan.changes.contains_key(*path));
        plan.outcomes.extend(dropped.map(|path| NotApplied.of(path, Some(STALE))));
    }

    /// Drops the changes to fields that the same source has set with a later time.
    pub(super) fn drop_superseded(&self, plan: &mut PlannedWrite, sender: &mut Sender) {
        let late = sender_time::drop_superseded(
            &mut plan.kind,
            &mut plan.changes,
            self.working_copy,
            sender,
            &|path| self.aliases(path),
        );
        plan.outcomes.extend(late);
        // A later record of the same delivery also supersedes the fields that it leaves as they were.
        sender.record(&Vec::from_iter(self.record.keys().map(|path| self.in_delivery(path))));
    }

    /// Adds the changes to the record that the system holds.
    pub(super) fn advance(&self, held: &mut Base, plan: &PlannedWrite) {
        match plan.kind {
            PolicyKind::Cancel => held.is_ended = true,
            PolicyKind::Start => held.is_ended = false,
            PolicyKind::Update | PolicyKind::End => {}
        }
        if let Some(from) = self.from
            && !plan.is_empty()
        {
            held.amended.insert(from.to_string());
        }
        for (path, leaf) in plan.changes.iter().filter(|(path, _)| !paths::is_directive(path)) {
            held.set(self.salt, path, &self.target(path), leaf);
        }
    }

    /// Notes the changes to fields whose value in Fasti is neither the base nor the new one.
    pub(super) fn find_collisions(&self, plan: &mut PlannedWrite, sender: &Sender, today: Date) {
        let new_first_day = match plan.changes.get(START.name) {
            Some(day) if !self.is_outdated(sender, START.name) => day.as_str().and_then(parse_day),
            _ => None,
        };
        let correctable = amendments::last_correctable(new_first_day, today);

        for (path, leaf) in plan.changes.iter().filter(|(path, _)| !paths::is_directive(path)) {
            let target = self.target(path);
            let current = self.current(&target);
            let is_base = |value: Option<&Value>| self.held.knows(self.salt, &target, value);
            let outcome = three_way::merge(current, value(&target, leaf).as_ref(), is_base);

            // The system changed the field, so a value that looks stale is a real change too.
            let differs_in_fasti = matches!(outcome, Outcome::Stale | Outcome::Conflict);
            if !differs_in_fasti
                || self.is_stored_as(path, leaf, &target, current)
                || differs_without_change(
                    self.salt,
                    self.held,
                    &target,
                    self.working_copy,
                    correctable,
                )
            {
                continue;
            }
            plan.collisions.insert(path.clone(), leaf.clone());
            if self.held.has_seen(&target, current) {
                plan.seen.push(path.clone());
            }
        }
    }

    /// Compares each changed member with an unseen change to the whole value, as `budget/amount` with a user's new `budget`.
    pub(super) fn find_replaced_parents(&self, plan: &mut PlannedWrite) {
        for (path, leaf) in plan.changes.clone() {
            let target = self.target(&path);
            let mut parents = sender_time::parents(&target);
            let Some(parent) = parents.find(|parent| self.is_replaced_unseen(parent)) else {
                continue;
            };

            // The member is gone already, and removing it again would remove the plain value too.
            if value(&target, &leaf).is_none() {
                plan.changes.remove(&path);
                plan.outcomes.push(Applied.of(&path, None));
                continue;
            }

            if self.current(parent).is_none() {
                plan.cleared_parents.insert(parent.to_owned());
            }
            plan.collisions.insert(path, leaf);
        }
    }

    /// Whether Fasti has set or cleared a plain value, and the record lacks that change.
    fn is_replaced_unseen(&self, target: &str) -> bool {
        let current = self.current(target);
        let is_plain_change = match current {
            Some(Value::Object(_)) => false,
            // An object's members are cleared one by one, so each has its own collision.
            None | Some(Value::Null) => self.held.knows_plain_value(self.salt, target),
            Some(_) => true,
        };
        is_plain_change
            && !self.held.knows(self.salt, target, current)
            && !self.held.has_seen(target, current)
    }

    /// Whether a sent value equals the current one once it is stored. A payload can name offices and rooms, which are
    /// stored with their IDs.
    fn is_stored_as(&self, path: &str, leaf: &Leaf, target: &str, current: Option<&Value>) -> bool {
        let Some(sent) = self.history.stored_form(paths::split(path).1, leaf) else { return false };
        match current {
            Some(current) => sent == *current,
            // In an amendment, null is a value of its own.
            None => sent.is_null() && paths::split(target).0.is_none(),
        }
    }

    /// Counts a value as an undo if it lacks a passage or item of the system's own earlier write-back.
    pub(super) fn find_partial_undos(&self, plan: &mut PlannedWrite) {
        for (path, leaf) in &plan.changes {
            if undos::lacks_part(self.salt, self.delivered, self.held, path, leaf, self.history) {
                plan.undone.insert(path.clone());
            }
        }
    }

    /// Merges each colliding text or list by its parts. It remains a collision only if passages of Fasti lose a clash.
    pub(super) fn merge_collisions(&self, plan: &mut PlannedWrite, sender: &Sender) {
        if plan.collisions.is_empty() {
            return;
        }
        let adopted =
            self.history.version_to_restore().map(|version| record_in(self.periods, version));
        let sides = values::Sides {
            salt: self.salt,
            held: self.held,
            stored: &self.stored,
            adopted: adopted.as_ref(),
            history: self.history,
        };

        for (path, own) in plan.collisions.clone() {
            let is_seen = plan.seen.contains(&path);
            let is_newer = is_seen || !self.is_outdated(sender, &path);
            let Some(Variants { newer_wins: result, older_wins }) =
                sides.merge(&path, self.from, &own, is_newer)
            else {
                continue;
            };

            let clashes = older_wins != result && !is_seen;
            if clashes && !is_newer {
                // Skip the merge if none of the system's change remains to be written.
                let stored = self.stored.pointer(&format!("/{}", self.target(&path)));
                if stored == Some(&result.to_json()) {
                    continue;
                }
                plan.partly_outdated.push(path.clone());
            }

            let rival = if clashes && is_newer {
                plan.collisions.insert(path.clone(), result.clone());
                Some(older_wins)
            } else {
                plan.collisions.remove(&path);
                None
            };
            plan.changes.insert(path.clone(), result.clone());
            let name = paths::split(&path).1.to_owned();
            plan.merges.push(MergedValue { name, result, own, rival, is_seen });
        }
    }

    /// Gives the values of a new amendment the changes to the earlier terms that the record lacks.
    ///
    /// A user fixes a typo after the delivery, and the system then amends another paragraph from July. The amendment stores the
    /// whole text, so it would otherwise bring the typo back.
    pub(super) fn merge_into_new_amendment(&self, plan: &mut PlannedWrite) {
        let Self { salt, held, working_copy, history, .. } = *self;
        for (path, leaf) in &mut plan.changes {
            let (listed_day, name) = paths::split(path);
            // The terms that the author had on the amendment's first day, and that day.
            let period = match listed_day {
                Some(day) => held.terms_on.get(day).zip(parse_day(day)),
                None => Some(held).zip(self.from),
            };
            let Some((held, from)) = period else { continue };

            let amendment = values::NewAmendment { salt, held, from, working_copy, history };
            let Some(AmendedValue { result, clashes }) = amendment.merge(name, leaf) else {
                continue;
            };
            if clashes {
                plan.replacing_earlier.push(path.clone());
            }
            if result != *leaf {
                let own = std::mem::replace(leaf, result.clone());
                let name = name.to_owned();
                plan.merges.push(MergedValue { name, result, own, rival: None, is_seen: false });
            }
        }
    }

    /// Drops the collisions, and a change of status, if the change in Fasti is newer than the sender's time.
    pub(super) fn drop_outdated(&self, plan: &mut PlannedWrite, sender: &Sender) {
        let cancels = plan.kind == PolicyKind::Cancel;
        let changes_status = cancels != Status::has_cancellation(self.working_copy);
        let is_late = |path: &str| {
            let is_status_change = path == STATUS && changes_status;
            let collides = is_status_change || plan.collisions.contains_key(path);
            collides && self.is_outdated(sender, path)
        };

        let late =
            sender_time::drop_late(&mut plan.kind, &mut plan.changes, self.working_copy, &is_late);
        plan.outcomes
            .extend(late.iter().map(|path| NotApplied.of(path, Some(sender_time::OUTDATED))));
        plan.outdated.extend(late);
        plan.collisions.retain(|path, _| plan.changes.contains_key(path));
    }

    /// Selects the changes that go to an amendment past which the system has [delayed](delay) the policy, and compares them with
    /// that amendment's values. `after` is the system's record with this write-back.
    pub(super) fn follow_delay(
        &self,
        plan: &mut PlannedWrite,
        sender: &mut Sender,
        after: &mut Base,
    ) {
        let Some(first) = self.new_first_day(plan) else { return };
        for (path, leaf) in plan.changes.clone() {
            let Some(day) = self.later_supplier(&path, first, after) else { continue };
            let target = paths::in_amendment(day, &path);
            if plan.changes.contains_key(&target) {
                continue;
            }
            let current = self.current(&target);
            let is_seen = self.held.knows(self.salt, &target, current)
                || self.held.has_seen(&target, current)
                || self.is_stored_as(&path, &leaf, &target, current);

            // A text is corrected in its own period too, so the amendment can keep the passages that the system has not seen.
            if delay::is_carried(&path, &leaf.to_json()) {
                if is_seen {
                    plan.passed.push(AmendedField::latest(day, &path));
                }
                continue;
            }

            // The delivered period stays as it is, so only the amendment's value can collide.
            plan.collisions.remove(&path);
            let aliases = [target];
            if !is_seen && sender.is_outdated(&aliases) {
                plan.changes.remove(&path);
                plan.outcomes.push(NotApplied.of(&path, Some(sender_time::OUTDATED)));
                plan.outdated.push(path);
                continue;
            }

            sender.record(&aliases);
            after.set_supplier(self.salt, day, &path, &leaf);
            plan.passed.push(AmendedField::latest(day, &path));
            if !is_seen {
                plan.collisions.insert(path, leaf);
            }
        }
    }

    /// The first day that this write-back sets, or that an earlier one of the same delivery has set. `None` if its changes name
    /// their period.
    fn new_first_day(&self, plan: &PlannedWrite) -> Option<Date> {
        if self.from.is_some() || self.held.has_original_terms {
            return None;
        }
        if let Some(day) = plan.changes.get(START.name) {
            return parse_day(day.as_str()?);
        }

        let stored = self.current(START.name)?;
        let is_in = |record: &Base| record.knows(self.salt, START.name, Some(stored));
        let was_moved = is_in(self.held) && !is_in(self.delivered);
        if was_moved { parse_day(stored.as_str()?) } else { None }
    }

    /// The day of the amendment that supplies a field on the `first` day, if it is later than the one that did in the delivery.
    fn later_supplier(&self, path: &str, first: Date, after: &Base) -> Option<Date> {
        // An undated stay is no correction. It begins today.
        if path == SUSPENDED.name {
            return None;
        }

        let version = self.history.version_to_restore().unwrap_or(self.working_copy);
        let (supplier, _) = amendments::all(version).into_iter().rfind(|(day, fields)| {
            *day <= first && amendments::sets(fields, path) && !after.has_removed(&day.to_string())
        })?;
        let delivered = self.held.periods_of(self.salt, &paths::name(path)).last();
        let is_later = delivered.and_then(|day| parse_day(day)) < Some(supplier);
        is_later.then_some(supplier)
    }

    /// Records the sender's time and an outcome for each field that is written.
    pub(super) fn report(&self, plan: &mut PlannedWrite, sender: &mut Sender) {
        for path in sender_time::set_by(plan.kind, &plan.changes) {
            sender.record(&self.aliases(path));
            if plan.partly_outdated.iter().any(|other| other == path) {
                plan.outcomes.push(NotApplied.of(path, Some(PARTLY_OUTDATED)));
                continue;
            }
            if plan.replacing_earlier.iter().any(|other| other == path) {
                plan.outcomes.push(Conflict.of(path, Some(UNDOES_EARLIER)));
                continue;
            }

            let is_conflict = plan.collisions.contains_key(path);
            let removes_amendment = matches!(paths::split(path), (Some(_), ""));
            let reason = if removes_amendment && is_conflict {
                // This is only reported. The write does not list it as a collision.
                plan.collisions.remove(path);
                Some(UNSEEN)
            } else if plan.undone.contains(path) {
                Some(UNDOES_OWN)
            } else if path == END.name && self.held.own_end.is_some() {
                Some(SUCCESSOR)
            } else {
                None
            };
            let outcome = if is_conflict { Conflict } else { Applied };
            plan.outcomes.push(outcome.of(path, reason));
        }
    }

    pub(super) fn target(&self, path: &str) -> String {
        paths::target(path, self.from)
    }

    /// The working copy's value. The placeholder for "no end" counts as no last day.
    fn current(&self, target: &str) -> Option<&Value> {
        let current = self.stored.pointer(&format!("/{target}"))?;
        let is_open_end = target == END.name && current == NO_END;
        if is_open_end { None } else { Some(current) }
    }

    /// Whether Fasti has a change to a field that is newer than the sender's time.
    fn is_outdated(&self, sender: &Sender, path: &str) -> bool {
        sender.is_outdated(&self.aliases(path))
    }

    /// The names under which times are recorded for a field. An undated change can reach each amendment that had set it.
    fn aliases(&self, path: &str) -> Vec<String> {
        let mut aliases = Vec::new();
        if self.from.is_none() {
            let days = self.held.periods_of(self.salt, &paths::name(path));
            aliases.extend(days.iter().map(|day| paths::in_amendment(day, path)));
        }
        aliases.extend([self.target(path), self.in_delivery(path)]);
        aliases
    }

    /// A field's name within this one delivery.
    fn in_delivery(&self, path: &str) -> String {
        format!("{}:{path}", self.base_id)
    }
}

/// Whether a stored value differs from the base for a reason other than a change that the system missed:
///
/// - A successor set the delivered last day, and the policy's own last day is unchanged.
/// - The amendment that supplied the field was removed by the system, or now begins after the day `correctable`. The write then
///   corrects an earlier period, whose value was never delivered.
fn differs_without_change(
    salt: Salt,
    held: &Base,
    path: &str,
    working_copy: &Object,
    correctable: Date,
) -> bool {
    if path == END.name
        && let Some(own_end) = &held.own_end
    {
        return own_end.has(salt, path, END.value(working_copy));
    }
    let Some(supplied_from) = held.periods_of(salt, &paths::name(path)).last() else {
        return false;
    };
    held.has_removed(supplied_from) || parse_day(supplied_from) > Some(correctable)
}
