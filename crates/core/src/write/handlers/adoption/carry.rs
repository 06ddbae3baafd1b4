//! Takes the passages of a rejected, undone or removed change out of later pending amendments, which store whole values.

use fasti_base::error::{CommandError, Condition};
use fasti_base::ids::EntryHash;
use fasti_base::mutation::{Mutation, is};
use fasti_events::event::LeafExt as _;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_events::merge::Shape;
use fasti_events::overwrite;
use fasti_policy::amendments::{self, ORIGINAL, path_in};
use fasti_policy::{carry, display, marks, paths};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::{Annotation, Cause, FieldNote, FieldNotes};
use jiff::civil::Date;
use serde_json::Value;

use crate::state::calendars::conflicts::Mark;
use crate::state::rules::adoption::Scope;
use crate::state::rules::conflicts::outdated::{self, Outdated};
use crate::state::rules::history;
use crate::write::interpret::{Change, Edit, Effect, Interpretation};
use crate::write::transaction::Transaction;

/// Commits an edit, and then one that carries it into later amendments, if it withdraws a change or settles a clash with a
/// withdrawn one. The effect covers both.
pub(crate) fn commit(
    tx: &mut Transaction<'_>,
    edit: Edit,
) -> Result<(EntryHash, Effect), CommandError> {
    let uid = edit.uid().to_owned();
    let conflicts = outdated::with_waiting(Scope::now(tx.log(), tx.calendars()), &uid);
    let (entry, mut effect) = tx.commit(edit)?;
    let Carried { edits, notes, mut warnings } =
        Carried::after(tx, &uid, &effect, &conflicts).unwrap_or_default();
    // The first edit cannot be taken back, so an error must not end the command.
    match write(tx, &uid, edits, notes) {
        Ok(Some(carried)) => (effect.after, effect.etag) = (carried.after, carried.etag),
        Ok(None) => {}
        Err(error) => warnings.push(format!(
            "later amendments may still contain the discarded change; check them before approval: {error}"
        )),
    }
    // The answer to a rejection or an undo has no warnings of its own.
    match effect.cause {
        Cause::Restored => warnings.into_iter().for_each(|warning| tx.warn(warning)),
        _ => effect.warnings.extend(warnings),
    }
    Ok((entry, effect))
}

fn write(
    tx: &mut Transaction<'_>,
    uid: &str,
    edits: FieldEdits,
    notes: FieldNotes,
) -> Result<Option<Effect>, CommandError> {
    if edits.is_empty() {
        return Ok(None);
    }
    match tx.interpret(uid, Change::Carry(edits, notes), &Condition::Always)? {
        Interpretation::Edit(edit) => Ok(Some(tx.commit(*edit)?.1)),
        _ => Ok(None),
    }
}

#[derive(Default)]
struct Carried {
    edits: FieldEdits,
    notes: FieldNotes,
    warnings: Vec<String>,
}

/// A policy's working copy around the withdrawal of a change.
struct Withdrawal<'a, 't> {
    tx: &'a Transaction<'t>,
    uid: &'a str,
    before: Flat,
    after: Flat,
    /// Empty if nothing is adopted.
    adopted: Flat,
    cause: Cause,
    /// The paths that clashed with a withdrawn change before the edit. Later amendments may have inherited such a value.
    clashes: Vec<String>,
    /// The paths that lacked a concurrent change before the edit, even if they waited for an earlier conflict.
    outdated: Vec<String>,
}

impl Carried {
    fn after(
        tx: &Transaction<'_>,
        uid: &str,
        effect: &Effect,
        conflicts: &[Outdated],
    ) -> Option<Self> {
        let (before, after) = (effect.before.as_ref()?.object(), effect.after.object());
        if !tx.is_level_4() || amendments::all(after).is_empty() || is(Mutation::KeepRejected) {
            return None;
        }
        let (before, after) = (event::flatten(before).ok()?, event::flatten(after).ok()?);
        let [clashes, outdated] = [true, false].map(|is_stored| {
            let found = conflicts.iter().filter(|found| found.is_stored() == is_stored);
            Vec::from_iter(found.map(Outdated::path))
        });
        let removes =
            marks::under(&before, event::AMENDMENTS).any(|path| !after.contains_key(path));
        if effect.cause != Cause::Restored && !removes && clashes.is_empty() {
            return None;
        }
        let record = tx.policy(uid);
        let adopted = match record.adopted() {
            Some(adopted) => event::flatten(adopted.content()).ok()?,
            None => Flat::new(),
        };
        let withdrawal =
            Withdrawal { tx, uid, before, after, adopted, cause: effect.cause, clashes, outdated };
        let mut carried = Self::default();
        for (name, shape) in carry::with_parts(&withdrawal.before) {
            withdrawal.carry(&name, shape, &mut carried);
        }
        // Without the mark, an edit of a published policy would put the pending amendments in force.
        if record.lifecycle.was_only_published() && !carried.edits.is_empty() {
            carried
                .edits
                .insert(marks::REVIEW_PATH.into(), Some(Leaf::Text(marks::PROPOSAL.into())));
        }
        Some(carried)
    }
}

impl Withdrawal<'_, '_> {
    /// Follows one field through the amendments, each of which inherits from the one before.
    fn carry(&self, name: &str, shape: Shape, carried: &mut Carried) {
        let [old, new] = [&self.before, &self.after].map(|fields| carry::periods(fields, name));
        let (mut preceding, mut previous, mut withdrawn) = (Value::Null, ORIGINAL, None);
        let label = display::label(&paths::name(name)).to_string();
        for (&day, &leaf) in &new {
            let is_withdrawn = |(day, leaf): &(&Date, &&Leaf)| match new.get(day) {
                Some(new) => {
                    new != *leaf
                        && (self.cause == Cause::Restored
                            || self.clashes.contains(&path_in(**day, name)))
                }
                None => true,
            };
            withdrawn =
                old.range(previous..day).rfind(is_withdrawn).map(|(day, _)| *day).or(withdrawn);
            let (path, before) = (path_in(day, name), carry::preceding(&old, day));
            let after = std::mem::replace(&mut preceding, leaf.to_json());
            previous = day;
            let Some(source) =
                withdrawn.filter(|_| old.get(&day) == Some(&leaf) && before != after)
            else {
                continue;
            };
            let Some((value, rival)) =
                self.without_change(shape, (day, name), [&before, &after], leaf)
            else {
                continue;
            };
            if self.adopted.get(&path) == Some(leaf) {
                let source = if source == ORIGINAL {
                    "in the original terms".into()
                } else {
                    format!("from {source}")
                };
                carried.warnings.push(format!(
                    "the amendment from {day} may still contain the change to {label:?} {source}; check it and any later ones"
                ));
                continue;
            }
            preceding = value.to_json();
            let rival = rival.filter(|_| self.adopted.get(&path) != Some(&value));
            if rival.is_some() {
                carried.warnings.push(format!(
                    "{label:?} in the amendment from {day} clashes with the discarded change; resolve that conflict before approval"
                ));
                carried.notes.insert(path.clone(), FieldNote { rival, ..FieldNote::default() });
            }
            carried.edits.insert(path, Some(value));
            // This edit must not decide whether the amendment stays.
            let removal = path_in(day, marks::REMOVED);
            if self.has_mark(Mark::Field(removal.clone())) {
                carried.edits.insert(overwrite::mark(&removal), None);
            }
        }
    }

    /// An amendment's value after the preceding one has changed, and its rival if they clash. `None` if it stays as it is.
    fn without_change(
        &self,
        shape: Shape,
        (day, name): (Date, &str),
        [before, after]: [&Value; 2],
        own: &Leaf,
    ) -> Option<(Leaf, Option<Leaf>)> {
        let (log, calendars, path) = (self.tx.log(), self.tx.calendars(), path_in(day, name));
        let mut values = calendars.documents().variants(log.graph(), self.uid, &path);
        let writers = Vec::from_iter(
            values.iter().filter_map(|value| log.graph().index_by_prefix(&value.by)),
        );
        let origin =
            |at: &Index| outdated::origin(Scope::now(log, calendars), self.uid, &path, *at);
        let origins = Vec::from_iter(writers.iter().map(origin));
        let is_known = |at: Index| log.graph().is_ancestor(at, &origins);
        let known = history::fields_at(log, calendars, self.uid, is_known)?;
        let known = carry::preceding(&carry::periods(&known, name), day);
        // An amendment that removes the field inherits nothing. If its authors never saw the change, an equal passage is theirs.
        if known == *after || *own == amendments::null() {
            return None;
        }
        // The edit ends the field's open conflicts, so it must either settle them or keep one of their values as its rival.
        let has_conflict =
            self.outdated.contains(&path) || self.has_mark(Mark::Outdated(path.clone()));
        let base = if has_conflict { &known } else { before };
        let rebase =
            |value: &Value| carry::variants(log.levels().active(), shape, base, after, value);
        let [value, other] =
            rebase(&own.to_json()).unwrap_or_else(|| [own.to_json(), after.clone()]);
        let earlier = writers
            .last()
            .and_then(|at| Annotation::read(log.graph(), *at).fields.remove(&path)?.rival);
        values.pop();
        let losers = values.into_iter().rev().map(|value| value.leaf).chain(earlier);
        let losers = losers
            .map(|leaf| rebase(&leaf.to_json()).map_or_else(|| leaf.to_json(), |[own, _]| own));
        let rival = losers.chain([other]).find(|rival| *rival != value);
        let (value, rival) = (Leaf::of(&value)?, rival.as_ref().and_then(Leaf::of));
        (value != *own || rival.is_some()).then_some((value, rival))
    }

    fn has_mark(&self, mark: Mark) -> bool {
        self.tx.calendars().conflicts().has(self.uid, &mark)
    }
}
