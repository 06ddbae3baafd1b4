//! Only someone who saw a conflict ends it: for every two edits of a meeting that conflict, and every later edit from a copy.

use fasti_base::error::Object;
use fasti_calendar::ical;
use fasti_events::place::Place;
use fasti_model::command::{
    CopyOwner, Discard, ImportCopy, ImportEdit, Observation, Patch, Put, Save, Split,
};
use fasti_model::systems::SubscriptionId;

use super::*;

const SECOND: &str = "2024-01-15T09:00:00";

/// How a copy comes back.
#[derive(Clone, Copy, Debug)]
enum Route {
    PatchWithEtag,
    WholeEvent,
    App,
    SyncedCalendar,
    /// The meeting belongs to a calendar that Fasti cannot write.
    OrganizersCopy,
}

const ROUTES: [Route; 5] = [
    Route::PatchWithEtag,
    Route::WholeEvent,
    Route::App,
    Route::SyncedCalendar,
    Route::OrganizersCopy,
];

/// A change to one value, by its JSON Pointer. Null removes it.
#[derive(Clone, Debug)]
struct Change {
    pointer: String,
    value: Value,
}

fn guest() -> Value {
    json!({"@type": "Participant", "name": "Ann", "sendTo": {"imip": "mailto:ann@example.com"}, "roles": {"attendee": true}})
}

fn weekly_meeting() -> Value {
    json!({
        "title": "Review", "start": "2024-01-08T09:00:00", "duration": "PT1H", "timeZone": "UTC",
        "recurrenceRules": [{"frequency": "weekly", "count": 4}],
        "locations": {"1": {"name": "Hall"}}, "participants": {"ann": guest()},
    })
}

/// The changes that a user can make. Each user, from 1 to 3, writes other values.
fn changes(user: usize) -> Vec<Change> {
    let zones = ["", "America/Denver", "America/Chicago", "Europe/Paris"];
    let statuses = ["", "cancelled", "tentative", "confirmed"];
    let occurrence = format!("/recurrenceOverrides/{SECOND}");
    let all = json!({
        "/title": format!("Review {user}"),
        "/start": format!("2024-01-08T1{user}:00:00"),
        "/duration": format!("PT{user}M"),
        "/timeZone": zones[user],
        "/recurrenceRules": null,
        "/status": statuses[user],
        "/locations/1/name": format!("Room {user}"),
        "/locations": null,
        "/participants/ann/name": format!("Ann {user}"),
        "/participants": null,
        format!("{occurrence}/title"): format!("Audit {user}"),
        format!("{occurrence}/start"): format!("2024-01-15T1{user}:00:00"),
        format!("{occurrence}/excluded"): true,
    });
    let all = all.as_object().unwrap().clone().into_iter();
    all.map(|(pointer, value)| Change { pointer, value }).collect()
}

/// The third user can also undo the others' removals, and delete the meeting.
fn later_changes() -> Vec<Change> {
    let mut invited = guest();
    invited["name"] = json!("Ann 3");
    let others =
        [("/participants/ann", invited), ("/recurrenceOverrides", Value::Null), ("", Value::Null)];
    let others = others.map(|(pointer, value)| Change { pointer: pointer.into(), value });
    [changes(3), others.into()].concat()
}

impl Change {
    fn patch(&self) -> Value {
        let keys = self.pointer.split('/').skip(1).collect::<Vec<_>>().into_iter().rev();
        keys.fold(self.value.clone(), |inner, key| json!({ key: inner }))
    }

    fn applied_to(&self, event: &Object) -> Object {
        let mut edited = Value::Object(event.clone());
        let keys = Vec::from_iter(self.pointer.split('/').skip(1));
        let (name, parents) = keys.split_last().unwrap();
        let parent = parents.iter().fold(&mut edited, |map, key| &mut map[*key]);
        parent[*name] = self.value.clone();
        parent.as_object_mut().unwrap().retain(|_, value| !value.is_null());
        edited.as_object().unwrap().clone()
    }

    fn shows_in(&self, event: &Object) -> bool {
        json!(event).pointer(&self.pointer).unwrap_or(&Value::Null) == &self.value
    }
}

impl Network {
    fn sync_calendar(&mut self) -> SubscriptionId {
        let url = "caldavs://ann.example";
        let new = NewSubscription {
            name: url.into(),
            target: Target { url: url.into(), options: "{}".into() },
            filter: Filter::default(),
            start: Start::Now,
            secret: Secret(vec![7; 32]),
        };
        self.world.ask(self.core, new).unwrap();
        self.world.ask(self.core, fasti_model::command::Target { system: url.into() }).unwrap().id
    }

    fn shown(&mut self, uid: &str) -> Object {
        self.world.event(self.core, uid).unwrap().event
    }

    fn conflicts_of(&mut self, uid: &str) -> Vec<ConflictView> {
        let mut all = self.conflicts_at(self.core);
        all.retain(|conflict| conflict.uid == uid);
        all
    }

    /// Returns false if the edit is refused.
    fn edit_copy(
        &mut self,
        uid: &str,
        change: &Change,
        route: Route,
        subscription: SubscriptionId,
    ) -> bool {
        let view = self.world.event(self.core, uid).unwrap();
        let condition = Condition::Matches(vec![view.etag]);
        let uid = uid.to_owned();
        if change.pointer.is_empty() {
            return self.world.ask(self.core, Discard { uid, condition }).is_ok();
        }

        let mut before = view.event.clone();
        before.retain(|name, _| !name.starts_with("fasti:"));
        let edited = ical::as_read(&change.applied_to(&before));
        let owner = match route {
            Route::PatchWithEtag => {
                let patch = change.patch().as_object().unwrap().clone();
                return self.world.ask(self.core, Patch { uid, patch, condition }).is_ok();
            }
            Route::WholeEvent => {
                let event = change.applied_to(&view.event);
                let put = Put { uid, event, condition: Condition::Always };
                return self.world.ask(self.core, put).is_ok();
            }
            Route::App => {
                let place = Place::of(&uid, &view.event).unwrap();
                let save = Save { uid, event: edited, place, condition };
                return self.world.ask(self.core, save).is_ok();
            }
            Route::SyncedCalendar => CopyOwner::Shared,
            Route::OrganizersCopy => CopyOwner::Organizer,
        };

        let disk = &*self.world.offices[&self.core].disk.0;
        let delivered = fasti_outbox::agreed(disk, subscription, &uid).unwrap();
        let edit = ImportEdit {
            subscription,
            uid,
            event: Some(edited),
            before: delivered.map(|last| (ical::as_read(&before), last.heads)),
            calendar: None,
            receipt: vec![1],
            owner,
        };
        self.world.ask(self.core, ImportCopy { edit, observed: Observation::default() }).is_ok()
    }
}

/// Whether a user can still choose the value of a change.
fn is_offered(change: &Change, conflicts: &[ConflictView], earlier: &[ConflictView]) -> bool {
    conflicts.iter().any(|conflict| {
        let path = format!("/{}", conflict.path);
        if path == change.pointer {
            return conflict.choices.iter().any(|choice| choice.keep == change.value);
        }
        let is_unchanged = earlier.iter().any(|old| old.id == conflict.id);
        let is_in_removal = change.value.is_null() && path.starts_with(&change.pointer);
        is_unchanged || is_in_removal
    })
}

/// Makes each later change to a meeting of its own, after these two. Returns how many of them met a conflict.
fn check_later_changes(sides: [&Change; 2], first_route: usize, faults: &mut Vec<String>) -> usize {
    let mut network = Network::new(json!({}));
    let calendar = network.sync_calendar();
    let routes = ROUTES.into_iter().cycle().skip(first_route);
    let cases = Vec::from_iter(later_changes().into_iter().zip(routes).enumerate());
    for (nth, (_, route)) in &cases {
        let mut event = weekly_meeting();
        if matches!(route, Route::OrganizersCopy) {
            event["fasti:external"] = json!(true);
        }
        network.world.put(network.core, &format!("e{nth}"), event);
    }

    network.partition();
    for (office, side) in [network.erie, network.waco].into_iter().zip(sides) {
        network.world.pass(1000);
        for (nth, _) in &cases {
            network.world.patch(office, &format!("e{nth}"), side.patch());
        }
    }
    network.heal();
    confirm_all(&mut network.world, network.core);

    let mut count = 0;
    for (nth, (change, route)) in &cases {
        let uid = format!("e{nth}");
        let earlier = network.conflicts_of(&uid);
        let before = network.shown(&uid);
        if earlier.is_empty() || !network.edit_copy(&uid, change, *route, calendar) {
            continue;
        }
        count += 1;

        let conflicts = network.conflicts_of(&uid);
        let after = network.shown(&uid);
        let hidden = Vec::from_iter(sides.into_iter().filter(|side| !side.shows_in(&before)));
        let is_kept =
            |side: &&Change| side.shows_in(&after) || is_offered(side, &conflicts, &earlier);
        let writes_other_value = hidden.iter().any(|side| side.shows_in(&after));
        let stays_open = writes_other_value || !conflicts.is_empty();
        if !stays_open || !hidden.iter().all(is_kept) {
            faults.push(format!("{sides:?}, then {change:?} by {route:?}: {conflicts:?}"));
        }
    }
    count
}

#[test]
fn no_edit_from_a_copy_ends_a_conflict_or_loses_its_hidden_value() {
    let mut faults = Vec::new();
    let mut count = 0;
    for (row, older) in changes(1).iter().enumerate() {
        for (column, newer) in changes(2).iter().enumerate() {
            count += check_later_changes([older, newer], row + 2 * column, &mut faults);
        }
    }
    assert!(faults.is_empty(), "{} of {count}:\n{}", faults.len(), faults.join("\n"));
    assert!(count > 500, "only {count} edits met a conflict");
}

/// Erie and then Waco have patched the meeting `e` during a partition.
fn with_rivals(patches: [Value; 2]) -> Network {
    let mut network = Network::new(json!({}));
    network.world.put(network.core, "e", weekly_meeting());
    network.partition();
    for (office, patch) in [network.erie, network.waco].into_iter().zip(patches) {
        network.world.pass(1000);
        network.world.patch(office, "e", patch);
    }
    network.heal();
    network
}

fn patch_with_etag(network: &mut Network, patch: &Value) -> Written {
    let condition = Condition::Matches(vec![network.world.event(network.core, "e").unwrap().etag]);
    let patch = Patch { uid: "e".into(), patch: patch.as_object().unwrap().clone(), condition };
    network.world.ask(network.core, patch).unwrap()
}

#[test]
fn the_hidden_side_of_a_schedule_can_be_chosen_after_a_save() {
    let start = json!("2024-01-08T10:00:00");
    let mut network = with_rivals([json!({"start": start}), json!({"duration": "PT2H"})]);
    let written = patch_with_etag(&mut network, &json!({"duration": "PT3H"}));
    assert!(written.warnings.texts().concat().contains("stays open"), "{written:?}");

    network.resolve(network.core, start.clone());
    assert_eq!(network.disputed(), json!([]));
    let event = network.shown("e");
    assert_eq!([&event["start"], &event["duration"]], [&start, &json!("PT3H")]);
}

#[test]
fn a_value_of_a_removed_guest_or_occurrence_stays_listed_but_cannot_be_chosen() {
    let guest = |name: &str| json!({"participants": {"ann": {"name": name}}});
    let occurrence = |title: &str| json!({"recurrenceOverrides": {SECOND: {"title": title}}});
    let dropped = json!({"recurrenceOverrides": {SECOND: {"title": null, "excluded": true}}});
    for (sides, removal) in [
        (["One", "Two"].map(guest), json!({"participants": null})),
        (["One", "Two"].map(occurrence), dropped),
        (["One", "Two"].map(occurrence), json!({"start": "2024-01-09T09:00:00"})),
    ] {
        let mut network = with_rivals(sides);
        patch_with_etag(&mut network, &removal);

        let conflict = network.conflicts_of("e").remove(0).id;
        let refusal = network.world.ask(network.core, Resolve { conflict, keep: json!("One") });
        assert!(refusal.unwrap_err().to_string().contains("keep the empty value"), "{removal}");
        network.resolve(network.core, Value::Null);
        assert_eq!(network.disputed(), json!([]), "{removal}");
    }
}

#[test]
fn a_conflict_keeps_no_detail_of_an_event_that_becomes_private() {
    let mut network = with_rivals([json!({"title": "One"}), json!({"title": "Two"})]);
    let written = patch_with_etag(&mut network, &json!({"privacy": "private"}));
    assert!(written.warnings.texts().concat().contains("ends the open conflict"), "{written:?}");
    assert_eq!(network.disputed(), json!([]));
}

#[test]
fn a_series_is_split_only_after_its_schedule_is_decided() {
    let mut network = with_rivals([json!({"duration": "PT2H"}), json!({"duration": "PT3H"})]);
    let split = || Split {
        uid: "e".into(),
        recurrence_id: SECOND.parse().unwrap(),
        new_uid: "next".into(),
        patch: Object::new(),
        condition: Condition::Always,
        dry_run: false,
    };
    let refusal = network.world.ask(network.core, split()).unwrap_err();
    assert!(refusal.to_string().contains("open conflict in \"Time\""), "{refusal}");

    network.resolve(network.core, "PT2H");
    network.world.ask(network.core, split()).unwrap();
    assert_eq!(network.shown("next")["duration"], "PT2H");
}

#[test]
fn a_publication_with_an_etag_from_before_the_conflict_leaves_it_open() {
    let mut network = Network::new(json!({"budget": 1}));
    network.partition();
    network.update(network.erie, json!({"budget": 2}));
    let etag = network.update(network.waco, json!({"budget": 3})).answer.etag;
    network.heal();

    let mut save = publication(json!({"type": "policy_update", "payload": {"budget": 4}}));
    save.condition = Condition::Matches(vec![etag]);
    network.world.ask(network.waco, save).unwrap();
    let values = network.disputed()[0].take();
    assert!([json!([4, 3, 2]), json!([4, 2, 3])].contains(&values), "{values}");
}
