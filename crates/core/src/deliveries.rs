//! The part of a step that serves external systems.
//!
//! The *outbox* decides which events each subscribed system lacks. The driver carries out each attempt to send one of them.
//! Offices tell each other their systems' status in notices, so an author can see how far an edit has got.

use std::collections::BTreeSet;

use fasti_base::time::Now;
use fasti_model::Appended;
use fasti_outbox::{StepContext, stored};
use fasti_replication::bodies::receipts::Claim;
use fasti_state::State;
use fasti_state::derive::copies::EditedCopies;
use fasti_state::rules::history;

use crate::receipt_queue::DueClaim;
use crate::step::Effect;
use crate::{Core, polls};

impl Core {
    /// Finishes the erasures that have become final, starts the deliveries that are due, and reports their status to peers.
    ///
    /// `appended` has the step's new entries, and `redisplayed` the UIDs of the events whose shown version has changed.
    pub(crate) fn deliver(
        &mut self,
        now: Now,
        appended: Vec<Appended>,
        redisplayed: &BTreeSet<String>,
        copies: EditedCopies,
        effects: &mut Vec<Effect>,
    ) {
        let news_version = self.gossip.news_version();
        let has_new_notices = self.last_news_version != Some(news_version);
        self.last_news_version = Some(news_version);
        if has_new_notices {
            self.outbox.acknowledged(now);
        }

        let has_news = has_new_notices || !appended.is_empty();
        self.upkeep.destroy_erased(&mut self.log, &mut self.calendars, &self.gossip, now, has_news);

        self.advance_outbox(now, &appended, redisplayed, copies, effects);

        // This follows the outbox, so that the status covers this step's entries.
        let Self { log, calendars, gossip, outbox, .. } = self;
        let state = State::new(log, calendars);
        self.announcer.announce_systems(state, gossip, outbox, now);
        let polled_edit = polls::edit_to_poll(state, gossip, &appended);
        gossip.poll(log, now, polled_edit, has_news);
        polls::reply_to_polls(log, gossip, outbox, now);
        effects.extend(gossip.take_effects().into_iter().map(Effect::send));

        if !appended.is_empty() {
            effects.push(Effect::Appended(appended));
        }
    }

    /// Tells the outbox about the step's changes, and emits the attempts that are due.
    fn advance_outbox(
        &mut self,
        now: Now,
        appended: &[Appended],
        redisplayed: &BTreeSet<String>,
        copies: EditedCopies,
        effects: &mut Vec<Effect>,
    ) {
        // A restored node would send outdated versions until it has caught up.
        let is_paused = self.recovery.is_catching_up();
        let Self { log, calendars, gossip, outbox, recent, pages, receipts, .. } = self;
        let state = State::new(log, calendars);

        let cx = StepContext { state, gossip, now };
        let attempts = outbox.advance(cx, recent, appended, redisplayed, copies, is_paused);
        if !is_paused {
            for (entry, uid) in stored::review(outbox, cx) {
                let due = DueClaim { claim: Claim::Stored, uid: &uid, entry };
                receipts.push(state, pages, due, now.monotonic);
            }
        }

        // The outbox's rows can quote events, so an erasure must reach them too.
        if outbox.erase_content(|uid| history::is_destroyed(state, uid)) {
            calendars.cleanup_mut().note_destroyed();
        }

        self.notes.alarms.extend(outbox.take_alarms());
        // This effect starts imports and mailed notices.
        if !is_paused {
            effects.extend(outbox.take_subscriptions().map(Effect::Subscriptions));
        }
        if !attempts.is_empty() {
            effects.push(Effect::Deliver(attempts));
        }
    }
}
