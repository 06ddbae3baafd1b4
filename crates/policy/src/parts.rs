//! A policy's parts: the events that it generates to show its meetings, deadlines, amendments, stays and sign-off requests in
//! calendars.
//!
//! Parts are not in the log. Each node derives them from the version of the policy that calendars show, so they cannot
//! disagree with it.
//!
//! They differ by office, because the policy's standing does. A *marker* is an all-day event on which a period of the timeline
//! begins.

use std::collections::BTreeMap;

use fasti_base::error::Object;
use fasti_base::ids::{OfficeIdentity, ResourceId};
use fasti_events::overrides::OVERRIDES;
use fasti_events::place::{CALENDAR, REMOVED};
use fasti_events::policy_terms::Policy;
use fasti_events::status::Status;
use jiff::civil::{Date, DateTime};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::duties::{DutyState, Request};
use super::fields::{MOVES, SUSPENDED, TITLE};
use super::meeting::{Anchored, Meeting, meeting_on};
use super::timeline::{Period, Standing, Timeline};
use super::{amended_fields, amendments, display, parse_day};

/// Part UIDs begin with this. Users cannot write such events.
pub const UID_PREFIX: &str = "fasti-part-";
/// The limit on a policy's moved meetings, which each write checks. Concurrent edits can exceed it.
pub const MOVES_MAX: usize = 500;
/// The limit on a policy's deadlines, which each write checks. Concurrent edits can exceed it.
pub const DEADLINES_MAX: usize = 32;

/// The member of a part that names its policy.
pub const PART_OF: &str = "fasti:partOf";
/// The opening of the description of a meeting or deadline.
pub(super) const REQUIRED_BY: &str = "Required by policy ";
const MEETING_SUFFIX: &str = "-meeting";
const MARKER_INFIX: &str = "-from";
const SIGN_OFF_INFIX: &str = "-sign-off-";
const DAY_SUFFIX: &str = "-%Y%m%d";

/// Whether a UID is reserved for a policy's meeting or deadline.
pub fn is_part(uid: &str) -> bool {
    uid.starts_with(UID_PREFIX)
}

/// Whether a UID is that of a policy's meeting series.
pub fn is_meeting(uid: &str) -> bool {
    is_part(uid) && uid.contains(MEETING_SUFFIX)
}

/// Whether a UID is that of an office's sign-off request. Only its agenda, feeds and calendar apps have such an event.
pub fn is_sign_off(uid: &str) -> bool {
    is_part(uid) && uid.contains(SIGN_OFF_INFIX)
}

/// The prefix of the UIDs of a policy's sign-off requests.
pub fn sign_off_prefix(uid: &str) -> String {
    family(uid) + SIGN_OFF_INFIX
}

/// The prefix that the UIDs of a policy's parts share, given the policy's UID or a part's.
pub fn family(uid: &str) -> String {
    match uid.strip_prefix(UID_PREFIX).and_then(|rest| rest.split_once('-')) {
        Some((policy, _)) => format!("{UID_PREFIX}{policy}"),
        None => format!("{UID_PREFIX}{}", digest(uid)),
    }
}

/// The UID of a part's policy.
pub fn parent(part: &Object) -> Option<&str> {
    part.get(PART_OF)?.get("uid")?.as_str()
}

/// The room that a meeting books.
pub fn room(part: &Object) -> Option<ResourceId> {
    part.get(PART_OF)?.get("room")?.as_str()?.parse().ok()
}

/// Whether a UID is that of a meeting or a deadline, and not of a marker or a sign-off request.
pub fn is_required(uid: &str) -> bool {
    is_part(uid) && !uid.contains(MARKER_INFIX) && !is_sign_off(uid)
}

/// The description of a policy's meeting or deadline.
pub(super) fn requirement(id: &str) -> String {
    format!("{REQUIRED_BY}{id}.")
}

/// The parts of one version of a policy at an office, with their UIDs. Each follows the terms and standing of its own day.
pub fn of(
    uid: &str,
    policy: &Object,
    timeline: &Timeline,
    office: &OfficeIdentity,
) -> Vec<(String, Object)> {
    let Some(terms) = Policy::of(policy) else { return Vec::new() };
    let id = terms.id().unwrap_or(uid);
    let parent = Parent { uid, id, policy };
    let titles = Titles::of(policy, id, timeline.first);
    let periods = timeline.periods(office);

    let mut parts = Vec::new();
    if terms.start().is_some() {
        parts = parent.meeting_parts(timeline, &periods, &titles);
    }

    for (name, day) in deadlines(policy) {
        let suffix = format!("-{}", digest(name));
        let title = format!("{name}: {}", titles.on(day));
        let applies = timeline.deadline_applies(office, day);
        parts.push(parent.part(&suffix, &title, applies, all_day(day)));
    }

    for Marker { day, change, fields } in markers(policy, &periods) {
        let suffix = format!("{MARKER_INFIX}{}", day_suffix(day));
        let title = format!("{change}: {}", titles.on(day));
        let description = format!("Policy {id} changes on this day.{fields}");
        let mut event = all_day(day);
        event.insert("description".into(), json!(description));
        parts.push(parent.part(&suffix, &title, true, event));
    }
    parts
}

/// The UID and the event that show an office's sign-off request on its due date, unless it needs no sign-off.
pub fn sign_off(
    uid: &str,
    policy: &Object,
    title: &str,
    request: &Request,
    state: DutyState,
) -> Option<(String, Object)> {
    let label = match state {
        DutyState::Open => "Sign-off due",
        DutyState::Overdue => "Sign-off overdue",
        DutyState::Missed => "Sign-off missed",
        DutyState::Signed | DutyState::Late => "Signed off",
        DutyState::NotRequired => return None,
    };
    let id = super::id_in(uid, policy)?;
    let terms = match request.period {
        amendments::ORIGINAL => format!("policy {id}"),
        day => format!("the terms of policy {id} from {day}"),
    };
    let mut event = all_day(request.due);
    event.extend(policy.get(CALENDAR).map(|calendar| (CALENDAR.to_owned(), calendar.clone())));
    let members = [
        ("@type", json!("Event")),
        ("status", json!("confirmed")),
        ("title", json!(format!("{label}: {title}"))),
        ("description", json!(format!("This office's last day to sign off {terms}."))),
        (PART_OF, json!({ "uid": uid, "policy": id })),
    ];
    event.extend(members.map(|(name, value)| (name.to_owned(), value)));
    Some((sign_off_prefix(uid) + &request.name(), event))
}

/// The days in `fasti:moved_meetings` that have no meeting.
pub fn stray_moves(policy: &Object) -> Vec<Date> {
    let has_meeting = meeting_days(policy);
    moves(policy).into_keys().filter(|day| !has_meeting(*day)).collect()
}

/// Tells whether the rule has a meeting on a day. The policy need not be in force then, because the meeting can move.
pub(super) fn meeting_days(policy: &Object) -> impl Fn(Date) -> bool {
    let timeline = Timeline::of(policy);
    let meetings = Meeting::by_period(policy, timeline.first);
    move |day| {
        meeting_on(&meetings, day).is_some_and(|Anchored { meeting, anchor }| {
            meeting.schedule(*anchor, (day, Some(day)), &BTreeMap::new()).is_some()
        })
    }
}

/// The day on which a meeting's series takes over, unless that is the policy's first day.
pub(super) fn series_day(uid: &str) -> Option<Date> {
    Date::strptime(DAY_SUFFIX, uid.split_once(MEETING_SUFFIX)?.1).ok()
}

/// The policy from which parts are derived.
struct Parent<'a> {
    uid: &'a str,
    id: &'a str,
    policy: &'a Object,
}

impl Parent<'_> {
    /// The series of the policy's meeting at the office that has these periods.
    fn meeting_parts(
        &self,
        timeline: &Timeline,
        periods: &[Period],
        titles: &Titles<'_>,
    ) -> Vec<(String, Object)> {
        let is_in_force = |day| Period::is_in_force(periods, day);
        let mut series = meetings(self.policy, periods, titles, &is_in_force);

        let takes_place = !series.is_empty();
        if !takes_place {
            series = self.canceled_series(timeline, periods, titles);
        }

        let mut parts = Vec::new();
        for Series { from, title, event } in series {
            let day = if from == timeline.first { String::new() } else { day_suffix(from) };
            parts.push(self.part(&format!("{MEETING_SUFFIX}{day}"), &title, takes_place, event));
        }
        parts
    }

    /// The series that an office shows as canceled if it has no meeting.
    ///
    /// There is one whenever another office meets, because a node finds the policies that have a meeting by its own parts. For
    /// example, Boston is stayed from March, and an amendment adds a meeting in April. Boston must still know that Denver is busy.
    fn canceled_series(
        &self,
        timeline: &Timeline,
        periods: &[Period],
        titles: &Titles<'_>,
    ) -> Vec<Series> {
        if periods[0].standing != Standing::InForce {
            let whole =
                Period { from: timeline.first, until: timeline.last, standing: Standing::InForce };
            let original = meetings(self.policy, &[whole], titles, &|_| true);
            if !original.is_empty() {
                return original;
            }
        }

        let as_at_other_offices = |period: &Period| match period.standing {
            Standing::Suspended | Standing::Superseded | Standing::NotApplicable => {
                Period { standing: Standing::InForce, ..*period }
            }
            _ => *period,
        };
        let periods = Vec::from_iter(periods.iter().map(as_at_other_offices));
        meetings(self.policy, &periods, titles, &|day| Period::is_in_force(&periods, day))
    }

    /// Completes an event that has only a part's schedule and details. Returns it with its UID.
    fn part(
        &self,
        suffix: &str,
        title: &str,
        takes_place: bool,
        mut event: Object,
    ) -> (String, Object) {
        for name in ["status", CALENDAR, REMOVED, "created", "updated"] {
            if let Some(value) = self.policy.get(name) {
                event.insert(name.to_owned(), value.clone());
            }
        }
        if !takes_place {
            Status::cancel(&mut event);
        } else if Status::has_cancellation(&event) {
            // The policy was canceled, but not on this part's days.
            event.insert("status".into(), json!("confirmed"));
            event.shift_remove(REMOVED);
        }

        let link = event.entry(PART_OF).or_insert(json!({}));
        link["uid"] = json!(self.uid);
        link["policy"] = json!(self.id);

        let uid = family(self.uid) + suffix;
        event.insert("@type".into(), json!("Event"));
        event.insert("uid".into(), json!(uid));
        event.insert("title".into(), json!(title));
        event.entry("description").or_insert_with(|| json!(requirement(self.id)));
        (uid, event)
    }
}

/// A policy's title on each day, which amendments can change.
struct Titles<'a> {
    by_period: BTreeMap<Date, &'a str>,
    /// The policy ID, which stands in for a missing title.
    id: &'a str,
    first_day: Date,
}

impl<'a> Titles<'a> {
    fn of(policy: &'a Object, id: &'a str, first_day: Date) -> Self {
        let titles = amendments::values(policy, &TITLE);
        let by_period = titles.filter_map(|(day, title)| Some((day, title.as_str()?))).collect();
        Self { by_period, id, first_day }
    }

    /// A day before the policy's first, such as an early deadline, has the first day's title.
    fn on(&self, day: Date) -> &'a str {
        let latest = self.by_period.range(..=day.max(self.first_day)).next_back();
        latest.map_or(self.id, |(_, title)| title)
    }
}

/// The recurring event for a run of days with the same meeting.
struct Series {
    from: Date,
    title: String,
    event: Object,
}

/// An amendment or an interruption that concerns an office.
struct Marker {
    day: Date,
    /// The kind of change, such as "Amended".
    change: &'static str,
    /// A line for each amended field.
    fields: String,
}

/// One series for each run of days in force with the same meeting.
///
/// A moved meeting takes place if the policy is in force on its new day. It is a series by itself if no run has its regular day.
fn meetings(
    policy: &Object,
    periods: &[Period],
    titles: &Titles<'_>,
    is_in_force: &dyn Fn(Date) -> bool,
) -> Vec<Series> {
    let meetings = Meeting::by_period(policy, periods[0].from);
    // A meeting without a title of its own has the policy's, so a new title also begins a new series.
    let meeting_and_title = |day: Date| {
        let anchored = meeting_on(&meetings, day)?;
        let title = anchored.meeting.title.as_deref().unwrap_or_else(|| titles.on(day));
        Some((anchored, title))
    };
    let meeting_in = |period: &Period| match period.standing {
        Standing::InForce => meeting_and_title(period.from),
        _ => None,
    };

    // The first and last day of each series.
    let mut spans = Vec::new();
    for run in periods.chunk_by(|a, b| meeting_in(a) == meeting_in(b)) {
        if run[0].standing == Standing::InForce {
            spans.push((run[0].from, run[run.len() - 1].until));
        }
    }

    // The new starts by regular day, with `None` for a meeting that does not take place.
    let mut new_starts = BTreeMap::new();
    for (regular_day, start) in moves(policy) {
        let takes_place = is_in_force(start.date());
        new_starts.insert(regular_day, takes_place.then_some(start));
        if takes_place && !is_in_force(regular_day) {
            spans.push((regular_day, Some(regular_day)));
        }
    }

    let mut series = Vec::new();
    for (from, until) in spans {
        if let Some((Anchored { meeting, anchor }, title)) = meeting_and_title(from)
            && let Some(event) = meeting_event(meeting, *anchor, (from, until), &new_starts)
        {
            series.push(Series { from, title: title.to_owned(), event });
        }
    }
    series
}

/// A meeting's schedule and room between two days. `None` if no occurrence takes place.
fn meeting_event(
    meeting: &Meeting,
    anchor: Date,
    days: (Date, Option<Date>),
    moves: &BTreeMap<Date, Option<DateTime>>,
) -> Option<Object> {
    let mut event = meeting.schedule(anchor, days, moves)?;
    if event.contains_key(OVERRIDES) && !meeting.takes_place(anchor, days, moves) {
        return None;
    }
    if let Some(room) = &meeting.room {
        let location = json!({ "@type": "Location", "name": room.name });
        event.insert("locations".into(), json!({ "1": location }));
        event.insert(PART_OF.into(), json!({ "room": room.id }));
    }
    Some(event)
}

/// A marker for each of an office's periods that amends the terms, or that interrupts or resumes the policy.
fn markers(policy: &Object, periods: &[Period]) -> Vec<Marker> {
    let amendments = amendments::all(policy);
    let last_in_force = periods.iter().rposition(|period| period.standing == Standing::InForce);

    let mut markers = Vec::new();
    for (nth, period) in periods.iter().enumerate() {
        let is_first = nth == 0;
        let before = if is_first { Standing::InForce } else { periods[nth - 1].standing };
        let is_after_end = last_in_force.is_none_or(|last| nth > last);

        // A stay shows as a change of standing, and only at the offices that it lists.
        let mut fields =
            amendments.get(&period.from).map(|fields| amended_fields(fields)).unwrap_or_default();
        fields.shift_remove(SUSPENDED.name);

        let change = match period.standing {
            Standing::InForce if before != Standing::InForce => "In force",
            Standing::InForce if !fields.is_empty() => "Amended",
            Standing::Suspended if before != Standing::Suspended => "Suspended",
            standing if standing == before => continue,
            // The policy's own event shows where it begins and ends.
            _ if is_first || is_after_end => continue,
            _ => "Not in force",
        };
        let fields = fields.iter().map(|(name, value)| field_line(name, value)).collect();
        markers.push(Marker { day: period.from, change, fields });
    }
    markers
}

fn field_line(name: &str, value: &Value) -> String {
    format!("\n{}: {}", display::label(name), display::describe(name, value))
}

/// The new start of each moved meeting, by its regular day.
pub(super) fn moves(policy: &Object) -> BTreeMap<Date, DateTime> {
    let all =
        MOVES.value(policy).and_then(Value::as_object).into_iter().flatten().take(2 * MOVES_MAX);
    all.filter_map(|(day, start)| Some((parse_day(day)?, start.as_str()?.parse().ok()?))).collect()
}

fn all_day(day: Date) -> Object {
    Object::from_iter([
        ("start".to_owned(), json!(format!("{day}T00:00:00"))),
        ("duration".to_owned(), json!("P1D")),
        ("showWithoutTime".to_owned(), json!(true)),
        ("freeBusyStatus".to_owned(), json!("free")),
    ])
}

fn day_suffix(day: Date) -> String {
    day.strftime(DAY_SUFFIX).to_string()
}

/// The readable deadlines, by name. Concurrent edits can exceed the limit for one edit.
pub fn deadlines(policy: &Object) -> Vec<(&str, Date)> {
    let all = policy.get(Policy::FIELD).and_then(|terms| terms.get("deadlines")?.as_object());
    let mut deadlines: Vec<(&str, Date)> = all
        .into_iter()
        .flatten()
        .filter_map(|(name, day)| Some((name.as_str(), parse_day(day.as_str()?)?)))
        .collect();
    deadlines.sort_unstable();
    deadlines.truncate(4 * DEADLINES_MAX);
    deadlines
}

fn digest(text: &str) -> String {
    hex::encode(&Sha256::digest(text)[..12])
}
