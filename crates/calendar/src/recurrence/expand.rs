//! Expands a rule to local date-times lazily, one cycle of its frequency (such as a month) at a time.
//!
//! A [`CompiledRule`] is a rule that is prepared for one start. Times are local seconds since 1970, called `moment` in the
//! code. A rule's `skip` can move a missing day, such as February 30, forward into the next cycle.
//!
//! A cycle's candidates are the Cartesian product of its days and the rule's hours, minutes and seconds. They are
//! computed by index and never listed, so a yearly rule that matches every second needs little memory.

use std::borrow::Cow;
use std::collections::VecDeque;

use jiff::civil::DateTime;

use super::plan::{CompiledRule, DAY, date_time, moment, year_and_month};
use super::{Frequency, Purpose, Skip};

/// The most cycles that are searched for one occurrence. A daily rule has half as many until the year 9999.
const EMPTY_CYCLES_MAX: u32 = 6_000_000;

/// A lazy iterator over a rule's local date-times, in ascending order.
#[derive(Clone, Debug)]
pub struct Expansion<'a> {
    plan: Cow<'a, CompiledRule>,
    /// Candidates before this are not looked at.
    lower: i64,
    /// Occurrences before this are counted, but not returned.
    from: i64,
    /// The exclusive end.
    limit: i64,
    /// Whether the start is still to be returned.
    start_is_due: bool,
    /// How many occurrences the count still allows.
    left: Option<u64>,
    /// How many more cycles may be searched.
    cycles_left: u64,
    /// The cycle to load next, counted from the start's.
    next_cycle: i64,
    cycle: Cycle,
    /// Occurrences that a skip moved into the month after their own.
    moved: VecDeque<i64>,
}

/// The candidates of one cycle: the product of its days and times.
#[derive(Clone, Debug, Default)]
struct Cycle {
    days: Vec<i32>,
    /// A cycle shorter than a day fixes the hour, and perhaps the minute and second. Otherwise the rule's lists apply.
    hour: Option<u8>,
    minute: Option<u8>,
    second: Option<u8>,
    /// The indexes in the product that `bySetPosition` selects, if the rule has it.
    picks: Vec<i64>,
    /// The index of the next candidate.
    at: i64,
    /// The number of candidates.
    len: i64,
    /// The start of the next cycle if a skip may move candidates there, and otherwise `i64::MAX`.
    end: i64,
}

impl<'a> Expansion<'a> {
    pub(super) fn new(plan: CompiledRule, purpose: Purpose) -> Self {
        Self::over(Cow::Owned(plan), purpose)
    }

    /// Like [`Self::new`], for a borrowed plan.
    pub(crate) fn of(plan: &'a CompiledRule, purpose: Purpose) -> Self {
        Self::over(Cow::Borrowed(plan), purpose)
    }

    fn over(plan: Cow<'a, CompiledRule>, purpose: Purpose) -> Self {
        let starts_with_start = purpose == Purpose::Recurrence;
        Self {
            // The start is not repeated if it also matches the rule.
            lower: plan.start + i64::from(starts_with_start),
            from: plan.start,
            limit: plan.limit,
            start_is_due: starts_with_start,
            left: plan.count,
            cycles_left: u64::MAX,
            next_cycle: 0,
            cycle: Cycle::default(),
            moved: VecDeque::new(),
            plan,
        }
    }

    /// Restricts the iterator to `from..to`. Call it before the first `next`.
    pub(crate) fn between(mut self, from: DateTime, to: DateTime) -> Self {
        // Moments are whole seconds, so a bound rounds up if its fraction exceeds the one that all occurrences share.
        let nanos = self.plan.nanos;
        self.from = moment(from) + i64::from(nanos < from.subsec_nanosecond());
        let to = moment(to) + i64::from(nanos < to.subsec_nanosecond());
        self.limit = self.limit.min(to);

        // Only a rule without a count can jump ahead, because a count needs every earlier occurrence.
        if self.plan.start >= to {
            self.left = Some(0);
        } else if self.from > self.plan.start && self.plan.count.is_none() {
            self.start_is_due = false;
            self.lower = self.from;
            // A skip may move a day into the cycle after its own.
            self.next_cycle = (self.plan.cycle_at(self.lower) - 1).max(0);
        }
        self
    }

    /// Limits the number of cycles to search. [`gave_up`](Self::gave_up) reports whether the limit was reached.
    pub(crate) fn searching(mut self, cycles: u64) -> Self {
        self.cycles_left = cycles;
        self
    }

    pub(crate) fn gave_up(&self) -> bool {
        self.cycles_left == 0
    }

    /// How many more cycles may be searched.
    pub(crate) fn cycles_left(&self) -> u64 {
        self.cycles_left
    }

    /// The earlier of the current cycle's next candidate and the next moved one. A time that is in both comes once.
    fn next_candidate(&mut self) -> Option<i64> {
        let mut empty = 0;
        loop {
            let own = self.peek();
            match (self.moved.front().copied(), own) {
                (Some(moved), Some(own)) if own <= moved => {
                    if own == moved {
                        self.moved.pop_front();
                    }
                    self.cycle.at += 1;
                    return Some(own);
                }
                (Some(moved), _) => {
                    self.moved.pop_front();
                    return Some(moved);
                }
                (None, Some(own)) => {
                    self.cycle.at += 1;
                    return Some(own);
                }
                (None, None) => {
                    empty += 1;
                    if empty > EMPTY_CYCLES_MAX || !self.load() {
                        return None;
                    }
                }
            }
        }
    }

    /// The current cycle's next candidate, without those that a skip moved out of it. Once only those are left, they go
    /// to `moved`, and the next cycle is loaded so that both can be merged in order.
    ///
    /// For example, a monthly rule for the 1st and the 31st moves "April 31" to May 1, which May also has.
    fn peek(&mut self) -> Option<i64> {
        let own = self.cycle.peek(&self.plan)?;
        if own < self.cycle.end {
            return Some(own);
        }

        if !self.moved.is_empty() {
            return None;
        }
        let late = self.cycle.at..self.cycle.len;
        self.moved = late.map(|at| self.cycle.candidate(&self.plan, at)).collect();
        self.cycle.at = self.cycle.len;
        self.load();
        self.cycle.peek(&self.plan).filter(|own| *own < self.cycle.end)
    }

    /// Loads the next cycle that may have candidates. Returns false if there is none before the limit.
    fn load(&mut self) -> bool {
        let plan = &*self.plan;
        if plan.is_empty || self.cycles_left == 0 {
            return false;
        }
        self.cycles_left -= 1;
        // The offset can't overflow: cycles end at the limit, and an interval has its maximum.
        let unit = plan.first_unit + self.next_cycle * plan.unit_step();
        let begins = match plan.frequency {
            Frequency::Yearly if unit > 9999 => return false,
            Frequency::Monthly if unit >= 10_000 * 12 => return false,
            _ => plan.unit_start(unit),
        };
        if begins >= self.limit {
            return false;
        }
        self.next_cycle += 1;

        let cycle = &mut self.cycle;
        cycle.days.clear();
        cycle.picks.clear();
        cycle.at = 0;
        cycle.end = i64::MAX;
        match plan.frequency {
            Frequency::Yearly => plan.dates.days_of_year(unit as i32, &mut cycle.days),
            Frequency::Monthly => {
                let (year, month) = year_and_month(unit);
                plan.dates.days_of_month(year, month, &mut cycle.days);
                if plan.dates.skip == Skip::Forward {
                    cycle.end = plan.unit_start(unit + 1);
                }
            }
            Frequency::Weekly => {
                let first = unit as i32;
                cycle.days.extend((first..first + 7).filter(|day| plan.dates.has(*day)));
            }
            Frequency::Daily => {
                cycle.days.extend(Some(unit as i32).filter(|day| plan.dates.has(*day)));
            }
            Frequency::Hourly | Frequency::Minutely | Frequency::Secondly => {
                if let Some(later) = plan.cycle_to_skip_to(begins) {
                    self.next_cycle = later;
                    cycle.len = 0;
                    return true;
                }
                cycle.set_part_of_day(plan.frequency, begins);
            }
        }

        cycle.len = cycle.product(plan);
        if !plan.positions.is_empty() {
            cycle.pick(&plan.positions);
        }
        cycle.at = cycle.first_from(plan, self.lower);
        true
    }
}

impl Cycle {
    /// Makes this the hour, minute or second that begins at a moment.
    fn set_part_of_day(&mut self, frequency: Frequency, begins: i64) {
        let second = begins.rem_euclid(DAY);
        self.days.push(begins.div_euclid(DAY) as i32);
        self.hour = Some((second / 3600) as u8);
        self.minute = (frequency > Frequency::Hourly).then_some((second / 60 % 60) as u8);
        self.second = (frequency > Frequency::Minutely).then_some((second % 60) as u8);
    }

    /// Narrows the candidates to those at the positions of `bySetPosition`, where 1 is the first and -1 the last.
    fn pick(&mut self, positions: &[i32]) {
        let len = self.len;
        let indexes = positions.iter().map(|position| {
            let position = i64::from(*position);
            if position > 0 { position - 1 } else { len + position }
        });
        self.picks.extend(indexes.filter(|index| (0..len).contains(index)));
        self.picks.sort_unstable();
        self.picks.dedup();
        self.len = self.picks.len() as i64;
    }

    fn peek(&self, plan: &CompiledRule) -> Option<i64> {
        (self.at < self.len).then(|| self.candidate(plan, self.at))
    }

    /// The hours, minutes and seconds of the candidates.
    fn times<'p>(&'p self, plan: &'p CompiledRule) -> [&'p [u8]; 3] {
        let or =
            |one: &'p Option<u8>, all: &'p [u8]| one.as_ref().map_or(all, std::slice::from_ref);
        [
            or(&self.hour, &plan.hours),
            or(&self.minute, &plan.minutes),
            or(&self.second, &plan.seconds),
        ]
    }

    /// The number of candidates before `bySetPosition` applies.
    fn product(&self, plan: &CompiledRule) -> i64 {
        let times: i64 = self.times(plan).iter().map(|values| values.len() as i64).product();
        times * self.days.len() as i64
    }

    /// The nth candidate. Its index is a mixed-radix number, whose digits select the day, hour, minute and second.
    fn candidate(&self, plan: &CompiledRule, nth: i64) -> i64 {
        let mut place = if plan.positions.is_empty() { nth } else { self.picks[nth as usize] };
        let [hours, minutes, seconds] = self.times(plan);
        let mut digit = |values: &[u8]| {
            let value = values[(place % values.len() as i64) as usize];
            place /= values.len() as i64;
            i64::from(value)
        };
        let second = digit(seconds);
        let minute = digit(minutes);
        let hour = digit(hours);
        i64::from(self.days[place as usize]) * DAY + hour * 3600 + minute * 60 + second
    }

    /// The place of the first candidate that is not before a moment.
    fn first_from(&self, plan: &CompiledRule, moment: i64) -> i64 {
        let (mut low, mut high) = (0, self.len);
        while low < high {
            let middle = (low + high) / 2;
            if self.candidate(plan, middle) < moment {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }
}

impl Iterator for Expansion<'_> {
    type Item = DateTime;

    fn next(&mut self) -> Option<DateTime> {
        loop {
            if self.left == Some(0) {
                return None;
            }
            let candidate = if std::mem::take(&mut self.start_is_due) {
                Some(self.plan.start)
            } else {
                self.next_candidate().filter(|candidate| *candidate < self.limit)
            };
            let Some(candidate) = candidate else {
                self.left = Some(0);
                return None;
            };
            self.left = self.left.map(|left| left - 1);
            if candidate >= self.from {
                return Some(date_time(candidate, self.plan.nanos));
            }
        }
    }
}
