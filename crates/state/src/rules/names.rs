//! Resolves the names that users type to IDs. Only IDs are stored and compared.
//!
//! A calendar has an ID, such as `sales`, and a title, such as "Sales Team". Users can type either in any letter case, but an exact
//! ID always wins. Such an ID hides any other calendar that the same name would otherwise match.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::actor::Actor;
use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::ids::OfficeId;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event;
use fasti_events::place::{CALENDAR, CALENDAR_UIDS, DEFAULT_CALENDAR, is_calendar};
use fasti_events::privacy::Privacy;
use fasti_policy::{self as policy, POLICIES, PolicyKind};
use fasti_replication::bodies::retention::Kept;
use serde_json::Value;

use super::{effective, meetings, policies};
use crate::State;
use crate::present::Access;

/// The maximum number of valid names in a message.
const LISTED_MAX: usize = 20;
/// The shortest prefix of a key that names an office.
const KEY_PREFIX_MIN: usize = 6;

/// A name that does not have exactly one meaning.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{kind} {name:?} {}; {choices}", if *.is_ambiguous { "is ambiguous" } else { "not found" })]
pub struct NameError {
    kind: &'static str,
    name: String,
    is_ambiguous: bool,
    choices: String,
}

/// The calendars that one viewer can name.
#[derive(Clone, Debug)]
pub struct CalendarNames(BTreeMap<String, Object>);

/// The calendars that a name other than an exact ID can match.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Among {
    Shared,
    /// Private ones too.
    All,
}

impl CalendarNames {
    /// Takes the properties of the viewer's calendars by ID, and adds the two that always exist.
    pub fn new(mut calendars: BTreeMap<String, Object>) -> Self {
        for id in [DEFAULT_CALENDAR, POLICIES] {
            calendars.entry(id.to_owned()).or_default();
        }
        Self(calendars)
    }

    /// The ID, title and privacy of each calendar.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str, Privacy)> {
        self.0.iter().map(|(id, about)| (&**id, calendar_title(id, about), Privacy::of(about)))
    }

    /// The ID of the calendar with this ID or title. A private calendar needs its exact ID.
    ///
    /// # Errors
    /// If no calendar matches, or several do.
    pub fn find(&self, name: &str) -> Result<&str, NameError> {
        only(&self.matching(name, Among::Shared), "calendar", name, self.choices())
    }

    /// Like [`Self::find`], for a write that may add a calendar. `None` if no calendar has the name, so that it is a new ID.
    ///
    /// # Errors
    /// If the name is ambiguous, or matches only a private calendar, whose new namesake would publish the events.
    pub fn destination(&self, name: &str) -> Result<Option<&str>, NameError> {
        match self.find(name) {
            Ok(id) => Ok(Some(id)),
            Err(_) if self.held_by(name).is_empty() => Ok(None),
            Err(error) => Err(NameError { choices: error.choices + "; use the exact ID", ..error }),
        }
    }

    /// A warning if the name is one calendar's exact ID and another calendar's title.
    pub fn namesake_warning(&self, name: &str) -> Option<Warning> {
        let folded = fold(name);
        let others = self.iter().filter(|(id, title, _)| *id != name && fold(title) == folded);
        let others = Vec::from_iter(others.take(LISTED_MAX).map(|(id, ..)| format!("{id:?}")));
        if !self.0.contains_key(name) || others.is_empty() {
            return None;
        }

        Some(Warning::new(
            WarningKind::Name,
            format!(
                "{name:?} selects only the calendar with that ID, but it is also the title of {}",
                others.join(" and ")
            ),
        ))
    }

    /// The IDs that a legal hold with this name covers.
    pub fn held_by(&self, name: &str) -> Vec<&str> {
        // All offices can read a hold, so a private namesake must not be named by accident.
        let shared = self.matching(name, Among::Shared);
        if shared.is_empty() { self.matching(name, Among::All) } else { shared }
    }

    /// An exact ID names only its calendar. Otherwise IDs and titles match in any letter case.
    fn matching(&self, name: &str, among: Among) -> Vec<&str> {
        if let Some((id, _)) = self.0.get_key_value(name) {
            return vec![id];
        }
        let name = fold(name);
        self.iter()
            .filter(|(_, _, privacy)| among == Among::All || *privacy == Privacy::Public)
            .filter(|(id, title, _)| has_name(id, title, &name))
            .map(|(id, ..)| id)
            .collect()
    }

    /// Lists the valid names, for a message.
    pub fn choices(&self) -> String {
        let label = |(id, title, _)| {
            if id == title { format!("{id:?}") } else { format!("{id:?} ({title})") }
        };
        let listed: Vec<String> = self.iter().take(LISTED_MAX).map(label).collect();
        let more = if self.0.len() > LISTED_MAX { " and more (fasti calendar list)" } else { "" };
        format!("the calendars are {}{more}", listed.join(", "))
    }
}

/// The name that users see for a calendar with these properties.
pub fn calendar_title<'a>(id: &'a str, about: &'a Object) -> &'a str {
    let title = about.get("title").and_then(Value::as_str).filter(|title| !title.is_empty());
    title.unwrap_or(if id == DEFAULT_CALENDAR { "Calendar" } else { id })
}

/// Refuses a malformed UID, and one that is reserved for a calendar's properties.
pub fn check_uid(uid: &str) -> Result<(), CommandError> {
    if event::is_uid(uid) && !is_calendar(uid) {
        return Ok(());
    }
    let problem = format!(
        "invalid uid {uid:?}: it must be 1 to {} bytes without control characters or surrounding spaces",
        event::UID_BYTES_MAX
    );
    Err(invalid("uid", problem))
}

/// The type of change with this name, in any letter case and with hyphens or underscores.
///
/// # Errors
/// If there is no such type.
pub fn change_type(name: &str) -> Result<&'static str, NameError> {
    let mut types = Vec::from(PolicyKind::ALL.map(PolicyKind::as_str));
    types.extend(["event_update", "event_cancel"]);
    let choices = format!("the types are {}", types.join(", "));
    types.retain(|kind| *kind == fold(name).replace('-', "_"));
    only(&types, "type", name, choices)
}

/// The offices with this name or, if there are none, with a key that begins with it.
pub fn offices<'a>(
    members: impl Iterator<Item = (OfficeId, &'a str)>,
    name: &str,
) -> Vec<OfficeId> {
    let (named, mut others): (Vec<_>, Vec<_>) = members.partition(|(_, own)| *own == name);
    others.retain(|(key, _)| name.len() >= KEY_PREFIX_MIN && key.to_string().starts_with(name));
    let found = if named.is_empty() { others } else { named };
    found.into_iter().map(|(key, _)| key).collect()
}

/// For a message about an unknown office: the name that differs only in letter case, or else the valid names.
pub fn office_choices<'a>(names: impl Iterator<Item = &'a str>, typed: &str) -> String {
    let names = BTreeSet::from_iter(names);
    if let Some(meant) = names.iter().find(|name| fold(name) == fold(typed)) {
        return format!("did you mean {meant:?}?");
    }
    let listed = Vec::from_iter(names.iter().take(LISTED_MAX).map(|name| format!("{name:?}")));
    let more = if names.len() > LISTED_MAX { " and more (fasti member list)" } else { "" };
    format!("the offices are {}{more}", listed.join(", "))
}

/// The calendars that an actor can see.
pub fn calendar_names(state: State<'_>, actor: &Actor) -> CalendarNames {
    let visible = state.calendars.projection().calendars().iter().filter(|(id, _)| {
        meetings::check_visible(state, actor, &format!("{CALENDAR_UIDS}{id}")).is_ok()
    });
    CalendarNames::new(visible.map(|(id, about)| (id.clone(), about.clone())).collect())
}

/// Whether a calendar has this exact ID, including one that the actor cannot see or that this step added.
pub fn is_calendar_id(state: State<'_>, id: &str) -> bool {
    [DEFAULT_CALENDAR, POLICIES].contains(&id)
        || state.calendars.projection().calendars().contains_key(id)
        || state.calendars.projection().destinations().any(|other| other == id)
}

/// The ID under which an actor's write stores a calendar's name, and the warning about it.
pub fn event_calendar(
    state: State<'_>,
    actor: &Actor,
    name: &str,
) -> Result<(String, Option<Warning>), CommandError> {
    let folded = fold(name);
    let projection = state.calendars.projection();

    // A deleted private calendar still keeps the events under its ID private.
    let is_id = is_calendar_id(state, name)
        || state.calendars.private().contains(&format!("{CALENDAR_UIDS}{name}"));
    let is_namesake = |(id, about): (&String, &Object)| {
        id != name && has_name(id, calendar_title(id, about), &folded)
    };

    // The usual case, an exact ID without a namesake, needs no list of the actor's calendars.
    if is_id && !projection.calendars().iter().any(is_namesake) {
        return Ok((name.to_owned(), None));
    }

    let mut names = calendar_names(state, actor);
    if is_id {
        return Ok((name.to_owned(), names.namesake_warning(name)));
    }

    // An earlier item of a batch may have added the calendar.
    for id in projection.destinations().filter(|id| !projection.calendars().contains_key(*id)) {
        if fold(id) == folded {
            names.0.entry(id.to_owned()).or_default();
        }
    }
    let id = names.destination(name).map_err(|error| invalid(CALENDAR, error.to_string()))?;
    Ok((id.unwrap_or(name).to_owned(), names.namesake_warning(name)))
}

/// Resolves the names in legal holds. A name means the same to every operator, so this sees all private data.
pub struct HoldNames<'a> {
    state: State<'a>,
    names: CalendarNames,
}

impl<'a> HoldNames<'a> {
    /// Reads the names of all calendars, as the node itself sees them.
    pub fn new(state: State<'a>) -> Self {
        Self { state, names: calendar_names(state, &Actor::NODE) }
    }

    /// Whether a name matches something, and the actor can see all that it matches.
    pub fn is_visible(&self, actor: &Actor, name: &Kept) -> bool {
        let state = self.state;
        let is_visible = |id: &Kept| match id {
            Kept::Calendar(id) => {
                meetings::check_visible(state, actor, &format!("{CALENDAR_UIDS}{id}")).is_ok()
            }
            Kept::Event(uid) => meetings::access(state, actor, uid) != Access::None,
        };
        let matched = self.resolve(name);
        !matched.is_empty() && matched.iter().all(is_visible)
    }

    /// The private calendars that have a name, even if it also means another calendar.
    pub fn private_namesakes(&self, name: &str) -> Vec<Kept> {
        let name = fold(name);
        let private = self.names.iter().filter(|(_, _, privacy)| *privacy != Privacy::Public);
        let named = private.filter(|(id, title, _)| has_name(id, title, &name));
        named.map(|(id, ..)| Kept::Calendar(id.to_owned())).collect()
    }

    /// Every calendar or event that a name may mean, because holding too much loses nothing.
    pub fn resolve(&self, name: &Kept) -> Vec<Kept> {
        let state = self.state;
        match name {
            Kept::Calendar(name) => self
                .names
                .held_by(name)
                .into_iter()
                .map(|id| Kept::Calendar(id.to_owned()))
                .collect(),
            Kept::Event(name) => {
                // The name can be a policy ID or a UID.
                let policy_uid = policy::uid(name);
                let is_policy_id = policies::id_of(state, &policy_uid).is_some();
                let policy = is_policy_id.then_some(policy_uid);

                // A meeting or a deadline lasts as long as its policy.
                let uids = policy.into_iter().chain([effective::source(state.calendars, name)]);
                uids.filter(|uid| state.calendars.projection().row(uid).is_some())
                    .map(Kept::Event)
                    .collect()
            }
        }
    }
}

/// Whether users would take two names for the same one.
pub fn is_same_name(one: &str, other: &str) -> bool {
    fold(one) == fold(other)
}

/// The single match, or else the error for a missing or ambiguous name.
fn only<'a>(
    found: &[&'a str],
    kind: &'static str,
    name: &str,
    choices: String,
) -> Result<&'a str, NameError> {
    match found {
        [id] => Ok(id),
        _ => {
            Err(NameError { kind, name: name.to_owned(), is_ambiguous: !found.is_empty(), choices })
        }
    }
}

fn has_name(id: &str, title: &str, folded: &str) -> bool {
    fold(id) == folded || fold(title) == folded
}

/// The form in which names are compared.
fn fold(name: &str) -> String {
    name.trim().to_lowercase()
}
