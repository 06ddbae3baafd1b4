//! Finds, adds, edits and removes subscriptions, at an operator's request.
//!
//! A request names a subscription as `system`. The outbox keeps each subscription in a [`Queue`], along with its unconfirmed
//! deliveries.

use std::sync::Arc;

use fasti_base::disk::Table;
use fasti_base::error::{CommandError, invalid};
use fasti_base::time::Now;
use fasti_model::SubscriptionView;
use fasti_model::systems::narrowing::has_other_recipient;
use fasti_model::systems::subscription::{
    self, NewSubscription, Pause, Start, SubscriptionEdit, Target, filter_with_defaults,
};
use fasti_model::systems::{SUBSCRIPTIONS_MAX, Subscription, SubscriptionId, TargetKind};
use fasti_replication::notice::systems::Filter;
use fasti_state::CalendarState;
use fasti_state::calendars::copies;

use crate::progress::{self, Extent};
use crate::refresh_tokens::RefreshTokens;
use crate::row::key;
use crate::token_expiry::TokenState;
use crate::{Outbox, Queue, former, origin, reconcile, restored};

/// The problem of a subscription with [`Pause::UnknownKind`].
const NEEDS_KIND: &str =
    "this URL may be a webhook or a feed; edit the subscription and choose its kind";
/// The problem of a subscription with [`Pause::TokenExpired`].
const NEEDS_TOKEN: &str = "its API token has expired; to resume it, add a token of the same name";
/// The problem of a subscription with [`Pause::UserLeft`].
const NEEDS_CHECK: &str = "the user who set it up was disabled or removed; check its URL, rotate its secret, and resume it";

impl Outbox {
    /// Finds a subscription by its name or its ID.
    pub(crate) fn find(&self, system: &str) -> Result<SubscriptionId, CommandError> {
        let mut all = self.queues.values().map(|queue| &queue.subscription);
        match all.find(|one| one.name == system || one.id.to_string() == system) {
            Some(subscription) => Ok(subscription.id),
            None => Err(CommandError::UnknownSystem(system.to_owned())),
        }
    }

    /// A subscription with its target and secrets, as a connector needs it.
    pub fn subscription(&self, system: &str) -> Result<Arc<Subscription>, CommandError> {
        Ok(Arc::clone(&self.queues[&self.find(system)?].subscription))
    }

    /// A synced calendar, other than a room's, that an event came from.
    pub fn source_calendar(
        &self,
        calendars: &CalendarState,
        uid: &str,
    ) -> Option<Arc<Subscription>> {
        let sources = calendars.people().of(uid).sources;
        let mut all = self.queues.values().map(|queue| &queue.subscription);
        let found = all.find(|one| {
            one.target.is_calendar()
                && one.filter.room.is_none()
                && sources.contains(&copies::editor_of(&one.name))
        });
        found.cloned()
    }

    /// All subscriptions with their progress, by name.
    pub fn subscriptions(&self) -> Vec<SubscriptionView> {
        let mut views: Vec<SubscriptionView> = self.queues.values().map(view).collect();
        views.sort_by(|a, b| a.name.cmp(&b.name));
        views
    }

    /// Adds a subscription, unless it is invalid, its name is taken, or the node has too many.
    pub fn subscribe(
        &mut self,
        now: Now,
        new: NewSubscription,
    ) -> Result<SubscriptionView, CommandError> {
        subscription::check(&new.name, &new.filter)?;
        self.check_is_free(&new.name)?;
        if self.queues.len() >= SUBSCRIPTIONS_MAX {
            let problem =
                format!("this node has reached the limit of {SUBSCRIPTIONS_MAX} subscriptions");
            return Err(CommandError::NotAllowed(problem));
        }

        // IDs have 48 bits.
        let mut id = SubscriptionId(self.rng.next() >> 16);
        while self.queues.contains_key(&id) {
            id = SubscriptionId(self.rng.next() >> 16);
        }

        let gets_unended = new.start.includes_unended(&new.target);
        self.queues.insert(id, Queue::new(new.into_subscription(id, now.wall)));
        progress::OUTDATED_SEARCH_AFTER.set(&mut self.pages, id, &None);
        // An empty change stores the subscription.
        self.change(id, |_| {});
        self.set_gets_unended(id, gets_unended);
        if gets_unended {
            restored::include_subscription(&mut self.pages, id);
            self.begin_reconciliation(id, Extent::Events);
        }
        Ok(view(&self.queues[&id]))
    }

    fn check_is_free(&self, name: &str) -> Result<(), CommandError> {
        match self.find(name) {
            Ok(_) => Err(invalid("name", format!("subscription {name:?} already exists"))),
            Err(_) => Ok(()),
        }
    }

    /// Changes the subscription that `system` names. The parts that the edit omits stay.
    pub fn edit(
        &mut self,
        now: Now,
        system: &str,
        edit: SubscriptionEdit,
    ) -> Result<SubscriptionView, CommandError> {
        let id = self.find(system)?;
        let before = Arc::clone(&self.queues[&id].subscription);
        let name = edit.name.unwrap_or_else(|| before.name.clone());
        let filter = edit.filter.unwrap_or_else(|| before.filter.clone());
        subscription::check(&name, &filter)?;
        if name != before.name {
            self.check_is_free(&name)?;
        }

        // A new target or a resumption is worth an immediate retry.
        let retries_now = edit.target.is_some() || edit.paused == Some(false);
        let target = edit.target.unwrap_or_else(|| before.target.clone());
        let filter = filter_with_defaults(filter, &target);
        let pause = match edit.has_user_left {
            true => Some(Pause::UserLeft),
            false => pause_after_edit(&before, &target, edit.paused)?,
        };
        let has_expired_token = self.token_expiries.state(&target, now) == TokenState::Expired;
        if has_expired_token && edit.paused == Some(false) {
            return Err(invalid("paused", NEEDS_TOKEN));
        }
        let gets_other_events = self.adapt_deliveries(&before, &target, &filter, now);

        self.change(id, |subscription| {
            subscription.name = name;
            subscription.target = target;
            subscription.filter = filter;
            subscription.pause = pause;
            if let Some((secret, until)) = edit.secret {
                // The previous secret stays valid until the rotation ends.
                subscription.secrets.insert(0, secret);
                subscription.secrets.truncate(2);
                subscription.rotation_ends = until;
            }
        });
        RefreshTokens::of(self).release(&before.target);

        if gets_other_events {
            self.restart(id, edit.start);
        }
        if retries_now {
            self.retry_at_once(id, now);
        }
        Ok(view(&self.queues[&id]))
    }

    /// Makes all of a subscription's deliveries due.
    pub(crate) fn retry_at_once(&mut self, id: SubscriptionId, now: Now) {
        if let Some(queue) = self.queues.get_mut(&id) {
            queue.retry_now(now);
            self.end_backoff(id);
        }
    }

    /// Sends the existing events that a subscription needs after it got another recipient, filter or version.
    fn restart(&mut self, id: SubscriptionId, start: Start) {
        let target = &self.queues[&id].subscription.target;
        let gets_unended = start.includes_unended(target);
        let gets_corrections = Start::Unended.includes_unended(target);

        self.set_gets_unended(id, gets_unended);
        if gets_corrections {
            let extent = if gets_unended { Extent::Events } else { Extent::Corrections };
            self.begin_reconciliation(id, extent);
        }
        if let Some(since) = start.since() {
            self.begin_replay(id, since);
        }
    }

    /// Updates the delivery state that a subscription's new target or filter outdates. Returns whether it has another recipient,
    /// filter or version.
    fn adapt_deliveries(
        &mut self,
        before: &Subscription,
        target: &Target,
        filter: &Filter,
        now: Now,
    ) -> bool {
        let id = before.id;
        let has_new_view = has_other_view(&before.target, target);
        // Earlier confirmations say nothing about the events that only the new settings select.
        let has_new_selection = has_new_view || *filter != before.filter;
        if has_new_selection {
            progress::COVERED_SINCE.set(&mut self.pages, id, &now.wall);
        }

        let changes_content = has_new_view
            || filter.approved != before.filter.approved
            || filter.room != before.filter.room
            || filter.calendars != before.filter.calendars;
        if changes_content {
            self.renew_all(id, now);
        }

        let is_redirected = has_other_recipient(&before.target, target);
        if is_redirected {
            self.redirected.insert(id);
        }
        if *target != before.target {
            self.set_failed_test(id, None);
        }
        has_new_selection || is_redirected
    }

    /// Removes a subscription and its rows. Returns whether they had users' text.
    pub fn unsubscribe(&mut self, system: &str) -> Result<bool, CommandError> {
        let id = self.find(system)?;
        let kind = self.queues[&id].subscription.target.kind();
        if let Some(queue) = self.queues.remove(&id) {
            former::remember(&mut self.pages, &queue);
            // Its outstanding deliveries may have held back confirmations.
            self.confirmations_to_check.extend(queue.slots.into_keys());
            RefreshTokens::of(self).release(&queue.subscription.target);
        }

        progress::delete(&mut self.pages, id);
        reconcile::delete(&mut self.pages, id);
        origin::delete(&mut self.pages, id);
        for table in [Table::Subscriptions, Table::Owed, Table::Confirmed, Table::Agreed] {
            self.pages.remove_all(table, &key(id, ""));
        }

        self.subscriptions_changed = true;
        self.status_changed = true;
        Ok(kind.is_some_and(TargetKind::stores_text))
    }
}

/// A subscription without a kind stays paused, because a feed must not be sent the office's events.
fn pause_after_edit(
    before: &Subscription,
    target: &Target,
    paused: Option<bool>,
) -> Result<Option<Pause>, CommandError> {
    match (paused, &before.pause) {
        (Some(true), _) => Ok(Some(Pause::Asked)),
        (Some(false), _) if target.is_unchecked() => Err(invalid("kind", NEEDS_KIND)),
        (Some(false), _) => Ok(None),
        (None, Some(Pause::UnknownKind)) if !target.is_unchecked() => Ok(None),
        (None, unchanged) => Ok(unchanged.clone()),
    }
}

/// Whether a target gets another version or format of events than before.
fn has_other_view(before: &Target, after: &Target) -> bool {
    before.shows_effective() != after.shows_effective()
        || before.omits_proposals() != after.omits_proposals()
        || before.options.format() != after.options.format()
        || before.is_import_only() != after.is_import_only()
}

fn view(queue: &Queue) -> SubscriptionView {
    let Subscription { id, name, target, filter, created, backlog, pause, .. } =
        &*queue.subscription;
    let problem = match pause {
        Some(Pause::Gone(reason)) => reason.clone(),
        Some(Pause::UnknownKind) => NEEDS_KIND.to_owned(),
        Some(Pause::TokenExpired) => NEEDS_TOKEN.to_owned(),
        Some(Pause::UserLeft) => NEEDS_CHECK.to_owned(),
        _ if queue.problem.is_empty() => queue.failed_test.clone().unwrap_or_default(),
        _ => queue.problem.clone(),
    };
    SubscriptionView {
        id: *id,
        name: name.clone(),
        url: target.shown(),
        options: target.options.clone(),
        filter: filter.clone(),
        state: queue.state(),
        has_user_left: *pause == Some(Pause::UserLeft),
        problem: (!problem.is_empty()).then_some(problem),
        pending: queue.slots.len() as u64 - queue.dead,
        dead: queue.dead,
        unconfirmed_since: queue.slots.values().map(|slot| slot.owed.since).min(),
        backlog: backlog.is_some(),
        created: *created,
        confirmed: queue.confirmed,
        failed: queue.failed,
    }
}
