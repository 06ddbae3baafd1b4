//! Requests about subscriptions, and the deliveries to their systems.

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_model::command::{
    CancelUnknown, DeadSystems, Delivery, EarlierInvitation, EditSubscription, FirstDeliveries,
    Handled, Handler, Reach, Replay, SaveMailReceipt, SaveRefreshToken, SaveSyncToken,
    SaveTestResult, SkippedSystems, Subscriptions, SyncLoops, Target, Unconfirmed, Unsubscribe,
};
use fasti_model::lists::ListDeliveries;
use fasti_model::systems::NewSubscription;
use fasti_model::{CheckReadiness, CountReplay, MayNeedReplay, MissingSystems};
use fasti_outbox::refresh_tokens::RefreshTokens;
use fasti_outbox::{
    StepContext, backlog, mailer, preview, reach, readiness, skipped, status, unconfirmed,
};
use fasti_state::State;
use fasti_state::rules::meetings;

use super::Dispatcher;

impl Handler<NewSubscription> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: NewSubscription) -> Handled<NewSubscription> {
        self.outbox.subscribe(self.now, request)
    }
}

impl Handler<EditSubscription> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: EditSubscription) -> Handled<EditSubscription> {
        let old = self.outbox.subscription(&request.system)?;
        let view = self.outbox.edit(self.now, &request.system, request.edit)?;
        let new = self.outbox.subscription(&old.id.to_string())?;
        self.revocations.note_change(self.pages, &old, Some(&new));
        Ok(view)
    }
}

impl Handler<Unsubscribe> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: Unsubscribe) -> Handled<Unsubscribe> {
        let old = self.outbox.subscription(&request.system)?;
        self.revocations.note_change(self.pages, &old, None);
        if self.outbox.unsubscribe(&request.system)? {
            self.calendars.cleanup_mut().note_destroyed();
        }
        Ok(())
    }
}

impl Handler<Subscriptions> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: Subscriptions) -> Handled<Subscriptions> {
        Ok(self.outbox.subscriptions())
    }
}

impl Handler<Target> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: Target) -> Handled<Target> {
        self.outbox.subscription(&query.system)
    }
}

impl Handler<SaveSyncToken> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: SaveSyncToken) -> Handled<SaveSyncToken> {
        self.outbox.save_sync_token(request.subscription, request.token);
        Ok(())
    }
}

impl Handler<SaveMailReceipt> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: SaveMailReceipt) -> Handled<SaveMailReceipt> {
        self.outbox.save_mail_receipt(request.subscription, &request.uid, &request.receipt);
        Ok(())
    }
}

impl Handler<EarlierInvitation> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: EarlierInvitation) -> Handled<EarlierInvitation> {
        // The meeting, or its latest move, may be newer than the backup.
        if self.recovery.is_catching_up() {
            return Err(CommandError::CatchingUp);
        }
        let subscription = self.outbox.subscription(&query.subscription.to_string())?;
        let cx = self.step_context();
        Ok(mailer::earlier_meeting(self.outbox, cx, &subscription, &query.uid).map(Box::new))
    }
}

impl Handler<SaveTestResult> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: SaveTestResult) -> Handled<SaveTestResult> {
        self.outbox.save_test_result(request);
        Ok(())
    }
}

impl Handler<SaveRefreshToken> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: SaveRefreshToken) -> Handled<SaveRefreshToken> {
        RefreshTokens::of(self.outbox).save(&request.configured, &request.latest);
        Ok(())
    }
}

impl Handler<Replay> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: Replay) -> Handled<Replay> {
        let state = State::new(self.log, self.calendars);
        let step = StepContext { state, gossip: self.gossip, now: self.now };
        self.outbox.replay(step, request)
    }
}

impl Handler<CancelUnknown> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: CancelUnknown) -> Handled<CancelUnknown> {
        let state = State::new(self.log, self.calendars);
        let step = StepContext { state, gossip: self.gossip, now: self.now };
        self.outbox.cancel_unknown(step, &request.system, &request.uid)
    }
}

impl Handler<ListDeliveries> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, request: ListDeliveries) -> Handled<ListDeliveries> {
        unconfirmed::deliveries(self.outbox, self.context(actor), &request.query)
    }
}

impl Handler<FirstDeliveries> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: FirstDeliveries) -> Handled<FirstDeliveries> {
        preview::first_deliveries(
            self.outbox,
            self.step_context(),
            *query.subscription,
            &query.after,
        )
    }
}

impl Handler<Delivery> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: Delivery) -> Handled<Delivery> {
        let tried = unconfirmed::as_tried(self.outbox, self.state(), &query.system, &query.uid);
        match meetings::check_visible(self.state(), actor, &query.uid) {
            // A hidden event gets the same answer as an unknown one.
            Err(CommandError::UnknownEvent(uid)) => {
                tried.and(Err(CommandError::NotOwed { system: query.system, uid }))
            }
            Err(error) => Err(error),
            Ok(()) => tried,
        }
    }
}

impl Handler<Reach> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: Reach) -> Handled<Reach> {
        let uid = meetings::find_policy(self.state(), actor, &query.policy)?.uid;
        reach::reach(self.context(actor), self.gossip, self.outbox, &uid)
            .ok_or(CommandError::UnknownPolicy(query.policy))
    }
}

impl Handler<Unconfirmed> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: Unconfirmed) -> Handled<Unconfirmed> {
        reach::unconfirmed(self.context(actor), self.gossip, &query.office)
    }
}

impl Handler<DeadSystems> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: DeadSystems) -> Handled<DeadSystems> {
        meetings::check_visible(self.state(), actor, &query.uid)?;
        Ok(status::dead_systems(self.outbox, &query.uid))
    }
}

impl Handler<SkippedSystems> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: SkippedSystems) -> Handled<SkippedSystems> {
        meetings::check_visible(self.state(), actor, &query.uid)?;
        Ok(skipped::systems(self.step_context(), &query.uid))
    }
}

impl Handler<MissingSystems> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, query: MissingSystems) -> Handled<MissingSystems> {
        meetings::check_visible(self.state(), actor, &query.uid)?;
        Ok(reach::missing(self.step_context(), self.outbox, &query.uid))
    }
}

impl Handler<MayNeedReplay> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, _: MayNeedReplay) -> Handled<MayNeedReplay> {
        Ok(readiness::may_need_replay(self.step_context(), self.outbox))
    }
}

impl Handler<CheckReadiness> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: CheckReadiness) -> Handled<CheckReadiness> {
        Ok(readiness::of_policies(self.step_context(), self.outbox, &query.uids))
    }
}

impl Handler<CountReplay> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, query: CountReplay) -> Handled<CountReplay> {
        backlog::count_replay(self.outbox, self.step_context(), &query)
    }
}

impl Handler<SyncLoops> for Dispatcher<'_> {
    fn handle(&mut self, actor: &Actor, _: SyncLoops) -> Handled<SyncLoops> {
        Ok(self.loops.policies(self.context(actor), self.now.monotonic))
    }
}
