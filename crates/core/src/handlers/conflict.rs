//! Deciding what needs a person: a decision is an entry like any other, so that what is decided at one office is decided at
//! all. What is open, `views::conflicts` says.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::error::{CommandError, Condition, Written};
use crate::events::event::{self, FieldEdits};
use crate::handlers::calendar::invalid;
use crate::ids::{EntryHash, LogId};
use crate::ledger::Ledger;
use crate::ledger::lost::path_of;
use crate::person::PersonRole;
use crate::statement::{REVIEWED_MAX, Remove, Review, Statement};
use crate::views::conflicts::{ADD, DROP, Open};

impl Ledger {
    pub(crate) fn resolve(
        &mut self,
        time: i64,
        conflict: &str,
        keep: &Value,
    ) -> Result<Written, CommandError> {
        self.bookings.refresh(&self.graph);
        let open = self.open_conflicts().find(|it| self.id_of(it) == conflict);
        let open = open.ok_or_else(|| CommandError::UnknownConflict(conflict.to_owned()))?;
        self.check_decides(&open, keep)?;
        if let Open::Field { uid, path } = &open {
            return self.write_value(time, uid, path, keep.clone());
        }
        if let (Open::Occurrence { uid, id }, Some(keep)) = (&open, keep.as_str()) {
            return self.decide_lost(time, uid, id, keep);
        }
        let view = self.view_of_conflict(&open);
        let choices = view.map(|it| it.choices).unwrap_or_default();
        let Some(keep) = keep.as_str().filter(|keep| choices.iter().any(|it| it.keep == *keep))
        else {
            let all: Vec<String> = choices.iter().map(|it| it.keep.to_string()).collect();
            return Err(invalid("keep", format!("expected one of {}", all.join(", "))));
        };
        match &open {
            Open::Field { .. } | Open::Occurrence { .. } => unreachable!("are decided above"),
            Open::Time { uid, id } => {
                let kept = self.whole_times(uid, id).into_iter().find(|it| it.1.name() == keep);
                let mut edits = kept.map(|it| it.1.edits).unwrap_or_default();
                let present = self.present(uid);
                edits.retain(|path, leaf| leaf.is_some() || present.flat.contains_key(path));
                self.apply(time, uid, &present, |_| Ok(edits))
            }
            Open::Cancelled { uid } => {
                let view = self.event(uid);
                let path = view.map_or("status", |view| event::status_of(&view.event));
                self.write_value(time, uid, path, json!(keep))
            }
            Open::Policy { uid } => {
                self.decide_policy(time, uid, keep)?;
                Ok(self.written(uid))
            }
            Open::Booking { resource, key } => {
                let uid = self.decide_booking(time, resource, *key, keep)?;
                Ok(self.written(&uid))
            }
            Open::Moved { uid, resource, .. } if keep == "cancel" => {
                self.release_of(time, uid, vec![*resource])?;
                Ok(self.written(uid))
            }
            // Said by who may move it, the booking follows.
            Open::Moved { uid, .. } => {
                let event = self.event(uid).map(|it| it.event).unwrap_or_default();
                let is_cancelled = event::takes_no_place(&event);
                let path = if is_cancelled { event::status_of(&event) } else { "start" };
                let value = event.get(path).cloned().unwrap_or(Value::Null);
                self.write_value(time, uid, path, value)
            }
            Open::Fork { log, seq } => {
                self.decide_fork(time, log, *seq, keep)?;
                Ok(self.written(""))
            }
        }
    }

    /// Whether whoever asks may decide so.
    pub(crate) fn check_decides(&self, open: &Open, keep: &Value) -> Result<(), CommandError> {
        self.check_role(PersonRole::Editor, "decide this")?;
        match (open, keep.as_str().unwrap_or_default()) {
            (
                Open::Field { .. }
                | Open::Time { .. }
                | Open::Cancelled { .. }
                | Open::Occurrence { .. },
                _,
            )
            | (Open::Policy { .. }, "restore") => Ok(()),
            (Open::Policy { uid }, "withdraw") => self.check_withdraws(uid),
            (Open::Policy { uid }, "approve") => {
                self.check_approver("approve policies")?;
                self.check_four_eyes(uid)
            }
            (Open::Policy { .. }, _) => self.check_approver("approve policies"),
            (Open::Booking { resource, key }, keep) => self.check_moves(resource, *key, keep),
            (Open::Moved { resource, office, .. }, _) => {
                let (own, register) = (self.origin(), self.register(resource)?);
                match own == *office || own == register.owner() {
                    true => Ok(()),
                    false => Err(CommandError::NotAllowed(format!(
                        "only {}, which booked, or {}, which owns the resource, decides that",
                        self.name_of(office),
                        self.name_of(&register.owner())
                    ))),
                }
            }
            (Open::Fork { .. }, _) => {
                self.check_role(PersonRole::Operator, "decide about offices")?;
                self.check_admin("decide about an office that signed several histories")
            }
        }
    }

    /// Drops what was changed of an occurrence that is gone, or says it of another one, or of one that is added.
    fn decide_lost(
        &mut self,
        time: i64,
        uid: &str,
        id: &str,
        keep: &str,
    ) -> Result<Written, CommandError> {
        let present = self.present(uid);
        let view = present.view.as_ref();
        let takes_place = |id: &str| {
            let nearest = view.and_then(|it| fasti_calendar::nearest(&it.event, id));
            nearest.is_some_and(|it| it.to_string() == id)
        };
        // The series was moved once more.
        if ![DROP, ADD].contains(&keep) && !takes_place(keep) {
            return Err(CommandError::Precondition { now: view.map(|it| it.etag.clone()) });
        }
        let (fields, from) = (self.lost_fields(uid, id), path_of(id));
        let to = path_of(if keep == ADD { id } else { keep });
        let mut edits: FieldEdits = fields.keys().map(|path| (path.clone(), None)).collect();
        if keep != DROP {
            let said = fields.into_iter().map(|(path, leaf)| (path.replacen(&from, &to, 1), leaf));
            edits.extend(said.map(|(path, leaf)| (path, Some(leaf))));
        }
        self.apply(time, uid, &present, |flat| {
            let gone = edits.clone().into_iter().filter(|it| it.1.is_none());
            Ok(gone.chain(event::carried_over(flat, &edits)).collect())
        })
    }

    fn decide_policy(&mut self, time: i64, uid: &str, keep: &str) -> Result<(), CommandError> {
        let policy =
            self.policy_now(uid).ok_or_else(|| CommandError::UnknownPolicy(uid.to_owned()))?;
        match keep {
            "withdraw" => self.withdraw(time, uid).map(|_| ()),
            "approve" => self.approve(time, uid, &[], &Condition::Always).map(|_| ()),
            "restore" => {
                let approved = policy.approved.into_iter().next();
                self.restore(time, uid, approved.map(|it| it.content).unwrap_or_default())
            }
            version => {
                let approved = policy.approved.into_iter().find(|it| it.version == version);
                self.approve_again(time, uid, approved.map(|it| it.content).unwrap_or_default())
            }
        }
    }

    fn decide_fork(
        &mut self,
        time: i64,
        log: &LogId,
        seq: u64,
        keep: &str,
    ) -> Result<(), CommandError> {
        let statement = if keep == "remove" {
            if log.author == self.office() {
                return Err(CommandError::NotAllowed(
                    "an admin can't remove itself: ask another one".into(),
                ));
            }
            Statement::Remove(Remove { office: log.author })
        } else {
            let histories = self.graph.histories_at(log, seq).into_iter();
            let open =
                histories.map(|at| self.graph.node(at).hash).filter(|it| !self.is_reviewed(it));
            let open: BTreeSet<EntryHash> = open.collect();
            Statement::Review(Review { histories: open.into_iter().take(REVIEWED_MAX).collect() })
        };
        self.write(&statement, time).map(|_| ())
    }

    /// What became of a write about this event: our last entry.
    fn written(&mut self, uid: &str) -> Written {
        let last = self.writer.own.and_then(|log| self.graph.last(&log)).map(|node| node.hash);
        let etag = self.event(uid).map(|view| view.etag).unwrap_or_default();
        Written::new(uid, last.unwrap_or(EntryHash([0; 32])), etag, false)
    }
}
