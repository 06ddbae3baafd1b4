//! Appends a transaction's entries to the log.
//!
//! An entry's annotation has facts such as its reason and its author's time. An edit on a branch is based on an earlier version
//! of its event, and so is concurrent with the later edits.

use fasti_base::error::CommandError;
use fasti_base::ids::EntryHash;
use fasti_events::event::FieldEdits;
use fasti_events::parsed::Event;
use fasti_events::place::{Place, known_as};
use fasti_policy::id_in;
use fasti_replication::bodies::approval::Approval;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::{Branch, Draft};
use fasti_replication::statement::annotation::Annotation;
use fasti_replication::statement::{EventEdit, Statement};
use fasti_state::calendars::projection::Address;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::collisions::warnings::{Written, may_change, may_collide};
use fasti_state::rules::{history, policies};
use fasti_state::{CalendarState, State};

use super::{Record, Transaction};
use crate::interpret::{DividedEdit, Edit, EditImpact, PrivateUpdate};
use crate::open_conflicts::{EndedConflict, NewEdit, OpenConflicts};

impl Transaction<'_> {
    /// Writes an edit: first the part that all offices share, then the parts that stay on this node. Returns its entry, or the
    /// event's last one if nothing is shared.
    pub(crate) fn commit(&mut self, edit: Edit) -> Result<(EntryHash, EditImpact), CommandError> {
        let DividedEdit { uid, shared, private, personal, branch, mut effect } = edit.into_parts();
        self.screen_edit(&uid, &effect)?;

        let is_private = matches!(private, Some(PrivateUpdate::Set(_)));
        let reason = self
            .reason_for(&uid, |calendars| !is_private && is_policy(calendars, &uid, &effect.after));

        // Only this can fail, so it comes first: a refused edit must not destroy the private details.
        let entry = if shared.is_empty() {
            history::last_entry(self.state(), &uid)
        } else {
            self.commit_shared(&uid, shared, &mut effect, reason, branch)?
        };

        self.note_people(&uid, &effect, private.as_ref());
        if let Some(personal) = &personal {
            self.set_personal(&uid, personal);
        }
        if let Some(update) = private {
            self.update_private(&uid, update);
        }

        if !effect.is_own_part && may_change(effect.before.as_ref(), &effect.after) {
            self.check_collisions(&uid, Written::Edited(Box::new(effect.after.clone())));
        }

        if !effect.is_own_part
            && let Some(before) = &effect.before
        {
            self.note_removed_guests(&uid, before, &effect.after);
        }

        let old_address = effect.before.as_ref().and_then(|before| address_of(&uid, before));
        let new_address = address_of(&uid, &effect.after);
        if old_address != new_address {
            self.calendars.projection_mut().note_move(&uid, old_address.is_some(), new_address);
        }
        Ok((entry, effect))
    }

    /// Writes a statement other than an edit, with the command's reason if it can have one.
    pub fn append(&mut self, record: impl Into<Record>) -> Result<EntryHash, CommandError> {
        let Record(statement) = record.into();
        self.screen_statement(&statement)?;

        let reason = match reason_subject(&statement) {
            Some(uid) => self.reason_for(uid, |_| true),
            None => String::new(),
        };
        let annotation = Annotation { reason, ..Annotation::default() };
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

    /// Appends the part of an edit that other offices get, and warns of the conflicts that it ends.
    fn commit_shared(
        &mut self,
        uid: &str,
        mut edits: FieldEdits,
        effect: &mut EditImpact,
        reason: String,
        branch: Option<Branch>,
    ) -> Result<EntryHash, CommandError> {
        let graph = self.log.graph();
        let parents: Option<Vec<Index>> = branch
            .as_ref()
            .map(|branch| branch.parents.iter().filter_map(|hash| graph.index(hash)).collect());
        let documents = self.calendars.documents_mut();
        match &parents {
            None => documents.complete_edit(graph, uid, &mut edits),
            Some(parents) => documents.complete_earlier_edit(graph, uid, parents, &mut edits),
        }
        if let Some(watch) = &mut self.notes.watch {
            let state = State::new(self.log, self.calendars);
            watch.before_edit(state, &self.actor, uid, effect);
        }

        let open = self.keep_conflicts(uid, &mut edits, effect, parents.as_deref());
        let annotation = self.annotate(uid, &edits, effect, branch.as_ref());
        let entry = self.append_edit(uid, edits, Annotation { reason, ..annotation }, branch)?;

        let warnings = open.into_warnings(Scope::now(self.state()), uid);
        for warning in warnings.iter().cloned() {
            self.ended_conflicts.push(EndedConflict { uid: uid.to_owned(), warning });
        }

        // Some handlers, such as that of a rejection, do not return the edit's own warnings.
        if let Some(watch) = &mut self.notes.watch {
            watch.after_edit(uid, effect);
            watch.warnings.extend(warnings);
        } else {
            effect.warnings.extend(warnings);
        }
        Ok(entry)
    }

    /// Adds what an edit needs to resolve only the conflict that its author meant to, and to leave the others open.
    fn keep_conflicts(
        &mut self,
        uid: &str,
        edits: &mut FieldEdits,
        effect: &mut EditImpact,
        parents: Option<&[Index]>,
    ) -> OpenConflicts {
        let scope = Scope::now(self.state());
        if let Some(resolution) = &self.resolution {
            resolution.annotate(scope, edits, effect);
        }

        // The user who resolves a conflict has seen it, whichever kind of change the choice takes.
        let is_from_copy = match self.resolution {
            Some(_) => self.is_from_copy,
            None if effect.settles_conflicts => false,
            None => self.is_from_copy || effect.is_from_copy,
        };

        let new = NewEdit {
            scope,
            uid,
            parents,
            resolved: self.resolution.as_ref().map(|resolution| &resolution.conflict),
            is_from_copy,
        };
        let mut open = OpenConflicts::keep(new, edits, effect);
        self.keeping_marks.append(&mut open.added_marks);
        open
    }

    /// Returns an edit's annotation, without its reason. The notes on merged values move there from `effect`.
    fn annotate(
        &self,
        uid: &str,
        edits: &FieldEdits,
        effect: &mut EditImpact,
        branch: Option<&Branch>,
    ) -> Annotation {
        let mut fields = std::mem::take(&mut effect.merges);
        fields.retain(|path, _| edits.contains_key(path));

        let now_micros = self.time.saturating_mul(1000);
        let time = self.author_time.date(edits, now_micros, &mut fields);

        // An edit on a branch replaces other values than the current ones.
        let replaces_current_values = effect.before.is_some() && branch.is_none();
        if replaces_current_values {
            self.author_time.note_later(self.state(), uid, edits, now_micros, &mut fields);
        }

        Annotation { time, cause: effect.cause, fields, ..Annotation::default() }
    }

    pub(super) fn append_edit(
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
            let state = State::new(self.log, self.calendars);
            watch.before_statement(state, &self.actor, statement);
        }

        let person = self.actor.name().unwrap_or_default();
        let draft = Draft { statement, person, time: self.time, annotation };
        let salt = match statement {
            Statement::Edit(_) | Statement::Approval(Approval::Propose(_)) => self.next_salt.take(),
            _ => None,
        };
        let entry = match branch {
            None => self.log.append_with_salt(self.calendars, &draft, salt),
            Some(branch) => self.log.append_to_branch(self.calendars, &draft, branch, salt),
        }?;

        if let (Some(reason), Some(uid)) = (&mut self.notes.reason, reason_subject(statement))
            && !annotation.reason.is_empty()
        {
            reason.note_entry(uid);
        }
        Ok(entry)
    }

    /// The command's reason, if the next entry about this event is to store it. Otherwise the empty string.
    fn reason_for(&mut self, uid: &str, is_policy: impl FnOnce(&CalendarState) -> bool) -> String {
        let Some(reason) = &mut self.notes.reason else { return String::new() };
        let is_public = !self.calendars.private().contains(uid);
        reason.for_entry(uid, is_public && is_policy(self.calendars))
    }
}

/// Whether an event is a policy after an edit, or has approvals.
fn is_policy(calendars: &CalendarState, uid: &str, after: &Event) -> bool {
    id_in(uid, after.object()).is_some() || policies::has_approvals(calendars, uid)
}

/// The UID of a statement's event, if the statement can have a reason in its annotation.
fn reason_subject(statement: &Statement) -> Option<&str> {
    match statement {
        Statement::Edit(edit) => Some(&edit.uid),
        // A rejection has a field of its own for the reason.
        Statement::Approval(Approval::Reject(_)) => None,
        Statement::Approval(approval) => approval.uids().next().map(String::as_str),
        _ => None,
    }
}

/// Where calendar apps find an event. `None` if it is in no calendar.
fn address_of(uid: &str, event: &Event) -> Option<Address> {
    let client_uid = known_as(event.object()).unwrap_or(uid).to_owned();
    Some(Address { place: Place::of(uid, event.object())?, client_uid })
}
