//! Refuses a change to a policy that is malformed or contradicts itself.
//!
//! Only the values that a request changes are checked. It can always repeat a stored value, or clear it.

use fasti_base::error::{CommandError, Object, invalid};
use fasti_events::event::{self, FieldEdits, Flat, Leaf, LeafExt as _};
use fasti_events::policy_terms::Policy;
use fasti_events::status::Status;
use fasti_policy::fields::{AMENDMENTS, CUSTOM, END, Kind, MOVES, START, TERMS, Term};
use fasti_policy::mistakes::{self, BASIC_TERMS};
use fasti_policy::{
    NO_END, PolicyEvent, PolicyKind, STATUS, Standing, amendments, dating, marks, parse_day, paths,
};
use fasti_state::State;
use fasti_state::calendars::documents::edit_of;
use fasti_state::rules::history;
use fasti_state::rules::record::PolicyRecord;

use super::change::Change;
use super::target::EditTarget;

/// The members of `fasti:policy` that are no terms.
const OTHER_MEMBERS: [&str; 3] = ["type", "payload", "verbatim"];

/// The facts about a request that its edits do not show.
pub(super) struct Checks<'a> {
    publication: Option<&'a PolicyEvent>,
    /// The basic terms that the request has, even with their stored values.
    stated: Vec<&'static str>,
}

impl<'a> Checks<'a> {
    /// `None` if the change only restores stored values, or if its sender cannot answer a refusal.
    pub(super) fn of(change: &Change<'a>) -> Option<Self> {
        match change {
            Change::Publish(publication) | Change::Adopt { publication, .. } => {
                Some(Self { publication: Some(*publication), stated: publication.stated.clone() })
            }
            // A file's column mapping has already decided which cells are the days and the title.
            Change::PolicyRow { publication, .. } => {
                let stated = BASIC_TERMS.iter().map(|term| term.name).collect();
                Some(Self { publication: Some(*publication), stated })
            }
            Change::Replace(event) | Change::ReplaceFromFile(event) | Change::Patch(event) => {
                Some(Self { publication: None, stated: basic_terms_in(event) })
            }
            _ => None,
        }
    }

    /// Fails with the first mistake.
    pub(super) fn run(
        &self,
        state: State<'_>,
        target: &EditTarget<'_>,
        edits: &FieldEdits,
    ) -> Result<(), CommandError> {
        if let Some(publication) = self.publication {
            check_status(state, target.uid(), publication)?;
            check_removals(state, target, publication)?;
            if publication.clears_first_day() {
                return Err(invalid(START.name, "a policy needs a first day; omit this field"));
            }
        }

        for (path, leaf) in edits {
            if let Some(leaf) = leaf {
                check_member(path, leaf)?;
                self.check_value(target.fields(), path, leaf)?;
            }
        }
        check_moves(state, target, edits)?;
        check_cancellation(state, target, edits)
    }

    fn check_value(&self, stored: &Flat, path: &str, leaf: &Leaf) -> Result<(), CommandError> {
        let is_payload_field = path.starts_with(CUSTOM) || path.starts_with(event::AMENDMENTS);
        if !is_payload_field {
            return Ok(());
        }
        let Some((_, name)) = amendments::locate(path) else { return Ok(()) };
        let Some(problem) = mistakes::find(name, leaf, &self.stated) else { return Ok(()) };

        // A whole record with `fasti:from` repeats the stored values in a new amendment.
        let is_same_field =
            |path: &str| amendments::locate(path).is_some_and(|(_, other)| other == name);
        let is_stored = stored.iter().any(|(path, old)| is_same_field(path) && old.means(leaf));
        if is_stored { Ok(()) } else { Err(invalid(&paths::name(name), problem)) }
    }
}

fn basic_terms_in(event: &Object) -> Vec<&'static str> {
    let present = BASIC_TERMS.iter().filter(|term| term.value(event).is_some());
    present.map(|term| term.name).collect()
}

/// Refuses a value in a part of `fasti:policy` that nothing reads, such as `fasti:policy/end_date`, and a first or last day
/// that is no date. Only an edit of the event can write those.
fn check_member(path: &str, leaf: &Leaf) -> Result<(), CommandError> {
    let in_policy = path.strip_prefix(Policy::FIELD).and_then(|rest| rest.strip_prefix('/'));
    let Some(in_policy) = in_policy else { return Ok(()) };

    if let Some(term) = path.strip_prefix(CUSTOM).and_then(Term::named) {
        // A publication stores its placeholder for "no end" there.
        let is_placeholder =
            term.kind == Kind::LastDay && matches!(leaf.as_str(), Some(NO_END | ""));
        if is_placeholder {
            return Ok(());
        }
        let place = if term.member.is_empty() { term.name.to_owned() } else { term.path() };
        return Err(invalid(path, format!("this is no custom field; set {place}")));
    }

    let member = paths::name(in_policy);
    if [START.member, END.member].contains(&member.as_str()) {
        return dating::day(path, &leaf.to_json()).map(drop);
    }

    let is_known =
        OTHER_MEMBERS.contains(&member.as_str()) || TERMS.iter().any(|term| term.member == member);
    if is_known || marks::is_mark(path) {
        return Ok(());
    }
    let terms = TERMS.iter().filter(|term| term.is_delivered() && !term.member.is_empty());
    let known = Vec::from_iter(terms.map(|term| term.member)).join(", ");
    Err(invalid(path, format!("unknown member; expected {known}, or a custom field in payload")))
}

/// Refuses a `fasti:status`, unless the sender may have received it. A cancellation already says what any status could ask for.
fn check_status(
    state: State<'_>,
    uid: &str,
    publication: &PolicyEvent,
) -> Result<(), CommandError> {
    let Some(status) = &publication.status else { return Ok(()) };
    let status = status.as_str().unwrap_or_default();
    if publication.kind == PolicyKind::Cancel || delivered_statuses(state, uid).contains(&status) {
        return Ok(());
    }
    let remedy = mistakes::status_remedy(status);
    Err(invalid(STATUS, format!("only Fasti sets this field; {remedy}")))
}

/// A policy's statuses at this office, and `proposed`, which a system's record can still have after the approval.
fn delivered_statuses(state: State<'_>, uid: &str) -> Vec<&'static str> {
    let Some(record) = PolicyRecord::now(state, uid).existing() else { return Vec::new() };

    let mut statuses = vec!["proposed"];
    for timeline in [record.timeline(), record.working_timeline()] {
        statuses.extend(match timeline.nearest_standing(&state.log.origin(), record.today) {
            Standing::Cancelled => Some("cancelled"),
            Standing::Suspended => Some("suspended"),
            Standing::Superseded => Some("superseded"),
            Standing::NotApplicable => Some("not_applicable"),
            Standing::InForce | Standing::Upcoming | Standing::Ended | Standing::Draft => None,
        });
    }
    statuses
}

/// Refuses to remove an amendment that the policy never had, because the intended one would stay. A removal can be repeated.
fn check_removals(
    state: State<'_>,
    target: &EditTarget<'_>,
    publication: &PolicyEvent,
) -> Result<(), CommandError> {
    if !publication.terms.contains_key(AMENDMENTS.member) {
        return Ok(());
    }
    let present = target.current().map(|copy| copy.event.object());
    let Ok(dated) = dating::Dated::of(publication, present) else { return Ok(()) };
    let existing = present.map(amendments::all).unwrap_or_default();

    for (day, fields) in dated.amendments {
        if fields.is_some() || existing.contains_key(&day) {
            continue;
        }

        let is_of_day = |path: &str| amendments::locate(path).is_some_and(|(from, _)| from == day);
        let entries = history::edits(state, target.uid()).into_iter();
        let mut edits = entries.filter_map(|at| edit_of(state.log.graph(), at));
        if !edits.any(|edit| edit.fields.iter().any(|(path, _)| is_of_day(path))) {
            let problem = format!("there is no amendment from {day} to remove");
            return Err(invalid(AMENDMENTS.name, problem));
        }
    }
    Ok(())
}

/// Refuses edits that move a meeting which does not exist.
fn check_moves(
    state: State<'_>,
    target: &EditTarget<'_>,
    edits: &FieldEdits,
) -> Result<(), CommandError> {
    let is_move = |path: &String| Term::at(path).is_some_and(|term| term.name == MOVES.name);
    if !edits.keys().any(is_move) {
        return Ok(());
    }

    let before = event::unflatten(target.fields());
    let after = event::unflatten(&event::edited(target.fields().clone(), edits));
    let record = PolicyRecord::now(state, target.uid());
    mistakes::check_moves(&before, &after, record.version_to_restore())
}

/// Refuses edits that cancel an existing policy from today, and also give it a later last day.
fn check_cancellation(
    state: State<'_>,
    target: &EditTarget<'_>,
    edits: &FieldEdits,
) -> Result<(), CommandError> {
    let new_text = |path: &str| edits.get(path)?.as_ref()?.as_str();
    let cancels = Status::FIELDS.iter().any(|field| new_text(field) == Some(Status::CANCELED));
    if !cancels || target.current().is_none() {
        return Ok(());
    }
    let Some(last_day) = new_text(&END.path()).and_then(parse_day) else { return Ok(()) };

    // A whole record repeats the adopted day, even if a pending change has another.
    if PolicyRecord::now(state, target.uid()).timeline().last == Some(last_day) {
        return Ok(());
    }
    mistakes::check_cancellation(last_day, state.calendars.today())
}
