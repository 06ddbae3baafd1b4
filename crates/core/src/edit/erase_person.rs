//! Erases a person from shared events, from their history, and from each office's private events.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::calendar::invalid;
use super::plan::{add_erased, add_kept, has_approvals};
use crate::approvals::{Approval, object};
use crate::command::{ErasePerson, PERSON_EVENTS_AT_ONCE};
use crate::disk::Table;
use crate::error::CommandError;
use crate::events::event::{self, Flat};
use crate::events::names::{HashedNames, NAMES_MAX, Names, TOKENS_MAX};
use crate::events::people::Search;
use crate::ledger::Ledger;
use crate::log::graph::Index;
use crate::model::{ErasurePlan, KeepReason, PersonErasureView};
use crate::retention::cleanup::{Cleanup, Completion};
use crate::statement::{Role, Statement};

/// Prefix of the [`Table::Meta`] rows that mark requests as done. The log cannot serve for this: a restored backup
/// brings the person back, and the request must then run again.
const DONE_ROWS: &[u8] = b"person-erased/";

pub(crate) fn erase(
    ledger: &mut Ledger,
    time: i64,
    request: &ErasePerson,
) -> Result<ErasurePlan, CommandError> {
    let names = prepare(ledger, &request.names)?;
    if request.uids.len() > PERSON_EVENTS_AT_ONCE {
        return Err(invalid("events", format!("expected at most {PERSON_EVENTS_AT_ONCE} events")));
    }
    let (rules, mut plan) = (ledger.retention_rules(), ErasurePlan::default());
    let (mut shared, mut private, mut labels) = (BTreeMap::new(), Vec::new(), BTreeSet::new());
    for uid in &request.uids {
        let (whole, merged) = (ledger.whole(uid), ledger.merged(uid));
        let search = Search::new(&names, &json(&whole));
        let in_log = is_in_log(ledger, uid, &names, &search);
        let is_readable = ledger.event(uid).is_some()
            && ledger.events.problem(&ledger.pages, &ledger.graph, uid).is_none();
        let (true, Ok(new_whole), Ok(new_merged)) =
            (is_readable, search.remove(&whole), search.remove(&merged))
        else {
            if in_log {
                add_kept(&mut plan, ledger, uid, KeepReason::Unavailable);
            }
            continue;
        };
        // Erasing the history is pointless if the same mention would be written again.
        let rewrites = in_log && (new_merged != merged || !search.mentions(&json(&merged)));
        let edits_private = ledger.own(uid).is_some() && new_whole != whole;
        let obstacle = if !rewrites && !edits_private {
            None
        } else if ledger.check_holds(&rules, uid).is_err() {
            Some(KeepReason::Held)
        } else if rewrites && ledger.check_supersedes_none(uid).is_err() {
            Some(KeepReason::Supersedes)
        } else if rewrites && has_approvals(ledger, uid) && !request.void_approvals.contains(uid) {
            Some(KeepReason::Approved)
        } else {
            None
        };
        if let Some(reason) = obstacle {
            add_kept(&mut plan, ledger, uid, reason);
            continue;
        }
        if search.is_in(uid)
            || [&new_whole, &new_merged].into_iter().any(|fields| search.mentions(&json(fields)))
        {
            add_kept(&mut plan, ledger, uid, KeepReason::Text);
        }
        if rewrites || edits_private {
            add_erased(&mut plan, ledger, uid);
            labels.insert(label(ledger, uid, &search));
        }
        if edits_private {
            private.push((uid, new_whole));
        }
        if rewrites {
            shared.insert(uid.clone(), new_merged);
        }
    }
    plan.approvals.retain(|uid| shared.contains_key(uid));
    if request.dry_run {
        return Ok(plan);
    }
    for (uid, fields) in private {
        ledger.reduce_own(uid, &fields)?;
    }
    if !shared.is_empty() {
        ledger.write_erasure(time, &shared.keys().cloned().collect())?;
    }
    ledger.audit("erased a person from events", &labels);
    for (uid, fields) in shared {
        ledger.rewrite(time, &uid, fields)?;
    }
    Ok(plan)
}

/// Asks every office to remove the person from its private events.
pub(crate) fn request(
    ledger: &mut Ledger,
    time: i64,
    names: &BTreeSet<String>,
) -> Result<PersonErasureView, CommandError> {
    prepare(ledger, names)?;
    let hashed = HashedNames::new(ledger.writer.salt(), names);
    let entry = ledger.write(&Statement::Cleanup(Cleanup::ErasePerson(hashed)), time)?;
    Ok(progress(ledger, ledger.graph.index(&entry).unwrap_or_default()))
}

pub(crate) fn list(ledger: &Ledger) -> Vec<PersonErasureView> {
    let requests = ledger.retention.person_requests.keys().filter(|at| ledger.counts(**at));
    requests.map(|at| progress(ledger, *at)).collect()
}

/// Repeats the erasures that this office had completed before it was restored from an older backup.
/// They must precede the replay of deliveries, so they cannot wait for the background scan.
pub(crate) fn repeat_completed(ledger: &mut Ledger) {
    let is_completed = |at: Index| {
        let results = ledger.retention.completions.get(&ledger.graph.node(at).hash);
        results
            .into_iter()
            .flatten()
            .any(|(result, _)| ledger.origin_of(*result) == ledger.origin())
    };
    let scans: Vec<_> =
        PrivateScan::open(ledger).filter(|scan| is_completed(scan.request)).collect();
    for mut scan in scans {
        while scan.batch(ledger) {}
    }
}

/// This office's pass over its private events for one request.
pub(super) struct PrivateScan {
    request: Index,
    names: Names,
    after: String,
    remaining: u64,
}

impl PrivateScan {
    pub(super) fn next(ledger: &Ledger) -> Option<Self> {
        Self::open(ledger).next()
    }

    fn open(ledger: &Ledger) -> impl Iterator<Item = Self> {
        let is_open = |at: Index| {
            ledger.counts(at) && ledger.pages.read(Table::Meta, &done_key(ledger, at)).is_none()
        };
        let requests = ledger.retention.person_requests.iter();
        requests.filter(move |(at, _)| ledger.may_write() && is_open(**at)).map(
            |(request, hashed)| Self {
                request: *request,
                names: Names::from_hashes(hashed),
                after: String::new(),
                remaining: 0,
            },
        )
    }

    /// Does one batch. Returns `None` when the scan is over.
    pub(super) fn advance(mut self, ledger: &mut Ledger, time: i64) -> Option<Self> {
        if !ledger.counts(self.request) || !ledger.may_write() {
            return None;
        }
        if self.batch(ledger) {
            return Some(self);
        }
        let request = ledger.signature(self.request).entry;
        let key = done_key(ledger, self.request);
        ledger.pages.put_as(Table::Meta, &key, &true);
        let completion = Cleanup::PersonErased(Completion { request, remaining: self.remaining });
        if let Err(error) = ledger.write(&Statement::Cleanup(completion), time) {
            ledger.alarms.push(format!(
                "the result of person erasure {request:?} was not recorded: {error}"
            ));
        }
        None
    }

    /// Edits the next private events. Returns false if there were none.
    fn batch(&mut self, ledger: &mut Ledger) -> bool {
        let mut uids: Vec<String> = Vec::new();
        ledger.pages.each(Table::Own, self.after.as_bytes(), |uid, _| {
            if uid != self.after.as_bytes() {
                uids.push(String::from_utf8_lossy(uid).into_owned());
            }
            uids.len() < PERSON_EVENTS_AT_ONCE
        });
        let (rules, by) = (ledger.retention_rules(), ledger.signature(self.request));
        let (mut changed, mut remaining) = (BTreeSet::new(), BTreeSet::new());
        for uid in &uids {
            let mut fields = ledger.whole(uid);
            let search = Search::new(&self.names, &json(&fields));
            if let Ok(reduced) = search.remove(&fields)
                && reduced != fields
                && ledger.own(uid).is_some_and(|own| own.created <= by.time)
                && ledger.holds_on(&rules, uid).is_empty()
                && ledger.reduce_own(uid, &reduced).is_ok()
            {
                changed.insert(label(ledger, uid, &search));
                fields = ledger.whole(uid);
            }
            if search.is_in(uid) || search.mentions(&json(&fields)) {
                remaining.insert(label(ledger, uid, &search));
            }
        }
        let request = by.entry;
        ledger.audit(
            &format!("erased the person of request {request:?} from private events"),
            &changed,
        );
        ledger.audit(
            &format!("kept private events that mention the person of request {request:?}"),
            &remaining,
        );
        self.remaining += remaining.len() as u64;
        uids.pop().map(|last| self.after = last).is_some()
    }
}

/// Validates a request. If operators erase themselves, the new entries must not carry their name.
fn prepare(ledger: &mut Ledger, names: &BTreeSet<String>) -> Result<Names, CommandError> {
    ledger.check_admin("erase a person")?;
    if !HashedNames::new([0; 16], names).is_sound() {
        return Err(invalid(
            "person",
            format!("expected 1 to {NAMES_MAX} names or addresses of 1 to {TOKENS_MAX} words"),
        ));
    }
    let names = Names::new(names);
    if let Some(person) = ledger.person.as_mut().filter(|person| names.contains(&person.name)) {
        person.name.clear();
    }
    Ok(names)
}

/// Whether the person wrote, or is mentioned in, an entry that no erasure covers yet.
fn is_in_log(ledger: &Ledger, uid: &str, names: &Names, current: &Search<'_>) -> bool {
    let about = ledger.events.about(uid);
    let past = ledger.events.past(&ledger.pages, &about).into_iter();
    past.filter(|at| !ledger.is_erased(&about, &[*at])).any(|at| {
        let content = Value::Object(match ledger.statement(at) {
            Some(Statement::Edit(edit)) => event::unflatten(
                edit.fields.iter().filter_map(|(path, leaf)| Some((path, leaf.as_ref()?))),
            ),
            Some(Statement::Approval(Approval::Propose(proposal))) => object(&proposal.content),
            Some(Statement::Approval(Approval::Approve(approval))) => object(&approval.content),
            _ => Default::default(),
        });
        ledger.person_of(at).is_some_and(|author| names.contains(&author))
            || current.mentions(&content) && Search::new(names, &content).mentions(&content)
    })
}

fn progress(ledger: &Ledger, request: Index) -> PersonErasureView {
    let by = ledger.signature(request);
    let results = ledger.retention.completions.get(&by.entry).into_iter().flatten();
    let results: BTreeMap<_, u64> = results
        .filter(|(at, _)| ledger.counts(**at))
        .map(|(at, count)| (ledger.origin_of(*at), *count))
        .collect();
    let tips: Vec<Index> = ledger.graph.tips().collect();
    let (mut pending, mut remaining) = (Vec::new(), BTreeMap::new());
    for (office, member) in ledger.roster().members() {
        match results.get(&ledger.roster().origin(&ledger.graph, *office, &tips)) {
            None if member.roles != [Role::Auditor] => pending.push(member.name.clone()),
            None | Some(0) => {}
            Some(count) => drop(remaining.insert(member.name.clone(), *count)),
        }
    }
    pending.sort();
    PersonErasureView { by, pending, remaining }
}

/// Identifies an event in the audit log: by its UID, or by its hash if the UID names the person.
fn label(ledger: &Ledger, uid: &str, search: &Search<'_>) -> String {
    if search.is_in(uid) || search.is_in(&uid.replace(['-', '_', '.'], " ")) {
        hex::encode(ledger.events.about(uid).0)
    } else {
        uid.to_owned()
    }
}

fn done_key(ledger: &Ledger, request: Index) -> Vec<u8> {
    [DONE_ROWS, &ledger.graph.node(request).hash.0[..]].concat()
}

fn json(fields: &Flat) -> Value {
    Value::Object(event::unflatten(fields))
}
