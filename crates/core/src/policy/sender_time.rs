//! The time at which a sender made a publication, and the changes that it makes too late to apply.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::fields::{END, START};
use super::outcomes::{FieldOutcome, OutcomeKind};
use super::{PolicyEvent, PolicyKind, STATUS, paths};
use crate::base::error::Object;
use crate::events::event::Flat;

/// The member of [`PolicyEvent::terms`] that carries a [`Sent`]. It is never stored.
const MEMBER: &str = "sent";

pub(super) const OUTDATED: &str =
    "not applied, because Fasti has a change that is newer than this write-back's time";
const SUPERSEDED: &str =
    "not applied, because it was set by a publication from the same source with a later time";
const UNREADABLE: &str = "\"time\" was ignored; expected an RFC 3339 time with an offset, such as \"2027-03-01T09:00:00Z\"";

/// When and where a publication was made, according to its envelope.
#[derive(Serialize, Deserialize)]
pub(crate) struct Sent {
    /// Unix time in microseconds.
    pub(crate) time: i64,
    /// A CloudEvent's `source`, or empty.
    pub(crate) source: String,
    /// Whether the envelope is a delivery's, so that the time may be too.
    pub(crate) is_delivery: bool,
}

/// Compares a publication's time with those of other changes. Each argument lists the paths of one field, in every period
/// that a change to it can reach. The defaults are for a publication without a time.
pub(crate) trait Order {
    /// Whether a later publication of the same source has set the field.
    fn is_superseded(&self, _: &[String]) -> bool {
        false
    }

    /// Whether any change to the field is newer.
    fn is_outdated(&self, _: &[String]) -> bool {
        false
    }

    /// Notes that this publication sets the field.
    fn record(&mut self, _: &[String]) {}
}

pub(crate) struct Untimed;

impl Order for Untimed {}

impl Sent {
    /// Gives a publication the time in its envelope, or a warning if that is unreadable.
    pub(super) fn attach(envelope: &Object, is_delivery: bool, publication: &mut PolicyEvent) {
        let Some(time) = envelope.get("time").filter(|time| !time.is_null()) else { return };
        let Some(time) = time.as_str().and_then(|text| text.parse::<Timestamp>().ok()) else {
            return publication.warnings.push(UNREADABLE.into());
        };
        let source =
            envelope.get("specversion").and(envelope.get("source")).and_then(Value::as_str);
        let source = source.filter(|_| !is_delivery).unwrap_or_default().to_owned();
        let sent = Self { time: time.as_microsecond(), source, is_delivery };
        publication.terms.insert(MEMBER.into(), json!(sent));
    }

    pub(crate) fn of(publication: &PolicyEvent) -> Option<Self> {
        Self::deserialize(publication.terms.get(MEMBER)?).ok()
    }
}

/// A publication's terms without its time.
pub(crate) fn terms_only(terms: &Object) -> Object {
    let mut terms = terms.clone();
    terms.shift_remove(MEMBER);
    terms
}

/// The paths that a publication sets. [`STATUS`] stands for whether the policy is canceled.
pub(crate) fn set_by(kind: PolicyKind, fields: &Flat) -> impl Iterator<Item = &str> {
    let status = matches!(kind, PolicyKind::Start | PolicyKind::Cancel).then_some(STATUS);
    fields.keys().map(String::as_str).filter(|path| !paths::is_directive(path)).chain(status)
}

pub(crate) fn is_empty(kind: PolicyKind, fields: &Flat) -> bool {
    set_by(kind, fields).next().is_none()
}

/// Removes the changes that a later publication of the same source has superseded. `aliases` lists a field's paths.
pub(crate) fn drop_superseded(
    kind: &mut PolicyKind,
    fields: &mut Flat,
    event: &Object,
    order: &dyn Order,
    aliases: &dyn Fn(&str) -> Vec<String>,
) -> Vec<FieldOutcome> {
    let late = drop_late(kind, fields, event, &|path| order.is_superseded(&aliases(path)));
    late.iter().map(|path| OutcomeKind::NotApplied.of(path, Some(SUPERSEDED))).collect()
}

/// Removes and returns the late paths, and a day that would then cross a newer one. `event` is the working copy.
pub(super) fn drop_late(
    kind: &mut PolicyKind,
    fields: &mut Flat,
    event: &Object,
    is_late: &dyn Fn(&str) -> bool,
) -> Vec<String> {
    let mut late =
        Vec::from_iter(set_by(*kind, fields).filter(|path| is_late(path)).map(String::from));
    late.iter().for_each(|path| drop(fields.remove(path)));
    let days = [START.name, END.name];
    if paths::crosses_days(fields, event) && days.into_iter().any(is_late) {
        late.extend(days.into_iter().filter_map(|day| Some(fields.remove_entry(day)?.0)));
    }
    let purpose = if *kind == PolicyKind::End { END.name } else { STATUS };
    if late.iter().any(|path| path == purpose) {
        *kind = PolicyKind::Update;
    }
    late
}
