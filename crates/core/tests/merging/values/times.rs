//! The author's time of an edit decides between changes that did not see each other.

use fasti_model::command::{Erase, Undo};

use super::*;

const PROTOCOL: &str = include_str!("../../../../../docs/protocol.md");

impl Network {
    /// An hour passes after the first publication. Returns the time before it.
    fn aged(fields: Value) -> (Self, i64) {
        let mut network = Self::new(fields);
        let start = network.world.wall();
        network.world.pass(60 * MINUTE);
        (network, start)
    }

    /// A timed publication by a system with its own credential.
    fn send_from(
        &mut self,
        at: OfficeId,
        system: &str,
        time: i64,
        payload: Value,
    ) -> Outcome<Written> {
        let envelope = json!({"type": "policy_update", "payload": payload, "time": rfc3339(time)});
        self.write_as(at, system, publication(envelope)).unwrap()
    }
}

#[test]
fn the_newest_change_wins_in_every_order_through_every_node() {
    for (name, values) in [
        ("limit", [1, 2, 3].map(Value::from)),
        ("limit", [json!(1), json!(2), Value::Null]),
        ("start_date", ["2023-10-01", "2023-10-02", "2023-10-03"].map(Value::from)),
        ("end_date", ["2030-10-01", "2030-10-02", "2030-10-03"].map(Value::from)),
    ] {
        for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
            for is_partitioned in [false, true] {
                let (mut network, start) = Network::aged(json!({"limit": 0}));
                if is_partitioned {
                    network.partition();
                }
                for (position, nth) in order.into_iter().enumerate() {
                    let (at, time) = (network.all()[nth], start + (nth as i64 + 1) * MINUTE);
                    let result = network.send_from(
                        at,
                        &format!("system{nth}"),
                        time,
                        json!({ name: values[nth] }),
                    );
                    let is_late =
                        !is_partitioned && order[..position].iter().any(|other| *other > nth);
                    assert_eq!(
                        outcomes(&result),
                        json!({ name: if is_late { "not_applied" } else { "applied" } })
                    );
                }
                assert_eq!(
                    network.terms()[name],
                    values[2],
                    "{order:?}, partitioned: {is_partitioned}"
                );
            }
        }
    }
}

#[test]
fn a_queued_publication_loses_to_a_newer_write_back() {
    let (mut network, start) = Network::aged(json!({"limit": 0}));
    let delivery = network.subscribe(network.erie, Filter::default());
    network.write_back(network.erie, (&delivery, None), json!({"start_date": "2023-10-02"}));
    let payload = json!({"start_date": "2023-10-01", "limit": 1});
    let result = network.send_from(network.core, "platform", start + MINUTE, payload);
    assert_eq!(outcomes(&result), json!({"start_date": "not_applied", "limit": "applied"}));
    assert!(result.answer.warnings.texts().concat().contains("newer"));
    assert_eq!(network.terms()["start_date"], "2023-10-02");
}

#[test]
fn a_write_back_that_repeats_a_pending_value_reports_it_as_pending() {
    let meetings = [json!({}), json!({"duration": "PT2H"}), json!({"duration": "PT2H"})];
    let mut wrong = Vec::new();
    for (name, [adopted, pending, repeated]) in [
        ("limit", [json!(0), json!(1), json!(1)]),
        ("limit", [json!(0), json!(1), json!(1.0)]),
        (
            "fasti:offices",
            [
                json!(["Erie", "Reno"]),
                json!(["Erie", "Reno", "Waco"]),
                json!(["Erie", "Reno", "Waco"]),
            ],
        ),
        (
            "fasti:offices",
            [
                json!(["Erie", "Reno"]),
                json!(["Erie", "Reno", "Waco"]),
                json!(["Waco", "Reno", "Erie"]),
            ],
        ),
        ("fasti:offices", [json!(["Erie", "Reno"]), json!(null), json!([])]),
        ("fasti:meeting", meetings.map(meeting)),
    ] {
        let mut network = Network::new(json!({name: adopted, "rate": 0}));
        let delivery = network.subscribe(network.erie, Filter::default());
        network.propose(network.waco, "dana", json!({ name: pending }));
        let result =
            network.write_back(network.erie, (&delivery, None), json!({name: repeated, "rate": 2}));
        let terms = network.subscribe(network.reno, Filter::default()).payload.unwrap();
        let found = (outcomes(&result), json!([terms[name], terms["rate"]]));
        let unchanged = &delivery.payload.unwrap()[name];
        if found != (json!({name: "pending", "rate": "applied"}), json!([unchanged, 2])) {
            wrong.push(format!("{repeated}: {} {}", found.0, found.1));
        }
    }
    assert_eq!(wrong, [""; 0]);
}

#[test]
fn a_queued_write_back_loses_to_a_newer_edit_that_its_node_lacks() {
    let (mut network, start) = Network::aged(json!({}));
    let delivery = network.subscribe(network.erie, Filter::default());
    network.partition();
    network.update(network.core, json!({"start_date": "2023-10-02"}));
    network.write_back(
        network.erie,
        (&delivery, Some(start + MINUTE)),
        json!({"start_date": "2023-10-01"}),
    );
    assert_eq!(network.terms()["start_date"], "2023-10-02");
    assert_eq!(network.conflicts_at(network.waco).len(), 1);
}

#[test]
fn a_late_repeat_is_applied_and_a_later_one_holds_other_sources_back() {
    let (mut network, start) = Network::aged(json!({"limit": 0, "fasti:offices": ["Erie"]}));
    let record = json!({"limit": 0, "fasti:offices": ["Erie"]});
    let result = network.send_from(network.erie, "archive", start - 60 * MINUTE, record.clone());
    assert_eq!(outcomes(&result), json!({"limit": "applied", "fasti:offices": "applied"}));
    network.send_from(network.erie, "nightly", start + 20 * MINUTE, record);
    network.world.restart(network.erie);
    let result = network.send_from(network.erie, "crm", start + 10 * MINUTE, json!({"limit": 1}));
    assert_eq!(outcomes(&result), json!({"limit": "not_applied"}));
}

#[test]
fn a_matching_etag_or_no_time_replaces_any_value() {
    let (mut network, start) = Network::aged(json!({"limit": 0}));
    network.update_at(network.core, network.world.wall() + 4 * MINUTE, json!({"limit": 1}));
    let envelope =
        json!({"type": "policy_update", "payload": {"limit": 2}, "time": rfc3339(start)});
    let condition = Condition::Matches(vec![network.world.event(network.core, UID).unwrap().etag]);
    network.world.ask(network.core, PolicyEvent { condition, ..publication(envelope) }).unwrap();
    assert_eq!(network.terms()["limit"], 2);
    network.update(network.erie, json!({"limit": 3}));
    assert_eq!(network.terms()["limit"], 3);
}

#[test]
fn a_time_is_refused_only_beyond_five_minutes() {
    let mut network = Network::new(json!({}));
    let now = network.world.wall();
    let time = rfc3339(now + 6 * MINUTE);
    let early = json!({"type": "policy_update", "payload": {"limit": 3}, "time": time});
    let refusal = network.world.ask(network.core, publication(early)).unwrap_err();
    assert!(refusal.to_string().contains("five minutes ahead"), "{refusal}");
    assert_eq!(network.terms()["limit"], Value::Null);

    let result = network.update_at(network.core, now + 4 * MINUTE, json!({"limit": 1}));
    assert_eq!(result.answer.warnings.texts(), [""; 0]);
    network.update_at(network.core, now + 3 * MINUTE, json!({"limit": 2}));
    assert_eq!(network.terms()["limit"], 1);
}

#[test]
fn a_fast_clock_does_not_reinstate_a_canceled_policy() {
    let mut network = Network::new(json!({}));
    let ahead = network.world.wall() + MINUTE;
    for (kind, time) in [("policy_cancel", ahead + 1), ("policy_start", ahead)] {
        let payload = json!({"start_date": "2023-11-01"});
        network
            .send(network.core, json!({"type": kind, "payload": payload, "time": rfc3339(time)}));
    }
    assert_eq!(network.world.event(network.core, UID).unwrap().event["status"], "cancelled");
}

#[test]
fn pending_values_reverts_and_rewrites_hold_no_publication_back() {
    let later: [fn(&mut Network); 4] = [
        |network| drop(network.propose(network.erie, "dana", json!({"limit": 9}))),
        |network| {
            network.propose(network.erie, "dana", json!({"limit": 9}));
            network.reject("limit");
        },
        |network| {
            let edit = publication(json!({"type": "policy_update", "payload": {"limit": 9}}));
            network.ask_as(network.erie, "dana", edit).unwrap();
            let undo = Undo {
                person: "dana".into(),
                since: 0,
                until: i64::MAX,
                after: String::new(),
                preview: false,
            };
            network.ask_as(network.erie, "dana", undo).unwrap();
        },
        |network| {
            let erase = Erase { uids: [UID.to_owned()].into(), keep: true };
            network.ask_as(network.core, "pat", erase).unwrap();
        },
    ];
    for (nth, change) in later.into_iter().enumerate() {
        let (mut network, start) = Network::aged(json!({"limit": 0}));
        change(&mut network);
        for (system, minutes, outcome) in
            [("crm", 2, "applied"), ("erp", 1, "not_applied"), ("hr", 3, "applied")]
        {
            let result = network.send_from(
                network.waco,
                system,
                start + minutes * MINUTE,
                json!({"limit": minutes}),
            );
            assert_eq!(outcomes(&result), json!({"limit": outcome}), "change {nth}, {system}");
        }
    }
}

#[test]
fn an_adopted_value_holds_a_publication_back_under_a_pending_or_rejected_one() {
    for is_rejected in [false, true] {
        let (mut network, start) = Network::aged(json!({}));
        network.update(network.core, json!({"limit": 5}));
        network.propose(network.erie, "dana", json!({"limit": 9}));
        if is_rejected {
            network.reject("limit");
        }
        let result = network.send_from(network.waco, "crm", start + MINUTE, json!({"limit": 1}));
        assert_eq!(outcomes(&result), json!({"limit": "not_applied"}));
    }
}

#[test]
fn a_value_of_level_3_holds_no_other_source_back() {
    let mut network = Network::at_level(3, json!({"limit": 0}));
    network.activate(4);
    let result = network.send_from(network.erie, "crm", 0, json!({"limit": 1}));
    assert_eq!(outcomes(&result), json!({"limit": "applied"}));
}

#[test]
fn a_delivery_has_the_authors_time_of_the_version_that_it_carries() {
    let (mut network, start) = Network::aged(json!({}));
    network.update_at(network.core, start + MINUTE, json!({"limit": 1}));
    network.approve(&[]).unwrap();
    network.update_at(network.core, start + 2 * MINUTE, json!({"limit": 2}));
    let delivery = network.subscribe(network.erie, Filter { approved: true, ..Filter::default() });
    assert_eq!(delivery.changed, Some((start + MINUTE) * 1000));
    assert!(delivery.made > start + 60 * MINUTE);
    network.approve(&[]).unwrap();
    assert_eq!(network.delivery(network.erie).changed, Some((start + 2 * MINUTE) * 1000));
}

/// Each line has the edits of partitioned offices, in the order in which they are written, and the winning value.
#[test]
fn the_protocols_vectors_hold() {
    let block = PROTOCOL.split_once("```times\n").unwrap().1.split_once("```").unwrap().0;
    for line in block.lines() {
        let (edits, result) = line.split_once("=>").unwrap();
        let mut network = Network::at_level(3, json!({"limit": "none"}));
        network.partition();
        network.activate(4);
        let start = network.world.wall();
        network.world.pass(60 * MINUTE);
        for (nth, edits) in edits.split('|').enumerate() {
            let office = network.all()[nth + 1];
            if edits.trim().starts_with('4') {
                network.exchange(network.core, office);
            }
            for edit in edits.split_whitespace() {
                let (minute, value) = edit[2..].split_once(':').unwrap();
                let time = minute.parse().ok().map(|minute: i64| rfc3339(start + minute * MINUTE));
                let envelope =
                    json!({"type": "policy_update", "payload": {"limit": value}, "time": time});
                let condition =
                    Condition::Matches(vec![network.world.event(office, UID).unwrap().etag]);
                network.world.pass(1000);
                network
                    .world
                    .ask(office, PolicyEvent { condition, ..publication(envelope) })
                    .unwrap();
            }
        }
        assert_eq!(network.terms()["limit"], result.split_whitespace().next().unwrap(), "{line}");
    }
}
