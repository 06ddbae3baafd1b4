//! Edits a series at random, and compares it with a plain list of meetings after each edit.
//!
//! The list knows nothing of rules, overrides or parts. Each meeting has its usual values, and those that a user gave it alone.

use std::collections::BTreeMap;
use std::ops::Range;

use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::time::Rng;
use fasti_calendar::Zone;
use fasti_model::command::{AgendaQuery, EditEvent, EditScope, Put, Undelete, UndoEdit, Version};
use fasti_test_node::TestNode;
use jiff::civil::{Date, DateTime, date};
use jiff::{Timestamp, ToSpan as _};
use serde_json::{Value, json};

const ZONE: &str = "America/Denver";
const STEPS: i8 = 14;
const DELETION_STEPS: i8 = 8;
/// Mondays, six days before the clocks change.
const FIRST_DAYS: [Date; 2] = [date(2090, 3, 6), date(2090, 10, 30)];

#[derive(Clone)]
struct Meeting {
    usual_start: DateTime,
    start: DateTime,
    usual_title: String,
    title: String,
    usual_minutes: i64,
    minutes: i64,
    is_deleted: bool,
}

/// What a user changes in the form.
#[derive(Debug)]
struct Form {
    start: Option<DateTime>,
    title: Option<String>,
    minutes: Option<i64>,
}

/// A meeting as a calendar shows it: its usual start, start, end and title.
type Shown = (String, Timestamp, Timestamp, String);

struct Series {
    meetings: Vec<Meeting>,
    is_daily: bool,
    first_day: Date,
    /// The list of an endless series is longer than this, and only the meetings before it are compared.
    horizon: DateTime,
}

fn object(value: &Value) -> Object {
    value.as_object().unwrap().clone()
}

fn pick<T: Copy>(rng: &mut Rng, items: &[T]) -> T {
    items[rng.below(items.len() as u64) as usize]
}

/// Creates a series at 10:00.
fn create(node: &TestNode, rng: &mut Rng) -> Series {
    let first_day = pick(rng, &FIRST_DAYS);
    let (mut rule, period, offsets): (Value, i64, Vec<i64>) = match rng.below(4) {
        0 => (json!({ "frequency": "daily" }), 1, vec![0]),
        1 => (json!({ "frequency": "weekly" }), 7, vec![0]),
        2 => (
            json!({ "frequency": "weekly", "byDay": [{ "day": "mo" }, { "day": "we" }] }),
            7,
            vec![0, 2],
        ),
        _ => {
            let days = json!([{ "day": "mo" }, { "day": "su" }]);
            (json!({ "frequency": "weekly", "interval": 2, "byDay": days }), 14, vec![0, 6])
        }
    };
    let days = (0..60).flat_map(|cycle| offsets.iter().map(move |offset| cycle * period + offset));
    let mut starts: Vec<DateTime> =
        days.map(|day| (first_day + day.days()).at(10, 0, 0, 0)).collect();
    let horizon = starts[30];

    match rng.below(3) {
        0 => rule["count"] = json!(12),
        1 => rule["until"] = json!(starts[11].date().at(23, 59, 59, 0).to_string()),
        _ => {}
    }
    if rule.get("count").or(rule.get("until")).is_some() {
        starts.truncate(12);
    }

    let event = json!({ "title": "First", "start": starts[0].to_string(), "duration": "PT60M", "timeZone": ZONE, "recurrenceRules": [rule] });
    node.ask(Put { uid: "first".into(), event: object(&event), condition: Condition::Absent })
        .unwrap();
    let meeting = |start: DateTime| Meeting {
        usual_start: start,
        start,
        usual_title: "First".into(),
        title: "First".into(),
        usual_minutes: 60,
        minutes: 60,
        is_deleted: false,
    };
    Series {
        meetings: starts.into_iter().map(meeting).collect(),
        is_daily: period == 1,
        first_day,
        horizon,
    }
}

/// Every value is new, so that no meeting's own value equals a usual one by chance. At 2:00, the clocks skip a start.
fn fill_in(rng: &mut Rng, chosen: &Meeting, step: i8) -> Form {
    let day = chosen.usual_start.date() + pick(rng, &[-1_i64, 1]).days();
    let hour = pick(rng, &[1_i8, 2, 9, 11, 14, 23]);
    let start = match rng.below(5) {
        0 | 1 => Some(chosen.start.date().at(hour, step, 0, 0)),
        2 => Some(day.to_datetime(chosen.start.time())),
        3 => Some(day.at(hour, step, 0, 0)),
        _ => None,
    };
    let title = (start.is_none() || rng.below(3) == 0).then(|| format!("Title {step}"));
    let minutes = (rng.below(4) == 0).then_some(60 + i64::from(step));
    Form { start, title, minutes }
}

impl Form {
    fn patch(&self) -> Object {
        let mut patch = object(&json!({
            "start": self.start.map(|start| start.to_string()),
            "title": self.title,
            "duration": self.minutes.map(|minutes| format!("PT{minutes}M")),
        }));
        patch.retain(|_, value| !value.is_null());
        patch
    }
}

impl Series {
    /// The list after a deletion.
    fn without(&self, index: usize, scope: EditScope) -> Vec<Meeting> {
        let mut meetings = self.meetings.clone();
        match scope {
            EditScope::One => meetings[index].is_deleted = true,
            EditScope::Following => meetings.truncate(index),
            EditScope::All => meetings.clear(),
        }
        meetings
    }

    /// The list after a save.
    fn with(&self, index: usize, scope: EditScope, form: &Form) -> Vec<Meeting> {
        let chosen = &self.meetings[index];
        let mut meetings = self.meetings.clone();
        for meeting in &mut meetings[self.covered(index, scope)] {
            if let Some(start) = form.start {
                self.move_along(meeting, chosen, start);
            }
            if let Some(title) = &form.title {
                follow(&mut meeting.title, &mut meeting.usual_title, title.clone());
            }
            if let Some(minutes) = form.minutes {
                follow(&mut meeting.minutes, &mut meeting.usual_minutes, minutes);
            }
        }

        let own = &mut meetings[index];
        own.start = form.start.unwrap_or(own.start);
        own.minutes = form.minutes.unwrap_or(own.minutes);
        if let Some(title) = &form.title {
            own.title.clone_from(title);
        }
        meetings
    }

    /// Whether a weekly series' meetings move to a weekday on which it already meets. A rule names each weekday only once.
    fn joins_weekdays(&self, index: usize, scope: EditScope, form: &Form) -> bool {
        let chosen = &self.meetings[index];
        let Some(start) = form.start else { return false };
        if self.is_daily || start.date() == chosen.start.date() {
            return false;
        }
        let covered = &self.meetings[self.covered(index, scope)];
        covered.iter().any(|meeting| meeting.usual_start.weekday() == start.weekday())
    }

    /// The meetings whose usual values an edit changes.
    fn covered(&self, index: usize, scope: EditScope) -> Range<usize> {
        match scope {
            EditScope::One => 0..0,
            EditScope::Following => index..self.meetings.len(),
            EditScope::All => 0..self.meetings.len(),
        }
    }

    /// A new time is for all meetings, and a new day for those on the chosen one's usual weekday.
    fn move_along(&self, meeting: &mut Meeting, chosen: &Meeting, wanted: DateTime) {
        let usual = meeting.usual_start;
        let time = if wanted.time() == chosen.start.time() { usual.time() } else { wanted.time() };
        let is_alike = self.is_daily || usual.weekday() == chosen.usual_start.weekday();
        let mut day = usual.date();
        if is_alike && wanted.date() != chosen.start.date() {
            day += wanted.date() - chosen.usual_start.date();
        }
        follow(&mut meeting.start, &mut meeting.usual_start, day.to_datetime(time));
    }

    fn expected(&self) -> Vec<Shown> {
        let zone = Zone::iana(ZONE).unwrap();
        let listed = self
            .meetings
            .iter()
            .filter(|meeting| !meeting.is_deleted && meeting.usual_start < self.horizon);
        let show = |meeting: &Meeting| {
            let start = zone.to_timestamp(meeting.start).unwrap();
            (
                meeting.usual_start.to_string(),
                start,
                start + meeting.minutes.minutes(),
                meeting.title.clone(),
            )
        };
        listed.map(show).collect()
    }

    /// The node's meetings in their usual order, each with its event's UID: those that take place, or those that can be restored.
    fn actual(&self, node: &TestNode, is_canceled: bool) -> Vec<(Shown, String)> {
        let query = AgendaQuery {
            from: (self.first_day - 60.days()).at(0, 0, 0, 0).to_string(),
            to: (self.horizon + 60.days()).to_string(),
            zone: ZONE.into(),
            limit: 10_000,
            version: Version::Effective,
        };
        let agenda = node.ask(query).unwrap();

        let mut found = Vec::new();
        for occurrence in agenda.occurrences {
            let series = agenda.events.iter().find(|view| view.uid == occurrence.uid).unwrap();
            let event = Value::Object(occurrence.event.as_ref().unwrap_or(&series.event).object());
            let id = occurrence.recurrence_id.unwrap();
            let is_wanted = (event["status"] == "cancelled") == is_canceled;
            if is_wanted && id.parse::<DateTime>().unwrap() < self.horizon {
                let start: Timestamp = occurrence.starts_at.parse().unwrap();
                let end: Timestamp = occurrence.ends_at.parse().unwrap();
                found.push((
                    (id, start, end, event["title"].as_str().unwrap().to_owned()),
                    occurrence.uid,
                ));
            }
        }
        found.sort();
        found
    }

    /// Returns the UID of the event that has each meeting.
    fn compare(&self, node: &TestNode, trail: &[String]) -> Vec<String> {
        let (shown, uids): (Vec<Shown>, Vec<String>) = self.actual(node, false).into_iter().unzip();
        assert_eq!(shown, self.expected(), "{trail:#?}");
        uids
    }
}

/// Sets a usual value. The meeting takes it unless it has one of its own.
fn follow<T: Clone + PartialEq>(actual: &mut T, usual: &mut T, new: T) {
    if actual == usual {
        *actual = new.clone();
    }
    *usual = new;
}

/// The acts of one run.
struct Counts {
    edits: usize,
    restores: usize,
}

fn run(seed: u64) -> Counts {
    let node = TestNode::start();
    let rng = &mut Rng(seed);
    let mut series = create(&node, rng);
    let mut trail = vec![format!("seed {seed}")];
    let mut edits = 0;

    for step in 1..=STEPS {
        let uids = series.compare(&node, &trail);
        if uids.is_empty() {
            break;
        }
        // Few candidates, so that moved dates are often chosen again.
        let position = rng.below(uids.len().min(7) as u64) as usize;
        let mut live =
            series.meetings.iter().enumerate().filter(|(_, meeting)| !meeting.is_deleted);
        let (index, chosen) = live.nth(position).unwrap();
        let scope = pick(rng, &[EditScope::One, EditScope::Following, EditScope::All]);
        let form = (rng.below(8) > 0).then(|| fill_in(rng, chosen, step));
        let meetings = match &form {
            Some(form) => series.with(index, scope, form),
            None => series.without(index, scope),
        };
        // The list cannot say which meetings "follow" once two have changed places or share a day.
        if !meetings.is_sorted_by(|one, next| one.usual_start.date() < next.usual_start.date()) {
            continue;
        }

        trail.push(format!("{scope:?} from {} at {}: {form:?}", chosen.usual_start, chosen.start));
        let request = EditEvent {
            uid: uids[position].clone(),
            recurrence_id: Some(chosen.usual_start),
            scope,
            patch: form.as_ref().map(Form::patch),
            book: None,
            release: None,
            new_uid: format!("part-{step}"),
            condition: Condition::Always,
            parts: None,
        };
        let may_be_refused =
            form.as_ref().is_some_and(|form| series.joins_weekdays(index, scope, form));
        let edited = match node.ask(request) {
            Ok(edited) => edited,
            // The next comparison shows that nothing has changed.
            Err(CommandError::Invalid { .. }) if may_be_refused => continue,
            Err(error) => panic!("{error}: {trail:#?}"),
        };
        let earlier = std::mem::replace(&mut series.meetings, meetings);
        edits += 1;
        if form.is_some() {
            let usual_start = series.meetings[index].usual_start.to_string();
            assert_eq!(edited.recurrence_id, Some(usual_start), "{trail:#?}");
        }

        if series.meetings.is_empty() || rng.below(4) == 0 {
            series.compare(&node, &trail);
            trail.push("undo".into());
            let undo = UndoEdit { id: edited.undo.unwrap() };
            node.ask(undo).unwrap_or_else(|error| panic!("{error}: {trail:#?}"));
            series.meetings = earlier;
        }
    }
    let restores = delete_and_restore(&node, rng, &mut series, &mut trail);
    Counts { edits, restores }
}

/// Deletes meetings with any scope, and restores deletions in any order. Returns the number of restores.
fn delete_and_restore(
    node: &TestNode,
    rng: &mut Rng,
    series: &mut Series,
    trail: &mut Vec<String>,
) -> usize {
    // The indexes of the meetings that each deletion removed, by its step.
    let mut deletions: BTreeMap<i8, Vec<usize>> = BTreeMap::new();
    // The step that canceled each event. An event that was canceled before these steps is not restored.
    let mut canceled_in: BTreeMap<String, i8> = BTreeMap::new();
    let canceled = |series: &Series| series.actual(node, true).into_iter().map(|(_, uid)| uid);
    let canceled_earlier: Vec<String> = canceled(series).collect();
    let mut restores = 0;

    for step in 0..DELETION_STEPS {
        let uids = series.compare(node, trail);
        let wants_restore = uids.is_empty() || rng.below(3) == 0;
        if wants_restore && !canceled_in.is_empty() {
            let choices: Vec<&String> = canceled_in.keys().collect();
            let uid = pick(rng, &choices).clone();
            let deletion = canceled_in[&uid];
            trail.push(format!("restore {uid} of step {deletion}"));
            let request = Undelete { uid, condition: Condition::Always };
            node.ask(request).unwrap_or_else(|error| panic!("{error}: {trail:#?}"));

            canceled_in.retain(|_, step| *step != deletion);
            for index in &deletions[&deletion] {
                series.meetings[*index].is_deleted = false;
            }
            restores += 1;
        } else if !uids.is_empty() {
            let position = rng.below(uids.len().min(7) as u64) as usize;
            let scope = pick(rng, &[EditScope::One, EditScope::Following, EditScope::All]);
            let all = 0..series.meetings.len();
            let live: Vec<usize> = all.filter(|at| !series.meetings[*at].is_deleted).collect();
            let usual_start = series.meetings[live[position]].usual_start;
            trail.push(format!("step {step}: delete {scope:?} from {usual_start}"));
            let request = EditEvent {
                uid: uids[position].clone(),
                recurrence_id: Some(usual_start),
                scope,
                patch: None,
                book: None,
                release: None,
                new_uid: format!("rest-{step}"),
                condition: Condition::Always,
                parts: None,
            };
            node.ask(request).unwrap_or_else(|error| panic!("{error}: {trail:#?}"));

            let removed = match scope {
                EditScope::One => &live[position..=position],
                EditScope::Following => &live[position..],
                EditScope::All => &live[..],
            };
            for index in removed {
                series.meetings[*index].is_deleted = true;
            }
            deletions.insert(step, removed.to_vec());
            for uid in canceled(series).filter(|uid| !canceled_earlier.contains(uid)) {
                canceled_in.entry(uid).or_insert(step);
            }
        }
    }
    series.compare(node, trail);
    restores
}

#[test]
fn repeated_edits_give_the_meetings_of_a_plain_list() {
    let seeds =
        std::env::var("FASTI_SERIES_SEEDS").map_or(60, |count| count.parse::<usize>().unwrap());
    let runs: Vec<Counts> = (0..seeds).map(|seed| run(seed as u64)).collect();
    let edits: usize = runs.iter().map(|counts| counts.edits).sum();
    let restores: usize = runs.iter().map(|counts| counts.restores).sum();
    assert!(restores > seeds, "only {restores} deletions were restored");
    assert!(edits > 8 * seeds, "only {edits} edits were made");
}
