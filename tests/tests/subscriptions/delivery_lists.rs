//! Lists of deliveries have each delivery once, and name a confidential event only to the users who can see it.
#![allow(missing_docs, clippy::unwrap_used)]

use fasti_tests::{Cluster, Dav, fasti, says, wait_for};
use serde_json::{Value, json};

/// The sorted UIDs on all pages.
fn listed(user: &Dav, query: &str) -> Vec<String> {
    let (mut uids, mut after) = (Vec::new(), String::new());
    loop {
        let path = format!("/v1/deliveries?limit=1&{query}{after}");
        let page: Value =
            serde_json::from_str(&user.request("GET", &path, &[], "").unwrap().body).unwrap();
        let items = page["deliveries"].as_array().unwrap().iter();
        uids.extend(items.map(|item| item["uid"].as_str().unwrap().to_owned()));
        let Some(next) = page["next"].as_str() else { break };
        assert!(next.ends_with(uids.last().unwrap()), "the cursor names another event: {page}");
        after = format!("&after={next}");
    }
    uids.sort();
    uids
}

#[test]
fn a_colleague_sees_no_delivery_of_a_confidential_event() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let (dir, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    let folder = tempfile::tempdir().unwrap();
    let url = format!("file://{}", folder.path().display());
    says(dir, &["system", "add", "Files", &url, "--option", "private=true"]);
    says(dir, &["system", "pause", "Files"]);
    let [owner, colleague] = ["dana", "kim"].map(|name| {
        let added =
            api.send("POST", "/v1/users", &json!({ "name": name, "role": "editor" })).unwrap();
        Dav::new(api.address().0, name, added["password"].as_str().unwrap())
    });
    let (all, public) = (["a", "b", "c", "d", "e", "f"], ["a", "e"]);
    for uid in all {
        let privacy = if public.contains(&uid) { "public" } else { "secret" };
        let event = json!({ "uid": uid, "start": "2036-04-01T09:00:00", "privacy": privacy });
        let headers = [("content-type", "application/json")];
        let saved = owner.request("POST", "/v1/events", &headers, &event.to_string()).unwrap();
        assert_eq!(saved.status, 201);
    }
    let check = |query: &str| {
        wait_for(query, || Ok(listed(&owner, query) == all)).unwrap();
        assert_eq!(listed(&colleague, query), public, "{query}");
        assert!(listed(&colleague, "uid=b").is_empty());
    };
    check("office=Core");
    check("status=pending");
    says(dir, &["system", "resume", "Files"]);
    check("status=confirmed");
}

#[test]
fn the_pages_for_one_event_have_each_subscription_once() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let (dir, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    let folders = ["A", "B", "C", "D"].map(|name| {
        let folder = tempfile::tempdir().unwrap();
        says(dir, &["system", "add", name, &format!("file://{}", folder.path().display())]);
        folder
    });
    for name in ["B", "D"] {
        says(dir, &["system", "pause", name]);
    }
    api.send("POST", "/v1/events", &json!({ "uid": "a", "start": "2036-04-01T09:00:00" })).unwrap();
    let confirmed = || Ok(api.get("/v1/deliveries?status=confirmed")?["deliveries"][1].is_object());
    wait_for("two confirmations", confirmed).unwrap();

    for limit in 1..=folders.len() {
        let mut names = Vec::new();
        let mut after = String::new();
        loop {
            let page = api.get(&format!("/v1/deliveries?uid=a&limit={limit}{after}")).unwrap();
            let items = page["deliveries"].as_array().unwrap();
            assert!(items.len() <= limit, "{page}");
            names.extend(items.iter().map(|item| item["system"].as_str().unwrap().to_owned()));
            let Some(next) = page["next"].as_str() else { break };
            after = format!("&after={next}");
        }
        names.sort();
        assert_eq!(names, ["A", "B", "C", "D"], "pages of {limit}");
    }
}
