//! Notes for a schedule of past days, whose rows have what is known now.
//!
//! For example, a policy is approved in September with January 1 as its first day. The schedule for June lists it as in
//! force, although no office could have followed it then.

use fasti_calendar::Zone;
use fasti_model::command::{Compliance, OfficeDuties, SignatureView, VersionReport};
use jiff::Timestamp;
use jiff::civil::Date;

use super::wording::Section;

/// Says which of a row's facts date from after the schedule's `last` day.
pub(super) fn notes(section: Section<'_>, compliance: &Compliance, last: Date) -> Vec<String> {
    // A row describes the version that was last adopted. A long history omits its oldest versions.
    let Some(position) = compliance.latest else { return Vec::new() };
    let versions = &section.policy.versions;
    let has_first_version = section.policy.omitted_versions == 0;
    let is_first_version = has_first_version && position == 0;
    let adopted_later = |version| adoption_day(version, compliance).filter(|day| *day > last);
    let mut notes = Vec::new();

    if has_first_version && let Some(day) = adopted_later(&versions[0]) {
        let act = if versions[0].approved { "approved" } else { "published" };
        notes.push(format!("first {act} on {day}, after {last}"));
    }

    let is_later_version = adopted_later(&versions[position]).is_some();
    let mut causes = Vec::new();
    if is_later_version {
        causes.push(format!("was adopted after {last}"));
    }
    let mut amendments = compliance.amendments.iter().filter_map(|day| day.parse::<Date>().ok());
    if let Some(from) = amendments.find(|from| *from > last) {
        causes.push(format!("includes a later amendment from {from}"));
    }
    if !is_first_version && !causes.is_empty() {
        notes.push(format!(
            "the title, days, offices, approval and counts are of version {}, which {}",
            section.version_at(position),
            causes.join(" and ")
        ));
    }

    if is_later_version {
        notes.push(format!("for the schedule as known then, use --as-of {last}"));
    }
    notes
}

/// The day on which the latest version was adopted, if it follows the report's day.
pub(super) fn later_adoption(section: Section<'_>, compliance: &Compliance) -> Option<Date> {
    let version = section.policy.versions.get(compliance.latest?)?;
    let adopted = adoption_day(version, compliance)?;
    let day: Date = compliance.day.parse().ok()?;
    (adopted > day).then_some(adopted)
}

/// Whether a row omits an office, because it joined after the `last` day.
///
/// The days of an imported policy can precede every office's admission. Its row has them all, and says that it was adopted later.
pub(super) fn omits(section: Section<'_>, office: &OfficeDuties, last: Option<Date>) -> bool {
    let first_version = section.policy.versions.first();
    let first_adoption = first_version
        .zip(section.compliance)
        .and_then(|(version, compliance)| adoption_day(version, compliance));
    let was_adopted_then = first_adoption.zip(last).is_some_and(|(adopted, last)| adopted <= last);
    office.joined_later && was_adopted_then
}

/// Whether the receipt for an act counts in a row that ends on the `last` day. Any receipt counts for an act after that day.
pub(super) fn counts_receipt(
    section: Section<'_>,
    act: &SignatureView,
    receipt_time: i64,
    last: Option<Date>,
) -> bool {
    let Some((compliance, last)) = section.compliance.zip(last) else { return true };
    let is_later = |time| day_at(time, compliance).is_some_and(|day| day > last);
    !is_later(receipt_time) || is_later(act.time)
}

/// The day of a Unix time in milliseconds, in the network's time zone.
pub(super) fn day_at(time: i64, compliance: &Compliance) -> Option<Date> {
    let time = Timestamp::from_millisecond(time).ok()?;
    Some(Zone::iana(&compliance.time_zone)?.to_local(time).date())
}

fn adoption_day(version: &VersionReport, compliance: &Compliance) -> Option<Date> {
    day_at(version.by.time, compliance)
}
