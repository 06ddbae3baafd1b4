//! Verifies and parses the webhooks that Fasti sends to external systems.
//!
//! A subscription tells a Fasti office to send changes to a URL. Each request is a [`Delivery`]: a CloudEvent with the
//! whole state of one calendar event or policy, and a version that increases with each state. Fasti signs it with the
//! subscription's [`Secret`], as Standard Webhooks specifies. Fasti retries unconfirmed deliveries, so a receiver must
//! expect duplicates and outdated versions.
//!
//! To handle a request:
//!
//! 1. Verify and parse it with [`Receiver::read`]. On an error, respond with [`Refused::status`].
//! 2. Compare its version with the stored one, using [`Data::news`].
//! 3. If it is [`News::New`], store the event and its version, in the same transaction as the comparison. If its state is
//!    [`State::Cancelled`], take the event out of force, and keep the version.
//! 4. Respond with status 200 and the body from [`confirm`], even for a duplicate or outdated delivery.
//!
//! The crate has no HTTP server, database or clock, so it works with any framework. For a subscription in the plain
//! format, call [`Receiver::verify`] and parse the body yourself. `docs/receiving.md` specifies both
//! formats.
//!
//! # Example
//!
//! ```
//! use std::collections::BTreeMap;
//!
//! use fasti_webhook::{Event, Message, News, Receiver, State, confirm};
//!
//! /// Stands in for a database with each event's version, and its content unless it is canceled.
//! type Calendar = BTreeMap<String, (u64, Option<Event>)>;
//!
//! /// Handles a request at `now` (Unix seconds). Returns the response's status and body.
//! fn take(
//!     receiver: &Receiver,
//!     calendar: &mut Calendar,
//!     headers: &BTreeMap<String, String>,
//!     body: &[u8],
//!     now: i64,
//! ) -> (u16, String) {
//!     let header = |name: &str| headers.get(name).map(String::as_str);
//!     let state = match receiver.read(header, body, now) {
//!         Ok(Message::State(delivery)) => delivery.data,
//!         Ok(Message::Test) => return (200, String::new()),
//!         Err(refused) => return (refused.status(), refused.to_string()),
//!     };
//!     // Use one transaction from here on, so that a crash cannot separate the version from the event.
//!     let known = calendar.get(&state.uid).map(|(version, _)| *version);
//!     if state.news(known) == News::New {
//!         let event = (state.state != State::Cancelled).then(|| state.event.clone());
//!         calendar.insert(state.uid.clone(), (state.version, event));
//!     }
//!     (200, confirm(state.version.max(known.unwrap_or(0))))
//! }
//! # use fasti_webhook::Secret;
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//!
//! let secret = Secret::from_text("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")?; // as `fasti subscription add` printed it
//! let receiver = Receiver::new([secret.clone()]);
//! # let body = br#"{"id": "1", "source": "/fasti/a/b", "type": "policy_start", "data":
//! #     {"uid": "policy-YSP-2024", "version": 7, "state": "settled", "event": {"title": "Youth sports"}}}"#;
//! # let signature = secret.sign("1", 1_700_000_000, body);
//! # let headers = [("webhook-id", "1"), ("webhook-timestamp", "1700000000"), ("webhook-signature", &signature)];
//! # let headers = headers.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
//! # let mut calendar = Calendar::new();
//! let (status, answer) = take(&receiver, &mut calendar, &headers, body, 1_700_000_001);
//! assert_eq!((status, answer.as_str()), (200, r#"{"status":"ok","applied":"7"}"#));
//! assert_eq!(calendar["policy-YSP-2024"].1.as_ref().ok_or("canceled")?["title"], "Youth sports");
//! # assert_eq!(take(&receiver, &mut calendar, &headers, body, 1_700_000_002), (200, answer));
//! # assert_eq!(take(&receiver, &mut calendar, &headers, b"{}", 1_700_000_002).0, 401);
//! # Ok(())
//! # }
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod delivery;
mod receiver;
mod signature;

pub use delivery::{Approval, Data, Delivery, Event, News, State, confirm};
pub use receiver::{Message, Receiver, Refused};
pub use signature::{NoSecret, Secret, TOLERANCE_S};
