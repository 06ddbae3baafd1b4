//! The handle through which commands change the log and the calendar state.
//!
//! All writes of a step commit together, but entries cannot be rolled back. A command therefore
//! validates before it writes.

mod erasure;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::actor::Actor;
use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::EntryHash;
use fasti_base::level::Activate;
use fasti_base::person::Tag;
use fasti_events::edit_note::EditNote;
use fasti_events::event::FieldEdits;
use fasti_events::parsed::Event;
use fasti_events::personal::Personal;
use fasti_events::place::{Place, REMOVED, is_calendar, known_as};
use fasti_events::undecided;
use fasti_policy::effects::Named;
use fasti_policy::id_in;
use fasti_policy::outcomes::{self, FieldOutcome, OutcomeKind};
use fasti_replication::bodies::receipts::SignOff;
use fasti_replication::bodies::resource::Reservation;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::{Branch, Draft, Replica};
use fasti_replication::statement::annotation::{ANNOTATIONS, Annotation};
use fasti_replication::statement::{
    Admit, Amend, Erase, EventEdit, Invite, Remove, Replace, Review, Setting, Statement, Succeed,
};

use crate::query::viewer::Context;
use crate::state::CalendarState;
use crate::state::approvals::{Approval, FourEyes};
use crate::state::calendars::copies::{self, RecordedHome};
use crate::state::calendars::imports::ImportIndex;
use crate::state::calendars::open_edits;
use crate::state::calendars::private::Overlay;
use crate::state::calendars::projection::Address;
use crate::state::calendars::recent::Half;
use crate::state::calendars::sent::SentIndex;
use crate::state::calendars::working_copy::WorkingCopy;
use crate::state::retention::Keep;
use crate::state::retention::cleanup::Cleanup;
use crate::state::rules::adoption::Scope;
use crate::state::rules::collisions::warnings::{Written, may_collide};
use crate::state::rules::record::PolicyRecord;
use crate::state::rules::{effective, history, meetings, policies};
use crate::write::authorship::AuthorTime;
use crate::write::interpret::{
    Change, Edit, Effect, Input, Interpretation, Parts, PrivateUpdate, Target, interpret,
};
use crate::write::open_conflicts::{EndedConflict, NewEdit, OpenConflicts, Resolution};
use crate::write::reason::PendingReason;
use crate::write::watch::Watch;

/// The writes of one actor at one time.
pub(crate) struct Transaction<'a> {
    log: &'a mut Replica,
    calendars: &'a mut CalendarState,
    notes: &'a mut Notes,
    actor: Actor,
    time: i64,
    is_catching_up: bool,
    author_time: AuthorTime,
    resolution: Option<Resolution>,
    ended_conflicts: Vec<EndedConflict>,
    /// The overwrite marks that only left a conflict open.
    keeping_marks: Vec<String>,
    is_incremental: bool,
    is_from_copy: bool,
    /// The salt of the next edit, if it is not random.
    next_salt: Option<[u8; 16]>,
}

/// What handlers collect besides entries: the step's messages for operators, and facts for the current command's response.
#[derive(Default)]
pub(crate) struct Notes {
    pub(crate) alarms: Vec<String>,
    pub(crate) audit_records: Vec<String>,
    /// Present during a command that reports its effects on policies.
    pub(crate) watch: Option<Watch>,
    /// Present during a command that has a reason.
    pub(crate) reason: Option<PendingReason>,
    /// Present during a command that reports collisions: the events to check, by UID.
    pub(crate) written: Option<BTreeMap<String, Written>>,
}

/// Any statement except an edit of an event, which must come from [`interpret`].
pub(crate) struct Record(Statement);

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
    SignOff,
    Succeed
);

impl Record {
    pub(crate) fn answer(sign_off: SignOff, requests: Vec<String>) -> Self {
        Self(Statement::SignOffRequests(sign_off, requests))
    }

    pub(crate) fn retraction(of_sign_offs: SignOff) -> Self {
        Self(Statement::RetractSignOff(of_sign_offs))
    }
}

impl<'a> Transaction<'a> {
    /// `time` is a Unix time in milliseconds.
    pub(crate) fn new(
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
            is_incremental: false,
            is_from_copy: false,
            next_salt: None,
        }
    }

    /// A nested transaction for another actor.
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

    pub(crate) fn log(&self) -> &Replica {
        self.log
    }

    pub(crate) fn calendars(&self) -> &CalendarState {
        self.calendars
    }

    /// An event's record, with the entries so far.
    pub(crate) fn policy(&self, uid: &str) -> PolicyRecord<'_> {
        PolicyRecord::now(self.log, self.calendars, uid)
    }

    /// The state so far, as the actor reads it.
    pub(crate) fn context(&self) -> Context<'_> {
        Context { log: self.log, calendars: self.calendars, actor: &self.actor, now: self.time }
    }

    pub(crate) fn actor(&self) -> &Actor {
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

    /// Declares whether the edits from now on are keystrokes.
    pub(crate) fn set_incremental(&mut self, is_incremental: bool) {
        self.is_incremental = is_incremental;
    }

    /// Declares that the edits from now on derive from a copy that shows no conflicts, whatever their kind of change.
    pub(crate) fn set_from_copy(&mut self) {
        self.is_from_copy = true;
    }

    /// Gives the next edit's entry a salt by which any office can recognize it.
    pub(crate) fn set_next_salt(&mut self, salt: Option<[u8; 16]>) {
        self.next_salt = salt;
    }

    /// Whether the network has authors' times and merges values by their parts.
    pub(crate) fn is_level_4(&self) -> bool {
        self.log.levels().active() >= ANNOTATIONS.level
    }

    /// Whether the node was restored and may still lack later entries, including its own.
    pub(crate) fn is_catching_up(&self) -> bool {
        self.is_catching_up
    }

    /// An event that must exist.
    pub(crate) fn event(&self, uid: &str) -> Result<WorkingCopy, CommandError> {
        self.calendars
            .event(self.log, uid)
            .ok_or_else(|| CommandError::UnknownEvent(uid.to_owned()))
    }

    pub(crate) fn working_copy(&self, uid: &str) -> Option<Event> {
        Some(self.calendars.event(self.log, uid)?.event)
    }

    /// Interprets a change by this transaction's actor.
    pub(crate) fn interpret(
        &self,
        uid: &str,
        change: Change<'_>,
        condition: &Condition,
    ) -> Result<Interpretation, CommandError> {
        self.interpret_for(Target::load(self.log, self.calendars, uid), change, condition)
    }

    /// Interprets a change to another version than the working copy. The result must not be committed.
    pub(crate) fn predict(
        &self,
        uid: &str,
        change: Change<'_>,
        version: &Object,
    ) -> Result<Interpretation, CommandError> {
        let target = Target::predicted(self.log, self.calendars, uid, version)?;
        self.interpret_for(target, change, &Condition::Always)
    }

    fn interpret_for(
        &self,
        target: Target<'_>,
        change: Change<'_>,
        condition: &Condition,
    ) -> Result<Interpretation, CommandError> {
        let Self { ref actor, time, is_catching_up, .. } = *self;
        interpret(
            self.log,
            self.calendars,
            Input { target, change, actor, condition, time, is_catching_up },
        )
    }

    /// Writes an edit. Returns its entry, or the event's last one if nothing is shared.
    pub(crate) fn commit(&mut self, edit: Edit) -> Result<(EntryHash, Effect), CommandError> {
        let Parts { uid, shared, private, personal, branch, mut effect } = edit.into_parts();
        let reason = self.reason_for(&uid, |calendars| match private {
            Some(PrivateUpdate::Set(_)) => false,
            _ => {
                id_in(&uid, effect.after.object()).is_some()
                    || policies::has_approvals(calendars, &uid)
            }
        });

        // Only this can fail, so it comes first: a refused edit must not cost the private details.
        let entry = if shared.is_empty() {
            history::last_entry(self.log, self.calendars, &uid)
        } else {
            self.commit_shared(&uid, shared, &mut effect, reason, branch)?
        };

        self.note_people(&uid, &effect, private.as_ref());
        if let Some(personal) = &personal {
            self.set_personal(&uid, personal);
        }
        match private {
            Some(PrivateUpdate::Set(overlay)) => self.set_overlay(&uid, &overlay),
            Some(PrivateUpdate::Remove) => {
                if self.calendars.private().contains(&uid) {
                    self.calendars.cleanup_mut().note_destroyed();
                }
                self.calendars.private_mut().remove(&uid);
            }
            None => {}
        }

        if !effect.is_own_part && effect.before.iter().chain([&effect.after]).any(may_collide) {
            self.check_collisions(&uid, Written::Edited(Box::new(effect.after.clone())));
        }

        let old = effect.before.as_ref().and_then(|before| address_of(&uid, before));
        let new = address_of(&uid, &effect.after);
        if old != new {
            self.calendars.projection_mut().note_move(&uid, old.is_some(), new);
        }
        Ok((entry, effect))
    }

    /// Appends the part of an edit that other offices get, and warns of the conflicts that it ends.
    fn commit_shared(
        &mut self,
        uid: &str,
        mut edits: FieldEdits,
        effect: &mut Effect,
        reason: String,
        branch: Option<Branch>,
    ) -> Result<EntryHash, CommandError> {
        if branch.is_none() {
            self.calendars.documents_mut().complete_schedule(self.log.graph(), uid, &mut edits);
        }
        if let Some(watch) = &mut self.notes.watch {
            watch.before_edit(self.log, self.calendars, &self.actor, (uid, &edits), effect);
        }

        let open = self.keep_conflicts(uid, &mut edits, effect, branch.as_ref());
        let annotation = self.annotate(uid, &edits, effect, branch.is_some());
        let entry = self.append_edit(uid, edits, Annotation { reason, ..annotation }, branch)?;

        let warnings = open.into_warnings(Scope::now(self.log, self.calendars), uid);
        let ended = |warning| EndedConflict { uid: uid.to_owned(), warning };
        self.ended_conflicts.extend(warnings.iter().cloned().map(ended));

        // Some handlers, such as that of a rejection, do not return the edit's own warnings.
        if let Some(watch) = &mut self.notes.watch {
            watch.after_edit(uid, effect);
            watch.warnings.extend(warnings);
        } else {
            effect.warnings.extend(warnings);
        }
        Ok(entry)
    }

    /// Stores the actor's own data about an event.
    pub(crate) fn set_personal(&mut self, uid: &str, personal: &Personal) {
        let Some(user) = meetings::user(self.log, &self.actor) else { return };
        // No entry names the change, so it reaches neither streams nor subscriptions.
        let number = self.calendars.changes_mut().store_without_entry(vec![uid.to_owned()]);
        self.calendars.people_mut().set_personal(uid, &user, personal, number);
        self.calendars.projection_mut().touch(uid, number);
    }

    /// Writes a statement other than an edit, with the command's reason if it can have one.
    pub(crate) fn append(&mut self, record: impl Into<Record>) -> Result<EntryHash, CommandError> {
        let Record(statement) = record.into();
        let reason = subject(&statement).map(|uid| self.reason_for(uid, |_| true));
        let annotation = Annotation { reason: reason.unwrap_or_default(), ..Annotation::default() };
        let entry = self.append_statement(&statement, &annotation, None)?;

        if let Statement::Approval(approval) = &statement
            && self.notes.written.is_some()
            && self.working_copy(approval.uid()).is_some_and(|event| may_collide(&event))
        {
            let is_proposal = matches!(approval, Approval::Propose(_));
            let change = if is_proposal { Written::Proposed } else { Written::Applied };
            self.check_collisions(approval.uid(), change);
        }
        Ok(entry)
    }

    /// Has the command report an event's collisions when it ends.
    pub(crate) fn check_collisions(&mut self, uid: &str, change: Written) {
        let Some(written) = &mut self.notes.written else { return };
        written.insert(uid.to_owned(), change);
        // Later commands of this step must see a policy's meetings as they are now.
        if fasti_policy::candidate_id(uid).is_some() {
            let policy = BTreeSet::from([uid.to_owned()]);
            for uid in self.calendars.approvals().all_predecessors(&policy).union(&policy) {
                self.calendars.required_mut().invalidate(uid);
            }
        }
    }

    /// Applies the pending changes to bookings, which are folded on demand.
    pub(crate) fn refresh_bookings(&mut self) {
        self.calendars.bookings_mut().refresh(self.log.graph());
    }

    /// Records that an event's bookings match its current time.
    pub(crate) fn mark_followed(&mut self, uid: &str) {
        self.calendars.bookings_mut().mark_followed(uid);
        // Earlier releases stored no notes about rooms.
        self.calendars.conflicts_mut().recheck_bookings([uid.to_owned()]);
    }

    /// Announces an event again, to a calendar that kept a change which it must not show.
    pub(crate) fn resend(&mut self, uid: &str) {
        let last_entry = self.log.graph().len().saturating_sub(1);
        self.calendars.changes_mut().add(last_entry, vec![uid.to_owned()]);
        self.calendars.projection_mut().note_resent(uid);
    }

    /// Lists an unchanged event in apps' next sync. Streams and subscriptions do not hear of it.
    pub(crate) fn list_again(&mut self, uid: &str) {
        let number = self.calendars.changes_mut().store_without_entry(vec![uid.to_owned()]);
        self.calendars.projection_mut().renumber(uid, number);
    }

    /// Lists an upload that was not stored as deleted in apps' next sync.
    pub(crate) fn list_as_deleted(&mut self, uid: &str, place: &Place) {
        let number = self.calendars.changes_mut().store_without_entry(vec![uid.to_owned()]);
        self.calendars.projection_mut().note_departure(uid, place, number);
    }

    /// Gives the continuation of a split series the original's owner, and each user's personal data.
    pub(crate) fn continue_series(&mut self, original: &str, continuation: &str) {
        self.calendars.people_mut().copy_personal(original, continuation);
        let first = self.calendars.people().of(original);
        if first.is_restricted() && self.calendars.private().contains(continuation) {
            self.calendars
                .people_mut()
                .update(continuation, |people| people.owner = first.owner.or(first.author));
        }
    }

    /// Records an upload that the actor's next request may complete.
    pub(crate) fn note_upload(&mut self, uid: &str, half: Half) {
        let user = self.actor.name().unwrap_or_default();
        self.calendars.recent_mut().add(uid, half, user, self.time);
    }

    /// The UID of the actor's latest upload of this kind, if it was recent.
    pub(crate) fn recent_upload(&self, half: &Half) -> Option<String> {
        self.recent_uploads(half, 1).pop()
    }

    /// The UIDs of the actor's recent uploads of this kind, newest first.
    pub(crate) fn recent_uploads(&self, half: &Half, limit: usize) -> Vec<String> {
        let recent = self.calendars.recent().by(self.actor.name().unwrap_or_default(), self.time);
        recent.filter(|(_, other)| *other == half).take(limit).map(|(uid, _)| uid.clone()).collect()
    }

    /// The actor's recent uploads of any kind with their UIDs, newest first.
    pub(crate) fn recent_halves(&self, limit: usize) -> Vec<(String, Half)> {
        let recent = self.calendars.recent().by(self.actor.name().unwrap_or_default(), self.time);
        recent.take(limit).map(|(uid, half)| (uid.clone(), half.clone())).collect()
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

    /// The key of the actor's notes.
    pub(crate) fn editor(&self) -> Tag {
        let user = meetings::user(self.log, &self.actor);
        user.map_or_else(|| Tag::of(self.actor.name().unwrap_or_default()), |user| user.key())
    }

    /// Sets or removes the note that the actor's calendar shows on an event.
    pub(crate) fn set_note(&mut self, uid: &str, note: Option<&EditNote>) {
        self.set_note_for(self.editor(), uid, note);
    }

    /// Like [`Self::set_note`], for any editor's calendar.
    pub(crate) fn set_note_for(&mut self, editor: Tag, uid: &str, note: Option<&EditNote>) {
        copies::set_note(self.calendars.people_mut().pages_mut(), editor, uid, note);
    }

    /// Adds to the changes that the actor's note on an event is about. Returns whether any of them awaits approval.
    pub(crate) fn await_changes(&mut self, uid: &str, keys: impl Iterator<Item = String>) -> bool {
        let editor = self.editor();
        let mut all = open_edits::awaited(self.calendars.people().pages(), editor, uid);
        all.extend(keys);
        if all.is_empty() {
            return false;
        }

        let record = self.policy(&effective::source(self.calendars, uid));
        all.retain(|key| record.pending().changes.iter().any(|change| change.key == *key));
        open_edits::set_awaited(self.calendars.people_mut().pages_mut(), editor, uid, &all);
        !all.is_empty()
    }

    /// Replaces the actor's saves that wait for their other half.
    pub(crate) fn set_halves(&mut self, all: &[open_edits::Half]) {
        let editor = self.editor();
        open_edits::set_halves(self.calendars.people_mut().pages_mut(), editor, all);
    }

    pub(crate) fn record_home(&mut self, uid: &str, home: RecordedHome) {
        copies::set_home(self.calendars.people_mut().pages_mut(), uid, home);
    }

    pub(crate) fn imports_mut(&mut self) -> &mut ImportIndex {
        self.calendars.imports_mut()
    }

    pub(crate) fn sent_mut(&mut self) -> &mut SentIndex {
        self.calendars.sent_mut()
    }

    /// Adds outcomes to the command's answer, and their reasons to `warnings`. With `is_pending`, no change applies yet.
    pub(crate) fn report(
        &mut self,
        mut outcomes: Vec<FieldOutcome>,
        is_pending: bool,
        warnings: &mut Vec<String>,
    ) {
        warnings.extend(outcomes::warnings(&outcomes));
        for field in &mut outcomes {
            if is_pending && field.outcome == OutcomeKind::Applied {
                field.outcome = OutcomeKind::Pending;
            }
        }
        if let Some(watch) = &mut self.notes.watch {
            watch.outcomes.append(&mut outcomes);
        }
    }

    /// Tells a command that reports its effects which values a publisher's approval is about.
    pub(crate) fn note_adoption(&mut self, uid: &str, named: &Named) {
        if let Some(watch) = &mut self.notes.watch {
            watch.before_adoption(self.log, self.calendars, &self.actor, uid, named);
        }
    }

    /// Adds a warning to a command that reports its effects.
    pub(crate) fn warn(&mut self, warning: String) {
        if let Some(watch) = &mut self.notes.watch {
            watch.warnings.push(warning);
        }
    }

    /// Gives a private event or calendar to a user.
    pub(crate) fn set_owner(&mut self, uid: &str, name: &str) {
        let owner = Some(Tag::of(name));
        if self.calendars.private().contains(uid) && self.calendars.people().of(uid).owner != owner
        {
            self.calendars.people_mut().update(uid, |people| people.owner = owner);
            self.list_again(uid);
        }
    }

    pub(crate) fn salt(&mut self) -> [u8; 16] {
        self.log.salt()
    }

    pub(crate) fn alarm(&mut self, message: String) {
        self.notes.alarms.push(message);
    }

    /// Adds an audit record that lists these events, if there are any.
    pub(crate) fn audit(&mut self, action: &str, uids: &BTreeSet<String>) {
        if !uids.is_empty() {
            self.notes.audit_records.push(format!("{action}: {}", serde_json::json!(uids)));
        }
    }

    /// Records who creates an event or makes it private. The log does not say so for a secret event.
    fn note_people(&mut self, uid: &str, effect: &Effect, private: Option<&PrivateUpdate>) {
        let is_new = match &effect.before {
            None => true,
            // A deleted calendar can be created again.
            Some(before) => {
                !effect.is_own_part && is_calendar(uid) && before.object().contains_key(REMOVED)
            }
        };
        let first_overlay = match private {
            Some(PrivateUpdate::Set(overlay)) if !self.calendars.private().contains(uid) => {
                Some(overlay)
            }
            _ => None,
        };
        let is_new_event = is_new && effect.after.policy().is_none();
        let author = if is_new_event { meetings::user(self.log, &self.actor) } else { None };
        if author.is_none() && first_overlay.is_none() {
            return;
        }

        let owner = self.actor.name().filter(|name| !name.is_empty()).map(Tag::of);
        self.calendars.people_mut().update(uid, |people| {
            if is_new {
                people.author = author.and_then(|user| user.author_tags.last().copied());
                people.invited = BTreeSet::new();
            }
            if let Some(overlay) = first_overlay {
                people.owner = owner;
                people.is_secret = Some(overlay.is_secret());
                people.was_public = !is_new;
            }
        });
    }

    fn set_overlay(&mut self, uid: &str, overlay: &Overlay) {
        let subject = self.calendars.documents().about(uid);
        self.calendars.private_mut().insert(uid, overlay);
        self.calendars.cleanup_mut().set_expired(&subject, false);
    }

    fn keep_conflicts(
        &mut self,
        uid: &str,
        edits: &mut FieldEdits,
        effect: &mut Effect,
        branch: Option<&Branch>,
    ) -> OpenConflicts {
        let scope = Scope::now(self.log, self.calendars);
        if let Some(resolution) = &self.resolution {
            resolution.annotate(scope, edits, effect);
        }

        let parents = branch.map(|branch| {
            Vec::from_iter(branch.parents.iter().filter_map(|hash| scope.log.graph().index(hash)))
        });
        // The user who resolves a conflict has seen it, whichever kind of change the choice takes.
        let is_from_copy = match self.resolution {
            Some(_) => self.is_from_copy,
            None => self.is_from_copy || effect.is_from_copy,
        };
        let new = NewEdit {
            scope,
            uid,
            parents: parents.as_deref(),
            resolved: self.resolution.as_ref().map(|resolution| &resolution.conflict),
            is_from_copy: is_from_copy && scope.log.levels().active() >= undecided::LEVEL,
            is_keystroke: self.is_incremental,
        };
        let mut open = OpenConflicts::keep(new, edits, effect);
        self.keeping_marks.append(&mut open.added_marks);
        open
    }

    fn annotate(
        &self,
        uid: &str,
        edits: &FieldEdits,
        effect: &mut Effect,
        is_on_branch: bool,
    ) -> Annotation {
        let mut fields = std::mem::take(&mut effect.merges);
        fields.retain(|path, _| edits.contains_key(path));
        // An edit on a branch replaces other values than the live ones.
        if self.is_level_4() && effect.before.is_some() && !is_on_branch {
            let state = (self.log(), self.calendars());
            let now_micros = self.time.saturating_mul(1000);
            self.author_time.note_later(state, (uid, edits), now_micros, &mut fields);
        }
        Annotation {
            time: self.author_time.stated(),
            cause: effect.cause,
            fields,
            ..Annotation::default()
        }
    }

    fn append_edit(
        &mut self,
        uid: &str,
        edits: FieldEdits,
        annotation: Annotation,
        branch: Option<Branch>,
    ) -> Result<EntryHash, CommandError> {
        let edit = EventEdit { uid: uid.to_owned(), fields: edits.into_iter().collect() };
        self.append_statement(&Statement::Edit(edit), &annotation, branch)
    }

    fn append_statement(
        &mut self,
        statement: &Statement,
        annotation: &Annotation,
        branch: Option<Branch>,
    ) -> Result<EntryHash, CommandError> {
        if let Some(watch) = &mut self.notes.watch {
            watch.before_statement(self.log, self.calendars, statement);
        }

        let person = self.actor.name().unwrap_or_default();
        let draft = Draft { statement, person, time: self.time, annotation };
        let salt =
            if matches!(statement, Statement::Edit(_)) { self.next_salt.take() } else { None };
        let entry = match branch {
            None => self.log.append_with_salt(self.calendars, &draft, salt),
            Some(branch) => self.log.append_to_branch(self.calendars, &draft, branch),
        }?;

        if let (Some(reason), Some(uid)) = (&mut self.notes.reason, subject(statement))
            && !annotation.reason.is_empty()
        {
            let graph = self.log.graph();
            let documents = self.calendars.documents();
            let is_level_4 = |at| documents.rules(graph).is_level_4(at);
            reason.note_entry(uid, graph.index(&entry).is_some_and(is_level_4));
        }
        Ok(entry)
    }

    /// The command's reason, if the next entry about this event is to store it.
    fn reason_for(&mut self, uid: &str, is_policy: impl FnOnce(&CalendarState) -> bool) -> String {
        let Some(reason) = &mut self.notes.reason else { return String::new() };
        reason.for_entry(uid, !self.calendars.private().contains(uid) && is_policy(self.calendars))
    }
}

/// The event of a statement that can have a reason in its annotation.
fn subject(statement: &Statement) -> Option<&str> {
    match statement {
        Statement::Edit(edit) => Some(&edit.uid),
        Statement::Approval(Approval::Reject(_)) => None,
        Statement::Approval(approval) => approval.uids().next().map(String::as_str),
        _ => None,
    }
}

fn address_of(uid: &str, event: &Event) -> Option<Address> {
    let client_uid = known_as(event.object()).unwrap_or(uid).to_owned();
    Some(Address { place: Place::of(uid, event.object())?, client_uid })
}
