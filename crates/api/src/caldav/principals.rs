//! Principal reports (RFC 3744, section 9), and `expand-property` (RFC 3253, section 3.8), with which apps find a
//! user's collections. A *principal* is a user or a bookable resource, such as a room.

use axum::http::StatusCode;
use axum::response::Response;

use super::multistatus::{Found, Multistatus, xml};
use super::path::DavPath;
use super::request::{Context, Refusal, names_of};
use super::view::{Resource, View};
use super::xml::{CALDAV, CALENDARSERVER, DAV, Element, Name, Xml};
use crate::client::Rest;
use crate::resources::name_with_office;

/// The most levels of links that `expand-property` follows.
const EXPAND_DEPTH_MAX: usize = 4;

/// The most properties in an `expand-property` response. Each level of links multiplies their number.
const EXPANDED_PROPERTIES_MAX: usize = 20_000;
/// The most bytes in their names and values.
const EXPANDED_BYTES_MAX: usize = 16 << 20;

/// The properties by which principals can be searched: namespace, name and a label for users.
const SEARCHED: [(&str, &str, &str); 4] = [
    (DAV, "displayname", "Name"),
    (CALDAV, "calendar-user-address-set", "Address"),
    (CALDAV, "calendar-user-type", "Kind"),
    (CALENDARSERVER, "email-address-set", "Mail address"),
];

/// Answers `expand-property`, which replaces the links in a property with properties of the linked resources.
pub(crate) async fn expand_property(
    context: &Context,
    target: DavPath,
    body: Element,
) -> Result<Response, Refusal> {
    context
        .read(move |view| {
            let resource = view.find(&target)?.ok_or_else(Refusal::not_found)?;
            let mut answer = Multistatus::new(view.context.is_minimal);
            let (found, missing) = expanded(view, &resource, &body, 0, &mut Expansion::default())?;
            answer.properties(&target, &found, &missing);
            Ok(answer.finish())
        })
        .await
}

/// The size of an `expand-property` response so far.
#[derive(Default)]
struct Expansion {
    properties: usize,
    bytes: usize,
}

impl Expansion {
    fn add(&mut self, name: &Name, value: &str) -> Result<(), Refusal> {
        self.properties += 1;
        self.bytes += name.space.len() + name.local.len() + value.len();
        if self.properties <= EXPANDED_PROPERTIES_MAX && self.bytes <= EXPANDED_BYTES_MAX {
            return Ok(());
        }

        let detail = format!(
            "the response would exceed {EXPANDED_PROPERTIES_MAX} properties or {EXPANDED_BYTES_MAX} bytes; request fewer"
        );
        Err(Refusal::forbidden("d:number-of-matches-within-limits", &detail))
    }
}

/// The properties that the `property` children of `request` name: those that the resource has, and those that it lacks.
fn expanded(
    view: &View<'_>,
    resource: &Resource,
    request: &Element,
    depth: usize,
    size: &mut Expansion,
) -> Result<(Vec<Found>, Vec<Name>), Refusal> {
    let mut found = Vec::new();
    let mut missing = Vec::new();
    for property in request.children(DAV, "property") {
        let space = property.attribute("namespace").unwrap_or(DAV);
        let local = property.attribute("name").unwrap_or_default();
        let name = Name::requested(space, local).map_err(|detail| Refusal::malformed(&detail))?;

        let value = view.value(resource, &name);
        size.add(&name, value.as_deref().unwrap_or_default())?;
        let Some(value) = value else {
            missing.push(name);
            continue;
        };

        let has_nested_request = property.elements().next().is_some();
        if !has_nested_request || depth >= EXPAND_DEPTH_MAX {
            found.push((name, value));
            continue;
        }

        let mut responses = Multistatus::part();
        for target in links_in(&value) {
            let Some(linked) = view.find(&target)? else { continue };
            let (found, missing) = expanded(view, &linked, property, depth + 1, size)?;
            responses.properties(&target, &found, &missing);
        }
        found.push((name, responses.take()));
    }
    Ok((found, missing))
}

/// The targets of the `href` elements in a property's value.
fn links_in(value: &str) -> Vec<DavPath> {
    let mut document = Xml::document("d:prop");
    document.text.push_str(value);
    document.close("d:prop");

    let Ok(Some(prop)) = super::xml::parse(document.text.as_bytes()) else { return Vec::new() };
    prop.children(DAV, "href").filter_map(|href| DavPath::of(&href.text())).collect()
}

/// Answers `principal-property-search`.
pub(crate) async fn search(context: &Context, body: Element) -> Result<Response, Refusal> {
    let mut names = context.names_in(&body)?;
    if names.is_empty() {
        // Some clients list the properties to return next to `prop`, not inside it.
        let siblings = body.elements().filter(|child| !child.is(DAV, "property-search"));
        names = names_of(siblings)?;
    }

    let is_any_of = body.attribute("test") == Some("anyof");
    let criteria: Vec<Criterion> =
        body.children(DAV, "property-search").map(Criterion::read).collect();
    let is_match = move |view: &View<'_>, principal: &Resource| {
        let holds = |criterion: &Criterion| criterion.holds(view, principal);
        if is_any_of { criteria.iter().any(holds) } else { criteria.iter().all(holds) }
    };
    list_principals(context, names, is_match).await
}

/// A `property-search` element: one of the properties must contain the text.
struct Criterion {
    /// Only those in [`SEARCHED`].
    properties: Vec<Name>,
    /// In lowercase.
    text: String,
}

impl Criterion {
    fn read(search: &Element) -> Self {
        let prop = search.child(DAV, "prop");
        let mut properties = Vec::new();
        for (space, local, _) in SEARCHED {
            if prop.is_some_and(|prop| prop.child(space, local).is_some()) {
                properties.push(Name::new(space, local));
            }
        }

        let text = search.child(DAV, "match").map(Element::text).unwrap_or_default();
        Self { properties, text: text.trim().to_lowercase() }
    }

    fn holds(&self, view: &View<'_>, principal: &Resource) -> bool {
        let mut values = self.properties.iter().flat_map(|name| values_of(view, principal, name));
        values.any(|value| value.to_lowercase().contains(&self.text))
    }
}

/// A principal's values for one of the properties in [`SEARCHED`].
fn values_of(view: &View<'_>, principal: &Resource, name: &Name) -> Vec<String> {
    let addresses = || view.addresses_of(principal).unwrap_or_default();
    match (name.local.as_str(), &principal.target) {
        ("displayname", DavPath::Principal(name)) => vec![name.clone()],
        ("displayname", _) => Vec::from_iter(principal.bookable().map(name_with_office)),
        ("calendar-user-type", _) => Vec::from_iter(view.value(principal, name)),
        ("email-address-set", _) => addresses(),
        _ => addresses().iter().map(|address| format!("mailto:{address}")).collect(),
    }
}

/// Answers `principal-match` (RFC 3744, section 9.3). Only the caller's own principal can match, because no other resource
/// belongs to a single user.
pub(crate) async fn match_own(
    context: &Context,
    target: DavPath,
    body: Element,
) -> Result<Response, Refusal> {
    let names = context.names_in(&body)?;
    let own = context.person.clone();
    let target_contains_own = match target {
        DavPath::Root | DavPath::Principals => true,
        DavPath::Principal(name) => name == own,
        _ => false,
    };
    let can_match = target_contains_own && body.child(DAV, "self").is_some();

    let own = DavPath::Principal(own);
    list_principals(context, names, move |_, principal| can_match && principal.target == own).await
}

/// Responds with the properties in `names` of each matching principal.
async fn list_principals(
    context: &Context,
    names: Vec<Name>,
    is_match: impl Fn(&View<'_>, &Resource) -> bool + Send + 'static,
) -> Result<Response, Refusal> {
    let all = context.read(|view| Ok(view.members(&DavPath::Principals)?)).await?;
    let mut all = all.into_iter();
    context
        .stream(move |view, answer| {
            let Some(target) = all.next() else { return Ok(Rest::Nothing) };
            if let Some(principal) = view.find(&target)?
                && is_match(view, &principal)
            {
                view.write_properties(answer, &principal, &names);
            }
            Ok(Rest::More)
        })
        .await
}

/// Answers `principal-search-property-set`, which lists the searchable properties.
pub(crate) fn search_properties() -> Response {
    let mut document = Xml::document("d:principal-search-property-set");
    for (space, local, what) in SEARCHED {
        document.open("d:principal-search-property");
        document.open("d:prop");
        document.with(&Name::new(space, local), "");
        document.close("d:prop");
        document.text.push_str(&format!("<d:description xml:lang=\"en\">{what}</d:description>"));
        document.close("d:principal-search-property");
    }
    document.close("d:principal-search-property-set");
    xml(StatusCode::OK, document)
}
