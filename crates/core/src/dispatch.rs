//! Runs requests. `call` applies a request's user and options, this file has the checks and warnings that all commands share, and
//! each other submodule has the handlers of one subject.
//!
//! A *command* is a request of any type, and a `Handler` carries out one type: see `model::command`.
//!
//! A handler only connects its request to a function in `write`, `query` or `outbox`.
//!
//! Besides its reply, a handler reports through [`Notes`]. Its transactions record the events that they write in `written`. A
//! call that reports its effects on policies collects them, and warnings, in `watch`.

mod bookings;
mod call;
mod confirmation;
mod conflicts;
mod copies;
mod erasure;
mod events;
mod files;
mod network;
mod policies;
mod removed_guests;
mod reports;
mod systems;
mod users;
mod whole_lists;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::actor::Actor;
use fasti_base::disk::Pages;
use fasti_base::error::CommandError;
use fasti_base::ids::OfficeId;
use fasti_base::time::{Now, Rng};
use fasti_model::command::{Answer, Command, Reply};
use fasti_outbox::{Outbox, StepContext};
use fasti_query::viewer::Context;
use fasti_query::views;
use fasti_replication::gossip::Gossip;
use fasti_replication::gossip::clocks::ClockView;
use fasti_replication::replica::Replica;
use fasti_replication::statement::Role;
use fasti_state::rules::collisions;
use fasti_state::{CalendarState, State};
use fasti_write::handlers::erasure::erase_person;
use fasti_write::transaction::{Notes, Transaction};

use crate::introductions::Introductions;
use crate::loops::Loops;
use crate::recovery::Recovery;
use crate::revocations::RevocationLog;
use crate::upkeep::Upkeep;

/// The parts of a node that commands use.
pub(crate) struct Dispatcher<'a> {
    pub(crate) log: &'a mut Replica,
    pub(crate) calendars: &'a mut CalendarState,
    pub(crate) gossip: &'a Gossip,
    pub(crate) outbox: &'a mut Outbox,
    pub(crate) loops: &'a mut Loops,
    pub(crate) pages: &'a mut Pages,
    pub(crate) recovery: &'a mut Recovery,
    pub(crate) revocations: &'a mut RevocationLog,
    pub(crate) upkeep: &'a Upkeep,
    pub(crate) notes: &'a mut Notes,
    pub(crate) rng: &'a mut Rng,
    pub(crate) introductions: &'a mut Introductions,
    /// The member that a joining node awaits its admission from.
    pub(crate) sponsor: Option<OfficeId>,
    /// See [`Config::name`](crate::Config::name).
    pub(crate) configured_name: &'a str,
    pub(crate) now: Now,
}

impl Dispatcher<'_> {
    /// Runs a command, and adds warnings about the guests that it removed and the collisions of the events that it wrote.
    fn run_command(&mut self, actor: &Actor, command: Command) -> Reply {
        // While this is set, transactions record in it the events that they write.
        self.notes.written = command.reports_collisions().then(BTreeMap::new);
        let is_from_app = matches!(command, Command::PutObject(_) | Command::Save(_));
        let reply = self.dispatch(actor, command);
        let written = self.notes.written.take().unwrap_or_default();
        for uid in written.keys() {
            collisions::unclaimed::note_written(self.calendars, uid);
        }
        let removals = std::mem::take(&mut self.notes.removed_guests);

        if matches!(reply, Err(CommandError::FeatureInactive { .. })) {
            self.check_admission()?;
        }
        let mut answer = reply?;
        let about_guests = self.report_removed_guests(actor, removals, is_from_app);

        // Other responses have no list of warnings. They get one only in a call that reports its effects.
        let warnings = match &mut answer {
            Answer::Written(answer) => Some(&mut answer.warnings),
            _ => self.notes.watch.as_mut().map(|watch| &mut watch.warnings),
        };
        let Some(warnings) = warnings else { return Ok(answer) };
        warnings.extend(about_guests);
        if !written.is_empty() {
            self.calendars.bookings_mut().refresh(self.log.graph());
            let state = State::new(self.log, self.calendars);
            let found = collisions::warnings::of_write(state, &written, self.now.wall);
            warnings.extend(found);
        }
        Ok(answer)
    }

    /// A command that fails has changed nothing. An entry cannot be taken back, so a handler checks before it writes, or else
    /// its command is tried on a copy first.
    fn dispatch(&mut self, actor: &Actor, command: Command) -> Reply {
        // The keys were looked up earlier, so a retry of a write that has succeeded still gets its result.
        if command.is_edit() {
            self.check_floor()?;
        }

        let entries = self.log.graph().len();
        let reply = if command.confirms_effects() && !self.notes.is_confirmed {
            self.route_unconfirmed(actor, command)
        } else {
            if command.can_fail_after_writing() {
                self.on_copy(|copy| command.clone().route(copy, actor))?;
            }
            command.route(self, actor)
        };
        if reply.is_err() && self.log.graph().len() != entries {
            self.notes.alarms.push("a refused request wrote to the log; please report this".into());
        }
        reply
    }

    /// Ends the catch-up after a restore, and does the work that had to wait for the whole log.
    pub(crate) fn end_catch_up(&mut self) {
        if self.recovery.end(self.pages) {
            self.log.set_rebuilding(false);
            self.revocations.count_deferred(self.pages);
            erase_person::repeat_completed(&mut self.transaction(&Actor::NODE));
        }
    }

    /// Gives a newcomer the reason why it cannot write yet, in place of an error about an inactive feature. It lacks part
    /// of the log, so the feature level that it sees may be too low.
    fn check_admission(&self) -> Result<(), CommandError> {
        if self.log.is_newcomer() { self.check_writable() } else { Ok(()) }
    }

    /// Fails with the most specific reason why this node cannot write now. It adds the reasons that last, such as a removal,
    /// to the temporary ones of [`write_blocker`].
    fn check_writable(&self) -> Result<(), CommandError> {
        if let Some(removal) = views::own_removal(self.log) {
            return Err(CommandError::NotAllowed(removal));
        }
        if self.log.is_rebuilding() {
            return Err(still_fetching_log());
        }
        if let Some(refusal) = self.introductions.refusal(self.log) {
            return Err(CommandError::NotAllowed(refusal));
        }
        if self.log.is_member() && !self.log.may_write() {
            let problem = "this office is an auditor and is read-only";
            return Err(CommandError::NotAllowed(problem.into()));
        }
        write_blocker(self.log, self.gossip, self.sponsor).map_or(Ok(()), Err)
    }

    /// Refuses an edit in a network whose feature level is too low.
    fn check_floor(&self) -> Result<(), CommandError> {
        let levels = self.log.levels();
        if !levels.is_below_floor() {
            return Ok(());
        }
        // The backup may be older than the activation.
        if self.recovery.is_catching_up() {
            return Err(CommandError::CatchingUp);
        }

        // By name, because an office has two keys during a rotation.
        let members = self.log.roster().members().values();
        let admins = members.filter(|member| member.roles.contains(&Role::Admin));
        let names: BTreeSet<_> = admins.map(|member| member.name.clone()).collect();
        Err(CommandError::BelowFloor {
            active: levels.active(),
            admins: names.into_iter().collect(),
        })
    }

    fn transaction(&mut self, actor: &Actor) -> Transaction<'_> {
        let actor = actor.clone();
        let is_catching_up = self.recovery.is_catching_up();
        Transaction::new(self.log, self.calendars, self.notes, actor, self.now.wall, is_catching_up)
    }

    fn state(&self) -> State<'_> {
        State::new(self.log, self.calendars)
    }

    pub(crate) fn context<'a>(&'a self, actor: &'a Actor) -> Context<'a> {
        Context { state: self.state(), actor, now: self.now.wall }
    }

    fn step_context(&self) -> StepContext<'_> {
        StepContext { state: self.state(), gossip: self.gossip, now: self.now }
    }

    fn refresh_bookings(&mut self) {
        self.calendars.bookings_mut().refresh(self.log.graph());
    }

    /// Runs on a copy of the state, which reads the same disk. Its writes are discarded.
    fn on_copy<T>(
        &self,
        run: impl FnOnce(&mut Dispatcher<'_>) -> Result<T, CommandError>,
    ) -> Result<T, CommandError> {
        let mut copy = Dispatcher {
            log: &mut self.log.clone(),
            calendars: &mut self.calendars.clone(),
            outbox: &mut self.outbox.clone(),
            loops: &mut self.loops.clone(),
            pages: &mut self.pages.clone(),
            recovery: &mut self.recovery.clone(),
            revocations: &mut self.revocations.clone(),
            notes: &mut Notes { is_confirmed: self.notes.is_confirmed, ..Notes::default() },
            rng: &mut self.rng.clone(),
            introductions: &mut self.introductions.clone(),
            ..*self
        };
        let result = run(&mut copy);

        // A failed read looks like missing data until the write buffers are taken.
        copy.log.take_writes()?;
        copy.calendars.take_writes()?;
        result
    }
}

/// The temporary error that all writes get, if there is one: the admission has not arrived, the clock is wrong, or the node
/// is *rebuilding*, which means that it is fetching its log again. The runtime also reads it without a command.
pub(crate) fn write_blocker(
    log: &Replica,
    gossip: &Gossip,
    sponsor: Option<OfficeId>,
) -> Option<CommandError> {
    if !log.is_member() && !log.is_rebuilding() {
        let sponsor = sponsor.map_or_else(|| "its sponsor".into(), |key| key.to_string());
        return Some(CommandError::NotYetMember(sponsor));
    }
    if let Some(ClockView { ahead, offices, stops: true, .. }) = gossip.clocks.view() {
        return Some(CommandError::Clock { ahead, offices });
    }
    log.is_rebuilding().then(still_fetching_log)
}

/// The error for a write while the node is still fetching the log after a recovery or a repair. A removal or a demotion
/// based on part of the log would reject the rest of its target's entries.
fn still_fetching_log() -> CommandError {
    let problem = "it was recovered or repaired and is still fetching the log; try again later";
    CommandError::Unavailable(problem.into())
}
