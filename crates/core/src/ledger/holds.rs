//! Legal holds: the events that they cover, and the edits that they forbid.

use std::collections::{BTreeMap, BTreeSet};

use super::Ledger;
use super::own::{Own, PRIVACY};
use crate::error::CommandError;
use crate::events::event::{self, Flat, Leaf};
use crate::events::place::{CALENDAR, DEFAULT_CALENDAR, is_calendar, is_name};
use crate::ids::OfficeId;
use crate::log::graph::Index;
use crate::log::row::{Rejection, Verdict};
use crate::retention::{Hold, Kept, Rules};
use crate::statement::{EventEdit, Statement};

impl Ledger {
    pub(crate) fn retention_rules(&self) -> Rules {
        self.retention.rules(&self.graph)
    }

    /// The holds on an event. A calendar's hold covers every event that has been in it since the hold began.
    pub(crate) fn holds_on<'a>(&self, rules: &'a Rules, uid: &str) -> Vec<&'a Hold> {
        let mut found: Vec<&Hold> = rules.holds.get(&Kept::Event(uid.into())).into_iter().collect();
        if rules.calendar_holds().next().is_none() {
            return found;
        }
        let own = self.own(uid).map(|own| calendar_of(&own.over(self.surviving_fields(uid))));
        let approved = self.approved_of(uid).and_then(|event| event::flatten(&event).ok());
        let public = Some(self.merged(uid))
            .filter(|fields| !fields.is_empty() && !is_private(fields.get(PRIVACY)));
        let current: Vec<String> =
            approved.iter().chain(&public).map(calendar_of).chain(own).collect();
        let placements = self.placements(uid);
        for (calendar, hold) in rules.calendar_holds() {
            let left_before_hold = |placed: Index| {
                placements.keys().any(|later| {
                    *later != placed
                        && self.graph.is_ancestor(placed, &[*later])
                        && hold.entries.iter().all(|at| self.graph.is_ancestor(*later, &[*at]))
                })
            };
            let mut stays = placements.iter().filter(|(_, id)| id.as_ref() == Some(calendar));
            if current.contains(calendar) || stays.any(|(at, _)| !left_before_hold(*at)) {
                found.push(hold);
            }
        }
        found
    }

    /// Refuses to erase an event that a hold covers or may cover.
    pub(crate) fn check_holds(&self, rules: &Rules, uid: &str) -> Result<(), CommandError> {
        if let Some(Hold { reason, .. }) = self.holds_on(rules, uid).first() {
            return Err(CommandError::NotAllowed(format!(
                "event {uid:?} must be kept: {reason}; an admin who ends that hold can erase it"
            )));
        }
        match rules.calendar_holds().next() {
            Some((calendar, _)) if !self.other_owners(uid).is_empty() => {
                Err(CommandError::NotAllowed(format!(
                    "event {uid:?} is private to another office and may be in calendar {calendar:?}, which is under a legal hold"
                )))
            }
            _ => Ok(()),
        }
    }

    /// Private details have no history, so a hold allows only edits that add to them.
    pub(super) fn check_private_edit(
        &self,
        uid: &str,
        own: &Own,
        after: &Flat,
        deletes: bool,
    ) -> Result<(), CommandError> {
        let is_bookkeeping = |path: &str| {
            [PRIVACY, "sequence"].contains(&path)
                || event::is_kept(path)
                    && ["/whole", "#DTSTAMP", "#LAST-MODIFIED", "#SEQUENCE"]
                        .iter()
                        .any(|end| path.ends_with(end))
        };
        let overwrites = own.fields.iter().any(|(path, leaf)| {
            leaf.is_some() && after.get(path) != leaf.as_ref() && !is_bookkeeping(path)
        });
        if is_calendar(uid)
            || !deletes && !overwrites && calendar_of(after) == calendar_of(&self.whole(uid))
        {
            return Ok(());
        }
        match self.holds_on(&self.retention_rules(), uid).first() {
            None => Ok(()),
            Some(Hold { reason, .. }) => Err(CommandError::NotAllowed(format!(
                "event {uid:?} is under a legal hold ({reason}): its private details cannot be overwritten, deleted or moved to another calendar"
            ))),
        }
    }

    /// The offices that made an event private and have not made it public again, by their first keys.
    pub(crate) fn private_owners(&self, uid: &str) -> BTreeSet<OfficeId> {
        let mut owners = BTreeSet::new();
        for (at, edit) in self.surviving_edits(uid) {
            let Some((_, leaf)) = edit.fields.iter().find(|(path, _)| path == PRIVACY) else {
                continue;
            };
            let office = self.origin_of(at);
            if !is_private(leaf.as_ref()) {
                owners.remove(&office);
                continue;
            }
            // An admin that erases the history rewrites the event without becoming its owner.
            let is_rewrite = self.erasures_of(uid).any(|erasure| {
                self.origin_of(erasure) == office
                    && self.graph.node(erasure).time == self.graph.node(at).time
            });
            let first = is_rewrite
                .then(|| self.events.past(&self.pages, &self.events.about(uid)).first().copied());
            owners.insert(first.flatten().map_or(office, |first| self.origin_of(first)));
        }
        owners
    }

    /// The owners whose private details, including the calendar, this node does not have.
    pub(crate) fn other_owners(&self, uid: &str) -> BTreeSet<OfficeId> {
        let mut owners = self.private_owners(uid);
        if self.own(uid).is_some() {
            owners.remove(&self.origin());
        }
        owners
    }

    /// The first key of the office that wrote an entry.
    pub(crate) fn origin_of(&self, at: Index) -> OfficeId {
        self.roster().origin(&self.graph, self.graph.author(at), &[at])
    }

    /// The shared fields, including edits that are erased but not yet destroyed.
    pub(crate) fn surviving_fields(&self, uid: &str) -> Flat {
        let read = |at: Index| self.surviving_edit(at);
        let fields = self.events.fields_of(&self.pages, &self.graph, uid, read).unwrap_or_default();
        fields.into_iter().map(|(path, written)| (path, written.leaf)).collect()
    }

    fn surviving_edits(&self, uid: &str) -> impl Iterator<Item = (Index, EventEdit)> {
        let past = self.events.past(&self.pages, &self.events.about(uid));
        past.into_iter().filter_map(|at| Some((at, self.surviving_edit(at)?)))
    }

    fn surviving_edit(&self, at: Index) -> Option<EventEdit> {
        match (self.graph.node(at).verdict, self.statement(at)?) {
            (Verdict::Accepted | Verdict::Rejected(Rejection::Erased), Statement::Edit(edit)) => {
                Some(edit)
            }
            _ => None,
        }
    }

    /// The edits that put an event into a calendar, which is `None` if the event was private.
    fn placements(&self, uid: &str) -> BTreeMap<Index, Option<String>> {
        let mut edits: BTreeMap<Index, EventEdit> = BTreeMap::new();
        for (at, edit) in self.surviving_edits(uid) {
            let places = edit
                .fields
                .iter()
                .any(|(path, _)| ["@type", CALENDAR, PRIVACY].contains(&path.as_str()));
            if places || edits.is_empty() {
                edits.insert(at, edit);
            }
        }
        let calendar_after = |at: Index| {
            let read = |old: Index| {
                edits.get(&old).filter(|_| self.graph.is_ancestor(old, &[at])).cloned()
            };
            let fields = self.events.fields_of(&self.pages, &self.graph, uid, read)?;
            let fields: Flat =
                fields.into_iter().map(|(path, written)| (path, written.leaf)).collect();
            let is_known = fields.contains_key(CALENDAR) || !is_private(fields.get(PRIVACY));
            is_known.then(|| calendar_of(&fields))
        };
        edits.keys().map(|at| (*at, calendar_after(*at))).collect()
    }
}

fn is_private(privacy: Option<&Leaf>) -> bool {
    matches!(privacy, Some(Leaf::Text(text)) if text != "public")
}

fn calendar_of(fields: &Flat) -> String {
    match fields.get(CALENDAR) {
        Some(Leaf::Text(id)) if is_name(id) => id.clone(),
        _ => DEFAULT_CALENDAR.to_owned(),
    }
}
