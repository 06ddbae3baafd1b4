//! Applies a draft's edit of a policy's terms, which states the values that its author saw.
//!
//! The request has the fields before the edit (its base) and after it. Only their differences are written, and those are merged
//! with the changes that the author has not seen. For example, Ana's form shows the limit 50 and the title "Travel". While she
//! raises the limit to 60, Ben renames the policy. Her request repeats "Travel" in both versions, so his title stays.
//!
//! - A `draft` here is an Automerge draft, and is unrelated to a policy's stage "draft".
//! - The response tells the author whether each field was applied, awaits approval, or was dropped.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object, Written, invalid};
use fasti_model::EditTerms;
use fasti_policy::fields::{END, FROM, ID, REVIEW, START};
use fasti_policy::outcomes::OutcomeKind::{Applied, NotApplied};
use fasti_policy::sender_time::Sender;
use fasti_policy::term_edits::{Edited, pending_merge_warning, terms_on};
use fasti_policy::write_back::{Base, Salt};
use fasti_policy::{self as policy, FieldOutcome, PolicyEvent, PolicyKind, mistakes, paths};
use fasti_state::State;
use fasti_state::rules::{history, meetings};

use super::overtaken::Overtaken;
use super::write_back::{self, StartingRecord};
use super::{applying, seen_values, sender};
use crate::transaction::Transaction;

/// A [`Base`] has salted digests of values. An edit's base is never stored, so its salt need not be secret.
const SALT: Salt = Salt([0; 16]);

const TAKEN: &str = "another policy already has this ID. It may be a draft, await approval, or apply only to other offices";
const RESPELLED: &str = "this is another spelling of the field's value, so it changes nothing";
const ALONE: &str = "it applies to no changed field; set it in the same change as the fields";

/// The result of writing an edit's changes.
pub(super) struct Saved {
    pub(super) written: Written,
    pub(super) outcomes: Vec<FieldOutcome>,
}

/// Refuses an edit of a policy that the actor may not see, or from before an erasure.
pub(super) fn check(tx: &Transaction<'_>, request: &EditTerms) -> Result<(), CommandError> {
    // Values that were read before an erasure could bring erased text back.
    if request.erasures != erasure_count(tx.state()) {
        return Err(CommandError::Unavailable(
            "an erasure has arrived since the edit was read".into(),
        ));
    }
    meetings::check_visible(tx.state(), tx.actor(), &policy::uid(&request.policy))
}

/// The number of erasures and of requests to erase a person.
pub(super) fn erasure_count(state: State<'_>) -> u64 {
    (state.log.erasures().all().len() + state.calendars.retention().person_requests().count())
        as u64
}

/// Writes the differences between the request's base and its terms. The caller reports the outcomes.
pub(super) fn save(tx: &mut Transaction<'_>, request: &EditTerms) -> Result<Saved, CommandError> {
    let uid = policy::uid(&request.policy);
    let edited = edited_from(request.base.clone(), request)?;
    let Saved { written, mut outcomes } = if tx.event(&uid).is_ok() {
        // An author may still call their own policy new, for example after a lost response.
        if request.is_new && !is_created_by_actor(tx, &uid) {
            return Err(invalid(ID.name, TAKEN));
        }
        update(tx, request, &edited)?
    } else if request.is_new {
        create(tx, request)?
    } else {
        return Err(CommandError::UnknownPolicy(request.policy.clone()));
    };

    let ineffective = ineffective_changes(request, &edited, &outcomes);
    outcomes.extend(ineffective);
    outcomes.extend(edited.refused);
    Ok(Saved { written, outcomes })
}

/// The outcomes of the edited fields that have none in `outcomes`, and of directives that come without any change.
fn ineffective_changes(
    request: &EditTerms,
    edited: &Edited,
    outcomes: &[FieldOutcome],
) -> Vec<FieldOutcome> {
    let mut ineffective = Vec::new();
    for path in &edited.paths {
        if !outcomes.iter().any(|outcome| outcome.field == *path) {
            ineffective.push(NotApplied.of(path, Some(RESPELLED)));
        }
    }

    let has_changes = !edited.paths.is_empty() || !outcomes.is_empty();
    for directive in [FROM.name, REVIEW.name] {
        // A directive stays in a draft after it has applied to an earlier submit.
        let has_applied = request.base.get(directive) == request.terms.get(directive);
        if edited.record.contains_key(directive) && !has_changes && !has_applied {
            ineffective.push(NotApplied.of(directive, Some(ALONE)));
        }
    }
    ineffective
}

/// The changes that lead from `base` to the request's values.
fn edited_from(base: Object, request: &EditTerms) -> Result<Edited, CommandError> {
    let edited = Edited::between(&request.policy, base, request.terms.clone())?;
    edited.with_amendments(&request.draft.base_amendments, &request.draft.amendments)
}

fn create(tx: &mut Transaction<'_>, request: &EditTerms) -> Result<Saved, CommandError> {
    // The request has a base if the author's earlier edits of the policy were refused. All fields are new nevertheless.
    let Edited { mut record, paths, .. } = edited_from(Object::new(), request)?;
    record.insert(ID.name.into(), request.policy.as_str().into());
    let publication = PolicyEvent::new(PolicyKind::Start, record)?;

    let mut written = applying::apply(tx, &publication)?;
    written.warnings.extend(sender::warning(tx, &publication));
    written.pending |= !tx.policy(&written.uid).lifecycle.was_adopted();

    let outcomes = paths.iter().map(|path| Applied.of(path, None)).collect();
    Ok(Saved { written, outcomes })
}

/// Merges the changes in the same way as a write-back, which is an external system's edit of a record that was delivered to it.
fn update(
    tx: &mut Transaction<'_>,
    request: &EditTerms,
    edited: &Edited,
) -> Result<Saved, CommandError> {
    let kind = match request.draft.cancels {
        Some(true) => PolicyKind::Cancel,
        // Publishing its start reinstates a canceled policy.
        Some(false) => PolicyKind::Start,
        None => PolicyKind::Update,
    };
    let new_last_day = edited.record.get(END.name).and_then(|day| policy::parse_day(day.as_str()?));
    if let (PolicyKind::Cancel, Some(day)) = (kind, new_last_day) {
        mistakes::check_cancellation(day, tx.calendars().today())?;
    }

    let only_id = Object::from_iter([(ID.name.to_owned(), request.policy.as_str().into())]);
    let publication = PolicyEvent {
        kind,
        data: with_both_days(edited.record.clone(), &request.terms),
        ..PolicyEvent::new(PolicyKind::Update, only_id)?
    };
    let uid = publication.uid();

    // Describe everything that the author has seen.
    let mut base = base_of_draft(request, edited)?;
    base.appends = true;
    base.seen.extend(seen_values::stated(tx, &publication, edited));
    base.seen.extend(seen_values::merges(tx, &uid, &base.seen));

    let origin = StartingRecord {
        salt: SALT,
        delivered: &base,
        latest: &base,
        values: &edited.base,
        sender: Sender::default(),
    };
    if let Some(overtaken) = Overtaken::find(tx, &publication, &origin, &request.draft)? {
        let (written, outcomes) = overtaken.write(tx, &publication, &origin)?;
        return Ok(Saved { written, outcomes });
    }

    let write_back::Applied { mut written, outcomes, merges, .. } =
        write_back::apply(tx, &publication, origin)?;
    if written.pending {
        written.warnings.extend(merges.iter().filter_map(pending_merge_warning));
    }
    Ok(Saved { written, outcomes })
}

/// Adds the draft's other day to a record that edits one. If the edited day crosses a colleague's, the two schedules then clash.
fn with_both_days(mut record: Object, terms: &Object) -> Object {
    let names = [START.name, END.name];
    let edits_day = names.iter().any(|name| record.contains_key(*name));
    let [first, last] = names.map(|name| policy::parse_day(terms.get(name)?.as_str()?));
    let is_in_order = first.is_some() && first <= last;

    if edits_day && is_in_order {
        for name in names {
            record.insert(name.to_owned(), terms[name].clone());
        }
    }
    record
}

/// A draft shows the original terms and each amendment apart. So its base has the original terms, and for each edited amendment
/// the terms that the draft had on that day.
fn base_of_draft(request: &EditTerms, edited: &Edited) -> Result<Base, CommandError> {
    let draft = &request.draft;
    // A draft that reinstates the policy saw it canceled.
    let was_canceled = draft.cancels == Some(false);
    let mut base = Base::of_periods(SALT, &edited.base, was_canceled);

    let amended_days = edited.paths.iter().filter_map(|path| paths::split(path).0);
    for day in BTreeSet::from_iter(amended_days) {
        let terms = paths::flatten(terms_on(day, &request.base, &draft.base_amendments))?;
        base.terms_on.insert(day.to_owned(), Base::of_periods(SALT, &terms, false));
    }
    Ok(base)
}

pub(super) fn is_created_by_actor(tx: &Transaction<'_>, uid: &str) -> bool {
    let log = tx.log();
    let Some(&first_edit) = history::edits(tx.state(), uid).first() else { return false };

    // An empty name means the same as none.
    let creator = log.person_of(first_edit).filter(|name| !name.is_empty());
    let actor = tx.actor().name().filter(|name| !name.is_empty());
    log.origin_of(first_edit) == log.origin() && creator.as_deref() == actor
}
