//! Takes the passages of a rejected, undone or removed change out of later pending amendments, which store whole values.
//!
//! For example, Ana adds a sentence to the text, and Bo then amends that text from July. His amendment stores the whole text, with
//! her sentence. If her change is rejected, a second edit *carries* the rejection into July. Where that clashes with Bo's own
//! change, the other value is kept as a rival, which users see as a conflict.
//!
//! A change is withdrawn by a rejection, an undo, or the removal of its amendment. Each period inherits from the one before.
//!
//! [`commit`] writes the first edit. Then, for each field whose values merge by parts, [`Withdrawal::carry`] visits the amendments in
//! order of their days, and does a three-way merge for each:
//!
//! | Value | In the example |
//! |---|---|
//! | The base, `inherited_before` | The original text with Ana's sentence |
//! | One side, `inherited_after` | The original text without it |
//! | The other side, the amendment's `own` | Ana's sentence and Bo's change |
//! | The result, [`Rebased`] | Only Bo's change |
//!
//! The next amendment inherits that result. An adopted amendment is never rewritten here, and only causes a warning. A removal has
//! already changed it in the first edit (`interpret::later_amendments`), which may leave more values for the second.

use fasti_base::error::{CommandError, Condition};
use fasti_base::ids::EntryHash;
use fasti_base::mutation::{Mutation, is};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::{self, FieldEdits, Flat, Leaf, LeafExt as _};
use fasti_events::merge::Shape;
use fasti_events::overwrite;
use fasti_policy::amendments::{self, ORIGINAL, path_in};
use fasti_policy::{carry, display, marks, paths};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::{Annotation, Cause, FieldNote, FieldNotes};
use fasti_state::calendars::conflicts::ConflictHint;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::outdated::{self, Outdated};
use fasti_state::rules::history;
use jiff::civil::Date;
use serde_json::Value;

use crate::interpret::{Change, Edit, EditImpact, Interpretation};
use crate::transaction::Transaction;

/// Commits an edit, and then one that carries it into later amendments, if it withdraws a change or settles a clash with a
/// withdrawn one. The effect covers both.
pub(crate) fn commit(
    tx: &mut Transaction<'_>,
    edit: Edit,
) -> Result<(EntryHash, EditImpact), CommandError> {
    let uid = edit.uid().to_owned();
    let conflicts = outdated::with_waiting(Scope::now(tx.state()), &uid);
    let (entry, mut effect) = tx.commit(edit)?;

    let Carried { edits: withdrawn, notes, mut warnings } =
        Carried::after(tx, &uid, &effect, &conflicts).unwrap_or_default();
    let mut edits = std::mem::take(&mut effect.carried_proposal);
    edits.extend(withdrawn);

    // Without the mark, an edit of a published policy would put the pending amendments in force.
    if !edits.is_empty() && tx.policy(&uid).lifecycle.was_only_published() {
        edits.insert(marks::REVIEW_PATH.into(), Some(Leaf::Text(marks::PROPOSAL.into())));
    }

    // The first edit cannot be taken back, so an error must not end the command.
    match write(tx, &uid, edits, notes) {
        Ok(Some(carried)) => {
            effect.after = carried.after;
            effect.etag = carried.etag;
        }
        Ok(None) => {}
        Err(error) => warnings.push(Warning::new(WarningKind::OtherTerms, format!(
            "later pending amendments could not follow this change; check them before approval: {error}"
        ))),
    }

    // The response to a rejection or an undo has no warnings of its own.
    match effect.cause {
        Cause::Restored => warnings.into_iter().for_each(|warning| tx.warn(warning)),
        _ => effect.warnings.extend(warnings),
    }
    Ok((entry, effect))
}

/// Commits the second edit. `None` if it changes nothing.
fn write(
    tx: &mut Transaction<'_>,
    uid: &str,
    edits: FieldEdits,
    notes: FieldNotes,
) -> Result<Option<EditImpact>, CommandError> {
    if edits.is_empty() {
        return Ok(None);
    }
    match tx.interpret(uid, Change::Carry(edits, notes), &Condition::Always)? {
        Interpretation::Edit(edit) => tx.commit(*edit).map(|(_, effect)| Some(effect)),
        _ => Ok(None),
    }
}

/// The second edit, which carries a withdrawal into later amendments.
#[derive(Default)]
struct Carried {
    edits: FieldEdits,
    /// The rivals of the values in `edits`.
    notes: FieldNotes,
    warnings: Vec<Warning>,
}

/// A policy's working copy around the withdrawal of a change.
struct Withdrawal<'a, 't> {
    tx: &'a Transaction<'t>,
    uid: &'a str,
    before: Flat,
    after: Flat,
    /// Empty if nothing is adopted.
    adopted: Flat,
    /// Why the first edit was made. [`Cause::Restored`] is a rejection or an undo.
    cause: Cause,
    /// The paths that clashed with a withdrawn change before the edit. Later amendments may have inherited such a value.
    clashes: Vec<String>,
    /// The paths that lacked a concurrent change before the edit, even if they waited for an earlier conflict.
    outdated: Vec<String>,
}

/// An amendment's value of one field, whose preceding value has changed.
struct Heir<'a> {
    day: Date,
    name: &'a str,
    /// How the field's values are merged.
    shape: Shape,
    /// The value that the amendment stores.
    own: &'a Leaf,
    /// The preceding period's value before the withdrawal.
    inherited_before: Value,
    /// The preceding period's value after it.
    inherited_after: Value,
}

/// An amendment's value without the withdrawn change.
struct Rebased {
    value: Leaf,
    /// The other value, if they clash.
    rival: Option<Leaf>,
}

/// The two results of merging an inherited change into an amendment's value. They differ only where the two clash.
struct Sides {
    /// The amendment wins each clash.
    own_side: Value,
    /// The preceding period wins each clash.
    other_side: Value,
}

impl Carried {
    /// `None` if the edit with this effect withdrew nothing. `conflicts` are the amendments that were outdated before it.
    fn after(
        tx: &Transaction<'_>,
        uid: &str,
        effect: &EditImpact,
        conflicts: &[Outdated],
    ) -> Option<Self> {
        let before = effect.before.as_ref()?.object();
        let after = effect.after.object();
        // The mutation is a deliberate bug, which tests switch on to show that they catch it.
        if amendments::all(after).is_empty() || is(Mutation::KeepRejected) {
            return None;
        }

        let before = event::flatten(before).ok()?;
        let after = event::flatten(after).ok()?;
        // A stored conflict has its rival in the amendment's entry. The others follow from an earlier period's value.
        let clashes =
            Vec::from_iter(conflicts.iter().filter(|found| found.is_stored()).map(Outdated::path));
        let outdated =
            Vec::from_iter(conflicts.iter().filter(|found| !found.is_stored()).map(Outdated::path));

        let removes_amendment =
            marks::under(&before, event::AMENDMENTS).any(|path| !after.contains_key(path));
        let may_withdraw =
            effect.cause == Cause::Restored || removes_amendment || !clashes.is_empty();
        if !may_withdraw {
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
        Some(carried)
    }
}

impl Withdrawal<'_, '_> {
    /// Follows one field through the amendments, each of which inherits from the one before.
    fn carry(&self, name: &str, shape: Shape, carried: &mut Carried) {
        let old = carry::periods(&self.before, name);
        let new = carry::periods(&self.after, name);
        let label = display::label(&paths::name(name)).to_string();

        // The first day and the value of the preceding period, with what has been carried into it.
        let mut preceding_day = ORIGINAL;
        let mut preceding = Value::Null;
        // The latest period so far whose change was withdrawn.
        let mut withdrawn = None;
        for (&day, &own) in &new {
            // Look at the periods since the preceding one, including those that the edit removed.
            for (&earlier, &old_value) in old.range(preceding_day..day) {
                if self.is_withdrawn(&path_in(earlier, name), old_value, new.get(&earlier).copied())
                {
                    withdrawn = Some(earlier);
                }
            }
            preceding_day = day;
            let inherited_before = carry::preceding(&old, day);
            let inherited_after = std::mem::replace(&mut preceding, own.to_json());

            // Only an untouched amendment after a withdrawn change can have inherited it.
            let Some(source) = withdrawn else { continue };
            let was_edited = old.get(&day) != Some(&own);
            if was_edited || inherited_before == inherited_after {
                continue;
            }
            let heir = Heir { day, name, shape, own, inherited_before, inherited_after };
            let Some(rebased) = self.without_change(&heir) else { continue };

            // An amendment that is already adopted is only reported.
            if self.adopted.get(&path_in(day, name)) == Some(own) {
                carried.warnings.push(adopted_warning(day, &label, source));
                continue;
            }
            preceding = rebased.value.to_json();
            self.add_edit(&heir, &label, rebased, carried);
        }
    }

    /// Whether the edit withdrew a period's value: by removing it, by restoring an earlier one, or by settling its clash.
    fn is_withdrawn(&self, path: &str, old: &Leaf, new: Option<&Leaf>) -> bool {
        let Some(new) = new else { return true };
        let can_withdraw =
            self.cause == Cause::Restored || self.clashes.iter().any(|clash| clash == path);
        can_withdraw && new != old
    }

    fn add_edit(&self, heir: &Heir<'_>, label: &str, rebased: Rebased, carried: &mut Carried) {
        let Heir { day, name, .. } = *heir;
        let Rebased { value, rival } = rebased;
        let path = path_in(day, name);

        if rival.is_some() && self.adopted.get(&path) != Some(&value) {
            carried.warnings.push(Warning::new(WarningKind::Conflict, format!(
                    "{label:?} in the amendment from {day} clashes with the discarded change; resolve that conflict before approval"
            )));
            carried.notes.insert(path.clone(), FieldNote { rival, ..FieldNote::default() });
        }
        carried.edits.insert(path, Some(value));

        // If the amendment's removal is in conflict, this edit must not decide whether it stays. The mark keeps that conflict open.
        let removal = path_in(day, marks::REMOVED);
        if self.has_hint(ConflictHint::Field(removal.clone())) {
            carried.edits.insert(overwrite::mark(&removal), None);
        }
    }

    /// Merges the change of the preceding value into an amendment. `None` if the amendment stays as it is.
    fn without_change(&self, heir: &Heir<'_>) -> Option<Rebased> {
        let Heir { day, name, shape, own, inherited_before, inherited_after } = heir;
        let log = self.tx.log();
        let path = path_in(*day, name);

        // After concurrent edits, the field has several values. The last one is the winner, `own`.
        let mut values = self.tx.calendars().documents().variants(log.graph(), self.uid, &path);
        let writers = Vec::from_iter(
            values.iter().filter_map(|value| log.graph().index_by_prefix(&value.by)),
        );
        let known = self.preceding_known_to(&writers, *day, name)?;
        // An amendment that removes the field inherits nothing. If its authors never saw the change, an equal passage is theirs.
        if known == *inherited_after || **own == amendments::null() {
            return None;
        }

        // The edit ends the field's open conflicts, so it must either settle them or keep one of their values as its rival.
        let has_conflict =
            self.outdated.contains(&path) || self.has_hint(ConflictHint::Outdated(path.clone()));
        let base = if has_conflict { &known } else { inherited_before };
        let merge = |leaf: &Leaf| {
            let level = log.levels().active();
            let variants = carry::variants(level, *shape, base, inherited_after, &leaf.to_json());
            // If the values clash whole, each side is one of them.
            let [own_side, other_side] =
                variants.unwrap_or_else(|| [leaf.to_json(), inherited_after.clone()]);
            Sides { own_side, other_side }
        };
        let Sides { own_side: value, other_side } = merge(own);

        // The rival is the first that differs among the concurrent values, the stored rival, and the merge's other side.
        let stored_rival = writers
            .last()
            .and_then(|at| Annotation::read(log.graph(), *at).fields.remove(&path)?.rival);
        values.pop();
        let losers = values.into_iter().rev().map(|value| value.leaf).chain(stored_rival);
        let losers = losers.map(|leaf| merge(&leaf).own_side);
        let rival = losers.chain([other_side]).find(|rival| *rival != value);

        let value = Leaf::of(&value)?;
        let rival = rival.as_ref().and_then(Leaf::of);
        if value == **own && rival.is_none() { None } else { Some(Rebased { value, rival }) }
    }

    /// The value before an amendment, as the authors of these edits of it knew it.
    fn preceding_known_to(&self, writers: &[Index], day: Date, name: &str) -> Option<Value> {
        let state = self.tx.state();
        let path = path_in(day, name);
        let origin = |at: &Index| outdated::origin(Scope::now(state), self.uid, &path, *at);
        let origins = Vec::from_iter(writers.iter().map(origin));

        let is_known = |at: Index| state.log.graph().is_ancestor(at, &origins);
        let known = history::fields_at(state, self.uid, is_known)?;
        Some(carry::preceding(&carry::periods(&known, name), day))
    }

    fn has_hint(&self, hint: ConflictHint) -> bool {
        self.tx.calendars().conflicts().has(self.uid, &hint)
    }
}

/// The warning for an adopted amendment that may have inherited the change to the period from `source`.
fn adopted_warning(day: Date, label: &str, source: Date) -> Warning {
    let source =
        if source == ORIGINAL { "in the original terms".into() } else { format!("from {source}") };
    Warning::new(
        WarningKind::OtherTerms,
        format!(
            "the amendment from {day} may still contain the change to {label:?} {source}; check it and any later ones"
        ),
    )
}
