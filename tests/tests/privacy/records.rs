//! Legal holds, undo and person erasure keep the records that users expect them to keep.
#![allow(missing_docs, clippy::unwrap_used)]

use fasti_tests::{Cluster, Node, edits_approved, fasti, says, wait_for};
use jiff::Timestamp;
use serde_json::{Value, json};

fn publish(node: &Node, mut payload: Value) {
    payload["start_date"] = json!("2015-01-01");
    let publication = json!({ "type": "policy_start", "payload": payload });
    node.api().send("POST", "/v1/publish", &publication).unwrap();
}

#[test]
fn holds_by_title_and_policy_id_protect_their_events() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let (core, denver) = (cluster.nodes[0].dir(), &cluster.nodes[1]);
    let api = denver.api();
    api.send("PATCH", "/v1/calendars/bids", &json!({ "title": "Procurement" })).unwrap();
    for id in ["bids", "default"] {
        let event = json!({ "start": "2010-04-01T09:00:00", "fasti:calendar": id });
        api.send("PUT", &format!("/v1/events/{id}"), &event).unwrap();
    }
    for id in ["HELD", "UNHELD"] {
        publish(denver, json!({ "policy_id": id, "end_date": "2016-01-01" }));
    }
    let deadlines = json!({ "Report": "2090-09-30" });
    publish(
        denver,
        json!({ "policy_id": "DUE", "end_date": "2016-01-01", "fasti:deadlines": deadlines }),
    );
    cluster.wait_until_equal().unwrap();

    let mut outputs = Vec::new();
    for (name, matched) in [
        ("Procurement", "calendar bids"),
        ("Calendar", "calendar default"),
        ("--event=HELD", "event policy-HELD"),
    ] {
        for flag in ["--dry-run", "--yes"] {
            outputs.push((says(core, &["keep", name, "--hold", "case 5", flag]), matched));
        }
    }
    for id in ["bids", "default", "policies"] {
        says(core, &["keep", id, "3y", "--yes"]);
    }
    let exists = |uid: &str| api.get(&format!("/v1/events/{uid}")).is_ok();
    wait_for("the expiry", || Ok(!exists("policy-UNHELD"))).unwrap();
    assert_eq!(["bids", "default", "policy-HELD", "policy-DUE"].map(exists), [true; 4]);
    for (out, matched) in outputs {
        assert!(
            out.starts_with(&format!("Matched: {matched}\nCovered by the hold: 1 event\n")),
            "{out}"
        );
    }

    let mistyped = fasti().says(core, &["keep", "Procurment", "--hold", "case 6"]).unwrap();
    assert!(
        mistyped.status != 0 && mistyped.err.contains("\"bids\" (Procurement)"),
        "{mistyped:?}"
    );
    says(core, &["keep", "Procurement", "1y", "--yes"]);
    says(core, &["keep", "Procurement", "--release", "--yes"]);
    wait_for("the released event to expire", || Ok(!exists("bids"))).unwrap();
}

#[test]
fn undoing_an_approved_change_keeps_the_policy_in_force() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let (core, denver) = (cluster.nodes[0].dir(), &cluster.nodes[1]);
    publish(denver, json!({ "policy_id": "YSP", "title": "First" }));
    cluster.wait_until_equal().unwrap();
    says(core, &["policy", "approve", "YSP"]);
    cluster.wait_until_equal().unwrap();
    edits_approved(denver.dir(), &["event", "edit", "policy-YSP", "title=Second"]);
    cluster.wait_until_equal().unwrap();
    // The CLI reads whole seconds, so the first approval must be in an earlier one.
    std::thread::sleep(std::time::Duration::from_secs(1));
    let since = Timestamp::now().to_string();
    says(core, &["policy", "approve", "YSP"]);
    let preview = says(core, &["undo", "--since", &since, "--preview"]);
    says(core, &["undo", "--since", &since]);
    cluster.wait_until_equal().unwrap();
    let policy = denver.api().get("/v1/policies/YSP").unwrap();
    assert_eq!(policy["state"], "approved");
    assert_eq!(policy["approved"][0]["content"]["title"], "First");
    assert!(preview.contains("in force again"), "{preview}");
}

#[test]
fn erasing_a_signer_keeps_every_sign_off() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let core = cluster.nodes[0].dir();
    publish(&cluster.nodes[0], json!({ "policy_id": "YSP", "fasti:implement_by": "2015-02-01" }));
    cluster.wait_until_equal().unwrap();
    let sign_off = |office: usize| {
        let note = json!({ "note": (["Posted", "Signed by Kim Lee"][office]) });
        let answer = cluster.nodes[office].api().send("POST", "/v1/policies/YSP/sign-off", &note);
        answer.unwrap()["by"]["entry"].as_str().unwrap().to_owned()
    };
    let entries = [0, 1].map(sign_off);
    cluster.wait_until_equal().unwrap();
    let erase = ["event", "erase", "--person", "Kim Lee", "--yes"];
    let said = fasti().says(core, &erase).unwrap();
    cluster.wait_until_equal().unwrap();
    // Signing off again returns the sign-off that stands.
    assert_eq!([0, 1].map(sign_off), entries);
    assert!(said.status == 1 && said.out.contains("sign-offs"), "{said:?}");
    let out = says(core, &[&erase[..], &["--void-approvals", "policy-YSP"]].concat());
    assert!(out.contains("sign-offs of: policy-YSP"), "{out}");
}

#[test]
fn several_holds_are_listed_released_and_audited() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let (core, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    let keep =
        |args: &[&str]| fasti().says(core, &[&["keep", "default"][..], args].concat()).unwrap();
    let holds = || api.get("/v1/status").unwrap()["kept"][0]["holds"].clone();
    for reason in ["caseA", "caseB", "caseC"] {
        assert_eq!(keep(&["--hold", reason]).err, "");
    }
    assert!(keep(&["--release-hold", "caseD", "-y"]).err.contains("no legal hold"));
    let both = json!({ "calendar": "default", "release": "caseA", "hold": null });
    assert!(api.send("PUT", "/v1/retention", &both).is_err());
    assert_eq!(keep(&["--release-hold", "caseB", "-y"]).status, 0);
    assert_eq!(holds(), json!(["caseA", "caseC"]));
    assert!(keep(&["--release", "-y"]).err.contains("releases 2 legal holds"));
    assert_eq!(holds(), Value::Null);
    for record in
        [r#"placed: "caseA""#, r#"released: ["caseB"]"#, r#"released: ["caseA", "caseC"]"#]
    {
        wait_for(record, || Ok(says(core, &["audit"]).contains(record))).unwrap();
    }
}

#[test]
fn erasures_name_the_subscriptions_that_keep_data() {
    let cluster = Cluster::of(&fasti(), &["Core", "Denver"]).unwrap();
    let core = &cluster.nodes[0];
    let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = server.local_addr().unwrap();
    let (mail, feed) = (format!("smtp://{address}"), format!("webcal://{address}/a.ics"));
    let options = ["--option", "from=calendar@example.org", "--option", "to=ann@example.org"];
    cluster.nodes[1].call(&[&["system", "add", "Mail", &mail], &options[..]].concat()).unwrap();
    core.api()
        .send("POST", "/v1/subscriptions", &json!({ "name": "News", "callback_url": feed }))
        .unwrap();
    let names_both = |text: &str| text.contains("\"News\"") && text.contains("\"Mail\" at Denver");
    let plan = ["event", "erase", "--person", "Kim Lee", "--dry-run"];
    wait_for("Denver's subscription", || Ok(names_both(&says(core.dir(), &plan)))).unwrap();
    core.api().send("PUT", "/v1/events/a", &json!({ "start": "2030-04-01T09:00:00" })).unwrap();
    for flag in ["--dry-run", "--yes"] {
        let said = fasti().says(core.dir(), &["event", "erase", "--past", "a", flag]).unwrap();
        assert!(said.status == 0 && names_both(&said.err), "{said:?}");
    }
}

#[test]
fn a_plan_lists_what_is_then_destroyed_and_titles_stay_text() {
    let cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let (core, api) = (cluster.nodes[0].dir(), cluster.nodes[0].api());
    for number in 0..25 {
        let event = json!({ "title": format!("=Case\u{202e}\n{number} שלום"), "start": "2010-04-01T09:00:00" });
        api.send("PUT", &format!("/v1/events/e{number}"), &event).unwrap();
    }
    let plan = |flags: &[&str]| {
        says(core, &[&["retention", "default", "7y", "--dry-run"], flags].concat())
    };
    let (text, csv, json) = (plan(&[]), plan(&["--csv"]), plan(&["--json"]));
    for number in 0..25 {
        let line = format!("  2010-04-01  default  e{number}  \"=Case\u{fffd} {number} שלום\"\n");
        let row =
            format!("e{number},\"'=Case\u{fffd}\n{number} שלום\",2010-04-01,default,erase,\r\n");
        assert!(text.contains(&line) && csv.contains(&row), "{text}{csv}");
    }
    let events = serde_json::from_str::<Value>(&json).unwrap()["events"].take();
    assert_eq!(
        (events.as_array().unwrap().len(), &events[0]["title"]),
        (25, &json!("=Case\u{202e}\n0 שלום"))
    );
    assert!(
        says(core, &["event", "erase", "e1", "--past", "--dry-run", "--csv"])
            .contains("erase_history")
    );
    for output in
        [json, says(core, &["event", "list"]), says(core, &["event", "show", "e1", "--json"])]
    {
        assert!(!output.contains('\u{202e}') && output.contains("שלום"), "{output}");
    }
    says(core, &["retention", "default", "7y", "--yes"]);
    wait_for("the expiry", || Ok(api.get("/v1/status")?["events"] == 0)).unwrap();
}

#[test]
fn expiry_last_use_and_revoked_tokens_outlast_a_restart() {
    let mut cluster = Cluster::of(&fasti(), &["Core"]).unwrap();
    let node = &mut cluster.nodes[0];
    let dir = node.dir().to_owned();
    let status = |node: &Node, authorization: &str| {
        let agent: ureq::Agent =
            ureq::Agent::config_builder().http_status_as_error(false).proxy(None).build().into();
        let url = fasti_node::NodeFile::read(node.dir()).unwrap().http + "/v1/events";
        agent.get(url).header("authorization", authorization).call().unwrap().status().as_u16()
    };
    let password = says(&dir, &["user", "add", "ann", "--expires", "2190-06-30"]);
    let ann = format!(
        "Basic {}",
        data_encoding::BASE64.encode(format!("ann:{}", password.trim()).as_bytes())
    );
    let [kept, leaked] = ["kept", "leaked"].map(|name| {
        format!("Bearer {}", says(&dir, &["token", "add", name, "--scope", "publisher"]).trim())
    });
    says(&dir, &["token", "remove", "leaked"]);
    assert_eq!([status(node, &ann), status(node, &kept)], [200; 2]);
    let lists = || {
        [&["user", "list"][..], &["user", "credentials", "ann"], &["token", "list"]]
            .map(|args| says(&dir, args))
    };
    let before = lists();
    let year = Timestamp::now().strftime(" %Y-").to_string();
    assert!(
        before.iter().all(|list| list.contains("LAST USED") && list.matches(&year).count() == 2),
        "{before:?}"
    );
    assert!(before[0].contains("2190-0"), "{before:?}");

    node.stop().unwrap();
    node.start().unwrap();
    assert_eq!(lists(), before);
    assert_eq!(status(node, &leaked), 401);
    assert!(says(&dir, &["audit", "--person", "token:leaked"]).contains("publisher:leaked"));
    assert_eq!(says(&dir, &["user", "expire", "ann", "--never"]), "ann never expires\n");
}
