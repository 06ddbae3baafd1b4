//! Two offices make each pair of edits. Taking a choice of the conflict gives the result that its card showed.

use std::collections::BTreeSet;

use fasti_model::command::{AgendaQuery, CardChoice, ConflictCard, ConflictCards, Split, Version};

use super::lasting::{FEBRUARY, MARCH, TRAVEL, TYPO, travel};
use super::*;

const SECOND: &str = "2024-01-15T09:00:00";
/// Each pair has one event for each choice that its conflict can have.
const CHOICES_MAX: usize = 3;

impl Network {
    pub(super) fn card(&mut self, conflict: &ConflictView) -> ConflictCard {
        let request = ConflictCards { conflicts: vec![conflict.clone()] };
        self.world.ask(self.core, request).unwrap().remove(0).unwrap()
    }

    fn edit(&mut self, office: OfficeId, uid: &str, mut edit: Value) {
        self.world.pass(1);
        if let Some(id) = uid.strip_prefix("policy-") {
            edit["policy_id"] = json!(id);
            let kind = if office == self.core { "policy_start" } else { "policy_update" };
            self.world
                .ask(
                    office,
                    PolicyEvent::from_json(json!({"type": kind, "payload": edit})).unwrap(),
                )
                .unwrap();
        } else if let Some(patch) = edit["split"].as_object().cloned() {
            let (recurrence_id, new_uid) = (SECOND.parse().unwrap(), format!("{uid}-rest"));
            let split = Split {
                uid: uid.into(),
                recurrence_id,
                new_uid,
                patch,
                condition: Condition::Always,
                dry_run: false,
            };
            self.world.ask(office, split).unwrap();
        } else if office == self.core {
            self.world.put(office, uid, edit);
        } else {
            self.world.patch(office, uid, edit);
        }
    }

    fn content(&mut self, uid: &str) -> Value {
        let mut event = self.world.event(self.core, uid).unwrap().event;
        event.retain(|name, _| name != "updated");
        let mut event = Value::from(event);
        // An override can repeat the start that it inherits.
        if let Some(Value::Object(patch)) =
            event.pointer_mut(&format!("/recurrenceOverrides/{SECOND}"))
        {
            patch.retain(|_, value| value != SECOND);
        }
        event
    }

    fn take(&mut self, conflict: &ConflictView, choice: &CardChoice) {
        let ConflictView { id, uid, path, .. } = conflict;
        let before = self.content(uid);
        self.world
            .ask(self.core, Resolve { conflict: id.clone(), keep: choice.keep.clone() })
            .unwrap();
        let after = self.content(uid);
        let context = format!("{choice:#?}\n{}\n{before}\n{after}", conflict.problem);
        // Keeping an exclusion discards hidden changes, and a split's choices also change its continuation.
        if !path.ends_with(SECOND) && choice.keep != "both" {
            assert_eq!(choice.shown, before == after, "{context}");
        }
        if let Some(value) = &choice.value {
            let stored =
                after.pointer(&format!("/{}", path.replace("fasti:removed", "description")));
            let inherited =
                if choice.keep == "remove" { &after["description"] } else { &Value::Null };
            assert_eq!(stored.unwrap_or(inherited), value, "{context}");
        }
        if let Some(days) = &choice.days {
            let terms = Value::from(published_fields(after.as_object().unwrap()).unwrap());
            assert_eq!(
                json!([terms["start_date"], terms["end_date"]]),
                json!([days.first, days.last]),
                "{context}"
            );
        }
        if let Some(time) = &choice.time {
            let zone = time.zone.clone().unwrap_or("Asia/Tokyo".into());
            let query = AgendaQuery {
                from: time.start.clone(),
                to: time.end.clone().unwrap(),
                zone,
                limit: 1000,
                version: Version::Working,
            };
            let mut all = self.world.ask(self.core, query).unwrap().occurrences;
            all.retain(|found| found.uid.starts_with(uid));
            let is_shown = all
                .iter()
                .any(|found| found.start == time.start && Some(&found.end) == time.end.as_ref());
            assert!(is_shown, "{context}\n{all:?}");
        }
    }
}

/// Edits are paired within their group. Returns the cards' labels.
fn take_each_choice(prefix: &str, original: &Value, groups: &Value) -> BTreeSet<String> {
    let (mut network, mut cases) = (Network::new(json!({})), Vec::new());
    for edits in groups.as_array().unwrap().iter().map(|group| group.as_array().unwrap()) {
        for (nth, older) in edits.iter().enumerate() {
            cases.extend(edits[nth + 1..].iter().flat_map(|newer| [[older, newer]; CHOICES_MAX]));
        }
    }
    let uid = |nth: usize| format!("{prefix}{nth:03}");
    (0..cases.len()).for_each(|nth| network.edit(network.core, &uid(nth), original.clone()));
    network.partition();
    for (nth, [older, newer]) in cases.iter().copied().enumerate() {
        network.edit(network.erie, &uid(nth), older.clone());
        network.edit(network.waco, &uid(nth), newer.clone());
    }
    network.exchange(network.core, network.erie);
    network.exchange(network.core, network.waco);
    let (conflicts, mut labels) = (network.conflicts_at(network.core), BTreeSet::new());
    for nth in 0..cases.len() {
        let Some(conflict) = conflicts.iter().find(|conflict| conflict.uid == uid(nth)) else {
            continue;
        };
        let card = network.card(conflict);
        assert!(
            card.choices.len() <= CHOICES_MAX
                && card.choices.iter().any(|choice| choice.by.is_some()),
            "{card:#?}"
        );
        let texts = card.choices.iter().map(|choice| &choice.text).chain([&card.problem]);
        assert!(!String::from_iter(texts.cloned()).contains("fasti:"), "{card:#?}");
        if let Some(choice) = card.choices.get(nth % CHOICES_MAX) {
            network.take(conflict, choice);
        }
        labels.insert(card.label);
    }
    labels
}

#[test]
fn each_choice_about_an_event_gives_what_it_showed() {
    let series = json!({
        "title": "Review", "start": "2024-01-08T09:00:00", "duration": "PT1H", "timeZone": "America/New_York",
        "locations": {"1": {"name": "Hall"}}, "recurrenceRules": [{"frequency": "weekly", "count": 4}],
        "participants": {"kim": {"name": "Kim", "email": "kim@example.org", "roles": {"attendee": true}}},
    });
    let second = |patch: Value| json!({"recurrenceOverrides": {SECOND: patch}});
    let groups = json!([
        [{"title": "One"}, {"title": "Two"}, {"status": "cancelled"}, {"start": "2024-01-08T15:00:00"}],
        [{"locations": {"1": {"name": "Annex"}}}, {"locations": {"1": {"name": "Lobby"}}}],
        [{"participants": {"kim": null}}, {"participants": {"kim": {"name": "Kim Lee"}}}],
        [
            {"start": "2024-01-08T15:00:00"}, {"start": "2024-01-09T16:00:00"}, {"duration": "PT2H"},
            {"timeZone": "America/Denver"}, {"timeZone": null},
            {"start": "2024-01-10T00:00:00", "duration": "P1D", "showWithoutTime": true, "timeZone": null},
        ],
        [
            second(json!({"start": "2024-01-16T11:00:00"})), second(json!({"start": "2024-01-17T12:00:00"})),
            second(json!({"duration": "PT3H"})), second(json!({"excluded": true})), {"start": "2024-01-08T15:00:00"},
            {"split": {"start": "2024-01-15T13:00:00"}},
        ],
    ]);
    let expected = [
        "Guest",
        "Location",
        "Occurrence on 2024-01-15",
        "Series",
        "Status",
        "Status on 2024-01-15",
        "Time",
        "Time on 2024-01-15",
        "Title",
    ];
    assert_eq!(Vec::from_iter(take_each_choice("e", &series, &groups)), expected);
}

#[test]
fn each_choice_about_a_policy_gives_what_it_showed() {
    let original = json!({
        "start_date": "2024-01-01", "description": TRAVEL, "budget": 1, "steps": ["Ask", "Book"], "fasti:offices": ["Erie"],
        "fasti:meeting": meeting(json!({})), "fasti:amendments": {MARCH: {"budget": 9}},
    });
    let groups = json!([
        [{"budget": 2}, {"budget": "3"}, {"budget": null}],
        [{"steps": ["Ask", "Pay"]}, {"steps": ["Ask", "Fly"]}],
        [{"fasti:offices": null}, {"fasti:offices": ["Waco"]}],
        [{"fasti:meeting": meeting(json!({"time": "10:00"}))}, {"fasti:meeting": meeting(json!({"time": "11:00"}))}],
        [{"fasti:deadlines": {"Audit": "2024-06-01"}}, {"fasti:deadlines": {"Audit": "2024-07-01"}}],
        [{"start_date": "2024-01-20"}, {"start_date": "2024-01-25"}, {"end_date": "2024-01-10"}, {"end_date": "2024-12-31"}],
        [
            text(&travel(60, &[TYPO])), text(&travel(70, &[])), amended(FEBRUARY, "description", travel(80, &[])),
            amended(FEBRUARY, "description", travel(90, &[TYPO])),
        ],
        [amended(MARCH, "description", travel(60, &[])), amended(MARCH, "budget", 7), amended(MARCH, "budget", Value::Null), {"fasti:amendments": {MARCH: null}}],
    ]);
    let labels = take_each_choice("policy-P", &original, &groups);
    for expected in [
        "budget",
        "steps",
        "Dates",
        "Deadline Audit",
        "Text",
        "Text from 2024-02-01",
        "budget from 2024-03-01",
        "Removal of the amendment from 2024-03-01",
    ] {
        assert!(labels.contains(expected), "{expected} is not in {labels:?}");
    }
}
