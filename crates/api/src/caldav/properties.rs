//! The properties of resources under `/dav/`: those of RFC 4918 (section 15), 3744, 4791, 5397, 6578 and 6638, and the
//! Apple extensions that apps request.
//!
//! The server computes most of them (the RFC's "live properties"). Only calendars have "dead properties", which it merely
//! stores for a client.
//!
//! PROPFIND and the reports call these methods of [`View`], which is one snapshot as the caller sees it. A [`Resource`] is a
//! parsed path ([`DavPath`]) with its loaded data. Its accessors, such as `calendar()` and `event()`, return `None` for another
//! kind of resource, so `?` here means "this resource lacks the property". In XML, `d:` is WebDAV and `c:` is CalDAV.

use axum::http::StatusCode;
use fasti_base::person::PersonRole;
use fasti_calendar::Kind;
use fasti_events::collection::{COMPONENTS, DEFAULT_CALENDAR};
use fasti_policy::POLICIES;
use jiff::Timestamp;
use serde_json::Value;

use super::filter::COLLATIONS;
use super::multistatus::Multistatus;
use super::path::DavPath;
use super::rsvp::user_type;
use super::token::SyncToken;
use super::view::{Content, Resource, View};
use super::xml::{APPLE, CALDAV, CALENDARSERVER, DAV, Name, Xml, checked, is_name};
use crate::listing::text;
use crate::resources::name_with_office;

/// The member of a calendar's JSCalendar Group that stores its dead properties.
pub(crate) const DEAD: &str = "fasti:properties";
/// The member for its position in an app's list of calendars.
pub(crate) const ORDER: &str = "fasti:order";
/// The member for its time zone, in iCalendar.
pub(crate) const TIME_ZONE: &str = "fasti:timeZone";
/// The member for whether its events block time: `transparent` or `opaque`.
pub(crate) const TRANSPARENCY: &str = "fasti:transparency";

/// A live property that is listed when a client asks for the names of all properties.
struct Live {
    space: &'static str,
    local: &'static str,
    /// Whether `allprop` returns its value. Otherwise a client must request it by name (RFC 4918, section 9.1).
    is_in_allprop: bool,
}

const fn in_allprop(space: &'static str, local: &'static str) -> Live {
    Live { space, local, is_in_allprop: true }
}

const fn by_name(space: &'static str, local: &'static str) -> Live {
    Live { space, local, is_in_allprop: false }
}

/// The live properties of every resource.
const COMMON: [Live; 11] = [
    in_allprop(DAV, "resourcetype"),
    in_allprop(DAV, "displayname"),
    in_allprop(DAV, "creationdate"),
    in_allprop(DAV, "getlastmodified"),
    in_allprop(DAV, "lockdiscovery"),
    in_allprop(DAV, "supportedlock"),
    by_name(DAV, "owner"),
    by_name(DAV, "current-user-principal"),
    by_name(DAV, "current-user-privilege-set"),
    by_name(DAV, "principal-collection-set"),
    by_name(DAV, "supported-report-set"),
];
const OF_PRINCIPAL: [Live; 9] = [
    by_name(DAV, "principal-URL"),
    by_name(DAV, "alternate-URI-set"),
    by_name(DAV, "group-member-set"),
    by_name(DAV, "group-membership"),
    by_name(CALDAV, "calendar-home-set"),
    by_name(CALDAV, "calendar-user-address-set"),
    by_name(CALDAV, "calendar-user-type"),
    by_name(CALDAV, "schedule-inbox-URL"),
    by_name(CALDAV, "schedule-outbox-URL"),
];
const OF_CALENDAR: [Live; 14] = [
    by_name(DAV, "sync-token"),
    by_name(DAV, "supported-privilege-set"),
    by_name(DAV, "acl"),
    by_name(CALENDARSERVER, "getctag"),
    by_name(CALDAV, "supported-calendar-component-set"),
    by_name(CALDAV, "supported-calendar-data"),
    by_name(CALDAV, "supported-collation-set"),
    by_name(CALDAV, "max-resource-size"),
    by_name(CALDAV, "calendar-description"),
    by_name(CALDAV, "calendar-timezone"),
    by_name(CALDAV, "schedule-calendar-transp"),
    by_name(APPLE, "calendar-color"),
    by_name(APPLE, "calendar-order"),
    by_name(CALDAV, "max-instances"),
];
const OF_OBJECT: [Live; 3] = [
    in_allprop(DAV, "getetag"),
    in_allprop(DAV, "getcontenttype"),
    in_allprop(DAV, "getcontentlength"),
];

impl View<'_> {
    /// The names of a resource's properties. With `allprop_only`, it omits those that a client must request by name.
    pub(crate) fn names(&self, of: &Resource, allprop_only: bool) -> Vec<Name> {
        let own: &[Live] = match &of.target {
            DavPath::Principal(_) | DavPath::Bookable(_) => &OF_PRINCIPAL,
            DavPath::Calendar(_) => &OF_CALENDAR,
            DavPath::Object(..) | DavPath::Message(..) => &OF_OBJECT,
            _ => &[],
        };
        let live = COMMON.iter().chain(own).filter(|live| !allprop_only || live.is_in_allprop);
        let live = live.map(|live| Name::new(live.space, live.local));

        let dead = of.calendar().and_then(|group| group.get(DEAD)).and_then(Value::as_object);
        let dead = dead.into_iter().flatten().filter_map(|(key, _)| dead_name(key));
        live.filter(|name| self.value(of, name).is_some()).chain(dead).collect()
    }

    /// Adds a resource with the requested properties to a response.
    pub(crate) fn write_properties(&self, answer: &mut Multistatus, of: &Resource, names: &[Name]) {
        let mut found = Vec::with_capacity(names.len());
        let mut missing = Vec::new();
        for name in names {
            match self.value(of, name) {
                Some(value) => found.push((name.clone(), value)),
                // An event always has data, unless its expansion exceeds a limit.
                None if of.event().is_some() && *name == Name::new(CALDAV, "calendar-data") => {
                    let error = Some("d:number-of-matches-within-limits");
                    return answer.status(
                        &of.target.href(),
                        StatusCode::INSUFFICIENT_STORAGE,
                        error,
                    );
                }
                None => missing.push(name.clone()),
            }
        }
        answer.properties(&of.target, &found, &missing);
    }

    /// A property's value as XML. `None` if the resource has no such property.
    pub(crate) fn value(&self, of: &Resource, name: &Name) -> Option<String> {
        let mut xml = Xml::fragment();
        if self.write_live(of, name, &mut xml).is_some() {
            return Some(xml.text);
        }

        let dead = of.calendar()?.get(DEAD)?;
        checked(dead.get(dead_key(name))?.as_str()?)
    }

    /// Writes a live property's value. `None` if the resource lacks it.
    fn write_live(&self, of: &Resource, name: &Name, xml: &mut Xml) -> Option<()> {
        match (name.space.as_str(), name.local.as_str()) {
            (DAV, local) => self.of_dav(of, local, xml)?,
            (CALDAV, local) => self.of_caldav(of, local, xml)?,
            // Apps compare this tag to see whether a calendar has changed, so the sync token serves as one.
            (CALENDARSERVER, "getctag") => self.of_dav(of, "sync-token", xml)?,
            (CALENDARSERVER, "email-address-set") => {
                for address in self.addresses_of(of)? {
                    xml.leaf("cs:email-address", &address);
                }
            }
            (APPLE, "calendar-color") => xml.write_text(text(of.calendar()?, "color")?),
            (APPLE, "calendar-order") => xml.write_text(&of.calendar()?.get(ORDER)?.to_string()),
            _ => return None,
        }
        Some(())
    }

    /// Writes a live property in the `DAV:` namespace. `None` if the resource lacks it.
    fn of_dav(&self, of: &Resource, local: &str, xml: &mut Xml) -> Option<()> {
        let target = &of.target;
        match local {
            "resourcetype" => write_resource_type(xml, target),
            "displayname" => match target {
                DavPath::Principal(name) => xml.write_text(name),
                DavPath::Calendar(id) => {
                    xml.write_text(fasti_state::rules::names::calendar_title(id, of.calendar()?));
                }
                DavPath::Bookable(_) => xml.write_text(&name_with_office(of.bookable()?)),
                DavPath::Home => xml.write_text("Calendars"),
                DavPath::Object(..) => xml.write_text(of.event()?.member("title")?),
                _ => return None,
            },
            "getetag" => xml.write_text(&format!("\"{}\"", of.etag()?)),
            "getcontenttype" => xml.write_text(content_type(of.kind()?)),
            "getcontentlength" => xml.write_text(&of.event()?.text().len().to_string()),
            "getlastmodified" => {
                let at: Timestamp = of.event()?.member("updated")?.parse().ok()?;
                xml.write_text(&http_date(at));
            }
            "creationdate" => xml.write_text(of.event()?.member("created")?),
            // These properties exist, but are always empty.
            "lockdiscovery" | "supportedlock" | "alternate-URI-set" | "group-member-set"
            | "group-membership" => {}
            "owner" => match target {
                DavPath::Principal(name) | DavPath::Inbox(name) | DavPath::Outbox(name) => {
                    href(xml, &DavPath::Principal(name.clone()));
                }
                _ => href(xml, &self.principal()),
            },
            "current-user-principal" => href(xml, &self.principal()),
            "principal-URL" => match target {
                DavPath::Principal(_) | DavPath::Bookable(_) => href(xml, target),
                _ => return None,
            },
            "principal-collection-set" => href(xml, &DavPath::Principals),
            "current-user-privilege-set" => write_privileges(xml, self.privileges(target)),
            "supported-privilege-set" => supported_privileges(xml),
            "acl" => write_acl(xml, self.privileges(target)),
            "supported-report-set" => write_supported_reports(xml, target),
            "sync-token" => match target {
                DavPath::Calendar(id) => {
                    xml.write_text(&SyncToken::now(self.reader, id).ok()?.to_string());
                }
                _ => return None,
            },
            _ => return None,
        }
        Some(())
    }

    /// Writes a live property in CalDAV's namespace. `None` if the resource lacks it.
    fn of_caldav(&self, of: &Resource, local: &str, xml: &mut Xml) -> Option<()> {
        match (&of.target, local) {
            (DavPath::Object(..), "schedule-tag") => xml.write_text(&of.event()?.schedule_tag()?),
            (DavPath::Object(..) | DavPath::Message(..), "calendar-data") => {
                let event = of.event()?;
                match &self.context.data_request {
                    Some(request) => {
                        xml.write_text(&request.render(event, &self.context.zone).ok()?);
                    }
                    None => xml.write_text(event.text()),
                }
            }
            (DavPath::Principal(_) | DavPath::Bookable(_), "calendar-home-set") => {
                href(xml, &DavPath::Home);
            }
            (DavPath::Principal(name), "schedule-inbox-URL") => {
                href(xml, &DavPath::Inbox(name.clone()));
            }
            (DavPath::Principal(name), "schedule-outbox-URL") => {
                href(xml, &DavPath::Outbox(name.clone()));
            }
            (_, "calendar-user-address-set") => {
                for address in self.addresses_of(of)? {
                    xml.leaf("d:href", &format!("mailto:{address}"));
                }
            }
            (DavPath::Bookable(_), "calendar-user-type") => {
                xml.write_text(user_type(of.bookable()?.description.kind));
            }
            (DavPath::Principal(_), "calendar-user-type") => xml.write_text("INDIVIDUAL"),
            (DavPath::Inbox(_), "schedule-default-calendar-URL") => {
                href(xml, &DavPath::Calendar(DEFAULT_CALENDAR.into()));
            }
            (DavPath::Inbox(_), "calendar-free-busy-set") => {
                let Content::Calendars(ids) = &of.content else { return None };
                ids.iter().for_each(|id| href(xml, &DavPath::Calendar(id.clone())));
            }
            (DavPath::Calendar(_) | DavPath::Home, "supported-calendar-component-set") => {
                write_supported_components(xml, of);
            }
            (DavPath::Calendar(_), "supported-calendar-data") => xml
                .text
                .push_str("<c:calendar-data content-type=\"text/calendar\" version=\"2.0\"/>"),
            (DavPath::Calendar(_), "supported-collation-set") => {
                COLLATIONS.iter().for_each(|name| xml.leaf("c:supported-collation", name));
            }
            (DavPath::Calendar(_), "max-resource-size") => {
                xml.write_text(&fasti_events::event::ICALENDAR_BYTES_MAX.to_string());
            }
            (DavPath::Calendar(_), "max-instances") => {
                xml.write_text(&super::data::INSTANCES_MAX.to_string());
            }
            (DavPath::Calendar(_), "calendar-description") => {
                xml.write_text(text(of.calendar()?, "description")?);
            }
            (DavPath::Calendar(_), "calendar-timezone") => {
                xml.write_text(text(of.calendar()?, TIME_ZONE)?);
            }
            (DavPath::Calendar(_), "schedule-calendar-transp") => {
                let is_transparent = text(of.calendar()?, TRANSPARENCY) == Some("transparent");
                xml.empty(if is_transparent { "c:transparent" } else { "c:opaque" });
            }
            _ => return None,
        }
        Some(())
    }

    /// The addresses under which a user or a bookable resource is invited.
    pub(crate) fn addresses_of(&self, of: &Resource) -> Option<Vec<String>> {
        match &of.target {
            DavPath::Principal(name) => Some(self.addresses(name)),
            _ => of.bookable().map(|resource| vec![resource.address.clone()]),
        }
    }

    fn principal(&self) -> DavPath {
        DavPath::Principal(self.context.person.clone())
    }

    /// The caller's privileges on a resource, from which apps decide what to offer.
    fn privileges(&self, target: &DavPath) -> &'static [&'static str] {
        // Staff create no calendars, and have no events among the policies.
        let is_open_to_staff =
            matches!(target, DavPath::Calendar(id) | DavPath::Object(id, _) if id != POLICIES);
        let role_may_write = is_open_to_staff || self.context.role >= PersonRole::Editor;
        let may_write = self.may_write && role_may_write;

        match target {
            DavPath::Home | DavPath::Calendar(_) | DavPath::Object(..) if may_write => &[
                "d:read",
                "d:read-acl",
                "d:read-current-user-privilege-set",
                "c:read-free-busy",
                "d:write",
                "d:write-content",
                "d:write-properties",
                "d:bind",
                "d:unbind",
            ],
            // Apps offer responses and reminders only in calendars whose content is writable.
            DavPath::Calendar(_) | DavPath::Object(..) if self.may_respond => &[
                "d:read",
                "d:read-acl",
                "d:read-current-user-privilege-set",
                "c:read-free-busy",
                "d:write-content",
                "d:write-properties",
            ],
            DavPath::Inbox(name) | DavPath::Message(name, _) if *name == self.context.person => {
                &["d:read", "d:read-current-user-privilege-set", "d:unbind", "c:schedule-deliver"]
            }
            DavPath::Outbox(name) if *name == self.context.person => match self.may_write {
                true => &[
                    "d:read",
                    "c:schedule-send",
                    "c:schedule-send-invite",
                    "c:schedule-send-reply",
                    "c:schedule-send-freebusy",
                ],
                false if self.may_respond => {
                    &["d:read", "c:schedule-send-reply", "c:schedule-send-freebusy"]
                }
                false => &["d:read", "c:schedule-send-freebusy"],
            },
            _ => &["d:read", "d:read-acl", "d:read-current-user-privilege-set", "c:read-free-busy"],
        }
    }
}

pub(crate) fn content_type(kind: Kind) -> &'static str {
    match kind {
        Kind::Event => "text/calendar; charset=utf-8; component=vevent",
        Kind::Task => "text/calendar; charset=utf-8; component=vtodo",
        Kind::Journal => "text/calendar; charset=utf-8; component=vjournal",
    }
}

/// RFC 9110, section 5.6.7.
pub(crate) fn http_date(at: Timestamp) -> String {
    let utc = fasti_calendar::Zone::utc().to_local(at);
    utc.strftime("%a, %d %b %Y %H:%M:%S GMT").to_string()
}

/// The key under which a dead property is stored: `{namespace}name`.
pub(crate) fn dead_key(name: &Name) -> String {
    format!("{{{}}}{}", name.space, name.local)
}

fn dead_name(key: &str) -> Option<Name> {
    let (space, local) = key.strip_prefix('{')?.split_once('}')?;
    is_name(local).then(|| Name::new(space, local))
}

fn write_resource_type(xml: &mut Xml, target: &DavPath) {
    if !matches!(target, DavPath::Object(..) | DavPath::Message(..)) {
        xml.empty("d:collection");
    }
    match target {
        DavPath::Principal(_) | DavPath::Bookable(_) => xml.empty("d:principal"),
        DavPath::Calendar(_) => xml.empty("c:calendar"),
        DavPath::Inbox(_) => xml.empty("c:schedule-inbox"),
        DavPath::Outbox(_) => xml.empty("c:schedule-outbox"),
        DavPath::Root
        | DavPath::Principals
        | DavPath::Home
        | DavPath::Object(..)
        | DavPath::Message(..) => {}
    }
}

fn write_privileges(xml: &mut Xml, privileges: &[&str]) {
    for privilege in privileges {
        xml.open("d:privilege");
        xml.empty(privilege);
        xml.close("d:privilege");
    }
}

/// There are no access lists for single resources, so the list has one fixed entry with the caller's own privileges.
fn write_acl(xml: &mut Xml, privileges: &[&str]) {
    xml.open("d:ace");
    xml.open("d:principal");
    xml.empty("d:authenticated");
    xml.close("d:principal");
    xml.open("d:grant");
    write_privileges(xml, privileges);
    xml.close("d:grant");
    xml.empty("d:protected");
    xml.close("d:ace");
}

fn write_supported_reports(xml: &mut Xml, target: &DavPath) {
    for report in reports(target) {
        xml.open("d:supported-report");
        xml.open("d:report");
        xml.empty(report);
        xml.close("d:report");
        xml.close("d:supported-report");
    }
}

/// A calendar accepts every kind of component, unless it was created with a list.
fn write_supported_components(xml: &mut Xml, of: &Resource) {
    let listed = of.calendar().and_then(|group| group.get(COMPONENTS)).and_then(Value::as_array);
    let names: Vec<&str> = match listed {
        Some(listed) => listed.iter().filter_map(Value::as_str).collect(),
        None => Kind::ALL.map(Kind::component).to_vec(),
    };

    for name in names {
        xml.text.push_str("<c:comp name=\"");
        xml.write_text(name);
        xml.text.push_str("\"/>");
    }
}

fn href(xml: &mut Xml, target: &DavPath) {
    xml.leaf("d:href", &target.href());
}

fn reports(target: &DavPath) -> &'static [&'static str] {
    match target {
        DavPath::Calendar(_) => &[
            "c:calendar-query",
            "c:calendar-multiget",
            "c:free-busy-query",
            "d:sync-collection",
            "d:expand-property",
        ],
        DavPath::Object(..) => &["c:calendar-query", "c:calendar-multiget", "d:expand-property"],
        DavPath::Home | DavPath::Inbox(_) => {
            &["c:calendar-query", "c:calendar-multiget", "d:expand-property"]
        }
        DavPath::Root | DavPath::Principals | DavPath::Principal(_) | DavPath::Bookable(_) => &[
            "d:expand-property",
            "d:principal-match",
            "d:principal-property-search",
            "d:principal-search-property-set",
        ],
        DavPath::Message(..) | DavPath::Outbox(_) => &["d:expand-property"],
    }
}

/// Writes the tree of privileges (RFC 3744, section 5.3).
fn supported_privileges(xml: &mut Xml) {
    // The children of `d:all`: name, description and the privileges that each contains.
    let groups: [(&str, &str, &[&str]); 5] = [
        (
            "d:read",
            "Read",
            &["d:read-acl", "d:read-current-user-privilege-set", "c:read-free-busy"],
        ),
        ("d:write", "Write", &["d:write-properties", "d:write-content", "d:bind", "d:unbind"]),
        ("c:schedule-deliver", "Be invited", &[]),
        (
            "c:schedule-send",
            "Invite",
            &["c:schedule-send-invite", "c:schedule-send-reply", "c:schedule-send-freebusy"],
        ),
        ("d:unlock", "Unlock", &[]),
    ];
    let open = |xml: &mut Xml, name: &str, text: &str| {
        xml.open("d:supported-privilege");
        xml.open("d:privilege");
        xml.empty(name);
        xml.close("d:privilege");
        xml.leaf("d:description", text);
    };

    open(xml, "d:all", "All");
    for (name, text, parts) in groups {
        open(xml, name, text);
        for part in parts {
            let local_name = part.split_once(':').map_or(*part, |(_prefix, local)| local);
            open(xml, part, local_name);
            xml.close("d:supported-privilege");
        }
        xml.close("d:supported-privilege");
    }
    xml.close("d:supported-privilege");
}
