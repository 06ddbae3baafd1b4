//! The specification: which version of a policy calendars show in each state.

use jiff::ToSpan as _;
use jiff::civil::Date;
use jiff::tz::TimeZone;

use super::content::{Content, MEETING_ZONE};
use super::events::{Facts, HORIZON, fact};
use super::model::{Decision, Model, Policy};
use super::step::PolicyId;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Row {
    /// The working copy, confirmed.
    Published,
    /// Another office proposed a published policy. Calendars do not change.
    UnderReview,
    /// The working copy, tentative and labeled.
    Proposed,
    /// The approved content.
    Approved,
    /// The approved content, with a note.
    ChangePending,
    /// The approved content.
    ChangeRejected,
    /// Canceled.
    ProposalRejected,
    /// Canceled.
    Withdrawn,
    /// Ends when a successor takes effect at the office, and names the successor.
    Superseded,
    /// One of the decisions, the same at every office, labeled.
    Disputed,
}

impl Row {
    pub(super) const ALL: [Self; 10] = [
        Self::Published,
        Self::UnderReview,
        Self::Proposed,
        Self::Approved,
        Self::ChangePending,
        Self::ChangeRejected,
        Self::ProposalRejected,
        Self::Withdrawn,
        Self::Superseded,
        Self::Disputed,
    ];
}

pub(super) fn row(policy: &Policy) -> Row {
    if policy.disputed { Row::Disputed } else { undisputed_row(policy) }
}

fn undisputed_row(policy: &Policy) -> Row {
    match policy.decision {
        Decision::Superseded | Decision::Corrected => Row::Superseded,
        _ if policy.has_pending_change() => Row::ChangePending,
        Decision::Approved => Row::Approved,
        Decision::ChangeRejected => Row::ChangeRejected,
        _ if !policy.proposers.is_empty() && policy.is_published() => Row::UnderReview,
        _ if !policy.proposers.is_empty() => Row::Proposed,
        Decision::None | Decision::LeftPublished => Row::Published,
        Decision::ProposalRejected => Row::ProposalRejected,
        Decision::Withdrawn => Row::Withdrawn,
    }
}

/// The content that an office's calendars show, or `None` if the policy is canceled or does not apply there.
pub(super) fn effective(model: &Model, id: PolicyId, office: usize) -> Option<Content> {
    let policy = &model.policies[&id];
    let mut content = match undisputed_row(policy) {
        Row::Published | Row::UnderReview | Row::Proposed => policy.working.clone(),
        Row::ProposalRejected | Row::Withdrawn => return None,
        _ => policy.adopted()?.clone(),
    };
    if let Some((_, takeover)) = successor(model, policy, office) {
        let eve = takeover - 1.day();
        content.last = Some(content.last.map_or(eve, |last| last.min(eve)));
        content.deadline = content.deadline.filter(|day| *day < takeover);
        content.canceled |= takeover <= content.first;
    }
    content.is_active_at(office).then_some(content)
}

/// Everything that an office's calendars show for a policy.
pub(super) fn calendar(model: &Model, id: PolicyId, office: usize) -> Facts {
    let policy = &model.policies[&id];
    let Some(content) = effective(model, id, office) else { return Facts::new() };
    let (label, status) = match row(policy) {
        Row::Proposed => ("[Proposed] ", "tentative"),
        Row::Disputed => ("[Disputed] ", "confirmed"),
        _ => ("", "confirmed"),
    };
    let mut facts = vec![
        fact::days(content.first, content.last_shown(), status),
        fact::title(&format!("{label}{}", content.title)),
        fact::text(&content.text),
    ];
    facts.extend(policy.has_pending_change().then(fact::pending));
    facts.extend(successor(model, policy, office).map(|(successor, _)| fact::successor(successor)));
    facts.extend(content.deadline.map(|day| fact::deadline(day, status)));
    if let Some(meeting) = content.meeting {
        let (zone, last) = (TimeZone::get(MEETING_ZONE).unwrap(), content.last.unwrap_or(HORIZON));
        let days = content.first.series(1.day()).take_while(|day| *day <= last);
        facts.extend(days.filter(|day| day.weekday() == meeting.weekday).map(|day| {
            let start = zone.to_timestamp(day.to_datetime(meeting.time)).unwrap();
            fact::meeting(start, start + 1.hour(), status)
        }));
    }
    facts.sort();
    facts
}

/// The table leaves open whether a dispute also mentions a pending change.
pub(super) fn note_is_optional(policy: &Policy) -> bool {
    row(policy) == Row::Disputed
}

/// The policy that first replaces this one at an office before its end, and the day on which it does.
fn successor(model: &Model, policy: &Policy, office: usize) -> Option<(PolicyId, Date)> {
    let last = policy.adopted()?.last.unwrap_or(Date::MAX);
    let (mut pending, mut starts) = (policy.successors.clone(), Vec::new());
    while let Some(id) = pending.pop() {
        let later = &model.policies[&id];
        pending.extend(&later.successors);
        // Every first day is in the future, so a withdrawn or canceled successor replaces nothing.
        let content = later.adopted().filter(|content| content.is_active_at(office));
        starts.extend(content.map(|content| (id, content.first)));
    }
    starts.retain(|(_, first)| *first <= last);
    starts.into_iter().min_by_key(|(id, first)| (*first, std::cmp::Reverse(id.to_string())))
}
