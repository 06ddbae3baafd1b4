//! A policy has the same days in calendars and in its terms, whichever of them is edited.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;

use fasti_base::error::{CommandError, Condition, Object};
use fasti_base::ids::OfficeId;
use fasti_calendar::{Series, Zone, ical};
use fasti_events::collection::{Place, content};
use fasti_model::command::Save;
use fasti_policy::PolicyEvent;
use serde_json::{Value, json};

use crate::common::World;

const UID: &str = "policy-YSP";

/// A policy from Wednesday, April 3, 2030, that Denver edits and Boston reads.
struct Policy {
    world: World,
    denver: OfficeId,
    boston: OfficeId,
}

impl Policy {
    fn new(end: Option<&str>) -> Self {
        let (world, offices) = World::of(2);
        let mut policy = Self { world, denver: offices[0], boston: offices[1] };
        policy.publish("policy_start", json!({"start_date": "2030-04-03", "end_date": end}));
        policy
    }

    /// Mondays at 9:00 for an hour, from April 8.
    fn weekly(end: Option<&str>, mut rule: Value) -> Self {
        let mut policy = Self::new(end);
        rule["@type"] = json!("RecurrenceRule");
        rule["frequency"] = json!("weekly");
        let meeting = json!({
            "start": "2030-04-08T09:00:00", "duration": "PT1H", "timeZone": "America/Denver",
            "showWithoutTime": null, "recurrenceRules": [rule],
        });
        policy.patch(meeting).unwrap();
        policy
    }

    fn publish(&mut self, kind: &str, mut payload: Value) {
        payload["policy_id"] = json!("YSP");
        let event = PolicyEvent::from_json(json!({"type": kind, "payload": payload})).unwrap();
        self.world.ask(self.denver, event).unwrap();
    }

    fn patch(&mut self, patch: Value) -> Result<(), CommandError> {
        self.world.try_patch(self.denver, UID, patch).map(drop)
    }

    /// Saves the policy as a calendar app would, with one change to its text.
    fn upload(&mut self, old: &str, new: &str) {
        let text = ical::write(&[content(&self.event())]);
        assert!(text.contains(old), "{text}");
        let event = ical::read(text.replace(old, new).as_bytes()).events.remove(0).1;
        let place = Place { calendar: "policies".into(), name: Place::name_of(UID) };
        let save = Save { uid: UID.into(), event, place, condition: Condition::Always };
        self.world.ask(self.denver, save).unwrap();
    }

    fn event(&mut self) -> Object {
        self.world.settle_for(1);
        self.world.event(self.boston, UID).unwrap().event
    }

    /// The first day, the last day, the start and the duration.
    fn schedule(&mut self) -> Value {
        let event = self.event();
        let terms = &event["fasti:policy"];
        json!([terms["start"], terms["end"], event["start"], event["duration"]])
    }

    /// The number of meetings in 2030.
    fn meetings(&mut self) -> usize {
        let year = "2030-01-01T00:00:00Z".parse().unwrap().."2031-01-01T00:00:00Z".parse().unwrap();
        let series = Series::new(Arc::new(self.event())).unwrap();
        series.occurrences(year, &Zone::iana("UTC").unwrap(), 1000).occurrences.len()
    }
}

#[test]
fn moving_the_event_moves_the_days() {
    let mut policy = Policy::new(None);
    policy.patch(json!({"start": "2030-05-01T00:00:00"})).unwrap();
    assert_eq!(policy.schedule(), json!(["2030-05-01", null, "2030-05-01T00:00:00", "P1D"]));
    policy.publish("policy_end", json!({"end_date": "2030-05-31"}));
    assert_eq!(
        policy.schedule(),
        json!(["2030-05-01", "2030-05-31", "2030-05-01T00:00:00", "P31D"])
    );

    let mut event = policy.event();
    event["start"] = json!("2030-06-01T00:00:00");
    policy.world.put(policy.denver, UID, Value::Object(event));
    assert_eq!(
        policy.schedule(),
        json!(["2030-06-01", "2030-07-01", "2030-06-01T00:00:00", "P31D"])
    );
    policy.patch(json!({"duration": "P1D"})).unwrap();
    assert_eq!(
        policy.schedule(),
        json!(["2030-06-01", "2030-06-01", "2030-06-01T00:00:00", "P1D"])
    );
}

#[test]
fn a_calendar_app_changes_each_day_separately() {
    let mut policy = Policy::new(Some("2030-04-30"));
    policy.upload("DTSTART;VALUE=DATE:20300403", "DTSTART;VALUE=DATE:20300401");
    assert_eq!(
        policy.schedule(),
        json!(["2030-04-01", "2030-04-30", "2030-04-01T00:00:00", "P30D"])
    );
    // DTEND is exclusive (RFC 5545, section 3.6.1).
    policy.upload("DTEND;VALUE=DATE:20300501", "DTEND;VALUE=DATE:20300601");
    assert_eq!(
        policy.schedule(),
        json!(["2030-04-01", "2030-05-31", "2030-04-01T00:00:00", "P61D"])
    );
}

#[test]
fn editing_the_days_moves_the_event() {
    let mut policy = Policy::new(Some("2030-04-30"));
    policy.patch(json!({"fasti:policy": {"start": "2030-04-21"}})).unwrap();
    assert_eq!(
        policy.schedule(),
        json!(["2030-04-21", "2030-04-30", "2030-04-21T00:00:00", "P10D"])
    );
    policy.patch(json!({"fasti:policy": {"end": null}})).unwrap();
    assert_eq!(policy.schedule(), json!(["2030-04-21", null, "2030-04-21T00:00:00", "P1D"]));
    let both = json!({"start": "2030-05-01T00:00:00", "duration": "P2D", "fasti:policy": {"start": "2030-05-01", "end": "2030-05-02"}});
    policy.patch(both).unwrap();
    assert_eq!(
        policy.schedule(),
        json!(["2030-05-01", "2030-05-02", "2030-05-01T00:00:00", "P2D"])
    );
}

#[test]
fn impossible_days_are_refused() {
    let mut policy = Policy::new(Some("2030-04-30"));
    let before = policy.event();
    for (patch, message) in [
        (json!({"fasti:policy": {"end": "2030-04-02"}}), "before its start"),
        (
            json!({"start": "2030-04-05T00:00:00", "fasti:policy": {"start": "2030-04-06"}}),
            "does not match",
        ),
        (json!({"start": "2030-05-06T09:00:00", "showWithoutTime": null}), "before its start"),
    ] {
        let error = policy.patch(patch).unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    }
    assert_eq!(policy.event(), before);
}

#[test]
fn text_in_place_of_a_day_is_refused() {
    let mut policy = Policy::new(Some("2030-04-30"));
    let before = policy.schedule();

    for member in ["start", "end"] {
        let refusal = policy.patch(json!({"fasti:policy": {member: "to be decided"}})).unwrap_err();

        assert!(refusal.to_string().contains("is not a day"), "{refusal}");
        assert_eq!(policy.schedule(), before);
    }
}

#[test]
fn publishing_keeps_a_meeting_and_the_last_day_ends_it() {
    let mut policy = Policy::weekly(None, json!({}));
    // The publisher has seen that the series moved the first day, and moves it back.
    let seen = policy.world.event(policy.denver, UID).unwrap().etag;
    let payload =
        json!({"policy_id": "YSP", "title": "Weekly meeting", "start_date": "2030-04-03"});
    let update = PolicyEvent::from_json(json!({"type": "policy_update", "payload": payload}));
    let update = PolicyEvent { condition: Condition::Matches(vec![seen]), ..update.unwrap() };
    policy.world.ask(policy.denver, update).unwrap();
    assert_eq!(policy.schedule(), json!(["2030-04-03", null, "2030-04-08T09:00:00", "PT1H"]));
    // April 8, 15, 22 and 29.
    policy.publish("policy_end", json!({"end_date": "2030-04-29"}));
    assert_eq!((policy.meetings(), &policy.schedule()[3]), (4, &json!("PT1H")));
    policy.publish("policy_end", json!({"end_date": "2030-05-12"}));
    assert_eq!(policy.meetings(), 5);
    // Every Monday from April 8 to December 30.
    policy.publish("policy_update", json!({"end_date": ""}));
    assert_eq!(policy.meetings(), 39);
}

#[test]
fn a_later_first_day_drops_only_the_earlier_meetings() {
    let mut policy = Policy::weekly(None, json!({"count": 6}));
    let overrides = json!({"2030-04-15T09:00:00": {"title": "Early"}, "2030-05-06T09:00:00": {"title": "Late"}});
    policy.patch(json!({"recurrenceOverrides": overrides})).unwrap();
    policy.publish("policy_start", json!({"start_date": "2030-04-24", "end_date": "2030-12-31"}));
    assert_eq!(
        policy.schedule(),
        json!(["2030-04-24", "2030-12-31", "2030-04-29T09:00:00", "PT1H"])
    );
    // April 29, May 6 and May 13 remain of the six.
    assert_eq!(policy.meetings(), 3);
    assert_eq!(
        policy.event()["recurrenceOverrides"],
        json!({"2030-05-06T09:00:00": {"title": "Late"}})
    );
    assert!(policy.world.conflicts(policy.boston).is_empty());
}

#[test]
fn a_rule_is_bounded_by_the_last_day_and_its_end_sets_it() {
    let mut policy = Policy::weekly(Some("2030-04-30"), json!({}));
    assert_eq!((policy.meetings(), &policy.schedule()[1]), (4, &json!("2030-04-30")));
    policy.upload("UNTIL=20300501T055959Z", "UNTIL=20300514T055959Z");
    assert_eq!((policy.meetings(), &policy.schedule()[1]), (6, &json!("2030-05-13")));
    let all_day = json!({"start": "2030-04-08T00:00:00", "duration": "P1D", "timeZone": null, "showWithoutTime": true, "recurrenceRules": null});
    policy.patch(all_day).unwrap();
    assert_eq!(
        policy.schedule(),
        json!(["2030-04-08", "2030-05-13", "2030-04-08T00:00:00", "P36D"])
    );
}
