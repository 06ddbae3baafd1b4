//! Runs the wrappers, which contain other commands and change how those run.
//!
//! | Wrapper | Runs the inner command |
//! |---|---|
//! | `By` | as a user, if that user's role allows it |
//! | `Once` | at most once for an idempotency key. A retry gets the first result. |
//! | `WithEffects` | and reports its effects on policies, and the outcome of each field |
//! | `WithReason` | and stores its author's reason in its entries |
//! | `DryRun` | on a copy of the state |
//!
//! Handlers know nothing of wrappers. A wrapper sets `watch` or `reason` in the dispatcher's `notes`, the inner command's
//! transaction fills or uses it, and the wrapper takes it out again.

use fasti_base::actor::Actor;
use fasti_base::error::invalid;
use fasti_base::ids::EntryHash;
use fasti_base::person::Person;

use super::Dispatcher;
use crate::machine::idempotency::{self, CompletedRequest, Created, Lookup};
use crate::model::command::{
    Answer, ClaimKey, Command, Handled, Handler, IdempotencyKey, Outcome, Reason, ReasonOutcome,
    ReleaseKey, Reply, WrapperHandler,
};
use crate::query::views;
use crate::write::reason::PendingReason;
use crate::write::watch::Watch;

impl WrapperHandler for Dispatcher<'_> {
    fn by_user(&mut self, user: Person, command: Command) -> Reply {
        let account = self.calendars.people().account(&user.name);
        let actor = Actor::user(user)?.with_account(account);
        actor.require(command.user_role(), "do this")?;
        self.execute(&actor, command)
    }

    fn once(&mut self, actor: &Actor, key: IdempotencyKey, command: Command) -> Reply {
        // The key goes inside, so that a retry has the outcomes in either order of the two wrappers.
        if let Command::WithEffects(command) = command {
            return self.with_effects(actor, Command::Once { key, command });
        }

        let Lookup { result, reused } = idempotency::look_up(self.pages, &key)?;
        let mut answer = match result {
            // This is a retry.
            Some(CompletedRequest { created, outcomes, .. }) => {
                if let Some(watch) = &mut self.notes.watch {
                    watch.outcomes.extend(outcomes);
                }
                self.refresh_bookings();
                created.reply(self.context(actor), self.gossip, self.outbox)?
            }
            None => execute_and_remember(self, actor, &key, command)?,
        };

        if reused && let Answer::Written(written) = &mut answer {
            written.warnings.push(idempotency::REUSED_ID.into());
        }
        Ok(answer)
    }

    fn with_effects(&mut self, actor: &Actor, command: Command) -> Reply {
        self.notes.watch = Some(Watch::default());
        let reply = self.execute(actor, command);
        let mut warnings = compare_policies(self);
        let Watch { effects, outcomes, reason, .. } = self.notes.watch.take().unwrap_or_default();

        let mut answer = reply?;
        if let Answer::Written(written) = &mut answer {
            written.warnings.append(&mut warnings);
        }
        Ok(Answer::WithEffects(Box::new(Outcome { answer, effects, outcomes, warnings, reason })))
    }

    fn with_reason(&mut self, actor: &Actor, reason: Reason, command: Command) -> Reply {
        // The reason goes inside the other wrappers, so that a retry repeats its warning and a dry run's copy has it.
        let add_reason = |command| Command::WithReason(reason.clone(), command);
        match command {
            Command::Once { key, command } => self.once(actor, key, add_reason(command)),
            Command::WithEffects(command) => self.with_effects(actor, add_reason(command)),
            Command::DryRun(commands) => {
                self.dry_run(actor, commands.into_iter().map(Box::new).map(add_reason).collect())
            }
            Command::WithReason(..) | Command::Reject(_) | Command::RejectChanges(_) => {
                Err(invalid("reason", "the request already has one"))
            }
            command => execute_with_reason(self, actor, reason.0, command),
        }
    }

    fn dry_run(&mut self, actor: &Actor, commands: Vec<Command>) -> Reply {
        let mut replies: Vec<Reply> = self.on_copy(|copy| {
            Ok(commands.into_iter().map(|command| copy.execute(actor, command)).collect())
        })?;

        // The copy's entries and ETags will never exist.
        for written in replies.iter_mut().flatten().filter_map(Answer::written_mut) {
            let current = views::event(self.log, self.calendars, actor, &written.uid);
            written.etag = current.map(|view| view.etag).unwrap_or_default();
            written.entry = EntryHash([0; 32]);
        }
        Ok(Answer::DryRun(replies))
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

/// Runs a command for the first time, and stores its result for retries.
fn execute_and_remember(
    node: &mut Dispatcher<'_>,
    actor: &Actor,
    key: &IdempotencyKey,
    command: Command,
) -> Reply {
    let mut answer = node.execute(actor, command)?;
    if let Answer::Written(written) = &mut answer {
        // A retry gets these warnings too.
        written.warnings.extend(compare_policies(node));
    }

    let watch = node.notes.watch.as_ref();
    let outcomes = watch.map(|watch| watch.outcomes.clone()).unwrap_or_default();
    idempotency::record(node.pages, node.now.wall, key, Created::of(&answer), outcomes);
    Ok(answer)
}

/// Offers the reason to the command's entries, and reports whether one of them stored it.
fn execute_with_reason(
    node: &mut Dispatcher<'_>,
    actor: &Actor,
    text: String,
    command: Command,
) -> Reply {
    node.notes.reason = Some(PendingReason::new(text));
    let reply = node.execute(actor, command);
    let reason = node.notes.reason.take();
    let mut answer = reply?;

    let written = answer.written_mut();
    let uid = written.as_ref().map(|written| written.uid.as_str());
    let outcome = reason.map(|reason| reason.outcome(node.log, node.calendars, uid));

    if let Some(written) = written {
        written.warnings.extend(outcome.and_then(ReasonOutcome::warning));
    }
    if let Some(watch) = &mut node.notes.watch {
        watch.reason = outcome;
    }
    Ok(answer)
}

/// Records the effects on the watched policies, and returns the warnings about them.
fn compare_policies(node: &mut Dispatcher<'_>) -> Vec<String> {
    match &mut node.notes.watch {
        Some(watch) => watch.compare(node.log, node.calendars),
        None => Vec::new(),
    }
}
