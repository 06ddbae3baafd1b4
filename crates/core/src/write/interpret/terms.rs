//! Validates edits to a policy's terms and amendments, and resolves the names in them.
//!
//! - A *term* is a field of a policy, such as its audience. An *amendment* sets terms from a given day, and a *stay* is an
//!   amendment that suspends the policy.
//! - A value's *stored form* is the validated and normalized one that goes into the log. For example, the office name
//!   "Denver" is stored with that office's first key.
//! - The *sides* of a conflict are a field's concurrent values. They are *offered* to the user, who chooses one.
//!
//! The `keep_*` functions stop an edit from taking effect without an approval. They add the field `marks::REVIEW_PATH` to
//! it, which makes the edit a proposal.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::level::{Feature, Level};
use fasti_events::event::LeafExt as _;
use fasti_events::event::{self, FieldEdits, Flat, Leaf};
use fasti_policy::amendments::{self, AMENDMENTS_MAX};
use fasti_policy::fields::{AMENDMENTS, DEADLINES, Kind, MOVES, Scope, Term};
use fasti_policy::meeting::Meeting;
use fasti_policy::parts::{DEADLINES_MAX, MOVES_MAX};
use fasti_policy::{TIMELINES, dating, documents, marks, selection};
use fasti_replication::replica::Replica;
use fasti_replication::statement::Role;
use jiff::civil::DateTime;
use serde_json::{Value, json};

use super::target::Target;
use crate::state::CalendarState;
use crate::state::rules::conflicts::{nested, outdated, sides};
use crate::state::rules::record::PolicyRecord;
use crate::state::rules::{adoption, bookings, office_names};

const NAME_BYTES_MAX: usize = 100;

/// Release 0.1 would store these terms, but its calendars would ignore them.
const TERMS: Feature =
    Feature { name: "meetings, deadlines and audiences of policies", level: Level(2) };

/// Validates the edits and returns them in their stored form, without those that only repeat a stored value. `fields` is
/// the event before them.
pub(super) fn resolve(
    log: &Replica,
    calendars: &CalendarState,
    fields: &Flat,
    mut edits: FieldEdits,
) -> Result<FieldEdits, CommandError> {
    // Another spelling of the same value is no change.
    edits.retain(|path, new| {
        !fields.get(path).zip(new.as_ref()).is_some_and(|(old, new)| old.means(new))
    });

    let written = edits.iter().filter(|(path, _)| level_of(path) > Level::BASE);
    let written =
        Vec::from_iter(written.filter_map(|(path, leaf)| Some((path.clone(), leaf.clone()?))));
    if written.is_empty() {
        return Ok(edits);
    }

    for (path, leaf) in written {
        let feature = if level_of(&path) > TERMS.level { TIMELINES } else { TERMS };
        log.levels().require(log.graph(), feature)?;
        let stored = validate(log, calendars, &path, leaf)?;
        if is_unchanged(log, &path, fields.get(&path), stored.as_ref()) {
            edits.remove(&path);
        } else {
            edits.insert(path, stored);
        }
    }

    check_counts(fields, &event::edited(fields.clone(), &edits))?;
    Ok(edits)
}

/// The feature level that a write to this path requires.
fn level_of(path: &str) -> Level {
    if path.starts_with(event::AMENDMENTS) || marks::is_mark(path) {
        return TIMELINES.level;
    }
    Term::at(path).map_or(Level::BASE, |term| term.level)
}

/// Whether two stored forms mean the same. Two lists of offices can name the same offices differently, as after a renaming.
fn is_unchanged(log: &Replica, path: &str, old: Option<&Leaf>, new: Option<&Leaf>) -> bool {
    let names_offices =
        Term::at(path).is_some_and(|term| matches!(term.kind, Kind::Offices | Kind::Stay));
    match (old, new) {
        _ if old == new => true,
        (Some(old), Some(new)) if names_offices => {
            office_names::is_repeat(log, &old.to_json(), &new.to_json())
        }
        _ => false,
    }
}

/// Refuses too many deadlines, moves or amendments. A policy that is already over a limit, as after a merge, stays editable.
fn check_counts(before: &Flat, after: &Flat) -> Result<(), CommandError> {
    let limits = [(DEADLINES, DEADLINES_MAX), (MOVES, MOVES_MAX), (AMENDMENTS, AMENDMENTS_MAX)];
    for (term, max) in limits {
        let count = |fields: &Flat| {
            let keys = fields.keys().filter_map(|path| term.rest_of(path)?.split('/').nth(1));
            BTreeSet::from_iter(keys).len()
        };
        if count(after) > count(before).max(max) {
            let problem = format!("a policy has at most {max} {}", term.label.to_lowercase());
            return Err(invalid(&term.path(), problem));
        }
    }
    Ok(())
}

/// Returns the edits that resolve a conflict in an amendment. `choice` is the user's value, and `patch` sets `path` to it.
///
/// If the conflict is between an edit of the amendment and its removal, `choice` is "keep" or "remove" instead.
pub(super) fn choose(
    log: &Replica,
    calendars: &CalendarState,
    target: &Target<'_>,
    path: &str,
    patch: &Object,
    choice: &Value,
) -> Result<FieldEdits, CommandError> {
    let uid = target.uid();
    let fields = target.fields();
    let Some(day) = marks::removal(path) else {
        let chosen = event::replace(&Flat::new(), &event::flatten(patch)?);
        let mut edits = resolve(log, calendars, fields, event::carried_over(fields, &chosen))?;
        edits.entry(path.to_owned()).or_insert_with(|| fields.get(path).cloned());

        let scope = adoption::Scope::now(log, calendars);
        // Null would otherwise clear the term, although the offered side only took it out of the amendment.
        if choice.is_null() && sides::of(scope, uid, path).iter().any(|(_, leaf)| leaf.is_none()) {
            edits.insert(path.to_owned(), None);
        }

        keep_choice_pending(log, calendars, uid, path, &mut edits);
        if outdated::open(scope, uid)
            .iter()
            .any(|found| found.path() == path && found.awaits_approval(scope, uid))
        {
            edits.insert(marks::REVIEW_PATH.into(), Some(Leaf::Text(marks::PROPOSAL.into())));
        }
        return Ok(edits);
    };

    match choice.as_str() {
        Some("keep") => Ok([(path.to_owned(), None)].into()),
        Some("remove") => Ok(marks::under(fields, &amendments::path_in(day, ""))
            .map(|path| (path.clone(), None))
            .collect()),
        _ => Err(invalid("keep", "expected \"keep\" or \"remove\"")),
    }
}

/// Returns the edits that resolve a conflict between a plain value and an object, such as `5000` and `{"amount": 100}`. The
/// two are stored under different paths, so the edits remove all of those and then write the chosen value.
pub(super) fn choose_whole(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    path: &str,
    patch: &Object,
) -> Result<FieldEdits, CommandError> {
    let found = nested::listed(adoption::Scope::now(log, calendars), uid, path);
    let members = found.into_iter().flat_map(|found| found.members);
    let mut edits: FieldEdits = members.chain([path.to_owned()]).map(|path| (path, None)).collect();

    let mut chosen = event::flatten(patch)?;
    chosen.retain(|other, _| selection::covers(path, other));
    let empty = Flat::new();
    edits.extend(resolve(log, calendars, &empty, event::replace(&empty, &chosen))?);
    Ok(edits)
}

/// Makes a conflict's resolution await approval if the conflict involves an edit that does, and the chosen side differs
/// from the adopted value. Choosing that side would otherwise publish a proposal without an approval.
///
/// This applies only to a policy that was published and never approved.
pub(super) fn keep_choice_pending(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    path: &str,
    edits: &mut FieldEdits,
) {
    let record = PolicyRecord::now(log, calendars, uid);
    let Some(adopted) = record.adopted() else { return };
    if record.lifecycle.was_approved() || record.lifecycle.held_back().is_empty() {
        return;
    }

    let chosen = edits.get(path).and_then(Option::as_ref);
    let offered = sides::of(record.scope, uid, path);
    let mut authors =
        offered.iter().map(|(at, _)| *at).chain(sides::writers(record.scope, uid, path));
    if offered.iter().any(|(_, leaf)| leaf.as_ref() == chosen)
        && authors.any(|at| record.lifecycle.holds_back(at))
        && event::flatten(adopted.content()).is_ok_and(|adopted| adopted.get(path) != chosen)
    {
        edits.insert(marks::REVIEW_PATH.into(), Some(Leaf::Text(marks::PROPOSAL.into())));
    }
}

/// Refuses a change to a stay, unless this office created the policy or is an approver.
pub(super) fn check_stay(
    log: &Replica,
    calendars: &CalendarState,
    target: &Target<'_>,
    edits: &FieldEdits,
) -> Result<(), CommandError> {
    let is_stay = |path: &String| Term::at(path).is_some_and(|term| term.kind == Kind::Stay);
    if !edits.keys().any(is_stay) || log.has_role(Role::Approver) {
        return Ok(());
    }
    match adoption::Scope::now(log, calendars).creator(target.uid()) {
        Some(creator) if creator != log.origin() => Err(CommandError::NotAllowed(format!(
            "only {}, which created this policy, or an approver office can begin or end a stay",
            log.current_name(&creator.first_key())
        ))),
        _ => Ok(()),
    }
}

/// Makes an edit on a branch await approval where an edit of the current version would. A *branch* holds an edit of an
/// earlier version, such as the one that a synced calendar had.
///
/// Adoption reads only an edit's ancestors, and a branch's ancestors may not include the setting that requires approval, or
/// the policy's revocation. Without a common version, they do not even include the draft or the first proposal.
pub(super) fn keep_branch_pending(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    edits: &mut FieldEdits,
) {
    let record = PolicyRecord::now(log, calendars, uid);
    let is_unpublished = record.scope.edits(uid).iter().all(|at| record.lifecycle.holds_back(*at));
    if is_unpublished || calendars.settings().requires_approval(log.graph(), &|_| true) {
        edits.insert(marks::REVIEW_PATH.into(), Some(Leaf::Text(marks::PROPOSAL.into())));
    } else {
        keep_revoked_past(log, calendars, uid, edits);
    }
}

/// Makes edits of a revoked policy await approval. If it was never approved, they would otherwise change its past terms.
pub(super) fn keep_revoked_past(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    edits: &mut FieldEdits,
) {
    if calendars.approvals().knows(uid)
        && log.levels().active() >= TIMELINES.level
        && edits.keys().any(|path| amendments::is_substantive(path))
        && is_revoked_publication(&PolicyRecord::now(log, calendars, uid))
    {
        edits.insert(marks::REVIEW_PATH.into(), Some(Leaf::Text(marks::PROPOSAL.into())));
    }
}

/// Makes edits await approval if a change to the first or last day of a never-approved policy is already pending.
///
/// The caller uses this when it derives a last day that the user did not set. That day follows from the pending days, and
/// would otherwise take effect at once.
pub(super) fn keep_days_pending(
    log: &Replica,
    calendars: &CalendarState,
    uid: &str,
    edits: &mut FieldEdits,
) {
    let record = PolicyRecord::now(log, calendars, uid);
    let [adopted, working] =
        [record.timeline(), record.working_timeline()].map(|days| (days.first, days.last));
    if record.lifecycle.was_only_published() && adopted != working {
        edits.insert(marks::REVIEW_PATH.into(), Some(Leaf::Text(marks::PROPOSAL.into())));
    }
}

/// Whether the policy was adopted without an approval, and an approver has since revoked or rejected it.
fn is_revoked_publication(record: &PolicyRecord<'_>) -> bool {
    record.lifecycle.was_only_published() && record.lifecycle.is_refused()
}

/// Returns the stored form of a stay: `true` for all offices, a list for some, or `false` for none. Null and an empty list
/// become `false`.
pub(super) fn stay(log: &Replica, path: &str, value: &Value) -> Result<Leaf, CommandError> {
    match value {
        Value::Bool(_) | Value::Null => Ok(Leaf::Bool(value == true)),
        Value::Array(_) => Ok(offices(log, path, value)?.unwrap_or(Leaf::Bool(false))),
        _ => Err(invalid(
            path,
            "expected true, false or a list of office names, such as [\"Denver\"]",
        )),
    }
}

/// Returns the stored form of a value from a payload, or null if the value removes the field. `None` if it is invalid.
pub(crate) fn stored_form(
    log: &Replica,
    calendars: &CalendarState,
    path: &str,
    leaf: Leaf,
) -> Option<Value> {
    Some(validate(log, calendars, path, leaf).ok()?.map_or(Value::Null, |leaf| leaf.to_json()))
}

/// Checks one value, and returns its stored form. `None` removes the field.
fn validate(
    log: &Replica,
    calendars: &CalendarState,
    path: &str,
    leaf: Leaf,
) -> Result<Option<Leaf>, CommandError> {
    let is_amended = path.starts_with(event::AMENDMENTS);
    let value = leaf.to_json();
    let name = amendments::locate(path).map(|(_, name)| name);
    let refuse = |problem: &str| Err(invalid(path, problem));

    // A payload has no inline documents, so an edit of the event can ask to await approval too.
    if path == marks::REVIEW_PATH && value == marks::PROPOSAL {
        return Ok(Some(leaf));
    }
    if marks::is_mark(path) {
        return refuse("this name is reserved");
    }
    if is_amended && name.is_none() {
        return refuse("expected fields by day, such as {\"2027-07-01\": {\"limit\": 75}}");
    }

    let Some(term) = Term::at(path) else { return Ok(Some(leaf)) };
    let stored = match term.kind {
        _ if is_amended && term.scope != Scope::Dated => {
            return refuse("an amendment cannot change this field");
        }
        Kind::Deadlines | Kind::Moves | Kind::Amendments
            if path == term.path() && value == json!({}) =>
        {
            None
        }
        _ if term.scope == Scope::Directive => return refuse("set this in a publication"),
        Kind::Offices | Kind::Meeting | Kind::Day | Kind::Documents if value.is_null() => None,
        Kind::Meeting if name != Some(term.name) => return refuse("expected one meeting"),
        Kind::Documents if name != Some(term.name) => return refuse(documents::EXPECTED),
        _ if term.scope == Scope::Dated && name != Some(term.name) => {
            return refuse("unexpected object");
        }
        Kind::Offices => offices(log, path, &value)?,
        Kind::Documents => documents::stored(path, &value)?,
        Kind::Meeting => meeting(calendars, path, &value)?,
        Kind::Day | Kind::LastDay => Some(day(path, &value)?),
        Kind::Deadlines => Some(deadline(path, &value)?),
        Kind::Moves => Some(moved_meeting(path, &value)?),
        Kind::Stay if is_amended => Some(stay(log, path, &value)?),
        Kind::Stay => return refuse("a stay is an amendment; publish fasti:suspended"),
        _ if value.is_string() => Some(leaf),
        _ => return refuse("expected a string"),
    };

    // An amendment clears a term with an explicit null. Without the field, the earlier period's value would continue.
    Ok(stored.or_else(|| is_amended.then(amendments::null)))
}

/// Returns the stored form of a list of offices, or `None` for an empty list. Each office is stored with its first key,
/// which still identifies it after a key rotation or a renaming.
fn offices(log: &Replica, path: &str, list: &Value) -> Result<Option<Leaf>, CommandError> {
    let expected = || invalid(path, "expected a list of office names, such as [\"Denver\"]");
    let mut offices = BTreeMap::new();
    for office in list.as_array().ok_or_else(expected)? {
        let name = office.get("office").unwrap_or(office).as_str().ok_or_else(expected)?;
        let office = office_names::resolve(log, path, name)?;
        let key = office.identity.first_key();
        // A system that repeats its record after a renaming must change nothing.
        let name = if office.is_former_name { name.to_owned() } else { log.current_name(&key) };
        offices.insert(key, json!({ "office": key, "name": name }));
    }
    let list: Vec<Value> = offices.into_values().collect();
    Ok((!list.is_empty()).then(|| Leaf::Json(event::canonical(&Value::Array(list)))))
}

/// Returns the stored form of a policy's meeting, with its room's ID and name. The value is a list of one meeting, and an
/// empty list gives `None`.
fn meeting(
    calendars: &CalendarState,
    path: &str,
    list: &Value,
) -> Result<Option<Leaf>, CommandError> {
    let mut meeting = match list.as_array().map(Vec::as_slice) {
        Some([]) => return Ok(None),
        Some([meeting @ Value::Object(_)]) => meeting.clone(),
        _ => return Err(invalid(path, "expected one meeting")),
    };

    if let Some(room) = meeting.get_mut("room").filter(|room| !room.is_null()) {
        let name = room.get("id").unwrap_or(room).as_str();
        let name = name.ok_or_else(|| invalid(path, "room must be a name or an ID"))?;
        let id = bookings::find(calendars, name)
            .map_err(|error| invalid(&format!("{path}/room"), error.to_string()))?;
        *room = json!({ "id": id, "name": bookings::register(calendars, &id)?.description().name });
    }
    let meeting = Meeting::parse(&meeting, path)?;
    Ok(Some(Leaf::Json(event::canonical(&json!([meeting])))))
}

/// Validates one deadline. The last key of `path` is its name, and `value` is its day.
fn deadline(path: &str, value: &Value) -> Result<Leaf, CommandError> {
    match event::keys(path).collect::<Vec<_>>().as_slice() {
        [_, _, name] if name.len() <= NAME_BYTES_MAX => day(path, value),
        _ => Err(invalid(
            path,
            format!(
                "expected days by name, such as {{\"Applications due\": \"2027-05-01\"}}, with names of at most {NAME_BYTES_MAX} bytes"
            ),
        )),
    }
}

/// Validates the move of one occurrence of a policy's meeting. `path` ends in its regular day, and `value` is its new local
/// start.
fn moved_meeting(path: &str, value: &Value) -> Result<Leaf, CommandError> {
    let start = value.as_str().and_then(|text| {
        ["%Y-%m-%dT%H:%M", "%Y-%m-%dT%H:%M:00"]
            .into_iter()
            .find_map(|format| DateTime::strptime(format, text).ok())
    });
    let regular =
        MOVES.rest_of(path).and_then(|rest| fasti_policy::parse_day(rest.strip_prefix('/')?));
    let problem = "expected local times by day, such as {\"2027-05-31\": \"2027-06-01T09:00\"}";
    let start = regular.and(start).ok_or_else(|| invalid(path, problem))?;
    Ok(Leaf::Text(start.strftime("%Y-%m-%dT%H:%M").to_string()))
}

fn day(path: &str, value: &Value) -> Result<Leaf, CommandError> {
    Ok(Leaf::Text(dating::day(path, value)?.to_string()))
}
