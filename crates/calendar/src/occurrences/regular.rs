//! Lists the recurrence IDs of a series' *regular* occurrences: those that its rules produce, that no exclusion rule
//! matches, and that have no override (RFC 8984, section 4.3).
//!
//! The search is bounded, because a rule may match rarely or never. It *gives up* after [`STEPS_MAX`] steps, and the
//! caller then reports its result as partial.

use std::collections::BTreeMap;
use std::ops::Range;

use jiff::civil::DateTime;

use super::{Override, STEPS_MAX, Series};
use crate::recurrence::{CompiledRule, Expansion, Purpose};

/// Iterates over the IDs that the rules produce, without those that are excluded or have an override.
pub(super) struct Regular<'a> {
    /// The start of an event without rules.
    single: Option<DateTime>,
    rules: Merged<'a>,
    exclusions: Merged<'a>,
    overrides: &'a BTreeMap<DateTime, Override>,
    steps_left: u64,
}

impl<'a> Regular<'a> {
    pub(super) fn new(series: &'a Series, range: Range<DateTime>) -> Self {
        let start = series.placement.start;
        Self {
            single: (series.rules.is_empty() && range.contains(&start)).then_some(start),
            rules: Merged::new(&series.rules, Purpose::Recurrence, range.clone()),
            exclusions: Merged::new(&series.exclusions, Purpose::Exclusion, range),
            overrides: &series.overrides,
            steps_left: STEPS_MAX,
        }
    }

    pub(super) fn gave_up(&self) -> bool {
        self.steps_left == 0 || self.rules.gave_up() || self.exclusions.gave_up()
    }
}

impl Iterator for Regular<'_> {
    type Item = DateTime;

    fn next(&mut self) -> Option<DateTime> {
        loop {
            let id = self.single.take().or_else(|| self.rules.next())?;
            self.steps_left = self.steps_left.checked_sub(1)?;
            while self.exclusions.peek().is_some_and(|excluded| excluded < id) {
                self.exclusions.next();
                self.steps_left = self.steps_left.checked_sub(1)?;
            }
            if self.exclusions.peek() != Some(id) && !self.overrides.contains_key(&id) {
                return Some(id);
            }
        }
    }
}

/// The union of several rules' date-times, in order. Each stream is stored with its next value.
struct Merged<'a> {
    streams: Vec<(Option<DateTime>, Expansion<'a>)>,
    gave_up: bool,
}

impl<'a> Merged<'a> {
    fn new(plans: &'a [CompiledRule], purpose: Purpose, range: Range<DateTime>) -> Self {
        let periods = STEPS_MAX / plans.len().max(1) as u64;
        let streams = plans.iter().map(|plan| {
            let stream = Expansion::of(plan, purpose);
            let mut stream = stream.between(range.start, range.end).searching(periods);
            (stream.next(), stream)
        });
        let streams: Vec<_> = streams.collect();
        let gave_up = streams.iter().any(|(_, stream)| stream.gave_up());
        Self { streams, gave_up }
    }

    fn peek(&self) -> Option<DateTime> {
        self.streams.iter().filter_map(|(head, _)| *head).min()
    }

    fn gave_up(&self) -> bool {
        self.gave_up
    }
}

impl Iterator for Merged<'_> {
    type Item = DateTime;

    fn next(&mut self) -> Option<DateTime> {
        let next = self.peek()?;
        for (head, stream) in &mut self.streams {
            if *head == Some(next) {
                *head = stream.next();
                self.gave_up |= stream.gave_up();
            }
        }
        Some(next)
    }
}
