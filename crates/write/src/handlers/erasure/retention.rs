//! The command that sets retention periods and legal holds.
//!
//! [`Kept`] names the calendar or event. [`Keep`] is the statement in the log, and replaces the whole rule for that name: its
//! period, and the reasons of all its holds joined into one text. So a statement that changes only one of them must repeat the
//! other.
//!
//! A user may type a calendar's title or a policy's ID. [`resolve`] finds the IDs that this name matches, and the statements to write.
//! Dry runs use it too.

use fasti_base::error::{CommandError, invalid};
use fasti_base::person::PersonRole;
use fasti_base::warning::{Warning, WarningKind};
use fasti_calendar::ical::fingerprint;
use fasti_model::{EditRetention, KeepEdit};
use fasti_replication::bodies::retention::{HOLD_BYTES_MAX, Keep, Kept, MONTHS_MAX};
use fasti_state::rules::names::{CalendarNames, HoldNames, calendar_names, is_calendar_id};
use fasti_state::rules::permissions::check_admin;

use super::hold_edits::{self, HoldChange, Holds, stored};
use crate::transaction::Transaction;

/// The meaning of a [`KeepEdit`].
pub(super) struct Resolution {
    pub(super) statements: Vec<Keep>,
    /// The existing calendars or events that the edit applies to.
    pub(super) matched: Vec<Kept>,
    /// The reasons of the holds that the edit ends.
    pub(super) released: Vec<String>,
    pub(super) warnings: Vec<Warning>,
}

/// A release ends the hold with the reason `only`, or else all holds.
pub fn set(
    tx: &mut Transaction<'_>,
    edit: KeepEdit,
    only: Option<&String>,
) -> Result<(), CommandError> {
    let is_release = edit.hold == Some(None);
    let Resolution { statements, mut warnings, .. } = resolve(tx, edit, only)?;
    warnings.retain(|warning| warning.kind.needs_confirmation());
    tx.require_confirmation(warnings)?;

    if is_release {
        // A hold that is stored under another name (an *alias*) ends for an ID only if it is copied there before the release.
        let mut aliases = hold_edits::uncopied(tx);
        aliases.retain(|alias| statements.iter().any(|keep| keep.what == alias.id));
        hold_edits::copy_holds(tx, aliases)?;
    }
    statements.into_iter().try_for_each(|statement| tx.append(statement).map(drop))
}

/// Like [`set`], unless a rule has changed since the preview. Two admins who each release one of two holds, for example, both
/// see a preview that erases nothing.
pub fn set_as_previewed(
    tx: &mut Transaction<'_>,
    request: EditRetention,
) -> Result<(), CommandError> {
    let EditRetention { only, edit, condition } = request;
    check_admin(tx.log(), "set retention periods")?;
    let now = etag(tx);
    if !condition.holds(Some(&now)) {
        return Err(CommandError::Precondition { now: Some(now) });
    }
    set(tx, edit, only.as_ref())
}

/// Identifies all periods and holds. A hold on one event decides what a calendar's period erases, so no rule is left out.
pub(super) fn etag(tx: &Transaction<'_>) -> String {
    let rules = fasti_state::rules::holds::rules(tx.state());
    let holds: Vec<_> = rules.holds.iter().map(|(what, hold)| (what, &hold.reason)).collect();
    fingerprint(&[&format!("{:?}{holds:?}", rules.months)])
}

/// A hold applies to everything that its name matches. A period erases data, so its name must have one meaning.
/// A release ends the hold with the reason `only`, or else all holds.
pub(super) fn resolve(
    tx: &Transaction<'_>,
    edit: KeepEdit,
    only: Option<&String>,
) -> Result<Resolution, CommandError> {
    check_admin(tx.log(), "set retention periods")?;
    tx.actor().require(PersonRole::Operator, "set retention periods")?;

    // In `months` and `hold`, `None` leaves the rule as it is, and `Some(None)` removes it.
    let KeepEdit { what: name, months, hold } = edit;
    check_sound(&Keep {
        what: name.clone(),
        months: months.flatten(),
        hold: hold.clone().flatten(),
    })?;
    let change = match (&hold, only) {
        (None, _) => None,
        (Some(Some(reason)), _) => Some(HoldChange::Place(reason)),
        (Some(None), Some(reason)) => Some(HoldChange::ReleaseOne(reason)),
        (Some(None), None) => Some(HoldChange::ReleaseAll),
    };

    // Find what the name means. The warning for a mistyped one must not list other users' private calendars.
    let visible = calendar_names(tx.state(), tx.actor());
    let (name, name_warning) = calendar_of_edit(tx, &visible, name, months.is_some());
    let names = HoldNames::new(tx.state());
    let before = stored(tx, &name);
    let mut matched = names.resolve(&name);
    if change.is_none() {
        matched.retain(|id| *id == name);
    }
    let is_id = matched.contains(&name);

    // Change the holds on the matched IDs. The name gets a rule of its own if it matches nothing, or already has a hold.
    let mut holds = Holds::new();
    let mut released = Vec::new();
    if let Some(change) = change {
        let has_own_rule = matched.is_empty() || before.hold.is_some();
        let ids = matched.iter().chain(has_own_rule.then_some(&name));
        hold_edits::Changed { holds, released } =
            hold_edits::apply(tx, &names, &name, ids, change)?;
    }

    // The name's statement comes first, so that the others count as its copies.
    let mut statements = Vec::new();
    let own_hold = holds.remove(&name);
    if own_hold.is_some() || months.is_some() || hold.is_none() {
        statements.push(Keep {
            what: name.clone(),
            months: months.unwrap_or(before.months),
            hold: own_hold.unwrap_or_else(|| before.hold.clone()),
        });
    }
    statements.extend(holds.into_iter().map(|(id, hold)| Keep { hold, ..stored(tx, &id) }));
    check_lengths(&statements)?;

    // A rule that is stored under an unmatched name was confirmed then, and can be changed or removed freely.
    let unmatched = if hold.is_some() && matched.is_empty() && before.hold.is_none() {
        Some(Unmatched::Hold)
    } else if months.is_some() && !is_id && before.months.is_none() {
        Some(Unmatched::Period)
    } else {
        None
    };
    let unmatched_warning = unmatched.and_then(|rule| unknown_name_warning(&name, &visible, rule));

    let warnings = [name_warning, several_released_warning(&released), unmatched_warning]
        .into_iter()
        .flatten()
        .collect();
    Ok(Resolution { statements, matched, released, warnings })
}

fn check_sound(requested: &Keep) -> Result<(), CommandError> {
    if requested.is_sound() {
        return Ok(());
    }
    let problem = format!(
        "expected a calendar's id, or an event's uid without months; 1 to {MONTHS_MAX} months; and a reason of 1 to \
         {HOLD_BYTES_MAX} bytes"
    );
    Err(invalid("", problem))
}

fn several_released_warning(released: &[String]) -> Option<Warning> {
    let count = released.len();
    (count > 1).then(|| {
        Warning::new(
            WarningKind::HoldsReleased,
            format!("this releases {count} legal holds: {released:?}"),
        )
    })
}

/// The part of an edit whose name matches nothing at this office.
#[derive(Clone, Copy)]
enum Unmatched {
    Hold,
    Period,
}

fn unknown_name_warning(name: &Kept, visible: &CalendarNames, rule: Unmatched) -> Option<Warning> {
    let choices = visible.choices();
    match (name, rule) {
        (Kept::Calendar(name), Unmatched::Hold) => Some(Warning::new(
            WarningKind::RuleUnmatched,
            format!("no calendar at this office is named {name:?}; {choices}"),
        )),
        (Kept::Calendar(name), Unmatched::Period) => Some(Warning::new(
            WarningKind::RuleUnmatched,
            format!(
                "the period is stored under the ID {name:?}, which no calendar at this office has; {choices}"
            ),
        )),
        (Kept::Event(name), Unmatched::Hold) => Some(Warning::new(
            WarningKind::RuleUnmatched,
            format!("no event or policy at this office has the ID {name:?}"),
        )),
        (Kept::Event(_), Unmatched::Period) => None,
    }
}

fn check_lengths(statements: &[Keep]) -> Result<(), CommandError> {
    let mut texts = statements.iter().filter_map(|keep| keep.hold.as_ref());
    let Some(text) = texts.find(|text| text.len() > HOLD_BYTES_MAX) else { return Ok(()) };
    let problem = format!(
        "the reasons of all holds must fit in {HOLD_BYTES_MAX} bytes, but {text:?} has {}; use a shorter reason or release a hold",
        text.len()
    );
    Err(invalid("hold", problem))
}

/// The name that an edit applies to, and any warning about it. An edit that sets a period gets the ID in place of a calendar's title.
fn calendar_of_edit(
    tx: &Transaction<'_>,
    visible: &CalendarNames,
    name: Kept,
    sets_period: bool,
) -> (Kept, Option<Warning>) {
    let Kept::Calendar(typed) = &name else { return (name, None) };
    let Some(id) = visible.find(typed).ok().filter(|id| sets_period && id != typed) else {
        let warning = visible.namesake_warning(typed);
        return (name, warning);
    };

    // A stored rule may be about another office's private calendar, so its name counts as an ID.
    let Keep { months, hold, .. } = stored(tx, &name);
    if months.is_some() || hold.is_some() || is_calendar_id(tx.state(), typed) {
        let warning = Warning::new(
            WarningKind::RuleUnmatched,
            format!("this does not change the period of the calendar {id:?}; use that ID"),
        );
        return (name, Some(warning));
    }
    (Kept::Calendar(id.to_owned()), None)
}
