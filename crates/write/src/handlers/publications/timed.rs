//! Applies a publication that has a time or an ETag, but no base. It gets an outcome for each field.
//!
//! A base would name the delivery that the publication edits. Without one, its time decides: if a limit was changed at 10:00, a
//! publication that was made at 9:00 and arrives later leaves that limit alone. A field's outcome tells the sender whether it was
//! applied, awaits approval, or was dropped.
//!
//! | Term | Meaning |
//! |---|---|
//! | [`Sender`] | The publication's time and source, and the paths that newer changes have set |
//! | Superseded | A field that a later publication of the same source has set. It is dropped. |
//! | Overtaken | A field that has a newer value by any author. It is dropped too. |
//! | Repeat | A field that has the adopted value. It writes no entry, so this node records its time, which can overtake others. |
//! | `from` | The day in the payload's `fasti:from`. With it, the fields become an amendment from that day. |
//! | `kind` | The publication's type. It sets the policy's status, which can be dropped like a field. |
//!
//! Entries have their authors' times only from feature level 4, so an edit below that level overtakes no field.

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Condition, Written};
use fasti_policy::delay::Delay;
use fasti_policy::fields::SUSPENDED;
use fasti_policy::sender_time::{self, Sender};
use fasti_policy::{PolicyEvent, amendments, paths};
use fasti_state::rules::meetings;

use super::{applying, partial, resends, sender};
use crate::authorship::AuthorTime;
use crate::handlers::adoption::repeats::Adopted;
use crate::transaction::Transaction;

/// Writes the fields that have no newer value. `sender` has the publication's time, and the times of the values that it may replace.
pub(super) fn apply_newer(
    tx: &mut Transaction<'_>,
    request: &PolicyEvent,
    mut sender: Sender,
) -> Result<Written, CommandError> {
    let uid = request.uid();
    let today = tx.calendars().today();
    meetings::check_visible(tx.state(), tx.actor(), &uid)?;
    let event = tx.event(&uid).map(|copy| copy.event.into_object()).unwrap_or_default();
    let mut kind = request.kind;
    let mut fields = paths::flatten(request.fields())?;

    let from = paths::from_day(&fields);
    let begun = amendments::begun(&event, today);
    // The paths that a payload's field can mean. Without `fasti:from`, a stay (a suspension) begins today, and another field corrects
    // the amendment that supplies it. So `limit` also means the limit in the amendment from March 1, if that one is in force.
    let aliases = |path: &str| {
        let supplier = begun.iter().rfind(|(_, amendment)| amendments::sets(amendment, path));
        let day = if path == SUSPENDED.name { Some(today) } else { supplier.map(|(day, _)| *day) };
        vec![paths::target(path, from), paths::target(path, from.or(day))]
    };

    // A matching ETag shows that the sender has seen every value, so no field is dropped.
    let has_seen_all = matches!(request.condition, Condition::Matches(_));
    let exists = !event.is_empty();

    // Drop the fields that a later publication of the same sender has set.
    let mut outcomes = Vec::new();
    if exists && !has_seen_all {
        outcomes = sender_time::drop_superseded(&mut kind, &mut fields, &event, &sender, &aliases);
    }
    let latest_kind = kind;
    let latest_fields = fields.clone();

    // Drop the fields that would replace any author's newer value.
    let mut repeats = Vec::new();
    if exists && sender.time.is_some() {
        let adopted = Adopted::of(tx, request);
        repeats = adopted.repeats(kind, &fields);
        if !has_seen_all {
            adopted.compare_repeats(kind, &fields, &mut sender);
            let unchanged = BTreeSet::from_iter(repeats.iter().map(|repeat| repeat.path.clone()));
            let known = (&sender, &unchanged);

            // With a later first day, a correction replaces the value of an amendment that has not begun yet.
            let delay = request.start.and_then(|first| Delay::of(&event, first, today));
            let replaced = |path: &str| {
                let supplier = from.or_else(|| delay.as_ref()?.supplier(path));
                [aliases(path), vec![paths::target(path, supplier)]].concat()
            };
            let overtaken =
                sender_time::drop_overtaken(&mut kind, &mut fields, &event, known, &replaced);
            outcomes.extend(overtaken);
        }
    }

    // Write the others, with the sender's time. A matching ETag counts as a base, because the sender saw the replaced values.
    let author_time = if has_seen_all { AuthorTime::WithBase } else { AuthorTime::WithoutBase };
    tx.set_author_time(sender.time.map_or(AuthorTime::Now, author_time));
    let has_dropped_fields = !outcomes.is_empty();
    let mut written = if has_dropped_fields {
        partial::apply(tx, request, kind, &fields)?
    } else {
        applying::apply(tx, request)?
    };
    outcomes.extend(partial::outcomes(tx, &written, kind, &fields));

    for path in sender_time::set_by(kind, &fields) {
        sender.record(&aliases(path));
    }
    for repeat in &repeats {
        sender.record_repeat(&repeat.target, repeat.value.as_ref());
    }

    sender::store(tx, &uid, sender);
    resends::record::store(tx, request, latest_kind, &latest_fields);
    tx.report(outcomes, false, &mut written.warnings);
    Ok(written)
}
