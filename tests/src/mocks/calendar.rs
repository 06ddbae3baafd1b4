//! A CalDAV server (RFC 4791) with one calendar, for two-way sync.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use anyhow::Context as _;
use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse as _, Response};

use super::http::HttpServer;
use super::lock;

const COLLECTION: &str = "/calendar/";

/// Supports conditional writes and `calendar-multiget`. It lacks `sync-collection`, which is optional,
/// so a client polls by listing all ETags.
#[derive(Debug)]
pub struct CalendarServer {
    server: HttpServer,
    calendar: Arc<Mutex<Calendar>>,
}

/// Counts of a client's requests.
#[derive(Clone, Copy, Debug, Default)]
pub struct Traffic {
    /// Listings of the calendar.
    pub polls: u64,
    /// PUT and DELETE requests, including refused ones.
    pub writes: u64,
}

#[derive(Debug, Default)]
struct Calendar {
    /// The ETag and text at each path.
    resources: BTreeMap<String, (String, String)>,
    revision: u64,
    traffic: Traffic,
    /// A property, and the number of characters that are stored of it.
    limit: Option<(&'static str, usize)>,
    /// The path and text of a resource that a user creates just after the next poll.
    late: Option<(String, String)>,
}

impl CalendarServer {
    /// Starts a server with an empty calendar on a free port.
    ///
    /// # Errors
    /// If no port is available.
    pub fn start() -> anyhow::Result<Self> {
        let calendar = Arc::<Mutex<Calendar>>::default();
        let router = Router::new().fallback(respond).with_state(Arc::clone(&calendar));
        Ok(Self { server: HttpServer::start(router)?, calendar })
    }

    /// The URL for `fasti system add`.
    pub fn url(&self) -> String {
        format!("caldav://user:secret@{}{COLLECTION}", self.server.address)
    }

    /// The text of every resource.
    pub fn resources(&self) -> Vec<String> {
        lock(&self.calendar).resources.values().map(|(_, text)| text.clone()).collect()
    }

    /// The requests so far.
    pub fn traffic(&self) -> Traffic {
        lock(&self.calendar).traffic
    }

    /// Cuts a property in every later upload. Zero drops it.
    pub fn limit(&self, property: &'static str, chars: usize) {
        lock(&self.calendar).limit = Some((property, chars));
    }

    /// Creates a resource, as a user of the server would.
    pub fn add(&self, name: &str, text: String) {
        lock(&self.calendar).store(&format!("{COLLECTION}{name}"), text);
    }

    /// Creates a resource just after the next poll has listed the calendar.
    pub fn add_after_poll(&self, name: &str, text: String) {
        lock(&self.calendar).late = Some((format!("{COLLECTION}{name}"), text));
    }

    /// Edits a resource atomically, as a user of the server would. Returning `None` deletes it.
    ///
    /// # Errors
    /// If no resource has this name.
    pub fn edit(
        &self,
        name: &str,
        edit: impl FnOnce(&str) -> Option<String>,
    ) -> anyhow::Result<()> {
        let (mut calendar, path) = (lock(&self.calendar), format!("{COLLECTION}{name}"));
        let (_, text) = calendar.resources.remove(&path).with_context(|| format!("no {path}"))?;
        if let Some(text) = edit(&text) {
            calendar.store(&path, text);
        }
        Ok(())
    }
}

async fn respond(
    State(calendar): State<Arc<Mutex<Calendar>>>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: String,
) -> Response {
    let (mut calendar, path) = (lock(&calendar), uri.path());
    let header = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let current = calendar.resources.get(path).cloned();
    if method == Method::PUT || method == Method::DELETE {
        calendar.traffic.writes += 1;
        let etag = current.as_ref().map(|(etag, _)| etag.as_str());
        if header("if-match").is_some_and(|expected| Some(expected) != etag)
            || header("if-none-match").is_some() && etag.is_some()
        {
            return StatusCode::PRECONDITION_FAILED.into_response();
        }
    }
    match (method.as_str(), current) {
        ("PROPFIND", _) => calendar.list(header("depth") == Some("1")),
        ("REPORT", _) if body.contains("calendar-multiget") => calendar.multiget(&body),
        ("PUT", _) => calendar.upload(path, body),
        ("GET", Some((etag, text))) => ([("etag", etag)], text).into_response(),
        ("DELETE", Some(_)) => {
            calendar.resources.remove(path);
            StatusCode::NO_CONTENT.into_response()
        }
        ("GET" | "DELETE", None) => StatusCode::NOT_FOUND.into_response(),
        _ => StatusCode::NOT_IMPLEMENTED.into_response(),
    }
}

impl Calendar {
    /// Returns the new ETag.
    fn store(&mut self, path: &str, text: String) -> String {
        self.revision += 1;
        let etag = format!("\"{}\"", self.revision);
        self.resources.insert(path.to_owned(), (etag.clone(), text));
        etag
    }

    /// Section 5.3.4: the response has no ETag if the server stores another text.
    fn upload(&mut self, path: &str, text: String) -> Response {
        let Some((property, chars)) = self.limit else {
            return (StatusCode::CREATED, [("etag", self.store(path, text))]).into_response();
        };
        let cut = |line: &str| match line.split_once(':').filter(|(name, _)| *name == property) {
            Some(_) if chars == 0 => String::new(),
            Some((name, value)) => {
                format!("{name}:{}\r\n", String::from_iter(value.chars().take(chars)))
            }
            None => format!("{line}\r\n"),
        };
        self.store(path, text.replace("\r\n ", "").lines().map(cut).collect());
        StatusCode::CREATED.into_response()
    }

    fn list(&mut self, with_members: bool) -> Response {
        let mut responses = found(
            COLLECTION,
            "<resourcetype><collection/><c:calendar/></resourcetype>\
             <c:supported-calendar-component-set><c:comp name=\"VEVENT\"/>\
             </c:supported-calendar-component-set>",
        );
        if with_members {
            self.traffic.polls += 1;
            for (path, (etag, _)) in &self.resources {
                let properties = format!(
                    "<resourcetype/><getetag>{etag}</getetag><getcontenttype>text/calendar</getcontenttype>"
                );
                responses += &found(path, &properties);
            }
            if let Some((path, text)) = self.late.take() {
                self.store(&path, text);
            }
        }
        multistatus(&responses)
    }

    /// Section 7.9: a missing resource gets its own 404.
    fn multiget(&self, request: &str) -> Response {
        let paths = request.split(['<', '>']).filter(|text| text.starts_with(COLLECTION));
        let responses = paths.map(|path| match self.resources.get(path) {
            Some((etag, text)) => {
                let text = text.replace('&', "&amp;").replace('<', "&lt;");
                let data = format!("<c:calendar-data>{text}</c:calendar-data>");
                found(path, &format!("<getetag>{etag}</getetag>{data}"))
            }
            None => format!(
                "<response><href>{path}</href><status>HTTP/1.1 404 Not Found</status></response>"
            ),
        });
        multistatus(&responses.collect::<String>())
    }
}

fn found(path: &str, properties: &str) -> String {
    format!(
        "<response><href>{path}</href><propstat><prop>{properties}</prop>\
         <status>HTTP/1.1 200 OK</status></propstat></response>"
    )
}

fn multistatus(responses: &str) -> Response {
    let body = format!(
        "<multistatus xmlns=\"DAV:\" xmlns:c=\"urn:ietf:params:xml:ns:caldav\">{responses}</multistatus>"
    );
    (StatusCode::MULTI_STATUS, [("content-type", "application/xml")], body).into_response()
}
