//! What needs a person: one list over all kinds, each with what was said by whom, and what can be done. What is on it
//! follows from the entries that are held; a decision is an entry like any other, so that what is decided at one
//! office is decided at all.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::booking::Key;
use crate::command::CONFLICTS_AT_ONCE;
use crate::error::Object;
use crate::events::event::{self, Leaf};
use crate::events::place::REMOVED;
use crate::ids::{EntryHash, LogId, OfficeId, ResourceId};
use crate::ledger::lost::{self, path_of};
use crate::ledger::moved::marked;
use crate::ledger::{Ledger, ends};
use crate::log::graph::Index;
use crate::model::conflict_id;
use crate::model::{
    ChoiceView, ConflictKind, ConflictValue, ConflictView, ConflictsQuery, PolicyView,
    SignatureView,
};

/// Most values of a conflict that are shown: more come of liars.
const VALUES_MAX: usize = 16;

/// What can be decided of a change whose occurrence is gone, besides giving it to another one.
pub(crate) const DROP: &str = "drop";
pub(crate) const ADD: &str = "add";

/// What is on the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Open {
    Field { uid: String, path: String },
    Time { uid: String, id: String },
    Cancelled { uid: String },
    Occurrence { uid: String, id: String },
    Policy { uid: String },
    Booking { resource: ResourceId, key: Key },
    Moved { uid: String, resource: ResourceId, office: OfficeId },
    Fork { log: LogId, seq: u64 },
}

fn choice(keep: impl Into<Value>, does: impl Into<String>) -> ChoiceView {
    ChoiceView { keep: keep.into(), does: does.into(), may: true }
}

impl Ledger {
    pub(crate) fn open_conflicts(&self) -> impl Iterator<Item = Open> {
        let of_events =
            self.conflicts.fields.iter().filter_map(|(uid, path)| self.open_conflict(uid, path));
        let policies = self.conflicts.policies.iter().map(|uid| Open::Policy { uid: uid.clone() });
        let bookings = self.bookings.registers().flat_map(move |register| {
            let resource = register.id;
            // What an office wanted that was removed is nobody's concern.
            let mut is_here = BTreeMap::new();
            let displaced = register.displaced().filter(move |key| {
                let by = register.book(key.book).author;
                *is_here.entry(by).or_insert_with(|| self.roster().has_member(&by))
            });
            displaced.map(move |key| Open::Booking { resource, key })
        });
        let forks = self.graph.forks().filter(|(log, seq)| self.is_open_fork(log, *seq));
        let forks = forks.map(|(log, seq)| Open::Fork { log, seq });
        of_events.chain(policies).chain(bookings).chain(forks)
    }

    /// Whether concurrent edits of an event await a decision.
    pub(crate) fn has_conflicting_edits(&self, uid: &str) -> bool {
        let fields = self.conflicts.fields.range((uid.to_owned(), String::new())..);
        fields
            .take_while(|(of, _)| of == uid)
            .any(|(_, path)| self.open_conflict(uid, path).is_some())
    }

    fn open_conflict(&self, uid: &str, path: &str) -> Option<Open> {
        let uid = uid.to_owned();
        if let Some((resource, office)) = marked(path) {
            let register = self.bookings.register(&resource)?;
            self.moved_by_others(register, &uid, &office)?;
            return Some(Open::Moved { uid, resource, office });
        }
        if let Some(id) = lost::marked(path) {
            return Some(Open::Occurrence { uid, id: id.to_owned() });
        }
        if let Some(id) = path.strip_prefix(ends::MARK) {
            return (!self.is_lost(&uid, id)).then(|| Open::Time { uid, id: id.to_owned() });
        }
        // First it has to be clear whether that takes place.
        if lost::id_of(path).is_some_and(|id| self.is_lost(&uid, id)) {
            return None;
        }
        Some(match path {
            "" => Open::Cancelled { uid },
            path => Open::Field { uid, path: path.to_owned() },
        })
    }

    /// Whether nobody has looked into it. Whoever was removed is of no concern any more.
    fn is_open_fork(&self, log: &LogId, seq: u64) -> bool {
        let mut histories = self.graph.histories_at(log, seq).into_iter();
        self.roster().member(&log.author).is_some()
            && histories.any(|at| !self.is_reviewed(&self.graph.node(at).hash))
    }

    /// Whether there is a choice that whoever asks may take.
    fn may_decide(&self, open: &Open) -> bool {
        let is_disputed = |uid| self.policy_now(uid).is_some_and(|it| it.disputed);
        let keep = match open {
            Open::Policy { uid } if is_disputed(uid) => "",
            Open::Policy { .. } => "restore",
            // The owner may give up what others want, but doesn't have to.
            Open::Booking { .. } => "",
            _ => "cancel",
        };
        self.may_write() && self.check_decides(open, &json!(keep)).is_ok()
    }

    pub(crate) fn is_reviewed(&self, history: &EntryHash) -> bool {
        self.conflicts.reviews.values().any(|reviewed| reviewed.contains(history))
    }

    pub(crate) fn id_of(&self, open: &Open) -> String {
        match open {
            Open::Field { uid, path } => conflict_id(uid, path),
            Open::Time { uid, id } => conflict_id(uid, &format!("{}{id}", ends::MARK)),
            Open::Cancelled { uid } => conflict_id(uid, ""),
            Open::Occurrence { uid, id } => conflict_id(uid, &format!("/lost/{id}")),
            // No path begins with a slash. Whoever decides has seen what shows: another version is another conflict.
            Open::Policy { uid } => {
                let version = self.policy_now(uid).map(|it| it.version).unwrap_or_default();
                conflict_id(uid, &format!("/approval/{version}"))
            }
            Open::Booking { resource, key } => {
                let register = self.bookings.register(resource);
                register.map(|register| super::bookings::id(register, *key)).unwrap_or_default()
            }
            Open::Moved { uid, resource, office } => {
                conflict_id(uid, &format!("/moved/{resource}/{office}"))
            }
            Open::Fork { log, seq } => {
                conflict_id(&format!("{}/{}", log.author, log.incarnation.0), &seq.to_string())
            }
        }
    }

    /// How many there are, and how many of them whoever asks may decide. All that was taken must have come to what it
    /// comes to, here and below.
    pub(crate) fn conflicts_open(&self) -> [u64; 2] {
        self.open_conflicts().fold([0, 0], |[open, to_decide], it| {
            [open + 1, to_decide + u64::from(self.may_decide(&it))]
        })
    }

    /// Some of them, those of one kind together.
    pub(crate) fn conflicts(&self, asked: &ConflictsQuery) -> Vec<ConflictView> {
        let is_wanted =
            |it: &Open| asked.to_decide.is_none_or(|it_is| it_is == self.may_decide(it));
        let wanted = self.open_conflicts().filter(is_wanted).map(|it| (self.id_of(&it), it));
        let mut wanted: Vec<(String, Open)> = wanted.filter(|it| it.0 > asked.after).collect();
        wanted.sort_by(|a, b| a.0.cmp(&b.0));
        wanted.truncate(CONFLICTS_AT_ONCE);
        let mut conflicts: Vec<_> =
            wanted.iter().filter_map(|(_, it)| self.view_of_conflict(it)).collect();
        conflicts.sort_by(|a, b| {
            (a.kind, &a.uid, &a.path, &a.id).cmp(&(b.kind, &b.uid, &b.path, &b.id))
        });
        conflicts
    }

    pub(crate) fn view_of_conflict(&self, open: &Open) -> Option<ConflictView> {
        let id = self.id_of(open);
        let mut view = match open {
            Open::Field { uid, path } => self.field(id, uid, path),
            Open::Time { uid, id: of } => self.time(id, uid, of),
            Open::Cancelled { uid } => self.cancelled(id, uid),
            Open::Occurrence { uid, id: of } => self.lost(id, uid, of),
            Open::Policy { uid } => self.contested_policy(id, uid)?,
            Open::Booking { resource, key } => {
                super::bookings::displaced(self, self.bookings.register(resource)?, *key)
            }
            Open::Moved { uid, resource, office } => self.moved(id, uid, resource, office)?,
            Open::Fork { log, seq } => self.fork(id, log, *seq),
        };
        view.values.truncate(VALUES_MAX);
        if self.person.is_some() {
            for choice in &mut view.choices {
                choice.may = self.may_write() && self.check_decides(open, &choice.keep).is_ok();
            }
        }
        Some(view)
    }

    // ---- Of each kind ----

    fn field(&self, id: String, uid: &str, path: &str) -> ConflictView {
        let values = self.events.values(&self.pages, &self.graph, uid, path);
        let mut told = Vec::new();
        let mut choices: Vec<ChoiceView> = Vec::new();
        for written in values.into_iter().rev() {
            let Some(at) = self.graph.index_by_prefix(&written.by) else { continue };
            let value = written.leaf.to_json();
            let what =
                if told.is_empty() { "shows until someone decides" } else { "written as well" };
            if choices.iter().all(|it| it.keep != value) {
                choices.push(choice(value.clone(), format!("{value} shows at every office")));
            }
            told.push(self.conflict_value(at, value, what));
        }
        choices.truncate(VALUES_MAX);
        ConflictView {
            id,
            kind: ConflictKind::Field,
            problem: format!(
                "{path} was edited by offices that did not know of each other's edits"
            ),
            uid: uid.to_owned(),
            title: super::title(self, uid),
            path: path.to_owned(),
            resource: String::new(),
            values: told,
            choices,
        }
    }

    fn time(&self, id: String, uid: &str, of: &str) -> ConflictView {
        let (mut values, mut choices) = (Vec::new(), Vec::new());
        for (by, time) in self.whole_times(uid, of) {
            let whole = json!({ "start": time.start, "duration": time.duration });
            let Some((start, end)) = whole.as_object().and_then(event::local_span) else {
                continue;
            };
            let value = json!({ "start": start.to_string(), "end": end.to_string() });
            values.extend(by.map(|at| self.conflict_value(at, value, "meant this time")));
            let whose = match by {
                Some(at) => format!("as {} meant it", self.name_of(&self.graph.author(at))),
                None => "as it shows now".into(),
            };
            choices.push(choice(time.name(), format!("it is from {start} to {end}, {whose}")));
        }
        let what = if of.is_empty() { "it".into() } else { format!("its occurrence of {of}") };
        ConflictView {
            id,
            kind: ConflictKind::Time,
            problem: format!(
                "{what} was moved while somebody changed its length: nobody wrote the end that shows"
            ),
            uid: uid.to_owned(),
            title: super::title(self, uid),
            path: String::new(),
            resource: String::new(),
            values,
            choices,
        }
    }

    fn cancelled(&self, id: String, uid: &str) -> ConflictView {
        let cancelled_by = self.cancelled_by(uid);
        let mut written = self.fields_by_entry(uid);
        let values = |entries: &[Index], what: &str, written: &mut BTreeMap<Index, Object>| {
            let value = |at: &Index| {
                let fields = written.remove(at).unwrap_or_default();
                self.conflict_value(*at, Value::Object(fields), what)
            };
            let mut values: Vec<_> = entries.iter().map(value).collect();
            values.sort_by_key(|it| (it.time, it.entry));
            values
        };
        let beside: Vec<Index> = self
            .history_of(uid)
            .iter()
            .copied()
            .filter(|at| self.is_concurrent(*at, &cancelled_by))
            .collect();
        let mut told = values(&cancelled_by, "cancelled", &mut written);
        told.extend(values(&beside, "edited, not knowing that", &mut written));
        let [cancelled, takes_place] = self.ends_of_cancelled(uid);
        ConflictView {
            id,
            kind: ConflictKind::Cancelled,
            problem: "it was cancelled while somebody edited it who did not know that".into(),
            uid: uid.to_owned(),
            title: super::title(self, uid),
            path: String::new(),
            resource: String::new(),
            values: told,
            choices: vec![
                choice(cancelled, "it stays cancelled, at every office"),
                choice(
                    takes_place,
                    "it takes place, as edited, at every office; what it gave up has to be booked again",
                ),
            ],
        }
    }

    fn lost(&self, id: String, uid: &str, of: &str) -> ConflictView {
        let path = path_of(of);
        let patch = self.lost_fields(uid, of).into_iter();
        let patch = patch.map(|(it, leaf)| (it[path.len()..].to_owned(), leaf));
        let mut patch = event::unflatten(&patch.collect::<BTreeMap<_, _>>());
        patch.insert("recurrenceId".into(), of.into());
        // Of what only this office knows there is no entry.
        let changed_by = self.lost_by(uid, of).or_else(|| self.moved_series(uid));
        let changed = changed_by
            .map(|at| self.conflict_value(at, Value::Object(patch), "changed this occurrence"));
        let event = self.event(uid).map(|it| it.event).unwrap_or_default();
        let moved = self.moved_series(uid).map(|at| {
            let start = event.get("start").cloned().unwrap_or_default();
            self.conflict_value(at, start, "changed when the series takes place")
        });
        let nearest = fasti_calendar::nearest(&event, of);
        let nearest = nearest.map(|it| {
            choice(it.to_string(), format!("what was changed holds for the occurrence of {it}"))
        });
        let others = [
            choice(DROP, "the series takes place as it is; what was changed is dropped"),
            choice(ADD, "it takes place as it was changed, beside the series"),
        ];
        ConflictView {
            id,
            kind: ConflictKind::Occurrence,
            problem: format!("its occurrence of {of} was changed while somebody moved the series"),
            uid: uid.to_owned(),
            title: super::title(self, uid),
            path: String::new(),
            resource: String::new(),
            values: changed.into_iter().chain(moved).collect(),
            choices: nearest.into_iter().chain(others).collect(),
        }
    }

    fn moved(
        &self,
        id: String,
        uid: &str,
        resource: &ResourceId,
        office: &OfficeId,
    ) -> Option<ConflictView> {
        let register = self.bookings.register(resource)?;
        let at = self.moved_by_others(register, uid, office)?;
        let (room, name) = (&register.description().name, self.name_of(office));
        let event = self.event(uid).map(|it| it.event).unwrap_or_default();
        let is_cancelled = event::takes_no_place(&event);
        let (did, follow) = match is_cancelled {
            true => ("cancelled", format!("{room} is given up")),
            false => ("moved", format!("{room} is booked for the time that the event has now")),
        };
        let by = self.name_of(&self.graph.author(at));
        let value = event.get(if is_cancelled { event::status_of(&event) } else { "start" });
        let value = value.cloned().unwrap_or(Value::Null);
        Some(ConflictView {
            id,
            kind: ConflictKind::Moved,
            problem: format!("{by} {did} it, which {room} doesn't follow: {name} booked that"),
            uid: uid.to_owned(),
            title: super::title(self, uid),
            path: String::new(),
            resource: room.clone(),
            values: vec![self.conflict_value(at, value, did)],
            choices: vec![
                choice("follow", format!("{follow} (for {name}, and the owner of {room})")),
                choice(
                    "cancel",
                    format!(
                        "{room} is given up; the event stays as it is (for {name}, and the owner of {room})"
                    ),
                ),
            ],
        })
    }

    /// What an event's status can be in the end: cancelled, or what says that it takes place.
    fn ends_of_cancelled(&self, uid: &str) -> [&'static str; 2] {
        let kinds = self.events.values(&self.pages, &self.graph, uid, "@type");
        let is_task = kinds.last().is_some_and(|it| it.leaf.to_json() == "Task");
        ["cancelled", if is_task { "needs-action" } else { "confirmed" }]
    }

    /// The fields that show, by the entry that wrote each.
    fn fields_by_entry(&self, uid: &str) -> BTreeMap<Index, Object> {
        let mut found: BTreeMap<Index, Object> = BTreeMap::new();
        for (path, written) in self.events.fields(&self.pages, &self.graph, uid).unwrap_or_default()
        {
            let is_for_people = !event::is_kept(&path) && path != REMOVED;
            if is_for_people && let Some(at) = self.graph.index_by_prefix(&written.by) {
                found.entry(at).or_default().insert(path, written.leaf.to_json());
            }
        }
        found
    }

    fn contested_policy(&self, id: String, uid: &str) -> Option<ConflictView> {
        let policy = self.policy_now(uid)?;
        let mut values = Vec::new();
        let (kind, problem, choices) = if policy.disputed {
            let problem = "approvers who did not know of each other decided differently";
            let mut choices: Vec<_> = policy
                .approved
                .iter()
                .map(|it| {
                    let does = format!(
                        "version {} shows, and is approved by your office (for approvers)",
                        it.version
                    );
                    choice(it.version.clone(), does)
                })
                .collect();
            choices.push(choice("withdraw", "no version is approved any more (for approvers)"));
            (ConflictKind::Dispute, problem, choices)
        } else {
            let problem = "it was edited since it was approved; reports give the approved version";
            let choices = vec![
                choice("approve", "what shows now is approved by your office (for approvers)"),
                choice("restore", "the approved version shows again, at every office"),
            ];
            (ConflictKind::Approval, problem, choices)
        };
        let current = policy.content.clone();
        let approved: Vec<&Object> = policy.approved.iter().map(|it| &it.content).collect();
        let differing = differing(&current, &approved);
        let pick = |content: &Object| Value::Object(fields(content, &differing));
        if let Some(at) = self.edited_since(uid, &policy) {
            let what = if policy.disputed { "shows now" } else { "shows now, not approved" };
            values.push(self.conflict_value(at, pick(&current), what));
        }
        for version in &policy.approved {
            let what = format!("approved, version {}", version.version);
            let of_signer = version.by.iter().filter_map(|by| self.graph.index(&by.entry));
            values
                .extend(of_signer.map(|at| self.conflict_value(at, pick(&version.content), &what)));
        }
        for (at, what) in self.other_decisions(uid) {
            values.push(self.conflict_value(at, Value::Null, &what));
        }
        Some(ConflictView {
            id,
            kind,
            problem: problem.into(),
            uid: uid.to_owned(),
            title: policy.title,
            path: String::new(),
            resource: String::new(),
            values,
            choices,
        })
    }

    /// The last edit of a policy that none of its approvals knew; else the last of all.
    fn edited_since(&self, uid: &str, policy: &PolicyView) -> Option<Index> {
        let signed = policy.approved.iter().flat_map(|it| &it.by);
        let signed: Vec<Index> = signed.filter_map(|by| self.graph.index(&by.entry)).collect();
        let is_later = |at: &Index| !self.graph.is_ancestor(*at, &signed);
        let by_time = |at: &Index| (self.graph.node(*at).time, self.graph.node(*at).hash);
        let history = self.history_of(uid);
        let later = history.iter().copied().filter(is_later).max_by_key(by_time);
        later.or_else(|| history.into_iter().max_by_key(by_time))
    }

    fn fork(&self, id: String, log: &LogId, seq: u64) -> ConflictView {
        let name = self.name_of(&log.author);
        let mut histories = self.graph.histories_at(log, seq);
        histories.sort_by_key(|at| self.graph.node(*at).hash);
        let told = histories.iter().map(|at| {
            let value = json!({ "incarnation": format!("{:016x}", log.incarnation.0), "seq": seq });
            self.conflict_value(*at, value, "begins one of the histories")
        });
        ConflictView {
            id,
            kind: ConflictKind::Fork,
            problem: format!(
                "{name} signed several histories: its disk was copied or restored, or its key is in other hands"
            ),
            uid: String::new(),
            values: told.collect(),
            choices: vec![
                choice(
                    "both",
                    format!("{name} stays a member, with all that it wrote (for admins)"),
                ),
                choice(
                    "remove",
                    format!("{name} is removed from the network for good (for admins)"),
                ),
            ],
            title: name,
            path: String::new(),
            resource: String::new(),
        }
    }

    pub(crate) fn conflict_value(&self, at: Index, value: Value, what: &str) -> ConflictValue {
        let SignatureView { office, name, person, time, entry, .. } = self.signature(at);
        ConflictValue { value, what: what.to_owned(), office, name, person, time, entry }
    }
}

/// The fields in which a content isn't like one of the others.
fn differing(content: &Object, others: &[&Object]) -> BTreeSet<String> {
    let flat = |content: &Object| event::flatten(content).unwrap_or_default();
    let all: Vec<BTreeMap<String, Leaf>> =
        others.iter().copied().chain([content]).map(flat).collect();
    let paths: BTreeSet<&String> = all.iter().flat_map(|it| it.keys()).collect();
    let differs =
        |path: &&String| all.windows(2).any(|pair| pair[0].get(*path) != pair[1].get(*path));
    paths.into_iter().filter(differs).cloned().collect()
}

/// These fields of a content; null where it has none.
fn fields(content: &Object, paths: &BTreeSet<String>) -> Object {
    let flat = event::flatten(content).unwrap_or_default();
    let value = |path: &String| flat.get(path).map_or(Value::Null, Leaf::to_json);
    paths.iter().map(|path| (path.clone(), value(path))).collect()
}
