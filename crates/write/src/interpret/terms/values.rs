//! Checks one value of a policy's term, and returns the normalized form that goes into the log.
//!
//! The table in `fasti_policy::fields` gives each term a `Kind`, which is its type, and a `Scope`. An amendment can set only the
//! terms that are `Scope::Dated`. A `Scope::Directive` is an instruction in a publication, and is never stored.

use std::collections::BTreeMap;

use fasti_base::error::{CommandError, invalid};
use fasti_events::event::{self, Leaf};
use fasti_policy::fields::{Kind, MOVES, Scope, Term};
use fasti_policy::meeting::Meeting;
use fasti_policy::{amendments, dating, documents, marks};
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::rules::{bookings, office_names};
use jiff::civil::DateTime;
use serde_json::{Value, json};

/// The limit on the name of a deadline.
const NAME_BYTES_MAX: usize = 100;

/// The JSON pointer to the room of a stored meeting, which is a list of one.
pub(super) const ROOM_POINTER: &str = "/0/room";

/// Checks one value, and returns its stored form. `None` removes the field. `old` is the value that it would replace.
pub(super) fn validate(
    state: State<'_>,
    path: &str,
    leaf: Leaf,
    old: Option<&Leaf>,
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
    // False if the path leads to a member within the term's value.
    let is_whole_value = name == Some(term.name);

    let stored = match term.kind {
        _ if is_amended && term.scope != Scope::Dated => {
            return refuse("an amendment cannot change this field");
        }
        // An empty collection is the same as none.
        Kind::Deadlines | Kind::Moves | Kind::Amendments
            if path == term.path() && value == json!({}) =>
        {
            None
        }
        _ if term.scope == Scope::Directive => return refuse("set this in a publication"),
        Kind::Offices | Kind::Meeting | Kind::Day | Kind::Documents if value.is_null() => None,
        Kind::Meeting if !is_whole_value => return refuse("expected one meeting"),
        Kind::Documents if !is_whole_value => return refuse(documents::EXPECTED),
        _ if term.scope == Scope::Dated && !is_whole_value => {
            return refuse("unexpected object");
        }

        Kind::Offices => offices(state.log, path, &value)?,
        Kind::Documents => documents::stored(path, &value)?,
        Kind::Meeting => meeting(state, path, &value, old)?,
        Kind::Day | Kind::LastDay => Some(day(path, &value)?),
        Kind::Deadlines => Some(deadline(path, &value)?),
        Kind::Moves => Some(moved_meeting(path, &value)?),
        Kind::Stay if is_amended => Some(stay(state.log, path, &value)?),
        Kind::Stay => return refuse("a stay is an amendment; publish fasti:suspended"),
        _ if value.is_string() => Some(leaf),
        _ => return refuse("expected a string"),
    };

    // An amendment clears a term with an explicit null. Without the field, the earlier period's value would continue.
    Ok(stored.or_else(|| is_amended.then(amendments::null)))
}

/// Returns the stored form of a *stay*, which suspends a policy: `true` for all offices, a list for some, or `false` for none.
/// Null and an empty list become `false`.
pub(in crate::interpret) fn stay(
    log: &Replica,
    path: &str,
    value: &Value,
) -> Result<Leaf, CommandError> {
    match value {
        Value::Bool(_) | Value::Null => Ok(Leaf::Bool(value == true)),
        Value::Array(_) => Ok(offices(log, path, value)?.unwrap_or(Leaf::Bool(false))),
        _ => Err(invalid(
            path,
            "expected true, false or a list of office names, such as [\"Denver\"]",
        )),
    }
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
    state: State<'_>,
    path: &str,
    list: &Value,
    old: Option<&Leaf>,
) -> Result<Option<Leaf>, CommandError> {
    let mut meeting = match list.as_array().map(Vec::as_slice) {
        Some([]) => return Ok(None),
        Some([meeting @ Value::Object(_)]) => meeting.clone(),
        _ => return Err(invalid(path, "expected one meeting")),
    };

    if let Some(room) = meeting.get_mut("room").filter(|room| !room.is_null()) {
        let old_room = old.and_then(|old| old.to_json().pointer(ROOM_POINTER).cloned());
        *room = match (stored_room(state, path, room), old_room) {
            // The name may have become ambiguous, as when a second office adds its own Hall.
            (Err(_), Some(old_room)) if old_room["name"] == *room => old_room,
            (found, _) => found?,
        };
    }
    let meeting = Meeting::parse(&meeting, path)?;
    Ok(Some(Leaf::Json(event::canonical(&json!([meeting])))))
}

/// Returns a room's ID and name, given one or both. A system that repeats its record after a renaming must change nothing, so a
/// former name stays, and finds its room until another one takes it.
fn stored_room(state: State<'_>, path: &str, room: &Value) -> Result<Value, CommandError> {
    let reference = room.get("id").unwrap_or(room).as_str();
    let reference = reference.ok_or_else(|| invalid(path, "room must be a name or an ID"))?;
    let id = bookings::find(state.calendars, reference)
        .or_else(|error| bookings::formerly_named(state.calendars, reference).ok_or(error))
        .map_err(|error| invalid(&format!("{path}/room"), error.to_string()))?;

    let register = bookings::register(state.calendars, &id)?;
    let given = room.get("name").and_then(Value::as_str).unwrap_or(reference);
    let is_its_name = register.was_named(|name| name == given);
    let name = if is_its_name { given } else { &register.description().name };
    Ok(json!({ "id": id, "name": name }))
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
    let expected = || {
        invalid(path, "expected local times by day, such as {\"2027-05-31\": \"2027-06-01T09:00\"}")
    };

    let regular_day = MOVES.rest_of(path).and_then(|rest| rest.strip_prefix('/'));
    regular_day.and_then(fasti_policy::parse_day).ok_or_else(expected)?;

    let text = value.as_str().ok_or_else(expected)?;
    let mut formats = ["%Y-%m-%dT%H:%M", "%Y-%m-%dT%H:%M:00"].into_iter();
    let start = formats.find_map(|format| DateTime::strptime(format, text).ok());
    let start = start.ok_or_else(expected)?;
    Ok(Leaf::Text(start.strftime("%Y-%m-%dT%H:%M").to_string()))
}

fn day(path: &str, value: &Value) -> Result<Leaf, CommandError> {
    Ok(Leaf::Text(dating::day(path, value)?.to_string()))
}
