//! A merge invents and doubles no passage, loses none without a conflict or an outcome, and keeps the edits that do not clash.

use std::collections::BTreeSet;
use std::ops::Range;

use serde_json::Value;

use super::waiting::Waiting;
use super::{Fault, Findings, Rule, copies};
use crate::histories::long_text;
use crate::histories::passages::{
    self, AUDIENCE, Field, LIST, ORIGINAL, Passages, TEXT, WorkingCopies,
};
use crate::histories::prose::{self, Document, oracle};
use crate::histories::step::{Fields, Office};
use crate::histories::world::{World, text};

pub(crate) const INVENTED: Fault =
    Fault(Rule::MergesKeepPassages, "an invented or doubled passage");
pub(crate) const LOST_IN_PARTITION: Fault =
    Fault(Rule::MergesKeepPassages, "a passage is lost after a partition");
pub(crate) const UNMERGED: Fault = Fault(Rule::MergesKeepPassages, "an edit without a clash");
pub(crate) const DAMAGED: Fault = Fault(Rule::MergesKeepPassages, "a damaged document");

/// The fault of a write that loses or revives a passage.
pub(crate) const fn fault(input: &'static str) -> Fault {
    Fault(Rule::MergesKeepPassages, input)
}

/// The sentences and items that users have sent.
#[derive(Default)]
pub(crate) struct Written(BTreeSet<String>);

impl Written {
    pub(crate) fn add(&mut self, fields: &Fields) {
        let values = [TEXT, LIST].into_iter().filter_map(|name| fields.get(name));
        self.0.extend(values.flat_map(|value| passages::split(value).to_vec()));
        // A document's boilerplate reads as a passage once its generated sentences are rejected or deleted.
        let sent = fields.get(TEXT).map_or("", text);
        let boilerplate = prose::BOILERPLATE.into_iter().filter(|block| sent.contains(*block));
        self.0.extend(boilerplate.map(String::from));
    }

    pub(crate) fn check(&self, working: &WorkingCopies, findings: &mut Findings) {
        for ((policy, name), field) in working.fields() {
            for value in field.periods.values().cloned().chain(field.rivals()) {
                // Erasing the guest rewrites the sentences that begin with "Ask".
                let is_known = |passage: &String| {
                    name == AUDIENCE
                        || self.0.contains(passage)
                        || passage.starts_with("Ask ") && passage.ends_with("qz")
                };
                // Two wordings of one sentence are a double too.
                let identities = value.iter().map(|one| prose::identity(one).unwrap_or(one));
                if value.iter().any(|passage| long_text::is_cut(passage)) {
                    findings.add(copies::SHORTENED, format!("{name} of {policy} has {value:?}"));
                } else if !value.iter().all(is_known)
                    || BTreeSet::from_iter(identities).len() < value.len()
                {
                    findings.add(INVENTED, format!("{name} of {policy} has {value:?}"));
                }
            }
        }
    }
}

/// The offices' working copies whenever a link broke.
pub(crate) struct Partition {
    starts: Vec<[WorkingCopies; 3]>,
}

impl Partition {
    /// Call it before a link breaks.
    pub(crate) fn extend(partition: &mut Option<Self>, world: &mut World) {
        if world.network.is_connected() {
            *partition = Some(Self { starts: Vec::new() });
        }
        if let Some(partition) = partition {
            partition.starts.push(Office::ALL.map(|office| WorkingCopies::read(world, office)));
        }
    }

    /// `sides` are the working copies before the offices reconnected, and `merged` is from afterward.
    /// Returns the passages that later resolutions must bring up.
    pub(crate) fn check(
        &self,
        sides: &[WorkingCopies; 3],
        merged: &WorkingCopies,
        findings: &mut Findings,
    ) -> Vec<Waiting> {
        let mut waiting = Vec::new();
        for ((policy, name), merged) in merged.fields() {
            let subject = format!("{name} of {policy}");
            let sides = sides.each_ref().map(|side| side.field(policy, name));
            let starts =
                self.starts.iter().map(|all| all.each_ref().map(|one| one.field(policy, name)));
            let starts = Vec::from_iter(starts);
            for lost in self.losses((policy, name), &starts, sides, merged) {
                if lost.has_cause() {
                    waiting.push(lost);
                } else {
                    let sides = sides.map(|side| &side.periods);
                    findings.add(LOST_IN_PARTITION, format!("{lost:?}\n  sides {sides:?}"));
                }
            }

            // The expected merge is known if all sides edited one period of one base.
            let base = starts[0][0];
            let days = sides.iter().chain([&base]).flat_map(|side| side.periods.keys());
            let is_edited = |day: &&_| {
                sides.iter().any(|side| side.periods.get(*day) != base.periods.get(*day))
            };
            let edited = Vec::from_iter(BTreeSet::from_iter(days.filter(is_edited)));
            if let [&day] = edited[..]
                && starts.iter().flatten().all(|start| *start == base)
                && sides.iter().chain([&base]).all(|side| side.conflicts.is_empty())
                && sides.iter().all(|side| side.periods.len() >= base.periods.len())
                && !merged.conflicts.iter().any(is_about_removal)
            {
                let (sides, has_conflict) =
                    (sides.map(|side| side.on(day)), value_conflicts(merged) > 0);
                let merge = Merge { name, base: base.on(day), sides: &sides };
                merge.check(&subject, merged.on(day), has_conflict, findings);
            }
        }
        waiting
    }

    /// The passages that an office had and none removed, but that are neither shown on the same days nor listed in a conflict.
    fn losses(
        &self,
        key: (&'static str, &'static str),
        starts: &[[&Field; 3]],
        sides: [&Field; 3],
        merged: &Field,
    ) -> Vec<Waiting> {
        let all = starts.iter().flatten().chain(&sides).copied().chain([merged]);
        let days = BTreeSet::from_iter(all.flat_map(|field| field.periods.keys().copied()));
        let mut excused = BTreeSet::from_iter(merged.rivals().flat_map(|rival| rival.to_vec()));
        for (start, side) in starts.iter().flat_map(|start| start.iter().zip(sides)) {
            for day in &days {
                excused.extend(without(start.on(*day), side.on(*day)).cloned());
            }
        }
        let mut losses = Vec::new();
        for day in days {
            let missing = sides.iter().flat_map(|side| without(side.on(day), merged.on(day)));
            for passage in missing.filter(|passage| !excused.contains(*passage)) {
                losses.push(Waiting { key, day, passage: passage.clone(), field: merged.clone() });
            }
        }
        losses
    }
}

/// A write-back or a calendar's save of a value that may have changed since its writer got it.
pub(crate) struct Save<'a> {
    pub(crate) input: &'static str,
    pub(crate) name: &'a str,
    pub(crate) base: &'a Passages,
    pub(crate) sent: &'a Passages,
    /// The stated outcome, or empty.
    pub(crate) outcome: &'a str,
    /// Whether the value must merge. It must, unless that could put a pending passage in force.
    pub(crate) merges: bool,
    /// Whether Fasti has another value than the base, which the writer has seen. It loses a clash without a conflict.
    pub(crate) knows_rival: bool,
}

impl Save<'_> {
    pub(crate) fn check(&self, [before, after]: [&Field; 2], findings: &mut Findings) {
        let Self { input, name, base, sent, outcome, merges, knows_rival } = *self;
        let (old, new) = (before.all(), after.all());
        let added = BTreeSet::from_iter(without(sent, base));
        let removed = BTreeSet::from_iter(without(base, sent));
        let mut wrong = BTreeSet::new();
        if outcome != "not_applied" {
            wrong.extend(&added - &new);
        }
        if outcome != "conflict" && !knows_rival {
            wrong.extend(&(&old - &new) - &removed);
            wrong.extend(&(&new - &old) - &added);
        }
        // An audience without names means all offices.
        if !wrong.is_empty() && (name != AUDIENCE || !base.is_empty()) {
            let evidence = format!(
                "{wrong:?} in {name}, with the outcome {outcome:?}\n  base   {base:?}\n  sent   {sent:?}\n  before {before:?}\n  after  {after:?}"
            );
            findings.add(fault(input), evidence);
        }
        if merges
            && before.conflicts.is_empty()
            && [before, after].map(|field| field.periods.len()) == [1, 1]
        {
            let merge = Merge { name, base, sides: &[sent, before.on(ORIGINAL)] };
            let has_conflict = ["conflict", "not_applied"].contains(&outcome);
            let wins_silently = knows_rival && merge.may_clash_by_structure();
            merge.check(name, after.on(ORIGINAL), has_conflict || wins_silently, findings);
        }
    }
}

/// Concurrent values of a field, and the value from which they started.
struct Merge<'a> {
    name: &'a str,
    base: &'a Passages,
    sides: &'a [&'a Passages],
}

/// A run of the base's passages, which may be empty, and those that replace it.
#[derive(PartialEq)]
struct Hunk<'a> {
    range: Range<usize>,
    new: &'a [String],
}

impl Merge<'_> {
    /// The shown value has every edit that clashes with no other, and only a clash is a conflict.
    fn check(&self, subject: &str, shown: &Passages, has_conflict: bool, findings: &mut Findings) {
        let Self { base, sides, .. } = self;
        let evidence = || {
            format!(
                "{subject}, with conflict: {has_conflict}\n  base  {base:?}\n  sides {sides:?}\n  shown {shown:?}"
            )
        };
        if let Some((base, sides)) = self.documents() {
            // In a conflict, the shown text must be sound, but may lack a side's edits.
            let losers = self.sides.iter().copied().filter(|_| has_conflict);
            let values = Vec::from_iter(losers.chain([shown]).map(|value| value.value(TEXT)));
            let values = Vec::from_iter(values.iter().map(text));
            if let Err(fault) = oracle::check(&base, &sides, &values) {
                findings.add(DAMAGED, format!("{fault:?} in {}", evidence()));
            }
        }
        if has_conflict && self.is_by_block() {
            if !self.may_clash_by_structure() {
                findings.add(UNMERGED, evidence());
            }
            return;
        }
        let Some(hunks) = self.hunks() else { return };
        let clashes = |one: &Hunk<'_>| {
            let overlaps = |other: &Hunk<'_>| {
                one.range.start < other.range.end && other.range.start < one.range.end
            };
            self.name != AUDIENCE && hunks.iter().any(|other| other != one && overlaps(other))
        };
        let is_applied = |hunk: &Hunk<'_>| {
            let mut old = self.base[hunk.range.clone()].iter();
            without(hunk.new, shown).next().is_none() && !old.any(|old| shown.contains(old))
        };
        if hunks.iter().any(|hunk| !clashes(hunk) && !is_applied(hunk))
            || has_conflict && !hunks.iter().any(clashes)
        {
            findings.add(UNMERGED, evidence());
        }
    }

    /// A doubtful merge of texts is a conflict, even if the sides edit different sentences.
    fn may_clash_by_structure(&self) -> bool {
        let must_merge = || match self.documents() {
            Some((base, sides)) => oracle::must_merge(&base, &sides),
            // Two texts for a field that had none clash whole, even if one is empty and so reads like the base.
            None if self.base.is_empty() => false,
            None => self.sides.iter().filter(|side| **side != self.base).count() < 2,
        };
        self.is_by_block() && !must_merge()
    }

    fn is_by_block(&self) -> bool {
        self.name == TEXT
    }

    /// The base and the sides, if all are documents.
    fn documents(&self) -> Option<(Document, Vec<Document>)> {
        let read = |passages: &Passages| passages.document.as_deref().map(prose::read);
        Some((read(self.base)?, self.sides.iter().copied().map(read).collect::<Option<_>>()?))
    }

    /// `None` if the sides clash whole, or if a side moved a passage, which has several readings.
    fn hunks(&self) -> Option<Vec<Hunk<'_>>> {
        let Self { name, base, sides, .. } = *self;
        let is_kept = |office: &String| {
            !base.contains(office) || sides.iter().all(|side| side.contains(office))
        };
        let leaves_no_office =
            name == AUDIENCE && !sides.iter().flat_map(|side| side.iter()).any(is_kept);
        if base.is_empty() || sides.iter().any(|side| side.is_empty()) || leaves_no_office {
            return None;
        }
        let mut hunks = Vec::new();
        for side in sides {
            let position = |passage: &String| base.iter().position(|old| old == passage);
            let kept = side.iter().enumerate().filter_map(|(at, new)| Some((position(new)?, at)));
            let (mut old_start, mut new_start) = (0, 0);
            for (old, new) in kept.chain([(base.len(), side.len())]) {
                if old < old_start {
                    return None;
                }
                if old > old_start || new > new_start {
                    hunks.push(Hunk { range: old_start..old, new: &side[new_start..new] });
                }
                (old_start, new_start) = (old + 1, new + 1);
            }
        }
        Some(hunks)
    }
}

pub(crate) fn without<'a>(
    passages: &'a [String],
    others: &'a [String],
) -> impl Iterator<Item = &'a String> {
    passages.iter().filter(|passage| !others.contains(passage))
}

/// The number of open conflicts between values, in all periods.
pub(crate) fn value_conflicts(field: &Field) -> usize {
    field.conflicts.iter().filter(|conflict| !is_about_amendment(conflict)).count()
}

/// Whether a conflict is between an amendment and its removal. A side that added one and then rejected it looks unchanged, but
/// the merge has its text, pending, until someone settles this conflict.
fn is_about_removal(conflict: &Value) -> bool {
    text(&conflict["path"]).ends_with("removed")
}

/// Whether a conflict is between an amendment and its removal or an earlier period.
pub(super) fn is_about_amendment(conflict: &Value) -> bool {
    text(&conflict["problem"]).starts_with("the amendment from") || is_about_removal(conflict)
}
