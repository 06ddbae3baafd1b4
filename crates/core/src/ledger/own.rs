//! What events say to this office alone. An event's `privacy` (RFC 8984, section 4.4.3), or that of its calendar here, says how
//! much of it the network is told: all, when it takes place, or nothing. The rest never becomes an entry: it is kept in a
//! row of this node's, and laid over what the network has. So other offices may move what they see, and can't reveal more.

use std::collections::BTreeSet;

use fasti_calendar::ADDED;
use serde::{Deserialize, Serialize};

use super::Ledger;
use crate::disk::Table;
use crate::error::CommandError;
use crate::events::event::{self, FieldEdits, Flat, Leaf};
use crate::events::place::{
    CALENDAR, CALENDAR_UIDS, DEFAULT_CALENDAR, REMOVED, is_calendar, says_when,
};
use crate::events::policy;
use crate::ids::EntryHash;
use crate::ledger::lost::without_lost;
use crate::log::entry::BODY_BYTES_MAX;
use crate::log::graph::Index;
use crate::state::rows::{Placed, place_key};

pub(super) const PRIVACY: &str = "privacy";

/// What others read in place of a title.
const BUSY: &str = "Busy";

/// What others are told of a private event besides when it takes place.
const TOLD: [&str; 2] = ["@type", "freeBusyStatus"];

/// What they are told of a single occurrence.
const TIMES_OF_ONE: [&str; 8] =
    ["due", "duration", "excluded", ADDED, "showWithoutTime", "start", "status", "timeZone"];

/// How much of an event the network is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Privacy {
    /// All of it.
    Public,
    /// When it takes place.
    Private,
    /// Nothing.
    Secret,
}

impl Privacy {
    pub(super) fn of(leaf: Option<&Leaf>) -> Self {
        match leaf {
            Some(Leaf::Text(text)) if text == "private" => Self::Private,
            Some(Leaf::Text(text)) if text == "secret" => Self::Secret,
            _ => Self::Public,
        }
    }
}

/// A row in [`Table::Own`], by uid.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Own {
    /// The network has nothing of it that counts here.
    pub(crate) is_alone: bool,
    /// What stands in place of the network's fields; none where there is nothing.
    pub(super) fields: FieldEdits,
    /// By this office's clock, in milliseconds since 1970.
    pub(crate) created: i64,
    pub(crate) updated: i64,
}

impl Own {
    /// An event as this office has it.
    pub(crate) fn over(&self, mut shared: Flat) -> Flat {
        if self.is_alone {
            shared.clear();
        }
        let edits = event::carried_over(&shared, &self.fields);
        edited(shared, &edits)
    }
}

pub(crate) fn edited(mut flat: Flat, edits: &FieldEdits) -> Flat {
    for (path, leaf) in edits {
        match leaf {
            Some(leaf) => flat.insert(path.clone(), leaf.clone()),
            None => flat.remove(path),
        };
    }
    flat
}

/// Whether others are told this field of a private event.
fn is_told(path: &str) -> bool {
    let keys: Vec<String> = event::keys(path).collect();
    let is_time = says_when(path) || TOLD.contains(&path);
    let of_one = keys.first().is_some_and(|it| it == "recurrenceOverrides");
    is_time && (!of_one || keys.get(2).is_none_or(|it| TIMES_OF_ONE.contains(&it.as_str())))
}

/// What others are told of a private event.
pub(crate) fn times(flat: &Flat) -> Flat {
    let told = flat.iter().filter(|(path, _)| is_told(path));
    let mut told: Flat = told.map(|(path, leaf)| (path.clone(), leaf.clone())).collect();
    told.insert("title".into(), Leaf::Text(BUSY.into()));
    told.insert(PRIVACY.into(), Leaf::Text("private".into()));
    told
}

/// What they are told of one that they knew, and that isn't for them any more.
fn gone(uid: &str, flat: &Flat) -> Flat {
    let mut told = match is_calendar(uid) {
        true => Flat::from([("@type".to_owned(), Leaf::Text("Group".into()))]),
        false => times(flat),
    };
    if !is_calendar(uid) {
        let status = event::status_of(&event::unflatten(&told));
        told.insert(status.into(), Leaf::Text("cancelled".into()));
    }
    told.insert(REMOVED.into(), Leaf::Bool(true));
    told
}

impl Ledger {
    /// What an event says to this office alone, if that is different.
    pub(crate) fn own(&self, uid: &str) -> Option<Own> {
        self.pages.read_as(Table::Own, uid.as_bytes())
    }

    /// All fields of an event that stand in the network.
    pub(crate) fn merged(&self, uid: &str) -> Flat {
        let fields = self.events.fields(&self.pages, &self.graph, uid).unwrap_or_default();
        fields.into_iter().map(|(path, it)| (path, it.leaf)).collect()
    }

    /// The same as this office has it.
    pub(crate) fn whole(&self, uid: &str) -> Flat {
        match self.own(uid) {
            Some(own) => own.over(self.merged(uid)),
            None => self.merged(uid),
        }
    }

    /// The same as it shows.
    pub(crate) fn flat(&self, uid: &str) -> Flat {
        match self.own(uid) {
            Some(own) if own.is_alone => own.over(Flat::new()),
            _ => without_lost(self.whole(uid)),
        }
    }

    /// How much the network is told: what is stricter, the event or its calendar here.
    pub(crate) fn privacy(&self, uid: &str, flat: &Flat) -> Privacy {
        let own = Privacy::of(flat.get(PRIVACY));
        if is_calendar(uid) {
            // Its name and color may say as much as an event.
            return if own == Privacy::Public { own } else { Privacy::Secret };
        }
        let Some(Leaf::Text(calendar)) = flat.get(CALENDAR) else { return own };
        let calendar = self.own(&format!("{CALENDAR_UIDS}{calendar}"));
        own.max(
            calendar.map_or(Privacy::Public, |it| Privacy::of(it.over(Flat::new()).get(PRIVACY))),
        )
    }

    /// Whether an edit of an event has something to keep from the network.
    pub(crate) fn is_kept_back(&self, uid: &str, before: &Flat, edits: &FieldEdits) -> bool {
        if self.own(uid).is_some() {
            return true;
        }
        // Calendars and policies that are there are everybody's, whatever somebody writes into them.
        let may_be = !is_calendar(uid) && !policy::is_policy(uid, before)
            || before.is_empty()
            || edits.contains_key(PRIVACY)
            || edits.contains_key(CALENDAR);
        may_be && self.privacy(uid, &edited(before.clone(), edits)) != Privacy::Public
    }

    /// Writes an edit: for the network what it is told, and the rest here.
    pub(crate) fn write_event(
        &mut self,
        time: i64,
        uid: &str,
        before: &Flat,
        mut edits: FieldEdits,
    ) -> Result<EntryHash, CommandError> {
        if !self.is_kept_back(uid, before, &edits) {
            if is_calendar(uid) {
                edits.remove(PRIVACY);
            }
            return match edits.is_empty() {
                true => Ok(self.last_entry(uid)),
                false => self.write_edits(uid, edits, time),
            };
        }
        // With what doesn't show, or it would go.
        let after = edited(self.whole(uid), &edits);
        let (shared, own, privacy) = (self.merged(uid), self.own(uid), self.privacy(uid, &after));
        // What others have told stays told, and they may say that it is private. Then what is added here is.
        let is_others = own.is_none()
            && !shared.is_empty()
            && !edits.contains_key(PRIVACY)
            && !edits.contains_key(CALENDAR);
        // Whatever they call it, that keeps nobody from editing it.
        if !is_others {
            self.check_privacy(uid, &after, privacy, shared.is_empty())?;
        }
        let told = match privacy {
            Privacy::Public => after.clone(),
            _ if is_others => {
                let moves = edits.iter().filter(|it| is_told(it.0));
                let moves = moves.map(|(path, leaf)| (path.clone(), leaf.clone())).collect();
                edited(shared.clone(), &moves)
            }
            Privacy::Private => times(&after),
            // What others tell of an event by this name has nothing to do with it.
            Privacy::Secret if shared.is_empty() || own.as_ref().is_some_and(|it| it.is_alone) => {
                shared.clone()
            }
            Privacy::Secret => gone(uid, &shared),
        };
        let is_alone = privacy == Privacy::Secret && !is_others;
        let is_gone = after.get(REMOVED) == Some(&Leaf::Bool(true));
        if let Some(own) = &own {
            self.check_private_edit(uid, own, &after, is_alone && is_gone)?;
        }
        if is_others && told == after
            || privacy == Privacy::Public
            || is_alone && is_gone && !is_calendar(uid)
        {
            self.forget_own(uid);
        } else {
            let under = if is_alone { &Flat::new() } else { &told };
            let mut fields = event::replace(under, &after);
            // Others can't say that it is for everybody.
            fields.insert(PRIVACY.into(), after.get(PRIVACY).cloned());
            let created = own.map_or(time, |it| it.created);
            self.keep_own(uid, &Own { is_alone, fields, created, updated: time })?;
        }
        let mut told_anew = event::replace(&shared, &told);
        // Who decides between two values writes one over both, also if it shows already.
        let decided = edits
            .into_iter()
            .filter(|(path, leaf)| leaf.is_some() && told.get(path) == leaf.as_ref());
        told_anew.extend(decided);
        let edits = told_anew;
        match edits.is_empty() {
            true => Ok(self.last_entry(uid)),
            false => self.write_edits(uid, edits, time),
        }
    }

    /// The latest entry that wrote a field of the event.
    pub(crate) fn last_entry(&self, uid: &str) -> EntryHash {
        let fields = self.events.fields(&self.pages, &self.graph, uid).unwrap_or_default();
        let latest = fields.into_values().max_by_key(|it| (it.counter, it.by));
        let at = latest.and_then(|it| self.graph.index_by_prefix(&it.by));
        at.map_or(EntryHash([0; 32]), |at| self.graph.node(at).hash)
    }

    fn check_privacy(
        &self,
        uid: &str,
        fields: &Flat,
        privacy: Privacy,
        is_new: bool,
    ) -> Result<(), CommandError> {
        let refused = |problem: &str| {
            Err(CommandError::Invalid { path: PRIVACY.into(), problem: problem.into() })
        };
        if privacy == Privacy::Public {
            return Ok(());
        }
        if policy::is_policy(uid, fields) || self.policy_id(uid).is_some() {
            return refused("a policy is for the whole network: it can't be private");
        }
        if let Some(calendar) = uid.strip_prefix(CALENDAR_UIDS) {
            let is_everybody_s = [DEFAULT_CALENDAR, policy::POLICIES].contains(&calendar);
            if is_everybody_s || self.own(uid).is_none() && (!is_new || self.has_events(calendar)) {
                return refused(
                    "all offices know this calendar: make a new one that is private from the beginning, and move there what is yours",
                );
            }
        }
        if privacy == Privacy::Secret && self.bookings.of_event(uid).next().is_some() {
            return refused(
                "it has booked something, which other offices see: make it private, and they see no more than that",
            );
        }
        Ok(())
    }

    fn has_events(&self, calendar: &str) -> bool {
        !self.uids_in(calendar, 1).is_empty()
    }

    /// Events of a calendar, at most so many.
    fn uids_in(&self, calendar: &str, limit: usize) -> Vec<String> {
        let (first, mut uids) = (place_key(calendar, ""), Vec::new());
        self.pages.each(Table::Places, &place_key(calendar, "\u{1}"), |key, row| {
            if !key.starts_with(&first) {
                return false;
            }
            uids.extend(postcard::from_bytes::<Placed>(row).ok().map(|it| it.uid));
            uids.len() < limit
        });
        uids
    }

    /// A calendar is for others than before: so is what is in it, as far as that is this office's own.
    pub(crate) fn retell(&mut self, time: i64, calendar: &str) -> Result<(), CommandError> {
        for uid in self.uids_in(calendar, usize::MAX) {
            if self.own(&uid).is_some() {
                let flat = self.flat(&uid);
                self.write_event(time, &uid, &flat, FieldEdits::new())?;
            }
        }
        Ok(())
    }

    fn keep_own(&mut self, uid: &str, own: &Own) -> Result<(), CommandError> {
        let row = postcard::to_stdvec(own).unwrap_or_default();
        if row.len() > BODY_BYTES_MAX {
            return Err(CommandError::TooLarge { size: row.len(), max: BODY_BYTES_MAX });
        }
        self.pages.put(Table::Own, uid.as_bytes(), row);
        self.clear_expired(uid);
        self.owned.insert(uid.to_owned());
        Ok(())
    }

    /// Destroys the private details that `reduced` no longer has. Writes nothing to the log.
    pub(crate) fn reduce_own(&mut self, uid: &str, reduced: &Flat) -> Result<(), CommandError> {
        let Some(mut own) = self.own(uid) else { return Ok(()) };
        for (path, leaf) in event::replace(&self.whole(uid), reduced) {
            // Even the path of a removed field can contain an address.
            own.fields.remove(&path);
            own.fields.extend(leaf.map(|leaf| (path, Some(leaf))));
        }
        self.keep_own(uid, &own)?;
        self.note_destroyed();
        Ok(())
    }

    pub(crate) fn forget_own(&mut self, uid: &str) {
        if self.own(uid).is_some() {
            self.pages.remove(Table::Own, uid.as_bytes());
            self.owned.insert(uid.to_owned());
        }
    }

    /// Events whose own part was changed in this step; followers hear of them by the last entry of this office, if by no other.
    pub(super) fn take_owned(&mut self, named: &BTreeSet<String>) -> Vec<String> {
        let owned = std::mem::take(&mut self.owned);
        let unnamed: Vec<String> = owned.difference(named).cloned().collect();
        if !unnamed.is_empty() {
            let last = self.writer.own.and_then(|log| self.graph.last(&log));
            let last = last.and_then(|it| self.graph.index(&it.hash));
            let cause: Index = last.unwrap_or_else(|| self.graph.len().saturating_sub(1));
            self.changes.add(cause, unnamed);
        }
        owned.into_iter().collect()
    }
}
