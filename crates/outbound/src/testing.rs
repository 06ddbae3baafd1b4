//! Lets a test answer the connectors' HTTP requests and mail in memory, so that it controls their order and the clock.

use std::cell::{Cell, RefCell};

use bytes::Bytes;
use http_body_util::Full;
use hyper::{Request, Response};
use jiff::Timestamp;

type Server = Box<dyn FnMut(Request<String>) -> Response<String>>;

thread_local! {
    static SERVER: RefCell<Option<Server>> = const { RefCell::new(None) };
    static NOW: Cell<Option<Timestamp>> = const { Cell::new(None) };
}

/// As an extension of a response, this makes the request time out instead.
#[derive(Clone, Copy)]
pub struct NoResponse;

/// From now on, `server` gets every HTTP request that a connector makes on this thread. It gets each mail as a POST of
/// its iCalendar part to the mail server's host, with a `to` header for each recipient.
pub fn serve_on_this_thread(server: impl FnMut(Request<String>) -> Response<String> + 'static) {
    SERVER.set(Some(Box::new(server)));
}

pub(crate) fn respond(request: &Request<Full<Bytes>>) -> Option<Response<String>> {
    let text =
        |body: Full<Bytes>| String::from_utf8_lossy(&body.into_inner().unwrap_or_default()).into();
    SERVER.with_borrow_mut(|server| Some(server.as_mut()?(request.clone().map(text))))
}

/// Sets the time by which mail on this thread decides whether an event is over.
pub fn set_time_on_this_thread(now: Timestamp) {
    NOW.set(Some(now));
}

/// The time that a test has set for this thread.
pub fn now() -> Option<Timestamp> {
    NOW.get()
}

/// Passes a request to this thread's server. Without a server, it returns `None` and does not build the request.
pub fn submit(request: impl FnOnce() -> Option<Request<String>>) -> Option<Response<String>> {
    SERVER.with_borrow_mut(|server| Some(server.as_mut()?(request()?)))
}
