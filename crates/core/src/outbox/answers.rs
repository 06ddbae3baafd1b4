//! What people ask of subscriptions and deliveries.

use std::collections::BTreeSet;
use std::ops::Bound;
use std::sync::Arc;

use super::{
    Current, DeliveryState, Line, Outbox, Owed, Progress, Row, SUBSCRIPTIONS_MAX, Selector, Slot,
    Subscription, SubscriptionId,
};
use crate::base::error::{CommandError, invalid};
use crate::base::time::{Instant, Now};
use crate::model::lists::Page;
use crate::model::systems::Delivery;
use crate::model::systems::subscription::{
    self, Backlog, NewSubscription, Pause, SubscriptionEdit, Target,
};
use crate::model::{
    Deliveries, DeliveriesQuery, DeliveryStatus, DeliveryView, ImportEdit, Replay, Replayed,
    SubscriptionView,
};
use crate::query::viewer::Context;
use crate::replication::gossip::Gossip;
use crate::replication::replica::Replica;
use crate::state::CalendarState;
use crate::state::rules::history;
use crate::write::interpret::check_uid;

/// Most deliveries on one page.
const PAGE_MAX: usize = 1000;

impl Outbox {
    /// By its name, or its id.
    fn find(&self, system: &str) -> Result<SubscriptionId, CommandError> {
        let is_it = |it: &&Subscription| it.name == system || it.id.to_string() == system;
        let mut all = self.lines.values().map(|it| &*it.subscription);
        let found = all.find(is_it).map(|it| it.id);
        found.ok_or_else(|| CommandError::UnknownSystem(system.to_owned()))
    }

    /// A subscription as whoever delivers needs it.
    pub(crate) fn subscription(&self, system: &str) -> Result<Arc<Subscription>, CommandError> {
        Ok(Arc::clone(&self.lines[&self.find(system)?].subscription))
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
        let subscription = new.into_subscription(id, now.wall);
        self.writes.push(Row::Subscription(Box::new(subscription.clone())));
        let line = Line::new(subscription);
        let view = view(&line);
        self.lines.insert(id, line);
        self.changed = true;
        Ok(view)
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
        let before = &self.lines[&id].subscription;
        let name = edit.name.as_ref().unwrap_or(&before.name);
        subscription::check(name, edit.filter.as_ref().unwrap_or(&before.filter))?;
        if *name != before.name {
            self.check_is_free(name)?;
        }
        let Some(line) = self.lines.get_mut(&id) else {
            return Err(CommandError::UnknownSystem(system.to_owned()));
        };
        let it = Arc::make_mut(&mut line.subscription);
        // Whatever is different, it is worth a new try.
        let anew = edit.target.is_some() || edit.paused == Some(false);
        it.name = edit.name.unwrap_or_else(|| it.name.clone());
        let former = edit.target.map(|target| std::mem::replace(&mut it.target, target));
        let filter = edit.filter.unwrap_or_else(|| it.filter.clone());
        let filter = filter.with_defaults_for(&it.target);
        let mode = |target: &Target| {
            let version = (target.shows_effective(), target.omits_proposals());
            (version, target.format(), target.is_import_only())
        };
        let has_new_view = former.as_ref().is_some_and(|former| mode(former) != mode(&it.target));
        let told_anew = has_new_view
            || filter.approved != it.filter.approved
            || filter.room != it.filter.room
            || filter.calendars != it.filter.calendars;
        if has_new_view || filter != it.filter {
            Progress(id).set_filtered_since(&mut self.pages, now.wall);
        }
        it.filter = filter;
        it.pause = match edit.paused {
            Some(paused) => paused.then_some(Pause::Asked),
            None => it.pause.take(),
        };
        if let Some((secret, until)) = edit.secret {
            it.secrets.insert(0, secret);
            it.secrets.truncate(2);
            it.rotation_ends = until;
        }
        self.writes.push(Row::Subscription(Box::new(it.clone())));
        if let Some(former) = former {
            self.release_refresh_token(&former);
        }
        if told_anew {
            self.version_anew(now, id);
        }
        let Some(line) = self.lines.get_mut(&id) else {
            return Err(CommandError::UnknownSystem(system.to_owned()));
        };
        if anew {
            line.breaker.succeeded();
            line.rests_until = Instant::default();
            line.problem.clear();
            line.hurry(now);
        }
        Ok(view(line))
    }

    /// What a system is owed says something else from now on: under another version, as it may know this one.
    fn version_anew(&mut self, now: Now, id: SubscriptionId) {
        let Some(line) = self.lines.get(&id) else { return };
        let uids: Vec<String> = line.slots.keys().cloned().collect();
        for uid in uids {
            self.version = self.next_version(now);
            let Some(line) = self.lines.get_mut(&id) else { return };
            let Some(slot) = line.slots.get(&uid) else { continue };
            let (owed, due) = (Owed { version: self.version, ..slot.owed.clone() }, slot.due);
            self.writes.push(Row::Version(self.version));
            self.writes.push(Row::Owed(id, uid.clone(), Some(owed.clone())));
            line.put(&uid, owed, due);
        }
    }

    pub(crate) fn unsubscribe(&mut self, system: &str) -> Result<(), CommandError> {
        let id = self.find(system)?;
        if let Some(line) = self.lines.remove(&id) {
            // Its outstanding deliveries may have held back confirmations.
            line.slots.keys().for_each(|uid| self.confirmations.recheck(uid));
            self.release_refresh_token(&line.subscription.target);
            self.has_dropped_text |=
                line.subscription.target.kind().is_some_and(super::erased::stores_text);
        }
        self.writes.push(Row::Unsubscribed(id));
        Ok(())
    }

    /// Owes a system the event that it spoke of, if it wants that.
    pub(crate) fn tell_again(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        gossip: &Gossip,
        now: Now,
        said: &ImportEdit,
    ) -> Result<(), CommandError> {
        let current = Current::of(log, calendars, &said.uid, DeliveryState::Tentative);
        let wants = |line: &Line| {
            !line.slots.contains_key(&said.uid)
                && Selector::new(&current, true).select(&self.pages, &line.subscription).is_some()
        };
        if self.lines.get(&said.subscription).is_some_and(wants) {
            let (system, what) = (said.subscription.to_string(), Replayed::Event(said.uid.clone()));
            self.replay(log, calendars, gossip, now, Replay { system, what }, false)?;
        }
        Ok(())
    }

    /// Delivers again; gives how many are owed by that at once.
    /// With `is_requested`, mail also goes to guests who are up to date.
    pub(crate) fn replay(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        gossip: &Gossip,
        now: Now,
        replay: Replay,
        is_requested: bool,
    ) -> Result<u64, CommandError> {
        let id = self.find(&replay.system)?;
        let next_version = self.next_version(now);
        let Some(line) = self.lines.get_mut(&id) else { return Ok(0) };
        let resends = is_requested && line.subscription.target.is_mail();
        match replay.what {
            Replayed::Event(uid) => {
                if let Some(slot) = line.slots.get(&uid) {
                    let mut owed = revived(&slot.owed, now);
                    if resends {
                        // An attempt in flight must not complete the replay.
                        (owed.version, self.version) = (next_version, next_version);
                        self.writes.push(Row::Version(next_version));
                    }
                    self.writes.push(Row::Owed(id, uid.clone(), Some(owed.clone())));
                    line.put(&uid, owed, now.monotonic);
                } else if calendars.event(log, &uid).is_none()
                    && history::edits(log, calendars, &uid).is_empty()
                    && !history::was_erased(log, calendars, &uid)
                    // A policy's former meeting or marker has no history.
                    && !super::origin::is_synced(&self.pages, id, &uid)
                {
                    return Err(CommandError::UnknownEvent(uid));
                } else {
                    let uids = BTreeSet::from([uid.clone()]);
                    // As others were told, until all are told that it is more final now.
                    let state = self.watched.get(&uid).copied();
                    let state = match state {
                        Some(state) => state,
                        None => {
                            self.look_at(log, calendars, gossip, &uids).of(log, calendars, &uid)
                        }
                    };
                    let current = Current::of(log, calendars, &uid, state);
                    let subscription = &*self.lines[&id].subscription;
                    let facts = current.facts(&subscription.filter, true);
                    if subscription.filter.approved && !facts.approved && !facts.gone
                        || calendars.projection().is_draft(&uid)
                        || current.is_unadopted(subscription.into())
                    {
                        return Ok(0);
                    }
                    self.owe(id, &current, i64::MIN, now);
                    self.acknowledged(now);
                }
                if resends {
                    self.mark_mail_replay(id, &uid);
                }
                Ok(1)
            }
            Replayed::Dead { from, to } => {
                let is_wanted = |it: &Owed| it.dead.is_some() && (from..to).contains(&it.made);
                let dead = line.slots.iter().filter(|it| is_wanted(&it.1.owed));
                let dead: Vec<(String, Owed)> =
                    dead.map(|it| (it.0.clone(), revived(&it.1.owed, now))).collect();
                let count = dead.len() as u64;
                for (uid, owed) in dead {
                    self.writes.push(Row::Owed(id, uid.clone(), Some(owed.clone())));
                    line.put(&uid, owed, now.monotonic);
                }
                Ok(count)
            }
            Replayed::Since(since) => {
                let it = Arc::make_mut(&mut line.subscription);
                // What was asked for before, and not looked at yet, is still wanted.
                let before = it.backlog.as_ref().map_or(since, |before| before.since);
                it.backlog = Some(Backlog { after: String::new(), since: since.min(before) });
                it.since = it.since.min(since);
                let filtered_since = Progress(id).filtered_since(&self.pages).min(since);
                Progress(id).set_filtered_since(&mut self.pages, filtered_since);
                self.writes.push(Row::Subscription(Box::new(it.clone())));
                if resends {
                    self.mark_mail_replay(id, "");
                }
                Ok(0)
            }
        }
    }

    /// Queues the cancellation of an event that this node does not have. Returns the number of deliveries.
    pub(crate) fn cancel_unknown(
        &mut self,
        log: &Replica,
        calendars: &CalendarState,
        now: Now,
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
        if calendars.event(log, uid).is_some() || !history::edits(log, calendars, uid).is_empty() {
            return Err(invalid("uid", "this node has the event; replay or cancel it instead"));
        }
        let current = Current::of(log, calendars, uid, DeliveryState::Cancelled);
        self.owe(id, &current, i64::MIN, now);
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
        let state = self.watched.get(uid).copied().unwrap_or(DeliveryState::Settled);
        let current = Current::of(log, calendars, uid, state);
        let (selected, _) = Selector::new(&current, true).next(&self.pages, &line.subscription);
        let mut delivery = current.delivery(&line.subscription, owed, selected);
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
            state: self.watched.get(uid).copied().unwrap_or(DeliveryState::Settled),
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

/// To be tried at once.
fn revived(owed: &Owed, now: Now) -> Owed {
    let since = if owed.dead.is_some() { now.wall } else { owed.since };
    Owed { dead: None, attempts: 0, next: now.wall, since, ..owed.clone() }
}

impl Line {
    /// What waits for its next attempt needn't wait any more.
    fn hurry(&mut self, now: Now) {
        let waiting = std::mem::take(&mut self.ready);
        for (due, uid) in waiting {
            let due = due.min(now.monotonic);
            if let Some(slot) = self.slots.get_mut(&uid) {
                slot.due = due;
            }
            self.ready.insert((due, uid));
        }
    }
}

fn view(line: &Line) -> SubscriptionView {
    let Subscription { id, name, target, filter, created, backlog, pause, .. } =
        &*line.subscription;
    let problem = match pause {
        Some(Pause::Gone(reason)) => reason.clone(),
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
