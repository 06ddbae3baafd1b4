//! The commands that record and retract an office's implementation of a policy.

use fasti_base::error::{CommandError, invalid};
use fasti_base::ids::EntryHash;
use fasti_policy::duties::{Request, may_sign};
use fasti_policy::{DutyState, TIMELINES, documents};
use fasti_replication::bodies::receipts::{NOTE_BYTES_MAX, SIGN_OFFS, SignOff};

use crate::model::status_words::standing_words;
use crate::model::{
    AnswerRequests, AnsweredRequests, DutyView, PolicyView, RequestView, RetractSignOff,
    SignOffView,
};
use crate::state::rules::record::PolicyRecord;
use crate::state::rules::record::sign_offs::Signed;
use crate::state::rules::record::versions::{PolicyVersion, PolicyVersions};
use crate::state::rules::{history, permissions, policies};
use crate::write::transaction::{Record, Transaction};

pub(crate) fn sign_off(
    tx: &mut Transaction<'_>,
    AnswerRequests { sign_off: input, requests: names }: AnswerRequests,
) -> Result<AnsweredRequests, CommandError> {
    let log = tx.log();
    log.levels().require(log.graph(), SIGN_OFFS)?;
    let (note, record) = (check_note(&input.note)?, find(tx, &input.policy)?);
    let (policy, versions, timeline) = (record.view(), record.versions(), record.timeline());
    let (origin, today) = (log.origin(), record.today);
    let current =
        versions.adopted.filter(|_| may_sign(timeline, &origin, today)).ok_or_else(|| {
            let problem = match timeline.covers(&origin, today) {
                true => format!(
                    "has no version in effect to sign off ({})",
                    standing_words(Some(record.stage())).of(timeline.standing(&origin, today))
                ),
                false => "does not apply to this office".into(),
            };
            CommandError::NotAllowed(format!("policy {:?} {problem}", policy.policy))
        })?;
    let version = select(versions, &versions.listed[current], policy, input.version.as_deref())?;
    let mut answered = Request::all(&version.content);
    if let Some(name) =
        names.iter().find(|name| answered.iter().all(|request| request.name() != **name))
    {
        let known = Vec::from_iter(answered.iter().map(Request::name));
        return Err(invalid(
            "requests",
            format!("there is no sign-off request {name:?}; the requests are {known:?}"),
        ));
    }
    answered.retain(|request| match names.is_empty() {
        true => request.is_current(timeline, today),
        false => names.contains(&request.name()),
    });
    let earlier = own(&record).find(|signed| {
        version.sign_offs.contains(&signed.at)
            && answered.iter().all(|request| record.answers(signed, request))
    });
    let earlier = earlier.map(|signed| (signed.at, signed.note.clone()));
    let ids = Vec::from_iter(answered.iter().map(|request| request.id.clone()));
    let duty = |request: &Request| record.duty(origin, request, today);
    let unnamed = Vec::from_iter(answered.iter().filter(|_| names.is_empty()).map(duty));
    let view = |DutyView { request, due, .. }| RequestView { request, due };
    let requests = record.adopted().into_iter().flat_map(|adopted| Request::all(adopted.content()));
    let others = requests.filter(|other| !ids.contains(&other.id));
    let open = others.map(|request| duty(&request));
    let open = open.filter(|duty| matches!(duty.state, DutyState::Open | DutyState::Overdue));
    let (open, answered) =
        (open.map(view).collect(), answered.iter().map(duty).map(view).collect());
    let (uid, id, digest) = (policy.uid.clone(), policy.policy.clone(), version.digest.clone());
    let documents = documents::in_event(&version.content);
    let repeated = earlier.is_some();
    let (at, note) = if let Some(earlier) = earlier {
        earlier
    } else {
        let source = version.sources.last().into_iter().flatten();
        let mut entries: Vec<EntryHash> = source.map(|at| log.graph().node(*at).hash).collect();
        entries.sort();
        let sign_off = SignOff { uid: uid.clone(), entries, note: note.clone() };
        if !sign_off.is_well_formed() {
            let problem = "the version has too many concurrent edits; edit or approve it first";
            return Err(invalid("version", problem));
        }
        let has_requests = log.levels().active() >= TIMELINES.level;
        let entry =
            tx.append(if has_requests { Record::answer(sign_off, ids) } else { sign_off.into() })?;
        (
            tx.log().graph().index(&entry).unwrap_or_default(),
            Some(note).filter(|note| !note.is_empty()),
        )
    };
    if let Some(warning) = missed_requests(&id, &unnamed) {
        tx.warn(warning);
    }
    let by = history::signature(tx.log(), at);
    let sign_off = SignOffView { policy: id, uid, version: digest, by, note, repeated };
    Ok(AnsweredRequests { sign_off, answered, open, documents })
}

/// Returns the retracted sign-off.
pub(crate) fn retract(
    tx: &mut Transaction<'_>,
    RetractSignOff { policy, note }: RetractSignOff,
) -> Result<SignOffView, CommandError> {
    let (note, record) = (check_note(&note)?, find(tx, &policy)?);
    let (policy, uid, versions) =
        (record.view().policy.clone(), record.uid.clone(), record.versions());
    let signed = own(&record).last().ok_or_else(|| {
        CommandError::NotAllowed(format!(
            "this office has no sign-off of policy {policy:?} to retract"
        ))
    })?;
    let version = versions.signed(signed).map(|position| versions.listed[position].digest.clone());
    let (by, signed_note) = (history::signature(tx.log(), signed.at), signed.note.clone());
    tx.append(Record::retraction(SignOff { uid: uid.clone(), entries: vec![by.entry], note }))?;
    Ok(SignOffView {
        policy,
        uid,
        version: version.unwrap_or_default(),
        by,
        note: signed_note,
        repeated: false,
    })
}

/// The warning for a sign-off that names no request, and so answers missed ones together with the latest.
fn missed_requests(id: &str, answered: &[DutyView]) -> Option<String> {
    let (latest, earlier) = answered.split_last()?;
    let missed =
        earlier.iter().filter(|duty| matches!(duty.state, DutyState::Overdue | DutyState::Missed));
    let missed = Vec::from_iter(missed.map(|duty| format!("{} (due {})", duty.request, duty.due)));
    (!missed.is_empty()).then(|| {
        format!(
            "this sign-off of {id:?} also answers earlier requests that this office missed, which then count as signed late: {}; a sign-off that names only the request {} leaves them unanswered",
            missed.join(", "),
            latest.request
        )
    })
}

/// This office's valid sign-offs, oldest first.
fn own<'a>(record: &'a PolicyRecord<'_>) -> impl Iterator<Item = &'a Signed> {
    let all = record.sign_offs(record.scope.log.origin(), record.today);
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

fn find<'a>(tx: &'a Transaction<'_>, id: &str) -> Result<PolicyRecord<'a>, CommandError> {
    let (log, calendars) = (tx.log(), tx.calendars());
    let copy = policies::find(log, calendars, id)?;
    if copy.event.policy().is_none() && !policies::has_approvals(calendars, &copy.uid) {
        return Err(CommandError::UnknownPolicy(id.to_owned()));
    }
    if permissions::check_public(calendars, &copy.uid).is_err() {
        return Err(CommandError::NotAllowed(format!(
            "policy {:?} is private, and all offices can read a sign-off; make it public first",
            policies::label(log, calendars, &copy.uid)
        )));
    }
    Ok(PolicyRecord::of(log, calendars, copy))
}

/// The requested version. An office may sign off one that was replaced after the user read it.
fn select<'a>(
    versions: &'a PolicyVersions,
    current: &'a PolicyVersion,
    policy: &PolicyView,
    digest: Option<&str>,
) -> Result<&'a PolicyVersion, CommandError> {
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
