//! Passes mail to a test's server in memory, instead of sending it.

use hyper::Request;
use lettre::message::Mailbox;
use mail_parser::MessageParser;

/// Whether the test's server accepts a message. `None` if this thread has no server.
pub(crate) fn submit_mail(host: &str, message: &[u8], to: &[Mailbox]) -> Option<bool> {
    let response = fasti_outbound::testing::submit(|| as_request(host, message, to))?;
    Some(response.status().is_success())
}

fn as_request(host: &str, message: &[u8], to: &[Mailbox]) -> Option<Request<String>> {
    let message = MessageParser::default().parse(message)?;
    let calendar = message.parts().find(|part| part.is_content_type("text", "calendar"));
    let body = calendar.and_then(|part| part.text()).unwrap_or_default();

    let mut request = Request::post(format!("http://{host}/"));
    for mailbox in to {
        request = request.header("to", mailbox.email.to_string());
    }
    request.body(body.into_owned()).ok()
}
