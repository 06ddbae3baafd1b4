//! The ledger: what a node holds and what follows from it. Takes entries, its own and others', through
//! one and the same gate, which is here; `accept` takes bundles apart, `write` makes entries, `verdicts` finds what
//! earlier ones count for when that changes, `finish` says at the end of a step what events have become. Knows nothing of
//! peers: `gossip` brings bundles and asks what is missing.

mod accept;
mod conflicts;
pub(crate) mod ends;
pub(crate) mod erasures;
mod finish;
mod holds;
pub(crate) mod invited;
mod levels;
pub(crate) mod lost;
pub(crate) mod moved;
mod open;
pub(crate) mod own;
mod policies;
pub(crate) mod private_occurrences;
mod unverified;
mod verdicts;
mod write;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::approvals::{Approval, Approvals};
use crate::booking::Bookings;
use crate::booking::resource::Reservation;
use crate::disk::{DiskError, Pages, Table, Write};
use crate::events::document::Written;
use crate::events::event::Flat;
use crate::events::place::is_calendar;
use crate::ids::{EntryHash, NetworkId, OfficeId};
use crate::ledger::erasures::Erasures;
use crate::level::{Feature, Level};
use crate::log::entry::{
    About, Body, Entry, Erased, Link, RULES, Run, Signature, Signer, Verifier,
};
use crate::log::graph::bodies::Said;
use crate::log::graph::{Graph, Index};
use crate::log::row::{Header, Rejection, Verdict};
use crate::log::writer::Writer;
use crate::membership::Membership;
use crate::membership::roster::{Context, Proposal, Roster};
use crate::model::{Appended, EventView};
use crate::person::Person;
use crate::retention::Retention;
use crate::state::documents::{Events, room};
use crate::statement::{
    ACTIVATE, EDIT, EventEdit, GATED_KINDS, NEWEST, Role, Statement, Unreadable, is_erasable,
};
pub(crate) use accept::{Refused, Taken};
use conflicts::Conflicts;
use finish::Changes;
pub(crate) use finish::{complete, utc};
use verdicts::Verdicts;

pub(crate) struct Ledger {
    pub(crate) network: NetworkId,
    pub(crate) verifier: Arc<dyn Verifier>,
    limits: Limits,
    /// All tables but those of the graph, which has its own.
    pub(crate) pages: Pages,
    pub(crate) graph: Graph,
    pub(crate) writer: Writer,
    pub(crate) membership: Membership,
    pub(crate) approvals: Approvals,
    pub(crate) bookings: Bookings,
    pub(crate) events: Events,
    pub(crate) conflicts: Conflicts,
    pub(crate) erasures: Erasures,
    pub(crate) retention: Retention,
    /// The valid activations.
    activations: BTreeMap<Index, Level>,
    changes: Changes,
    /// Events whose own part was changed in this step.
    owned: BTreeSet<String>,
    /// Whether events wait to be folded.
    refolds: bool,
    /// How many events are shown on another's word.
    pub(crate) unverified: u64,
    /// Whether so many entries come at once that they are taken first, and what comes of them is found later.
    is_hurried: bool,
    /// Whose command is being carried out: of what is written meanwhile, and nothing else.
    pub(crate) person: Option<Person>,
    /// The node was restored and may still lack later entries, including its own.
    pub(crate) catching_up: bool,
    pub(crate) alarms: Vec<String>,
    /// Audit records for the next step.
    pub(crate) audits: Vec<String>,
}

/// What an entry's header says of what it is about, whether its body is there or not.
#[derive(Clone, Copy, Debug)]
struct Place {
    kind: u16,
    about: About,
    counter: u32,
}

/// What may differ between nodes of one network.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    /// The newest merge rules that it understands.
    pub(crate) rules: u8,
    /// How many entries may be at hand in memory.
    pub(crate) room: usize,
    /// The highest feature level that it supports.
    pub(crate) level: Level,
    /// The statement kinds that need an activation.
    pub(crate) gated_kinds: &'static [(u16, Feature)],
}

impl Default for Limits {
    fn default() -> Self {
        Self { rules: RULES, room: 64 * 1024, level: Level::NEWEST, gated_kinds: GATED_KINDS }
    }
}

/// What a finished step leaves behind.
#[derive(Default)]
pub(crate) struct Finished {
    /// Runs of our own, to be pushed.
    pub(crate) fresh: Vec<Run>,
    pub(crate) appended: Vec<Appended>,
}

impl Ledger {
    pub(crate) fn new(
        network: NetworkId,
        signer: Signer,
        verifier: Arc<dyn Verifier>,
        pages: Pages,
        seed: [u8; 32],
        limits: Limits,
    ) -> Self {
        let graph = Graph::new(pages.disk(), limits.room);
        Self {
            network,
            verifier,
            limits,
            pages,
            graph,
            writer: Writer::new(signer, seed),
            membership: Membership::default(),
            approvals: Approvals::default(),
            bookings: Bookings::default(),
            events: Events::new(network),
            conflicts: Conflicts::default(),
            erasures: Erasures::default(),
            retention: Retention::default(),
            activations: BTreeMap::new(),
            changes: Changes::default(),
            owned: BTreeSet::new(),
            refolds: false,
            unverified: 0,
            is_hurried: false,
            person: None,
            catching_up: false,
            alarms: Vec::new(),
            audits: Vec::new(),
        }
    }

    /// What is to be stored, table by table.
    ///
    /// # Errors
    /// Why nothing must be, as something could not be read.
    pub(crate) fn take_writes(&mut self) -> Result<Vec<Write>, DiskError> {
        let mut writes = self.pages.take()?;
        writes.extend(self.graph.save()?);
        writes.sort_by_key(|it| it.table);
        Ok(writes)
    }

    /// How many rows wait to be stored.
    pub(crate) fn unstored(&self) -> usize {
        self.pages.len() + self.graph.unstored()
    }

    pub(crate) fn rules(&self) -> u8 {
        self.limits.rules
    }

    pub(crate) fn office(&self) -> OfficeId {
        self.writer.office()
    }

    /// Who belongs to the network.
    pub(crate) fn roster(&self) -> &Roster {
        &self.membership.roster
    }

    pub(crate) fn context(&self) -> Context<'_> {
        Context { graph: &self.graph, network: &self.network, verifier: &*self.verifier }
    }

    /// Adds an audit record that lists these events, if there are any.
    pub(crate) fn audit(&mut self, action: &str, uids: &BTreeSet<String>) {
        if !uids.is_empty() {
            self.audits.push(format!("{action}: {}", serde_json::json!(uids)));
        }
    }

    // ---- Reading what is held ----

    /// What an entry says, apart from its place.
    pub(crate) fn body(&self, at: Index) -> Option<Body> {
        self.graph.body(at)
    }

    /// What an entry says, if this version understands it.
    pub(crate) fn statement(&self, at: Index) -> Option<Statement> {
        Statement::decode(self.graph.node(at).kind, &self.body(at)?.statement).ok()
    }

    /// Who of its author's people asked for an entry, if it was one of them.
    pub(crate) fn person_of(&self, at: Index) -> Option<String> {
        let person = self.body(at)?.person;
        (!person.is_empty()).then(|| person.into())
    }

    pub(crate) fn counts(&self, at: Index) -> bool {
        self.graph.node(at).verdict == Verdict::Accepted
    }

    /// Whether an entry can't count, whatever else is held.
    fn is_void(&self, at: Index) -> bool {
        self.graph.node(at).verdict.is_void()
    }

    // ---- Any entry ----

    /// Adds an entry whose parents are here.
    fn append(&mut self, hash: EntryHash, entry: Entry, signature: Option<Signature>) -> Index {
        let Entry { seq, prev, link, .. } = &entry;
        let Some(parents) = self.graph.parents_of(*seq, prev, &link.parents) else {
            unreachable!("whoever appends has looked for the parents");
        };
        self.note_fork(&entry, &parents);
        let Link { rules, time, kind, about, counter, .. } = entry.link;
        let (author, place) = (entry.log.author, Place { kind, about, counter });
        let statement = self.understood(author, rules, place, &entry.link.body, &parents);
        let verdict = match &statement {
            None => Verdict::Deferred,
            Some(said) => {
                let proposal =
                    |statement| Proposal { author, hash, parents: &parents, time, statement };
                self.judge(place, &parents, said.as_ref().map(proposal))
            }
        };
        let header = Header::of(hash, &entry, verdict);
        let body = match entry.link.body {
            Ok(body) if self.is_destroyed(kind, &about, &parents) => Err(Erased(body.commitment())),
            body => body,
        };
        let index = self.graph.append(&header, parents);
        // Whoever follows is told which event it edits, by the entry as long as that says it.
        let is_edit = body.is_ok() && matches!(statement, Some(Ok(Statement::Edit(_))));
        self.graph.say(index, &Said { signature, about, body });
        if kind != EDIT || verdict == Verdict::Deferred {
            self.pages.put(Table::Statements, &index.to_be_bytes(), Vec::new());
        }
        let uids = statement.as_ref().and_then(|it| it.as_ref().ok());
        let uids = uids.map_or_else(Vec::new, |it| self.uids_of(it));
        self.changes.taken(index, uids, is_edit);
        match statement {
            Some(said) => self.enter(index, place, said.ok()),
            // Whom it may admit counts as named, so that what they write can be held as well.
            None => {
                let statement = self.statement(index);
                self.membership.roster.name_all(statement.iter().filter_map(Statement::admits));
                self.fetch_activation_body(index, place);
            }
        }
        index
    }

    /// Decides what a new entry counts for. A removal counts if it is found to: see `verdicts`.
    fn judge(
        &mut self,
        Place { kind, about, counter }: Place,
        parents: &[Index],
        said: Result<Proposal<'_>, &Rejection>,
    ) -> Verdict {
        let room = match kind {
            EDIT => {
                let Self { events, pages, graph, .. } = self;
                room(counter, events.highest_under(pages, graph, &about, parents))
            }
            _ => Some(0).filter(|_| counter == 0),
        };
        // That is found without what it says: so all agree on the numbers of what comes after it.
        let Some(room) = room else { return Verdict::Rejected(Rejection::Misnumbered) };
        let proposal = match said {
            Ok(proposal) => proposal,
            Err(why) => return Verdict::Rejected(*why),
        };
        let event = proposal.statement.event().map(|uid| self.events.about(uid));
        let fits = match proposal.statement {
            Statement::Edit(edit) => edit.fields.len() <= room as usize,
            _ => true,
        };
        if event.unwrap_or_default() != about || !fits {
            return Verdict::Rejected(Rejection::Malformed);
        }
        match self.may(&proposal, None) {
            Ok(()) => Verdict::Accepted,
            Err(why) => Verdict::Rejected(why),
        }
    }

    /// Takes what an entry says that was judged for the first time, if that can be read.
    fn enter(&mut self, at: Index, place: Place, said: Option<Statement>) {
        let Place { kind, about, counter } = place;
        let is_void = self.is_void(at);
        let is_taken = matches!(said, Some(Statement::Edit(_))) && !is_void;
        if is_erasable(kind) && !is_taken && about != About::NOTHING {
            let Self { events, pages, graph, .. } = self;
            let is_numbered = graph.node(at).verdict != Verdict::Rejected(Rejection::Misnumbered);
            let counter = if is_numbered { counter } else { 0 };
            events.note_beside(pages, graph, &about, (at, counter));
        }
        match said {
            Some(Statement::Erase(erase)) if !is_void => self.take_erasure(at, &erase),
            Some(statement) => self.take(at, counter, statement),
            None => self.miss_body(at, &about),
        }
    }

    /// Whether its author may say this there; `held` if it is held already.
    fn may(&self, proposal: &Proposal<'_>, held: Option<Index>) -> Result<(), Rejection> {
        if let Statement::Activate(_) = proposal.statement {
            // `understood` defers invalid activations, and no removal cuts off a valid one.
            return Ok(());
        }
        let context = self.context();
        self.roster().judge(&context, proposal)?;
        let (graph, author) = (&self.graph, &proposal.author);
        if let Statement::Approval(Approval::Withdraw(withdraw)) = proposal.statement {
            // Approvers withdraw anything, others what they proposed.
            let uid = &withdraw.uid;
            let may = self.roster().is_approver(graph, proposal)
                || self.approvals.has_proposed(graph, author, uid, proposal.parents);
            may.then_some(()).ok_or(Rejection::NotAllowed)?;
        }
        if let Statement::Reservation(said) = proposal.statement {
            self.bookings.judge(graph, said, *author, proposal.parents)?;
        }
        match held {
            Some(at) => self.roster().judge_held(&context, proposal, at)?,
            // Whoever removed its author can't have known it: else it were held.
            None if self.roster().removed().contains_key(author) => match proposal.statement {
                Statement::Admit(_)
                    if !self.roster().is_removed_under(graph, author, proposal.parents) => {}
                _ => return Err(Rejection::Removed),
            },
            None => {}
        }
        match proposal.statement {
            Statement::Edit(EventEdit { uid, .. })
                if self.is_erased(&self.events.about(uid), proposal.parents) =>
            {
                Err(Rejection::Erased)
            }
            Statement::Approval(it)
                if self.is_erased(&self.events.about(it.uid()), proposal.parents) =>
            {
                Err(Rejection::Erased)
            }
            _ => Ok(()),
        }
    }

    /// Lets what an entry says take effect, if it counts.
    fn take(&mut self, at: Index, counter: u32, statement: Statement) {
        self.membership.roster.name_all(statement.admits());
        if self.is_void(at) {
            return;
        }
        let counts = self.counts(at);
        let author = self.graph.author(at);
        match statement {
            Statement::Edit(edit) if self.is_hurried => self.leave_edit(at, counter, &edit.uid),
            Statement::Edit(edit) => {
                let Self { events, pages, graph, .. } = self;
                events.take(
                    pages,
                    graph,
                    &crate::state::documents::Taken { at, counter, edit: &edit },
                    counts,
                );
                if counts {
                    self.note_edited(&edit.uid);
                }
            }
            Statement::Approval(said) => {
                self.conflicts.watched.extend(said.uids().cloned());
                let approves = self.roster().had_role(&self.graph, at, Role::Approver);
                self.approvals.take(&self.graph, (author, approves), &said, at);
            }
            Statement::Review(review) if counts => {
                self.conflicts.reviews.insert(at, review.histories);
            }
            Statement::Review(_) => {}
            Statement::Erase(_) => drop(self.erasures.all.insert(at)),
            Statement::Activate(activate) => {
                self.activations.insert(at, activate.level);
                self.retention.needs_sweep = true;
            }
            Statement::Keep(keep) => {
                self.retention.take(at, keep);
                self.erasures.held.clear();
            }
            Statement::Cleanup(cleanup) => self.retention.take_cleanup(at, cleanup),
            Statement::FourEyes(it) => drop(self.approvals.four_eyes.insert(at, it)),
            Statement::Reservation(said) => {
                let Self { graph, membership, bookings, .. } = self;
                let roster = &membership.roster;
                bookings.take(graph, at, &said, &Verdicts { graph, roster });
                if let Reservation::Book(book) = &said {
                    self.conflicts.booked.insert(book.uid.clone());
                }
                if !counts {
                    self.unfold_reservation(at, &said);
                }
            }
            of_roster => self.take_membership(at, of_roster, counts),
        }
    }

    fn note_edited(&mut self, uid: &str) {
        self.bookings.note_edited(uid);
        if self.bookings.of_event(uid).next().is_some() {
            self.conflicts.booked.insert(uid.to_owned());
        }
        if self.approvals.knows(uid) {
            self.conflicts.watched.insert(uid.to_owned());
        }
    }

    /// Its author signed another entry for the same place.
    fn note_fork(&mut self, entry: &Entry, parents: &[Index]) {
        let Entry { log, seq, .. } = *entry;
        let prev = (seq > 1).then(|| parents.first().copied()).flatten();
        if self.graph.is_followed(&log, prev) && !self.graph.is_forked(&log) {
            self.alarms.push(format!(
                "{} signed two different histories (incarnation {:?}, entry {seq}): its disk was copied or \
                 restored, or its key is in other hands; both are kept",
                self.called(&log.author),
                log.incarnation
            ));
        }
    }

    // ---- Events ----

    /// An event as it stands, with what was written since the last step.
    pub(crate) fn event(&self, uid: &str) -> Option<EventView> {
        let is_changed = self.events.is_changed(uid) || self.owned.contains(uid);
        match is_changed || self.has_yet_to_merge(uid) {
            true => self.event_anew(uid),
            false => {
                let stored: crate::state::rows::Stored =
                    self.pages.read_as(Table::Views, uid.as_bytes())?;
                Some(EventView {
                    uid: uid.to_owned(),
                    etag: stored.etag.clone(),
                    office: stored.office,
                    event: stored.object(),
                })
            }
        }
    }

    /// The edits of an event that count and that no other one builds upon, as hashes: sorted.
    pub(crate) fn latest_of(&self, uid: &str) -> Vec<EntryHash> {
        let latest = self.events.latest(&self.pages, &self.graph, uid).into_iter();
        let mut hashes: Vec<_> = latest.map(|at| self.graph.node(at).hash).collect();
        hashes.sort();
        hashes
    }

    /// How many of an office's entries are cut off. One that would not count anyway is among them: whoever has not what it
    /// said, as that was erased, can't tell.
    pub(crate) fn cut_of(&self, office: OfficeId) -> u64 {
        let is_cut =
            |at: &Index| !self.counts(*at) && self.roster().is_cut(&self.graph, &office, *at);
        self.graph.entries_of(office).filter(is_cut).count() as u64
    }

    /// Some events by uid, after this one.
    pub(crate) fn events_after(&self, uid: &str, limit: usize) -> BTreeSet<String> {
        let mut found = BTreeSet::new();
        self.pages.each(Table::Views, uid.as_bytes(), |next, _| {
            let next = String::from_utf8_lossy(next);
            if next != uid && !is_calendar(&next) {
                found.insert(next.into_owned());
            }
            found.len() < limit
        });
        found
    }

    /// The edits of an event that count, in the order in which they came.
    pub(crate) fn history_of(&self, uid: &str) -> Vec<Index> {
        let mut past = self.events.past(&self.pages, &self.events.about(uid));
        past.retain(|at| self.graph.node(*at).kind == EDIT && self.counts(*at));
        past
    }

    /// The fields of an event as these of its entries make them; none if none of them does.
    pub(crate) fn fields_at(
        &self,
        uid: &str,
        has: impl Fn(Index) -> bool,
    ) -> Option<BTreeMap<String, Written>> {
        let counts = |at| self.counts(at) && has(at);
        let read = |at| match counts(at).then(|| self.statement(at)).flatten() {
            Some(Statement::Edit(edit)) => Some(edit),
            _ => None,
        };
        self.events.fields_of(&self.pages, &self.graph, uid, read)
    }

    /// The same as it showed then, their values alone.
    pub(crate) fn flat_at(&self, uid: &str, has: impl Fn(Index) -> bool) -> Option<Flat> {
        let fields = self.fields_at(uid, has)?.into_iter();
        Some(lost::without_lost(fields.map(|(path, it)| (path, it.leaf)).collect()))
    }

    /// The events that are different once this counts.
    fn uids_of(&self, statement: &Statement) -> Vec<String> {
        match statement {
            Statement::Approval(said) => said.uids().cloned().collect(),
            Statement::Reservation(Reservation::Grant(it)) => {
                self.bookings.events_of(&it.requests).into_iter().collect()
            }
            other => other.event().map(str::to_owned).into_iter().collect(),
        }
    }

    /// Whether none of these entries is an ancestor of this one, or a descendant.
    pub(crate) fn is_concurrent(&self, at: Index, others: &[Index]) -> bool {
        let knows = |a: Index, b: Index| self.graph.is_ancestor(b, &[a]);
        others.iter().all(|other| !knows(at, *other) && !knows(*other, at))
    }

    /// What an entry of these rules and of this kind says, if this version understands it and what it builds upon.
    fn understood(
        &self,
        author: OfficeId,
        rules: u8,
        place: Place,
        body: &Result<Body, Erased>,
        parents: &[Index],
    ) -> Option<Result<Statement, Rejection>> {
        let deferred = |at: &Index| self.graph.deferred.contains(at);
        if rules > self.rules() || parents.iter().any(deferred) {
            return None;
        }
        let kind = place.kind;
        self.require_kind(kind, parents).ok()?;
        if kind == ACTIVATE {
            let statement = Statement::decode(kind, &body.as_ref().ok()?.statement).ok()?;
            let Statement::Activate(activate) = statement else { return None };
            return self
                .is_valid_activation(activate, author, place, parents)
                .then_some(Ok(statement));
        }
        let Ok(body) = body else {
            return (kind <= NEWEST).then_some(Err(Rejection::Erased));
        };
        match Statement::decode(kind, &body.statement) {
            Ok(Statement::Edit(edit)) if !edit.is_sound() => Some(Err(Rejection::Malformed)),
            Ok(statement) => Some(Ok(statement)),
            Err(Unreadable::Malformed | Unreadable::Erased) => Some(Err(Rejection::Malformed)),
            Err(Unreadable::Unknown) => None,
        }
    }
}
