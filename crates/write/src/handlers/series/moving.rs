//! Moves a series to another time or day: its start, its rules, and its overrides.
//!
//! A rule cannot say every move. So this module first moves the list of occurrences, then rewrites the rule, and refuses the move
//! unless the rule gives that list.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{CommandError, Object, invalid};
use fasti_calendar::ical::KEPT;
use fasti_calendar::{Frequency, Rule, local_date_time};
use fasti_events::event::{self, Flat, Leaf};
use fasti_events::overrides::{self, OVERRIDES};
use fasti_events::responses::is_response;
use fasti_events::time_fields::{self, EXCLUDED, EXCLUDED_RULES, RULES, START};
use jiff::ToSpan as _;
use jiff::civil::{Date, DateTime, Time};
use serde_json::{Value, json};

/// The members of a rule that end it. The others are its *pattern*.
pub(super) const ENDS: [&str; 2] = ["until", "count"];

/// The least number of an endless rule's occurrences that are compared.
const COMPARED: usize = 200;
/// The most occurrences of any rule that are moved.
const EXPANDED_MAX: usize = 20_000;
/// The limit on the dates that a moved rule gives in excess, and that are therefore excluded.
const EXCESS_MAX: usize = 16;

const WEEKDAYS: [&str; 7] = ["mo", "tu", "we", "th", "fr", "sa", "su"];
const ID_BYTES: usize = "2024-04-01T09:00:00".len();

/// A move, as its user made it with one occurrence.
#[derive(Clone, Copy)]
pub(super) struct Shift {
    /// The day that the rules give that occurrence.
    pub(super) from: Date,
    /// The day that they are to give it.
    pub(super) to: Date,
    /// The new time of day. `None` keeps each series' own.
    pub(super) time: Option<Time>,
    /// Whether a weekly series moves on all its weekdays. Otherwise, moving a Wednesday to Thursday leaves the Mondays alone.
    pub(super) moves_all_weekdays: bool,
}

/// The new recurrence IDs, by the old ones.
pub(super) type NewIds = BTreeMap<DateTime, DateTime>;

/// A rule after a move.
struct MovedRule {
    rule: Object,
    new_ids: NewIds,
    /// The dates that it gives in excess. If Wednesdays move to the Sunday before, the Monday in between may be one.
    excess: Vec<DateTime>,
}

/// A rule without an end, and the new ID of each old occurrence, in the old order.
struct Pattern {
    rule: Object,
    ids: Vec<DateTime>,
}

/// How a pattern's own occurrences differ from the wanted ones.
struct Fit {
    excess: Vec<DateTime>,
    /// The first occurrence after the wanted ones.
    next: Option<DateTime>,
}

/// Moves a series. The result has every occurrence up to `chosen`, and up to the last override.
pub(super) fn move_series(
    series: &mut Object,
    shift: Shift,
    chosen: DateTime,
) -> Result<NewIds, CommandError> {
    let start = start_of(series)?;
    let overridden = overrides::all(series).filter_map(|(id, _)| local_date_time(id));
    let horizon = overridden.fold(chosen, Ord::max);
    let rules = series.get(RULES).and_then(Value::as_array).cloned().unwrap_or_default();
    let is_complex = rules.len() > 1 || series.contains_key(EXCLUDED_RULES);
    if is_complex && shift.days() != 0 {
        return Err(unmovable());
    }

    let mut new_rules = Vec::new();
    let mut new_ids = NewIds::new();
    let mut excess = Vec::new();
    for rule in &rules {
        let moved = move_rule(rule, start, shift, horizon).ok_or_else(unmovable)?;
        new_rules.push(Value::Object(moved.rule));
        new_ids.extend(moved.new_ids);
        excess.extend(moved.excess);
    }
    if rules.is_empty() {
        new_ids.insert(start, shift.apply(start, shift.days()).ok_or_else(unmovable)?);
    }

    let mut fields = rename_occurrences(event::flatten(series)?, &new_ids);
    for id in excess {
        fields.insert(time_fields::path(&id.to_string(), EXCLUDED), Leaf::Bool(true));
    }
    *series = event::unflatten(&fields);

    let new_start = new_ids.values().min().ok_or_else(unmovable)?;
    series.insert(START.into(), new_start.to_string().into());
    if !new_rules.is_empty() {
        series.insert(RULES.into(), new_rules.into());
    }
    Ok(new_ids)
}

pub(super) fn start_of(series: &Object) -> Result<DateTime, CommandError> {
    let start = series.get(START).and_then(Value::as_str).and_then(local_date_time);
    start.ok_or_else(|| invalid(START, "expected a local date-time such as 2024-04-01T09:00:00"))
}

/// A rule without its end.
pub(super) fn pattern_of(rule: &Object) -> Object {
    let mut pattern = rule.clone();
    pattern.retain(|name, _| !ENDS.contains(&name.as_str()));
    pattern
}

pub(super) fn parse(rule: &Object) -> Option<Rule> {
    Rule::from_json(&Value::Object(rule.clone()), "").ok()
}

impl Shift {
    fn days(self) -> i32 {
        (self.to - self.from).get_days()
    }

    fn apply(self, id: DateTime, days: i32) -> Option<DateTime> {
        let day = id.date().checked_add(days.days()).ok()?;
        Some(day.to_datetime(self.time.unwrap_or(id.time())))
    }
}

fn move_rule(json: &Value, start: DateTime, shift: Shift, horizon: DateTime) -> Option<MovedRule> {
    let json = json.as_object()?;
    let rule = parse(json)?;
    let has_end = rule.count().is_some() || rule.until().is_some();
    let all = rule.occurrences(start).take(EXPANDED_MAX).enumerate();
    let needed = all.take_while(|(index, id)| has_end || *index < COMPARED || *id <= horizon);
    let old: Vec<DateTime> = needed.map(|(_, id)| id).collect();
    let is_whole = has_end && old.len() < EXPANDED_MAX;

    let Pattern { rule: pattern, ids } = match rule.frequency() {
        Frequency::Monthly if shift.days() != 0 => move_in_month(pattern_of(json), &old, shift)?,
        frequency => move_by_days(pattern_of(json), frequency, &old, shift)?,
    };
    let wanted: BTreeSet<DateTime> = ids.iter().copied().collect();
    // Two occurrences would become one.
    if wanted.len() != old.len() {
        return None;
    }

    let mut candidates = with_week_starts(&pattern).into_iter();
    let (mut moved, Fit { mut excess, next }) = candidates
        .find_map(|candidate| fit(&candidate, &wanted).map(|found| (candidate, found)))?;
    if !is_whole {
        // Near the end of a partial list, the rule rightly gives dates whose old ones were not listed.
        let middle = ids[ids.len() / 2];
        excess.retain(|id| *id < middle);
    }

    if let Some(count) = rule.count() {
        moved.insert("count".into(), json!(count + excess.len() as u64));
    }
    if let Some(until) = rule.until() {
        let until = if is_whole { end_between(until, *wanted.last()?, next)? } else { until };
        moved.insert("until".into(), until.to_string().into());
    }
    Some(MovedRule { rule: moved, new_ids: old.into_iter().zip(ids).collect(), excess })
}

fn move_by_days(
    mut rule: Object,
    frequency: Frequency,
    old: &[DateTime],
    shift: Shift,
) -> Option<Pattern> {
    let days = shift.days();
    let is_weekly = frequency == Frequency::Weekly;
    let moves_all = !is_weekly || shift.moves_all_weekdays || days % 7 == 0;
    let moves = |weekday: usize| moves_all || weekday == weekday_of(shift.from);

    if is_weekly && let Some(Value::Array(named)) = rule.get_mut("byDay") {
        for entry in named {
            let weekday = WEEKDAYS.iter().position(|name| entry["day"] == *name)?;
            if moves(weekday) {
                entry["day"] = json!(WEEKDAYS[(weekday + days.rem_euclid(7) as usize) % 7]);
            }
        }
    }

    let new_id =
        |id: &DateTime| shift.apply(*id, if moves(weekday_of(id.date())) { days } else { 0 });
    let ids = old.iter().map(new_id).collect::<Option<Vec<DateTime>>>()?;
    Some(Pattern { rule, ids })
}

/// Gives a monthly rule another day, such as "the 15th" or "the second Tuesday". Months differ, so no number of days says that.
fn move_in_month(mut rule: Object, old: &[DateTime], shift: Shift) -> Option<Pattern> {
    let Shift { from, to, .. } = shift;
    let selectors: Vec<(&String, &Value)> =
        rule.iter().filter(|(name, _)| name.starts_with("by")).collect();
    let is_implied = selectors.is_empty();
    let (name, day) = match selectors[..] {
        [] => ("byMonthDay", json!(to.day())),
        [(name, days)] if name == "byMonthDay" && days.get(1).is_none() => {
            ("byMonthDay", json!(to.day()))
        }
        [(name, days)] if name == "byDay" && days.get(1).is_none() => {
            ("byDay", nth_weekday(to, days[0]["nthOfPeriod"].as_i64()?))
        }
        _ => return None,
    };
    rule.insert(name.into(), json!([day]));

    let month_of = |day: Date| 12 * i32::from(day.year()) + i32::from(day.month());
    let months = month_of(to) - month_of(from);
    let start = *old.first()?;
    let first_month = start.date().first_of_month().checked_add(months.months()).ok()?;
    let from_start =
        parse(&rule)?.exclusions(first_month.to_datetime(shift.time.unwrap_or(start.time())));
    let ids: Vec<DateTime> = from_start.take(old.len()).collect();

    // A day that some months lack can put the chosen occurrence into another month.
    if old.iter().zip(&ids).any(|(old, new)| old.date() == from && new.date() != to) {
        return None;
    }
    if is_implied {
        rule.shift_remove(name);
    }
    Some(Pattern { rule, ids })
}

/// A day as a weekday of its month. It is "the last" if it is the fifth, or if the old day was and this one can be.
fn nth_weekday(day: Date, old_nth: i64) -> Value {
    let nth = (day.day() + 6) / 7;
    let stays_last = old_nth == -1 && day.day() + 7 > day.days_in_month();
    let nth = if stays_last || nth == 5 { -1 } else { nth };
    json!({ "@type": "NDay", "day": WEEKDAYS[weekday_of(day)], "nthOfPeriod": nth })
}

/// A pattern, and its variants for each first day of the week. In "every other Friday and Sunday", a Sunday that moves to Monday
/// must stay in its Friday's week.
fn with_week_starts(pattern: &Object) -> Vec<Object> {
    let mut variants = vec![pattern.clone()];
    for name in WEEKDAYS {
        let mut variant = pattern.clone();
        variant.insert("firstDayOfWeek".into(), json!(name));
        variants.push(variant);
    }
    variants
}

/// `None` unless the pattern gives all wanted occurrences, and few others between them.
fn fit(pattern: &Object, wanted: &BTreeSet<DateTime>) -> Option<Fit> {
    let last = *wanted.last()?;
    let all = parse(pattern)?.occurrences(*wanted.first()?);
    let mut ids: Vec<DateTime> = all.take(wanted.len() + EXCESS_MAX + 1).collect();
    let covered = ids.partition_point(|id| *id <= last);
    let next = ids.get(covered).copied();
    ids.truncate(covered);

    let (found, excess): (Vec<DateTime>, Vec<DateTime>) =
        ids.into_iter().partition(|id| wanted.contains(id));
    (found.len() == wanted.len() && excess.len() <= EXCESS_MAX).then_some(Fit { excess, next })
}

/// The end nearest to the old one that includes the `last` occurrence, and not the `next`.
///
/// A split ends a 10:00 series at 9:59:59 on the cut-off day. If the series moves to 9:00, that end would bring the day back.
fn end_between(old: DateTime, last: DateTime, next: Option<DateTime>) -> Option<DateTime> {
    let end_of = |day: Date| day.at(23, 59, 59, 0);
    let until = if old < last { end_of(last.date()) } else { old };
    match next {
        Some(next) if until >= next => Some(end_of(next.date().yesterday().ok()?).max(last)),
        _ => Some(until),
    }
}

/// Stores the overrides and preserved lines of the occurrences that move under their new IDs.
fn rename_occurrences(fields: Flat, new_ids: &NewIds) -> Flat {
    let mut renamed = Flat::new();
    for (path, leaf) in fields {
        let Some((old, new)) = moved_id(&path, new_ids) else {
            renamed.insert(path, leaf);
            continue;
        };

        // A response answers the old time, and a start that only repeats the ID is no time of its own.
        let repeats_id = path == time_fields::path(old, START) && leaf.as_str() == Some(old);
        if !repeats_id && !is_response(&path) {
            renamed.insert(path.replacen(old, &new.to_string(), 1), leaf);
        }
    }
    renamed
}

/// The recurrence ID in a field's path and its new one, if that occurrence moves.
fn moved_id<'a>(path: &'a str, new_ids: &NewIds) -> Option<(&'a str, DateTime)> {
    let (member, rest) = path.split_once('/')?;
    if member != OVERRIDES && member != KEPT {
        return None;
    }
    let text = rest.get(..ID_BYTES)?;
    let old = local_date_time(text)?;
    let new = *new_ids.get(&old)?;
    (new != old).then_some((text, new))
}

/// From 0 for Monday.
fn weekday_of(day: Date) -> usize {
    usize::from(day.weekday().to_monday_zero_offset().unsigned_abs())
}

fn unmovable() -> CommandError {
    invalid(
        "scope",
        "this series cannot repeat that way; move only this occurrence, or change how it repeats",
    )
}
