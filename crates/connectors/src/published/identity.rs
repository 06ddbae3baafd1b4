//! Recognizes a feed's events if their UIDs change.
//!
//! Some servers give each event a new UID in every response. An event without a UID gets a generated one, which ends in
//! [`NO_UID`] and differs between releases. Either would be canceled and imported a second time. So an event with an unknown
//! UID takes the place of a known one that has left the feed, if they are alike.

use std::collections::{BTreeMap, BTreeSet};

use fasti_calendar::Object;
use fasti_calendar::ical::NO_UID;
use fasti_events::status::Status;
use fasti_model::systems::receipt::feed_identity;
use serde_json::{Value, json};

use super::{KNOWN_AS, Known};

/// Gives the events with new UIDs those that they are known by, and returns these. Both maps are by the UID in Fasti.
pub(super) fn adopt_known_uids(
    events: &mut BTreeMap<String, Object>,
    known: &BTreeMap<String, Known>,
) -> BTreeSet<String> {
    let mut matching = Matching {
        missing: known.iter().filter(|(uid, _)| !events.contains_key(*uid)).collect(),
        unknown: events.keys().filter(|uid| !known.contains_key(*uid)).cloned().collect(),
        events,
        adopted: BTreeSet::new(),
    };
    let keeps_no_uid = matching.missing.len() == known.len();
    let is_active = |known: &Known| !Status::has_cancellation(&known.event);

    // Two events can share a title and a start, so the closest matches come first.
    matching.pair_by(identity_and_details, is_active);
    matching.pair_by(feed_identity, is_active);
    matching.pair_by(feed_identity, |_| true);

    // Where UIDs last, a new one with a known title is another event, such as next year's fair. Otherwise it may have moved.
    if keeps_no_uid {
        matching.pair_moved();
    }
    matching.adopted
}

struct Matching<'a> {
    events: &'a mut BTreeMap<String, Object>,
    /// The known events that the feed lacks, and that have no match yet.
    missing: BTreeMap<&'a String, &'a Known>,
    /// The UIDs of the new events that have no match yet.
    unknown: BTreeSet<String>,
    adopted: BTreeSet<String>,
}

impl Matching<'_> {
    /// Matches the events that have the same key.
    fn pair_by(&mut self, key: fn(&Object) -> String, may_match: impl Fn(&Known) -> bool) {
        let mut candidates: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (uid, known) in self.missing.iter().filter(|(_, known)| may_match(known)) {
            candidates.entry(key(&known.event)).or_default().push((*uid).clone());
        }
        for new_uid in self.unknown.clone() {
            if let Some(uid) = candidates.get_mut(&key(&self.events[&new_uid])).and_then(Vec::pop) {
                self.adopt(&new_uid, uid);
            }
        }
    }

    /// Matches an upcoming event with a new one, if no others have their title.
    fn pair_moved(&mut self) {
        let mut missing: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (uid, known) in self.missing.iter().filter(|(_, known)| known.is_upcoming()) {
            missing.entry(text(&known.event, "title").into()).or_default().push((*uid).clone());
        }
        let mut unknown: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for uid in &self.unknown {
            let event = &self.events[uid];
            // An event without a UID is identified by its title and start, as in a file.
            if !text(event, KNOWN_AS).ends_with(NO_UID) {
                unknown.entry(text(event, "title").into()).or_default().push(uid.clone());
            }
        }

        for (title, new_uids) in unknown {
            if let ([new_uid], Some([uid])) =
                (&new_uids[..], missing.get(&title).map(Vec::as_slice))
            {
                self.adopt(new_uid, uid.clone());
            }
        }
    }

    fn adopt(&mut self, new_uid: &str, uid: String) {
        self.unknown.remove(new_uid);
        let Some(known) = self.missing.remove(&uid) else { return };
        let Some(mut event) = self.events.remove(new_uid) else { return };

        event.insert("uid".into(), json!(uid));
        if let Some(known_as) = known.event.get(KNOWN_AS) {
            event.insert(KNOWN_AS.into(), known_as.clone());
        }
        self.events.insert(uid.clone(), event);
        self.adopted.insert(uid);
    }
}

fn identity_and_details(event: &Object) -> String {
    json!([feed_identity(event), event.get("locations"), event.get("description")]).to_string()
}

fn text<'a>(event: &'a Object, name: &str) -> &'a str {
    event.get(name).and_then(Value::as_str).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use fasti_model::systems::receipt::ERASED;

    use super::*;

    fn event(known_as: &str, title: &str) -> Object {
        let event = json!({ KNOWN_AS: known_as, "title": title, "start": "2027-06-07T09:00:00" });
        event.as_object().unwrap().clone()
    }

    #[test]
    fn events_keep_the_uids_that_release_0_1_gave_them() {
        let stored = event("old@no-uid", "Fair");
        let identity = feed_identity(&stored);
        let erased = json!({ KNOWN_AS: "old@no-uid", "fasti:identity": identity, ERASED: true });

        for former in [stored, erased.as_object().unwrap().clone()] {
            let known =
                Known { event: former, heads: Some(Vec::new()), url: None, has_identity: true };
            let mut events = BTreeMap::from([
                ("a".to_owned(), event("a@no-uid", "Parade")),
                ("b".to_owned(), event("b@no-uid", "Fair")),
            ]);
            adopt_known_uids(&mut events, &BTreeMap::from([("stored".to_owned(), known)]));
            assert_eq!(Vec::from_iter(events.keys()), ["a", "stored"]);
            assert_eq!(events["stored"][KNOWN_AS], "old@no-uid");
        }
    }
}
