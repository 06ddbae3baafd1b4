//! The seal of release 0.5: an ID of a write to a CalDAV copy, and one digest of its values.
//!
//! A seal is stored in the remote item, and tells Fasti's writes from users' edits. Remote calendars still hold items with this
//! one. It is read only if an item's [`crate::mirror::seal`] explains no change.

use fasti_calendar::{Object, ical};
use fasti_model::command::CopyField;
use fasti_model::systems::SubscriptionId;
use fasti_outbound::digest::hashed;
use serde_json::{Value, json};

use crate::mirror::SyncRecord;
use crate::mirror::shorten::content;
use crate::remote::event_in;
use crate::watermark::Partial;

const ID_DIGITS: usize = 8;
const DIGITS: usize = 12;
/// The digest covers these texts and [`MEMBERS`].
const TEXTS: [CopyField; 3] = [CopyField::Title, CopyField::Location, CopyField::Description];
const MEMBERS: [&str; 8] = [
    "start",
    "duration",
    "timeZone",
    "showWithoutTime",
    "recurrenceRules",
    "status",
    "privacy",
    "participants",
];

/// The source of an item's new version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::mirror) enum VersionWriter {
    User,
    /// This subscription, which did not store the write's record.
    Unconfirmed,
    /// The office that the watermark names.
    Writer,
}

/// Who made the change from an item's `last` version to the one in `record`.
pub(in crate::mirror) fn source(
    subscription: SubscriptionId,
    record: &SyncRecord,
    last: &SyncRecord,
) -> VersionWriter {
    let Some(seal) = &record.legacy_seal else { return VersionWriter::User };
    // An unchanged seal proves nothing, because a user can return to the sealed values.
    if record.legacy_seal == last.legacy_seal {
        return VersionWriter::User;
    }

    let digest = digest(&record.text, record.partial.as_ref());
    let is_intact = digest.is_some_and(|digest| seal.get(ID_DIGITS..) == Some(digest.as_str()));
    if !is_intact {
        VersionWriter::User
    } else if seal.starts_with(&write_id(subscription, last)) {
        VersionWriter::Unconfirmed
    } else {
        VersionWriter::Writer
    }
}

/// A sealed item as Fasti wrote it. A user may have changed the members that no seal covers, so they have their `last` values.
pub(in crate::mirror) fn as_written(item: &Object, last: &Object) -> Object {
    let others =
        ["title", "locations", "description", "recurrenceOverrides", "sequence", ical::KEPT];
    let mut written = item.clone();
    for name in ical::changed(last, item) {
        if MEMBERS.contains(&name) || others.contains(&name) {
            continue;
        }
        match last.get(name) {
            Some(value) => written.insert(name.into(), value.clone()),
            None => written.shift_remove(name),
        };
    }
    written
}

/// Derived from stored values, so that the subscription recognizes it after a restart.
fn write_id(subscription: SubscriptionId, last: &SyncRecord) -> String {
    let replaced = [&last.etag, &last.legacy_seal];
    hashed(&json!([subscription.0, replaced]).to_string()).chars().take(ID_DIGITS).collect()
}

/// Omits the `partial` fields and minor members, which the server may change or drop.
fn digest(text: &str, partial: Option<&Partial>) -> Option<String> {
    let item = event_in(text).ok()?;
    let texts = TEXTS.iter().filter(|field| partial.is_none_or(|own| !own.fields.contains(field)));
    let texts = Vec::from_iter(texts.map(|field| content(&item, *field)));

    let members = |part: &Object| json!(MEMBERS.map(|name| part.get(name)));
    let overrides = item.get("recurrenceOverrides").and_then(Value::as_object);
    let occurrences = overrides.into_iter().flatten().map(|(id, patch)| {
        (id.clone(), json!([patch.as_object().map(members), patch.get("excluded")]))
    });

    let mut values = json!([texts, members(&item), Object::from_iter(occurrences)]);
    values.sort_all_objects();
    Some(hashed(&values.to_string()).chars().take(DIGITS).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: SubscriptionId = SubscriptionId(1);

    fn version(etag: &str, lines: &str, seal: Option<String>) -> SyncRecord {
        let text = format!(
            "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nUID:a\r\nDTSTART:20300506T090000Z\r\n{lines}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
        );
        let state = json!({ "calendar": "c", "href": "a.ics", "etag": etag });
        SyncRecord { text, legacy_seal: seal, ..serde_json::from_value(state).unwrap() }
    }

    fn write(by: SubscriptionId, last: &SyncRecord, lines: &str) -> SyncRecord {
        let written = version("written", lines, None);
        let seal = write_id(by, last) + &digest(&written.text, None).unwrap();
        SyncRecord { legacy_seal: Some(seal), ..written }
    }

    #[test]
    fn restored_values_are_an_edit_only_if_a_user_restored_them() {
        let first = write(OWN, &version("1", "SUMMARY:Draft", None), "SUMMARY:Approved");
        let edited = version("2", "SUMMARY:Edited", first.legacy_seal.clone());
        let [own, other] =
            [OWN, SubscriptionId(2)].map(|by| write(by, &edited, "SUMMARY:Approved"));
        let edited_again = version("3", "SUMMARY:Again", own.legacy_seal.clone());
        assert_eq!(
            [&first, &own, &other, &edited_again].map(|found| source(OWN, found, &edited)),
            [
                VersionWriter::User,
                VersionWriter::Unconfirmed,
                VersionWriter::Writer,
                VersionWriter::User
            ]
        );
    }

    #[test]
    fn a_minor_edit_of_an_unconfirmed_write_is_still_imported() {
        let read = |lines| event_in(&version("1", lines, None).text).unwrap();
        let found = read("SUMMARY:Approved\r\nPRIORITY:1");
        let written = as_written(&found, &read("SUMMARY:Edited\r\nCATEGORIES:Travel"));
        assert_eq!(ical::changed(&written, &found), ["keywords", "priority"].into());
    }
}
