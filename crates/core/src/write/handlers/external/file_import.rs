//! Imports one event or policy from a file.
//!
//! A *source* is a list that is imported repeatedly, such as a spreadsheet. For each of its rows, this node keeps a [`SourceRow`]
//! under the row's *key*: its UID or policy ID. That has the stored event's UID, and a *baseline* with the hashes of the last
//! imported cells, so that the next import applies only the cells that changed. A row is *foreign* if it matched an event that
//! its source does not own.
//!
//! A policy's row describes one [`Period`]: its original terms, its current ones, or an *amendment*, which changes them from a day.

mod changed_ids;
mod destroyed;
mod lifecycle;
mod period;
mod placement;
mod policy_cells;
mod source;

use std::collections::{BTreeMap, BTreeSet};

use fasti_base::error::{CommandError, Condition, Object, invalid};
use fasti_base::person::Tag;
use fasti_calendar::Zone;
use fasti_calendar::ical::KEPT;
use fasti_calendar::merge::{self, Note};
use fasti_events::attachments;
use fasti_events::meeting::has_participants;
use fasti_events::origin::INVITE;
use fasti_events::parsed::Event;
use fasti_events::place::{CALENDAR, KNOWN_AS};
use fasti_events::privacy::Privacy;
use fasti_events::status::Status;
use fasti_policy::fields::{AMENDMENTS, FROM, REVIEW, Term};
use fasti_policy::marks::DRAFT;
use fasti_policy::timeline::{Standing, Timeline};
use fasti_policy::{self as policy, PolicyEvent, PolicyKind, outcomes};
use jiff::Timestamp;
use jiff::civil::DateTime;
use serde_json::{Value, json};

use self::lifecycle::Offer;
use self::period::Period;
use self::placement::{Destination, Placement};
use self::policy_cells::Selection;
use self::source::{Source, other_office};
use crate::model::{
    ItemContext, ItemImport, ItemImported, Predictions, RowStatus, SourceItem, SourceOutcome,
};
use crate::query::views;
use crate::state::calendars::imports::SourceRow;
use crate::state::rules::adoption::Scope;
use crate::state::rules::{meetings, office_names, policies};
use crate::write::handlers::events;
use crate::write::interpret::{Change, Interpretation, booked_room};
use crate::write::transaction::Transaction;

const PENDING: &str = "this change is pending; it takes effect when it is approved";
const CANCELED: &str = "this policy is canceled, and an import does not reinstate it; to do that, publish a policy_start for it with its --start";
const CANCELING: &str = "this policy's cancellation is pending, and an import does not retract it; to keep the policy, publish a policy_start for it with its --start";
const REPEALED: &str =
    "canceled from today, because its status says that it has ended and it has no past last day";
const REINSTATED: &str = "its status says that it has ended, but it was reinstated in Fasti";
/// In a row's baseline, records that its status canceled the policy.
const ENDED: &str = "fasti:ended";
const STAYS_PRIVATE: &str = "stays private, because the file does not say that it is public; to publish it, set Private to No or CLASS to PUBLIC";
const BY_POSITION: &str = "changes an earlier import's event with the same title and start; without a UID or a source, such rows match by position, so give each list a source name";
const INDEXING: &str = "it is still indexing earlier imports; try again in a minute";
const NO_ORIGINAL: &str = "no such policy to amend; add a row with its original terms, and leave \"Amended from\" empty there";
const NOT_FROM_EXPORT: &str = "no such policy, and a status export cannot add one, because spreadsheets turn IDs such as 007 \
                               into numbers; use the policy workbook";
const NOT_FROM_WORKBOOK: &str = "no such policy, and an exported row only edits the policy that it came from; to copy policies \
                                 to another network, save the sheet as CSV and import that";

/// The dispatcher carries out a dry run, on a copy of the state.
pub(crate) fn import(
    tx: &mut Transaction<'_>,
    request: ItemImport,
) -> Result<ItemImported, CommandError> {
    if tx.calendars().imports().is_indexing() {
        return Err(CommandError::Unavailable(INDEXING.into()));
    }

    let source = Source::new(tx, &request.context)?;
    let mut notes = Notes::default();
    let outcome = match *request.item {
        SourceItem::Policy(payload) => import_policy(tx, &source, payload, &mut notes)?,
        SourceItem::Event { incoming, former_uid, calendar, overwrite } => {
            let placement = Placement {
                source: &source,
                incoming: &incoming,
                former_uid,
                calendar: calendar.as_deref(),
                overwrite,
            };
            import_event(tx, &placement, &mut notes)?
        }
        SourceItem::Missing { key, cancel } => missing(tx, &source, &key, cancel, &mut notes)?,
        SourceItem::Mapping(json) => {
            let group = request.context.source.group(&source.user_name);
            tx.imports_mut().set_mapping(source.tag, group, &json);
            SourceOutcome::Unchanged
        }
    };

    let Notes { mut warnings, kept_edits, policy, former_key } = notes;
    let standings @ [_, standing_after] = match policy {
        Some((uid, before)) => [before, lifecycle::standing(tx, &uid)],
        None => [None; 2],
    };
    let is_draft_row = request.context.status == Some(RowStatus::Draft);
    if is_draft_row && standing_after == Some(Standing::Draft) {
        warnings.retain(|warning| warning != PENDING);
    }
    let is_pending = warnings.iter().any(|warning| warning == PENDING);
    let predictions = Predictions::default();
    Ok(ItemImported {
        outcome,
        warnings,
        kept_edits,
        predictions,
        standings,
        is_pending,
        former_key,
    })
}

/// What the import of one item reports, besides its outcome.
#[derive(Default)]
struct Notes {
    warnings: Vec<String>,
    /// Whether later edits in Fasti were kept against the file.
    kept_edits: bool,
    /// The UID of the item's policy, and its standing before the item.
    policy: Option<(String, Option<Standing>)>,
    /// The key that the row had in an earlier import, if that has changed.
    former_key: Option<String>,
}

impl Notes {
    fn skip(&mut self, warning: String) -> SourceOutcome {
        self.warnings.push(warning);
        SourceOutcome::Skipped
    }
}

fn import_event(
    tx: &mut Transaction<'_>,
    placement: &Placement<'_>,
    notes: &mut Notes,
) -> Result<SourceOutcome, CommandError> {
    let Placement { source, calendar, overwrite, .. } = *placement;
    let mut incoming = placement.incoming.clone();
    // Invitations, replies and policies are not rows of a list of events.
    let is_listed = incoming.method.as_deref().is_none_or(|method| method == "PUBLISH")
        && policy::published(&incoming.event).is_none();
    let Destination { uid, known_as, inherited_privacy } =
        find_event(tx, placement, is_listed, notes)?;

    // Give the file's event its stored UID. Its own UID is the row's key.
    let archive = booked_room::Source::Archive;
    booked_room::remove(tx.log(), tx.calendars(), &uid, &mut incoming.event, archive);
    let key = incoming.event.insert("uid".into(), json!(uid)).unwrap_or_default();
    let key = key.as_str().unwrap_or_default();
    incoming.event.extend(known_as.map(|own| (KNOWN_AS.to_owned(), json!(own))));

    let stored = view(tx, &uid);
    let row = source.row(tx, key).filter(|row| row.uid == uid);
    let is_positional =
        row.is_some() && source.context.source.name.is_empty() && placement.lacks_uid();
    let is_privacy_omitted = !incoming.event.contains_key(Privacy::FIELD);
    if is_privacy_omitted && stored.is_none() && inherited_privacy != Privacy::Public {
        incoming.event.insert(Privacy::FIELD.into(), json!(inherited_privacy.as_str()));
    }

    // Merge it with the stored event. A row that returns to the file undoes its cancellation.
    let mut ours = stored.clone();
    if let Some(event) = &mut ours
        && row.as_ref().is_some_and(|row| row.is_canceled)
    {
        copy_status(&incoming.event, event);
    }
    let merged = merge::merge(ours.as_ref(), &incoming, overwrite);

    // Leave another owner's event alone, unless the file clearly means it.
    let may_be_foreign = stored.is_some() && row.is_none_or(|row| row.is_foreign);
    let other_owner = if may_be_foreign { source.other_owner(tx, &uid) } else { None };
    let is_intended = |stored: &Object| {
        overwrite
            || merge::is_addressed_to(stored, &incoming)
            || merge::is_export_of(stored, &incoming)
    };
    if let Some(owner) = &other_owner
        && merged.event.is_some()
        && !stored.as_ref().is_some_and(is_intended)
    {
        let reason = format!(
            "skipped: the event with this UID belongs to {owner}; add --overwrite, or import into another --calendar"
        );
        return Ok(notes.skip(reason));
    }

    notes.kept_edits = merged.notes.iter().any(|note| matches!(note, Note::Kept(_)));
    notes.warnings.extend(merged.notes.iter().map(Note::to_string));
    let is_refused = merged.event.is_none() && !merged.notes.is_empty() && !notes.kept_edits;
    if is_refused {
        return Ok(SourceOutcome::Skipped);
    }
    let Some(mut event) = merged.event.or(ours) else { return Ok(SourceOutcome::Skipped) };

    if let Some(calendar) = calendar {
        set_calendar(tx, source, &uid, &mut event, calendar, &mut notes.warnings);
    }
    if let Some(reason) = destroyed::event_refusal(tx, &uid, &event, overwrite) {
        notes.warnings.clear();
        notes.kept_edits = false;
        return Ok(notes.skip(reason.into()));
    }
    notes.warnings.extend(destroyed::warning(tx, &uid));
    let privacy = Privacy::of(&event);
    if is_privacy_omitted && is_whole_event(&incoming) && privacy != Privacy::Public {
        notes.warnings.push(STAYS_PRIVATE.into());
    }
    notes.warnings.extend(stored.as_ref().and_then(|stored| disclosure_warning(stored, privacy)));

    // Write the event, and remember its row.
    let outcome = if stored.as_ref() == Some(&event) {
        SourceOutcome::Unchanged
    } else {
        write_event(tx, &uid, event, stored, &mut notes.warnings)?
    };
    if is_positional && matches!(outcome, SourceOutcome::Changed(_)) {
        notes.warnings.push(BY_POSITION.into());
    }

    let is_foreign = other_owner.is_some();
    if !is_foreign && let Some(owner) = &source.context.owner {
        tx.set_owner(&uid, owner);
    }
    if is_listed {
        let baseline = SourceRow::marks_of(&incoming.event);
        let row = SourceRow { uid, is_foreign, baseline, ..SourceRow::default() };
        source.record(tx, key, row);
    }
    Ok(outcome)
}

/// Decides where an event is stored. A list's row that looks new may be an earlier one whose UID has changed.
fn find_event(
    tx: &Transaction<'_>,
    placement: &Placement<'_>,
    is_listed: bool,
    notes: &mut Notes,
) -> Result<Destination, CommandError> {
    let found = placement.find(tx, &mut notes.warnings)?;
    if !is_listed || tx.working_copy(&found.uid).is_some() {
        return Ok(found);
    }

    let event = &placement.incoming.event;
    if let Some(former) = changed_ids::of_event(tx, placement.source, event, placement.calendar)? {
        notes.former_key = former.key;
        notes.warnings.clear();
        return Ok(Destination { uid: former.uid, known_as: None, ..found });
    }

    if found.known_as.is_none() {
        notes.warnings.extend(placement.duplicate_warning(tx));
    }
    Ok(found)
}

fn copy_status(from: &Object, to: &mut Object) {
    for name in ["status", "progress"] {
        to.shift_remove(name);
        to.extend(from.get(name).map(|value| (name.to_owned(), value.clone())));
    }
}

/// Puts an event into the calendar that the import names. A stored event moves only on request.
fn set_calendar(
    tx: &Transaction<'_>,
    source: &Source<'_>,
    uid: &str,
    event: &mut Object,
    calendar: &str,
    warnings: &mut Vec<String>,
) {
    if let Some(stored) = tx.working_copy(uid)
        && stored.calendar() != calendar
        && !source.context.moves
    {
        let current = stored.calendar();
        warnings.push(format!("stays in the calendar {current:?}, because no move was requested"));
    } else {
        event.insert(CALENDAR.into(), json!(calendar));
    }
}

/// Whether an item is a complete event, and not one occurrence, a reply or a cancellation.
fn is_whole_event(incoming: &merge::Incoming) -> bool {
    !incoming.event.contains_key("recurrenceId")
        && matches!(incoming.method.as_deref(), None | Some("PUBLISH" | "REQUEST"))
}

/// The warning for a file that makes a stored event less private.
fn disclosure_warning(stored: &Object, new: Privacy) -> Option<String> {
    let old = Privacy::of(stored);
    (old > new).then(|| format!("the file changes it from {} to {}", old.as_str(), new.as_str()))
}

/// The event as the importing user sees it. An earlier import put the file's alarms into their personal data.
fn view(tx: &Transaction<'_>, uid: &str) -> Option<Object> {
    Some(views::event(tx.log(), tx.calendars(), tx.actor(), uid).ok()?.event)
}

/// Writes an event, without its new attachments if it is too large with them.
fn write_event(
    tx: &mut Transaction<'_>,
    uid: &str,
    mut event: Object,
    stored: Option<Object>,
    warnings: &mut Vec<String>,
) -> Result<SourceOutcome, CommandError> {
    if has_participants(&event) {
        event.insert(INVITE.into(), json!(false));
    }
    let smaller = attachments::without_new(&event, || stored);
    let mut attempt = |event, warnings: &mut Vec<String>| {
        write(tx, uid, Change::ReplaceFromFile(event), Object::clone, warnings)
    };
    let earlier_warnings = warnings.len();
    match (attempt(event, warnings), smaller) {
        (Err(CommandError::TooLarge { .. }), Some(smaller)) => {
            warnings.truncate(earlier_warnings);
            warnings.push(attachments::WARNING.into());
            attempt(smaller, warnings)
        }
        (result, _) => result,
    }
}

/// A policy's row during its import.
struct PolicyRow<'a> {
    source: &'a Source<'a>,
    /// The policy's ID, followed by the day if the row is an amendment.
    key: String,
    /// The row as of its last import.
    recorded: SourceRow,
    /// The cells that have a value. They are turned into the payload of a publication.
    cells: Object,
    /// The fields whose cells are empty.
    empty: Vec<String>,
    period: Period,
    /// The policy's standing before the import.
    standing: Option<Standing>,
    /// Whether the row's last day has passed.
    has_ended: bool,
    /// Whether the source's row for the original terms is foreign.
    is_foreign: bool,
    /// Whether the user's options or an earlier import show that the row means the stored policy.
    is_known: bool,
}

/// The details of a row's change to an existing policy.
#[derive(Default)]
struct Update {
    /// The paths of the fields that an amendment loses.
    cleared: Vec<String>,
    adds_amendment: bool,
}

/// Signs that a row may be another policy with the same ID. They are read before the row's unchanged cells are dropped.
struct Clues {
    /// The row has ended, and started before the stored policy.
    is_older: bool,
    /// Both the row and the policy have a title.
    has_titles: bool,
    /// The row has a first day, and an import has already supplied the policy.
    is_other_list: bool,
}

fn import_policy(
    tx: &mut Transaction<'_>,
    source: &Source<'_>,
    cells: Object,
    notes: &mut Notes,
) -> Result<SourceOutcome, CommandError> {
    let Some(mut row) = PolicyRow::load(tx, source, cells, notes)? else {
        return Ok(SourceOutcome::Skipped);
    };
    let baseline = row.compare_with_last_import(tx, &mut notes.warnings);
    let uid = row.recorded.uid.clone();

    // Turn the cells into a payload.
    let (kind, update) = match tx.working_copy(&uid).zip(original_terms(tx, &uid)) {
        Some((copy, original)) => match row.prepare_update(tx, &copy, &original, notes)? {
            Some(update) => (PolicyKind::Update, update),
            None => return Ok(SourceOutcome::Skipped),
        },
        None => {
            row.prepare_start(tx, &mut notes.warnings)?;
            (PolicyKind::Start, Update::default())
        }
    };
    let id = row.cells.get("policy_id").cloned().unwrap_or_default();
    let publication = PolicyEvent::new(kind, std::mem::take(&mut row.cells))?;
    notes.warnings.extend_from_slice(&publication.warnings);
    notes.warnings.extend(office_names::warnings(tx.log(), &publication.terms));

    // Publish it.
    let change = Change::PolicyRow {
        publication: &publication,
        periods: tx.working_copy(&uid).and_then(|copy| row.period.corrected(copy.into_object())),
        cleared: update.cleared,
        has_base: !row.recorded.baseline.is_empty() && !source.context.overwrites,
    };
    let written = write(tx, &uid, change, period::labeled, &mut notes.warnings);
    let mut outcome = match written.map_err(without_stored_path)? {
        SourceOutcome::Changed(_) if update.adds_amendment => SourceOutcome::Created,
        other => other,
    };

    row.follow_status(tx, id, &mut outcome, &mut notes.warnings)?;
    notes.warnings.extend(cancellation_warning(tx, source.context, &uid, &outcome));

    // A column that is hidden for now keeps its baseline.
    row.recorded.baseline.extend(baseline);
    let recorded = SourceRow { is_canceled: false, is_foreign: false, ..row.recorded };
    source.record(tx, &row.key, recorded);
    Ok(outcome)
}

/// A policy's original terms, as in a payload. `None` if there is no such policy.
fn original_terms(tx: &Transaction<'_>, uid: &str) -> Option<Object> {
    policy::published(tx.working_copy(uid)?.object())
}

/// The recorded row for a policy's ID, or a new one, with the UID to write. `None` if the row is skipped.
fn find_policy(
    tx: &Transaction<'_>,
    source: &Source<'_>,
    id: &str,
    cells: &Object,
    notes: &mut Notes,
) -> Result<Option<SourceRow>, CommandError> {
    let exists = |uid: &str| original_terms(tx, uid).is_some();
    let recorded = source.row(tx, id).filter(|row| exists(&row.uid));
    let mut row =
        recorded.unwrap_or_else(|| SourceRow { uid: policy::uid(id), ..SourceRow::default() });
    if exists(&row.uid) {
        return Ok(Some(row));
    }

    // Release 0.2 may have read another ID from the same cell.
    if let Some(former) = &source.context.former_id
        && exists(&policy::uid(former))
        && source.keeps_former_id(id, former)?
    {
        row.uid = policy::uid(former);
        return Ok(Some(row));
    }

    // The policy is new, unless it was destroyed or its ID has changed.
    if let Some(reason) = destroyed::policy_refusal(tx, &row.uid, cells, source.context.overwrites)
    {
        notes.skip(reason.into());
        return Ok(None);
    }
    if source.context.exported.is_some() {
        return Err(invalid("policy_id", NOT_FROM_WORKBOOK));
    }
    if let Some(former) = changed_ids::of_policy(tx, source, id, cells)? {
        row.uid = former.uid;
        notes.former_key = former.key;
    }
    Ok(Some(row))
}

impl<'a> PolicyRow<'a> {
    /// Finds the row's policy and period. `None` if the row is skipped.
    fn load(
        tx: &Transaction<'_>,
        source: &'a Source<'a>,
        mut cells: Object,
        notes: &mut Notes,
    ) -> Result<Option<Self>, CommandError> {
        let context = source.context;
        let id = cells.get("policy_id").and_then(Value::as_str).unwrap_or_default().to_owned();
        let Some(mut recorded) = find_policy(tx, source, &id, &cells, notes)? else {
            return Ok(None);
        };
        meetings::check_visible(tx.log(), tx.calendars(), tx.actor(), &recorded.uid)?;

        let today = tx.calendars().today();
        let standing = lifecycle::standing(tx, &recorded.uid);
        let period = Period::take(&mut cells, &context.empty, today)?;
        notes.policy = Some((recorded.uid.clone(), standing));
        if let Some(status) = context.status
            && let Some(reason) = lifecycle::refusal(tx, status, &cells, period, standing)
        {
            notes.skip(format!(
                "skipped for its status: {reason}; --status VALUE=current imports it as it is"
            ));
            return Ok(None);
        }

        // Each amendment is recorded as a row of its own.
        let is_foreign = recorded.is_foreign;
        let mut key = id;
        if let Some(day) = period.amendment() {
            key = format!("{key}\n{day}");
            let own = source.row(tx, &key).unwrap_or_default();
            recorded = SourceRow { uid: recorded.uid, amendment: Some(day), ..own };
        }

        Ok(Some(Self {
            source,
            key,
            has_ended: lifecycle::has_ended(&cells, today),
            is_known: context.overwrites
                || context.update_only
                || context.exported.is_some()
                || !recorded.baseline.is_empty(),
            recorded,
            cells,
            empty: Vec::new(),
            period,
            standing,
            is_foreign,
        }))
    }

    /// Loads the baseline that the cells are compared with, and finds the empty cells. Returns the next import's baseline.
    fn compare_with_last_import(
        &mut self,
        tx: &Transaction<'_>,
        warnings: &mut Vec<String>,
    ) -> BTreeMap<Tag, Tag> {
        let Self { source, key, recorded, cells, empty, period, .. } = self;
        let context = source.context;
        if let Some(latest) = source.latest_row(tx, key).filter(|latest| latest.uid == recorded.uid)
        {
            recorded.baseline = latest.baseline;
        }
        policy_cells::adopt_export(context, cells, &mut recorded.baseline);

        *empty = policy_cells::empty(context, &recorded.baseline);
        if let Some(original) = original_terms(tx, &recorded.uid) {
            policy_cells::add_former(context, &original, &recorded.baseline, cells, empty);
        }
        let next_baseline = policy_cells::baseline(cells, empty);

        for name in empty.extract_if(.., |name| !period.can_clear(name)) {
            let tag = Tag::of(&name);
            let before = recorded.baseline.get(&tag);
            let is_newly_empty = before.is_some() && before != next_baseline.get(&tag);
            if is_newly_empty {
                warnings.push(format!("{name} keeps its value, because it cannot be empty"));
            }
        }
        next_baseline
    }

    /// Makes the cells the payload of a new policy.
    fn prepare_start(
        &mut self,
        tx: &Transaction<'_>,
        warnings: &mut Vec<String>,
    ) -> Result<(), CommandError> {
        let context = self.source.context;
        if self.recorded.amendment.is_some() {
            return Err(invalid("policy_id", NO_ORIGINAL));
        }
        if context.update_only {
            return Err(invalid("policy_id", NOT_FROM_EXPORT));
        }

        self.cells.retain(|_, cell| !policy::cells::is_unset("", cell));
        if context.status == Some(RowStatus::Draft) {
            self.cells.insert(REVIEW.name.to_owned(), json!(DRAFT));
        }
        warnings.extend(spelling_warning(tx, &self.key));
        warnings.extend(destroyed::warning(tx, &self.recorded.uid));
        Ok(())
    }

    /// Reduces the cells to the changes of an existing policy, which has these `original` terms. `None` if the row is skipped.
    fn prepare_update(
        &mut self,
        tx: &mut Transaction<'_>,
        copy: &Event,
        original: &Object,
        notes: &mut Notes,
    ) -> Result<Option<Update>, CommandError> {
        let context = self.source.context;
        // Cells have offices' current names.
        let event = &*Scope::now(tx.log(), tx.calendars()).displayed(copy.object());
        let clues = self.clues(tx, event, copy.title(), original);

        // A later first day can mean a new version of the terms, which becomes an amendment from that day.
        let later_start = lifecycle::later_start(&self.cells, event, self.period, self.standing);
        let version_start = later_start
            .filter(|start| lifecycle::is_version(context, event, &self.recorded, *start));
        if let Some(start) = version_start {
            self.period = Period::Current(start);
            self.cells.shift_remove("start_date");
        }

        // Keep only the cells that the file's author changed.
        let current = self.period.fields(event);
        let adds_amendment = current.is_none();
        let current = current.unwrap_or_default();
        self.cells.shift_remove("policy_id");
        if adds_amendment {
            notes.warnings.extend(policy_cells::check_new_amendment(&self.cells, event));
        }
        if context.update_only {
            policy_cells::drop_known(&mut self.cells, event);
        }
        // An amendment's row that returns to the file undoes its removal.
        let has_returned = adds_amendment && self.recorded.is_canceled;
        let overwrites = context.overwrites || has_returned;
        let selection = self.select_changes(tx, &current, original, overwrites);

        // Two registers may use the same number for unrelated policies.
        if !overwrites && !self.is_known {
            let is_unrelated = self.is_unrelated(&clues, &current, version_start.is_some());
            if let Some(owner) = self.other_owner(tx, is_unrelated) {
                self.skip_as_foreign(tx, copy.title(), &owner, notes);
                return Ok(None);
            }
        }

        if !overwrites && let Some(start) = later_start {
            match lifecycle::offer(start, &self.cells, event, tx.calendars().today()) {
                Some(Offer::Skip(reason)) => {
                    notes.skip(reason);
                    return Ok(None);
                }
                Some(Offer::Warn(warning)) => notes.warnings.push(warning),
                None => {}
            }
        }
        notes.kept_edits = selection.keeps_edits();
        notes.warnings.extend(selection.warnings());
        notes.warnings.extend(policy_cells::check_former(context, &self.cells, original));

        // Complete the payload.
        policy_cells::restore_types(&mut self.cells, &current, event);
        let cleared = self.period.date(&mut self.cells, original)?;
        if let Some(start) = version_start {
            if self.cells.is_empty() && !Timeline::of(event).amendments.contains(&start) {
                let warning = format!("no term changes on {start}, so no amendment is added");
                notes.warnings.push(warning);
            }
            self.cells.insert(FROM.name.to_owned(), json!(start.to_string()));
        }
        self.cells.extend(original.get("policy_id").map(|id| ("policy_id".to_owned(), id.clone())));
        Ok(Some(Update { cleared, adds_amendment }))
    }

    fn clues(&self, tx: &Transaction<'_>, event: &Object, title: &str, original: &Object) -> Clues {
        let context = self.source.context;
        let is_over = self.has_ended || context.status == Some(RowStatus::Ended);
        // A policy without a title shows its ID.
        let policy_has_title = original.get("policy_id").and_then(Value::as_str) != Some(title);
        Clues {
            is_older: is_over && lifecycle::starts_earlier(&self.cells, event),
            has_titles: self.cells.contains_key("title") && policy_has_title,
            // Two lists can have the same numbers and dates, as the ordinances and resolutions of one meeting do.
            is_other_list: context.first_source.is_none()
                && self.cells.contains_key("start_date")
                && !tx.calendars().imports().sources(&self.recorded.uid).is_empty(),
        }
    }

    fn select_changes(
        &mut self,
        tx: &Transaction<'_>,
        current: &Object,
        original: &Object,
        overwrites: bool,
    ) -> Selection {
        let Self { recorded, cells, empty, period, .. } = self;
        let earlier_versions = || {
            let mut versions = policy_cells::versions(tx, &recorded.uid, *period);
            if matches!(period, Period::Current(_)) {
                versions.push(original.clone());
            }
            versions
        };
        Selection::apply(earlier_versions, cells, current, &recorded.baseline, empty, overwrites)
    }

    /// Whether the row looks like another policy than the one with the `current` fields. The cells have only its changes by now.
    fn is_unrelated(&self, clues: &Clues, current: &Object, is_new_version: bool) -> bool {
        if self.recorded.amendment.is_some() {
            return self.is_foreign;
        }
        // An archive lists the version that the policy has replaced.
        if clues.is_older && self.standing.is_some_and(Standing::binds) {
            return true;
        }

        let has_other_start = self.cells.contains_key("start_date");
        if clues.has_titles {
            let has_other_title = self.cells.contains_key("title");
            let has_other_clue = has_other_start || clues.is_other_list || is_new_version;
            return has_other_title && has_other_clue;
        }
        let is_new_custom_field =
            |name: &String| Term::named(name).is_none() && !current.contains_key(name);
        has_other_start && self.cells.keys().any(is_new_custom_field)
    }

    /// Names the office or source whose policy the row would change.
    fn other_owner(&self, tx: &Transaction<'_>, is_unrelated: bool) -> Option<String> {
        let has_changes = !self.cells.is_empty();
        match other_office(tx, &self.recorded.uid) {
            Some(office) if has_changes => Some(office),
            _ => is_unrelated.then(|| "another source".into()),
        }
    }

    fn skip_as_foreign(
        &self,
        tx: &mut Transaction<'_>,
        title: &str,
        owner: &str,
        notes: &mut Notes,
    ) {
        let foreign =
            SourceRow { is_foreign: true, baseline: BTreeMap::new(), ..self.recorded.clone() };
        self.source.record(tx, &self.key, foreign);

        notes.policy = None;
        notes.skip(format!(
            "skipped: the policy with this ID, {title:?}, belongs to {owner}; keep both with --id-prefix TEXT, or replace it with --overwrite"
        ));
    }

    /// Cancels a running policy whose row has the status "ended", and reinstates it if that status is corrected.
    fn follow_status(
        &mut self,
        tx: &mut Transaction<'_>,
        id: Value,
        outcome: &mut SourceOutcome,
        warnings: &mut Vec<String>,
    ) -> Result<(), CommandError> {
        let marker = Tag::of(ENDED);
        match self.source.context.status {
            Some(RowStatus::Ended) if self.is_running(tx) => {
                if self.recorded.baseline.contains_key(&marker) {
                    warnings.push(REINSTATED.into());
                } else if cancel_policy(tx, self.source, &self.recorded, id, warnings)? {
                    warnings.push(REPEALED.into());
                    self.recorded.baseline.insert(marker, marker);
                    if *outcome == SourceOutcome::Unchanged {
                        *outcome = SourceOutcome::Changed(vec!["status".into()]);
                    }
                }
            }
            Some(RowStatus::Current) if *outcome != SourceOutcome::Unchanged => {
                let was_canceled_by_status = self.recorded.baseline.remove(&marker).is_some();
                if was_canceled_by_status {
                    reinstate_policy(tx, &self.recorded.uid, warnings)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Whether the policy would go on without a cancellation.
    fn is_running(&self, tx: &Transaction<'_>) -> bool {
        let was_ended = matches!(self.standing, Some(Standing::Cancelled | Standing::Superseded));
        if self.has_ended || was_ended {
            return false;
        }
        let Some(copy) = tx.working_copy(&self.recorded.uid) else { return false };
        let today = tx.calendars().today();
        !copy.is_canceled() && Timeline::of(copy.object()).last.is_none_or(|last| last >= today)
    }
}

/// Publishes a canceled policy's start again.
fn reinstate_policy(
    tx: &mut Transaction<'_>,
    uid: &str,
    warnings: &mut Vec<String>,
) -> Result<(), CommandError> {
    let mut payload = original_terms(tx, uid).unwrap_or_default();
    payload.retain(|name, _| name == "policy_id" || name == "start_date");
    let publication = PolicyEvent::new(PolicyKind::Start, payload)?;
    write(tx, uid, Change::Publish(&publication), Object::clone, warnings)?;
    Ok(())
}

/// The warning for a row whose policy is canceled, unless the row shows that its author knows.
fn cancellation_warning(
    tx: &Transaction<'_>,
    context: &ItemContext,
    uid: &str,
    outcome: &SourceOutcome,
) -> Option<String> {
    let is_marked = context.exported.as_deref().is_some_and(policy::cells::is_marked_canceled);
    let repeats_export = is_marked && *outcome == SourceOutcome::Unchanged;
    if context.status == Some(RowStatus::Ended) || repeats_export {
        return None;
    }
    if !tx.working_copy(uid)?.is_canceled() {
        return None;
    }

    let record = tx.policy(uid);
    let is_pending = record.protected().is_some_and(|event| Status::of(event) != Status::Canceled);
    Some(if is_pending { CANCELING } else { CANCELED }.into())
}

/// Cancels a row's policy or removes its amendment, unless another office created the policy. Returns whether it did.
fn cancel_policy(
    tx: &mut Transaction<'_>,
    source: &Source<'_>,
    row: &SourceRow,
    id: Value,
    warnings: &mut Vec<String>,
) -> Result<bool, CommandError> {
    if let Some(owner) = source.other_owner(tx, &row.uid) {
        warnings.push(format!("not canceled, because {owner} created it"));
        return Ok(false);
    }

    let mut payload = Object::from_iter([("policy_id".to_owned(), id)]);
    let kind = match &row.amendment {
        Some(day) => {
            payload.insert(AMENDMENTS.name.to_owned(), json!({ day: null }));
            PolicyKind::Update
        }
        None => PolicyKind::Cancel,
    };
    let publication = PolicyEvent::new(kind, payload)?;
    write(tx, &row.uid, Change::Publish(&publication), Object::clone, warnings).map(|_| true)
}

/// The recurrence ID of the first occurrence that is not over, if any. `None` if that cannot be known.
fn next_occurrence(tx: &Transaction<'_>, event: &Object) -> Option<Vec<DateTime>> {
    let event = Event::new(event.clone());
    let now = Timestamp::from_millisecond(tx.time()).ok()?;
    let rest = now..now.checked_add(jiff::SignedDuration::from_hours(1_000_000)).ok()?;
    let found = event.series().ok()?.occurrences(rest, &Zone::utc(), 1);
    let next = Vec::from_iter(found.occurrences.iter().map(|next| next.recurrence_id));
    (!next.is_empty() || !found.is_partial).then_some(next)
}

/// Names only the field, because a row does not show where the policy stores it.
fn without_stored_path(error: CommandError) -> CommandError {
    match error {
        CommandError::Invalid { path, problem } => {
            invalid(path.rsplit('/').next().unwrap_or_default(), problem)
        }
        other => other,
    }
}

/// Has the same text as the file reader's warning about two rows, so that a report lists it once.
fn spelling_warning(tx: &Transaction<'_>, id: &str) -> Option<String> {
    let log = tx.log();
    let calendars = tx.calendars();
    calendars.projection().policy_spellings(id).iter().find_map(|uid| {
        let other = policies::id_of(log, calendars, uid).filter(|other| *other != id)?;
        meetings::check_visible(log, calendars, tx.actor(), uid).ok()?;
        Some(format!("{id:?} and {other:?} differ only in letter case, and are two policies"))
    })
}

/// Describes a row that the file no longer has, and cancels it on request.
fn missing(
    tx: &mut Transaction<'_>,
    source: &Source<'_>,
    key: &str,
    cancel: bool,
    notes: &mut Notes,
) -> Result<SourceOutcome, CommandError> {
    let Some((key, row)) = source.missing_row(tx, key) else { return Ok(SourceOutcome::Unchanged) };
    let Some(event) = view(tx, &row.uid).filter(|event| Status::of(event) != Status::Canceled)
    else {
        return Ok(SourceOutcome::Unchanged);
    };

    // Rolling lists drop the meetings that were held.
    let policy_id = policy::published(&event).and_then(|mut terms| terms.shift_remove("policy_id"));
    let next = if policy_id.is_none() { next_occurrence(tx, &event) } else { None };
    if next.as_ref().is_some_and(Vec::is_empty) {
        return Ok(SourceOutcome::Unchanged);
    }

    let mut label = label_of(&event, policy_id.as_ref());
    if let Some(day) = &row.amendment {
        if !policy::published_amendments(&event).contains_key(day) {
            return Ok(SourceOutcome::Unchanged);
        }
        label = format!("{label}, amendment from {day}");
    }

    let warnings = &mut notes.warnings;
    let is_written = if !cancel {
        false
    } else if let Some(id) = policy_id {
        notes.policy = Some((row.uid.clone(), lifecycle::standing(tx, &row.uid)));
        cancel_policy(tx, source, &row, id, warnings)?
    } else {
        let next = next.and_then(|next| next.first().copied());
        cancel_event(tx, source, &row, event, next, warnings)?
    };
    if !is_written {
        return Ok(SourceOutcome::Missing { label, is_canceled: false, is_pending: false });
    }

    tx.imports_mut().set_row(source.tag, &key, &SourceRow { is_canceled: true, ..row });
    let is_pending = warnings.iter().any(|warning| warning == PENDING);
    Ok(SourceOutcome::Missing { label, is_canceled: !is_pending, is_pending })
}

/// A policy's ID, or an event's title, start and location.
fn label_of(event: &Object, policy_id: Option<&Value>) -> String {
    if let Some(id) = policy_id {
        return id.as_str().unwrap_or_default().to_owned();
    }
    let location =
        event.get("locations").and_then(|all| all.as_object()?.values().next()?.get("name"));
    let parts = [event.get("title"), event.get("start"), location].into_iter().flatten();
    Vec::from_iter(parts.filter_map(Value::as_str)).join(", ")
}

/// Cancels a row's event from its `next` occurrence on, unless it is another owner's. Returns whether it did.
fn cancel_event(
    tx: &mut Transaction<'_>,
    source: &Source<'_>,
    row: &SourceRow,
    stored: Object,
    next: Option<DateTime>,
    warnings: &mut Vec<String>,
) -> Result<bool, CommandError> {
    if row.is_foreign
        && let Some(owner) = source.other_owner(tx, &row.uid)
    {
        warnings.push(format!("not canceled, because {owner} created it"));
        return Ok(false);
    }

    // A series that has begun ends, and keeps the meetings that were held.
    let split = next.and_then(|next| fasti_calendar::split(&stored, next, "rest").ok());
    let mut message = match split {
        Some((held, _)) => merge::Incoming { event: held, method: None, modified: None },
        None => {
            merge::Incoming { event: stored.clone(), method: Some("CANCEL".into()), modified: None }
        }
    };
    // A split links to the rest of the series, which is not stored.
    message.event.shift_remove("relatedTo");
    if let Some(own) = stored.get("relatedTo") {
        message.event.insert("relatedTo".to_owned(), own.clone());
    }

    let event = merge::merge(Some(&stored), &message, true).event.unwrap_or_else(|| stored.clone());
    write_event(tx, &row.uid, event, Some(stored), warnings)?;
    Ok(true)
}

/// Writes a change if it creates the event or alters one of its `fields`.
fn write(
    tx: &mut Transaction<'_>,
    uid: &str,
    change: Change<'_>,
    fields: fn(&Object) -> Object,
    warnings: &mut Vec<String>,
) -> Result<SourceOutcome, CommandError> {
    let Interpretation::Edit(edit) = tx.interpret(uid, change, &Condition::Always)? else {
        return Ok(SourceOutcome::Unchanged);
    };
    let effect = edit.effect();
    let outcome = match &effect.before {
        None => SourceOutcome::Created,
        Some(before) => {
            match changed_fields(&fields(before.object()), &fields(effect.after.object())) {
                None => return Ok(SourceOutcome::Unchanged),
                Some(names) => SourceOutcome::Changed(names),
            }
        }
    };

    // The file's reader has already reported the diagnostics.
    let mut diagnosed = Vec::new();
    if !effect.warnings.is_empty() {
        let diagnostics = fasti_calendar::diagnose(effect.after.object());
        diagnosed.extend(diagnostics.iter().map(ToString::to_string));
    }
    warnings.extend(effect.warnings.iter().filter(|warning| !diagnosed.contains(warning)).cloned());
    warnings.extend(outcomes::warnings(&effect.outcomes));

    let reported = tx.ended_conflicts().len();
    if events::apply(tx, uid, Interpretation::Edit(edit))?.pending {
        warnings.push(PENDING.into());
    }
    warnings.extend(tx.ended_conflicts()[reported..].iter().map(|ended| ended.warning.clone()));
    Ok(outcome)
}

/// The names to show to the user, or `None` if only derived fields differ.
fn changed_fields(before: &Object, after: &Object) -> Option<Vec<String>> {
    let names: BTreeSet<&str> = before.keys().chain(after.keys()).map(String::as_str).collect();
    let differs =
        |name: &&str| !["updated", INVITE].contains(name) && before.get(*name) != after.get(*name);
    let mut names: Vec<&str> = names.into_iter().filter(differs).collect();
    if names.len() > 1 {
        names.retain(|name| *name != KEPT);
    }
    (!names.is_empty()).then(|| names.into_iter().map(str::to_owned).collect())
}
