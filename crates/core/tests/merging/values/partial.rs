//! A publication that changes a part of a meeting or a stay keeps the rest.

use super::*;

const MARCH: &str = "2024-03-01";
const JUNE: &str = "2024-06-01";
const SEPTEMBER: &str = "2024-09-01";

fn suspend(day: &str, office: &str) -> Value {
    amended(day, "fasti:suspended", json!({"add": [office]}))
}

fn stays<const N: usize>(network: &mut Network, days: [&str; N]) -> Value {
    let terms = network.terms();
    days.iter().map(|day| names(&terms[*day]["fasti:suspended"])).collect()
}

fn weekly(time: &str) -> Value {
    json!({"time": time, "timeZone": "Asia/Tokyo", "duration": "PT1H", "rule": "FREQ=WEEKLY"})
}

#[test]
fn an_added_office_joins_the_stay_until_that_ends() {
    let mut network = Network::new(json!({}));
    network.update(network.core, suspend(MARCH, "Erie"));
    network.update(network.core, suspend(JUNE, "Waco"));
    network.update(network.core, amended(SEPTEMBER, "fasti:suspended", false));

    network.update(network.core, suspend("2024-04-01", "Reno"));

    let expected = json!([["Erie"], ["Erie", "Reno"], ["Erie", "Reno", "Waco"], false]);
    assert_eq!(stays(&mut network, [MARCH, "2024-04-01", JUNE, SEPTEMBER]), expected);
}

#[test]
fn an_added_office_does_not_narrow_a_stay_of_all_offices() {
    let mut network = Network::new(json!({}));
    network.update(network.core, amended(MARCH, "fasti:suspended", true));

    network.update(network.core, suspend(JUNE, "Erie"));

    assert_eq!(stays(&mut network, [MARCH, JUNE]), json!([true, true]));
}

#[test]
fn an_added_office_does_not_put_a_pending_stay_in_force() {
    let mut network = Network::new(json!({}));
    network.propose(network.core, "dana", suspend(MARCH, "Erie"));

    network.update(network.core, suspend(JUNE, "Waco"));

    // If Dana's stay is approved, June's list must not end it.
    assert_eq!(stays(&mut network, [MARCH, JUNE]), json!([["Erie"], ["Erie", "Waco"]]));
    let adopted = network.adopted_amendments();
    assert_eq!(adopted[MARCH], Value::Null);
    assert_eq!(names(&adopted[JUNE]["fasti:suspended"]), json!(["Waco"]));
}

#[test]
fn a_meeting_keeps_the_members_that_a_publication_omits() {
    let mut expected = weekly("09:00");
    expected["title"] = json!("Sync");
    expected["except"] = json!(["2024-06-05"]);
    let mut network = Network::new(json!({"fasti:meeting": expected}));

    for (change, time) in [(weekly("10:00"), "10:00"), (json!({"time": "11:00"}), "11:00")] {
        network.update(network.erie, amended(MARCH, "fasti:meeting", change));
        expected["time"] = json!(time);
        assert_eq!(network.terms()[MARCH]["fasti:meeting"], expected);
    }

    network.update(
        network.waco,
        amended(MARCH, "fasti:meeting", json!({"title": null, "except": null})),
    );
    assert_eq!(network.terms()[MARCH]["fasti:meeting"], weekly("11:00"));
}

#[test]
fn two_offices_change_different_members_of_a_meeting() {
    let mut network = Network::new(json!({"fasti:meeting": weekly("09:00")}));
    network.partition();

    network.update(network.erie, json!({"fasti:meeting": {"title": "Sync"}}));
    network.update(network.waco, json!({"fasti:meeting": {"except": ["2024-06-05"]}}));

    let meeting = network.terms()["fasti:meeting"].take();
    assert_eq!(json!([meeting["title"], meeting["except"]]), json!(["Sync", ["2024-06-05"]]));
}
