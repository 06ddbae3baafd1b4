//! An event's merged state, as the core's rules and commands read it.

use fasti_base::error::Object;
use fasti_base::ids::OfficeId;
use fasti_events::event;
use fasti_events::parsed::Event;
use fasti_policy::{FieldOutcome, OutcomeKind};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::state::present::{Content, Versions};

/// The fields that Fasti derives from the log. No client can write them.
const DERIVED: [&str; 3] = ["uid", "created", "updated"];

/// An event with all edits and this office's private details, whether or not it is approved.
/// Outputs must not use it directly: see [`Self::into_versions`].
#[derive(Clone, Debug)]
pub(crate) struct WorkingCopy {
    pub(crate) uid: String,
    pub(crate) etag: String,
    /// The key that signed the first edit. `None` while the event is only a peer's preview.
    pub(crate) creator: Option<OfficeId>,
    pub(crate) event: Event,
}

impl WorkingCopy {
    pub(crate) fn new(uid: &str, creator: Option<OfficeId>, event: Object) -> Self {
        Self { uid: uid.to_owned(), etag: event::etag(&event), creator, event: Event::new(event) }
    }

    /// Another version's content, with this copy's derived fields.
    pub(crate) fn with_content(&self, content: &Object) -> Object {
        let derived = |name: &str| Some((name.to_owned(), self.event.object().get(name)?.clone()));
        content.clone().into_iter().chain(DERIVED.into_iter().filter_map(derived)).collect()
    }

    /// The input of [`crate::state::present::present`].
    pub(crate) fn into_versions(self) -> Versions {
        Versions::new(&self.uid, self.etag, self.creator, Content::Parsed(self.event.into_object()))
    }
}

/// `updated` is a Unix time in milliseconds, and the default for `created`.
pub(crate) fn add_derived(event: &mut Object, uid: &str, created: Option<Value>, updated: i64) {
    let values = [json!(uid), created.unwrap_or_else(|| utc(updated)), utc(updated)];
    event.extend(DERIVED.map(str::to_owned).into_iter().zip(values));
}

pub(crate) fn remove_derived(event: &mut Object) {
    for name in DERIVED {
        event.shift_remove(name);
    }
}

/// The outcomes for an input's `created` and `updated`, unless it only returns those of the stored event.
pub(crate) fn ignored_times(
    input: &Object,
    stored: impl Fn() -> Option<Event>,
) -> Vec<FieldOutcome> {
    let is_changed = |name: &&&str| {
        let given = input.get(**name).filter(|time| !time.is_null());
        given.is_some() && stored().is_none_or(|event| event.object().get(**name) != given)
    };
    let reason = Some("ignored, because Fasti takes this time from the event's edits");
    DERIVED[1..]
        .iter()
        .filter(is_changed)
        .map(|name| OutcomeKind::NotApplied.of(name, reason))
        .collect()
}

/// A UTCDateTime of RFC 8984, in whole seconds.
pub(crate) fn utc(millis: i64) -> Value {
    let seconds = Timestamp::from_second(millis.div_euclid(1000)).unwrap_or(Timestamp::UNIX_EPOCH);
    json!(seconds.to_string())
}
