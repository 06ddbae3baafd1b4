//! Taking back what was done: an event as it was, or all that somebody did. All that was said of an event is held, so it is known what it would be without some of that: which
//! is written anew, on top of everything. What others said since stays.

use std::collections::BTreeSet;

use serde_json::json;

use crate::approvals::What;
use crate::command::{Restore, Undo};
use crate::error::{CommandError, Object, Written};
use crate::events::event;
use crate::events::place::is_calendar;
use crate::handlers::calendar::invalid;
use crate::ids::OfficeId;
use crate::ledger::Ledger;
use crate::log::graph::Index;
use crate::model::{AsOf, KeptFieldView, UndoneView};
use crate::person::{PersonRole, is_author};
use crate::statement::Statement;

/// Events at a time: some milliseconds, for which others wait.
pub(crate) const AT_ONCE: usize = 100;

/// How far clocks may have been set back meanwhile, in milliseconds: what is older than that before the moment that was asked for isn't
/// looked at.
const SLACK: i64 = 3600 * 1000;

impl Ledger {
    /// Takes it back, of some events; gives also whether there are more.
    pub(crate) fn undo(
        &mut self,
        time: i64,
        asked: &Undo,
    ) -> Result<(Vec<UndoneView>, bool), CommandError> {
        if self.person.as_ref().is_some_and(|it| it.name != asked.person) {
            self.check_role(PersonRole::Operator, "undo what others did")?;
        }
        let keys = self.roster().keys(&self.origin());
        let uids = self.edited_by(asked, &keys);
        let more = uids.len() > AT_ONCE;
        let some = uids.into_iter().take(AT_ONCE);
        Ok((some.filter_map(|uid| self.undo_in(time, uid, asked, &keys)).collect(), more))
    }

    /// Makes an event, or some of its fields, what it was.
    pub(crate) fn restore_as_of(
        &mut self,
        time: i64,
        asked: &Restore,
    ) -> Result<Written, CommandError> {
        let Restore { uid, as_of, fields, condition } = asked;
        let present = self.existing(uid, condition)?;
        if self.own(uid).is_some() {
            return Err(CommandError::NotAllowed(format!(
                "event {uid:?} is private: nobody keeps what it was"
            )));
        }
        let then = match as_of {
            AsOf::Now => return Err(invalid("as_of", "expected a moment, or entries".into())),
            AsOf::Time(until) => self.flat_at(uid, |at| self.graph.node(at).time <= *until),
            AsOf::Entries(entries) => {
                let known: Vec<Index> =
                    entries.iter().filter_map(|it| self.graph.index(it)).collect();
                self.flat_at(uid, |at| self.graph.is_ancestor(at, &known))
            }
        };
        let Some(then) = then.filter(|it| it.contains_key("@type")) else {
            return Err(invalid("as_of", format!("there was no event {uid:?} yet")));
        };
        let is_in = |path: &str, field: &String| {
            path.strip_prefix(field.as_str()).is_some_and(|it| it.is_empty() || it.starts_with('/'))
        };
        self.apply(time, uid, &present, |flat| {
            let mut edits = event::replace(flat, &then);
            edits.retain(|path, _| {
                !event::is_kept(path)
                    && (fields.is_empty() || fields.iter().any(|field| is_in(path, field)))
            });
            Ok(edits)
        })
    }

    /// Whether an entry of this office is to be taken back.
    fn is_asked(&self, at: Index, asked: &Undo) -> bool {
        (asked.since..=asked.until).contains(&self.graph.node(at).time)
            && is_author(&self.person_of(at).unwrap_or_default(), &asked.person)
    }

    /// Whether they approved or proposed a policy, and nobody has said anything over it.
    fn has_said(&self, uid: &str, asked: &Undo, keys: &BTreeSet<OfficeId>) -> bool {
        let Some(policy) = self.approvals.policies.get(uid) else { return false };
        policy.decisions.iter().chain(&policy.proposals).any(|at| {
            matches!(policy.said[at].what, What::Approved(_) | What::Proposed(_))
                && keys.contains(&self.graph.author(*at))
                && self.is_asked(*at, asked)
        })
    }

    /// The events of which the person said something then.
    fn edited_by(&self, asked: &Undo, keys: &BTreeSet<OfficeId>) -> BTreeSet<String> {
        let mut uids = BTreeSet::new();
        for at in (0..self.graph.len()).rev() {
            if !keys.contains(&self.graph.author(at)) {
                continue;
            }
            if self.graph.node(at).time < asked.since.saturating_sub(SLACK) {
                break;
            }
            if !self.is_asked(at, asked) || !self.counts(at) {
                continue;
            }
            let uid = match self.statement(at) {
                Some(Statement::Edit(edit)) if !is_calendar(&edit.uid) => edit.uid,
                Some(Statement::Approval(said)) => said.uid().to_owned(),
                _ => continue,
            };
            if uid > asked.after {
                uids.insert(uid);
            }
        }
        uids
    }

    fn undo_in(
        &mut self,
        time: i64,
        uid: String,
        asked: &Undo,
        keys: &BTreeSet<OfficeId>,
    ) -> Option<UndoneView> {
        if self.own(&uid).is_some() {
            // Of what is this office's alone nothing older is kept.
            return None;
        }
        let history = self.history_of(&uid);
        let (theirs, others): (Vec<Index>, Vec<Index>) = history
            .into_iter()
            .partition(|at| keys.contains(&self.graph.author(*at)) && self.is_asked(*at, asked));
        let since: Vec<Index> =
            others.into_iter().filter(|at| !self.graph.is_ancestor(*at, &theirs)).collect();
        let present = self.present(&uid);
        let event = &present.view.as_ref()?.event;
        let title = event.get("title").and_then(|it| it.as_str()).unwrap_or_default().to_owned();
        let without = self.flat_at(&uid, |at| !theirs.contains(&at)).unwrap_or_default();
        let was_there = without.contains_key("@type");
        let edits = match was_there {
            true => event::replace(&present.flat, &without),
            // They made it. What nobody else has touched goes again.
            false if since.is_empty() && !theirs.is_empty() => {
                let status =
                    Object::from_iter([(event::status_of(event).into(), json!("cancelled"))]);
                event::merge_patch(&present.flat, &status).unwrap_or_default()
            }
            false => event::FieldEdits::new(),
        };
        let made = !was_there && !edits.is_empty();
        let withdrawn = self.has_said(&uid, asked, keys);
        let fields: Vec<String> = edits.keys().cloned().collect();
        let of_theirs: BTreeSet<String> =
            theirs.iter().flat_map(|at| self.fields_of(*at)).collect();
        let kept = since.iter().flat_map(|at| {
            let by = self.signature(*at);
            let fields = self.fields_of(*at).into_iter();
            let fields = fields.filter(|it| !was_there || of_theirs.contains(it));
            fields.map(move |field| KeptFieldView { field, by: by.clone() })
        });
        let kept: Vec<KeptFieldView> = kept.collect();
        if fields.is_empty() && kept.is_empty() && !withdrawn {
            return None;
        }
        let mut done = Ok(());
        if withdrawn && !asked.preview {
            done = self.withdraw(time, &uid).map(drop);
        }
        if !edits.is_empty() && !asked.preview {
            done = done.and(self.apply(time, &uid, &present, |_| Ok(edits)).map(drop));
        }
        let problem = done.err().map(|it| it.to_string());
        Some(UndoneView { uid, title, fields, made, withdrawn, kept, problem })
    }

    fn fields_of(&self, at: Index) -> Vec<String> {
        match self.statement(at) {
            Some(Statement::Edit(edit)) => edit.fields.into_iter().map(|it| it.0).collect(),
            _ => Vec::new(),
        }
    }
}
