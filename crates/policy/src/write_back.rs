//! Write-backs: the three-way merge of a system's changes to a delivered record with the concurrent changes in Fasti.
//!
//! Fasti *delivers* a policy to an external *system* as a *record* of fields. The system may edit the record and return it
//! whole, naming the delivery as its *base*. Only the fields that differ from the base are written, so an old record does
//! not undo newer changes. A field that has also changed in Fasti is a *collision*.
//!
//! | Name | Meaning |
//! |---|---|
//! | `delivered` | The record as it was delivered |
//! | `held` | The same with the system's earlier write-backs of that delivery |
//! | `working_copy` | The policy's latest version in Fasti, including changes that await approval |
//! | `from` | The record's `fasti:from`. With it, the changes become an *amendment*, which applies from that day. |
//! | `path`, `target` | A field's path in the record, and the path that it writes, which may be in that amendment |
//!
//! [`merge`] lists the steps. `docs/reference/write-backs.md` has the rules, with examples.

mod base;
mod copies;
mod fingerprint;
mod ignored;
mod periods;
mod undos;
mod values;

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_calendar::three_way::{self, Outcome};
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::status::Status;
use jiff::civil::Date;
use serde_json::{Value, json};

pub use self::base::{Age, Base, Delivered, Schedule, record_of, value};
pub use self::copies::{Copies, ENVELOPE};
pub use self::fingerprint::Salt;
use self::periods::Periods;
pub use self::values::History;
use super::fields::{END, ID, REQUEST, START, TITLE};
use super::outcomes::FieldOutcome;
use super::outcomes::OutcomeKind::{Applied, Conflict, NotApplied};
use super::sender_time::{self, Sender};
use super::{BASE, PolicyEvent, PolicyKind, STATUS, amendments, parse_day, paths};

/// The member of a delivered CloudEvent's data that has the whole payload.
pub(super) const PAYLOAD: &str = "fasti:payload";
/// The other members of that data that are not the policy's fields.
const METADATA: [&str; 6] = ["uid", "version", "state", "event", "approval", "fasti:conflict"];

const SUCCESSOR: &str = "this day was set by a successor, which still applies. The new value changes the policy's own last day, for all offices";
const PARTLY_OUTDATED: &str = "the passages that clash with a newer change in Fasti were not applied; the other edits of this value were merged";
const UNDOES_EARLIER: &str = "from its day on, this amendment replaces a change to the earlier terms that this record lacked";
const STALE: &str = "this record is older than one that the system has already edited, so its unedited value was not written";
const UNDOES_OWN: &str =
    "this undid the system's own earlier change, in a record older than its last delivery";
const UNSEEN: &str =
    "removed the amendment with changes that this record lacked; the policy's history has them";

/// The changes in a write-back.
pub struct WriteBack {
    /// A publication of only the fields that the system changed.
    pub publication: PolicyEvent,
    /// The subset of those fields that also changed in Fasti, to another value.
    pub collisions: PolicyEvent,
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

    // Find the system's changes.
    let mut after = held.clone();
    let is_repeat = held != delivered;
    let mut plan = Plan::new(salt, [delivered, held], request.kind, &record, working_copy);
    // A stale record may lack the earlier write-backs, so its edits start from the delivery.
    let held = if delivered.age == Age::Stale { delivered } else { held };
    if !plan.is_empty() && held.knows(salt, ID.name, None) {
        let problem = "this delivery had no terms to compare with, because the policy does not apply to this office; publish the change without a base";
        return Err(invalid(BASE, problem));
    }
    plan.take_both_days_if_crossed(&record, working_copy);
    // As in a publication without a base, a malformed value is an error even if a newer one would hold it back.
    request.with_fields(plan.kind, &plan.changes)?;
    let returned =
        ignored::Returned { salt, delivered, held, record: &record, changes: &plan.changes };
    plan.outcomes = returned.outcomes(request.kind, &payload, working_copy);

    // Drop those that must not be written.
    let periods = Periods::of(salt, held, &plan.changes);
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
    merger.report_stale_undos(&mut plan);
    merger.drop_superseded(&mut plan, sender);
    plan.drop_unclearable();
    merger.advance(&mut after, &plan);

    // Compare the rest with the changes in Fasti.
    merger.find_collisions(&mut plan, sender, today);
    if history.merges_parts() {
        if delivered.age == Age::Replaced && is_repeat {
            merger.find_partial_undos(&mut plan);
        }
        merger.merge_collisions(&mut plan, sender);
    }
    plan.settle_collisions();
    merger.merge_into_new_amendment(&mut plan);
    merger.drop_outdated(&mut plan, sender);
    merger.report(&mut plan, sender);

    if plan.is_empty() {
        return Ok(Merged { write: None, outcomes: plan.outcomes, after });
    }
    let collisions = plan.collisions.into_iter().map(|(path, leaf)| (merger.target(&path), leaf));
    let collisions: Flat = collisions.collect();
    let write = WriteBack {
        publication: request.with_fields(plan.kind, &plan.changes)?,
        collisions: request.with_fields(PolicyKind::Update, &collisions)?,
        periods,
        is_repeat,
        merges: plan.merges,
    };
    Ok(Merged { write: Some(write), outcomes: plan.outcomes, after })
}

/// The write that [`merge`] builds, step by step. All paths are those of the returned record.
struct Plan {
    /// The type of the publication.
    kind: PolicyKind,
    /// The fields to write.
    changes: Flat,
    /// The changes that replace another change in Fasti.
    collisions: Flat,
    /// The collisions with a value that the author has seen, which are no conflict.
    seen: Vec<String>,
    /// The changes that return to the delivered value, and so undo the system's own earlier write-back.
    undone: BTreeSet<String>,
    /// The merged values in which passages of the system lost against a newer change in Fasti.
    partly_outdated: Vec<String>,
    /// The fields of a new amendment that replace an unseen change to the earlier terms.
    replacing_earlier: Vec<String>,
    merges: Vec<MergedValue>,
    outcomes: Vec<FieldOutcome>,
}

impl Plan {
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
            seen: Vec::new(),
            undone,
            partly_outdated: Vec::new(),
            replacing_earlier: Vec::new(),
            merges: Vec::new(),
            outcomes: Vec::new(),
        }
    }

    /// Whether it sets neither a field nor the status.
    fn is_empty(&self) -> bool {
        sender_time::is_empty(self.kind, &self.changes)
    }

    /// If a changed day crosses one that changed in Fasti, the system's first and last day both win.
    fn take_both_days_if_crossed(&mut self, record: &Flat, working_copy: &Object) {
        if !paths::crosses_days(&self.changes, working_copy) {
            return;
        }
        for name in [START.name, END.name] {
            if let Some(day) = record.get(name) {
                self.changes.insert(name.to_owned(), day.clone());
            }
        }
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

/// The inputs that the steps of [`merge`] share.
struct Merger<'a> {
    salt: Salt,
    delivered: &'a Base,
    held: &'a Base,
    /// The returned record.
    record: &'a Flat,
    from: Option<Date>,
    /// The request's name for the delivery.
    base_id: &'a str,
    working_copy: &'a Object,
    periods: &'a Periods,
    /// The working copy as a record.
    stored: Value,
    history: &'a dyn History,
}

impl Merger<'_> {
    /// Forgets the undos that would change nothing in Fasti, and reports those that a stale record does not write.
    fn report_stale_undos(&self, plan: &mut Plan) {
        plan.undone.retain(|path| {
            let target = self.target(path);
            let sent = value(&target, &self.record[path]);
            three_way::merge(self.current(&target), sent.as_ref(), |_| false) != Outcome::Same
        });
        let dropped = plan.undone.iter().filter(|path| !plan.changes.contains_key(*path));
        plan.outcomes.extend(dropped.map(|path| NotApplied.of(path, Some(STALE))));
    }

    /// Drops the changes to fields that the same source has set with a later time.
    fn drop_superseded(&self, plan: &mut Plan, sender: &mut Sender) {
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
    fn advance(&self, held: &mut Base, plan: &Plan) {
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

    fn find_collisions(&self, plan: &mut Plan, sender: &Sender, today: Date) {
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
                || is_own_doing(self.salt, self.held, &target, self.working_copy, correctable)
            {
                continue;
            }
            plan.collisions.insert(path.clone(), leaf.clone());
            if self.held.has_seen(&target, current) {
                plan.seen.push(path.clone());
            }
        }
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
    fn find_partial_undos(&self, plan: &mut Plan) {
        for (path, leaf) in &plan.changes {
            let bases = [self.delivered, self.held];
            if undos::lacks_part(self.salt, bases, (path, leaf), self.history) {
                plan.undone.insert(path.clone());
            }
        }
    }

    /// Merges each colliding text or list by its parts. It remains a collision only if passages of Fasti lose a clash.
    fn merge_collisions(&self, plan: &mut Plan, sender: &Sender) {
        if plan.collisions.is_empty() {
            return;
        }
        let adopted = self.history.protected().map(|version| record_in(self.periods, version));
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
            let Some([result, other]) = sides.merge(&path, self.from, &own, is_newer) else {
                continue;
            };

            let clashes = other != result && !is_seen;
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
                Some(other)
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
    fn merge_into_new_amendment(&self, plan: &mut Plan) {
        let Self { salt, held, working_copy, history, .. } = *self;
        if !history.merges_parts() {
            return;
        }

        for (path, leaf) in &mut plan.changes {
            let (listed_day, name) = paths::split(path);
            let period = match listed_day {
                Some(day) => held.terms_on.get(day).zip(parse_day(day)),
                None => Some(held).zip(self.from),
            };
            let Some((held, from)) = period else { continue };

            let amendment = values::NewAmendment { salt, held, from, working_copy, history };
            let Some((result, clashes)) = amendment.merge(name, leaf) else { continue };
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
    fn drop_outdated(&self, plan: &mut Plan, sender: &Sender) {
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
        plan.collisions.retain(|path, _| plan.changes.contains_key(path));
    }

    /// Records the sender's time and an outcome for each field that is written.
    fn report(&self, plan: &mut Plan, sender: &mut Sender) {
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

    fn target(&self, path: &str) -> String {
        paths::target(path, self.from)
    }

    /// The working copy's value. The placeholder for "no end" counts as no last day.
    fn current(&self, target: &str) -> Option<&Value> {
        let current = self.stored.pointer(&format!("/{target}"))?;
        let is_open_end = target == END.name && current == super::NO_END;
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

/// A version of the policy as a record, with each changed field from the period that supplied it in the delivery.
fn record_in(periods: &Periods, version: &Object) -> Value {
    let terms = amendments::on(&periods.select(version), Date::MAX);
    Value::Object(event::unflatten(&record_of(&terms, version)))
}

/// The fields that the system changed. A dated record also takes over its earlier changes from the amendments that it removes.
fn changes_in(salt: Salt, [delivered, held]: [&Base; 2], record: &Flat) -> Flat {
    let mut changes = held.changes(salt, record);
    if paths::from_day(record).is_some() {
        let removed = changes.keys().filter_map(|path| match paths::split(path) {
            (Some(day), "") => held.schedule.get(day),
            _ => None,
        });
        let removed = Vec::from_iter(removed);
        let mut moved = delivered.changes(salt, record);
        moved.retain(|path, _| removed.iter().any(|fields| !fields.has(salt, path, None)));
        changes.extend(moved);
    }
    changes
}

/// Whether a stored value differs from the base for a reason other than a change that the system missed: a successor
/// set the delivered last day, or the write corrects an earlier period than the amendment that supplied the field, which
/// the system has removed or which now begins after the day `correctable`.
fn is_own_doing(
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

/// The policy's fields in a request. A CloudEvent's data has most of them twice, and the system may have edited either.
fn payload_of(salt: Salt, delivered: &Base, request: &PolicyEvent) -> Result<Object, CommandError> {
    let mut record = request.data.clone();
    record.retain(|name, _| ![BASE, ENVELOPE].contains(&name.as_str()));
    if let Some(Value::Object(payload)) = record.shift_remove(PAYLOAD) {
        record.retain(|name, _| !METADATA.contains(&name.as_str()));
        let changed = |side: &Object| {
            paths::flatten(side.clone()).map(|side| paths::nest(&delivered.changes(salt, &side)))
        };
        let outer = changed(&record)?;
        let inner = changed(&payload)?;
        for (name, value) in payload {
            match (outer.get(&name), inner.get(&name)) {
                (None, _) => {
                    record.insert(name, value);
                }
                (Some(one), Some(other)) if one != other => {
                    let problem = format!("has another value in {PAYLOAD}; change only one");
                    return Err(invalid(&name, problem));
                }
                (Some(_), _) => {}
            }
        }
    }
    record.retain(|name, _| ![ID.name, REQUEST.name, BASE, STATUS].contains(&name.as_str()));
    // Without a base, null keeps the last day. With one, it shows that the system cleared it.
    if let Some(end) = record.get_mut(END.name).filter(|end| end.is_null()) {
        *end = json!("");
    }
    Ok(record)
}

/// The type to write. A type that the system only repeats must neither cancel nor reinstate.
fn kind_of(held: &Base, sent: PolicyKind, changes: &Flat, working_copy: &Object) -> PolicyKind {
    let is_meant = match sent {
        _ if sent.as_str() == held.kind => false,
        PolicyKind::Cancel => !held.is_ended,
        PolicyKind::Start if Status::has_cancellation(working_copy) => held.is_ended,
        PolicyKind::Start => held.is_ended || changes.contains_key(START.name),
        PolicyKind::End => changes.contains_key(END.name),
        PolicyKind::Update => true,
    };
    if is_meant { sent } else { PolicyKind::Update }
}
