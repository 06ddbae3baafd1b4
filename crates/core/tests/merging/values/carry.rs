//! Amendments store whole values, so a change to an earlier period has to be carried into later ones.

use fasti_model::command::{Erase, Policy, Undo};
use fasti_replication::bodies::approval::FourEyes;
use fasti_replication::statement::Role;

use super::*;
use crate::common::records::{erase_person, hold, set};

const FEBRUARY: &str = "2024-02-01";
const MARCH: &str = "2024-03-01";
const APRIL: &str = "2024-04-01";
const ORIGINAL: &str = "Meals: $50. Mileage: 60 cents. Hotels: $100.";

impl Network {
    /// Dana's February amendment and Maria's later ones await approval. Each of Maria's has Dana's change.
    fn with_pending_amendments(is_approved: bool, march: &str) -> Self {
        let mut network = Self::new(text(ORIGINAL));
        network.world.ask(network.core, FourEyes { on: true }).unwrap();
        if is_approved {
            network.approve(&[]).unwrap();
        }
        let february =
            amended(FEBRUARY, "description", "Meals: $60. Mileage: 60 cents. Hotels: $100.");
        network.propose(network.erie, "dana", february);
        network.propose(network.waco, "maria", amended(MARCH, "description", march));
        network
    }

    fn pending_authors(&mut self) -> Value {
        let policy = self.world.ask(self.reno, Policy { policy: "A".into() }).unwrap();
        policy.changed_by.into_iter().map(|by| by.person).collect()
    }

    pub(super) fn erase_history(&mut self) {
        let erase = Erase { uids: [UID.to_owned()].into(), keep: true };

        self.call_as(self.core, "lee", Call::new(erase).confirmed()).unwrap();
        self.world.settle();
    }

    /// The amendments that are in force, as a system receives them.
    pub(super) fn adopted_amendments(&mut self) -> Value {
        published_amendments(&self.subscribe(self.reno, Filter::default()).event).into()
    }
}

#[test]
fn a_rejected_passage_leaves_all_later_pending_amendments() {
    for is_approved in [true, false] {
        let mut network = Network::with_pending_amendments(
            is_approved,
            "Meals: $60. Mileage: 70 cents. Hotels: $100.",
        );
        network.propose(
            network.waco,
            "maria",
            amended(APRIL, "description", "Meals: $60. Mileage: 70 cents. Hotels: $120."),
        );
        assert_eq!(network.reject(FEBRUARY), [""; 0]);
        let expected = json!({
            MARCH: text("Meals: $50. Mileage: 70 cents. Hotels: $100."),
            APRIL: text("Meals: $50. Mileage: 70 cents. Hotels: $120."),
        });
        let terms = network.terms();
        assert_eq!(json!({MARCH: terms[MARCH], APRIL: terms[APRIL]}), expected);
        assert_eq!(network.disputed(), json!([]));
        assert_eq!(network.pending_authors(), json!(["maria"]));
        assert_eq!(network.adopted_amendments(), json!({}));
        // The approver who rejected the change is no author of the others.
        network.approve(&[]).unwrap();
        assert_eq!(json!(published_amendments(&network.delivery(network.reno).event)), expected);
    }
}

#[test]
fn removing_or_undoing_a_change_does_the_same() {
    let withdrawals: [fn(&mut Network); 2] = [
        |network| {
            let result = network.propose(
                network.erie,
                "dana",
                json!({"fasti:amendments": {FEBRUARY: null}}),
            );
            assert!(
                !result.answer.warnings.texts().concat().contains("may still contain"),
                "{result:?}"
            );
            assert_eq!(result.answer.etag, network.world.event(network.erie, UID).unwrap().etag);
        },
        |network| {
            let undo = Undo {
                person: "dana".into(),
                since: 0,
                until: i64::MAX,
                after: String::new(),
                preview: false,
            };
            network.ask_as(network.erie, "dana", undo).unwrap();
        },
    ];
    for withdraw in withdrawals {
        for is_approved in [true, false] {
            let mut network = Network::with_pending_amendments(
                is_approved,
                "Meals: $60. Mileage: 70 cents. Hotels: $100.",
            );
            withdraw(&mut network);
            assert_eq!(
                network.terms()[MARCH],
                text("Meals: $50. Mileage: 70 cents. Hotels: $100.")
            );
            assert_eq!(network.adopted_amendments(), json!({}));
        }
    }
}

#[test]
fn a_clash_is_a_conflict_that_blocks_approval() {
    let [own, other] = [
        "Meals: $65. Mileage: 70 cents. Hotels: $100.",
        "Meals: $50. Mileage: 70 cents. Hotels: $100.",
    ];
    for is_approved in [true, false] {
        for (choice, expected) in [("as-written", own), ("earlier", other)] {
            let mut network = Network::with_pending_amendments(is_approved, own);
            assert!(network.reject(FEBRUARY).concat().contains("2024-03-01 clashes"));
            assert_eq!(network.disputed(), json!([[own, other]]));
            for only in [&[][..], &[MARCH]] {
                let error = network.approve(only).unwrap_err().to_string();
                assert!(error.contains("clashes with a rejected or removed change"), "{error}");
            }
            network.resolve(network.waco, choice);
            assert_eq!(network.disputed(), json!([]));
            assert_eq!(network.adopted_amendments(), json!({}));
            network.approve(&[]).unwrap();
            assert_eq!(network.terms()[MARCH], text(expected));
        }
    }
}

#[test]
fn an_erasure_resolves_no_conflict_that_blocks_approval() {
    const OWN: &str = "Meals: $65. Mileage: 70 cents. Hotels: $100.";
    let clash = |is_approved| {
        let mut network = Network::with_pending_amendments(is_approved, OWN);
        network.reject(FEBRUARY);
        (network, ORIGINAL)
    };
    let concurrent = |is_approved| {
        let february = "Meals: $50. Mileage: 60 cents. Hotels: $120.";
        let mut network = Network::new(text(ORIGINAL));
        if is_approved {
            network.approve(&[]).unwrap();
        }
        network.partition();
        network.propose(network.erie, "dana", amended(FEBRUARY, "description", february));
        network.propose(network.waco, "maria", amended(MARCH, "description", OWN));
        network.heal();
        (network, february)
    };
    for conflict in [clash, concurrent] {
        for (is_approved, choice) in
            [(true, "as-written"), (true, "earlier"), (false, "as-written"), (false, "earlier")]
        {
            let (mut network, preceding) = conflict(is_approved);
            for _ in 0..2 {
                network.erase_history();
                assert_eq!(network.disputed(), json!([[OWN, preceding]]));
                let error = network.approve(&[]).unwrap_err().to_string();
                assert!(error.contains("2024-03-01 had a conflict"), "{error}");
            }
            network.resolve(network.waco, choice);
            assert_eq!(network.disputed(), json!([]));
            assert_eq!(network.adopted_amendments(), json!({}));
            network.approve(&[]).unwrap();
            let expected = if choice == "earlier" { preceding } else { OWN };
            assert_eq!(network.terms()[MARCH], text(expected));
        }
    }
}

#[test]
fn erasing_a_history_lets_no_author_approve_without_a_confirmation() {
    for (eraser, needs_confirmation) in [("lee", true), ("pat", false)] {
        let mut network = Network::new(text(ORIGINAL));
        network.world.ask(network.core, FourEyes { on: true }).unwrap();
        network.approve(&[]).unwrap();
        network.propose(network.core, "pat", json!({"limit": 5000}));

        let erase = Erase { uids: [UID.to_owned()].into(), keep: true };
        let reply = network.ask_as(network.core, eraser, erase);
        let codes: Vec<&str> = match reply {
            Err(CommandError::NeedsConfirmation(effects)) => {
                effects.iter().map(|effect| effect.kind.code()).collect()
            }
            reply => reply.map(|_| Vec::new()).unwrap(),
        };
        assert_eq!(codes == ["authors_erased"], needs_confirmation, "{eraser}: {codes:?}");

        let refusal = network.approve(&[]).unwrap_err().to_string();
        assert!(refusal.contains("that you wrote"), "{eraser}: {refusal}");
    }
}

#[test]
fn an_erasure_keeps_the_conflict_of_every_value_with_parts() {
    let long = |changed: usize| {
        let rule = |nth| format!("Rule {nth} is {}.", if nth == changed { "new" } else { "old" });
        Value::from(Vec::from_iter((1..=2000).map(rule)).join("\n"))
    };
    let meetings = [json!({}), json!({"title": "New"}), json!({"except": ["2024-03-04"]})];
    for (name, [original, earlier, later]) in [
        ("description", [0, 1, 2000].map(long)),
        (
            "note",
            [
                "Meals are free. Ask Legal.",
                "Meals are paid. Ask Legal.",
                "Meals are free. Ask Payroll.",
            ]
            .map(Value::from),
        ),
        ("tags", [json!(["a"]), json!(["a", "b"]), json!(["c", "a"])]),
        ("fasti:offices", [json!(["Erie"]), json!(["Erie", "Waco"]), json!(["Erie", "Reno"])]),
        ("fasti:meeting", meetings.map(meeting)),
    ] {
        for (erases_person, choice, kept) in
            [(false, "earlier", FEBRUARY), (true, "as-written", MARCH)]
        {
            let mut network = Network::new(json!({name: original, "contact": "Kim Lee"}));
            network.update(network.core, json!({"contact": "Front desk"}));
            network.partition();
            network.propose(network.erie, "dana", amended(FEBRUARY, name, earlier.clone()));
            network.propose(network.waco, "maria", amended(MARCH, name, later.clone()));
            let (terms, disputed) = (network.terms(), network.disputed());
            if erases_person {
                erase_person(&mut network.world, network.core, "Kim Lee", &[UID], false);
            } else {
                network.erase_history();
            }
            assert_eq!(network.disputed(), disputed, "{name}");
            let error = network.approve(&[]).unwrap_err().to_string();
            assert!(error.contains("2024-03-01 had a conflict"), "{name}: {error}");
            network.resolve(network.waco, choice);
            network.approve(&[]).unwrap();
            assert_eq!(network.terms()[MARCH][name], terms[kept][name]);
        }
    }
}

#[test]
fn a_policy_that_a_hold_saves_from_an_erasure_keeps_its_conflict() {
    let own = "Meals: $65. Mileage: 70 cents. Hotels: $100.";
    let mut network = Network::with_pending_amendments(true, own);
    network.reject(FEBRUARY);
    let admin = network.world.join_as(network.core, 9, &[Role::Admin, Role::Office]);
    heal(&mut network.world);
    isolate(&mut network.world, admin);
    set(&mut network.world, admin, hold("policies", Some("case 12")));
    network
        .ask_as(network.core, "lee", Erase { uids: [UID.to_owned()].into(), keep: false })
        .unwrap();
    assert_eq!(network.disputed(), json!([[own, ORIGINAL]]));
}

#[test]
fn an_erasure_keeps_the_conflicts_that_wait_behind_an_earlier_one() {
    let meals = |dollars: usize| format!("Meals: ${dollars}. Mileage: 60 cents. Hotels: $100.");
    let mut network = Network::new(text(ORIGINAL));
    network.partition();
    let authors = [(network.erie, FEBRUARY), (network.waco, MARCH), (network.reno, APRIL)];
    for (nth, (office, day)) in authors.into_iter().enumerate() {
        network.propose(office, "dana", amended(day, "description", meals(60 + nth)));
    }
    network.heal();
    network.erase_history();
    for dollars in [61, 62] {
        assert_eq!(network.disputed(), json!([[meals(dollars), meals(dollars - 1)]]));
        network.resolve(network.waco, "as-written");
    }
    network.approve(&[]).unwrap();
}

#[test]
fn every_value_with_parts_loses_the_rejected_part() {
    let with = |details: Value| meeting(details);
    for (name, [original, rejected, later], expected) in [
        ("tags", [json!(["a"]), json!(["a", "b"]), json!(["c", "a", "b"])], json!(["c", "a"])),
        (
            "note",
            [
                "Meals are free. Ask Legal.",
                "Meals are paid. Ask Legal.",
                "Meals are paid. Ask Payroll.",
            ]
            .map(Value::from),
            json!("Meals are free. Ask Payroll."),
        ),
        (
            "fasti:offices",
            [json!(["Erie"]), json!(["Erie", "Waco"]), json!(["Erie", "Reno", "Waco"])],
            json!(["Erie", "Reno"]),
        ),
        (
            "fasti:meeting",
            [
                with(json!({})),
                with(json!({"title": "New"})),
                with(json!({"title": "New", "except": ["2024-03-04"]})),
            ],
            json!([null, ["2024-03-04"]]),
        ),
    ] {
        let mut network = Network::new(json!({ name: original }));
        network.approve(&[]).unwrap();
        network.propose(network.erie, "dana", json!({ name: rejected }));
        network.propose(network.waco, "maria", amended(MARCH, name, later));
        network.reject(name);
        let value = &network.terms()[MARCH][name];
        let value = match name {
            "fasti:offices" => names(value),
            "fasti:meeting" => json!([value["title"], value["except"]]),
            _ => value.clone(),
        };
        assert_eq!(value, expected);
        assert_eq!(network.disputed(), json!([]));
    }
}

#[test]
fn an_amendment_keeps_the_passage_that_its_author_wrote_first() {
    let march = "Meals: $60. Mileage: 70 cents. Hotels: $100.";
    let february = amended(FEBRUARY, "description", "Meals: $60. Mileage: 60 cents. Hotels: $100.");
    let mut network = Network::new(text(ORIGINAL));
    network.approve(&[]).unwrap();
    network.propose(network.waco, "maria", amended(MARCH, "description", march));
    network.propose(network.erie, "dana", february);
    network.reject(FEBRUARY);
    assert_eq!(network.terms()[MARCH], text(march));
}

#[test]
fn removing_an_amendment_proposes_to_take_it_out_of_an_approved_one() {
    let march = "Meals: $60. Mileage: 70 cents. Hotels: $100.";
    let mut network = Network::with_pending_amendments(true, march);
    network.approve(&[]).unwrap();

    network.propose(network.erie, "dana", json!({"fasti:amendments": {FEBRUARY: null}}));

    assert_eq!(network.terms()[MARCH], text("Meals: $50. Mileage: 70 cents. Hotels: $100."));
    assert_eq!(network.adopted_amendments()[MARCH], text(march));
    assert_eq!(network.pending_authors(), json!(["dana"]));
}

#[test]
fn an_amendment_that_is_concurrent_with_the_rejection_is_a_conflict() {
    let mut network =
        Network::with_pending_amendments(true, "Meals: $60. Mileage: 70 cents. Hotels: $100.");
    network.partition();
    network.reject(FEBRUARY);
    network.propose(
        network.reno,
        "kim",
        amended(APRIL, "description", "Meals: $60. Mileage: 70 cents. Hotels: $120."),
    );
    network.heal();
    assert!(network.approve(&[]).is_err());
    network.resolve(network.reno, "both");
    assert_eq!(network.terms()[APRIL], text("Meals: $50. Mileage: 70 cents. Hotels: $120."));
}

#[test]
fn undoing_a_concurrent_earlier_change_is_a_conflict_for_every_value_with_parts() {
    for (name, [original, earlier, later], both) in [
        (
            "description",
            [
                "Meals are free. Ask Legal.",
                "Meals are paid. Ask Legal.",
                "Meals are free. Ask Payroll.",
            ]
            .map(Value::from),
            json!("Meals are paid. Ask Payroll."),
        ),
        (
            "description",
            [
                "Meals are free. Ask HR. Book early. Keep receipts. Taxis are covered.",
                "Meals are paid. Ask PR. Book early. Keep receipts. Taxis are covered.",
                "Meals are free. Ask IT. Book early. Keep receipts. Taxis are covered.",
            ]
            .map(Value::from),
            json!("Meals are paid. Ask IT. Book early. Keep receipts. Taxis are covered."),
        ),
        (
            "note",
            [
                "Meals are free. Ask Legal.",
                "Meals are paid. Ask Legal.",
                "Meals are free. Ask Payroll.",
            ]
            .map(Value::from),
            json!("Meals are paid. Ask Payroll."),
        ),
        ("tags", [json!(["a"]), json!(["a", "b"]), json!(["c", "a"])], json!(["c", "a", "b"])),
        (
            "fasti:offices",
            [json!(["Erie"]), json!(["Erie", "Waco"]), json!(["Erie", "Reno"])],
            json!(["Erie", "Reno", "Waco"]),
        ),
        // These have no parts, so the later amendment simply replaces them.
        ("contact", ["HR", "Legal", "Finance"].map(Value::from), Value::Null),
        ("limit", [1, 2, 3].map(Value::from), Value::Null),
    ] {
        let mut network = Network::new(json!({ name: original }));
        network.partition();
        network.update(network.erie, amended(FEBRUARY, name, earlier));
        network.update(network.waco, amended(MARCH, name, later));
        assert_eq!(network.disputed() == json!([]), both.is_null(), "{name}");
        if !both.is_null() {
            network.resolve(network.reno, "both");
            let value = &network.terms()[MARCH][name];
            assert_eq!(if name == "fasti:offices" { names(value) } else { value.clone() }, both);
            assert_eq!(network.disputed(), json!([]));
        }
    }
}

#[test]
fn a_rejection_names_an_approved_amendment_that_has_the_passage() {
    let march = "Meals: $60. Mileage: 70 cents. Hotels: $100.";
    let mut network = Network::with_pending_amendments(true, march);
    // Approving March alone is refused, but a publisher token can adopt the same text.
    let request = publication(
        json!({"type": "policy_update", "payload": amended(MARCH, "description", march)}),
    );
    network.ask_as(network.core, "publisher:hr", request).unwrap();
    let warnings = network.reject(FEBRUARY).concat();
    assert!(warnings.contains("2024-03-01 may still contain"), "{warnings}");
    assert_eq!(network.terms()[MARCH], text(march));
}
