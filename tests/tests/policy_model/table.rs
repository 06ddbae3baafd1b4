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
    /// Ends when its successor takes effect, and names the successor.
    Superseded,
    /// One of the decisions, the same at every office, labeled.
    Disputed,
}

impl Row {
    pub(super) const ALL: [Self; 9] = [
        Self::Published,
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
        _ if policy.has_pending_change() => Row::ChangePending,
        Decision::Approved => Row::Approved,
        Decision::ChangeRejected => Row::ChangeRejected,
        Decision::Superseded(_) => Row::Superseded,
        _ if !policy.proposers.is_empty() => Row::Proposed,
        Decision::None => Row::Published,
        Decision::ProposalRejected => Row::ProposalRejected,
        Decision::Withdrawn => Row::Withdrawn,
    }
}

/// The content that an office's calendars show, or `None` if the policy is canceled or does not apply there.
pub(super) fn effective(model: &Model, id: PolicyId, office: usize) -> Option<Content> {
    let policy = &model.policies[&id];
    let mut content = match undisputed_row(policy) {
        Row::Published | Row::Proposed => policy.working.clone(),
        Row::ProposalRejected | Row::Withdrawn => return None,
        _ => policy.approved.clone()?,
    };
    if let Some((_, takeover)) = successor(model, policy) {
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
    facts.extend(successor(model, policy).map(|(successor, _)| fact::successor(successor)));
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

/// The table leaves open whether these rows also mention a pending change.
pub(super) fn note_is_optional(policy: &Policy) -> bool {
    matches!(row(policy), Row::Disputed | Row::Superseded)
}

/// The policy that replaces this one, and its approved first day.
fn successor(model: &Model, policy: &Policy) -> Option<(PolicyId, Date)> {
    let Decision::Superseded(id) = policy.decision else { return None };
    Some((id, model.policies[&id].approved.as_ref()?.first))
}
