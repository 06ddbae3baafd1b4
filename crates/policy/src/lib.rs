//! The pure rules for policies: publications, terms by day, standing and sign-off duties.
//!
//! Fasti replicates a calendar of policies between offices. A policy is the event `policy-<ID>`. A publication
//! ([`PolicyEvent`]) changes it field by field, so concurrent changes to different fields merge. Amendments divide the
//! policy into periods. Its [`Standing`] tells whether it binds an office on a day. An external system that receives a
//! policy can return it with changes, as a write-back.
//!
//! Invariants:
//!
//! - No rule reads the log, a clock or storage. The caller passes the day, the office and the policy's version: its
//!   working copy or an adopted one.
//! - The terms on a day are the original terms, patched by each amendment that has begun, in the order of their days.
//!   The first day, the last day and the deadlines are never dated.
//! - [`fields::TERMS`] lists the terms that Fasti interprets. Other fields are the publisher's own, and are passed on.
//! - [`timeline::Timeline`] alone decides standings. The caller adds the facts that come from the log: cancellations,
//!   successors, and whether the policy is a draft.
//! - Calendar events for meetings and deadlines are derived from the policy, and are never in the log.
//! - The stored base of a write-back has salted digests in place of the delivered values.
//!
//! This crate is internal to Fasti: only the items that a released crate re-exports keep their paths and signatures.
//!
//! | Module | Job |
//! |---|---|
//! | The root, `id`, `payload` | Parse a publication, turn it into a patch, and rebuild its payload |
//! | [`fields`], [`schemas`], [`paths`] | The table of terms, their JSON Schemas, and a payload as flat paths |
//! | [`mistakes`] | The values that would not do what their sender means |
//! | [`days`], [`text`], [`documents`], [`meeting`], `skips` | The rules for single terms |
//! | [`dating`], [`amendments`], [`delay`] | Assign changes to periods, and compute the terms on a day |
//! | [`carry`], [`marks`] | Carry a change into later amendments, and mark removals and reviews |
//! | [`timeline`], `succession` | The standing at an office on a day, and the span that calendars show |
//! | [`duties`] | Sign-off requests and their states |
//! | [`selection`] | The parts of a change that approvers can decide separately |
//! | [`write_back`], [`term_edits`] | The three-way merge of an edited record |
//! | [`sender_time`], [`outcomes`] | Order publications by their senders' times, and report each field's result |
//! | [`last_sent`] | Each sender's last values, which tell a resend from an edit |
//! | [`effects`], [`advice`] | List the effects of a change, and warn of unexpected ones |
//! | [`parts`], [`meeting_edit`], [`pasted`], [`readable`] | Show a policy in calendar apps, and interpret their edits |
//! | [`display`], [`paragraphs`], [`cells`] | Terms as text, as changed paragraphs and as spreadsheet cells |
//!
//! # Example
//!
//! A salary threshold takes effect in July, and an amendment raises it from January:
//!
//! ```
//! use fasti_base::ids::{OfficeId, OfficeIdentity};
//! use fasti_policy::timeline::Timeline;
//! use fasti_policy::{PolicyEvent, Standing, amendments, published};
//! use jiff::civil::date;
//! use serde_json::json;
//!
//! let publication = PolicyEvent::from_json(json!({
//!     "type": "policy_start",
//!     "payload": {
//!         "policy_id": "OT-2024",
//!         "start_date": "2024-07-01",
//!         "weekly": 844,
//!         "fasti:amendments": { "2025-01-01": { "weekly": 1128 } },
//!     },
//! }))?;
//! // The patch for a new policy is its whole event. A node would also validate and split it (see `dating`).
//! let policy = publication.patch(None)?;
//!
//! let weekly = |day| published(&amendments::on(&policy, day)).map(|terms| terms["weekly"].clone());
//! assert_eq!(weekly(date(2024, 12, 31)), Some(json!(844)));
//! assert_eq!(weekly(date(2025, 1, 1)), Some(json!(1128)));
//!
//! let (timeline, ohio) = (Timeline::of(&policy), OfficeIdentity::from_first_key(OfficeId([1; 32])));
//! assert_eq!(timeline.standing(&ohio, date(2024, 6, 30)), Standing::Upcoming);
//! assert_eq!(timeline.standing(&ohio, date(2024, 7, 1)), Standing::InForce);
//! # Ok::<(), fasti_base::error::CommandError>(())
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used))]

pub mod advice;
pub mod amendments;
pub mod carry;
pub mod cells;
pub mod dating;
pub mod days;
pub mod delay;
pub mod display;
pub mod documents;
pub mod duties;
pub mod effects;
pub mod fields;
mod id;
pub mod last_sent;
pub mod marks;
pub mod meeting;
pub mod meeting_edit;
pub mod mistakes;
pub mod outcomes;
pub mod paragraphs;
pub mod parts;
pub mod pasted;
pub mod paths;
mod payload;
pub mod readable;
pub mod schemas;
pub mod selection;
pub mod sender_time;
mod skips;
mod standing_words;
mod succession;
pub mod term_edits;
pub mod text;
pub mod timeline;
pub mod write_back;

use fasti_base::error::{CommandError, Condition, Object, invalid};
pub use fasti_base::level::TIMELINES;
use fasti_base::mutation::{Mutation, is};
use fasti_base::warning::Warning;
use fasti_events::event::Flat;
use fasti_events::place::NAME;
use fasti_events::policy_terms::Policy;
pub use fasti_events::policy_terms::PolicyKind;
use jiff::civil::Date;
use serde_json::{Value, json};

#[doc(hidden)]
pub use self::amendments::published_amendments;
pub use self::cells::{CANCELED_MARK, UNADOPTED_MARK, cell_digests};
pub use self::days::{complete_edit, new_first_day};
#[doc(hidden)]
pub use self::display::path_label;
pub use self::duties::DutyState;
pub use self::effects::{EffectKind, Effects, PolicyEffect, differences};
#[doc(hidden)]
pub use self::fields::{TERMS, Term};
use self::id::ID_BYTES_MAX;
pub use self::id::{candidate_id, id_in, id_of, is_policy, sort_key, uid};
use self::last_sent::SentBy;
pub use self::outcomes::{FieldOutcome, OutcomeKind};
pub use self::paragraphs::ChangedParagraph;
#[doc(hidden)]
pub use self::parts::family as part_family;
pub use self::payload::{amended_fields, has_blank_end, name_in_payload, payload, published};
#[doc(hidden)]
pub use self::skips::{current_meeting, skip_meetings};
#[doc(hidden)]
pub use self::standing_words::StandingWords;
pub use self::succession::{end_by, fit_span};
pub use self::timeline::Standing;
#[doc(hidden)]
pub use self::timeline::lists_office;

/// The ID of the calendar that holds policies.
pub const POLICIES: &str = "policies";

/// The payload field in which a delivery gives the reason that a policy does not apply normally. It is never stored.
pub const STATUS: &str = "fasti:status";

/// The payload field that names the delivery which a publication edits. It is never stored.
pub const BASE: &str = "fasti:base";

/// The end date that databases use for "no end".
pub const NO_END: &str = "9999-12-31";

/// The members that a plain publication can have beside its payload, including a delivery's metadata.
const ENVELOPE: &[&str] = &[
    "type", "base", "time", "changed", "id", "source", "uid", "version", "state", "conflict",
    "approval",
];

/// A publication about a policy.
#[derive(Clone, Debug, PartialEq)]
pub struct PolicyEvent {
    /// The publication's type.
    pub kind: PolicyKind,
    /// The publisher's ID for the policy, such as `YSP-2024`.
    pub policy: String,
    /// The policy's first day.
    pub start: Option<Date>,
    /// The policy's last day.
    pub end: Option<Date>,
    /// The title in calendars.
    pub title: Option<String>,
    /// The custom fields, unchanged. With `fasti:base`, this is the whole payload, which the node parses after
    /// comparing it with that base.
    pub data: Object,
    /// The payload's `fasti:` fields, under their member names in `fasti:policy`. `sent` holds the sender's time.
    pub terms: Box<Object>,
    /// Whether the publication states that the policy has no end, which removes an earlier end date.
    pub open_ended: bool,
    /// A merge patch for `fasti:policy/verbatim`, which lets subscribers get a cleared field as null.
    pub verbatim: Object,
    /// The names of the [`mistakes::BASIC_TERMS`] that its sender included, even if they are not applied.
    pub stated: Vec<&'static str>,
    /// The payload's `fasti:status`, which is checked but never stored.
    pub status: Option<Value>,
    /// Remarks that do not prevent the publication.
    pub warnings: Vec<Warning>,
    /// The precondition on the policy's event.
    pub condition: Condition,
    /// The kind of its sender.
    pub sent_by: SentBy,
}

impl PolicyEvent {
    /// Parses `{"type", "payload": {"policy_id", "start_date", ...}}`, or a CloudEvent 1.0 in JSON, which has the
    /// payload in `data`.
    ///
    /// # Errors
    /// [`CommandError::Invalid`] naming the field.
    pub fn from_json(value: Value) -> Result<Self, CommandError> {
        let Value::Object(mut envelope) = value else {
            return Err(invalid("", "expected a JSON object with \"type\" and \"payload\""));
        };
        let is_cloud_event = envelope.contains_key("specversion");
        if is_cloud_event {
            check_cloud_event(&envelope)?;
        }

        let payload_key = if is_cloud_event { "data" } else { "payload" };
        let kind = match envelope.get("type") {
            Some(Value::String(kind)) => kind.parse()?,
            _ => return Err(invalid("type", "missing; for example \"policy_start\"")),
        };
        let Some(Value::Object(mut payload)) = envelope.remove(payload_key) else {
            return Err(invalid(
                payload_key,
                "expected an object such as {\"policy_id\": \"YSP-2024\", \"start_date\": \"2024-04-01\"}",
            ));
        };
        move_base(&mut envelope, &mut payload)?;

        let mut publication = Self::new(kind, payload).map_err(|error| match error {
            CommandError::Invalid { path, problem } => {
                invalid(&format!("{payload_key}/{path}"), problem)
            }
            other => other,
        })?;
        let source = envelope.get("source").and_then(Value::as_str);
        let is_delivery = source.is_some_and(|source| source.starts_with("/fasti/"));
        sender_time::Sent::attach(&envelope, is_delivery, &mut publication)?;

        // A write-back has its sender's edits, which must not be lost over its envelope.
        if publication.base().is_none() && !is_delivery {
            check_misplaced(&envelope, is_cloud_event, &publication)?;
            dating::check_from(&publication)?;
        }

        let ignored = ignored_members(&envelope, is_cloud_event, is_delivery);
        let reason = format!("ignored; a policy's fields belong in {payload_key:?}");
        let ignored = ignored.map(|name| OutcomeKind::NotApplied.of(name, Some(&reason)));
        publication.warnings.extend(outcomes::warnings(&Vec::from_iter(ignored)));
        Ok(publication)
    }

    /// Parses the fields of a payload.
    ///
    /// # Errors
    /// [`CommandError::Invalid`] naming the field.
    pub fn new(kind: PolicyKind, mut payload: Object) -> Result<Self, CommandError> {
        payload.shift_remove(fields::REQUEST.name);
        match payload.get(BASE) {
            None | Some(Value::Null) => {
                payload.shift_remove(BASE);
            }
            // A write-back keeps its payload unparsed, until the node has compared it with the base.
            Some(Value::String(_)) => {
                let id = Object::from_iter(payload.shift_remove_entry(fields::ID.name));
                return Ok(Self { kind, data: payload, ..Self::parse(PolicyKind::Update, id)? });
            }
            Some(_) => return Err(invalid(BASE, "expected the string that was delivered")),
        }

        let status = payload.shift_remove(STATUS).filter(|status| !status.is_null());
        if is(Mutation::DropTitleWithWarning) && payload.contains_key("end") {
            payload.shift_remove(fields::TITLE.name);
        }
        let misspelled = misspelled_day(kind, &payload);
        match (Self::parse(kind, payload), misspelled) {
            (Ok(publication), _) => Ok(Self { status, ..publication }),
            (Err(CommandError::Invalid { path, problem }), Some((found, day))) if path == day => {
                Err(invalid(day, format!("{problem}; rename {found:?} to {day:?}")))
            }
            (Err(error), _) => Err(error),
        }
    }

    fn parse(kind: PolicyKind, mut payload: Object) -> Result<Self, CommandError> {
        let terms = Box::new(payload::take_terms(&mut payload));
        let mut verbatim = payload::null_marks(&payload);
        let policy = take_id(&mut payload)?;
        let basic_names = mistakes::BASIC_TERMS.iter().map(|term| term.name);
        let stated = basic_names.filter(|name| payload.contains_key(*name)).collect();

        let start = take_date(&mut payload, "start_date")?;
        let has_placeholder = payload.get("end_date").is_some_and(|end| end == "" || end == NO_END);
        let open_ended = has_placeholder || payload.get("end_date").is_some_and(Value::is_null);
        if payload.get("end_date").is_some_and(|end| end == "") {
            verbatim.extend(payload.shift_remove_entry("end_date"));
        }
        // NO_END stays among the custom fields, where Fasti 0.1 also delivers it.
        let end = if has_placeholder { None } else { take_date(&mut payload, "end_date")? };
        let title = match payload.shift_remove("title") {
            None => None,
            // The ID is the default title.
            Some(Value::Null) => Some(policy.clone()),
            Some(Value::String(title)) => {
                // This records that the publisher gave the default title, so that subscribers get it.
                if title == policy {
                    verbatim.insert("title".into(), json!(policy));
                }
                Some(title)
            }
            Some(_) => return Err(invalid("title", "expected a string")),
        };

        if kind == PolicyKind::Start && start.is_none() {
            return Err(invalid(
                "start_date",
                "missing: policy_start requires a date, such as \"2024-04-01\"",
            ));
        }
        if kind == PolicyKind::End && end.is_none() {
            return Err(invalid(
                "end_date",
                "missing: policy_end requires a date, such as \"2024-12-31\"; policy_update can remove the last day",
            ));
        }
        if let (Some(start), Some(end)) = (start, end)
            && end < start
        {
            return Err(invalid("end_date", format!("{end} is before the start, {start}")));
        }

        Ok(Self {
            kind,
            policy,
            start,
            end,
            title,
            data: payload,
            terms,
            open_ended,
            verbatim,
            stated,
            status: None,
            warnings: Vec::new(),
            condition: Condition::Always,
            sent_by: SentBy::Program,
        })
    }

    /// The payload that it was parsed from, without the ID. A cleared last day is empty, and a cleared title is the ID.
    pub fn fields(&self) -> Object {
        let end = self.end.map(|day| day.to_string()).or(self.open_ended.then(String::new));
        let start = self.start.map(|day| day.to_string());
        let basic =
            [(fields::START, start), (fields::END, end), (fields::TITLE, self.title.clone())];
        let basic = basic.into_iter().filter_map(|(term, text)| Some((term.name, json!(text?))));
        let terms = fields::optional().filter_map(|term| {
            Some((term.name, term.in_payload(self.terms.get(term.member)?).clone()))
        });
        let known = basic.chain(terms).map(|(name, value)| (name.to_owned(), value));
        known.chain(self.data.clone()).collect()
    }

    /// A publication of other fields of the same policy. They need not include the day that its type requires.
    pub fn with_fields(&self, kind: PolicyKind, fields: &Flat) -> Result<Self, CommandError> {
        let mut payload = paths::nest(fields);
        payload.insert(fields::ID.name.into(), json!(self.policy));
        let condition = self.condition.clone();
        let stated = self.stated.clone();
        Ok(Self { kind, condition, stated, ..Self::new(PolicyKind::Update, payload)? })
    }

    /// Whether its `start_date` is null.
    pub fn clears_first_day(&self) -> bool {
        self.verbatim.get(fields::START.name) == Some(&Value::Bool(true))
    }

    /// The base of a write-back.
    pub fn base(&self) -> Option<&str> {
        self.data.get(BASE)?.as_str()
    }

    /// The UID of the policy's event.
    pub fn uid(&self) -> String {
        uid(&self.policy)
    }

    /// The publication as a JSON Merge Patch for the policy's current event, which is `None` for a new policy.
    ///
    /// # Errors
    /// [`CommandError::UnknownEvent`] if the policy does not exist and this is not a start. [`CommandError::Invalid`]
    /// if the policy would end before it starts, or if the publication has a base.
    pub fn patch(&self, present: Option<&Object>) -> Result<Object, CommandError> {
        if self.base().is_some() {
            return Err(invalid(BASE, "only a publication can return a base; remove this field"));
        }
        let mut patch = match present {
            None if self.kind == PolicyKind::Start => self.new_event(),
            None => return Err(CommandError::UnknownEvent(self.uid())),
            Some(_) => {
                Object::from_iter(self.title.iter().map(|title| ("title".into(), json!(title))))
            }
        };

        // The patch for the member `fasti:policy`.
        let mut policy = sender_time::terms_only(&self.terms);
        policy.insert("id".into(), json!(self.policy));
        policy.insert("type".into(), json!(self.kind.as_str()));
        if let Some(start) = self.start {
            policy.insert("start".into(), json!(start.to_string()));
        }
        let mut data = self.data.clone();
        text::publish(present, &mut data, &mut patch);
        let sets_end = self.end.is_some() || self.open_ended;
        if sets_end {
            data.entry("end_date").or_insert(Value::Null);
            policy.insert("end".into(), json!(self.end.map(|end| end.to_string())));
        }
        if self.start.is_some() || sets_end {
            let schedule = self.schedule_patch(present, &patch)?;
            patch.extend(schedule);
        }
        if !data.is_empty() {
            policy.insert("payload".into(), Value::Object(data));
        }
        if !self.verbatim.is_empty() {
            policy.insert(payload::VERBATIM.into(), Value::Object(self.verbatim.clone()));
        }
        patch.insert(Policy::FIELD.into(), Value::Object(policy));

        // Only a start reinstates a canceled policy. An update does not.
        let status = match self.kind {
            PolicyKind::Start => Some("confirmed"),
            PolicyKind::Cancel => Some("cancelled"),
            PolicyKind::Update | PolicyKind::End => None,
        };
        if let Some(status) = status {
            patch.insert("status".into(), json!(status));
        }
        Ok(patch)
    }

    /// The members of a new policy's event, without its terms and schedule.
    fn new_event(&self) -> Object {
        let mut event = Object::new();
        event.insert("@type".into(), json!("Event"));
        event.insert("title".into(), json!(self.title.as_deref().unwrap_or(&self.policy)));
        event.insert("showWithoutTime".into(), json!(true));
        event.insert("fasti:calendar".into(), json!(POLICIES));
        if let Some(name) = id::resource_name(&self.policy) {
            event.insert(NAME.into(), json!(name));
        }
        event
    }

    /// The merge patch that makes calendars show the new days. `new_event` stands in for a policy that does not exist yet.
    fn schedule_patch(
        &self,
        present: Option<&Object>,
        new_event: &Object,
    ) -> Result<Object, CommandError> {
        let known = present.and_then(Policy::of);
        let previous_end = known.as_ref().and_then(Policy::end);
        let start = self.start.or(known.as_ref().and_then(Policy::start));
        let end = if self.open_ended { self.end } else { self.end.or(previous_end) };
        days::check_order(start, end, "end_date")?;
        Ok(days::schedule_patch(present.unwrap_or(new_event), self.start, end, previous_end))
    }
}

/// An event in the form in which versions of a policy are compared: with the text in `description` only, and without the
/// type of the last publication.
pub fn comparable(event: &Object) -> Object {
    let mut event = event.clone();
    text::remove_copy(&mut event);
    if let Some(Value::Object(policy)) = event.get_mut(Policy::FIELD) {
        policy.shift_remove("type");
    }
    event
}

/// A policy's fields under their published names, for the policy workbook. `None` for an ordinary event.
#[doc(hidden)]
pub fn published_fields(event: &Object) -> Option<Object> {
    published(event)
}

/// Reads exactly `YYYY-MM-DD`.
pub fn parse_day(text: &str) -> Option<Date> {
    if text.len() == "YYYY-MM-DD".len() { text.parse().ok() } else { None }
}

/// Checks the attributes that CloudEvents 1.0 requires.
fn check_cloud_event(envelope: &Object) -> Result<(), CommandError> {
    if envelope.get("specversion") != Some(&json!("1.0")) {
        return Err(invalid("specversion", "only CloudEvents 1.0 is supported"));
    }
    for required in ["id", "source"] {
        let text = envelope.get(required).and_then(Value::as_str);
        if text.is_none_or(str::is_empty) {
            return Err(invalid(required, "CloudEvents require a non-empty string"));
        }
    }
    Ok(())
}

/// Moves a write-back's base, and the delivered copies that come with it, from the envelope into the payload.
fn move_base(envelope: &mut Object, payload: &mut Object) -> Result<(), CommandError> {
    if let Some(base) = envelope.remove("base").filter(|base| !base.is_null()) {
        let in_payload = payload.insert(BASE.into(), base.clone());
        if in_payload.is_some_and(|other| !other.is_null() && other != base) {
            return Err(invalid("base", "differs from the payload's fasti:base; send only one"));
        }
    }
    if payload.get(BASE).is_some_and(Value::is_string) {
        write_back::Copies::carry(envelope, payload);
    }
    Ok(())
}

/// The custom field that stands in place of the day which a type requires, and that day's name.
fn misspelled_day(kind: PolicyKind, payload: &Object) -> Option<(String, &'static str)> {
    let required = match kind {
        PolicyKind::Start => fields::START.name,
        PolicyKind::End => fields::END.name,
        PolicyKind::Update | PolicyKind::Cancel => return None,
    };
    if payload.contains_key(required) {
        return None;
    }
    payload.iter().find_map(|(name, value)| {
        let meant = mistakes::meant_term(name, value.as_str()?)?;
        (meant.name == required).then(|| (name.clone(), required))
    })
}

/// Refuses a policy's field beside the payload, unless the payload has it too.
fn check_misplaced(
    envelope: &Object,
    is_cloud_event: bool,
    publication: &PolicyEvent,
) -> Result<(), CommandError> {
    for (name, value) in envelope {
        // A CloudEvent can have extension attributes, such as `title`.
        let is_attribute = is_cloud_event && name.chars().all(|char| char.is_ascii_alphanumeric());
        let is_empty = value.is_null() || *value == json!({});
        let is_field = name == "amendments" || mistakes::is_meant_as_term(name, value);
        if is_attribute || is_empty || !is_field {
            continue;
        }

        let is_own_id = name == fields::ID.name && *value == publication.policy;
        if !is_own_id && publication.fields().get(name) != Some(value) {
            let place = if is_cloud_event { "data" } else { "payload" };
            return Err(invalid(name, format!("a policy's fields belong in {place:?}")));
        }
    }
    Ok(())
}

/// The names of the envelope's members that were probably meant for the payload.
fn ignored_members(
    envelope: &Object,
    is_cloud_event: bool,
    is_delivery: bool,
) -> impl Iterator<Item = &String> {
    let is_ignored = move |(name, value): &(&String, &Value)| match name.as_str() {
        "event" | "amendments" if is_delivery => false,
        // No CloudEvent attribute is an object.
        _ if is_cloud_event => value.is_object(),
        name => !value.is_null() && !ENVELOPE.contains(&name),
    };
    envelope.iter().filter(is_ignored).map(|(name, _)| name)
}

fn take_id(payload: &mut Object) -> Result<String, CommandError> {
    match payload.shift_remove("policy_id") {
        Some(Value::String(id)) if id::is_valid(&id) => Ok(id),
        Some(_) => Err(invalid(
            "policy_id",
            format!(
                "expected a string of 1 to {ID_BYTES_MAX} bytes, without control characters or surrounding spaces"
            ),
        )),
        None => Err(invalid("policy_id", "missing; for example \"YSP-2024\"")),
    }
}

fn take_date(payload: &mut Object, field: &str) -> Result<Option<Date>, CommandError> {
    match payload.shift_remove(field) {
        None | Some(Value::Null) => Ok(None),
        Some(Value::String(text)) if text.len() == 10 => match text.parse() {
            Ok(date) => Ok(Some(date)),
            Err(_) => Err(not_a_date(field)),
        },
        Some(_) => Err(not_a_date(field)),
    }
}

fn not_a_date(field: &str) -> CommandError {
    invalid(field, "expected a valid date as YYYY-MM-DD")
}
