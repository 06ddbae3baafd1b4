//! The commands that record and retract an office's implementation of a policy.
//!
//! A sign-off is a signed entry that names one adopted version. A policy can request sign-offs by due dates, and a sign-off
//! answers some of those requests. Users name a version by its digest.

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::EntryHash;
use fasti_base::warning::{Warning, WarningKind};
use fasti_model::status_words::standing_words;
use fasti_model::{
    AnswerRequests, AnsweredRequests, DutyView, PolicyView, RequestView, RetractSignOff,
    SignOffView,
};
use fasti_policy::duties::{Request, may_sign};
use fasti_policy::{DutyState, documents};
use fasti_replication::bodies::receipts::{NOTE_BYTES_MAX, SignOff};
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Replica;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::record::sign_offs::Signed;
use fasti_state::rules::record::versions::{Listing, PolicyVersion, PolicyVersions};
use fasti_state::rules::{history, permissions, policies};

use crate::transaction::{Record, Transaction};

/// Signs off a version. If this office has already done so for the same requests, returns that sign-off and writes nothing.
pub fn sign_off(
    tx: &mut Transaction<'_>,
    AnswerRequests { sign_off: input, requests: names }: AnswerRequests,
) -> Result<AnsweredRequests, CommandError> {
    let log = tx.log();
    let note = check_note(&input.note)?;
    let record = find_with_version(tx, &input.policy, input.version.as_deref())?;
    let policy = record.view();

    let current = version_in_effect(&record)?;
    let version = select(record.versions(), current, policy, input.version.as_deref())?;
    let requests = requests_to_answer(&record, version, &names)?;

    // Look for a sign-off of this version that already answers all of these requests.
    let earlier = own(&record).find(|signed| {
        version.sign_offs.contains(&signed.at)
            && requests.iter().all(|request| record.answers(signed, request))
    });
    let earlier = earlier.map(|signed| (signed.at, signed.note.clone()));

    // The response describes the state before the new entry.
    let id = policy.policy.clone();
    let uid = policy.uid.clone();
    let digest = version.digest.clone();
    let documents = documents::in_event(&version.content);
    let request_ids = Vec::from_iter(requests.iter().map(|request| request.id.clone()));
    let duties = Vec::from_iter(requests.iter().map(|request| own_duty(&record, request)));
    let missed = if names.is_empty() { missed_requests(&id, &duties) } else { None };
    let answered = duties.into_iter().map(request_view).collect();
    let open = other_open_requests(&record, &requests);

    let repeated = earlier.is_some();
    let (at, note) = if let Some(earlier) = earlier {
        earlier
    } else {
        tx.require_confirmation(missed.into_iter().collect())?;
        let sign_off = statement(log, &uid, version, &note)?;
        let at = append(tx, sign_off, request_ids)?;
        (at, Some(note).filter(|note| !note.is_empty()))
    };

    let by = history::signature(tx.log(), at);
    let sign_off = SignOffView { policy: id, uid, version: digest, by, note, repeated };
    Ok(AnsweredRequests { sign_off, answered, open, documents, _non_exhaustive: () })
}

/// Retracts this office's last sign-off, and returns it.
pub fn retract(
    tx: &mut Transaction<'_>,
    RetractSignOff { policy, note, condition }: RetractSignOff,
) -> Result<SignOffView, CommandError> {
    let note = check_note(&note)?;
    let record = find(tx, &policy)?;
    let policy = record.view().policy.clone();
    let signed = own(&record).last().ok_or_else(|| {
        CommandError::NotAllowed(format!(
            "this office has no sign-off of policy {policy:?} to retract"
        ))
    })?;

    let versions = record.versions();
    let version = versions.signed(signed).map(|position| versions.listed[position].digest.clone());
    let view = SignOffView {
        policy,
        uid: record.uid.clone(),
        version: version.unwrap_or_default(),
        by: history::signature(tx.log(), signed.at),
        note: signed.note.clone(),
        repeated: false,
    };

    let entry = view.by.entry.to_string();
    if !condition.holds(Some(&entry)) {
        return Err(CommandError::Precondition { now: Some(entry) });
    }

    let retraction = SignOff { uid: view.uid.clone(), entries: vec![view.by.entry], note };
    tx.append(Record::retraction(retraction))?;
    Ok(view)
}

/// Writes a sign-off that names the requests that it answers.
fn append(
    tx: &mut Transaction<'_>,
    sign_off: SignOff,
    request_ids: Vec<String>,
) -> Result<Index, CommandError> {
    let entry = tx.append(Record::answer(sign_off, request_ids))?;
    Ok(tx.log().graph().index(&entry).unwrap_or_default())
}

/// The adopted version, if this office may sign it off today.
fn version_in_effect<'a>(record: &'a PolicyRecord<'_>) -> Result<&'a PolicyVersion, CommandError> {
    let versions = record.versions();
    let timeline = record.timeline();
    let office = record.scope.state.log.origin();
    if let Some(position) = versions.adopted
        && may_sign(timeline, &office, record.today)
    {
        return Ok(&versions.listed[position]);
    }

    let problem = match timeline.covers(&office, record.today) {
        true => format!(
            "has no version in effect to sign off ({})",
            standing_words(Some(record.stage())).of(timeline.standing(&office, record.today))
        ),
        false => "does not apply to this office".into(),
    };
    Err(CommandError::NotAllowed(format!("policy {:?} {problem}", record.view().policy)))
}

/// A version's requests with these names. Without names, its current ones.
fn requests_to_answer(
    record: &PolicyRecord<'_>,
    version: &PolicyVersion,
    names: &[String],
) -> Result<Vec<Request>, CommandError> {
    let mut requests = Request::all(&version.content);
    let is_unknown = |name: &&String| requests.iter().all(|request| request.name() != **name);
    if let Some(name) = names.iter().find(is_unknown) {
        let known = Vec::from_iter(requests.iter().map(Request::name));
        return Err(invalid(
            "requests",
            format!("there is no sign-off request {name:?}; the requests are {known:?}"),
        ));
    }

    requests.retain(|request| match names.is_empty() {
        true => request.is_current(record.timeline(), record.today),
        false => names.contains(&request.name()),
    });
    Ok(requests)
}

/// The adopted version's open and overdue requests, apart from the answered ones.
fn other_open_requests(record: &PolicyRecord<'_>, answered: &[Request]) -> Vec<RequestView> {
    let all = record.adopted().into_iter().flat_map(|adopted| Request::all(adopted.content()));
    all.filter(|request| answered.iter().all(|other| other.id != request.id))
        .map(|request| own_duty(record, &request))
        .filter(|duty| matches!(duty.state, DutyState::Open | DutyState::Overdue))
        .map(request_view)
        .collect()
}

fn own_duty(record: &PolicyRecord<'_>, request: &Request) -> DutyView {
    record.duty(record.scope.state.log.origin(), request, record.today)
}

fn request_view(DutyView { request, due, .. }: DutyView) -> RequestView {
    RequestView { request, due, _non_exhaustive: () }
}

/// A sign-off that names a version by the entries that last produced it.
fn statement(
    log: &Replica,
    uid: &str,
    version: &PolicyVersion,
    note: &str,
) -> Result<SignOff, CommandError> {
    let source = version.sources.last().into_iter().flatten();
    let mut entries: Vec<EntryHash> = source.map(|at| log.graph().node(*at).hash).collect();
    entries.sort();

    let sign_off = SignOff { uid: uid.to_owned(), entries, note: note.to_owned() };
    if !sign_off.is_well_formed() {
        let problem = "the version has too many concurrent edits; edit or approve it first";
        return Err(invalid("version", problem));
    }
    Ok(sign_off)
}

/// The effect of a sign-off that names no request, and so would answer missed ones together with the latest.
fn missed_requests(id: &str, answered: &[DutyView]) -> Option<Warning> {
    let (latest, earlier) = answered.split_last()?;
    let missed =
        earlier.iter().filter(|duty| matches!(duty.state, DutyState::Overdue | DutyState::Missed));
    let missed = Vec::from_iter(missed.map(|duty| format!("{} (due {})", duty.request, duty.due)));
    (!missed.is_empty()).then(|| {
        Warning::new(WarningKind::MissedRequests, format!(
            "this sign-off of {id:?} also answers earlier requests that this office missed, which then count as signed late: {}; a sign-off that names only the request {} leaves them unanswered",
            missed.join(", "),
            latest.request
        ))
    })
}

/// This office's valid sign-offs, oldest first.
fn own<'a>(record: &'a PolicyRecord<'_>) -> impl Iterator<Item = &'a Signed> {
    let all = record.sign_offs(record.scope.state.log.origin(), record.today);
    all.filter(|signed| signed.retraction.is_none())
}

fn check_note(note: &str) -> Result<String, CommandError> {
    match note.trim() {
        note if note.len() <= NOTE_BYTES_MAX => Ok(note.to_owned()),
        note => Err(invalid(
            "note",
            format!("expected at most {NOTE_BYTES_MAX} bytes, found {}", note.len()),
        )),
    }
}

/// The policy with an ID, if it can be signed off.
fn find<'a>(tx: &'a Transaction<'_>, id: &str) -> Result<PolicyRecord<'a>, CommandError> {
    let state = tx.state();
    let copy = policies::find(state, id)?;
    if copy.event.policy().is_none() && !policies::has_approvals(state.calendars, &copy.uid) {
        return Err(CommandError::UnknownPolicy(id.to_owned()));
    }
    if permissions::check_public(state, &copy.uid).is_err() {
        return Err(CommandError::NotAllowed(format!(
            "policy {:?} is private, and all offices can read a sign-off; make it public first",
            policies::label(state, &copy.uid)
        )));
    }
    Ok(PolicyRecord::of(state, copy))
}

/// Like [`find`], but lists the earlier versions only if the digest may name one. Each costs the parsing of an approval.
fn find_with_version<'a>(
    tx: &'a Transaction<'_>,
    id: &str,
    digest: Option<&str>,
) -> Result<PolicyRecord<'a>, CommandError> {
    let mut record = find(tx, id)?;
    record.listing = Listing::Signable;

    let versions = record.versions();
    let latest = versions.latest.map(|position| versions.listed[position].digest.as_str());
    if digest.is_none() || digest == latest { Ok(record) } else { find(tx, id) }
}

/// The requested version. An office may sign off one that was replaced after the user read it.
fn select<'a>(
    versions: &'a PolicyVersions,
    current: &'a PolicyVersion,
    policy: &PolicyView,
    digest: Option<&str>,
) -> Result<&'a PolicyVersion, CommandError> {
    // The digest that users see for the version in effect. It is the working copy's, unless that differs or is disputed.
    let shown = if policy.changed || policy.disputed { &current.digest } else { &policy.version };
    let Some(digest) = digest.filter(|digest| digest != shown) else { return Ok(current) };
    versions.listed.iter().rev().find(|version| version.digests.contains(digest)).ok_or_else(|| {
        let problem = format!(
            "{digest:?} is not an approved or published version of policy {:?}; version {shown} is in effect",
            policy.policy
        );
        invalid("version", problem)
    })
}
