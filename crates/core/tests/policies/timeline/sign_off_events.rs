//! An office's calendars show its own sign-off requests, and its systems get none of them.

use fasti_model::command::{EventsQuery, Replay, Replayed};

use super::*;

fn with_request() -> Network {
    Network::new(json!({"title": "Meals", "fasti:implement_by": "2023-11-20"}))
}

/// The day and title of each request, with its UID.
fn requests(network: &mut Network, office: OfficeId) -> Vec<(String, String)> {
    network.world.settle_for(2);
    let (from, to) = ("2023-11-01T00:00:00".into(), "2024-03-01T00:00:00".into());
    let query =
        AgendaQuery { from, to, zone: "UTC".into(), limit: 100, version: Version::Effective };
    let disk = disk(&network.world, office);
    let reader = Reader::office(&*disk);
    let all = reader.agenda(&query).unwrap().occurrences.into_iter();
    all.filter_map(|occurrence| {
        let event = reader.item_told(&occurrence.uid).unwrap().unwrap().event;
        let title = event["title"].as_str().filter(|title| title.starts_with("Sign"))?;
        Some((format!("{} {title}", &occurrence.start[5..10]), occurrence.uid))
    })
    .collect()
}

fn titles(network: &mut Network, office: OfficeId) -> Vec<String> {
    requests(network, office).into_iter().map(|(title, _)| title).collect()
}

/// Runs an action. Returns the number of items that an app at the branch must fetch or drop.
fn synced(network: &mut Network, action: impl FnOnce(&mut Network)) -> usize {
    let disk = disk(&network.world, network.branch);
    let reader = Reader::office(&*disk);
    let before = reader.last_number_in("policies").unwrap();
    action(network);
    network.world.settle_for(2);
    let after = reader.last_number_in("policies").unwrap();
    reader.news("policies", before, after, 1000).unwrap().0.len()
}

#[test]
fn a_request_follows_days_and_its_own_offices_sign_offs_without_deliveries() {
    let mut network = with_request();
    let (core, branch) = (network.core, network.branch);
    network.subscribe("all", "{}");
    confirm_all(&mut network.world, branch);
    assert_eq!(titles(&mut network, branch), ["11-20 Sign-off due: Meals"]);

    assert_eq!(synced(&mut network, |network| network.go_to("2023-11-20T23:00:00Z")), 0);
    assert_eq!(synced(&mut network, |network| network.go_to("2023-11-21T01:00:00Z")), 1);
    assert_eq!(titles(&mut network, branch), ["11-20 Sign-off overdue: Meals"]);
    assert_eq!(synced(&mut network, Network::sign_off), 1);
    assert_eq!(titles(&mut network, branch), ["11-20 Signed off: Meals"]);
    assert_eq!(titles(&mut network, core), ["11-20 Sign-off overdue: Meals"]);
    let condition = Default::default();
    network
        .world
        .ask(branch, RetractSignOff { policy: "A".into(), note: String::new(), condition })
        .unwrap();
    assert_eq!(titles(&mut network, branch), ["11-20 Sign-off overdue: Meals"]);
    assert!(confirm_all(&mut network.world, branch).is_empty());

    let uid = requests(&mut network, branch).remove(0).1;
    for what in [Replayed::Event(uid), Replayed::Since(i64::MIN)] {
        network.world.ask(branch, Replay { system: "all".into(), what }).unwrap();
    }
    let replayed = confirm_all(&mut network.world, branch);
    assert_eq!(Vec::from_iter(replayed.iter().map(|sent| &sent.delivery.uid)), ["policy-A"]);
    let disk = disk(&network.world, branch);
    let query =
        EventsQuery { from: None, to: None, after: None, limit: 100, version: Version::Effective };
    assert_eq!(Reader::office(&*disk).events(&query).unwrap().items.len(), 1);
}

#[test]
fn requests_follow_the_adopted_terms_and_the_audience() {
    let mut network = with_request();
    let (core, branch) = (network.core, network.branch);
    network
        .update(json!({"fasti:from": "2024-01-01", "fee": 2, "fasti:implement_by": "2024-01-10"}));
    let both = ["11-20 Sign-off due: Meals", "01-10 Sign-off due: Meals"];
    assert_eq!(titles(&mut network, branch), both);
    network.update(json!({"fasti:from": "2024-01-01", "fasti:offices": ["Core"]}));
    assert_eq!(titles(&mut network, branch), both[..1]);
    assert_eq!(titles(&mut network, core), both);

    approve(&mut network.world, core, "A");
    network.update(json!({"fasti:from": "2024-01-01", "fasti:implement_by": "2024-01-20"}));
    assert_eq!(titles(&mut network, core), both);
    approve(&mut network.world, core, "A");
    assert_eq!(titles(&mut network, core), [both[0], "01-20 Sign-off due: Meals"]);

    network.supersede(json!({"start_date": "2023-11-16"}));
    network.go_to("2023-11-16T01:00:00Z");
    assert_eq!(titles(&mut network, branch), [""; 0]);
}
