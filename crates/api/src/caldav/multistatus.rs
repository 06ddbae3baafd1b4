//! Writes Multi-Status responses, which have a status for each resource or property (RFC 4918, section 13), and WebDAV's
//! XML error responses (section 16).

use axum::body::Body;
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};

use super::path::DavPath;
use super::xml::{Name, Xml};

/// A multistatus that is being written.
pub(crate) struct Multistatus {
    xml: Xml,
    /// Whether to omit missing properties, instead of listing them as 404 (RFC 8144, section 2.1).
    is_minimal: bool,
}

/// A property's name, and its value as XML.
pub(crate) type Found = (Name, String);

impl Multistatus {
    pub(crate) fn new(is_minimal: bool) -> Self {
        Self { xml: Xml::document("d:multistatus"), is_minimal }
    }

    /// A fragment without a root element, to embed in another response.
    pub(crate) fn part() -> Self {
        Self { xml: Xml::fragment(), is_minimal: false }
    }

    /// Adds a resource with the requested properties that it has, and those that it lacks.
    pub(crate) fn properties(&mut self, target: &DavPath, found: &[Found], missing: &[Name]) {
        self.xml.open("d:response");
        self.xml.leaf("d:href", &target.href());
        let lists_missing = !missing.is_empty() && !self.is_minimal;
        // A response needs at least one `propstat`, even if that is empty.
        if !found.is_empty() || !lists_missing {
            self.propstat(StatusCode::OK, found);
        }
        if lists_missing {
            let missing: Vec<Found> =
                missing.iter().map(|name| (name.clone(), String::new())).collect();
            self.propstat(StatusCode::NOT_FOUND, &missing);
        }
        self.xml.close("d:response");
    }

    /// Adds a resource with its properties grouped by status.
    pub(crate) fn statuses(&mut self, target: &DavPath, all: &[(StatusCode, Vec<Found>)]) {
        self.xml.open("d:response");
        self.xml.leaf("d:href", &target.href());
        for (status, properties) in all.iter().filter(|(_, properties)| !properties.is_empty()) {
            self.propstat(*status, properties);
        }
        self.xml.close("d:response");
    }

    fn propstat(&mut self, status: StatusCode, properties: &[Found]) {
        self.xml.open("d:propstat");
        self.xml.open("d:prop");
        for (name, inner) in properties {
            self.xml.with(name, inner);
        }
        self.xml.close("d:prop");
        self.status_line(status);
        self.xml.close("d:propstat");
    }

    /// Adds one status for a whole resource. `error` names a failed WebDAV condition.
    pub(crate) fn status(&mut self, href: &str, status: StatusCode, error: Option<&str>) {
        self.xml.open("d:response");
        self.xml.leaf("d:href", href);
        self.status_line(status);
        if let Some(error) = error {
            self.xml.open("d:error");
            self.xml.empty(error);
            self.xml.close("d:error");
        }
        self.xml.close("d:response");
    }

    fn status_line(&mut self, status: StatusCode) {
        let reason = status.canonical_reason().unwrap_or_default();
        self.xml.leaf("d:status", &format!("HTTP/1.1 {} {reason}", status.as_u16()));
    }

    pub(crate) fn sync_token(&mut self, token: &str) {
        self.xml.leaf("d:sync-token", token);
    }

    /// The number of bytes written since the last [`Self::take`].
    pub(crate) fn len(&self) -> usize {
        self.xml.text.len()
    }

    /// Removes and returns the text written so far, so that it can be streamed.
    pub(crate) fn take(&mut self) -> String {
        std::mem::take(&mut self.xml.text)
    }

    pub(crate) fn close(&mut self) {
        self.xml.close("d:multistatus");
    }

    pub(crate) fn finish(mut self) -> Response {
        self.close();
        response(self.xml.text.into(), self.is_minimal)
    }
}

/// The HTTP response for the text of a [`Multistatus`].
pub(crate) fn response(body: Body, is_minimal: bool) -> Response {
    let content_type = [(header::CONTENT_TYPE, XML)];
    let mut response = (StatusCode::MULTI_STATUS, content_type, body).into_response();
    if is_minimal {
        let applied = HeaderValue::from_static("return=minimal");
        response.headers_mut().insert(PREFERENCE_APPLIED, applied);
    }
    response
}

const XML: &str = "application/xml; charset=utf-8";

pub(crate) const PREFERENCE_APPLIED: HeaderName = HeaderName::from_static("preference-applied");

pub(crate) fn xml(status: StatusCode, xml: Xml) -> Response {
    let content_type = [(header::CONTENT_TYPE, XML)];
    (status, content_type, xml.text).into_response()
}

/// The response to a failed precondition. `name` is the precondition's element, and `inner` its content as XML.
pub(crate) fn error(status: StatusCode, name: &str, inner: &str, detail: &str) -> Response {
    let mut document = Xml::document("d:error");
    if inner.is_empty() {
        document.empty(name);
    } else {
        document.open(name);
        document.text.push_str(inner);
        document.close(name);
    }
    described(status, document, detail)
}

/// A 403 response that also names `need-privileges`. DAVx5 then discards its change, instead of ending the sync.
pub(crate) fn forbidden_change(precondition: &str, detail: &str) -> Response {
    let mut document = Xml::document("d:error");
    document.empty(precondition);
    document.empty("d:need-privileges");
    described(StatusCode::FORBIDDEN, document, detail)
}

fn described(status: StatusCode, mut document: Xml, detail: &str) -> Response {
    // Some apps show this text to their users.
    document.text.push_str("<responsedescription xmlns=\"DAV:\">");
    document.write_text(detail);
    document.text.push_str("</responsedescription>");
    document.close("d:error");
    xml(status, document)
}
