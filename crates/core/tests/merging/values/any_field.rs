//! For any two concurrent edits of a field, either both show, or the newer one shows and the other is on offer.
//!
//! The expectation comes only from what each author saw after their own edit.

use std::collections::{BTreeMap, BTreeSet};

use super::*;
use crate::common::mallory::Rng;

const SEEDS: u64 = 40;
const SECOND: &str = "/recurrenceOverrides/2030-01-14T09:00:00";
/// The rule has no occurrence on this day.
const EXTRA: &str = "/recurrenceOverrides/2030-01-16T09:00:00";
const AMENDED_FROM: &str = "2030-06-01";

/// The values that a field takes.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Kind {
    Text,
    Number,
    Day,
    /// Any of those, a list, or an object with such members.
    Any,
    /// An object that is removed or kept whole.
    Entry,
    /// The changes to one occurrence of a rule.
    Override,
}

/// How a field is written.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Route {
    Event,
    PolicyPatch,
    Publication,
    Amendment,
}

#[derive(Debug)]
struct Field {
    route: Route,
    kind: Kind,
    /// Its JSON Pointer in the event.
    pointer: String,
}

/// One field of an event of its own, with the event as each author left it.
struct Case<'a> {
    uid: String,
    field: &'a Field,
    base: Value,
    older: Value,
    newer: Value,
}

fn fields() -> Vec<Field> {
    let amendment = format!("/fasti:policy/amendments/{AMENDED_FROM}");
    let rows = [
        (Route::Event, Kind::Text, "/title".to_owned()),
        (Route::Event, Kind::Text, "/description".into()),
        (Route::Event, Kind::Text, "/color".into()),
        (Route::Event, Kind::Text, "/fasti:calendar".into()),
        (Route::Event, Kind::Number, "/priority".into()),
        (Route::Event, Kind::Any, "/example.com:budget".into()),
        (Route::Event, Kind::Entry, "/locations/1".into()),
        (Route::Event, Kind::Entry, "/virtualLocations/1".into()),
        (Route::Event, Kind::Entry, "/links/1".into()),
        (Route::Event, Kind::Entry, "/alerts/1".into()),
        (Route::Event, Kind::Entry, "/participants/ann".into()),
        (Route::Event, Kind::Entry, EXTRA.into()),
        (Route::Event, Kind::Override, SECOND.into()),
        (Route::Event, Kind::Text, format!("{SECOND}/description")),
        (Route::Event, Kind::Any, format!("{SECOND}/example.com:budget")),
        (Route::Event, Kind::Entry, format!("{SECOND}/locations/1")),
        (Route::PolicyPatch, Kind::Text, "/color".into()),
        (Route::PolicyPatch, Kind::Entry, "/links/1".into()),
        (Route::PolicyPatch, Kind::Day, "/fasti:policy/deadlines/Audit".into()),
        (Route::PolicyPatch, Kind::Any, "/fasti:policy/payload/budget".into()),
        (Route::PolicyPatch, Kind::Any, format!("{amendment}/budget")),
        (Route::Publication, Kind::Text, "/fasti:policy/payload/owner".into()),
        (Route::Publication, Kind::Any, "/fasti:policy/payload/budget".into()),
        (Route::Amendment, Kind::Any, format!("{amendment}/budget")),
    ];
    rows.into_iter().map(|(route, kind, pointer)| Field { route, kind, pointer }).collect()
}

impl Field {
    /// The first value. Null leaves the field absent.
    fn original(&self, rng: &mut Rng) -> Value {
        match self.kind {
            Kind::Entry | Kind::Override => self.entry(),
            _ => self.edit(rng, 0),
        }
    }

    /// Each kind of entry has a `title` or a `name`, a `description` and one more member.
    fn entry(&self) -> Value {
        let mut entry = match self.pointer.rsplit('/').nth(1).unwrap() {
            "locations" => json!({"@type": "Location", "name": "Hall"}),
            "virtualLocations" => json!({"uri": "https://call.example/1", "name": "Call"}),
            "links" => json!({"href": "https://files.example/1", "title": "Agenda"}),
            "alerts" => json!({"action": "display", "trigger": {"offset": "-PT15M"}}),
            "participants" => json!({"name": "Ann", "email": "ann@example.com"}),
            _ => json!({"title": "Audit", "priority": 1}),
        };
        entry["description"] = json!("Original");
        entry
    }

    /// A merge patch of the field. Each author, from 0 to 2, writes other values.
    fn edit(&self, rng: &mut Rng, author: usize) -> Value {
        let text = json!(format!("Word{author}"));
        match self.kind {
            Kind::Entry | Kind::Override => match rng.roll(5) {
                0 | 1 => Value::Null,
                2 => json!({"description": text}),
                3 => json!({"description": null}),
                _ => json!({"example.com:note": text}),
            },
            _ if rng.roll(3) == 0 => Value::Null,
            Kind::Text => text,
            Kind::Number => json!(author + 1),
            Kind::Day => json!(format!("2030-03-0{}", author + 1)),
            Kind::Any => match rng.roll(8) {
                0 => text,
                1 => json!(author),
                2 => json!([author, 7]),
                3 => json!({"amount": author, "currency": text}),
                4 => json!({"amount": author}),
                5 => json!({"amount": {"net": author, "tax": 1}}),
                _ => json!({"note": text, "amount": author + 10}),
            },
        }
    }

    fn uid(&self, number: usize) -> String {
        if self.route == Route::Event { format!("e{number}") } else { format!("policy-P{number}") }
    }
}

impl Network {
    fn create(&mut self, uid: &str) {
        let Some(id) = uid.strip_prefix("policy-") else {
            let series = json!({
                "start": "2030-01-07T09:00:00", "duration": "PT1H", "timeZone": "UTC",
                "recurrenceRules": [{"frequency": "weekly", "count": 4}],
            });
            self.world.put(self.core, uid, series);
            return;
        };
        // The amendment outlasts any edit of its budget.
        let payload = json!({
            "policy_id": id, "start_date": "2030-01-01", "fasti:amendments": {AMENDED_FROM: {"rate": 2}},
        });
        let event = PolicyEvent::from_json(json!({"type": "policy_start", "payload": payload}));
        self.world.ask(self.core, event.unwrap()).unwrap();
    }

    /// Returns the event after the edit.
    fn edit_field(&mut self, office: OfficeId, uid: &str, field: &Field, value: Value) -> Value {
        self.world.pass(10);
        let keys = field.pointer.split('/').skip(1).collect::<Vec<_>>().into_iter();
        if matches!(field.route, Route::Event | Route::PolicyPatch) {
            self.world.patch(office, uid, keys.rfold(value, |inner, key| json!({key: inner})));
        } else {
            let name = field.pointer.rsplit('/').next().unwrap();
            let mut payload = json!({"policy_id": uid.strip_prefix("policy-"), name: value});
            if field.route == Route::Amendment {
                payload["fasti:from"] = json!(AMENDED_FROM);
            }
            let event =
                PolicyEvent::from_json(json!({"type": "policy_update", "payload": payload}));
            self.world.ask(office, event.unwrap()).unwrap();
        }
        self.event_at(office, uid)
    }

    pub(super) fn event_at(&mut self, office: OfficeId, uid: &str) -> Value {
        self.world.event(office, uid).unwrap().event.into()
    }
}

/// The value at a JSON Pointer. Null if there is none.
fn at<'v>(event: &'v Value, pointer: &str) -> &'v Value {
    event.pointer(pointer).unwrap_or(&Value::Null)
}

/// The values other than objects at and below a JSON Pointer.
fn leaves(event: &Value, pointer: &str) -> BTreeMap<String, Value> {
    match at(event, pointer) {
        Value::Null => BTreeMap::new(),
        Value::Object(members) => {
            members.keys().flat_map(|key| leaves(event, &format!("{pointer}/{key}"))).collect()
        }
        value => [(pointer.to_owned(), value.clone())].into(),
    }
}

impl Case<'_> {
    /// The leaves that one author changed, and that the event does not have as that author left them.
    fn missing(&self, side: &Value, event: &Value) -> Vec<String> {
        let pointer = &self.field.pointer;
        let [base, side, shown] = [&self.base, side, event].map(|event| leaves(event, pointer));
        let changed =
            base.keys().chain(side.keys()).filter(|leaf| base.get(*leaf) != side.get(*leaf));
        changed.filter(|leaf| shown.get(*leaf) != side.get(*leaf)).cloned().collect()
    }

    /// Checks the merged event, and returns the choices that bring back the older edit.
    fn check(&self, merged: &Value, conflicts: &[&ConflictView]) -> Vec<Resolve> {
        let context = self.describe(merged, conflicts);
        assert_eq!(self.missing(&self.newer, merged), [""; 0], "the newer edit is lost: {context}");

        let mut choices = Vec::new();
        let mut lost = self.missing(&self.older, merged);
        for conflict in conflicts {
            let pointer = format!("/{}", conflict.path);
            let [older, newer] = [&self.older, &self.newer].map(|side| at(side, &pointer));
            assert_ne!(older, newer, "a needless conflict: {context}");
            assert_eq!(at(merged, &pointer), newer, "a mixture shows: {context}");

            let offered: Vec<&Value> = conflict.choices.iter().map(|choice| &choice.keep).collect();
            assert_eq!(offered, [newer, older], "{context}");
            lost.retain(|leaf| !format!("{leaf}/").starts_with(&format!("{pointer}/")));
            choices.push(Resolve { conflict: conflict.id.clone(), keep: older.clone() });
        }
        assert_eq!(lost, [""; 0], "the older edit is neither shown nor offered: {context}");

        let sides = [&self.older, &self.newer].map(|side| at(side, &self.field.pointer));
        if self.field.kind == Kind::Entry && sides.contains(&&Value::Null) {
            assert!(sides.contains(&at(merged, &self.field.pointer)), "a fragment: {context}");
        }
        choices
    }

    fn describe(&self, merged: &Value, conflicts: &[&ConflictView]) -> String {
        let [base, older, newer, merged] = [&self.base, &self.older, &self.newer, merged]
            .map(|event| at(event, &self.field.pointer));
        let field = self.field;
        format!(
            "{field:?}\nbase {base}\nolder {older}\nnewer {newer}\nmerged {merged}\n{conflicts:#?}"
        )
    }
}

/// Edits each field once at two offices. Returns the pointers of those that had a conflict.
fn check_seed(seed: u64, fields: &[Field]) -> BTreeSet<String> {
    println!("seed {seed}");
    let mut rng = Rng(seed);
    let mut network = Network::new(json!({}));
    let [core, erie, waco, reno] = network.all();
    let [first, second] = if seed.is_multiple_of(2) { [erie, waco] } else { [waco, erie] };

    let mut bases = Vec::new();
    for (number, field) in fields.iter().enumerate() {
        let uid = field.uid(number);
        network.create(&uid);
        bases.push(network.edit_field(core, &uid, field, field.original(&mut rng)));
    }
    network.partition();

    let mut cases = Vec::new();
    for (number, (field, base)) in fields.iter().zip(bases).enumerate() {
        let uid = field.uid(number);
        let older = network.edit_field(first, &uid, field, field.edit(&mut rng, 1));
        let newer = network.edit_field(second, &uid, field, field.edit(&mut rng, 2));
        cases.push(Case { uid, field, base, older, newer });
    }

    // Each author gets the other's edit last, and Reno merges its whole log again.
    network.exchange(erie, waco);
    network.terms();
    network.world.assert_agreed();

    let conflicts = network.conflicts_at(core);
    let mut disputed = BTreeSet::new();
    for case in &cases {
        let own: Vec<_> = conflicts.iter().filter(|conflict| conflict.uid == case.uid).collect();
        let choices = case.check(&network.event_at(core, &case.uid), &own);
        if choices.is_empty() {
            continue;
        }

        disputed.insert(case.field.pointer.clone());
        let office = [core, erie, waco, reno][rng.roll(4)];
        for choice in choices {
            network.world.ask(office, choice).unwrap();
        }
        let resolved = network.event_at(office, &case.uid);
        let context = case.describe(&resolved, &own);
        assert_eq!(case.missing(&case.older, &resolved), [""; 0], "after the choice: {context}");
        for pointer in own.iter().map(|conflict| format!("/{}", conflict.path)) {
            assert_eq!(at(&resolved, &pointer), at(&case.older, &pointer), "{context}");
        }
    }

    assert_eq!(network.disputed(), json!([]));
    network.world.assert_agreed();
    disputed
}

#[test]
fn both_edits_show_or_the_newer_shows_and_the_other_is_on_offer() {
    let fields = fields();
    let disputed: BTreeSet<String> =
        (0..SEEDS).flat_map(|seed| check_seed(seed, &fields)).collect();
    for field in &fields {
        assert!(disputed.contains(&field.pointer), "no seed gave a conflict in {field:?}");
    }
}
