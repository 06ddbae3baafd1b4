//! Groups a file's components into events, and gives each event a stable UID.
//!
//! An event's components (a `family`) are its main one, its overrides, and any older versions of them. They normally share
//! a UID, but feeds break that rule in two ways. An event without a UID gets one that is derived from its title and start.
//! Different events with the same UID, such as a row number, are separated, and all but one get a suffix.

use std::collections::{BTreeMap, BTreeSet};

use sha2::{Digest as _, Sha256};

use super::lines::Component;
use super::reading::properties::hashed;
use super::values;

/// The suffix of the UIDs that are generated for imported events without one.
pub const NO_UID: &str = "@no-uid";

const STAMPS: [&str; 4] = ["DTSTAMP", "LAST-MODIFIED", "CREATED", "SEQUENCE"];

/// The components of one event, in any order and version.
pub(super) struct Family<'a> {
    pub(super) uid: String,
    /// The UID in the file, if a different event in the file has it too.
    pub(super) shared_uid: Option<String>,
    pub(super) components: Vec<&'a Component>,
    pub(super) calendar: Option<&'a Component>,
}

/// Hashes the values that identify an event without a usable UID. Returns 20 hexadecimal digits.
pub fn fingerprint(parts: &[&str]) -> String {
    hex::encode(&Sha256::digest(parts.join("\0"))[..10])
}

/// The families, in the order of the file. Components come with their VCALENDAR.
///
/// With `by_method`, scheduling messages about the same event stay apart.
pub(super) fn group<'a>(
    components: &[(&'a Component, Option<&'a Component>)],
    by_method: bool,
) -> Vec<Family<'a>> {
    let mut families: Vec<Family<'a>> = Vec::new();
    // The index in `families`, by UID and message.
    let mut positions: BTreeMap<(String, usize), usize> = BTreeMap::new();
    let mut generated = GeneratedUids::default();
    for &(component, calendar) in components {
        let uid = declared_uid(component).unwrap_or_else(|| generated.uid_for(component));
        // A message is identified by the line on which its calendar begins.
        let message = match calendar {
            Some(calendar) if by_method && is_message(calendar) => calendar.at,
            _ => 0,
        };
        let position = *positions.entry((uid.clone(), message)).or_insert(families.len());
        if position == families.len() {
            families.push(Family { uid, shared_uid: None, components: Vec::new(), calendar });
        }
        families[position].components.push(component);
    }
    families.into_iter().flat_map(separate).collect()
}

/// The UIDs for a file's events that have none.
#[derive(Default)]
struct GeneratedUids {
    /// Events with the same [`identity`] but different [`content`] are numbered in the order of the file.
    numbers: BTreeMap<String, BTreeMap<String, usize>>,
}

impl GeneratedUids {
    fn uid_for(&mut self, component: &Component) -> String {
        let identity = identity(component);
        let by_content = self.numbers.entry(identity.clone()).or_default();
        let next = by_content.len();
        match *by_content.entry(content(component)).or_insert(next) {
            0 => format!("{identity}{NO_UID}"),
            number => format!("{identity}-{number}{NO_UID}"),
        }
    }
}

/// The UID that release 0.1 gave a component without one. It changes with every line.
pub(super) fn former_uid(component: &Component) -> Option<String> {
    declared_uid(component).is_none().then(|| {
        let texts: Vec<&str> = component.lines.iter().map(|line| line.text.as_str()).collect();
        format!("{}{NO_UID}", hashed(&texts.join("\n")))
    })
}

/// Whether a calendar is a scheduling message, such as an invitation or a reply (RFC 5546).
fn is_message(calendar: &Component) -> bool {
    let method = value(calendar, "METHOD").to_ascii_uppercase();
    !matches!(method.as_str(), "" | "PUBLISH")
}

fn value<'a>(component: &'a Component, name: &str) -> &'a str {
    component.line(name).map_or("", |line| line.value.trim())
}

fn declared_uid(component: &Component) -> Option<String> {
    Some(values::text(value(component, "UID")).trim().to_owned()).filter(|uid| !uid.is_empty())
}

/// A hash of the kind, title, start and due time.
fn identity(component: &Component) -> String {
    let title = value(component, "SUMMARY");
    let start = value(component, "DTSTART");
    let due = value(component, "DUE");
    fingerprint(&[&component.name, &values::text(title), start, due])
}

/// A hash of all lines except the [`STAMPS`].
fn content(component: &Component) -> String {
    let lines = component.lines.iter().filter(|line| !STAMPS.contains(&line.name.as_str()));
    fingerprint(&lines.map(|line| line.text.as_str()).collect::<Vec<_>>())
}

/// Splits off the events that only share the UID. The latest version keeps the UID and the overrides.
fn separate(mut family: Family<'_>) -> Vec<Family<'_>> {
    let is_main = |component: &Component| component.line("RECURRENCE-ID").is_none();
    let mains = family.components.iter().copied().filter(|component| is_main(component));
    let Some(latest) = mains.max_by_key(|main| main.sequence()) else { return vec![family] };
    let mut others = Vec::new();
    let mut seen = BTreeSet::new();
    family.components.retain(|component| {
        if !is_main(component) || is_version_of(component, latest) {
            return true;
        }
        let identity = identity(component);
        let is_new = seen.insert(identity.clone());
        if is_new {
            others.push(Family {
                uid: format!("{}-{identity}", family.uid),
                shared_uid: Some(family.uid.clone()),
                components: vec![*component],
                calendar: family.calendar,
            });
        }
        !is_new
    });
    others.push(family);
    others
}

/// A new version of an event has a higher sequence or a later timestamp.
fn is_version_of(one: &Component, other: &Component) -> bool {
    let same = |name: &str| value(one, name) == value(other, name);
    // Feeds stamp each event with the time at which they generate it.
    let same_day = value(one, "DTSTAMP").get(..8) == value(other, "DTSTAMP").get(..8);
    if one.sequence() != other.sequence() {
        return true;
    }
    match (same("SUMMARY"), same("DTSTART")) {
        (true, true) => true,
        (false, false) => false,
        // A renamed or moved event is a new version only if its timestamps differ too.
        _ => !same_day || !same("LAST-MODIFIED"),
    }
}
