//! Refuses an unconfirmed command that would take a room that is not free, or end or rewrite a part of a policy that it does
//! not name.
//!
//! An entry cannot be taken back, so those effects must be known before the first one is written:
//!
//! 1. The command runs under [`Screening`]. An ordinary one passes, and is done.
//! 2. Any other stops before its first entry, and runs on a copy of the state, where a [`Watch`] finds its effects.
//! 3. If none of them needs a confirmation, it runs again, on the real state.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::actor::Actor;
use fasti_base::error::CommandError;
use fasti_base::warning::Warning;
use fasti_model::command::{Command, Reply};
use fasti_state::rules::collisions::{added, unclaimed};
use fasti_write::transaction::Screening;
use fasti_write::watch::Watch;

use super::Dispatcher;

impl Dispatcher<'_> {
    /// Runs a command unless it needs a confirmation. The refusal lists all the effects that a confirmation would accept.
    pub(super) fn route_unconfirmed(&mut self, actor: &Actor, command: Command) -> Reply {
        let own_effects = match self.route_screened(actor, &command) {
            Some(Err(CommandError::NeedsConfirmation(own))) => own,
            Some(reply) => return reply,
            None => match self.surprises_on_copy(actor, &command, false) {
                Ok(surprises) if surprises.is_empty() => return command.route(self, actor),
                Ok(surprises) => return Err(CommandError::NeedsConfirmation(surprises)),
                Err(CommandError::NeedsConfirmation(own)) => own,
                Err(error) => return Err(error),
            },
        };

        // The handler has refused for effects of its own, and so never got to the others.
        let surprises = self.surprises_on_copy(actor, &command, true)?;
        Err(CommandError::NeedsConfirmation([own_effects, surprises].concat()))
    }

    /// `None` if the command must be tried on a copy first. Nothing is written then.
    fn route_screened(&mut self, actor: &Actor, command: &Command) -> Option<Reply> {
        // Screening sees only a command's first entry.
        let is_undo = matches!(command, Command::Undo(_) | Command::UndoWithEffects(_));
        if is_undo || command.can_fail_after_writing() {
            return None;
        }

        self.notes.screening = Screening::Before(self.log.graph().len());
        let reply = command.clone().route(self, actor);
        if std::mem::take(&mut self.notes.screening) != Screening::Stopped {
            return Some(reply);
        }

        // The handler will report its warnings and outcomes again.
        if let Some(watch) = &mut self.notes.watch {
            *watch = Watch::default();
        }
        None
    }

    /// The command's effects on policies and rooms that need a confirmation.
    fn surprises_on_copy(
        &self,
        actor: &Actor,
        command: &Command,
        is_confirmed: bool,
    ) -> Result<Vec<Warning>, CommandError> {
        self.on_copy(|copy| {
            copy.notes.is_confirmed = is_confirmed;
            copy.notes.watch = Some(Watch::default());
            copy.notes.written = Some(BTreeMap::new());
            command.clone().route(copy, actor)?;

            let collisions = self.collisions_added_in(copy, command);
            let watch = copy.notes.watch.take().unwrap_or_default();
            Ok(watch.into_effects_to_confirm(copy.log, copy.calendars, collisions))
        })
    }

    /// The collisions in rooms that a command has added to a copy of this state.
    fn collisions_added_in(&self, copy: &mut Dispatcher<'_>, command: &Command) -> Vec<Warning> {
        let uids: BTreeSet<String> =
            copy.notes.written.take().unwrap_or_default().into_keys().collect();
        for uid in &uids {
            unclaimed::note_written(copy.calendars, uid);
        }
        copy.refresh_bookings();

        added::by(added::Write {
            before: self.state(),
            after: copy.state(),
            uids: &uids,
            is_booking_request: matches!(command, Command::Book(_)),
            now: self.now.wall,
        })
    }
}
