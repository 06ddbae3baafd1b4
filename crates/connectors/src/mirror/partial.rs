//! Tracks the fields that a remote item has only in part, because its server limits them or Fasti hides them.
//!
//! For example, Outlook keeps 255 characters of a title, and a private event may appear as the stand-in "Busy". Importing those
//! values would destroy the full ones.
//!
//! A write notes these *partial* fields in the item's watermark and in its sync record. An import passes them to the core, which
//! keeps the full values.
//!
//! A server may cut a text without warning, so a write has three steps: [`Mirror::outgoing`] applies the known limits,
//! [`Mirror::plan_partial`] predicts the watermark, and [`Mirror::confirm_partial`] corrects it from the stored result. An import
//! calls [`Mirror::observe_partial`]. The watermark also says if the location is a booked room that Fasti filled in.

use std::collections::BTreeSet;

use fasti_calendar::{Object, ical};
use fasti_events::privacy::Privacy;
use fasti_events::scheduling::is_redacted;
use fasti_model::command::{CopyField, Observation, Provenance, Version};
use fasti_model::systems::Delivery;
use fasti_query::Reader;

use super::shorten::{content, cut_at_limit, cut_fields, shorten};
use super::{Mirror, SyncRecord, for_calendars};
use crate::remote::{Limits, Resource, Write, Written, event_in};
use crate::watermark::{Partial, Watermark};

/// An event as Fasti sends it to one calendar.
pub(super) struct Outgoing {
    pub(super) text: String,
    /// The fields that Fasti shortened or hid in it.
    pub(super) lacking: BTreeSet<CopyField>,
    /// The booked room, if Fasti made it the location.
    pub(super) room: Option<String>,
}

/// The partial fields that a write expects its item to have.
pub(super) struct PartialPlan {
    /// These are partial whatever the server does.
    certain: BTreeSet<CopyField>,
    /// The record for the item's watermark. It also has the fields that the server cut last time.
    pub(super) marked: Option<Partial>,
}

impl Mirror {
    /// A delivery's event within the server's limits.
    pub(super) fn outgoing(&self, delivery: &Delivery, last: Option<&SyncRecord>) -> Outgoing {
        let mut event = for_calendars(delivery);
        // Values that the server's own original already has are known to fit.
        let has_limits = self.limits != Limits::default();
        let original = match last {
            Some(last) if has_limits && last.origin != Some(Provenance::Copy) => {
                event_in(&last.text).ok()
            }
            _ => None,
        };

        let mut lacking = shorten(&mut event, self.limits, original.as_ref());
        if self.lacks_details(&delivery.uid, &delivery.event) {
            lacking.insert(CopyField::Details);
        }
        Outgoing { text: ical::write(&[event]), lacking, room: delivery.booked_room.clone() }
    }

    /// Whether a version that looks like "Busy" stands for details that it does not show.
    pub(super) fn lacks_details(&self, uid: &str, version: &Object) -> bool {
        if !is_redacted(version) {
            return false;
        }
        let reader = Reader::office(&*self.disk);
        // If the event cannot be read, assuming a stand-in protects its details.
        let Ok(here) = reader.event(uid) else { return true };
        let Some(here) = here else { return false };

        if !reader.has_private_details(uid).unwrap_or_default() {
            // Another office has the details.
            return true;
        }
        // The version hides nothing only if this office's full event says no more, as when a user named it "Busy".
        let hides_text = !cut_fields(version, &here.event).is_empty();
        hides_text || !is_redacted(&here.event)
    }

    /// Whether the item shows "Busy" in place of an event's details.
    pub(super) fn is_stand_in(&self, uid: &str, record: &SyncRecord) -> bool {
        self.partial_of(uid, record).is_some_and(|own| own.fields.contains(&CopyField::Details))
    }

    /// An item's partial fields. Releases up to 0.4 recorded none, so only there does the content decide.
    fn partial_of(&self, uid: &str, record: &SyncRecord) -> Option<Partial> {
        // A private item has a `CLASS` line. Looking for it spares most items the parsing.
        let may_be_partial = self.limits != Limits::default() || record.text.contains("CLASS");
        if record.partial.is_some() || !may_be_partial {
            return record.partial.clone();
        }
        self.partial_by_content(uid, record)
    }

    /// Guesses an unmarked item's partial fields, by comparing it with Fasti's event.
    fn partial_by_content(&self, uid: &str, record: &SyncRecord) -> Option<Partial> {
        let item = event_in(&record.text).ok()?;
        let here = Reader::office(&*self.disk).event_in(uid, Version::Effective).ok()?;
        let mut fields =
            here.map(|here| cut_at_limit(&item, &here.event, self.limits)).unwrap_or_default();
        if self.lacks_details(uid, &item) {
            fields.insert(CopyField::Details);
        }
        (!fields.is_empty() || is_redacted(&item)).then(|| partial(fields, &item))
    }

    /// Completes the record of an item that was read, and tells the core its partial fields.
    pub(super) fn observe_partial(
        &self,
        uid: &str,
        record: &mut SyncRecord,
        last: Option<&SyncRecord>,
        observed: &mut Observation,
    ) {
        let is_same_item = |last: &&SyncRecord| {
            last.etag.is_some() && last.href == record.href && last.owner == record.owner
        };
        let earlier = last.filter(is_same_item).and_then(|last| self.partial_of(uid, last));

        // Fields that were shortened at the last sync stay protected for this import. An office that wrote one as a whole value may
        // not have the long value yet. If that office has edited the field, the edit arrives through the log.
        let shortened = earlier.iter().flat_map(|earlier| &earlier.fields);
        observed.partial.extend(shortened.filter(|field| **field != CopyField::Details));
        if record.partial.is_none() {
            record.partial = self.infer_partial(uid, record, last, earlier);
        }
        observed.booked_rooms = booked_rooms(record, last);

        let Some(marked) = record.partial.as_ref().filter(|own| !own.fields.is_empty()) else {
            return;
        };
        observed.partial.extend(&marked.fields);

        // A user has edited a partial field if its value is neither the marked one nor that of the last sync.
        let values_in = |text: &str| {
            let item = event_in(text).ok()?;
            Some(partial(marked.fields.clone(), &item).with_room_of(Some(marked)))
        };
        let current = values_in(&record.text);
        observed.is_partial_edited = current.as_ref() != Some(marked)
            && last.is_none_or(|last| values_in(&last.text) != current);
    }

    /// The partial fields of an item whose watermark names none, which an app or the server may have dropped.
    fn infer_partial(
        &self,
        uid: &str,
        record: &SyncRecord,
        last: Option<&SyncRecord>,
        earlier: Option<Partial>,
    ) -> Option<Partial> {
        let found = earlier.or_else(|| self.partial_of(uid, record))?;
        if !found.fields.contains(&CopyField::Details) {
            return Some(found);
        }

        // The item looks like a stand-in.
        match last {
            // Fasti would have marked a stand-in, so a user has chosen this title.
            Some(last) if !self.is_stand_in(uid, last) => Some(Partial::default()),
            None if record.origin != Some(Provenance::Copy) => None,
            _ => Some(found),
        }
    }

    /// Predicts which fields are partial after a write of `outgoing` over the item's `last` version.
    pub(super) fn plan_partial(
        &self,
        uid: &str,
        outgoing: &Outgoing,
        last: Option<&SyncRecord>,
    ) -> PartialPlan {
        let mut certain = outgoing.lacking.clone();
        let earlier = last.and_then(|last| self.partial_of(uid, last));
        let is_marked = earlier.is_some() || outgoing.room.is_some();
        // Most events are public and fit, and need no parsing. A private one has a `CLASS` line.
        if certain.is_empty() && !is_marked && !outgoing.text.contains("CLASS") {
            return PartialPlan { certain, marked: None };
        }

        let sent = event_in(&outgoing.text).unwrap_or_default();
        let mut likely = BTreeSet::new();
        if let Some((last, earlier)) = last.zip(earlier.as_ref()) {
            let stored = event_in(&last.text).unwrap_or_default();
            // Fasti has the shortened value itself if the event came from this copy.
            let still_short =
                earlier.fields.iter().filter(|field| has_same_value(**field, &sent, &stored));
            certain.extend(still_short);
            // The server will probably cut the same fields again.
            likely = &earlier.fields & &cut_fields(&stored, &sent);
        }

        // A private copy always says whether it is a stand-in.
        let is_private_copy = Privacy::of(&sent) != Privacy::Public
            && last.is_none_or(|last| last.origin == Some(Provenance::Copy));
        let is_needed = !certain.is_empty() || is_marked || is_private_copy || is_redacted(&sent);
        let marked = is_needed
            .then(|| partial(&certain | &likely, &sent).with_room(outgoing.room.as_deref()));
        PartialPlan { certain, marked }
    }

    /// Compares a write's `stored` result with its text, and returns the fields that are actually partial.
    /// Corrects the item's watermark if the plan was wrong.
    pub(super) async fn confirm_partial(
        &self,
        write: Write<'_>,
        href: &str,
        stored: &mut Resource,
        plan: PartialPlan,
    ) -> Option<Partial> {
        let PartialPlan { certain, marked } = plan;
        if stored.text == write.text && marked.as_ref().is_none_or(|own| own.fields == certain) {
            return marked;
        }
        let Ok(item) = event_in(&stored.text) else { return marked };
        let Ok(sent) = event_in(write.text) else { return marked };

        let fields = &certain | &cut_fields(&item, &sent);
        if fields.is_empty() && marked.is_none() {
            return None;
        }
        let actual = Some(partial(fields, &item).with_room_of(marked.as_ref()));
        if actual != marked {
            self.correct_watermark(write, href, stored, actual.as_ref()).await;
        }
        actual
    }

    /// Repeats a write with a watermark that names the `actual` partial fields, and updates `stored`.
    async fn correct_watermark(
        &self,
        write: Write<'_>,
        href: &str,
        stored: &mut Resource,
        actual: Option<&Partial>,
    ) {
        let partial = Watermark::new(write.uid, None, actual).partial;
        let again = Write {
            href: Some(href),
            etag: Some(&stored.etag),
            expected: Some((&stored.text, &stored.owner)),
            watermark: &Watermark { partial, ..write.watermark.clone() },
            ..write
        };

        let result = self.remote.write(again).await;
        match result {
            Ok(Written::There(same, mut marked)) if same == href => {
                marked.identity.is_new = stored.identity.is_new;
                *stored = marked;
            }
            Ok(_) => {}
            // The first write stands, and its record protects the field at this office.
            Err(error) => {
                tracing::warn!(%error, "cannot mark a copy that its server shortened");
            }
        }
    }
}

/// Whether two versions have the same, non-empty value of a field that a server can shorten.
fn has_same_value(field: CopyField, sent: &Object, stored: &Object) -> bool {
    let values = content(sent, field);
    field != CopyField::Details && !values.is_empty() && values == content(stored, field)
}

/// The locations of an item's two versions that Fasti wrote as the booked room.
fn booked_rooms(record: &SyncRecord, last: Option<&SyncRecord>) -> Vec<String> {
    let mut rooms = Vec::from_iter(last.and_then(booked_room));
    // Under an unchanged watermark, a user has typed the name over another location.
    let is_written = last.is_none_or(|last| last.partial != record.partial);
    if is_written {
        rooms.extend(booked_room(record));
    }
    rooms
}

/// The item's first location, if its watermark identifies it as the booked room.
fn booked_room(record: &SyncRecord) -> Option<String> {
    let marked = record.partial.as_ref().filter(|marked| marked.has_room())?;
    let item = event_in(&record.text).ok()?;
    let location = item.get("locations")?.as_object()?.values().next()?;
    let name = location["name"].as_str()?;
    marked.is_room(name).then(|| name.trim().to_owned())
}

/// Records these fields with a digest of their values in the item.
fn partial(fields: BTreeSet<CopyField>, item: &Object) -> Partial {
    let values = Vec::from_iter(fields.iter().map(|field| content(item, *field)));
    Partial::new(fields, &serde_json::json!(values).to_string())
}
