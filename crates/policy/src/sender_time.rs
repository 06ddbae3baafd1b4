//! The time at which a sender made a publication, and the changes that it makes too late to apply.
//!
//! A publication can arrive late, for example after a retry. If it states its `time`, it is compared field by field, by
//! paths such as `limits/meals`:
//!
//! - A field counts as superseded if the same source has already set it with a later time.
//! - A field is *overtaken* (`is_outdated`) if any other change to it is newer.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::ids::EntryHash;
use fasti_base::person::Tag;
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::Flat;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::fields::{END, START};
use super::outcomes::{FieldOutcome, OutcomeKind};
use super::{PolicyEvent, PolicyKind, STATUS, paths};

/// The member of [`PolicyEvent::terms`] that carries a [`Sent`]. It is never stored.
const MEMBER: &str = "sent";

/// How far a sender's clock can be ahead, in microseconds.
pub const LEAD_MAX: i64 = 5 * 60 * 1_000_000;

/// The reason given for a write-back's change that is older than a change in Fasti.
pub const OUTDATED: &str =
    "not applied, because Fasti has a change that is newer than this edit's time";
const OVERTAKEN: &str =
    "not applied, because Fasti has a value that is newer than this publication's time";
const SUPERSEDED: &str =
    "not applied, because it was set by a publication from the same source with a later time";
const EXPECTED_TIME: &str =
    "expected an RFC 3339 time with an offset, such as \"2027-03-01T09:00:00Z\"";

/// When and where a publication was made, according to its envelope.
#[derive(Serialize, Deserialize)]
pub struct Sent {
    /// Unix time in microseconds.
    pub time: i64,
    /// A CloudEvent's `source`, or empty.
    pub source: String,
    /// Whether the envelope is a delivery's, so that the time may be too.
    pub is_delivery: bool,
}

/// One policy's times, as Unix times in microseconds. Stored with postcard.
#[derive(Default, Serialize, Deserialize)]
pub struct SentTimes {
    /// The latest time at which a source set a path, by the hash of both, and at which any source repeated a value.
    pub fields: BTreeMap<Tag, i64>,
    /// The senders' times of the last entries below feature level 4, newest first. Later entries state their own.
    pub entries: VecDeque<(EntryHash, i64)>,
}

/// Compares a publication's time with those of other changes. The default has no time, and is never late.
///
/// Its methods take the paths of one field, in every period that a change to it can reach.
#[derive(Default)]
pub struct Sender {
    /// The publication's time, as Unix time in microseconds.
    pub time: Option<i64>,
    /// The credential and the CloudEvent's source. Without one, the sender's own changes are not ordered by their times.
    pub source: Option<String>,
    /// The salt of the policy's first edit. Once that is erased, no repeated value can be guessed from its hash.
    pub salt: [u8; 16],
    /// The times that earlier publications of the policy recorded.
    pub times: SentTimes,
    /// The paths that newer changes have set.
    pub newer: BTreeSet<String>,
}

impl Sender {
    /// Records that this publication sets a field. A parent path with a trailing slash stands for a change inside it.
    pub fn record(&mut self, paths: &[String]) {
        let Some(time) = self.time else { return };
        for path in paths {
            for path in parents(path).map(|parent| format!("{parent}/")).chain([path.clone()]) {
                let Some(tag) = self.tag(&path) else { return };
                self.record_time(tag, time);
            }
        }
    }

    /// Notes that this publication repeats the adopted value at a path. No entry records that.
    pub fn record_repeat(&mut self, path: &str, value: Option<&Value>) {
        let Some(time) = self.time else { return };
        self.record_time(self.repeat_tag(path, value), time);
    }

    /// Counts the adopted value at a path as newer if a later publication has repeated it.
    pub fn compare_repeat(&mut self, path: &str, value: Option<&Value>) {
        if self.times.fields.get(&self.repeat_tag(path, value)).copied() > self.time {
            self.newer.insert(path.to_owned());
        }
    }

    /// Keeps the latest time under a tag.
    fn record_time(&mut self, tag: Tag, time: i64) {
        let latest = self.times.fields.entry(tag).or_insert(time);
        *latest = time.max(*latest);
    }

    /// Whether the same source has set a path before, in a publication with a time.
    pub(super) fn has_recorded(&self, path: &str) -> bool {
        self.tag(path).is_some_and(|tag| self.times.fields.contains_key(&tag))
    }

    /// Whether a later publication of the same source has set a field.
    fn is_superseded(&self, paths: &[String]) -> bool {
        let is_later = |path: &str| {
            self.tag(path).and_then(|tag| self.times.fields.get(&tag).copied()) > self.time
        };
        paths.iter().any(|path| {
            is_later(path) || is_later(&format!("{path}/")) || parents(path).any(is_later)
        })
    }

    /// Whether any change to a field is newer.
    pub(super) fn is_outdated(&self, paths: &[String]) -> bool {
        paths.iter().any(|path| {
            let prefix = format!("{path}/");
            let next = self.newer.range(prefix.clone()..).next();
            let has_newer_member = next.is_some_and(|other| other.starts_with(&prefix));
            let has_newer_parent = parents(path).any(|parent| self.newer.contains(parent));
            self.newer.contains(path) || has_newer_member || has_newer_parent
        })
    }

    /// A repeat holds publications back only while the field has the repeated value.
    fn repeat_tag(&self, path: &str, value: Option<&Value>) -> Tag {
        Tag::of(&format!("\0{}\0{path}\0{}", hex::encode(self.salt), json!(value)))
    }

    /// The key of a path's time for this source. `None` without a source.
    fn tag(&self, path: &str) -> Option<Tag> {
        Some(Tag::of(&format!("{}\0{path}", self.source.as_ref()?)))
    }
}

impl Sent {
    /// Gives a publication the time in its envelope. Fails if that is unreadable, because it would then replace newer values.
    pub(super) fn attach(
        envelope: &Object,
        is_delivery: bool,
        publication: &mut PolicyEvent,
    ) -> Result<(), CommandError> {
        let Some(time) = envelope.get("time").filter(|time| !time.is_null()) else { return Ok(()) };
        let Some(time) = time.as_str().and_then(|text| text.parse::<Timestamp>().ok()) else {
            if publication.base().is_none() {
                return Err(invalid("time", EXPECTED_TIME));
            }
            // A write-back is safe without a time: a newer value that it replaces stays as a conflict.
            let text = format!("\"time\" was ignored; {EXPECTED_TIME}");
            publication.warnings.push(Warning::new(WarningKind::SenderFault, text));
            return Ok(());
        };

        let is_cloud_event = envelope.contains_key("specversion");
        let source = match envelope.get("source") {
            Some(Value::String(source)) if is_cloud_event && !is_delivery => source.clone(),
            _ => String::new(),
        };
        Self { time: time.as_microsecond(), source, is_delivery }.add_to(publication);
        Ok(())
    }

    /// Stores this in a publication's terms.
    pub fn add_to(self, publication: &mut PolicyEvent) {
        publication.terms.insert(MEMBER.into(), json!(self));
    }

    /// Reads the value that [`Self::add_to`] stored.
    pub fn of(publication: &PolicyEvent) -> Option<Self> {
        Self::deserialize(publication.terms.get(MEMBER)?).ok()
    }
}

/// A publication's terms without its time.
pub fn terms_only(terms: &Object) -> Object {
    let mut terms = terms.clone();
    terms.shift_remove(MEMBER);
    terms
}

/// The paths that a publication sets. [`STATUS`] stands for whether the policy is canceled.
pub fn set_by(kind: PolicyKind, fields: &Flat) -> impl Iterator<Item = &str> {
    let status = matches!(kind, PolicyKind::Start | PolicyKind::Cancel).then_some(STATUS);
    fields.keys().map(String::as_str).filter(|path| !paths::is_directive(path)).chain(status)
}

/// Whether a publication sets neither a field nor the status.
pub fn is_empty(kind: PolicyKind, fields: &Flat) -> bool {
    set_by(kind, fields).next().is_none()
}

/// Removes the changes that a later publication of the same source has superseded. `aliases` lists a field's paths.
pub fn drop_superseded(
    kind: &mut PolicyKind,
    fields: &mut Flat,
    event: &Object,
    sender: &Sender,
    aliases: &dyn Fn(&str) -> Vec<String>,
) -> Vec<FieldOutcome> {
    let late = drop_late(kind, fields, event, &|path| sender.is_superseded(&aliases(path)));
    late.iter().map(|path| OutcomeKind::NotApplied.of(path, Some(SUPERSEDED))).collect()
}

/// Removes the changes that would replace a newer value. `repeats` has the paths at which the publication changes nothing.
pub fn drop_overtaken(
    kind: &mut PolicyKind,
    fields: &mut Flat,
    event: &Object,
    (sender, repeats): (&Sender, &BTreeSet<String>),
    aliases: &dyn Fn(&str) -> Vec<String>,
) -> Vec<FieldOutcome> {
    let is_late = |path: &str| !repeats.contains(path) && sender.is_outdated(&aliases(path));
    let late = drop_late(kind, fields, event, &is_late);
    late.iter().map(|path| OutcomeKind::NotApplied.of(path, Some(OVERTAKEN))).collect()
}

/// Removes and returns the late paths, and a day that would then cross a newer one. `event` is the working copy.
pub fn drop_late(
    kind: &mut PolicyKind,
    fields: &mut Flat,
    event: &Object,
    is_late: &dyn Fn(&str) -> bool,
) -> Vec<String> {
    let mut late =
        Vec::from_iter(set_by(*kind, fields).filter(|path| is_late(path)).map(String::from));
    for path in &late {
        fields.remove(path);
    }

    let days = [START.name, END.name];
    if paths::crosses_days(fields, event) && days.into_iter().any(is_late) {
        late.extend(days.into_iter().filter_map(|day| Some(fields.remove_entry(day)?.0)));
    }

    // A start, cancellation or end whose own change is late is only an update of the other fields.
    let purpose = if *kind == PolicyKind::End { END.name } else { STATUS };
    if late.iter().any(|path| path == purpose) {
        *kind = PolicyKind::Update;
    }
    late
}

/// For `a/b/c`, these are `a` and `a/b`.
pub(crate) fn parents(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices('/').map(|(end, _)| &path[..end])
}
