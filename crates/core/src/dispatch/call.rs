//! Runs a [`Call`]. Its steps have a fixed order, and each one runs the next:
//!
//! | Step | Function | Purpose |
//! |---|---|---|
//! | User | `actor_for` | Checks that the user's role allows the request |
//! | Dry run | `predict` | Takes the later steps on a copy of the state |
//! | Effects | `run_with_effects` | Reports the effects on policies, and the outcome of each field |
//! | Keys | `run_once` | Gives a retry the first result, with its outcomes and warnings |
//! | Reason | `run_with_reason` | Stores the author's reason in the request's entries |
//! | Confirmation | `route_unconfirmed` | Refuses an unconfirmed request for the effects that it does not name |
//!
//! Handlers know nothing of these steps. A step sets `watch` or `reason` in the dispatcher's `notes`, the handler's transaction
//! fills or uses it, and the step takes it out again.

use fasti_base::actor::Actor;
use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::EntryHash;
use fasti_base::warning::{Warning, WarningKind};
use fasti_model::command::{
    Answer, Call, ClaimKey, Command, Handled, Handler, IdempotencyKey, Outcome, Reason,
    ReasonOutcome, ReleaseKey, Reply, Task, Work, WriteOptions,
};
use fasti_query::views;
use fasti_write::handlers::policies::approvals;
use fasti_write::handlers::seen_fields;
use fasti_write::reason::PendingReason;
use fasti_write::watch::Watch;

use super::Dispatcher;
use crate::idempotency::{self, CompletedRequest, Created, Lookup};

/// A key that has no result for this request yet.
struct NewKey {
    key: IdempotencyKey,
    /// Whether it was used with a different body.
    is_reused: bool,
}

impl Dispatcher<'_> {
    /// Runs a call, and returns its response.
    pub(crate) fn execute(&mut self, call: Call) -> Reply {
        self.prepare(call.writes())?;
        let actor = self.actor_for(&call)?;

        match call.work {
            Work::Run(task) => self.run_task(&actor, task, call.reports_effects),
            Work::DryRun(tasks) => self.predict(&actor, tasks, call.reports_effects),
        }
    }

    /// Refuses a write while the node cannot write, and brings the bookings up to date for any other request.
    fn prepare(&mut self, writes: bool) -> Result<(), CommandError> {
        if writes {
            return self.check_writable();
        }
        self.refresh_bookings();
        Ok(())
    }

    fn actor_for(&self, call: &Call) -> Result<Actor, CommandError> {
        let Some(user) = &call.user else { return Ok(Actor::NODE) };
        let account = self.calendars.people().account(&user.name);
        let actor = Actor::user(user.clone())?.with_account(account);
        actor.require(call.user_role(), "do this")?;
        Ok(actor)
    }

    fn predict(&mut self, actor: &Actor, tasks: Vec<Task>, reports_effects: bool) -> Reply {
        let mut replies: Vec<Reply> = self.on_copy(|copy| {
            let run = |task: Task| {
                // The earlier requests have changed the copy.
                copy.prepare(task.command.writes())?;
                copy.run_task(actor, task, reports_effects)
            };
            Ok(tasks.into_iter().map(run).collect())
        })?;

        // The copy's entries and ETags will never exist.
        for written in replies.iter_mut().flatten().filter_map(Answer::written_mut) {
            let current = views::event(self.state(), actor, &written.uid);
            written.etag = current.map(|view| view.etag).unwrap_or_default();
            written.entry = EntryHash([0; 32]);
        }
        Ok(Answer::Predictions(replies))
    }

    fn run_task(&mut self, actor: &Actor, task: Task, reports_effects: bool) -> Reply {
        self.notes.is_confirmed = task.options.confirm;
        let reply = if reports_effects {
            self.run_with_effects(actor, task)
        } else {
            self.run_once(actor, task)
        };
        self.notes.is_confirmed = false;
        reply
    }

    fn run_with_effects(&mut self, actor: &Actor, task: Task) -> Reply {
        self.notes.watch = Some(Watch::default());
        let reply = self.run_once(actor, task);
        let mut warnings = self.compare_policies();
        let Watch { effects, outcomes, reason, .. } = self.notes.watch.take().unwrap_or_default();

        let mut answer = reply?;
        if let Answer::Written(written) = &mut answer {
            written.warnings.append(&mut warnings);
        }
        Ok(Answer::Outcome(Box::new(Outcome {
            answer,
            effects,
            outcomes,
            warnings,
            reason,
            _non_exhaustive: (),
        })))
    }

    /// Runs a request unless one of its keys has a result. The keys before that one, or else all, then get the result too.
    ///
    /// For example, a sender repeats a CloudEvent under a new `Idempotency-Key`. The event's own key has the result, and the new
    /// key is recorded with it.
    fn run_once(&mut self, actor: &Actor, task: Task) -> Reply {
        let WriteOptions { key, event_key, reason, seen, seen_fields, .. } = task.options;

        let mut new_keys = Vec::new();
        let mut replayed = None;
        for key in [key, event_key].into_iter().flatten() {
            let Lookup { result, reused: is_reused } = idempotency::look_up(self.pages, &key)?;
            if let Some(completed) = result {
                replayed = Some(self.replay(actor, completed, is_reused)?);
                break;
            }
            new_keys.push(NewKey { key, is_reused });
        }

        let mut answer = match replayed {
            Some(answer) => answer,
            None => {
                if let Some(seen) = &seen {
                    approvals::check_seen(&self.transaction(actor), seen)?;
                }
                if !seen_fields.is_empty() {
                    seen_fields::check(&mut self.transaction(actor), &task.command, &seen_fields)?;
                }
                self.run_with_reason(actor, task.command, reason)?
            }
        };

        // The caller's key comes last, so that its record has the warning about a reused event ID.
        for NewKey { key, is_reused } in new_keys.into_iter().rev() {
            self.remember(&key, &mut answer);
            if is_reused {
                warn_of_reuse(&mut answer);
            }
        }
        Ok(answer)
    }

    /// The response to a retry.
    fn replay(&mut self, actor: &Actor, completed: CompletedRequest, is_reused: bool) -> Reply {
        if let Some(watch) = &mut self.notes.watch {
            watch.outcomes.extend(completed.outcomes);
        }

        self.refresh_bookings();
        let mut answer = completed.created.reply(self.context(actor), self.gossip, self.outbox)?;
        if is_reused {
            warn_of_reuse(&mut answer);
        }
        Ok(answer)
    }

    /// Stores a result for retries.
    fn remember(&mut self, key: &IdempotencyKey, answer: &mut Answer) {
        if let Answer::Written(written) = answer {
            // A retry gets these warnings too.
            written.warnings.extend(self.compare_policies());
        }

        let watch = self.notes.watch.as_ref();
        let outcomes = watch.map(|watch| watch.outcomes.clone()).unwrap_or_default();
        idempotency::record(self.pages, self.now.wall, key, Created::of(answer), outcomes);
    }

    /// Offers the reason to the command's entries, and reports whether one of them stored it.
    fn run_with_reason(&mut self, actor: &Actor, command: Command, reason: Reason) -> Reply {
        if reason.as_str().is_empty() {
            return self.run_command(actor, command);
        }
        if matches!(command, Command::Reject(_) | Command::RejectChanges(_)) {
            return Err(invalid("reason", "the request already has one"));
        }

        self.notes.reason = Some(PendingReason::new(reason.as_str().to_owned()));
        let reply = self.run_command(actor, command);
        let reason = self.notes.reason.take();
        let mut answer = reply?;

        let written = answer.written_mut();
        let uid = written.as_ref().map(|written| written.uid.as_str());
        let outcome = reason.map(|reason| reason.outcome(self.state(), uid));

        if let Some(written) = written {
            written.warnings.extend(outcome.and_then(ReasonOutcome::warning));
        }
        if let Some(watch) = &mut self.notes.watch {
            watch.reason = outcome;
        }
        Ok(answer)
    }

    /// Records the effects on the watched policies, and returns the warnings about them.
    fn compare_policies(&mut self) -> Vec<Warning> {
        match &mut self.notes.watch {
            Some(watch) => watch.compare(self.log, self.calendars, self.notes.is_confirmed),
            None => Vec::new(),
        }
    }
}

impl Handler<ClaimKey> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: ClaimKey) -> Handled<ClaimKey> {
        idempotency::claim(self.pages, self.now.wall, &request.key)
    }
}

impl Handler<ReleaseKey> for Dispatcher<'_> {
    fn handle(&mut self, _: &Actor, request: ReleaseKey) -> Handled<ReleaseKey> {
        idempotency::release(self.pages, &request.key);
        Ok(false)
    }
}

fn warn_of_reuse(answer: &mut Answer) {
    if let Answer::Written(written) = answer {
        written.warnings.push(Warning::new(WarningKind::SenderFault, idempotency::REUSED_ID));
    }
}
