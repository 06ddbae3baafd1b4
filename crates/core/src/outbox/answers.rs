//! What people ask of subscriptions and deliveries.

use std::ops::Bound;
use std::sync::Arc;

use fasti_base::disk::Table;
use fasti_base::error::{CommandError, invalid};
use fasti_base::time::{MILLISECOND, Now};
use fasti_policy::write_back::{Base, Salt};
use fasti_policy::{PolicyKind, parts};
use fasti_replication::replica::Replica;

use super::row::{Row, key};
use super::{
    Current, DeliveryState, Line, Outbox, Owed, SUBSCRIPTIONS_MAX, Slot, StepContext, Subscription,
    SubscriptionId, TargetKind, delivery, former, origin, progress,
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

/// Most deliveries on one page.
const PAGE_MAX: usize = 1000;

impl Outbox {
    /// By its name, or its id.
    pub(super) fn find(&self, system: &str) -> Result<SubscriptionId, CommandError> {
        let is_it = |it: &&Subscription| it.name == system || it.id.to_string() == system;
        let mut all = self.lines.values().map(|it| &*it.subscription);
        let found = all.find(is_it).map(|it| it.id);
        found.ok_or_else(|| CommandError::UnknownSystem(system.to_owned()))
    }

    /// A subscription as whoever delivers needs it.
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
        let mut id = SubscriptionId(self.rng.next() >> 16);
        while self.lines.contains_key(&id) {
            id = SubscriptionId(self.rng.next() >> 16);
        }
        self.lines.insert(id, Line::new(new.into_subscription(id, now.wall)));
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
        // Whatever is different, it is worth a new try.
        let anew = edit.target.is_some() || edit.paused == Some(false);
        let target = edit.target.unwrap_or_else(|| before.target.clone());
        let filter = filter_with_defaults(filter, &target);
        let mode = |target: &Target| {
            let version = (target.shows_effective(), target.omits_proposals());
            (version, target.format(), target.is_import_only())
        };
        let has_new_view = mode(&target) != mode(&before.target);
        if has_new_view || filter != before.filter {
            progress::COVERED_SINCE.set(&mut self.pages, id, &now.wall);
        }
        if has_new_view
            || filter.approved != before.filter.approved
            || filter.room != before.filter.room
            || filter.calendars != before.filter.calendars
        {
            for uid in Vec::from_iter(self.lines[&id].slots.keys().cloned()) {
                self.renew(id, &uid, now);
            }
        }
        if has_other_recipient(&before.target, &target) {
            self.redirected.insert(id);
        }
        if target != before.target {
            self.set_failed_test(id, None);
        }
        self.change(id, |it| {
            (it.name, it.target, it.filter) = (name, target, filter);
            if let Some(paused) = edit.paused {
                it.pause = paused.then_some(Pause::Asked);
            }
            if let Some((secret, until)) = edit.secret {
                it.secrets.insert(0, secret);
                it.secrets.truncate(2);
                it.rotation_ends = until;
            }
        });
        self.release_refresh_token(&before.target);
        if let Some(line) = self.lines.get_mut(&id).filter(|_| anew) {
            line.retry_now(now);
        }
        Ok(view(&self.lines[&id]))
    }

    /// Returns whether the subscription's state had users' text.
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
        (self.changed, self.news) = (true, true);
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
        let is_stray = is_forgotten && current.is_absent(line.subscription.as_ref().into());
        let wants = !line.slots.contains_key(uid)
            && (is_stray || self.select(line, &current, None).is_some());
        Ok(wants && self.replay_event(cx, id, uid)?)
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
        let is_allowed = |current: &Current<'_>| {
            // A restored calendar can have an item that it must drop.
            if is_synced && current.is_absent(subscription.as_ref().into()) {
                return true;
            }
            let facts = current.facts(subscription.as_ref().into());
            (!subscription.filter.approved || facts.approved || facts.gone)
                && !calendars.projection().is_draft(uid)
                && !parts::is_sign_off(uid)
                && !current.is_unadopted(subscription.as_ref().into())
        };
        let Some(current) = self.as_told(cx, &[uid.to_owned()].into()).find(is_allowed) else {
            return Ok(false);
        };
        self.owe(id, &current, i64::MIN, now);
        self.acknowledged(now);
        Ok(true)
    }

    /// Delivers again; gives how many are owed by that at once. Mail also goes to guests who are up to date.
    pub(crate) fn replay(
        &mut self,
        cx: StepContext<'_>,
        replay: Replay,
    ) -> Result<u64, CommandError> {
        let (id, now) = (self.find(&replay.system)?, cx.now);
        // The receiver may have been repaired, so one attempt need not wait for the pause after its failures.
        self.lines
            .entry(id)
            .and_modify(|line| line.rests_until = line.rests_until.min(now.monotonic));
        let line = &self.lines[&id];
        let resends = line.subscription.target.is_mail();
        match replay.what {
            Replayed::Event(uid) => {
                if let Some(slot) = line.slots.get(&uid) {
                    self.enqueue(id, &uid, revived(&slot.owed, now), now.monotonic);
                } else if !self.replay_event(cx, id, &uid)? {
                    return Ok(0);
                }
                if resends {
                    // An attempt in flight must not complete the replay.
                    self.renew(id, &uid, now);
                    self.mark_mail_replay(id, &uid);
                }
                Ok(1)
            }
            Replayed::Dead { from, to } => {
                let has_failed = |slot: &Slot| {
                    slot.owed.dead.is_some() || slot.owed.attempts > 0 && slot.flying.is_none()
                };
                let failed = line
                    .slots
                    .iter()
                    .filter(|(_, slot)| has_failed(slot) && (from..to).contains(&slot.owed.made));
                let failed = Vec::from_iter(
                    failed.map(|(uid, slot)| (uid.clone(), revived(&slot.owed, now))),
                );
                let count = failed.len() as u64;
                for (uid, owed) in failed {
                    self.enqueue(id, &uid, owed, now.monotonic);
                }
                Ok(count)
            }
            Replayed::Since(since) => {
                self.begin_replay(id, since);
                Ok(0)
            }
        }
    }

    /// Whether a system ever confirmed an event.
    pub(crate) fn has_confirmed(&self, id: SubscriptionId, uid: &str) -> bool {
        Row::load(&self.pages, id, uid).confirmed.is_some()
    }

    /// The record that a system would have after a delivery of a policy now.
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
        let (line, current) = (&self.lines[&id], self.current(tx.log(), tx.calendars(), uid));
        let queued = line.slots.get(uid).filter(|slot| slot.flying.is_none());
        let kind = match current.kind_for(line.subscription.as_ref().into()) {
            kind if kind == PolicyKind::Cancel.as_str() => kind,
            _ => queued.map_or(PolicyKind::Update.as_str(), |slot| &slot.owed.kind),
        };
        let delay = if queued.is_some_and(|slot| slot.due <= now.monotonic) { 0 } else { delay };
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
        self.owe(id, &current, i64::MIN, cx.now);
        Ok(1)
    }

    /// What is not confirmed, by subscription and event, and whether there is more.
    pub(crate) fn deliveries(
        &self,
        cx: Context<'_>,
        query: &DeliveriesQuery,
    ) -> Result<Page<DeliveryView, (SubscriptionId, String)>, CommandError> {
        let only = query.system.as_ref().map(|it| self.find(it)).transpose()?;
        let limit = query.limit.clamp(1, PAGE_MAX);
        let (mut page, is_listable) = (Vec::new(), cx.listable());
        'lines: for (id, line) in
            self.lines.iter().filter(|it| only.is_none_or(|only| only == *it.0))
        {
            let after = match &query.after {
                Some((subscription, _)) if id < subscription => continue,
                Some((subscription, uid)) if id == subscription => Bound::Excluded(uid.as_str()),
                _ => Bound::Unbounded,
            };
            for (uid, slot) in line.slots.range::<str, _>((after, Bound::Unbounded)) {
                let view = self.delivery(line, uid, slot);
                let is_wanted = query.uid.as_ref().is_none_or(|it| it == uid)
                    && query.status.is_none_or(|status| {
                        status == view.status
                            || (status, view.status)
                                == (DeliveryStatus::Pending, DeliveryStatus::Behind)
                    })
                    && is_listable(uid);
                page.extend(is_wanted.then_some(view));
                if page.len() > limit {
                    break 'lines;
                }
            }
        }
        Ok(Page::cut(page, limit, |last| (last.subscription, last.uid.clone())))
    }

    /// What is owed to a system of an event, as it would be tried now.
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
        let (mut delivery, ..) = self.prepare(line, &mut current, owed);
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

    /// How many are pending, and how many were given up.
    pub(crate) fn count(&self) -> Deliveries {
        let mut count = Deliveries::default();
        for line in self.lines.values() {
            count.dead += line.dead;
            count.pending += line.slots.len() as u64 - line.dead;
        }
        count
    }
}

fn is_unknown(StepContext { log, calendars, .. }: StepContext<'_>, uid: &str) -> bool {
    calendars.event(log, uid).is_none() && history::edits(log, calendars, uid).is_empty()
}

/// To be tried at once.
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
        unconfirmed_since: line.slots.values().map(|it| it.owed.since).min(),
        backlog: backlog.is_some(),
        created: *created,
        confirmed: line.confirmed,
        failed: line.failed,
    }
}
