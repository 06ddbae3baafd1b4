//! Turns a publication into edits of its policy's fields.
//!
//! A publication can have:
//!
//! - A correction, which is fields without a day. Each goes to the period that supplies its present value.
//! - Fields with a day, as from `fasti:from`, which go to the amendment for that day.
//! - A stay without a day, which suspends the policy from today.
//!
//! A *whole record* is a publication that repeats all of a policy's fields, including the unchanged ones.

use std::borrow::Cow;
use std::collections::BTreeMap;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_events::event::{self, FieldEdits, Flat, Leaf, LeafExt as _};
use fasti_events::policy_terms::Policy;
use fasti_policy::amendments::{self, is_substantive, path_in};
use fasti_policy::dating::{self, Dated};
use fasti_policy::delay::Delay;
use fasti_policy::fields::{AMENDMENTS, REPLACES, REVIEW, SUSPENDED};
use fasti_policy::marks::{DRAFT, REVIEW_PATH, under};
use fasti_policy::write_back::Periods;
use fasti_policy::{PolicyEvent, text};
use fasti_state::State;
use fasti_state::rules::record::PolicyRecord;
use fasti_state::rules::{office_names, policies};
use jiff::civil::Date;
use serde_json::{Value, json};

use super::target::EditTarget;
use super::{corrections, partial, terms};

/// Whether a publication is known to be a whole record.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    WholeRecord,
    /// It counts as a whole record only if it has the first day and no amendments.
    Unknown,
}

/// The periods that a publication corrects, and how much of the policy it has.
struct Reach {
    /// The policy with only the amendments that supply the corrected terms. `None` means those begun by today.
    periods: Option<Object>,
    /// The later amendments that supply terms on the publication's first day.
    delay: Option<Delay>,
    extent: Extent,
}

/// Returns the edits for a publication that corrects today's terms.
pub(super) fn edits(
    state: State<'_>,
    target: &EditTarget<'_>,
    publication: &PolicyEvent,
) -> Result<FieldEdits, CommandError> {
    let is_proposal = dating::asks_for_review(publication);
    let delay = target.current().zip(publication.start).and_then(|(working, first)| {
        corrections::delay(state, target.uid(), working.event.object(), first, is_proposal)
    });
    edits_in(state, target, publication, Reach { periods: None, delay, extent: Extent::Unknown })
}

/// Returns the edits for a record of the original terms. `original` is the policy without its amendments.
pub(super) fn original_edits(
    state: State<'_>,
    target: &EditTarget<'_>,
    publication: &PolicyEvent,
    original: Object,
) -> Result<FieldEdits, CommandError> {
    let reach = Reach { periods: Some(original), delay: None, extent: Extent::WholeRecord };
    edits_in(state, target, publication, reach)
}

/// Returns the edits for the fields that a write-back changes.
pub(super) fn write_back_edits(
    state: State<'_>,
    target: &EditTarget<'_>,
    publication: &PolicyEvent,
    periods: &Periods,
) -> Result<FieldEdits, CommandError> {
    let Some(working) = target.current() else { return edits(state, target, publication) };
    let reach = Reach {
        periods: Some(periods.select(working.event.object())),
        delay: periods.delay(working.event.object()),
        extent: Extent::WholeRecord,
    };
    edits_in(state, target, publication, reach)
}

/// Returns the edits for a publisher token's publication, while the working copy differs from the `adopted` version.
///
/// A correction goes to the period that supplies the field in `adopted`, even if a pending change adds or removes
/// amendments.
pub(super) fn publisher_edits(
    state: State<'_>,
    target: &EditTarget<'_>,
    publication: &PolicyEvent,
    adopted: &Object,
) -> Result<FieldEdits, CommandError> {
    // Build the working copy with the amendments that have begun in `adopted`, in place of its own.
    let mut fields = target.fields().clone();
    fields.retain(|path, _| !path.starts_with(event::AMENDMENTS));
    let today = state.calendars.today();
    let begun = amendments::begun(adopted, today);
    for (path, leaf) in event::flatten(adopted)? {
        if amendments::locate(&path).is_some_and(|(day, _)| begun.contains_key(&day)) {
            let leaf = target.fields().get(&path).cloned().unwrap_or(leaf);
            fields.insert(path, leaf);
        }
    }

    let reach = Reach {
        periods: Some(event::unflatten(&fields)),
        delay: publication.start.and_then(|first| Delay::of(adopted, first, today)),
        extent: Extent::Unknown,
    };
    edits_in(state, target, publication, reach)
}

fn edits_in(
    state: State<'_>,
    target: &EditTarget<'_>,
    publication: &PolicyEvent,
    Reach { periods, delay, extent }: Reach,
) -> Result<FieldEdits, CommandError> {
    // A whole record that lacks a meeting's room removes it.
    let publication = match extent {
        Extent::WholeRecord => Cow::Borrowed(publication),
        Extent::Unknown => partial::complete(state, target, publication)?,
    };
    let fields = target.fields();
    let present = target.current().map(|copy| copy.event.object());
    let Dated { correction, mut amendments, stay, review } = Dated::of(&publication, present)?;
    let amended = present.filter(|event| AMENDMENTS.value(event).is_some());
    let today = state.calendars.today();

    // First the correction.
    let corrected = if delay.is_some() { present } else { amended };
    let mut edits = match periods.as_ref().or(corrected) {
        None => {
            let edits = event::merge_patch(fields, &correction.patch(present)?)?;
            terms::resolve(state, fields, edits)?
        }
        // If an amendment in force has raised a limit, an undated limit corrects that amendment, and not the first period.
        Some(event) => {
            // All of the given periods count, even those that begin after today.
            let day = if periods.is_some() { Date::MAX } else { today };
            let event = &amendments::correctable(event, correction.start, today);
            let mut edits = changes_to(state, &amendments::on(event, day), &correction)?;

            // A correction must not disappear with an amendment that this publication removes.
            let removed = amendments.iter().filter(|(_, fields)| fields.is_none());
            let removed = removed.map(|(day, _)| *day);
            if let Some(delay) = delay {
                // The days are checked against the working copy's, and no amendment has any.
                let undated = PolicyEvent { start: None, end: None, ..correction };
                let changes = changes_to(state, delay.shown(), &undated)?;
                let level = state.log.levels().active();
                delay.without(removed.clone()).redirect(level, &changes, &mut edits);
            }
            let remaining = amendments::without(event, removed);
            event::carried_over(fields, &amendments::correct(&remaining, edits, day))
        }
    };

    // An undated stay becomes an amendment from today.
    if let Some(stay) = stay {
        let stay = terms::stay(state.log, SUSPENDED.name, &stay)?.to_json();
        let current =
            amended.and_then(|event| SUSPENDED.value(&amendments::on(event, today)).cloned());
        // Whole records repeat the delivered stay. Storing it would add an amendment on each day that they are published.
        let looks_like_record = publication.start.is_some() && amendments.is_empty();
        let may_repeat = extent == Extent::WholeRecord || looks_like_record;
        let is_repeat = may_repeat
            && office_names::is_repeat(state.log, &current.unwrap_or(json!(false)), &stay);
        if !is_repeat {
            let day = match extent {
                Extent::WholeRecord => amended.and_then(|event| upcoming_stay(event, today)),
                Extent::Unknown => None,
            };
            let amendment =
                amendments.entry(day.unwrap_or(today)).or_default().get_or_insert_default();
            amendment.insert(SUSPENDED.name.into(), stay);
        }
    }

    // Then the dated fields. `review` asks for a draft or a proposal in place of an immediate change.
    let former_ends = match (extent, amended) {
        (Extent::Unknown, Some(event)) => former_ends_of_stays(event, &amendments),
        _ => Vec::new(),
    };
    let mut dated = terms::resolve(state, fields, amendment_edits(fields, amendments)?)?;
    dated.extend(former_ends.into_iter().map(|day| (path_in(day, SUSPENDED.name), None)));
    add_dated(&mut edits, dated)?;
    check_review(state, target, review, &edits)?;

    if edits.keys().any(|path| is_substantive(path)) {
        keep_approved_spelling(state, target.uid(), &mut edits)?;
        target.open_requests(&mut edits);
        text::fit(fields, &mut edits, state.log.capacity().bytes);
        if let Some(review) = review {
            edits.insert(REVIEW_PATH.to_owned(), Some(Leaf::Text(review.into())));
        }
    } else {
        // Another spelling of the same content is no change. Type filters at all offices still need the type.
        edits.retain(|path, _| path == Policy::KIND_PATH);
    }
    Ok(edits)
}

/// The edits that a correction makes to the terms of one day.
fn changes_to(
    state: State<'_>,
    shown: &Object,
    correction: &PolicyEvent,
) -> Result<FieldEdits, CommandError> {
    let before = event::flatten(shown)?;
    let edits = event::merge_patch(&before, &correction.patch(Some(shown))?)?;
    terms::resolve(state, &before, edits)
}

/// The day of the stay that an upcoming policy's record shows, if that day is still to come.
///
/// A policy starts in July, and is suspended from June. A system that clears its record's stay in March means June's, which would
/// override a change from March.
fn upcoming_stay(event: &Object, today: Date) -> Option<Date> {
    let mut shown = amendments::begun(event, today).into_iter();
    let (day, _) = shown.rfind(|(_, fields)| fields.contains_key(SUSPENDED.name))?;
    (day > today).then_some(day)
}

/// The days on which those stays end that the `given` amendments end earlier.
///
/// A stay lasts until June, and is then ended in March. If June's end remained, it would end a new stay from May.
fn former_ends_of_stays(event: &Object, given: &BTreeMap<Date, Option<Object>>) -> Vec<Date> {
    let suspends =
        |stay: &Value| *stay == true || stay.as_array().is_some_and(|list| !list.is_empty());
    let stays: BTreeMap<Date, bool> =
        amendments::values(event, &SUSPENDED).map(|(day, stay)| (day, suspends(stay))).collect();

    let mut former_ends = Vec::new();
    for (day, fields) in given {
        let stay = fields.as_ref().and_then(|fields| fields.get(SUSPENDED.name));
        let is_suspended = stays.range(..=*day).next_back().is_some_and(|(_, is_stay)| *is_stay);
        if !is_suspended || stay.is_none_or(suspends) {
            continue;
        }

        let Some((end, false)) = stays.iter().find(|(later, _)| *later > day) else { continue };
        // A publication that also amends the days in between may rely on that end.
        if !given.keys().any(|other| other > day && other <= end) {
            former_ends.push(*end);
        }
    }
    former_ends
}

/// Returns the edits that write `amendments`, which are keyed by their first day. A value of `None` removes that day's
/// amendment.
fn amendment_edits(
    fields: &Flat,
    amendments: BTreeMap<Date, Option<Object>>,
) -> Result<FieldEdits, CommandError> {
    let mut edits = FieldEdits::new();
    for (from, amendment) in amendments {
        match amendment {
            None => {
                edits.extend(under(fields, &path_in(from, "")).map(|path| (path.clone(), None)));
            }
            Some(given) if given.is_empty() => {}
            Some(given) => {
                let terms = json!({ AMENDMENTS.member: { from.to_string(): given } });
                let given =
                    event::flatten(&Object::from_iter([(Policy::FIELD.to_owned(), terms)]))?;
                edits.extend(given.into_iter().map(|(path, leaf)| (path, Some(leaf))));
            }
        }
    }
    Ok(event::carried_over(fields, &edits))
}

/// Adds the edits of amendments to those of a correction. Fails if they give one field two values.
fn add_dated(edits: &mut FieldEdits, dated: FieldEdits) -> Result<(), CommandError> {
    for (path, leaf) in dated {
        if let Some((day, name)) = amendments::locate(&path)
            && let Some(Some(corrected)) = edits.get(&path)
            && leaf.as_ref().is_some_and(|amended| amended != corrected)
        {
            let problem = format!(
                "has another value in the amendment from {day}, which is in force; change only one"
            );
            return Err(invalid(name, problem));
        }
        edits.insert(path, leaf);
    }
    Ok(())
}

/// Refuses a draft of an existing policy, and a replacement of another policy that no approver would see.
fn check_review(
    state: State<'_>,
    target: &EditTarget<'_>,
    review: Option<&str>,
    edits: &FieldEdits,
) -> Result<(), CommandError> {
    let is_draft = || PolicyRecord::now(state, target.uid()).lifecycle.is_hidden();
    if review == Some(DRAFT) && target.current().is_some() && !is_draft() {
        let problem = "only a new policy can be a draft; submit the change as a \"proposal\"";
        return Err(invalid(REVIEW.name, problem));
    }

    let Some(Some(Leaf::Text(id))) = edits.get(&REPLACES.path()) else { return Ok(()) };
    if !policies::find(state, id).is_ok_and(|other| other.uid != target.uid()) {
        return Err(invalid(REPLACES.name, format!("there is no other policy {id:?}")));
    }
    if review.is_none() && !is_draft() {
        let problem = "only an approval replaces a policy; set fasti:review too";
        return Err(invalid(REPLACES.name, problem));
    }
    Ok(())
}

/// Replaces each edited value that means the same as the approved one, such as 12000.0 for 12000, with the approved
/// spelling. A return to the approved value must end the pending change, however it is spelled.
fn keep_approved_spelling(
    state: State<'_>,
    uid: &str,
    edits: &mut FieldEdits,
) -> Result<(), CommandError> {
    if !state.calendars.approvals().knows(uid) {
        return Ok(());
    }
    let record = PolicyRecord::now(state, uid);
    let Some(approved) = record.lifecycle.separate_content() else { return Ok(()) };

    for (path, old) in event::flatten(approved)? {
        if let Some(Some(new)) = edits.get_mut(&path)
            && new.means(&old)
        {
            *new = old;
        }
    }
    Ok(())
}
