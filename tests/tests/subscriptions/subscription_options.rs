//! Showing and editing the options of subscriptions.
#![allow(missing_docs, clippy::unwrap_used)]

use std::net::TcpListener;

use fasti_tests::{Cluster, Node, fasti};
use serde_json::{Value, json};

const IN_FORCE: &str = "--option effective=true --option proposals=false";

fn options(node: &Node, name: &str) -> Value {
    node.api().get(&format!("/v1/subscriptions/{name}")).unwrap()["options"].take()
}

fn system(node: &Node, line: &str) -> anyhow::Result<String> {
    node.call(&["system"].into_iter().chain(line.split(' ')).collect::<Vec<_>>())
}

#[test]
fn every_kind_shows_and_edits_single_options() {
    let (cluster, directory) =
        (Cluster::found(&fasti(), "Denver").unwrap(), tempfile::tempdir().unwrap());
    let (node, server) = (&cluster.nodes[0], TcpListener::bind("127.0.0.1:0").unwrap());
    let host = server.local_addr().unwrap();
    let oauth = json!({ "token_uri": format!("http://{host}/"), "client_id": "fasti", "client_secret": "hunter2" });
    let cloud = format!("a@example.org --option api=http://{host} --option oauth={oauth}");
    let mut targets = vec![
        format!(
            "http://{host}/a.ics --kind webhook --format plain {IN_FORCE} --option headers/Key=hunter2"
        ),
        format!("http://{host}/feed --kind feed --option busy=true"),
        format!("caldav://ann:hunter2@{host}/calendar/ --direction send"),
        format!("google://{cloud}"),
        format!("microsoft://{cloud}"),
        format!(
            "smtp://{host} --option from=a@example.org --option replies=imap://ann:hunter2@{host}"
        ),
        format!("file://{}", directory.path().display()),
    ];
    if cfg!(feature = "full") {
        targets.push(format!("amqp://{host}/ --option exchange=events {IN_FORCE}"));
        targets
            .extend(["nats", "kafka"].map(|scheme| format!("{scheme}://{host}/events {IN_FORCE}")));
    }
    for target in targets {
        system(node, &format!("add Target {target}")).unwrap();
        let before = options(node, "Target");
        system(node, "edit Target --option private=true").unwrap();
        let shown = system(node, "show Target").unwrap();
        assert!(shown.contains(r#""private":true"#) && !shown.contains("hunter2"), "{shown}");
        system(node, "edit Target --option private=null").unwrap();
        assert_eq!(options(node, "Target"), before, "{target}");
        system(node, "remove Target").unwrap();
    }
}

#[test]
fn one_header_changes_alone_and_wrong_options_are_explained() {
    let (cluster, directory) =
        (Cluster::found(&fasti(), "Denver").unwrap(), tempfile::tempdir().unwrap());
    let (node, server) = (&cluster.nodes[0], TcpListener::bind("127.0.0.1:0").unwrap());
    let (host, given) = (
        server.local_addr().unwrap(),
        "--option private=true --option headers/A=a --option headers/B=b",
    );
    system(node, &format!("add CRM http://{host}/ --kind webhook {given}")).unwrap();
    system(node, &format!("add Files file://{}", directory.path().display())).unwrap();
    system(node, "edit CRM --keep-options --option headers/A=null --option headers/C=c").unwrap();
    for (edit, expected) in [
        ("Files --option mode=1", "unknown field `mode`; this target accepts: private"),
        ("Files --format plain", "only for webhooks"),
        ("CRM --option timeout_s=soon", "timeout_s: invalid type"),
        ("CRM --option private=yes", "expected a boolean"),
        ("CRM --option privat=null", "has no option"),
        ("CRM --option private/key=1", "has no option"),
    ] {
        let error = format!("{:#}", system(node, &format!("edit {edit}")).unwrap_err());
        assert!(error.contains(expected) && !error.contains("column"), "{error}");
    }
    assert_eq!(
        options(node, "CRM"),
        json!({ "timeout_s": 15, "ca": null, "headers": ["B", "C"], "private": true })
    );
}

#[test]
fn an_edit_of_one_option_keeps_the_others() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (node, server) = (&cluster.nodes[0], TcpListener::bind("127.0.0.1:0").unwrap());
    let host = server.local_addr().unwrap();
    let edit = |name: &str, options: Value| {
        let path = format!("/v1/subscriptions/{name}");
        let edited = node.api().send("PATCH", &path, &json!({ "options": options })).unwrap();
        assert!(edited["warnings"].is_null(), "{edited}");
        edited["options"].clone()
    };

    // Without `busy`, the feed's titles would reach every office.
    system(node, &format!("add Doctor http://{host}/a.ics --option busy=true")).unwrap();
    system(node, "edit Doctor --option look_every_s=60").unwrap();
    assert_eq!(options(node, "Doctor")["busy"], true);
    let feed = edit("Doctor", json!({ "look_every_s": 90 }));
    assert_eq!(json!([feed["busy"], feed["look_every_s"]]), json!([true, 90]));

    let given = "--option headers/A=a --option headers/B=b --option effective=false";
    system(node, &format!("add CRM http://{host}/ --kind webhook {given}")).unwrap();
    assert!(system(node, "show CRM").unwrap().contains("every edit, approved or not"));
    assert_eq!(
        edit("CRM", json!({ "headers": { "A": null, "C": "c" }, "timeout_s": 5 })),
        json!({ "timeout_s": 5, "ca": null, "headers": ["B", "C"], "effective": false })
    );
    for _ in 0..2 {
        assert_eq!(
            edit("CRM", json!({ "effective": null, "timeout_s": null })),
            json!({ "timeout_s": 15, "ca": null, "headers": ["B", "C"] })
        );
    }
    assert!(system(node, "show CRM").unwrap().contains("adopted terms only"));
}
