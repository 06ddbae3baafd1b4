//! A change to an earlier period's text reaches the later amendments, on every route.

use fasti_base::warning::WarningList as _;

use super::*;

const FEBRUARY: &str = "2024-02-01";
const JULY: &str = "2024-07-01";
const OCTOBER: &str = "2024-10-01";

/// A text with one sentence about each of meals, mileage and hotels.
fn rules(meals: u32, mileage: u32, hotels: u32) -> String {
    format!("Meals: ${meals}. Mileage: {mileage} cents. Hotels: ${hotels}.")
}

/// The texts of the original terms, July and October.
fn texts(terms: &Value) -> Value {
    json!([terms["description"], terms[JULY]["description"], terms[OCTOBER]["description"]])
}

impl Network {
    /// July raises mileage, and October hotels.
    fn with_two_amendments() -> Self {
        let mut network = Self::new(text(&rules(50, 60, 100)));
        network.update(network.core, amended(JULY, "description", rules(50, 70, 100)));
        network.update(network.core, amended(OCTOBER, "description", rules(50, 70, 120)));
        network.world.settle_for(2);
        network
    }

    /// The texts that a system at Reno receives.
    fn adopted_texts(&mut self) -> Value {
        self.heal();
        let delivery = self.subscribe(self.reno, Filter::default());
        let mut terms = delivery.payload.unwrap();
        terms.extend(published_amendments(&delivery.event));
        texts(&terms.into())
    }
}

#[test]
fn a_corrected_sentence_reaches_every_later_amendment() {
    let routes: [fn(&mut Network, Value); 5] = [
        |network, change| assert_eq!(network.update(network.erie, change).answer.warnings, []),
        |network, change| drop(network.world.patch(network.erie, UID, change)),
        |network, change| {
            let mut event = network.world.event(network.erie, UID).unwrap().event;
            event["description"] = change["description"].clone();
            network.world.put(network.erie, UID, event.into());
        },
        |network, change| {
            let delivery = network.subscribe(network.erie, Filter::default());
            network.write_back(network.erie, (&delivery, None), change);
        },
        |network, change| {
            let request = publication(json!({"type": "policy_update", "payload": change}));
            network.ask_as(network.core, "publisher:hr", request).unwrap();
        },
    ];
    for (number, correct) in routes.into_iter().enumerate() {
        let mut network = Network::with_two_amendments();

        correct(&mut network, text(&rules(55, 60, 100)));

        let expected = json!([rules(55, 60, 100), rules(55, 70, 100), rules(55, 70, 120)]);
        assert_eq!(network.adopted_texts(), expected, "route {number}");
        assert_eq!(network.disputed(), json!([]), "route {number}");
    }
}

#[test]
fn an_amendment_keeps_the_sentence_that_it_changed_itself() {
    let mut network = Network::with_two_amendments();

    let result = network.update(network.erie, text(&rules(55, 65, 100)));

    let expected = json!([rules(55, 65, 100), rules(55, 70, 100), rules(55, 70, 120)]);
    assert_eq!(texts(&network.terms()), expected);
    assert!(result.answer.warnings.texts().concat().contains("2024-07-01 overrides"), "{result:?}");
}

#[test]
fn an_amendment_that_the_publication_lists_gets_the_listed_text() {
    let mut network = Network::with_two_amendments();
    let mut payload = text(&rules(55, 60, 100));
    payload["fasti:amendments"] = json!({JULY: text(&rules(50, 70, 100))});

    network.update(network.erie, payload);

    let expected = json!([rules(55, 60, 100), rules(50, 70, 100), rules(50, 70, 120)]);
    assert_eq!(texts(&network.terms()), expected);
}

#[test]
fn a_repeated_title_follows_a_correction_and_a_repeated_limit_does_not() {
    let mut network = Network::new(json!({"title": "Meels", "limit": 50}));
    network.update(network.core, json!({"fasti:from": JULY, "title": "Meels", "limit": 50}));

    network.update(network.core, json!({"title": "Meals", "limit": 55}));

    assert_eq!(network.terms()[JULY], json!({"title": "Meals", "limit": 50}));
}

#[test]
fn an_amendment_can_be_postponed_in_two_steps() {
    let mut network = Network::new(text(&rules(50, 60, 100)));
    for day in [FEBRUARY, JULY] {
        network.update(network.core, amended(day, "description", rules(80, 60, 100)));
    }

    network.update(network.core, json!({"fasti:amendments": {FEBRUARY: null}}));

    assert_eq!(network.terms()[JULY], text(&rules(80, 60, 100)));
}

#[test]
fn a_proposed_correction_changes_no_amendment_until_it_is_approved() {
    let unchanged = json!([rules(50, 60, 100), rules(50, 70, 100), rules(50, 70, 120)]);
    let mut network = Network::with_two_amendments();

    network.propose(network.erie, "dana", text(&rules(55, 60, 100)));
    assert_eq!(network.adopted_texts(), unchanged);

    network.reject("description");
    assert_eq!(texts(&network.terms()), unchanged);
}

#[test]
fn a_correction_puts_no_pending_amendment_in_force() {
    let mut network = Network::with_two_amendments();
    network.propose(network.waco, "maria", amended(JULY, "description", rules(50, 75, 100)));

    network.update(network.erie, text(&rules(55, 60, 100)));

    let adopted = json!([rules(55, 60, 100), rules(55, 70, 100), rules(55, 70, 120)]);
    assert_eq!(network.adopted_texts(), adopted);
    let pending = json!([rules(55, 60, 100), rules(55, 75, 100), rules(55, 75, 120)]);
    assert_eq!(texts(&network.terms()), pending);
}

#[test]
fn an_amendment_keeps_its_sentence_while_an_earlier_proposal_is_revised() {
    let mut network = Network::with_two_amendments();

    for (meals, mileage) in [(55, 70), (58, 65)] {
        let february = amended(FEBRUARY, "description", rules(meals, mileage, 100));
        network.propose(network.erie, "dana", february);
    }

    assert_eq!(network.terms()[JULY], text(&rules(58, 70, 100)));
}

#[test]
fn a_correction_merges_with_a_concurrent_edit_of_the_amendment() {
    let mut network = Network::with_two_amendments();
    network.partition();

    network.update(network.erie, text(&rules(55, 60, 100)));
    network.update(network.waco, amended(JULY, "description", rules(50, 75, 100)));

    let expected = json!([rules(55, 60, 100), rules(55, 75, 100), rules(55, 75, 120)]);
    assert_eq!(texts(&network.terms()), expected);
    assert_eq!(network.disputed(), json!([]));
}
