//! Converts between paths under `/dav/` and the resources that they name.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// A parsed path, which names a WebDAV resource. The resource may not exist.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum DavPath {
    /// `/dav/`
    Root,
    /// `/dav/principals/`
    Principals,
    /// A person, `/dav/principals/NAME/`.
    Principal(String),
    /// A room or other bookable resource, `/dav/principals/resource:ID/`. No person's name has a colon.
    Bookable(String),
    /// A person's invitations and the replies to their own, `/dav/principals/NAME/inbox/`.
    Inbox(String),
    /// A message in an inbox: the person's name, and the message's.
    Message(String, String),
    /// The address for a person's free/busy lookups, `/dav/principals/NAME/outbox/`.
    Outbox(String),
    /// All calendars, `/dav/calendars/`.
    Home,
    /// `/dav/calendars/ID/`
    Calendar(String),
    /// `/dav/calendars/ID/NAME`
    Object(String, String),
}

/// The characters to encode in a path segment. The names of people and events may contain any character.
const SEGMENT: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~').remove(b'@');

impl DavPath {
    /// Parses a path or an absolute URL. `None` if it names nothing under `/dav/`.
    pub(crate) fn of(url: &str) -> Option<Self> {
        let path = match url.split_once("://") {
            Some((_, rest)) => rest.split_once('/').map_or("", |(_host, path)| path),
            None => url.strip_prefix('/')?,
        };
        let path = path.split(['?', '#']).next().unwrap_or_default();
        let rest =
            path.strip_prefix("dav").filter(|rest| rest.is_empty() || rest.starts_with('/'))?;

        let mut segments = Vec::new();
        for segment in rest.split('/').filter(|segment| !segment.is_empty()) {
            segments.push(percent_decode_str(segment).decode_utf8().ok()?.into_owned());
        }
        let segments: Vec<&str> = segments.iter().map(String::as_str).collect();

        Some(match *segments.as_slice() {
            [] => Self::Root,
            ["principals"] => Self::Principals,
            ["principals", name] => match name.strip_prefix("resource:") {
                Some(id) => Self::Bookable(id.into()),
                None => Self::Principal(name.into()),
            },
            ["principals", person, "inbox", name] => Self::Message(person.into(), name.into()),
            ["principals", name, "inbox"] => Self::Inbox(name.into()),
            ["principals", name, "outbox"] => Self::Outbox(name.into()),
            ["calendars"] => Self::Home,
            ["calendars", id] => Self::Calendar(id.into()),
            ["calendars", id, name] => Self::Object(id.into(), name.into()),
            _ => return None,
        })
    }

    pub(crate) fn href(&self) -> String {
        match self {
            Self::Root => "/dav/".into(),
            Self::Principals => "/dav/principals/".into(),
            Self::Principal(name) => format!("/dav/principals/{}/", segment(name)),
            Self::Bookable(id) => format!("/dav/principals/resource%3A{}/", segment(id)),
            Self::Message(person, name) => Self::Inbox(person.clone()).href() + &segment(name),
            Self::Inbox(name) => format!("/dav/principals/{}/inbox/", segment(name)),
            Self::Outbox(name) => format!("/dav/principals/{}/outbox/", segment(name)),
            Self::Home => "/dav/calendars/".into(),
            Self::Calendar(id) => format!("/dav/calendars/{}/", segment(id)),
            Self::Object(id, name) => {
                format!("/dav/calendars/{}/{}", segment(id), segment(name))
            }
        }
    }
}

fn segment(text: &str) -> String {
    utf8_percent_encode(text, SEGMENT).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_lead_to_what_they_were_made_of() {
        let name = || "ü/?#%.ics@x".to_owned();
        for target in [
            DavPath::Root,
            DavPath::Principals,
            DavPath::Principal(name()),
            DavPath::Bookable(name()),
            DavPath::Inbox(name()),
            DavPath::Message(name(), name()),
            DavPath::Outbox(name()),
            DavPath::Home,
            DavPath::Calendar(name()),
            DavPath::Object(name(), name()),
        ] {
            let href = target.href();
            assert_eq!(DavPath::of(&href), Some(target.clone()), "{href}");
            assert_eq!(DavPath::of(&format!("http://host:1{href}")), Some(target), "{href}");
        }
        assert_eq!(DavPath::of("/dav"), Some(DavPath::Root));
        assert_eq!(DavPath::of("/dav/calendars"), Some(DavPath::Home));
        for nothing in ["/davx", "/dav/other/", "/dav/calendars/a/b/c", "/dav/calendars/%ff/"] {
            assert_eq!(DavPath::of(nothing), None, "{nothing}");
        }
    }
}
