//! Chooses the one subscription in the network that mails a meeting's attendees.
//!
//! The candidates are the mail subscriptions without a `to` option whose filters match. Offices
//! learn of each other's candidates from `Systems` notices. The office that created the meeting
//! wins if it already had a candidate then, and otherwise the oldest candidate wins. A new
//! subscription therefore never takes over a meeting. Only the office that holds a private event's
//! details can mail it.
//!
//! For example, Denver and Boston both have a mail subscription, and both get a meeting that was created in Boston. Boston's
//! sends the invitations. Denver's confirms its delivery without sending anything.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::ids::OfficeId;
use fasti_base::time::Now;
use fasti_calendar::{Object, Series};
use fasti_events::event::unflatten;
use fasti_events::meeting::has_participants;
use fasti_events::origin::{INVITE, UNMAILED, is_invited_elsewhere};
use fasti_events::place::{CALENDAR_UIDS, DEFAULT_CALENDAR, says_when};
use fasti_events::privacy::Privacy;
use fasti_events::responses::is_response;
use fasti_events::status::Status;
use fasti_model::command::{EarlierMeeting, PutObject};
use fasti_model::systems::subscription::{Facts, Matches as _};
use fasti_model::systems::{Delivery, DeliveryState, Owed, Subscription};
use fasti_query::views::systems::said;
use fasti_replication::gossip::Gossip;
use fasti_replication::gossip::known::others;
use fasti_replication::log::graph::Index;
use fasti_replication::notice::Topic;
use fasti_replication::notice::systems::Filter;
use fasti_replication::replica::Replica;
use fasti_state::State;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;
use serde_json::json;

use crate::current::Current;
use crate::{Outbox, StepContext, delivery, progress};

/// The time that a new subscription's notice needs to reach linked offices, in milliseconds.
const ANNOUNCE_MILLIS: i64 = 3000;
/// The longest wait for notices, in milliseconds.
const WAIT_MILLIS_MAX: i64 = 30_000;
/// The limit on the versions of a meeting that a reply is compared with, besides the current one.
const VERSIONS_MAX: usize = 100;

/// What a subscription does with a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Turn {
    /// It handles the delivery as usual.
    Send,
    /// Another subscription mails the meeting.
    Skip,
    /// It is the private meeting of an office that cannot mail it.
    Unmailed,
    /// Like `Send`, for a cancellation that no other subscription is expected to mail. All attendees get it, even if
    /// this subscription has no record of inviting them.
    Cancel,
    /// A notice that changes the result may still be on its way.
    Wait,
}

/// A subscription that mails attendees.
struct Candidate {
    /// Unix time in milliseconds, by its office's clock.
    created: i64,
    office: OfficeId,
    name: String,
    filter: Filter,
}

/// The first edit of a meeting.
struct Creation {
    /// All keys of the office that made it.
    keys: BTreeSet<OfficeId>,
    /// Unix time in milliseconds, by that office's clock.
    time: i64,
}

/// The candidates of all offices, as this node knows them.
pub(crate) struct Mailers(Vec<Candidate>);

/// Whether a subscription of any office will mail the attendees of an uploaded event.
pub fn mails_invitations(outbox: &Outbox, cx: StepContext<'_>, upload: &PutObject) -> bool {
    let StepContext { gossip, now, .. } = cx;
    let State { log, calendars } = cx.state;
    let event = upload.object.event();
    let calendar = upload.place.calendar.as_str();
    let end = Series::new(Arc::new(event.clone())).ok().and_then(|series| series.last_second());
    if end.is_some_and(|end| end < now.wall / 1000) {
        return false;
    }

    let is_private = Privacy::of(event) != Privacy::Public
        || calendars.private().contains(&format!("{CALENDAR_UIDS}{calendar}"));
    let facts = Facts {
        kind: "event_update",
        // Events in the default calendar do not name it.
        calendar: if calendar == DEFAULT_CALENDAR { "" } else { calendar },
        office: log.office(),
        roster: log.roster(),
        approved: false,
        gone: false,
        rooms: &[],
    };

    let Mailers(all) = mailers(outbox, log, gossip);
    all.iter().any(|candidate| {
        let has_details = !is_private || candidate.office == log.office();
        has_details && candidate.filter.matches(&facts)
    })
}

/// Whether a subscription of any office mails the attendees of a stored event.
pub fn mails_attendees(outbox: &Outbox, cx: StepContext<'_>, uid: &str) -> bool {
    let current = Current::of(cx.state, uid, DeliveryState::Settled);
    let Mailers(all) = mailers(outbox, cx.state.log, cx.gossip);
    all.iter().any(|candidate| candidate.is_eligible(&current))
}

/// Describes a meeting that a mail subscription is responsible for, if it is older than that subscription's receipts.
pub fn earlier_meeting(
    outbox: &Outbox,
    cx: StepContext<'_>,
    subscription: &Subscription,
    uid: &str,
) -> Option<EarlierMeeting> {
    let StepContext { state, gossip, now } = cx;
    let receipts_since = progress::RECEIPTS_SINCE.get(&outbox.pages, subscription.id)?;
    let current = Current::of(state, uid, DeliveryState::Settled);
    let creation = Creation::of(&current);
    if creation.as_ref().is_some_and(|creation| creation.time > receipts_since) {
        return None;
    }

    if !current.matches(&subscription.filter) || !state.has_event(uid) {
        return None;
    }
    // Every subscription mails its own list, but only one mails a meeting's attendees.
    let wins =
        || mailers(outbox, state.log, gossip).is_winner(&current, subscription, creation.as_ref());
    if subscription.target.mails_attendees() && !wins() {
        return None;
    }

    let owed = Owed::new(0, "event_update", now.wall);
    Some(EarlierMeeting {
        delivery: delivery::build(&current, subscription, &owed, None),
        heads: history::heads(state, uid),
        versions: timed_versions(state, uid),
    })
}

/// An event after each edit of its times, oldest first.
fn timed_versions(state: State<'_>, uid: &str) -> Vec<Object> {
    if history::was_erased(state, uid) {
        return Vec::new();
    }
    let changes_times = |at: &Index| {
        let edit = edit_of(state.log.graph(), *at);
        edit.is_some_and(|edit| {
            edit.fields.iter().any(|(path, _)| says_when(path) && !is_response(path))
        })
    };
    let edits = history::edits(state, uid).into_iter().filter(changes_times).take(VERSIONS_MAX);
    let versions = edits.filter_map(|last| history::fields_at(state, uid, |at| at <= last));
    versions.map(|fields| unflatten(&fields)).collect()
}

/// Collects the local candidates, and those in other offices' notices.
pub(crate) fn mailers(outbox: &Outbox, log: &Replica, gossip: &Gossip) -> Mailers {
    let local = outbox.queues.values().map(|queue| &queue.subscription);
    let mut all: Vec<Candidate> = local
        .filter(|subscription| subscription.target.mails_attendees())
        .map(|subscription| Candidate {
            created: subscription.created,
            office: log.office(),
            name: subscription.name.clone(),
            filter: subscription.filter.clone(),
        })
        .collect();

    // A notice under one of this office's earlier keys describes the same subscriptions.
    let own_keys = log.roster().keys(&log.origin());
    for &office in log.roster().members().keys().filter(|key| !own_keys.contains(key)) {
        let systems = said(gossip, &office).into_iter().flat_map(|notice| notice.systems);
        all.extend(systems.filter_map(|system| {
            let created = system.mails_attendees_since()?;
            Some(Candidate { created, office, name: system.name, filter: system.filter })
        }));
    }
    Mailers(all)
}

impl Mailers {
    /// Whether any subscription mails the attendees of a delivered event.
    pub(crate) fn covers(&self, current: &Current<'_>, delivery: &Delivery) -> bool {
        has_participants(&delivery.event)
            && !is_invited_elsewhere(&delivery.event)
            && self.0.iter().any(|candidate| candidate.is_eligible(current))
    }

    /// Decides for a local subscription that mails attendees. `owed` is the queued delivery, and `delivery` its content.
    pub(crate) fn turn(
        &self,
        current: &Current<'_>,
        gossip: &Gossip,
        now: Now,
        subscription: &Subscription,
        owed: &Owed,
        delivery: &Delivery,
    ) -> Turn {
        // An event without attendees is canceled only for the guests that this subscription invited.
        let is_canceled = delivery.state == DeliveryState::Cancelled;
        if is_canceled && !has_participants(&delivery.event) {
            return Turn::Send;
        }

        let has_details = current.state.calendars.private().contains(&current.uid);
        if !has_participants(&delivery.event) {
            // Another office's private event hides its attendees, who are still invited.
            let is_hidden = !has_details && Privacy::of(&delivery.event) != Privacy::Public;
            return if is_hidden { self.turn_of_hidden(current) } else { Turn::Send };
        }

        let creation = Creation::of(current);
        let wins = self.is_winner(current, subscription, creation.as_ref());
        if is_canceled {
            let may_be_invited = may_have_been_invited(creation.as_ref(), subscription, owed);
            return if may_be_invited && wins { Turn::Cancel } else { Turn::Send };
        }
        if !wins {
            return Turn::Skip;
        }

        // Another office may have a better candidate whose notice has not arrived.
        let has_rivals = !has_details && others(current.state.log).next().is_some();
        if !has_rivals {
            return Turn::Send;
        }
        let is_new = now.wall.saturating_sub(subscription.created) < ANNOUNCE_MILLIS;
        let may_lack_notice = is_new
            || creation.is_some_and(|creation| !creation.has_notices(current.state.log, gossip));
        let may_wait = (0..WAIT_MILLIS_MAX).contains(&now.wall.saturating_sub(owed.since));
        if may_lack_notice && may_wait { Turn::Wait } else { Turn::Send }
    }

    /// A meeting as it was before the entry `start`, from which a local subscription has receipts. Its guests may have
    /// invitations from a replaced subscription, or from before a restore.
    ///
    /// `None` if it invited no guests then, or another subscription mails them.
    pub(crate) fn former_version(
        &self,
        current: &Current<'_>,
        subscription: &Subscription,
        start: Index,
    ) -> Option<Object> {
        // The edits of a policy or a proposal can name guests who were never approved.
        if current.record.is_some() {
            return None;
        }

        let fields = history::fields_at(current.state, &current.uid, |edit| edit < start)?;
        let former = unflatten(&fields);
        let had_invitations = has_participants(&former)
            && !is_invited_elsewhere(&former)
            && Status::of(&former) != Status::Canceled;
        let wins = || self.is_winner(current, subscription, Creation::of(current).as_ref());
        (had_invitations && wins()).then_some(former)
    }

    /// Whether a local subscription is the best of the known candidates for a meeting.
    fn is_winner(
        &self,
        current: &Current<'_>,
        subscription: &Subscription,
        creation: Option<&Creation>,
    ) -> bool {
        let is_this = |candidate: &Candidate| {
            candidate.office == current.state.log.office() && candidate.name == subscription.name
        };
        let eligible =
            self.0.iter().filter(|candidate| is_this(candidate) || candidate.is_eligible(current));

        let winner = eligible.min_by_key(|candidate| {
            let is_preferred = creation.is_some_and(|creation| creation.prefers(candidate));
            (!is_preferred, candidate.created, candidate.office, candidate.name.as_str())
        });
        winner.is_some_and(is_this)
    }

    /// Decides for another office's private event. Only the office that made it private knows its attendees, and can mail them.
    fn turn_of_hidden(&self, current: &Current<'_>) -> Turn {
        let state = current.state;
        let uid = &current.uid;
        let hidden_by = history::last_writer(state, uid, |path| path == Privacy::FIELD);
        let keys = hidden_by
            .map(|at| state.log.roster().keys(&state.log.origin_of(at)))
            .unwrap_or_default();
        let has_mailer = self.0.iter().any(|candidate| {
            keys.contains(&candidate.office) && current.matches(&candidate.filter)
        });
        if has_mailer { Turn::Skip } else { Turn::Unmailed }
    }
}

/// Whether the attendees of a canceled meeting may have an invitation. They have none if the delivery has been queued since
/// the meeting was created, because the cancellation then replaces the invitation.
fn may_have_been_invited(
    creation: Option<&Creation>,
    subscription: &Subscription,
    owed: &Owed,
) -> bool {
    let created = creation.map_or(i64::MIN, |creation| creation.time);
    let predates_subscription = created < subscription.created;
    let was_queued_later = created.saturating_add(ANNOUNCE_MILLIS) < owed.since;
    predates_subscription || was_queued_later
}

impl Candidate {
    /// Whether its filter selects the event, and its office has the details if they are private.
    fn is_eligible(&self, current: &Current<'_>) -> bool {
        let is_local = self.office == current.state.log.office();
        let has_details = is_local || !current.state.calendars.private().contains(&current.uid);
        has_details && current.matches(&self.filter)
    }
}

impl Creation {
    fn of(current: &Current<'_>) -> Option<Self> {
        let state = current.state;
        let uid = &current.uid;
        let at = history::first_edit(state, uid)?;
        Some(Self {
            keys: state.log.roster().keys(&state.log.origin_of(at)),
            time: state.log.graph().node(at).time,
        })
    }

    /// Whether the creating office had already announced this candidate.
    fn prefers(&self, candidate: &Candidate) -> bool {
        self.keys.contains(&candidate.office)
            && candidate.created.saturating_add(ANNOUNCE_MILLIS) <= self.time
    }

    /// Whether this node has the creating office's notices up to that edit. Entries travel faster than notices, and an
    /// office's notices arrive in order.
    fn has_notices(&self, log: &Replica, gossip: &Gossip) -> bool {
        self.keys.iter().any(|office| {
            let notice = gossip.latest.about(office, Topic::Acknowledgement);
            let is_recent =
                notice.is_some_and(|notice| i128::from(notice.counter) >= i128::from(self.time));
            *office == log.office() || is_recent
        })
    }
}

impl Turn {
    /// Instructs the mail code through fields of the delivered event. With `UNMAILED`, no other subscription mails the
    /// attendees. With `INVITE` false, it confirms the delivery without sending anything.
    pub(crate) fn apply(self, delivery: &mut Delivery) {
        if matches!(self, Self::Cancel | Self::Unmailed) {
            delivery.event.insert(UNMAILED.into(), json!(true));
        }
        if matches!(self, Self::Skip | Self::Unmailed) {
            delivery.event.insert(INVITE.into(), json!(false));
        }
    }
}
