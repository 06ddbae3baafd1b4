//! The effective version of a policy: the one that calendars show.
//!
//! | Policy | Version |
//! |---|---|
//! | Draft | None |
//! | First proposal | The working copy, tentative and labeled |
//! | Published or approved | The adopted content, with a note if a change is pending, and a label in a dispute |
//! | First proposal rejected, or withdrawn by an approver | The working copy, canceled |
//!
//! It has today's terms, and spans the days on which it binds this office.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::Range;

use fasti_calendar::Kind;
use jiff::civil::Date;
use serde_json::json;

use super::adoption::{Basis, Scope};
use super::policies::{self, Subject};
use super::timelines::Adopted;
use crate::base::error::Object;
use crate::base::ids::OfficeIdentity;
use crate::events::event;
use crate::events::parsed::Event;
use crate::events::status::Status;
use crate::model::{ApprovalStatus, PolicyState, PolicyView, SignatureView};
use crate::policy::timeline::Timeline;
use crate::policy::{self, Standing, amendments, parts, readable};
use crate::replication::replica::Replica;
use crate::state::CalendarState;
use crate::state::approvals::Ignoring;
use crate::state::calendars::rows::Effective;
use crate::state::calendars::working_copy::{WorkingCopy, add_derived};
use crate::state::present::{Content, Shown, Versions};

/// One row of the table above, before dates, labels and notes are applied.
pub(crate) struct Choice<'a> {
    pub(crate) event: Cow<'a, Object>,
    pub(crate) adopted: Adopted<'a>,
    /// That of `event`. A proposal has the timeline that it would have if approved.
    pub(crate) timeline: Timeline,
    pub(crate) is_proposal: bool,
    /// `None` if it was simply published.
    pub(crate) view: Option<PolicyView>,
}

impl<'a> Choice<'a> {
    /// `None` for an ordinary event without approvals.
    pub(crate) fn of(
        log: &Replica,
        calendars: &CalendarState,
        copy: &'a WorkingCopy,
    ) -> Option<Self> {
        let (WorkingCopy { uid, etag, event, .. }, working_copy) = (copy, copy.event.object());
        let has_approvals = policies::has_approvals(calendars, uid);
        if !has_approvals && event.policy().is_none() && policy::id_of(uid).is_none() {
            return None;
        }
        let scope = Scope::now(log, calendars);
        let adopted = Adopted::of(scope, uid, working_copy, calendars.today());
        let (adoption, mut timeline) = (&adopted.adoption, adopted.timeline.clone());
        let subject = Subject { uid, event, etag, ignoring: Ignoring::ResponsesAndForm };
        let view = (has_approvals || !adoption.awaiting.is_empty())
            .then(|| policies::describe(scope, subject, adoption));
        let is_proposal = match adoption.is_revoked {
            _ if adoption.basis == Basis::Draft => false,
            true => view.as_ref().is_some_and(|view| view.state == PolicyState::Proposed),
            false => adoption.basis == Basis::Proposal,
        };
        let mut chosen = Cow::Borrowed(working_copy);
        if is_proposal {
            timeline = Timeline::of(working_copy);
            if event.is_canceled() {
                timeline.cancellations.insert(Date::MIN, true);
            } else if event.kind() == Kind::Event {
                chosen.to_mut().insert("status".into(), json!("tentative"));
            }
        } else if adoption.is_revoked {
            Status::cancel(chosen.to_mut());
        } else if view.as_ref().is_some_and(|view| {
            view.changed || view.approved.first().is_some_and(|first| first.version != view.version)
        }) {
            chosen = Cow::Owned(with_derived(adopted.content().clone(), copy));
        }
        Some(Self { event: chosen, adopted, timeline, is_proposal, view })
    }

    fn notes(&self, copy: &WorkingCopy, office: &OfficeIdentity, today: Date) -> Vec<String> {
        let (mut notes, timeline) = (Vec::new(), &self.timeline);
        match &self.view {
            _ if self.is_proposal => notes.push("This proposal has not been approved.".into()),
            Some(view) if self.adopted.adoption.is_revoked => {
                notes.push(
                    match view.rejected.last().filter(|_| view.state == PolicyState::Rejected) {
                        Some(last) => format!("Rejected by {}: {}", user(&last.by), last.reason),
                        None => "Withdrawn by an approver.".into(),
                    },
                );
            }
            Some(view) => {
                notes.extend(
                    view.disputed
                        .then(|| "Approvers made conflicting decisions about this policy.".into()),
                );
                let cancels =
                    copy.event.is_canceled() && Status::of(&self.event) != Status::Canceled;
                notes.extend(
                    view.changed.then(|| {
                        pending_note(cancels, &view.changed_by, self.adopted.adoption.basis)
                    }),
                );
            }
            None => {}
        }
        if let Some(from) = timeline.superseded_from(office, today)
            && let Some(next) = timeline.successor(office, from)
        {
            let from = if from == timeline.first { next.timeline.first } else { from };
            notes.push(match next.title.is_empty() || next.title == next.id {
                true => format!("Superseded by {} from {from}.", next.id),
                false => format!("Superseded by {} ({}) from {from}.", next.title, next.id),
            });
        }
        if timeline.nearest_standing(office, today) == Standing::Suspended {
            notes.push("Suspended for this office.".into());
        }
        notes
    }

    /// See [`Effective::validity`]. Subscribers to the working copy also follow its amendments.
    fn validity(
        &self,
        copy: &WorkingCopy,
        office: &OfficeIdentity,
        today: Date,
    ) -> Option<Range<Date>> {
        let (timeline, pending) = (&self.timeline, Timeline::of(copy.event.object()));
        let periods = timeline.periods(office).into_iter().skip(1);
        let changes =
            periods.filter(|period| period.standing != Standing::Ended).map(|period| period.from);
        let mut days: BTreeSet<Date> =
            changes.filter(|day| !timeline.cancellations.contains_key(day)).collect();
        for own in [timeline, &pending] {
            days.extend(own.amendments.iter().filter(|day| **day > own.first));
        }
        let start = days.range(..=today).next_back().copied().unwrap_or(Date::MIN);
        let end = days.iter().copied().find(|day| *day > today).unwrap_or(Date::MAX);
        (!days.is_empty() || !timeline.cancellations.is_empty() || !timeline.successors.is_empty())
            .then_some(start..end)
    }
}

/// An event's effective version at this office, and the parts that follow from it.
pub(crate) fn of(log: &Replica, calendars: &CalendarState, copy: &WorkingCopy) -> Effective {
    if parts::is_part(&copy.uid) {
        return Effective {
            is_hidden: calendars.projection().is_hidden(&copy.uid),
            ..Effective::default()
        };
    }
    let Some(choice) = Choice::of(log, calendars, copy) else { return Effective::default() };
    let approval = choice.view.as_ref().map(|&PolicyView { state, changed, disputed, .. }| {
        ApprovalStatus { state, changed, disputed }
    });
    let (timeline, today) = (&choice.timeline, calendars.today());
    if timeline.is_draft {
        return Effective { is_hidden: true, is_draft: true, approval, ..Effective::default() };
    }
    let is_hidden = !timeline.ever_covers(&log.origin());
    // A room's owner books the meeting even from outside the audience.
    let office = &timeline.some_office().filter(|_| is_hidden).unwrap_or_else(|| log.origin());
    let mut event = choice.event.clone();
    let mut parts = match policy::id_in(&copy.uid, &event) {
        None => Vec::new(),
        // Past meetings keep the terms that were adopted.
        Some(_) if choice.adopted.adoption.is_revoked && !choice.is_proposal => parts::of(
            &copy.uid,
            &with_derived(choice.adopted.content().clone(), copy),
            timeline,
            office,
        ),
        Some(_) => parts::of(&copy.uid, &event, timeline, office),
    };
    if !timeline.amendments.is_empty() || !timeline.successors.is_empty() {
        event = Cow::Owned(amendments::on(&event, today));
        if !timeline.is_canceled(today) {
            policy::fit_span(event.to_mut(), &timeline.periods(office));
        }
    }
    if let Some(description) = readable::description(&event, &choice.notes(copy, office, today)) {
        event.to_mut().insert("description".into(), json!(description));
    }
    let disputed = approval.filter(|status| status.disputed).map(|_| readable::DISPUTED);
    if let Some(label) = choice.is_proposal.then_some(readable::PROPOSED).or(disputed) {
        readable::add_label(event.to_mut(), label);
        parts.iter_mut().for_each(|(_, part)| readable::add_label(part, label));
    }
    let mut event = matches!(event, Cow::Owned(_)).then(|| event.into_owned());
    if let Some(statements) =
        calendars.approvals().policy(&copy.uid).filter(|all| !all.said.is_empty())
    {
        // A pending edit changes the policy's note, but not its parts.
        let time = |at| log.graph().node(at).time;
        let decided = statements.said.keys().copied().map(time).max();
        let is_approved = approval.is_some_and(|status| status.state == PolicyState::Approved);
        let approved = statements.approvals().map(time).max();
        if let Some(event) = &mut event {
            stamp(event, decided, true);
        }
        for (_, part) in &mut parts {
            stamp(part, if is_approved { approved } else { decided }, !is_approved);
        }
    }
    // A write with this ETag is refused if either version has changed.
    let copy_of = |event: Object| WorkingCopy {
        uid: copy.uid.clone(),
        etag: event::etag(&Object::from_iter([(copy.etag.clone(), json!(event::etag(&event)))])),
        creator: copy.creator,
        event: Event::new(event),
    };
    let parts =
        parts.into_iter().map(|(uid, part)| WorkingCopy::new(&uid, copy.creator, part)).collect();
    let validity = choice.validity(copy, office, today);
    Effective { event: event.map(copy_of), is_hidden, approval, parts, is_draft: false, validity }
}

/// The event as it takes place, whether or not this office is in its audience.
pub(crate) fn scheduled(log: &Replica, calendars: &CalendarState, uid: &str) -> Option<Event> {
    let copy = calendars.event(log, uid)?;
    Some(of(log, calendars, &copy).event.unwrap_or(copy).event)
}

/// Both versions of an event, for [`crate::state::present::present`].
pub(crate) fn versions(log: &Replica, calendars: &CalendarState, copy: WorkingCopy) -> Versions {
    let Effective { event, is_hidden, approval, .. } = of(log, calendars, &copy);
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
pub(crate) fn source(calendars: &CalendarState, uid: &str) -> String {
    let part = parts::is_part(uid).then(|| calendars.projection().working_copy(uid)).flatten();
    part.as_ref().and_then(|part| parts::parent(part.event.object())).unwrap_or(uid).to_owned()
}

fn pending_note(cancels: bool, authors: &[SignatureView], basis: Basis) -> String {
    let change = if cancels { "A cancellation" } else { "A change" };
    let authors: Vec<String> = authors.iter().map(user).collect();
    let by = if authors.is_empty() { "" } else { " by " };
    let adopted = if basis == Basis::Approved { "approved" } else { "published" };
    format!(
        "{change}{by}{} is pending approval. This is the {adopted} version.",
        authors.join(", ")
    )
}

fn user(signature: &SignatureView) -> String {
    match signature.person.as_deref().filter(|person| !person.is_empty()) {
        Some(person) => format!("{person} ({})", signature.name),
        None => signature.name.clone(),
    }
}

fn with_derived(mut content: Object, copy: &WorkingCopy) -> Object {
    for name in ["uid", "created", "updated"] {
        content.extend(copy.event.object().get(name).map(|value| (name.to_owned(), value.clone())));
    }
    content
}

/// Sets `updated` to a decision's time. With `keeps_later`, a later edit's time stays.
fn stamp(event: &mut Object, time: Option<i64>, keeps_later: bool) {
    let text = |name: &str| event.get(name).and_then(|value| value.as_str());
    let edited = text("updated").and_then(|time| time.parse::<jiff::Timestamp>().ok());
    let edited = edited.filter(|_| keeps_later).map(|time| time.as_millisecond());
    let (uid, created) =
        (text("uid").unwrap_or_default().to_owned(), event.get("created").cloned());
    add_derived(event, &uid, created, time.max(edited).unwrap_or_default());
}
