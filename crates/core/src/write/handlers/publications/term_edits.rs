//! Applies an edit of a policy's terms that states the values which its author saw.

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{CommandError, Object, Written, invalid};
use fasti_events::event::LeafExt as _;
use fasti_events::event::{Leaf, unflatten};
use fasti_policy::fields::{FROM, ID, REVIEW};
use fasti_policy::outcomes::OutcomeKind::{Applied, NotApplied};
use fasti_policy::sender_time::{Sender, Sent};
use fasti_policy::term_edits::{
    Edited, pending_merge_warning, shown_amendments, terms_on, value_within,
};
use fasti_policy::write_back::{Base, History as _, Salt, record_of};
use fasti_policy::{self as policy, FieldOutcome, PolicyEvent, PolicyKind, amendments, paths};
use fasti_replication::log::graph::Index;
use fasti_replication::statement::annotation::Annotation;
use serde_json::Value;

use super::earlier_values::Earlier;
use super::{drafts, sender, write_back};
use crate::model::{DraftEdit, EditTerms};
use crate::query::views::terms::stated;
use crate::state::calendars::documents::edit_of;
use crate::state::rules::{history, meetings};
use crate::write::authorship::AuthorTime;
use crate::write::handlers::events;
use crate::write::transaction::Transaction;

/// The limit on the latest edits in which merges of seen values are found.
const MERGES_MAX: usize = 32;

/// An edit of a field: its entry, the value that it stored, and the value that its author sent before a merge.
type FieldWrite = (Index, Option<Leaf>, Option<Leaf>);

const TAKEN: &str = "another policy already has this ID. It may be a draft, await approval, or apply only to other offices";
const RESPELLED: &str = "this is another spelling of the field's value, so it changes nothing";
const ALONE: &str = "it applies to no changed field; set it in the same change as the fields";

pub(crate) fn edit(
    tx: &mut Transaction<'_>,
    mut request: EditTerms,
) -> Result<Written, CommandError> {
    if request
        .erasures
        .is_some_and(|known| known != drafts::erasure_count(tx.log(), tx.calendars()))
    {
        return Err(CommandError::Unavailable(
            "an erasure has arrived since the edit was read".into(),
        ));
    }
    let uid = policy::uid(&request.policy);
    meetings::check_visible(tx.log(), tx.calendars(), tx.actor(), &uid)?;
    if let Some(draft) = &request.draft {
        if !drafts::find(tx.log(), tx.calendars(), &request.policy, &draft.salts).entries.is_empty()
        {
            return Err(CommandError::AlreadyProcessed);
        }
        tx.set_next_salt(draft.salts.last().copied());
        restore_carriage_returns(tx, &mut request);
    }

    let edited = edited_from(request.base.clone(), &request)?;
    let (mut written, mut outcomes) = match (tx.event(&uid).is_ok(), request.is_new) {
        (false, true) => add(tx, &request)?,
        (false, false) => return Err(CommandError::UnknownPolicy(request.policy)),
        (true, true) if !is_own(tx, &uid) => return Err(invalid(ID.name, TAKEN)),
        (true, _) => change(tx, &request, &edited)?,
    };
    let is_silent = |path: &&String| !outcomes.iter().any(|stated| stated.field == **path);
    let mut rest = Vec::from_iter(
        edited.paths.iter().filter(is_silent).map(|path| (path.as_str(), RESPELLED)),
    );
    let directives = [FROM.name, REVIEW.name].into_iter().filter(|_| edited.paths.is_empty());
    rest.extend(
        directives.filter(|name| edited.record.contains_key(*name)).map(|name| (name, ALONE)),
    );
    outcomes.extend(rest.into_iter().map(|(path, reason)| NotApplied.of(path, Some(reason))));
    outcomes.extend(edited.refused);
    tx.report(outcomes, written.pending, &mut written.warnings);
    Ok(written)
}

/// A draft shows a lone CR as LF. Gives its edited base values their stored line ends, or each would be a colleague's change.
fn restore_carriage_returns(tx: &Transaction<'_>, request: &mut EditTerms) {
    let Some(event) = tx.working_copy(&policy::uid(&request.policy)) else { return };
    let with_line_feeds = |text: &str| text.replace("\r\n", "\n").replace('\r', "\n");

    for (name, stored) in policy::published(event.object()).unwrap_or_default() {
        let Some(base) = request.base.get_mut(&name) else { continue };
        let is_edited = request.terms.get(&name) != Some(&*base);
        let is_shown_as_base = stored.as_str().is_some_and(|text| *base == with_line_feeds(text));
        if is_edited && is_shown_as_base {
            *base = stored;
        }
    }
}

/// The changes that lead from `base` to the request's values.
fn edited_from(base: Object, request: &EditTerms) -> Result<Edited, CommandError> {
    let edited = Edited::between(&request.policy, base, request.terms.clone())?;
    match &request.draft {
        Some(draft) => edited.with_amendments(&draft.base_amendments, &draft.amendments),
        None => Ok(edited),
    }
}

fn add(
    tx: &mut Transaction<'_>,
    request: &EditTerms,
) -> Result<(Written, Vec<FieldOutcome>), CommandError> {
    // The author's earlier edits of the policy were refused, so all fields are new.
    let Edited { mut record, paths, .. } = edited_from(Object::new(), request)?;
    record.insert(ID.name.into(), request.policy.as_str().into());
    let mut publication = PolicyEvent::new(PolicyKind::Start, record)?;
    let (sender, first_new) = (load_sender(tx, &mut publication, request), tx.log().graph().len());
    tx.set_author_time(sender.time.map_or(AuthorTime::Now, AuthorTime::WithBase));
    let mut written = events::publish(tx, &publication)?;
    written.warnings.extend(sender::warning(tx, &publication));
    written.pending |= !tx.policy(&written.uid).lifecycle.was_adopted();
    sender::store(tx, &written.uid, sender, first_new);
    Ok((written, paths.iter().map(|path| Applied.of(path, None)).collect()))
}

fn change(
    tx: &mut Transaction<'_>,
    request: &EditTerms,
    edited: &Edited,
) -> Result<(Written, Vec<FieldOutcome>), CommandError> {
    let id = Object::from_iter([(ID.name.to_owned(), request.policy.as_str().into())]);
    let kind = match request.draft.as_ref().and_then(|draft| draft.cancels) {
        Some(true) => PolicyKind::Cancel,
        Some(false) => PolicyKind::Start,
        None => PolicyKind::Update,
    };
    let mut publication = PolicyEvent {
        kind,
        data: edited.record.clone(),
        ..PolicyEvent::new(PolicyKind::Update, id)?
    };
    let sender = load_sender(tx, &mut publication, request);

    let salt = Salt([0; 16]);
    let mut base = match &request.draft {
        Some(draft) => base_of_draft(salt, request, draft, edited)?,
        None => {
            let record = tx.policy(&publication.uid());
            let day = request.day.unwrap_or(record.today);
            let mut base = Base::of_values(salt, &edited.base, stated(&record), day);
            base.seen = shown_amendments(stated(&record), &request.timeline);
            base
        }
    };
    (base.appends, base.is_typed) = (true, request.is_typed);
    base.seen.extend(seen_values(tx, &publication, request, edited));
    base.seen.extend(merges_of_seen(tx, &publication.uid(), &base.seen));
    tx.set_incremental(request.is_incremental);
    let origin = write_back::Origin { salt, bases: [&base; 2], values: &edited.base, sender };
    let write_back::Applied { mut written, outcomes, merges, .. } =
        write_back::apply(tx, &publication, origin)?;
    if written.pending {
        written.warnings.extend(merges.iter().filter_map(pending_merge_warning));
    }
    Ok((written, outcomes))
}

/// A draft shows each period apart, so no amendment supplies its terms.
fn base_of_draft(
    salt: Salt,
    request: &EditTerms,
    draft: &DraftEdit,
    edited: &Edited,
) -> Result<Base, CommandError> {
    let is_cancelled = draft.cancels == Some(false);
    let mut base = Base::of_periods(salt, &edited.base, is_cancelled);

    let amended_days = edited.paths.iter().filter_map(|path| paths::split(path).0);
    for day in BTreeSet::from_iter(amended_days) {
        let terms = terms_on(day, &request.base, &draft.base_amendments);
        base.terms_on
            .insert(day.to_owned(), Base::of_periods(salt, &paths::flatten(terms)?, false));
    }
    Ok(base)
}

/// The stored form of each value that the author has seen in a changed field, by the path that the change writes.
fn seen_values(
    tx: &Transaction<'_>,
    publication: &PolicyEvent,
    request: &EditTerms,
    edited: &Edited,
) -> Vec<(String, Value)> {
    let from = edited.record.get(FROM.name).and_then(Value::as_str).and_then(policy::parse_day);
    let (history, mut all) = (Earlier::new(tx, publication, &edited.base), Vec::new());
    for path in &edited.paths {
        let seen = request.seen.iter().filter_map(|(name, value)| value_within(name, value, path));
        for value in seen.chain([edited.base.get(path).map_or(Value::Null, Leaf::to_json)]) {
            let stored =
                Leaf::of(&value).and_then(|leaf| history.stored_form(paths::split(path).1, &leaf));
            all.push((paths::target(path, from), stored.unwrap_or(value)));
        }
        // The author has seen the members of an object that the edit replaces.
        let base = edited.base.iter().map(|(name, leaf)| (name, leaf.to_json()));
        let members = base.chain(request.seen.iter().map(|(name, value)| (name, value.clone())));
        let prefix = format!("{path}/");
        let members = members.filter(|(name, _)| name.starts_with(&prefix));
        all.extend(members.map(|(name, value)| (paths::target(name, from), value)));
    }
    all
}

/// The latest values that only merge seen values with each other, by the path of those.
fn merges_of_seen(
    tx: &Transaction<'_>,
    uid: &str,
    seen: &[(String, Value)],
) -> Vec<(String, Value)> {
    let (log, mut writes) = (tx.log(), BTreeMap::<String, Vec<_>>::new());
    for at in history::edits(log, tx.calendars(), uid).into_iter().rev().take(MERGES_MAX) {
        let mut notes = Annotation::read(log.graph(), at).fields;
        for (path, leaf) in edit_of(log.graph(), at).into_iter().flat_map(|edit| edit.fields) {
            let sent = notes.remove(&path).and_then(|note| note.own);
            writes.entry(path).or_default().push((at, leaf, sent));
        }
    }
    let merge = |(path, writes): (&String, &Vec<FieldWrite>)| {
        let (day, name) = amendments::locate(path)?;
        let target = |leaf: Option<&Leaf>| {
            let value = leaf?.to_json();
            seen.iter()
                .find(|(target, seen)| paths::split(target).1 == name && *seen == value)
                .map(|(target, _)| target)
        };
        let count =
            writes.iter().take_while(|(_, _, sent)| target(sent.as_ref()).is_some()).count();
        // The value before a merge can itself be a merge of concurrent edits, which no entry has.
        let starts_from_seen = |(first, ..): &(Index, _, _)| {
            let before = history::fields_at(log, tx.calendars(), uid, |at| at < *first);
            before.is_some_and(|fields| {
                // A field that is new to an amendment was merged with the preceding period's value.
                let event = unflatten(&fields);
                let terms = record_of(&amendments::on(&event, day), &event);
                target(fields.get(path).or(terms.get(name))).is_some()
            })
        };
        let has_seen_result =
            writes[..count].iter().any(|(_, leaf, _)| target(leaf.as_ref()).is_some());
        (has_seen_result || starts_from_seen(writes[..count].last()?)).then_some(())?;
        Some((target(writes[0].2.as_ref())?.clone(), writes[0].1.as_ref()?.to_json()))
    };
    writes.iter().filter_map(merge).collect()
}

/// The base says what the author has seen, so the time counts only against changes that it lacks.
fn load_sender(tx: &Transaction<'_>, publication: &mut PolicyEvent, request: &EditTerms) -> Sender {
    if let Some(seconds) = request.time {
        Sent { time: seconds.saturating_mul(1_000_000), source: String::new(), is_delivery: false }
            .add_to(publication);
    }
    Sender { source: None, ..sender::load(tx, publication, Some(0)).unwrap_or_default() }
}

/// Whether the actor created the policy.
fn is_own(tx: &Transaction<'_>, uid: &str) -> bool {
    let log = tx.log();
    history::edits(log, tx.calendars(), uid).first().is_some_and(|at| {
        let person = log.person_of(*at).filter(|name| !name.is_empty());
        log.origin_of(*at) == log.origin()
            && person.as_deref() == tx.actor().name().filter(|name| !name.is_empty())
    })
}
