//! Finds a calendar from a host name (RFC 6764, section 6), through the well-known path, the principal and the calendar
//! home. It follows no link to another host, which must not get the password.

use fasti_outbound::error::{CalendarError, DeliveryError};
use hyper::header::{CONTENT_TYPE, LOCATION};
use hyper::{Request, StatusCode, Uri};
use libdav::dav::make_relative_url;
use roxmltree::{Document, Node};

use super::{CalDav, as_collection, refusal};

const REDIRECTS_MAX: usize = 5;
const ANSWER_BYTES_MAX: usize = 1024 * 1024;

/// A calendar that takes events.
struct Found {
    path: String,
    name: String,
}

impl CalDav {
    /// The path of the calendar with the configured name. Without a name, that of the one used `before`, or else of the only one.
    pub(super) async fn discover(&self, before: Option<&str>) -> Result<String, DeliveryError> {
        let property = "d:current-user-principal";
        let principal = match self.link("/.well-known/caldav", property).await {
            Ok(principal) => principal,
            Err(first) => self.link("/", property).await.map_err(|_| first)?,
        };
        let home = self.link(&principal, "c:calendar-home-set").await?;
        let all = self.calendars(&home).await?;

        let is_wanted = |found: &&Found| match (&self.name, before) {
            (Some(name), _) => found.name == *name || found.path.ends_with(&format!("/{name}/")),
            (None, Some(before)) => found.path == before,
            (None, None) => all.len() == 1,
        };
        let names = all.iter().map(|found| found.name.clone());
        match all.iter().filter(is_wanted).collect::<Vec<_>>()[..] {
            [one] => Ok(one.path.clone()),
            _ if all.is_empty() => Err(CalendarError::NoCalendars.into()),
            _ => Err(CalendarError::Ambiguous(names.collect()).into()),
        }
    }

    async fn calendars(&self, home: &str) -> Result<Vec<Found>, DeliveryError> {
        let wanted = "<d:resourcetype/><d:displayname/><c:supported-calendar-component-set/>";
        let text = self.properties(home, "1", wanted).await?;
        let document = Document::parse(&text).map_err(DeliveryError::response)?;

        let mut all = Vec::new();
        for response in named(document.root(), "response") {
            let is_calendar =
                named(response, "resourcetype").any(|kind| named(kind, "calendar").count() > 0);
            let kinds: Vec<_> =
                named(response, "comp").filter_map(|kind| kind.attribute("name")).collect();
            let takes_events = kinds.is_empty() || kinds.contains(&"VEVENT");
            if is_calendar
                && takes_events
                && let Some(href) = text_of(response, "href")
            {
                let path = as_collection(&self.path(home, href)?)?;
                let name = text_of(response, "displayname").or(path.rsplit('/').nth(1));
                all.push(Found { name: name.unwrap_or_default().to_owned(), path });
            }
        }
        // DAViCal lists its inbox and outbox as calendars.
        all.retain(|found| !found.path.ends_with("/.in/") && !found.path.ends_with("/.out/"));
        Ok(all)
    }

    /// The path that a property points to. `property` has a namespace prefix, `d:` or `c:`.
    async fn link(&self, path: &str, property: &str) -> Result<String, DeliveryError> {
        let text = self.properties(path, "0", &format!("<{property}/>")).await?;
        let document = Document::parse(&text).map_err(DeliveryError::response)?;

        let name = &property[2..];
        let href = named(document.root(), name).find_map(|node| text_of(node, "href"));
        let href = href.ok_or_else(|| CalendarError::MissingProperty {
            path: path.to_owned(),
            property: name.to_owned(),
        })?;
        self.path(path, href)
    }

    /// The XML response to a PROPFIND for the `wanted` elements. Follows redirects on the same host.
    async fn properties(
        &self,
        path: &str,
        depth: &str,
        wanted: &str,
    ) -> Result<String, DeliveryError> {
        let body = format!(
            "<?xml version=\"1.0\" encoding=\"utf-8\"?><d:propfind xmlns:d=\"DAV:\" \
             xmlns:c=\"urn:ietf:params:xml:ns:caldav\"><d:prop>{wanted}</d:prop></d:propfind>"
        );
        let mut path = path.to_owned();
        for _ in 0..REDIRECTS_MAX {
            let request = make_relative_url(self.base.clone(), &path).and_then(|uri| {
                let request = Request::builder().method("PROPFIND").uri(uri).header("depth", depth);
                request.header(CONTENT_TYPE, "application/xml; charset=utf-8").body(body.clone())
            });
            let answer = self
                .client
                .send(request.map_err(DeliveryError::request)?, ANSWER_BYTES_MAX)
                .await?;
            let location = answer.headers.get(LOCATION).and_then(|value| value.to_str().ok());
            match (answer.status, location) {
                (StatusCode::MULTI_STATUS, _) => {
                    return Ok(String::from_utf8_lossy(&answer.body).into());
                }
                (status, Some(to)) if status.is_redirection() => path = self.path(&path, to)?,
                (status, _) if status == StatusCode::UNAUTHORIZED || status.is_server_error() => {
                    return Err(refusal(&answer));
                }
                (status, _) => {
                    return Err(CalendarError::Discovery { status, path }.into());
                }
            }
        }
        Err(CalendarError::TooManyRedirects.into())
    }

    /// Resolves a reference to a path. Its scheme and port are ignored, because a server behind a proxy seldom knows them.
    fn path(&self, from: &str, reference: &str) -> Result<String, DeliveryError> {
        if reference.starts_with('/') {
            return Ok(reference.to_owned());
        }
        match reference.parse::<Uri>().ok().filter(|uri| uri.scheme().is_some()) {
            Some(uri) if uri.host() == self.base.host() => Ok(uri.path().to_owned()),
            Some(uri) => Err(CalendarError::OtherHost(uri.to_string()).into()),
            None => {
                let (folder, _) = from.rsplit_once('/').unwrap_or_default();
                Ok(format!("{folder}/{reference}"))
            }
        }
    }
}

fn named<'a, 'b>(node: Node<'a, 'b>, name: &'a str) -> impl Iterator<Item = Node<'a, 'b>> {
    node.descendants().filter(move |node| node.tag_name().name() == name)
}

fn text_of<'a>(node: Node<'a, '_>, name: &'a str) -> Option<&'a str> {
    named(node, name).find_map(|node| node.text()).map(str::trim).filter(|text| !text.is_empty())
}
