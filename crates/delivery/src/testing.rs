//! Lets a test answer the connectors' HTTP requests in memory, so that it controls their order and the clock.

use std::cell::RefCell;

use bytes::Bytes;
use http_body_util::Full;
use hyper::{Request, Response};

type Server = Box<dyn FnMut(Request<String>) -> Response<String>>;

thread_local! {
    static SERVER: RefCell<Option<Server>> = const { RefCell::new(None) };
}

/// From now on, `server` gets every HTTP request that a connector makes on this thread.
pub fn serve_on_this_thread(server: impl FnMut(Request<String>) -> Response<String> + 'static) {
    SERVER.set(Some(Box::new(server)));
}

pub(crate) fn respond(request: &Request<Full<Bytes>>) -> Option<Response<String>> {
    let text =
        |body: Full<Bytes>| String::from_utf8_lossy(&body.into_inner().unwrap_or_default()).into();
    SERVER.with_borrow_mut(|server| Some(server.as_mut()?(request.clone().map(text))))
}
