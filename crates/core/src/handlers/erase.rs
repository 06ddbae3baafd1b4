//! Erasing events: all that was said of them, or all but what stands now. What becomes of an erasure is the ledger's.

use std::collections::BTreeSet;

use crate::approvals::What;
use crate::error::CommandError;
use crate::events::event::{FieldEdits, Flat};
use crate::gossip::Gossip;
use crate::handlers::calendar::invalid;
use crate::ledger::Ledger;
use crate::log::entry::{About, BODY_BYTES_MAX};
use crate::log::graph::Index;
use crate::model::{ErasureState, ErasureView};
use crate::statement::{ERASED_MAX, Erase, Statement};

/// Bytes of fields that are said anew in one entry.
const SAID_AT_ONCE: usize = BODY_BYTES_MAX / 2;

impl Ledger {
    /// Erases events; with `keep`, what stands now is said again. Gives the entry.
    pub(crate) fn erase(
        &mut self,
        time: i64,
        uids: &BTreeSet<String>,
        keep: bool,
    ) -> Result<Index, CommandError> {
        self.check_erasable(uids)?;
        let standing: Vec<_> =
            uids.iter().filter(|_| keep).map(|uid| (uid, self.merged(uid))).collect();
        let at = self.write_erasure(time, uids)?;
        for (uid, flat) in standing {
            self.rewrite(time, uid, flat)?;
        }
        Ok(at)
    }

    pub(super) fn check_erasable(&self, uids: &BTreeSet<String>) -> Result<(), CommandError> {
        self.check_admin("erase events")?;
        if !(1..=ERASED_MAX).contains(&uids.len()) {
            return Err(invalid("events", format!("expected 1 to {ERASED_MAX} events")));
        }
        let rules = self.retention_rules();
        for uid in uids {
            if self.event(uid).is_none() {
                return Err(CommandError::UnknownEvent(uid.clone()));
            }
            self.check_holds(&rules, uid)?;
            self.check_supersedes_none(uid)?;
            if self.own(uid).is_some_and(|it| it.is_alone) {
                return Err(CommandError::NotAllowed(format!(
                    "event {uid:?} is this office's alone: whoever deletes it in a calendar app has destroyed it"
                )));
            }
        }
        Ok(())
    }

    pub(super) fn write_erasure(
        &mut self,
        time: i64,
        uids: &BTreeSet<String>,
    ) -> Result<Index, CommandError> {
        let mut events: Vec<About> = uids.iter().map(|uid| self.events.about(uid)).collect();
        events.sort();
        let hash = self.write(&Statement::Erase(Erase { events }), time)?;
        Ok(self.graph.index(&hash).unwrap_or_default())
    }

    /// Writes an event's shared fields again after an erasure.
    pub(super) fn rewrite(&mut self, time: i64, uid: &str, flat: Flat) -> Result<(), CommandError> {
        let (mut edits, mut bytes) = (FieldEdits::new(), 0);
        for (path, leaf) in flat {
            let size = path.len() + postcard::to_stdvec(&leaf).map_or(0, |it| it.len());
            if bytes + size > SAID_AT_ONCE && bytes > 0 {
                self.write_edits(uid, std::mem::take(&mut edits), time)?;
                bytes = 0;
            }
            bytes += size;
            edits.insert(path, Some(leaf));
        }
        if !edits.is_empty() {
            self.write_edits(uid, edits, time)?;
        }
        Ok(())
    }

    /// What a policy took the place of would stand again without anybody's say.
    pub(crate) fn check_supersedes_none(&self, uid: &str) -> Result<(), CommandError> {
        if !self.approvals.knows(uid) {
            return Ok(());
        }
        let is_by = |what: &What| matches!(what, What::Superseded(by) if by == uid);
        let mut policies = self.approvals.policies.iter();
        let old = policies.find(|(_, it)| it.decisions.iter().any(|at| is_by(&it.said[at].what)));
        match old {
            None => Ok(()),
            Some((old, _)) => {
                let [old, new] = [old, uid].map(|uid| self.policy_id(uid).unwrap_or(uid));
                Err(CommandError::NotAllowed(format!(
                    "policy {new} took the place of {old}, which would stand again: withdraw {old} first"
                )))
            }
        }
    }

    pub(crate) fn erasure(&self, gossip: &Gossip, at: Index, now: i64) -> ErasureView {
        let events = self.count_erased(at);
        let unaware = match self.erasures.open.contains(&at) {
            true => gossip.unaware_of(self, at, now),
            false => Vec::new(),
        };
        let state = match (self.counts(at), self.erasures.open.contains(&at)) {
            (false, _) => ErasureState::Void,
            (true, true) => ErasureState::Pending,
            (true, false) => ErasureState::Done,
        };
        let waits_for = unaware.iter().map(|office| self.name_of(office)).collect();
        let held = self.erasures.held.get(&at).copied().unwrap_or_default();
        ErasureView { by: self.signature(at), events, state, waits_for, held }
    }

    /// All that was ever erased, by when that was said.
    pub(crate) fn erasures(&self, gossip: &Gossip, now: i64) -> Vec<ErasureView> {
        let mut all: Vec<ErasureView> =
            self.erasures.all.iter().map(|at| self.erasure(gossip, *at, now)).collect();
        all.sort_by_key(|it| (it.by.time, it.by.entry));
        all
    }
}
