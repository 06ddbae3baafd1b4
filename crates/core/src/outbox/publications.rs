//! Publications, as far as they concern deliveries: write-backs, the deliveries that correct their senders, and loops.

use super::bases::Token;
use super::loops::WINDOW;
use super::{Current, DeliveryState, Outbox, Owed, Row, SubscriptionId};
use crate::base::error::{CommandError, Object, Written};
use crate::base::time::{MILLISECOND, Now};
use crate::policy::write_back::Base;
use crate::policy::{self, PolicyEvent, PolicyKind};
use crate::query::viewer::Context;
use crate::state::rules::{history, meetings};
use crate::write::handlers::{timed, write_back};
use crate::write::transaction::Transaction;

const LOOP: &str = "probable sync loop: this policy keeps being published with values that it recently had. A system that publishes what it receives must return the delivery's base; see the subscription option two_way";
const WRITE_BACK_LOOP: &str = "probable sync loop: this system keeps writing back changes that do not take effect. The delivery that corrects its record waits for an hour, or until the policy changes";
const NOT_REINSTATED: &str = "this policy_start did not reinstate the policy for this system; see its standing with `fasti policy show`";

impl Outbox {
    pub(crate) fn publish(
        &mut self,
        tx: &mut Transaction<'_>,
        now: Now,
        request: &PolicyEvent,
    ) -> Result<Written, CommandError> {
        if let Some(base) = request.base() {
            return self.write_back(tx, now, request, Token::parse(base, &request.uid())?);
        }
        let first_new = tx.log().graph().len();
        let mut written = timed::publish(tx, request)?;
        let is_change = !written.created
            && tx.log().graph().len() > first_new
            && !history::only_sets_type(tx.log(), first_new);
        if is_change && self.loops.note(request, now.monotonic) {
            written.warnings.push(LOOP.into());
        }
        Ok(written)
    }

    /// The IDs of the policies with a recent loop.
    pub(crate) fn loops(&self, cx: Context<'_>, now: Now) -> Vec<String> {
        let is_listable = cx.listable();
        let uids = self.loops.policies(now.monotonic);
        let uids = uids.filter(|uid| is_listable(uid) && cx.calendars.event(cx.log, uid).is_some());
        uids.filter_map(|uid| policy::candidate_id(uid)).map(str::to_owned).collect()
    }

    /// Sends a system the policy again, because its record differs. A new version gives the delivery a new base.
    fn correct(&mut self, id: SubscriptionId, current: &Current<'_>, delay: u64, now: Now) {
        let line = &self.lines[&id];
        let queued = line.slots.get(&current.uid).filter(|slot| slot.flying.is_none());
        let kind = match current.kind_for(line.subscription.as_ref().into()) {
            kind if kind == PolicyKind::Cancel.as_str() => kind,
            _ => queued.map_or(PolicyKind::Update.as_str(), |slot| &slot.owed.kind),
        };
        let delay = if queued.is_some_and(|slot| slot.due <= now.monotonic) { 0 } else { delay };
        let next = now.wall.saturating_add((delay / MILLISECOND) as i64);
        let owed = Owed { next, ..Owed::new(self.next_version(now), kind, now.wall) };
        self.enqueue(id, &current.uid, owed, now.monotonic.after(delay));
    }

    fn write_back(
        &mut self,
        tx: &mut Transaction<'_>,
        now: Now,
        request: &PolicyEvent,
        token: Token,
    ) -> Result<Written, CommandError> {
        let (uid, first_new) = (request.uid(), tx.log().graph().len());
        meetings::check_visible(tx.log(), tx.calendars(), tx.actor(), &uid)?;
        // A refused record differs from the policy too.
        // After a restore, so may the record of an erased policy, whose cancellation the system never got.
        let mut differs = tx.event(&uid).is_ok()
            || history::was_erased(tx.log(), tx.calendars(), &uid)
                && Row::load(&self.pages, token.subscription, &uid).confirmed.is_none();
        let loaded = token.load(tx.log(), tx.calendars(), &self.pages, &uid);
        let mut result = loaded.and_then(|(salt, bases)| {
            let (before, origin) = (&bases[1], (salt, token.version));
            let (mut written, held, is_unexpected) =
                write_back::write_back(tx, request, origin, bases.each_ref())?;
            held.iter().for_each(|held| token.store_held(&mut self.pages, held));
            let copies = token.copies(&self.pages);
            let mut ignored = copies.map(|copies| copies.edited(salt, request)).unwrap_or_default();
            differs = held.zip(self.lines.get(&token.subscription)).is_some_and(|(held, line)| {
                let current = Current::of(tx.log(), tx.calendars(), &uid, DeliveryState::Settled);
                let subscribed = current.delivered(line.subscription.as_ref().into(), "");
                let subscribed = Base::new(salt, subscribed);
                if !written.pending && held.failed_to_reinstate(before, &subscribed) {
                    ignored.push(NOT_REINSTATED.into());
                }
                !held.matches(&subscribed)
            });
            differs |= is_unexpected || !ignored.is_empty();
            written.warnings.extend(ignored);
            Ok(written)
        });
        if differs && self.lines.contains_key(&token.subscription) {
            let is_loop = tx.log().graph().len() == first_new
                && self.note_futile(token.subscription, request, now);
            if let (true, Ok(written)) = (is_loop, &mut result) {
                written.warnings.push(WRITE_BACK_LOOP.into());
            }
            let current = self.current(tx.log(), tx.calendars(), &uid);
            self.correct(token.subscription, &current, if is_loop { WINDOW } else { 0 }, now);
        }
        result
    }

    /// Counts a write-back without effect, whatever its content: a system may answer every correction with another one.
    fn note_futile(&mut self, sender: SubscriptionId, request: &PolicyEvent, now: Now) -> bool {
        let data = Object::from_iter([("sender".to_owned(), sender.0.into())]);
        self.loops.note(&PolicyEvent { data, ..request.clone() }, now.monotonic)
    }
}
