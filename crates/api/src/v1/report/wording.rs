//! Phrases and values that the text, CSV and HTML reports share.
//!
//! They also render the report bundles that earlier releases exported. An older bundle lacks newer facts, and its text must
//! stay as it was.
//!
//! A version is named by its number and by a digest of its content, and a `position` is its index in the policy's `versions`.
//! `holders` are the offices that should have the policy's current state. A [`SignatureView`], usually called `by`, has the
//! user, office and time of a log entry.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_base::ids::{EntryHash, OfficeId};
use fasti_base::person::Person;
use fasti_model::command::{
    AsOf, Compliance, ErasedView, HolderView, PolicyRefusal, PolicyReport, ReportView,
    SignatureView, VersionReport,
};
use fasti_policy::{Effects, differences, path_label};
use jiff::Timestamp;
use serde_json::Value;

/// A policy in a report.
#[derive(Clone, Copy)]
pub(super) struct Section<'a> {
    pub(super) policy: &'a PolicyReport,
    /// Its standing, terms and sign-off duties on the report's day. `None` in a bundle from release 0.1 or 0.2.
    pub(super) compliance: Option<&'a Compliance>,
}

impl<'a> Section<'a> {
    /// The version that was last adopted, or else the first proposal.
    pub(super) fn latest(self) -> Option<&'a VersionReport> {
        self.policy.versions.get(self.compliance?.latest?)
    }

    /// Whether the report has stages and their words. The text of a bundle from release 0.6 or earlier stays as it was.
    pub(super) fn has_stage(self) -> bool {
        self.compliance.is_some_and(|compliance| compliance.stage.is_some())
    }

    /// The stage and the open decisions, such as "approved, change pending".
    pub(super) fn stage(self) -> String {
        match self.compliance.and_then(|compliance| compliance.stage_view(&self.policy.policy)) {
            Some(view) => view.to_string(),
            // An older bundle has only the state, whose `draft` means "never proposed".
            None => state(self.policy).replacen("draft", "published", 1),
        }
    }

    /// The withdrawal that the policy's `holders` have, if it is revoked.
    pub(super) fn revocation(self) -> Option<&'a SignatureView> {
        self.compliance?.revoked.as_ref()
    }

    /// The number and digest of a listed version. Older bundles have no numbers.
    pub(super) fn version_at(self, position: usize) -> String {
        let digest = &self.policy.versions[position].version;
        let number =
            self.compliance.and_then(|compliance| compliance.version_numbers.get(position));
        number.map_or_else(|| digest.clone(), |number| format!("{number} [{digest}]"))
    }

    /// The effects of a listed version. Older bundles have none.
    pub(super) fn effects_at(self, position: usize) -> Vec<String> {
        let all = self.compliance.map(|compliance| &compliance.version_effects);
        all.and_then(|all| all.get(position)).map(Effects::lines).unwrap_or_default()
    }

    /// Names the version that an entry refers to. A wording can return, so this prefers the last one before the entry.
    pub(super) fn version_name(self, digest: &str, by: &SignatureView) -> String {
        let versions = || self.policy.versions.iter();
        versions()
            .rposition(|version| version.version == digest && version.by.time <= by.time)
            .or_else(|| versions().position(|version| version.version == digest))
            .map_or_else(|| digest.to_owned(), |position| self.version_at(position))
    }
}

/// Pairs each policy with the `compliance` at the same index. That list is empty for the oldest bundles.
pub(super) fn sections<'a>(
    report: &'a ReportView,
    compliance: &'a [Option<Compliance>],
) -> impl Iterator<Item = Section<'a>> {
    let compliance = compliance.iter().map(Option::as_ref).chain(std::iter::repeat(None));
    report
        .policies
        .iter()
        .zip(compliance)
        .map(|(policy, compliance)| Section { policy, compliance })
}

/// The [`sections`] in the order for readers, with policy 2.9 before 2.10.
pub(super) fn sorted_sections<'a>(
    report: &'a ReportView,
    compliance: &'a [Option<Compliance>],
) -> impl Iterator<Item = Section<'a>> {
    let mut sections: Vec<_> = sections(report, compliance).collect();
    sections.sort_by_cached_key(|section| fasti_policy::sort_key(&section.policy.policy.uid));
    sections.into_iter()
}

/// A time (milliseconds since 1970) in UTC.
pub(super) fn utc(millis: i64) -> String {
    Timestamp::from_millisecond(millis)
        .map_or_else(|_| "?".into(), |at| at.strftime("%Y-%m-%d %H:%M:%SZ").to_string())
}

/// An erasure's size and author. Its content is gone.
pub(super) fn erased(erasure: &ErasedView) -> String {
    let events = if erasure.events == 1 { "event" } else { "events" };
    format!("{} {events} by {} at {}", erasure.events, signer(&erasure.by), dated(&erasure.by))
}

/// The text of an empty report.
pub(super) const NO_POLICY: &str = "No policy had been published or proposed.";

/// Describes the entries that a report covers.
pub(super) fn as_of_words(report: &ReportView) -> String {
    match &report.as_of {
        AsOf::Now => format!("all entries that {} had at {}", report.name, utc(report.made)),
        AsOf::Time(at) => format!("entries written until {}", utc(*at)),
        AsOf::Entries(_) => "the entries listed below and their ancestors".into(),
    }
}

/// The released `state` with its flags, for the CSV column of that name and for older bundles.
pub(super) fn state(policy: &PolicyReport) -> String {
    let mut words = word(policy.policy.state);
    if policy.policy.disputed {
        words.push_str(", disputed");
    }
    if policy.policy.changed {
        words.push_str(", changed since");
    }
    words
}

/// The API's word for a value of an enum. Empty for `None`.
pub(super) fn word(value: impl serde::Serialize) -> String {
    serde_json::json!(value).as_str().unwrap_or_default().to_owned()
}

/// A string member of the reported content.
pub(super) fn content<'a>(section: Section<'a>, name: &str) -> &'a str {
    let content = reported(section);
    content.get(name).and_then(Value::as_str).unwrap_or_default()
}

/// A policy's `start` or `end` day, as its publisher wrote it.
pub(super) fn day<'a>(section: Section<'a>, name: &str) -> &'a str {
    let terms = reported(section).get("fasti:policy");
    terms.and_then(|terms| terms.get(name)).and_then(Value::as_str).unwrap_or_default()
}

/// The terms on the report's day. An older bundle has only the approved content or the working copy.
pub(super) fn reported(Section { policy, compliance }: Section<'_>) -> &Object {
    let approved = policy.policy.approved.first().map(|approval| &approval.content);
    compliance.map(|compliance| &compliance.content).or(approved).unwrap_or(&policy.policy.content)
}

/// The authors of the pending change.
pub(super) fn pending(policy: &PolicyReport, naming: Naming) -> Vec<String> {
    let authors = policy.policy.changed_by.iter();
    authors.map(|by| format!("by {} at {}", naming(by), dated(by))).collect()
}

/// All rejections, with what each refused. A bundle from release 0.2 or earlier has only the latest.
pub(super) fn rejections<'a>(section: Section<'a>, naming: Naming) -> Vec<String> {
    let line = |version: &str, by, reason: &str| {
        format!("version {version} by {} at {}: {reason:?}", naming(by), dated(by))
    };
    let Some(compliance) = section.compliance else {
        let latest = section.policy.policy.rejected.iter();
        return latest.map(|old| line(&old.version, &old.by, &old.reason)).collect();
    };
    let describe = |PolicyRefusal { by, version, reason, effects, .. }: &'a PolicyRefusal| {
        // A refusal without a version is a revocation.
        let rejection = line(version.as_ref()?, by, reason);
        Some([vec![rejection], effects.lines()].concat().join(" | "))
    };
    compliance.refusals.iter().filter_map(describe).collect()
}

/// A field's label for readers. `None` for a field that only describes how the event is stored.
fn field_name(path: &str) -> Option<String> {
    let name = path.strip_prefix("fasti:policy/payload/").or(path.strip_prefix("fasti:policy/"));
    let is_internal = matches!(
        path,
        "@type"
            | "showWithoutTime"
            | "fasti:calendar"
            | "fasti:policy/id"
            | "fasti:policy/type"
            | "fasti:policy/request"
            | "fasti:name"
    ) || path.starts_with("fasti:policy/verbatim/")
        || path.ends_with("/fasti:request");
    let other = match path.split('/').next() {
        Some("start" | "duration" | "timeZone" | "recurrenceRules" | "recurrenceOverrides") => {
            "Schedule"
        }
        Some("links") => "Attachments",
        Some("locations") => "Location",
        Some("participants") => "Attendees",
        _ => name.unwrap_or(path),
    };
    (!is_internal).then(|| path_label(path).unwrap_or_else(|| other.to_owned()))
}

/// The edits that wrote the reported version, such as "by Ana (Denver) at ...: Title".
pub(super) fn writers(Section { policy, compliance }: Section<'_>) -> Vec<String> {
    let mut lines = Vec::new();
    for edit in &policy.written {
        let Some(fields) = field_names(edit.fields.iter().map(String::as_str)) else { continue };
        let written = format!("by {} at {}: {fields}", signer(&edit.by), dated(&edit.by));
        let take_over = compliance.and_then(|compliance| compliance.taken_over.get(&edit.by.entry));
        lines.push(match take_over {
            Some(by) => format!("{written}; taken over by {} at {}", signer(by), dated(by)),
            None => written,
        });
    }
    lines
}

/// The labels of some fields. `None` if all are internal, as after an edit that removed terms.
fn field_names<'a>(paths: impl Iterator<Item = &'a str>) -> Option<String> {
    let names: BTreeSet<String> = paths.filter_map(field_name).collect();
    (!names.is_empty()).then(|| Vec::from_iter(names).join(", "))
}

/// The differences between the approved version and the working copy, by field.
pub(super) fn changes(Section { policy, compliance }: Section<'_>) -> Vec<String> {
    let view = &policy.policy;
    if !view.changed {
        return Vec::new();
    }
    let Some(approved) = view.approved.first() else { return Vec::new() };
    let describe = |(label, old, new)| format!("{label}: {old} was approved, and it is now {new}");
    let Some(compliance) = compliance else {
        let terms = differences(&approved.content, &view.content).into_iter();
        return terms.map(|term| describe((term.label, term.before, term.after))).collect();
    };
    let terms = compliance.changed_terms.iter().cloned();
    terms.map(|term| describe((term.label, term.before, term.after))).collect()
}

/// How a format names the author of an entry: [`signer`] or [`office_first`].
pub(super) type Naming = fn(&SignatureView) -> String;

/// A person and their office, as in "Ana (Denver)". A publisher token is no person, so its office comes first.
pub(super) fn signer(by: &SignatureView) -> String {
    match &by.person {
        Some(person) if Person::publisher_name(person).is_none() => {
            format!("{person} ({})", by.name)
        }
        _ => office_first(by),
    }
}

/// "Denver (Ana)", the released form in the full report's CSV columns.
pub(super) fn office_first(by: &SignatureView) -> String {
    match &by.person {
        Some(person) => match Person::publisher_name(person) {
            Some(token) => format!("{} (publisher token {token}, exempt from four eyes)", by.name),
            None => format!("{} ({person})", by.name),
        },
        None => by.name.clone(),
    }
}

/// A signature's time by its author's clock, and its key.
pub(super) fn dated(by: &SignatureView) -> String {
    let time = match by.impossible {
        true => format!("{} (IMPOSSIBLE DATE, according to other offices' entries)", utc(by.time)),
        false => utc(by.time),
    };
    format!("{time} {}", short_key(by.office))
}

pub(super) fn short_key(key: OfficeId) -> String {
    format!("(key {})", hex::encode(&key.0[..8]))
}

/// The key that signed an office's evidence. Unknown for an acknowledgment, and in a bundle from release 0.1 or 0.2.
pub(super) fn evidence_key(
    compliance: Option<&Compliance>,
    office: OfficeId,
    entry: Option<EntryHash>,
) -> Option<OfficeId> {
    Some(compliance?.evidence_keys.get(&entry?).copied().unwrap_or(office))
}

/// The authors of the proposals that await a decision.
pub(super) fn proposals(policy: &PolicyReport) -> impl Iterator<Item = &SignatureView> {
    policy.policy.proposed.iter().flat_map(|version| &version.by)
}

/// The offices that are not known to have the policy.
pub(super) fn missing(policy: &PolicyReport) -> impl Iterator<Item = &HolderView> {
    policy.holders.iter().filter(|holder| holder.since.is_none())
}

/// Without control characters: names and titles come from other offices.
pub(super) fn clean(text: &str) -> String {
    fasti_calendar::encoding::printable(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_replaced() {
        assert_eq!(clean("a\u{1b}[2Jb"), "a\u{fffd}[2Jb");
    }

    #[test]
    fn fields_are_named_by_their_labels() {
        let paths =
            ["@type", "title", "fasti:policy/payload/budget", "start", "fasti:policy/start"];
        assert_eq!(field_names(paths.into_iter()).unwrap(), "First day, Schedule, Title, budget");
        assert_eq!(field_names(["@type"].into_iter()), None);
    }
}
