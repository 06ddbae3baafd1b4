//! After a write, reading back gives what was sent, unless an outcome names the field. No warning excuses a field.

use std::collections::BTreeSet;

use jiff::civil::{Date, DateTime};
use serde_json::{Value, json};

use super::{Fault, Findings, Rule};
use crate::histories::icalendar::{Calendar, Occurrence};
use crate::histories::step::{Actor, Edit, Fields, Office, POLICIES, policy_uid};
use crate::histories::stored::Terms;
use crate::histories::views::{self, Snapshot, plain, without_label};
use crate::histories::world::{Response, World, day, items, text};

/// The input of an edit in a calendar that is neither the organizer's nor known to be an invitee's.
pub(crate) const UNINVITED_COPY: &str = "another organizer's event in a synced calendar";

pub(crate) const fn fault(input: &'static str) -> Fault {
    Fault(Rule::WritesReadBack, input)
}

/// The fields of a publication that are no terms of a day.
const OPTIONS: [&str; 4] = ["fasti:from", "fasti:review", "fasti:amendments", "fasti:replaces"];

/// The values that must read back. An outcome for `rates/lunch` does not excuse `rates/dinner`.
pub(crate) fn applied(fields: &Fields, response: &Response) -> Fields {
    let mut fields = fields.clone();
    for outcome in items(&response.json["outcomes"]) {
        if holds_back(text(&outcome["outcome"]), response) {
            remove(&mut fields, text(&outcome["field"]));
        }
    }
    fields
}

/// Removes the value at a path, and each object that this leaves empty.
fn remove(fields: &mut Fields, path: &str) {
    let (name, rest) = path.split_once('/').unwrap_or((path, ""));
    if !rest.is_empty()
        && let Some(Value::Object(members)) = fields.get_mut(name)
    {
        remove(members, rest);
        if !members.is_empty() {
            return;
        }
    }
    fields.shift_remove(name);
}

/// Whether an outcome says that a field or one of its members was not written, or awaits approval although the write does not.
pub(crate) fn is_held_back(name: &str, response: &Response) -> bool {
    outcomes_of(name, response).any(|outcome| holds_back(outcome, response))
}

fn holds_back(outcome: &str, response: &Response) -> bool {
    match outcome {
        "not_applied" => true,
        "pending" => !response.is_pending(),
        _ => false,
    }
}

/// The outcomes of a field and of its members.
pub(crate) fn outcomes_of<'a>(name: &str, response: &'a Response) -> impl Iterator<Item = &'a str> {
    let is_about_field =
        move |outcome: &&Value| text(&outcome["field"]).split('/').next() == Some(name);
    let all = items(&response.json["outcomes"]).iter();
    all.filter(is_about_field).map(|outcome| text(&outcome["outcome"]))
}

/// Whether an undo succeeded, and names no field that it kept and no event at which it failed.
pub(crate) fn is_undo_complete(response: &Response) -> bool {
    let is_undone = |event: &Value| items(&event["kept"]).is_empty() && event["problem"].is_null();
    response.is_success() && items(&response.json["events"]).iter().all(is_undone)
}

/// The changed cells of an imported row that must read back. An import has messages about its rows in place of outcomes.
///
/// `before` and `after` are the policy's resource.
pub(crate) fn imported(
    world: &mut World,
    by: Actor,
    policy: &str,
    [before, after]: [&Value; 2],
    cells: &Fields,
    report: &Response,
) -> Fields {
    // A row is refused whole, for example if its policy was erased or belongs to another source.
    if is_row_refused(policy, report) && before["etag"] == after["etag"] {
        return Fields::new();
    }

    // A value that the policy had earlier comes from an outdated file. Only a day can recur, because texts are unique.
    let path = format!("/v1/events/{}/history?limit=1000", text(&after["uid"]));
    let history = world.find(by.0.operator(), &path).to_string();
    let keeps_edits = counts(report, "kept") && has_row_message(policy, "value_kept", report);
    let mut cells = cells.clone();
    cells.retain(|name, value| {
        let is_outdated = name == "start_date" && history.contains(text(value));
        !(is_outdated && keeps_edits)
    });
    cells
}

/// Whether an import counts a row as pending, and this policy awaits an approval. `policy` is its resource.
pub(crate) fn is_row_pending(policy: &Value, report: &Response) -> bool {
    let is_unadopted = ["draft", "proposed", "rejected"].contains(&text(&policy["stage"]));
    counts(report, "pending") && (is_unadopted || policy["changed"] == true)
}

/// Whether an import lists a policy's row among its problems, or counts it as skipped.
fn is_row_refused(policy: &str, report: &Response) -> bool {
    let has_problem =
        items(&report.json["problems"]).iter().any(|problem| problem["item"] == policy);
    let is_skipped = counts(report, "skipped") && has_row_message(policy, "row_skipped", report);
    has_problem || is_skipped
}

/// A count does not say which rows it includes, so it needs a message with the row's ID.
fn has_row_message(policy: &str, code: &str, report: &Response) -> bool {
    let mut messages = items(&report.json["warnings"]).iter();
    messages.any(|message| message["item"] == policy && message["code"] == code)
}

fn counts(report: &Response, name: &str) -> bool {
    report.json[name].as_u64().is_some_and(|count| count > 0)
}

/// The fields that were sent are terms on their day.
pub(crate) fn terms(input: &'static str, fields: &Fields, terms: &Value, findings: &mut Findings) {
    let (sent, found) = (plain(&json!(fields)), plain(&terms["payload"]));
    for name in fields.keys().filter(|name| !OPTIONS.contains(&name.as_str())) {
        // Null removes one key of an object, and the others stay.
        let members = fields[name].as_object().into_iter().flatten();
        let removed = Vec::from_iter(members.filter(|(_, value)| value.is_null()));
        let only_removes = !removed.is_empty() && !sent.contains_key(name);
        if removed.iter().any(|(key, _)| !terms["payload"][name][key].is_null())
            || !only_removes && !contains(found.get(name), sent.get(name))
        {
            let (day, sent, found) = (&terms["on"], sent.get(name), found.get(name));
            findings.add(
                fault(input),
                format!("{name} on {day} is {}, not {}", json!(found), json!(sent)),
            );
        }
    }
    for removed in
        fields.get("fasti:amendments").and_then(Value::as_object).into_iter().flat_map(Fields::keys)
    {
        let mut amendments =
            items(&terms["timeline"]).iter().flat_map(|period| items(&period["amendments"]));
        if amendments.any(|day| day == removed) {
            findings.add(fault(input), format!("The amendment of {removed} remains"));
        }
    }
}

/// A change that awaits approval is in the working copy: on its day, or for a correction in the period that it corrects.
pub(crate) fn working_copy(
    world: &mut World,
    by: Actor,
    policy: &str,
    input: &'static str,
    fields: &Fields,
    findings: &mut Findings,
) {
    let copy = Terms::of(&world.find(by, &format!("/v1/events/{}", policy_uid(policy))));
    let (sent, from) = (plain(&json!(fields)), fields.get("fasti:from").and_then(day));
    for (name, value) in sent.iter().filter(|(name, _)| !OPTIONS.contains(&name.as_str())) {
        let periods = copy.values(name).into_iter().map(|(day, _)| day);
        let days = from.map_or_else(|| periods.collect(), |from| vec![from]);
        let stored =
            Vec::from_iter(days.into_iter().map(|day| plain(&json!({ name: copy.on(day, name) }))));
        if !stored.iter().any(|stored| contains(stored.get(name), Some(value))) {
            findings.add(
                fault(input),
                format!("The working copy has {}, not {name}: {value}", json!(stored)),
            );
        }
    }
}

/// An import states the policy's standing, and a row that is not active puts no policy into force.
pub(crate) fn edition(
    policy: &str,
    status: &str,
    response: &Response,
    snapshots: [&Snapshot; 2],
    findings: &mut Findings,
) {
    let [before, after] = snapshots.map(|snapshot| {
        snapshot
            .policies
            .get(policy)
            .map_or("draft", |report| text(&report["compliance"]["standing"]))
    });
    let stated = response.json["standings"].as_object().and_then(|counts| counts.keys().next());
    // The file has only this row.
    let is_held = ["pending", "kept"].into_iter().any(|name| counts(response, name));
    let is_applied = response.is_success() && !is_held && !is_row_refused(policy, response);
    let is_kept_in_force = status == "Repealed" && after == "in_force" && is_applied;
    if stated.is_some_and(|stated| stated != after)
        || status != "Active" && before == "draft" && after == "in_force"
        || is_kept_in_force
    {
        let evidence = format!("{policy} went from {before} to {after}: {}", response.json);
        findings.add(fault("an import's status"), evidence);
    }
}

/// A change that awaits approval binds no office yet.
pub(crate) fn nothing_in_force(before: &Snapshot, after: &Snapshot, findings: &mut Findings) {
    let [before, after] = [before, after].map(|snapshot| summary(&POLICIES, snapshot));
    findings.compare_sets(fault("a pending change takes effect"), "The report", &before, &after);
}

pub(crate) fn cancellation(
    input: &'static str,
    policy: &str,
    after: &Snapshot,
    findings: &mut Findings,
) {
    for office in Office::ALL {
        if let Some(day) = after.periods(policy, office).in_force().range(after.today..).next() {
            findings.add(fault(input), format!("{policy} is still in force at {office} on {day}"));
        }
    }
}

/// A decision that is refused as invalid names a member of its request, which the user can correct.
pub(crate) fn refusal(request: &Value, response: &Response, findings: &mut Findings) {
    let member = response.json["path"].as_str().and_then(|path| path.split('/').next());
    if response.status == 422 && member.is_none_or(|name| request.get(name).is_none()) {
        findings.add(
            fault("a refused decision"),
            format!("The error is about no part of {request}: {}", response.json["detail"]),
        );
    }
}

pub(crate) fn decision(
    world: &mut World,
    by: Actor,
    id: &str,
    action: &str,
    after: &Snapshot,
    findings: &mut Findings,
) {
    let policy = world.get(by, &format!("/v1/policies/{id}"));
    let (state, is_changed) = (text(&policy["state"]), policy["changed"] == true);
    let is_done = match action {
        "approve" => {
            let content = policy.get("content_today").unwrap_or(&policy["content"]);
            let title = &policy["terms"]["payload"]["title"];
            ["approved", "superseded"].contains(&state)
                && !is_changed
                && (title.is_null() || *title == content["title"])
        }
        "reject" => !is_changed && items(&policy["proposed"]).is_empty(),
        "sign-off" => !items(&after.row(id, by.0)["sign_offs"]).is_empty(),
        "revoke" => return cancellation("a revocation", id, after, findings),
        _ => true,
    };
    if !is_done {
        findings.add(
            fault("a decision"),
            format!("After {action}, {id} is {state}, with changed: {is_changed}"),
        );
    }
}

/// Undoing the last write restores the terms from before it.
pub(crate) fn undo(before_write: &Snapshot, after: &Snapshot, findings: &mut Findings) {
    let [before, after] = [before_write, after].map(|snapshot| summary(&POLICIES, snapshot));
    findings.compare_sets(fault("an undo"), "The report", &before, &after);
}

/// An ordinary event has the fields that were sent.
pub(crate) fn event(
    world: &mut World,
    by: Actor,
    uid: &str,
    sent: &Fields,
    findings: &mut Findings,
) {
    let found = world.find(by, &format!("/v1/events/{uid}"));
    for (name, value) in
        sent.iter().filter(|(name, value)| !contains(found.get(*name), Some(value)))
    {
        findings.add(fault("an event"), format!("{name} of {uid} is {}, not {value}", found[name]));
    }
}

/// One person's edit of a calendar: the object before it, and the objects that the app saved.
pub(crate) struct CalendarEdit<'a> {
    pub(crate) input: &'static str,
    pub(crate) original: Option<&'a Calendar>,
    pub(crate) saved: &'a [Calendar],
    pub(crate) before: &'a BTreeSet<Occurrence>,
    pub(crate) edit: &'a Edit,
    /// Whether the item's previous edit was of the same kind.
    pub(crate) is_repeat: bool,
    /// The working copy of the item's policy after the edit, or null.
    pub(crate) working_copy: &'a Value,
    /// The same at the other offices that sync this calendar. During a partition, only one of them may have submitted the edit.
    pub(crate) other_working_copies: &'a [Value],
    /// Whether it moves a policy, which then shows the title that applies on its new first day.
    pub(crate) moves_policy: bool,
}

impl CalendarEdit<'_> {
    /// The calendar keeps the edit, or the item that replaces it has a note.
    pub(crate) fn check(&self, after: &[&Calendar], findings: &mut Findings) {
        let original = self.original.map(Calendar::occurrences).unwrap_or_default();
        let saved = views::occurrences(self.saved);
        // The product may give the result other UIDs, and adds its own labels.
        let name = |item: &Occurrence| match self.moves_policy {
            true => item.uid.clone(),
            false => without_label(&item.title).to_owned(),
        };
        let entries = |all: &BTreeSet<Occurrence>| {
            BTreeSet::from_iter(all.iter().map(|item| (item.start, name(item))))
        };
        let others = entries(&(self.before - &original));
        let (original, saved) = (entries(&original), entries(&saved));
        let shown = entries(&views::occurrences(after.iter().copied()));
        let (added, removed) = (&saved - &original, &(&original - &saved) - &others);
        let old = self.original.map(Calendar::notes).unwrap_or_default();
        let current =
            after.iter().filter(|object| Some(object.uid()) == self.original.map(Calendar::uid));
        let notes = Vec::from_iter(current.flat_map(|object| object.notes()));
        if notes.iter().any(|note| self.is_described_by(note, !old.contains(note), &added)) {
            return;
        }
        // A note that dates the edit excuses only the earlier meetings.
        let from = notes.iter().find_map(|note| day(&json!(note.split_once("applies from ")?.1)));
        let [expected, actual] =
            [added.clone(), &(&added | &removed) & &shown].map(|mut entries| {
                entries.retain(|(start, _)| Some(start.date()) >= from);
                entries
            });
        findings.compare_sets(
            fault(self.input),
            "Among the edited entries, the calendar",
            &expected,
            &actual,
        );
    }

    /// Whether a note says that this edit was undone, or truly says that it awaits approval (calendar-sync.md). A note
    /// stays until the event changes (calendar-sync.md), so a repeated edit gets no new one.
    fn is_described_by(
        &self,
        note: &str,
        is_new: bool,
        added: &BTreeSet<(DateTime, String)>,
    ) -> bool {
        if is_new && note.contains("undone") {
            return true;
        }
        let is_meeting =
            !self.working_copy.is_null() && self.original.is_some_and(Calendar::is_series);
        let has = |text: String| {
            let mut copies = self.other_working_copies.iter().chain([self.working_copy]);
            copies.any(|copy| copy.to_string().contains(&text))
        };
        let first = added.first().map(|(start, _)| *start).unwrap_or_default();
        // This reason holds for every edit, and a note stays until the event changes.
        if self.input == UNINVITED_COPY && note.contains("only the event's organizer") {
            return true;
        }
        let is_submitted = match self.edit {
            // Calendars can change only a meeting's time and rule.
            Edit::Rename(_) | Edit::Delete | Edit::DeleteOne(_) if is_meeting => {
                return self.is_repeat && note.contains("was undone");
            }
            Edit::Delete if self.working_copy.is_null() => {
                return self.is_repeat && note.contains("was undone");
            }
            Edit::CutAndPaste { .. } if self.is_repeat && note.contains("was undone") => {
                return true;
            }
            Edit::Reschedule(hour) | Edit::Split(_, hour, _) if is_meeting => {
                has(format!("\"{hour:02}:00"))
            }
            Edit::MoveOne(_) | Edit::CutAndPaste { .. } => has(first.strftime("%FT%R").to_string()),
            Edit::Reschedule(_) => day(&self.working_copy["start"]) == Some(first.date()),
            Edit::Rename(title) => has(title.clone()),
            Edit::Delete => self.working_copy["status"] == "cancelled",
            _ => false,
        };
        is_submitted && note.contains("approval")
    }
}

/// Objects merge with earlier values, and Fasti may add members to them.
fn contains(found: Option<&Value>, sent: Option<&Value>) -> bool {
    match (found, sent) {
        (Some(Value::Object(found)), Some(Value::Object(sent))) => {
            sent.iter().all(|(name, value)| contains(found.get(name), Some(value)))
        }
        (Some(Value::Array(found)), Some(Value::Array(sent))) => {
            found.len() == sent.len()
                && found.iter().zip(sent).all(|(found, sent)| contains(Some(found), Some(sent)))
        }
        // A room is sent by its name.
        (Some(Value::Object(found)), Some(name @ Value::String(_))) => {
            found.get("name") == Some(name)
        }
        // A local time may gain seconds.
        (Some(Value::String(found)), Some(Value::String(sent))) => {
            found == sent || *found == format!("{sent}:00")
        }
        _ => found == sent,
    }
}

/// The periods in which each policy binds each office, and its terms today.
fn summary(policies: &[&str], snapshot: &Snapshot) -> BTreeSet<String> {
    let mut lines = BTreeSet::new();
    for (policy, office) in
        policies.iter().flat_map(|&policy| Office::ALL.map(|office| (policy, office)))
    {
        let days: BTreeSet<Date> = snapshot.periods(policy, office).in_force();
        if let Some((first, last)) = days.first().zip(days.last()) {
            lines.insert(format!(
                "{policy} binds {office} on {} days from {first} to {last}",
                days.len()
            ));
            let compliance = &snapshot.policies[policy]["compliance"];
            let fields = items(&compliance["fields"]).iter();
            lines.extend(
                fields.map(|field| format!("{policy} has {}: {}", field["name"], field["text"])),
            );
            lines.insert(format!("{policy} is titled {}", compliance["title"]));
        }
    }
    lines
}

/// The day on which a write's fields apply.
pub(crate) fn day_of(fields: &Fields, default: Date) -> Date {
    fields.get("fasti:from").and_then(day).unwrap_or(default)
}
