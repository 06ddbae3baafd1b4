//! An event's merged state, as the core's rules and commands read it.
//!
//! A working copy is a JSCalendar object with all of the event's edits, including those that await approval. No edit stores three
//! of its members, which are derived when the copy is built.

use fasti_base::error::Object;
use fasti_base::ids::OfficeId;
use fasti_events::event;
use fasti_events::parsed::Event;
use fasti_policy::{FieldOutcome, OutcomeKind};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::present::{Content, Versions};

const CREATED: &str = "created";
const UPDATED: &str = "updated";
/// The fields that Fasti derives from the log. No client can write them.
const DERIVED: [&str; 3] = ["uid", CREATED, UPDATED];

/// An event with all edits and this office's private details, whether or not it is approved.
/// Outputs must not use it directly: see [`Self::into_versions`].
#[derive(Clone, Debug)]
pub struct WorkingCopy {
    /// Identifies the event at every office.
    pub uid: String,
    /// The hash of `event`, which a request's condition is compared with.
    pub etag: String,
    /// The key that signed the first edit. `None` while the event is only a peer's preview.
    pub creator: Option<OfficeId>,
    /// Its JSCalendar content.
    pub event: Event,
}

impl WorkingCopy {
    /// Computes the ETag of this content.
    pub fn new(uid: &str, creator: Option<OfficeId>, event: Object) -> Self {
        Self { uid: uid.to_owned(), etag: event::etag(&event), creator, event: Event::new(event) }
    }

    /// For a state that no response shows as an event. Computing an ETag would hash the whole content.
    pub fn without_etag(uid: &str, event: Object) -> Self {
        Self { uid: uid.to_owned(), etag: String::new(), creator: None, event: Event::new(event) }
    }

    /// Another version's content, with this copy's derived fields.
    pub(crate) fn with_content(&self, content: &Object) -> Object {
        let derived = |name: &str| Some((name.to_owned(), self.event.object().get(name)?.clone()));
        content.clone().into_iter().chain(DERIVED.into_iter().filter_map(derived)).collect()
    }

    /// The input of [`crate::present::present`].
    pub fn into_versions(self) -> Versions {
        Versions::new(&self.uid, self.etag, self.creator, Content::Parsed(self.event.into_object()))
    }
}

/// Adds the derived members. `updated` is a Unix time in milliseconds, and the default for `created`.
pub fn add_derived(event: &mut Object, uid: &str, created: Option<Value>, updated: i64) {
    let values = [json!(uid), created.unwrap_or_else(|| utc(updated)), utc(updated)];
    event.extend(DERIVED.map(str::to_owned).into_iter().zip(values));
}

/// Removes the members that Fasti derives, and that no edit may set.
pub fn remove_derived(event: &mut Object) {
    for name in DERIVED {
        event.shift_remove(name);
    }
}

/// Tells a client that the `created` and `updated` in its input were not applied. A client that sends back the times of the
/// `stored` event did not try to change them, and gets no such outcome.
pub fn ignored_times(input: &Object, stored: impl Fn() -> Option<Event>) -> Vec<FieldOutcome> {
    let reason = Some("ignored, because Fasti takes this time from the event's edits");
    let mut outcomes = Vec::new();
    for name in [CREATED, UPDATED] {
        let Some(given) = input.get(name).filter(|time| !time.is_null()) else { continue };
        let is_unchanged = stored().is_some_and(|event| event.object().get(name) == Some(given));
        if !is_unchanged {
            outcomes.push(OutcomeKind::NotApplied.of(name, reason));
        }
    }
    outcomes
}

/// A UTCDateTime of RFC 8984, in whole seconds.
pub fn utc(millis: i64) -> Value {
    let seconds = Timestamp::from_second(millis.div_euclid(1000)).unwrap_or(Timestamp::UNIX_EPOCH);
    json!(seconds.to_string())
}
