//! The handle through which commands change the log and the calendar state.
//!
//! The writes of all commands in a step commit to disk together. Despite its name, a transaction cannot roll an entry back, so a
//! command validates before it writes. To change an event, a handler calls [`Transaction::interpret`], which writes nothing, and
//! passes the resulting edit to [`Transaction::commit`].
//!
//! This file has the transaction's state and its reads. Its writes are divided by their destination:
//!
//! | Module | Writes |
//! |---|---|
//! | [`entries`] | Edits and other statements, to the log |
//! | [`local`] | Facts about an event that stay on this node, such as its owner and private details |
//! | [`feed`] | Changes for this node's clients that have no entry, such as a user's reminders |
//! | [`unfinished`] | An actor's edits that await a second request or an approval |
//! | [`reporting`] | Warnings and outcomes for the response, and messages for operators |
//! | [`erasure`] | The removal of data |
//!
//! [`screening`] stops an unconfirmed command before it writes.

mod entries;
mod erasure;
mod feed;
mod local;
mod reporting;
mod screening;
mod unfinished;

use std::collections::BTreeMap;

use fasti_base::actor::Actor;
use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::level::Activate;
use fasti_base::warning::Warning;
use fasti_events::parsed::Event;
use fasti_query::viewer::Context;
use fasti_replication::bodies::approval::{Approval, FourEyes};
use fasti_replication::bodies::receipts::SignOff;
use fasti_replication::bodies::resource::Reservation;
use fasti_replication::bodies::retention::Keep;
use fasti_replication::bodies::retention::cleanup::Cleanup;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_replication::statement::{
    Admit, Amend, Erase, Invite, Remove, Replace, Review, Setting, Statement, Succeed,
};
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::collisions::warnings::Written;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::removed_guests::RemovedGuests;
use fasti_state::{CalendarState, State};

pub use self::screening::Screening;
use crate::authorship::AuthorTime;
use crate::interpret::{Change, EditTarget, Input, Interpretation, interpret};
use crate::open_conflicts::{EndedConflict, Resolution};
use crate::reason::PendingReason;
use crate::watch::Watch;

/// The writes of one actor at one time.
pub struct Transaction<'a> {
    log: &'a mut Replica,
    calendars: &'a mut CalendarState,
    notes: &'a mut Notes,
    actor: Actor,
    /// Unix time in milliseconds.
    time: i64,
    is_catching_up: bool,

    // A handler sets these before it commits an edit, and they apply to all later edits. See the `set_*` methods.
    author_time: AuthorTime,
    resolution: Option<Resolution>,
    is_from_copy: bool,
    /// The salt of the next edit or proposal, if it is not random. That entry takes it.
    next_salt: Option<[u8; 16]>,

    // Each committed edit adds to these.
    ended_conflicts: Vec<EndedConflict>,
    /// The overwrite marks that edits got only to leave a conflict open. Such a mark keeps the values that its edit replaces.
    keeping_marks: Vec<String>,
}

/// What handlers collect besides entries: the step's messages for operators, and facts for the current command's response.
#[derive(Default)]
pub struct Notes {
    /// Warnings for the node's log.
    pub alarms: Vec<String>,
    /// Lines for the audit log.
    pub audit_records: Vec<String>,
    /// Present during a command that reports its effects on policies.
    pub watch: Option<Watch>,
    /// Whether the current command's author has confirmed its effects.
    pub is_confirmed: bool,
    /// Active while an unconfirmed command runs without a trial on a copy.
    pub screening: Screening,
    /// Present during a command that has a reason.
    pub reason: Option<PendingReason>,
    /// Present during a command that reports collisions: the events to check, by UID.
    pub written: Option<BTreeMap<String, Written>>,
    /// The guests that such a command has removed, by their event's UID.
    pub removed_guests: BTreeMap<String, RemovedGuests>,
}

/// Any statement except an edit of an event, which must come from [`interpret`].
pub struct Record(Statement);

macro_rules! records {
    ($($kind:ident),*) => {$(
        impl From<$kind> for Record {
            fn from(statement: $kind) -> Self {
                Self(Statement::$kind(statement))
            }
        }
    )*};
}

records!(
    Activate,
    Admit,
    Amend,
    Approval,
    Cleanup,
    Erase,
    FourEyes,
    Invite,
    Keep,
    Remove,
    Replace,
    Reservation,
    Review,
    Setting,
    Succeed
);

impl Record {
    /// A sign-off that answers these requests.
    pub(crate) fn answer(sign_off: SignOff, requests: Vec<String>) -> Self {
        Self(Statement::SignOffRequests(sign_off, requests))
    }

    pub(crate) fn retraction(of_sign_offs: SignOff) -> Self {
        Self(Statement::RetractSignOff(of_sign_offs))
    }
}

impl<'a> Transaction<'a> {
    /// `time` is a Unix time in milliseconds.
    pub fn new(
        log: &'a mut Replica,
        calendars: &'a mut CalendarState,
        notes: &'a mut Notes,
        actor: Actor,
        time: i64,
        is_catching_up: bool,
    ) -> Self {
        Self {
            log,
            calendars,
            notes,
            actor,
            time,
            is_catching_up,
            author_time: AuthorTime::Now,
            resolution: None,
            ended_conflicts: Vec::new(),
            keeping_marks: Vec::new(),
            is_from_copy: false,
            next_salt: None,
        }
    }

    /// A nested transaction for another actor. It inherits none of the settings for edits.
    pub(crate) fn acting_as(&mut self, actor: Actor) -> Transaction<'_> {
        Transaction::new(
            self.log,
            self.calendars,
            self.notes,
            actor,
            self.time,
            self.is_catching_up,
        )
    }

    /// The log and the calendars, with this transaction's writes so far.
    pub fn state(&self) -> State<'_> {
        State::new(self.log, self.calendars)
    }

    /// The log, including the entries that this transaction has appended.
    pub fn log(&self) -> &Replica {
        self.log
    }

    pub(crate) fn calendars(&self) -> &CalendarState {
        self.calendars
    }

    /// An event's record, with the entries so far.
    pub(crate) fn policy(&self, uid: &str) -> PolicyRecord<'_> {
        PolicyRecord::now(self.state(), uid)
    }

    /// The state so far, as the actor reads it.
    pub fn context(&self) -> Context<'_> {
        Context { state: self.state(), actor: &self.actor, now: self.time }
    }

    /// The user or system for whom it writes.
    pub fn actor(&self) -> &Actor {
        &self.actor
    }

    pub(crate) fn time(&self) -> i64 {
        self.time
    }

    /// Sets the author's time of the edits from now on.
    pub(crate) fn set_author_time(&mut self, time: AuthorTime) {
        self.author_time = time;
    }

    /// Declares that the edits from now on resolve a conflict.
    pub(crate) fn set_resolution(&mut self, resolution: Resolution) {
        self.resolution = Some(resolution);
    }

    /// Declares that the edits from now on derive from a copy that shows no conflicts, whatever their kind of change.
    pub fn set_from_copy(&mut self) {
        self.is_from_copy = true;
    }

    /// Gives the next edit or proposal a salt by which any office can recognize it.
    pub(crate) fn set_next_salt(&mut self, salt: Option<[u8; 16]>) {
        self.next_salt = salt;
    }

    /// Whether no entry has taken the salt of [`Self::set_next_salt`] yet.
    pub(crate) fn has_next_salt(&self) -> bool {
        self.next_salt.is_some()
    }

    /// Whether the node was restored and may still lack later entries, including its own.
    pub fn is_catching_up(&self) -> bool {
        self.is_catching_up
    }

    /// Whether the request's author accepts the effects that the request does not name.
    pub fn is_confirmed(&self) -> bool {
        self.notes.is_confirmed
    }

    /// Refuses an unconfirmed request that has any of these effects. A handler calls it before it writes.
    pub fn require_confirmation(&self, effects: Vec<Warning>) -> Result<(), CommandError> {
        if effects.is_empty() || self.is_confirmed() {
            return Ok(());
        }
        Err(CommandError::NeedsConfirmation(effects))
    }

    /// An event that must exist.
    pub fn event(&self, uid: &str) -> Result<WorkingCopy, CommandError> {
        self.state().event(uid).ok_or_else(|| CommandError::UnknownEvent(uid.to_owned()))
    }

    pub(crate) fn working_copy(&self, uid: &str) -> Option<Event> {
        Some(self.state().event(uid)?.event)
    }

    /// Interprets a change by this transaction's actor.
    pub(crate) fn interpret(
        &self,
        uid: &str,
        change: Change<'_>,
        condition: &Condition,
    ) -> Result<Interpretation, CommandError> {
        self.interpret_for(EditTarget::load(self.state(), uid), change, condition)
    }

    /// Interprets a change to another version than the working copy. The result can only be committed on a branch.
    pub(crate) fn predict(
        &self,
        uid: &str,
        change: Change<'_>,
        version: &Object,
    ) -> Result<Interpretation, CommandError> {
        let target = EditTarget::predicted(self.state(), uid, version)?;
        self.interpret_for(target, change, &Condition::Always)
    }

    fn interpret_for(
        &self,
        target: EditTarget<'_>,
        change: Change<'_>,
        condition: &Condition,
    ) -> Result<Interpretation, CommandError> {
        let Self { ref actor, time, is_catching_up, .. } = *self;
        interpret(self.state(), Input { target, change, actor, condition, time, is_catching_up })
    }

    /// Whether the actor wrote an entry at this office.
    pub(crate) fn is_author_of(&self, at: Index) -> bool {
        self.log.origin_of(at) == self.log.origin()
            && self.log.person_of(at).unwrap_or_default() == self.actor.name().unwrap_or_default()
    }

    /// The conflicts that this transaction's edits have ended, in order.
    pub(crate) fn ended_conflicts(&self) -> &[EndedConflict] {
        &self.ended_conflicts
    }

    /// Whether an edit has this overwrite mark only because it left a conflict open.
    pub(crate) fn is_keeping_mark(&self, mark: &str) -> bool {
        self.keeping_marks.iter().any(|added| added == mark)
    }

    /// Returns a new unpredictable salt.
    pub(crate) fn salt(&mut self) -> [u8; 16] {
        self.log.salt()
    }
}
