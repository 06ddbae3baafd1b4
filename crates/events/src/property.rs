//! Validates the names of an event's properties, which are JSCalendar's or have a vendor prefix. A misspelled name
//! would otherwise be stored and have no effect.

use fasti_base::error::CommandError;

use crate::origin::INVITE;

/// Properties of events and tasks (RFC 8984, sections 4 and 5), and Fasti's own.
const PROPERTIES: [&str; 48] = [
    "@type",
    "alerts",
    "categories",
    "color",
    "created",
    "description",
    "descriptionContentType",
    "due",
    "duration",
    "estimatedDuration",
    "excluded",
    "excludedRecurrenceRules",
    "fasti:calendar",
    "fasti:icalendar",
    "fasti:policy",
    "freeBusyStatus",
    "keywords",
    "links",
    "locale",
    "localizations",
    "locations",
    "method",
    "participants",
    "percentComplete",
    "priority",
    "privacy",
    "prodId",
    "progress",
    "progressUpdated",
    "recurrenceId",
    "recurrenceIdTimeZone",
    "recurrenceOverrides",
    "recurrenceRules",
    "relatedTo",
    "replyTo",
    "requestStatus",
    "sentBy",
    "sequence",
    "showWithoutTime",
    "start",
    "status",
    "timeZone",
    "timeZones",
    "title",
    "uid",
    "updated",
    "useDefaultAlerts",
    "virtualLocations",
];

/// The largest edit distance at which a name counts as a misspelling.
const TYPOS_MAX: usize = 2;

/// Refuses an unknown property name, unless it has a vendor prefix (RFC 8984, section 3.3).
pub(crate) fn check(name: &str) -> Result<(), CommandError> {
    // Every imported meeting has this one, and the search for misspellings is slow.
    if PROPERTIES.contains(&name) || name == INVITE {
        return Ok(());
    }
    if let Some(nested) = nested_form(name) {
        let problem = format!("a property name cannot be a path; nest it instead: {nested}");
        return Err(CommandError::Invalid { path: name.into(), problem });
    }
    let problem = match closest(name) {
        _ if name == "end" => "events have no end; give a duration such as \"PT1H30M\"".into(),
        Some(meant) => format!("unknown event property; did you mean {meant:?}?"),
        None if name.contains([':', '.']) => return Ok(()),
        None => format!(
            "unknown event property (RFC 8984); custom properties need a prefix, such as \"example.org:{name}\""
        ),
    };
    Err(CommandError::Invalid { path: name.into(), problem })
}

/// The property with this name or a very similar one.
fn closest(name: &str) -> Option<&'static str> {
    let (typos, known) = PROPERTIES.iter().map(|known| (typos(name, known), *known)).min()?;
    (typos <= TYPOS_MAX && name.len() > TYPOS_MAX).then_some(known)
}

/// The JSON that a path into a property stands for, as in a PatchObject (RFC 8984, section 1.4.9).
/// Such paths often contain a colon or a dot, and would pass for custom properties.
fn nested_form(name: &str) -> Option<String> {
    let (first, rest) = name.trim_start_matches('/').split_once('/')?;
    // A name with a vendor prefix may contain slashes.
    let property = closest(first).filter(|property| !property.contains(':'))?;
    let unescape = |key: &str| key.replace("~1", "/").replace("~0", "~");
    let mut keys = vec![property.to_owned()];
    match (property, rest.split_once('/')) {
        // Their values are PatchObjects, whose keys are paths.
        ("recurrenceOverrides" | "localizations", Some((id, path))) => {
            keys.extend([unescape(id), path.to_owned()]);
        }
        _ => keys.extend(rest.split('/').map(unescape)),
    }
    Some(keys.iter().rev().fold("...".into(), |inner, key| format!("{{{key:?}: {inner}}}")))
}

/// The Levenshtein distance between two names, ignoring case.
pub fn typos(one: &str, other: &str) -> usize {
    strsim::levenshtein(&one.to_lowercase(), &other.to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misspelt_properties_are_named_rightly() {
        for (wrong, right) in [
            ("discription", "description"),
            ("tilte", "title"),
            ("Title", "title"),
            ("timezone", "timeZone"),
            ("location", "locations"),
            ("fasti:calender", "fasti:calendar"),
        ] {
            let said = check(wrong).unwrap_err().to_string();
            assert!(said.contains(wrong) && said.contains(&format!("{right:?}")), "{said}");
        }
        assert!(check("budget").unwrap_err().to_string().contains("example.org:budget"));
    }

    #[test]
    fn what_others_call_their_own_is_theirs() {
        for name in
            ["title", "example.org:budget", "fasti:icalendar", "x:y", "example.org/a", "x.org:a/b"]
        {
            check(name).unwrap();
        }
    }

    #[test]
    fn typos_are_counted() {
        for (one, other, count) in
            [("", "", 0), ("", "abc", 3), ("abc", "", 3), ("kitten", "sitting", 3)]
        {
            assert_eq!(typos(one, other), count, "{one} {other}");
        }
    }
}
