//! The effective version of a policy: the one that calendars show.
//!
//! | Policy | Version |
//! |---|---|
//! | Draft | None |
//! | First proposal | The working copy, tentative and labeled |
//! | Published or approved | The adopted content, with a note if a change is pending, and a label in a dispute |
//! | First proposal rejected or revoked | The working copy, canceled |
//! | Revoked | The adopted content, canceled |
//!
//! It has today's terms, and spans the days on which it binds this office.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;

use fasti_base::error::Object;
use fasti_base::ids::OfficeIdentity;
use fasti_calendar::Kind;
use fasti_events::event;
use fasti_events::parsed::Event;
use fasti_events::status::Status;
use fasti_model::{
    ApprovalStatus, PolicyStage, PolicyState, PolicyView, ReviewLabel, SignatureView,
};
use fasti_policy::duties::Request;
use fasti_policy::{self as policy, Standing, amendments, parts, readable};
use jiff::civil::Date;
use serde_json::{Value, json};

use super::record::PolicyRecord;
use crate::calendars::rows::Effective;
use crate::calendars::working_copy::{WorkingCopy, add_derived};
use crate::present::{Content, Outlet, Shown, Versions};
use crate::{CalendarState, State};

/// An event's effective version at this office, and the parts that follow from it.
pub fn of(state: State<'_>, copy: &WorkingCopy) -> Effective {
    if parts::is_part(&copy.uid) {
        return Effective {
            is_hidden: state.calendars.projection().is_hidden(&copy.uid),
            ..Effective::default()
        };
    }
    PolicyRecord::of_policy(state, copy).as_ref().map(of_record).unwrap_or_default()
}

/// Like [`of`], for a policy or an event with approvals.
pub fn of_record(record: &PolicyRecord<'_>) -> Effective {
    record.effective(derive).clone()
}

fn derive(record: &PolicyRecord<'_>) -> Effective {
    let working = record.working();
    let approval = record.reviewed().map(|&PolicyView { state, changed, disputed, .. }| {
        ApprovalStatus { state, changed, disputed }
    });
    if record.lifecycle.is_hidden() {
        return Effective { is_hidden: true, is_draft: true, approval, ..Effective::default() };
    }

    let office = &office(record);
    let mut event = for_today(record, office);
    let mut parts = parts_at(record, office);

    let is_hidden = !record.shown_timeline().ever_covers(&record.scope.state.log.origin());
    let unknown_zone = unknown_zone(record).filter(|_| !is_hidden);

    let mut notes = notes(record, office);
    if let Some(zone) = &unknown_zone {
        notes.push(format!("This calendar lacks the policy's meeting until this office's Fasti knows the time zone {zone}."));
    }
    if let Some(description) = readable::description(&event, &notes) {
        readable::set_description(event.to_mut(), &description, &notes);
    }
    let label = label(record);
    if let Some(prefix) = label.map(ReviewLabel::prefix) {
        readable::add_label(event.to_mut(), prefix);
        parts.iter_mut().for_each(|(_, part)| readable::add_label(part, prefix));
    }

    // A version that no step has changed is the working copy, which is not stored twice.
    let mut event = match event {
        Cow::Borrowed(_) => None,
        Cow::Owned(event) => Some(event),
    };
    stamp_decisions(record, event.as_mut(), &mut parts);
    keep_unchanged_parts(record, approval, &mut parts);

    let requests = record.version(Outlet::Agenda).map(Request::all).unwrap_or_default();
    let parts = parts.into_iter().map(|(uid, part)| WorkingCopy::new(&uid, working.creator, part));
    Effective {
        event: event.map(|event| with_joint_etag(working, event)),
        parts: parts.collect(),
        approval,
        is_hidden,
        is_draft: false,
        validity: validity(record, office),
        unknown_zone,
        label,
        requests_sign_off: !requests.is_empty(),
    }
}

/// The time zone of the policy's meeting, if this release lacks it. A canceled policy needs no meeting.
fn unknown_zone(record: &PolicyRecord<'_>) -> Option<String> {
    let event = unlabeled(record);
    let zone = policy::meeting::unknown_zone(&event)?;
    (!Status::has_cancellation(&event)).then(|| zone.to_owned())
}

/// The effective version with its status, before amendments, labels and notes are applied.
///
/// It does not decide whether calendars show the policy: see [`of_record`].
pub fn unlabeled<'r>(record: &'r PolicyRecord<'_>) -> Cow<'r, Object> {
    let working = &record.working().event;
    let is_refused = record.lifecycle.shows_revocation();

    if let Some(adopted) = record.adopted() {
        if is_refused || differs_from_adopted(record) {
            return Cow::Owned(adopted.event());
        }
        // The working copy has the same terms, and also the attendees' latest responses.
        return Cow::Borrowed(working.object());
    }

    let mut event = Cow::Borrowed(working.object());
    let can_be_tentative = !working.is_canceled() && working.kind() == Kind::Event;
    if is_refused {
        Status::cancel(event.to_mut());
    } else if record.lifecycle.shows_proposal() && can_be_tentative {
        event.to_mut().insert("status".into(), json!("tentative"));
    }
    event
}

/// An office's meetings, deadlines and markers, as events by UID.
pub(crate) fn parts_at(
    record: &PolicyRecord<'_>,
    office: &OfficeIdentity,
) -> Vec<(String, Object)> {
    let mut event = unlabeled(record);
    if policy::id_in(&record.uid, &event).is_none() {
        return Vec::new();
    }

    // A policy that is revoked in June keeps its meeting in May. So the parts come from the version before it was canceled,
    // and the timeline ends them.
    if record.lifecycle.shows_revocation()
        && let Some(content) = record.version(Outlet::Agenda)
    {
        event = Cow::Owned(record.working().with_content(content));
    }
    parts::of(&record.uid, &event, record.shown_timeline(), office)
}

/// The office whose standing this node's version follows. A room's owner books the meeting even from outside the audience.
pub fn office(record: &PolicyRecord<'_>) -> OfficeIdentity {
    let timeline = record.shown_timeline();
    let own = record.scope.state.log.origin();
    if timeline.ever_covers(&own) { own } else { timeline.some_office().unwrap_or(own) }
}

/// The event as it takes place, whether or not this office is in its audience.
pub fn scheduled(state: State<'_>, uid: &str) -> Option<Event> {
    let copy = state.event(uid)?;
    Some(of(state, &copy).event.unwrap_or(copy).event)
}

/// Both versions of an event, for [`crate::present::present`].
pub fn versions(state: State<'_>, copy: WorkingCopy) -> Versions {
    with_working(of(state, &copy), copy)
}

/// Like [`versions`], with an effective version that is already computed.
pub fn with_working(effective: Effective, copy: WorkingCopy) -> Versions {
    let Effective { event, is_hidden, approval, .. } = effective;
    let shown = match event {
        _ if is_hidden => Shown::Hidden,
        Some(copy) => {
            Shown::Other { etag: copy.etag, event: Content::Parsed(copy.event.into_object()) }
        }
        None => Shown::WorkingCopy,
    };
    copy.into_versions().with_effective(shown, approval)
}

/// The UID whose entries decide an event's content: for a part, its policy's.
pub fn source(calendars: &CalendarState, uid: &str) -> String {
    if parts::is_part(uid)
        && let Some(part) = calendars.projection().working_copy(uid)
        && let Some(policy) = parts::parent(part.event.object())
    {
        return policy.to_owned();
    }
    uid.to_owned()
}

fn differs_from_adopted(record: &PolicyRecord<'_>) -> bool {
    let Some(view) = record.reviewed() else { return false };
    // In a dispute, every office shows the first approved version, even if the working copy equals the second.
    let is_other_side = view.approved.first().is_some_and(|first| first.version != view.version);
    view.changed || is_other_side
}

/// The version with today's terms, spanning the days on which it binds an office.
fn for_today<'r>(record: &'r PolicyRecord<'_>, office: &OfficeIdentity) -> Cow<'r, Object> {
    let timeline = record.shown_timeline();
    let event = unlabeled(record);
    if timeline.amendments.is_empty() && timeline.successors.is_empty() && !has_gap(record) {
        return event;
    }

    let mut event = amendments::on(&event, record.today);
    if !timeline.is_canceled(record.today) {
        policy::fit_span(&mut event, &timeline.periods(office));
    }
    Cow::Owned(event)
}

/// Whether a policy was canceled and later reinstated. An ordinary event that is approved again keeps its time.
fn has_gap(record: &PolicyRecord<'_>) -> bool {
    let timeline = record.shown_timeline();
    let was_canceled = timeline.cancellations.values().any(|is_canceled| *is_canceled);
    let is_policy = record.working().event.policy().is_some();
    is_policy && was_canceled && !timeline.is_canceled(record.today)
}

/// The label for the titles of the policy and its parts.
fn label(record: &PolicyRecord<'_>) -> Option<ReviewLabel> {
    if record.lifecycle.shows_proposal() {
        Some(ReviewLabel::Proposed)
    } else if record.stage_view().disputed {
        Some(ReviewLabel::Disputed)
    } else {
        None
    }
}

/// The sentences that precede the policy's text in its description.
fn notes(record: &PolicyRecord<'_>, office: &OfficeIdentity) -> Vec<String> {
    let mut notes = approval_notes(record);
    notes.extend(successor_note(record, office));
    if record.shown_timeline().nearest_standing(office, record.today) == Standing::Suspended {
        notes.push("Suspended for this office.".into());
    }
    notes
}

fn approval_notes(record: &PolicyRecord<'_>) -> Vec<String> {
    if record.lifecycle.shows_proposal() {
        return vec![proposal_note(record.stage()).into()];
    }
    let Some(view) = record.reviewed() else { return Vec::new() };
    if record.lifecycle.shows_revocation() {
        return vec![refusal_note(record)];
    }

    let mut notes = Vec::new();
    if view.disputed {
        notes.push("Approvers made conflicting decisions about this policy.".into());
    }
    if view.changed {
        notes.push(pending_note(record, &view.changed_by));
    }
    notes
}

/// A retracted proposal keeps its label, so the note gives its stage.
fn proposal_note(stage: PolicyStage) -> &'static str {
    match stage {
        PolicyStage::Draft => "This proposal is not open for approval. The policy is a draft.",
        _ => "This proposal has not been approved.",
    }
}

fn refusal_note(record: &PolicyRecord<'_>) -> String {
    match (record.stage(), record.view().rejected.last()) {
        (PolicyStage::Rejected, Some(last)) => {
            format!("Rejected by {}: {}", user(&last.by), last.reason)
        }
        // A successor's approval has followed the rejection.
        (PolicyStage::Rejected, None) => "Rejected by an approver.".into(),
        _ => "Revoked by an approver.".into(),
    }
}

fn pending_note(record: &PolicyRecord<'_>, authors: &[SignatureView]) -> String {
    let is_running =
        record.adopted().is_some_and(|adopted| Status::of(adopted.content()) != Status::Canceled);
    let cancels = is_running && record.working().event.is_canceled();
    let change = if cancels { "A cancellation" } else { "A change" };

    let by = if authors.is_empty() { "" } else { " by " };
    let authors = Vec::from_iter(authors.iter().map(user)).join(", ");
    format!("{change}{by}{authors} is pending approval. This is the {} version.", record.stage())
}

fn successor_note(record: &PolicyRecord<'_>, office: &OfficeIdentity) -> Option<String> {
    let timeline = record.shown_timeline();
    let superseded = timeline.superseded_from(office, record.today)?;
    let successor = timeline.successor(office, superseded)?;

    // A successor that covers this policy's first day may have started earlier.
    let from = if superseded == timeline.first { successor.timeline.first } else { superseded };
    if successor.title.is_empty() || successor.title == successor.id {
        Some(format!("Superseded by {} from {from}.", successor.id))
    } else {
        Some(format!("Superseded by {} ({}) from {from}.", successor.title, successor.id))
    }
}

fn user(signature: &SignatureView) -> String {
    match signature.person.as_deref().filter(|person| !person.is_empty()) {
        Some(person) => format!("{person} ({})", signature.name),
        None => signature.name.clone(),
    }
}

/// The days around today on which this version stays the same. `None` if it does not depend on the day.
fn validity(record: &PolicyRecord<'_>, office: &OfficeIdentity) -> Option<Range<Date>> {
    let timeline = record.shown_timeline();
    let days = days_of_change(record, office);
    if days.is_empty() && timeline.cancellations.is_empty() && timeline.successors.is_empty() {
        return None;
    }

    let start = days.range(..=record.today).next_back().copied().unwrap_or(Date::MIN);
    let end = days.iter().copied().find(|day| *day > record.today).unwrap_or(Date::MAX);
    Some(start..end)
}

/// The days on which a version changes without a new entry.
fn days_of_change(record: &PolicyRecord<'_>, office: &OfficeIdentity) -> BTreeSet<Date> {
    let shown = record.shown_timeline();
    let later_periods = shown.periods(office).into_iter().skip(1);
    let mut days: BTreeSet<Date> = later_periods
        .filter(|period| period.standing != Standing::Ended)
        .map(|period| period.from)
        .filter(|day| !shown.cancellations.contains_key(day))
        .collect();

    // The policy's state changes with a successor's start, even if that is for other offices.
    days.extend(shown.successors.iter().map(|successor| successor.timeline.first));

    // Subscribers to the working copy also follow its amendments.
    for timeline in [shown, record.working_timeline()] {
        days.extend(timeline.amendments.iter().filter(|day| **day > timeline.first));
    }
    days
}

/// The effective version, with an ETag that covers the working copy too.
///
/// A write with that ETag is refused if either version has changed.
fn with_joint_etag(working: &WorkingCopy, effective: Object) -> WorkingCopy {
    let both = Object::from_iter([(working.etag.clone(), json!(event::etag(&effective)))]);
    WorkingCopy {
        uid: working.uid.clone(),
        etag: event::etag(&both),
        creator: working.creator,
        event: Event::new(effective),
    }
}

/// Makes `updated` follow proposals and decisions, which change these events without an edit.
fn stamp_decisions(
    record: &PolicyRecord<'_>,
    event: Option<&mut Object>,
    parts: &mut [(String, Object)],
) {
    let time_of = |at| record.scope.state.log.graph().node(at).time;
    let Some(last_statement) = record.statements.accepted.keys().copied().map(time_of).max() else {
        return;
    };
    if let Some(event) = event {
        advance_updated(event, last_statement);
    }

    let is_approved = record.stage() == PolicyStage::Approved && !record.has_successor();
    let last_approval = record.statements.approvals().map(time_of).max().unwrap_or_default();
    for (_, part) in parts {
        if is_approved {
            // A pending edit changes the policy's note, but not its parts.
            set_updated(part, last_approval);
        } else {
            advance_updated(part, last_statement);
        }
    }
}

/// Gives each part that shows nothing new its stored `updated`, so that it keeps its ETag and is not delivered again.
///
/// That time can differ between nodes. One that receives two edits at once dates a part by the second, even if only the first changed it.
fn keep_unchanged_parts(
    record: &PolicyRecord<'_>,
    approval: Option<ApprovalStatus>,
    parts: &mut [(String, Object)],
) {
    let projection = record.scope.state.calendars.projection();
    // A part's delivery says whether its policy is approved, and some subscriptions get it only then.
    let is_approved = |status: Option<ApprovalStatus>| {
        status.is_some_and(|status| status.state == PolicyState::Approved)
    };
    if parts.is_empty() || is_approved(approval) != is_approved(projection.approval(&record.uid)) {
        return;
    }

    for (uid, part) in parts {
        let Some(stored) = projection.working_copy(uid) else { continue };
        let Some(updated) = stored.event.object().get("updated") else { continue };

        let mut with_stored_time = part.clone();
        with_stored_time.insert("updated".into(), updated.clone());
        if event::etag(&with_stored_time) == stored.etag {
            *part = with_stored_time;
        }
    }
}

/// Like [`set_updated`], but a later edit's time stays.
fn advance_updated(event: &mut Object, time: i64) {
    let updated = event.get("updated").and_then(Value::as_str);
    let edited = updated.and_then(|text| text.parse::<jiff::Timestamp>().ok());
    set_updated(event, edited.map_or(time, |edited| edited.as_millisecond().max(time)));
}

/// `time` is a Unix time in milliseconds.
fn set_updated(event: &mut Object, time: i64) {
    let uid = event.get("uid").and_then(Value::as_str).unwrap_or_default().to_owned();
    let created = event.get("created").cloned();
    add_derived(event, &uid, created, time);
}
