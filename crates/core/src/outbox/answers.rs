//! Handles operators' requests: to add, edit and remove subscriptions, to send events again, and to list deliveries.
//!
//! A request names a subscription as `system`. Its [`Line`] is its queue, with one [`Slot`] for each unconfirmed event. A
//! delivery is *dead* once its retries were given up, and a *replay* sends an event again.

use std::ops::{Bound, Range};
use std::sync::Arc;

use fasti_base::disk::Table;
use fasti_base::error::{CommandError, invalid};
use fasti_base::time::{MILLISECOND, Now};
use fasti_policy::write_back::{Base, Salt};
use fasti_policy::{PolicyKind, parts};
use fasti_replication::replica::Replica;

use super::backlog::BEGINNING;
use super::row::{Row, key};
use super::{
    Current, DeliveryState, Filter, Line, Outbox, Owed, SUBSCRIPTIONS_MAX, Slot, StepContext,
    Subscription, SubscriptionId, TargetKind, delivery, former, origin, progress,
};
use crate::model::lists::Page;
use crate::model::systems::Delivery;
use crate::model::systems::narrowing::has_other_recipient;
use crate::model::systems::subscription::filter_with_defaults;
use crate::model::systems::subscription::{self, NewSubscription, Pause, SubscriptionEdit, Target};
use crate::model::{
    Deliveries, DeliveriesQuery, DeliveryStatus, DeliveryView, Replay, Replayed, SubscriptionView,
};
use crate::query::viewer::Context;
use crate::state::CalendarState;
use crate::state::calendars::copies;
use crate::state::rules::history;
use crate::write::interpret::check_uid;
use crate::write::transaction::Transaction;

/// The maximum number of deliveries on one page.
const PAGE_MAX: usize = 1000;

impl Outbox {
    /// Finds a subscription by its name or its ID.
    pub(super) fn find(&self, system: &str) -> Result<SubscriptionId, CommandError> {
        let mut all = self.lines.values().map(|line| &line.subscription);
        match all.find(|one| one.name == system || one.id.to_string() == system) {
            Some(subscription) => Ok(subscription.id),
            None => Err(CommandError::UnknownSystem(system.to_owned())),
        }
    }

    /// A subscription with its target and secrets, as a connector needs it.
    pub(crate) fn subscription(&self, system: &str) -> Result<Arc<Subscription>, CommandError> {
        Ok(Arc::clone(&self.lines[&self.find(system)?].subscription))
    }

    /// A synced calendar, other than a room's, that an event came from.
    pub(crate) fn source_calendar(
        &self,
        calendars: &CalendarState,
        uid: &str,
    ) -> Option<Arc<Subscription>> {
        let sources = calendars.people().of(uid).sources;
        let mut all = self.lines.values().map(|line| &line.subscription);
        let found = all.find(|one| {
            one.target.is_calendar()
                && one.filter.room.is_none()
                && sources.contains(&copies::editor_of(&one.name))
        });
        found.cloned()
    }

    pub(crate) fn subscriptions(&self) -> Vec<SubscriptionView> {
        let mut views: Vec<SubscriptionView> = self.lines.values().map(view).collect();
        views.sort_by(|a, b| a.name.cmp(&b.name));
        views
    }

    pub(crate) fn subscribe(
        &mut self,
        now: Now,
        new: NewSubscription,
    ) -> Result<SubscriptionView, CommandError> {
        subscription::check(&new.name, &new.filter)?;
        self.check_is_free(&new.name)?;
        if self.lines.len() >= SUBSCRIPTIONS_MAX {
            let problem =
                format!("this node has reached the limit of {SUBSCRIPTIONS_MAX} subscriptions");
            return Err(CommandError::NotAllowed(problem));
        }

        // IDs have 48 bits.
        let mut id = SubscriptionId(self.rng.next() >> 16);
        while self.lines.contains_key(&id) {
            id = SubscriptionId(self.rng.next() >> 16);
        }

        self.lines.insert(id, Line::new(new.into_subscription(id, now.wall)));
        // An empty change stores the subscription.
        self.change(id, |_| {});
        Ok(view(&self.lines[&id]))
    }

    fn check_is_free(&self, name: &str) -> Result<(), CommandError> {
        match self.find(name) {
            Ok(_) => Err(invalid("name", format!("subscription {name:?} already exists"))),
            Err(_) => Ok(()),
        }
    }

    pub(crate) fn edit(
        &mut self,
        now: Now,
        system: &str,
        edit: SubscriptionEdit,
    ) -> Result<SubscriptionView, CommandError> {
        let id = self.find(system)?;
        let before = Arc::clone(&self.lines[&id].subscription);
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
        self.adapt_deliveries(&before, &target, &filter, now);

        self.change(id, |subscription| {
            subscription.name = name;
            subscription.target = target;
            subscription.filter = filter;
            if let Some(paused) = edit.paused {
                subscription.pause = paused.then_some(Pause::Asked);
            }
            if let Some((secret, until)) = edit.secret {
                subscription.secrets.insert(0, secret);
                subscription.secrets.truncate(2);
                subscription.rotation_ends = until;
            }
        });
        self.release_refresh_token(&before.target);

        if retries_now && let Some(line) = self.lines.get_mut(&id) {
            line.retry_now(now);
        }
        Ok(view(&self.lines[&id]))
    }

    /// Updates the delivery state that a subscription's new target or filter outdates.
    fn adapt_deliveries(
        &mut self,
        before: &Subscription,
        target: &Target,
        filter: &Filter,
        now: Now,
    ) {
        let id = before.id;
        let has_new_view = has_other_view(&before.target, target);
        if has_new_view || *filter != before.filter {
            progress::COVERED_SINCE.set(&mut self.pages, id, &now.wall);
        }

        let changes_content = has_new_view
            || filter.approved != before.filter.approved
            || filter.room != before.filter.room
            || filter.calendars != before.filter.calendars;
        if changes_content {
            for uid in Vec::from_iter(self.lines[&id].slots.keys().cloned()) {
                self.renew(id, &uid, now);
            }
        }

        if has_other_recipient(&before.target, target) {
            self.redirected.insert(id);
        }
        if *target != before.target {
            self.set_failed_test(id, None);
        }
    }

    /// Removes a subscription and its rows. Returns whether they had users' text.
    pub(crate) fn unsubscribe(&mut self, system: &str) -> Result<bool, CommandError> {
        let id = self.find(system)?;
        let kind = self.lines[&id].subscription.target.kind();
        if let Some(line) = self.lines.remove(&id) {
            former::remember(&mut self.pages, &line);
            // Its outstanding deliveries may have held back confirmations.
            self.rechecks.extend(line.slots.into_keys());
            self.release_refresh_token(&line.subscription.target);
        }

        progress::delete(&mut self.pages, id);
        origin::delete(&mut self.pages, id);
        for table in [Table::Subscriptions, Table::Owed, Table::Confirmed, Table::Agreed] {
            self.pages.remove_all(table, &key(id, ""));
        }

        self.subscriptions_changed = true;
        self.status_changed = true;
        Ok(kind.is_some_and(TargetKind::stores_text))
    }

    /// Queues an event that a system reported, if the system wants it. `is_forgotten` means that the system has a copy
    /// from this office that no row records, which it must drop if the event is absent.
    pub(crate) fn tell_again(
        &mut self,
        cx: StepContext<'_>,
        id: SubscriptionId,
        uid: &str,
        is_forgotten: bool,
    ) -> Result<bool, CommandError> {
        let current = Current::of(cx.log, cx.calendars, uid, DeliveryState::Tentative);
        let line = &self.lines[&id];
        let must_drop = is_forgotten && current.is_absent(line.subscription.as_ref().into());
        if line.slots.contains_key(uid) {
            return Ok(false);
        }

        let is_wanted = must_drop || self.select(line, &current, None).is_some();
        Ok(is_wanted && self.replay_event(cx, id, uid)?)
    }

    /// Queues an event that is not queued. Returns false if the subscription may not have it.
    fn replay_event(
        &mut self,
        cx: StepContext<'_>,
        id: SubscriptionId,
        uid: &str,
    ) -> Result<bool, CommandError> {
        let StepContext { log, calendars, now, .. } = cx;
        // A policy's former meeting or marker has no history.
        if is_unknown(cx, uid)
            && !history::was_erased(log, calendars, uid)
            && !origin::is_synced(&self.pages, id, uid)
        {
            return Err(CommandError::UnknownEvent(uid.to_owned()));
        }

        let subscription = Arc::clone(&self.lines[&id].subscription);
        let is_synced =
            subscription.target.is_calendar() && origin::is_synced(&self.pages, id, uid);
        let allowed = self
            .with_announced_finality(cx, &[uid.to_owned()].into())
            .find(|current| may_replay(&subscription, current, is_synced));
        let Some(current) = allowed else { return Ok(false) };

        self.force_delivery(id, &current, BEGINNING, now);
        self.acknowledged(now);
        Ok(true)
    }

    /// Sends events again. Returns the number of deliveries that are queued at once. Mail also goes to guests who are up
    /// to date.
    pub(crate) fn replay(
        &mut self,
        cx: StepContext<'_>,
        replay: Replay,
    ) -> Result<u64, CommandError> {
        let id = self.find(&replay.system)?;
        // The receiver may have been repaired, so one attempt need not wait for the pause after its failures.
        if let Some(line) = self.lines.get_mut(&id) {
            line.backoff_until = line.backoff_until.min(cx.now.monotonic);
        }

        match replay.what {
            Replayed::Event(uid) => self.replay_one(cx, id, &uid).map(u64::from),
            Replayed::Dead { from, to } => Ok(self.replay_failed(id, from..to, cx.now)),
            Replayed::Since(since) => {
                self.begin_replay(id, since);
                Ok(0)
            }
        }
    }

    /// Makes one event due now. Returns false if the subscription may not have it.
    fn replay_one(
        &mut self,
        cx: StepContext<'_>,
        id: SubscriptionId,
        uid: &str,
    ) -> Result<bool, CommandError> {
        let now = cx.now;
        if let Some(slot) = self.lines[&id].slots.get(uid) {
            self.enqueue(id, uid, revived(&slot.owed, now), now.monotonic);
        } else if !self.replay_event(cx, id, uid)? {
            return Ok(false);
        }

        if self.lines[&id].subscription.target.is_mail() {
            // An attempt in flight must not complete the replay.
            self.renew(id, uid, now);
            self.mark_mail_replay(id, uid);
        }
        Ok(true)
    }

    /// Retries the dead and the failed deliveries of the changes in a period. Returns their number.
    fn replay_failed(&mut self, id: SubscriptionId, period: Range<i64>, now: Now) -> u64 {
        let mut failed = Vec::new();
        for (uid, Slot { owed, in_flight, .. }) in &self.lines[&id].slots {
            let awaits_retry = owed.attempts > 0 && in_flight.is_none();
            let has_failed = owed.dead.is_some() || awaits_retry;
            if has_failed && period.contains(&owed.made) {
                failed.push((uid.clone(), revived(owed, now)));
            }
        }

        let count = failed.len() as u64;
        for (uid, owed) in failed {
            self.enqueue(id, &uid, owed, now.monotonic);
        }
        count
    }

    /// Whether a system ever confirmed an event.
    pub(crate) fn has_confirmed(&self, id: SubscriptionId, uid: &str) -> bool {
        Row::load(&self.pages, id, uid).confirmed.is_some()
    }

    /// The record that a system would have after a delivery of a policy now. Its write-backs are compared with that record.
    pub(crate) fn expected_record(
        &self,
        tx: &Transaction<'_>,
        id: SubscriptionId,
        uid: &str,
        salt: Salt,
    ) -> Option<Base> {
        let interest = self.lines.get(&id)?.subscription.as_ref().into();
        let current = Current::of(tx.log(), tx.calendars(), uid, DeliveryState::Settled);
        Some(Base::new(salt, delivery::delivered(&current, interest, "")))
    }

    /// Sends a policy again after `delay` microseconds, whatever the filter. A new version gives the delivery a new base.
    pub(crate) fn resend(
        &mut self,
        tx: &Transaction<'_>,
        id: SubscriptionId,
        uid: &str,
        delay: u64,
        now: Now,
    ) {
        let line = &self.lines[&id];
        let current = self.current(tx.log(), tx.calendars(), uid);
        let queued = line.slots.get(uid).filter(|slot| slot.in_flight.is_none());
        let kind = match current.kind_for(line.subscription.as_ref().into()) {
            kind if kind == PolicyKind::Cancel.as_str() => kind,
            _ => queued.map_or(PolicyKind::Update.as_str(), |slot| &slot.owed.kind),
        };

        let is_already_due = queued.is_some_and(|slot| slot.due <= now.monotonic);
        let delay = if is_already_due { 0 } else { delay };
        let next = now.wall.saturating_add((delay / MILLISECOND) as i64);
        let owed = Owed { next, ..Owed::new(self.next_version(now), kind, now.wall) };
        self.enqueue(id, uid, owed, now.monotonic.after(delay));
    }

    /// Queues the cancellation of an event that this node does not have. Returns the number of deliveries.
    pub(crate) fn cancel_unknown(
        &mut self,
        cx: StepContext<'_>,
        system: &str,
        uid: &str,
    ) -> Result<u64, CommandError> {
        let id = self.find(system)?;
        check_uid(uid)?;
        let target = &self.lines[&id].subscription.target;
        if target.is_calendar() || target.is_mail() {
            let problem =
                "calendars and mail need the lost event's details; cancel it there by hand";
            return Err(invalid("cancel_unknown", problem));
        }
        if !is_unknown(cx, uid) {
            return Err(invalid("uid", "this node has the event; replay or cancel it instead"));
        }

        let current = Current::of(cx.log, cx.calendars, uid, DeliveryState::Cancelled);
        self.force_delivery(id, &current, BEGINNING, cx.now);
        Ok(1)
    }

    /// A page of the unconfirmed deliveries, ordered by subscription and event.
    pub(crate) fn deliveries(
        &self,
        cx: Context<'_>,
        query: &DeliveriesQuery,
    ) -> Result<Page<DeliveryView, (SubscriptionId, String)>, CommandError> {
        let only = query.system.as_ref().map(|system| self.find(system)).transpose()?;
        let limit = query.limit.clamp(1, PAGE_MAX);
        let is_listable = cx.listable();

        let mut page = Vec::new();
        'lines: for (id, line) in &self.lines {
            if only.is_some_and(|only| only != *id) {
                continue;
            }
            let after = match &query.after {
                Some((subscription, _)) if id < subscription => continue,
                Some((subscription, uid)) if id == subscription => Bound::Excluded(uid.as_str()),
                _ => Bound::Unbounded,
            };
            for (uid, slot) in line.slots.range::<str, _>((after, Bound::Unbounded)) {
                let view = self.delivery(line, uid, slot);
                if matches_query(&view, query) && is_listable(uid) {
                    page.push(view);
                }
                if page.len() > limit {
                    break 'lines;
                }
            }
        }
        Ok(Page::cut(page, limit, |last| (last.subscription, last.uid.clone())))
    }

    /// The content that an attempt of a queued delivery would have now.
    pub(crate) fn as_tried(
        &self,
        log: &Replica,
        calendars: &CalendarState,
        system: &str,
        uid: &str,
    ) -> Result<(Arc<Subscription>, Delivery), CommandError> {
        let line = &self.lines[&self.find(system)?];
        let not_owed = || CommandError::NotOwed { system: system.to_owned(), uid: uid.to_owned() };
        let owed = &line.slots.get(uid).ok_or_else(not_owed)?.owed;

        let mut current = self.current(log, calendars, uid);
        let mut delivery = self.prepare(line, &mut current, owed).delivery;
        super::bases::issue(&current, &line.subscription, &mut delivery);
        Ok((Arc::clone(&line.subscription), delivery))
    }

    fn delivery(&self, line: &Line, uid: &str, slot: &Slot) -> DeliveryView {
        let Owed { version, kind, since, attempts, next, problem, dead, .. } = &slot.owed;
        let is_dead = dead.is_some();
        DeliveryView {
            subscription: line.subscription.id,
            system: line.subscription.name.clone(),
            uid: uid.to_owned(),
            version: *version,
            kind: kind.clone(),
            status: match slot.owed.behind() {
                _ if is_dead => DeliveryStatus::Dead,
                Some(_) => DeliveryStatus::Behind,
                None => DeliveryStatus::Pending,
            },
            state: self.finality(uid),
            attempts: *attempts,
            since: Some(*since),
            next: (!is_dead).then_some(*next),
            confirmed_at: None,
            applied: slot.owed.behind().map(str::to_owned),
            problem: (!problem.is_empty()).then(|| problem.clone()),
        }
    }

    /// The numbers of pending and of dead deliveries.
    pub(crate) fn count(&self) -> Deliveries {
        let mut count = Deliveries::default();
        for line in self.lines.values() {
            count.dead += line.dead;
            count.pending += line.slots.len() as u64 - line.dead;
        }
        count
    }
}

/// Whether a target gets another version or format of events than before.
fn has_other_view(before: &Target, after: &Target) -> bool {
    before.shows_effective() != after.shows_effective()
        || before.omits_proposals() != after.omits_proposals()
        || before.format() != after.format()
        || before.is_import_only() != after.is_import_only()
}

/// Whether a subscription may get an event by a replay. `is_synced` means that it is a calendar with a copy of the event.
fn may_replay(subscription: &Subscription, current: &Current<'_>, is_synced: bool) -> bool {
    let interest = subscription.into();
    // A restored calendar can have an item that it must drop.
    if is_synced && current.is_absent(interest) {
        return true;
    }

    let facts = current.facts(interest);
    let lacks_approval = subscription.filter.approved && !facts.approved && !facts.gone;
    !lacks_approval
        && !current.calendars.projection().is_draft(&current.uid)
        && !parts::is_sign_off(&current.uid)
        && !current.is_unadopted(interest)
}

/// Whether a delivery has the query's UID and status. `Pending` includes `Behind`.
fn matches_query(view: &DeliveryView, query: &DeliveriesQuery) -> bool {
    let has_status = match (query.status, view.status) {
        (None, _) | (Some(DeliveryStatus::Pending), DeliveryStatus::Behind) => true,
        (Some(wanted), status) => wanted == status,
    };
    has_status && query.uid.as_ref().is_none_or(|uid| *uid == view.uid)
}

/// Whether this node has neither the event nor an edit of it.
fn is_unknown(StepContext { log, calendars, .. }: StepContext<'_>, uid: &str) -> bool {
    calendars.event(log, uid).is_none() && history::edits(log, calendars, uid).is_empty()
}

/// The same delivery, due at once and without its failures. A dead one gets the whole retry period again.
fn revived(owed: &Owed, now: Now) -> Owed {
    let since = if owed.dead.is_some() { now.wall } else { owed.since };
    Owed { dead: None, attempts: 0, next: now.wall, since, ..owed.clone() }
}

fn view(line: &Line) -> SubscriptionView {
    let Subscription { id, name, target, filter, created, backlog, pause, .. } =
        &*line.subscription;
    let problem = match pause {
        Some(Pause::Gone(reason)) => reason.clone(),
        _ if line.problem.is_empty() => line.failed_test.clone().unwrap_or_default(),
        _ => line.problem.clone(),
    };
    SubscriptionView {
        id: *id,
        name: name.clone(),
        url: target.shown(),
        options: target.options.clone(),
        filter: filter.clone(),
        state: line.state(),
        problem: (!problem.is_empty()).then_some(problem),
        pending: line.slots.len() as u64 - line.dead,
        dead: line.dead,
        unconfirmed_since: line.slots.values().map(|slot| slot.owed.since).min(),
        backlog: backlog.is_some(),
        created: *created,
        confirmed: line.confirmed,
        failed: line.failed,
    }
}
