//! Takes the passages of a rejected, undone or removed change out of later pending amendments, which store whole values.

use jiff::civil::Date;
use serde_json::Value;

use crate::base::error::{CommandError, Condition};
use crate::base::ids::EntryHash;
use crate::base::mutation::{Mutation, is};
use crate::events::event::{self, FieldEdits, Flat, Leaf};
use crate::events::merge::Shape;
use crate::events::overwrite;
use crate::policy::amendments::{self, ORIGINAL, path_in};
use crate::policy::{advice, carry, display, marks, paths};
use crate::replication::log::graph::Index;
use crate::replication::statement::annotation::{Annotation, Cause, FieldNote, FieldNotes};
use crate::state::calendars::conflicts::Mark;
use crate::state::rules::adoption::Basis;
use crate::state::rules::history;
use crate::write::interpret::{Change, Edit, Effect, Interpretation};
use crate::write::transaction::Transaction;

/// Commits an edit, and then one that carries it into later amendments, if it withdraws a change. The effect covers both.
pub(super) fn commit(
    tx: &mut Transaction<'_>,
    edit: Edit,
) -> Result<(EntryHash, Effect), CommandError> {
    let uid = edit.uid().to_owned();
    let (entry, mut effect) = tx.commit(edit)?;
    let Some(Carried { edits, notes, warnings }) = Carried::after(tx, &uid, &effect) else {
        return Ok((entry, effect));
    };
    // The first edit cannot be taken back, so an error must not end the command.
    let carried =
        tx.interpret(&uid, Change::Carry(edits, notes), &Condition::Always).and_then(|found| {
            let Interpretation::Edit(edit) = found else { return Ok(None) };
            tx.commit(*edit).map(|(_, carried)| Some(carried))
        });
    match carried {
        Ok(Some(carried)) => {
            if let Some(before) = &effect.before {
                let [old, new] = [&effect.after, &carried.after]
                    .map(|after| advice::on_removal(before.object(), after.object()));
                effect.warnings.retain(|warning| !old.contains(warning));
                effect.warnings.extend(new.into_iter().filter(|_| warnings.is_empty()));
            }
            (effect.after, effect.etag) = (carried.after, carried.etag);
            warnings.into_iter().for_each(|warning| tx.warn(warning));
        }
        Ok(None) => {}
        Err(error) => tx.warn(format!("later amendments may still contain the withdrawn change; check them before approval: {error}")),
    }
    Ok((entry, effect))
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
}

impl Carried {
    fn after(tx: &Transaction<'_>, uid: &str, effect: &Effect) -> Option<Self> {
        let (before, after) = (effect.before.as_ref()?.object(), effect.after.object());
        if !tx.is_level_4() || amendments::all(after).is_empty() || is(Mutation::KeepRejected) {
            return None;
        }
        let (before, after) = (event::flatten(before).ok()?, event::flatten(after).ok()?);
        let removes =
            marks::under(&before, event::AMENDMENTS).any(|path| !after.contains_key(path));
        if effect.cause != Cause::Restored && !removes {
            return None;
        }
        let record = tx.policy(uid);
        let adopted = match record.basis.is_adopted() {
            true => event::flatten(record.content()).ok()?,
            false => Flat::new(),
        };
        let withdrawal = Withdrawal { tx, uid, before, after, adopted, cause: effect.cause };
        let mut carried = Self::default();
        for (name, shape) in carry::with_parts(&withdrawal.before) {
            withdrawal.carry(&name, shape, &mut carried);
        }
        if carried.edits.is_empty() {
            return None;
        }
        // Without the mark, an edit of a published policy would put the pending amendments in force.
        if record.basis == Basis::Published {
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
        let (mut preceding, mut previous, mut is_withdrawn) = (Value::Null, None, false);
        for (&day, &leaf) in &new {
            let span = previous.replace(day).unwrap_or(ORIGINAL)..day;
            is_withdrawn |= old.range(span).any(|(day, leaf)| match new.get(day) {
                Some(new) => self.cause == Cause::Restored && new != leaf,
                None => true,
            });
            let path = path_in(day, name);
            let is_due = is_withdrawn
                && old.get(&day) == Some(&leaf)
                && self.adopted.get(&path) != Some(leaf);
            let before = carry::preceding(&old, day);
            let result = (is_due && before != preceding)
                .then(|| self.without_change(shape, (day, name), [&before, &preceding], leaf))
                .flatten();
            preceding = result.as_ref().map_or(leaf, |(value, _)| value).to_json();
            let Some((value, rival)) = result else { continue };
            if rival.is_some() {
                carried.warnings.push(format!(
                    "{:?} in the amendment from {day} clashes with the withdrawn change; resolve that conflict before approval",
                    display::label(&paths::name(name))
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
        let is_known = |at: Index| log.graph().is_ancestor(at, &writers);
        let known = history::fields_at(log, calendars, self.uid, is_known)?;
        let known = carry::preceding(&carry::periods(&known, name), day);
        // Its authors never saw the withdrawn change, so an equal passage is their own.
        if known == *after {
            return None;
        }
        // The edit ends the field's open conflicts, so it must either settle them or keep one of their values as its rival.
        let base = if self.has_mark(Mark::Outdated(path.clone())) { &known } else { before };
        let rebase = |value: &Value| carry::variants(shape, base, after, value);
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
        let value = Leaf::of(&value)?;
        let rival =
            rival.filter(|_| self.adopted.get(&path) != Some(&value)).as_ref().and_then(Leaf::of);
        (value != *own || rival.is_some()).then_some((value, rival))
    }

    fn has_mark(&self, mark: Mark) -> bool {
        self.tx.calendars().conflicts().has(self.uid, &mark)
    }
}
