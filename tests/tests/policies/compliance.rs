//! What an integrator and a compliance officer are told about resends, sign-offs, past terms and tokens.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::process::Command;
use std::sync::{Arc, Mutex};

use fasti_tests::mocks::Responder;
use fasti_tests::{Cluster, Node, fasti, refuses, tests_dir, wait_for};
use jiff::{Timestamp, ToSpan as _, tz::TimeZone};
use serde_json::{Value, json};

use crate::policies::publish_subscribe::isolated;

/// Runs a command whose arguments contain no spaces.
#[track_caller]
fn run(node: &Node, command: &str) -> String {
    node.call(&Vec::from_iter(command.split(' '))).unwrap()
}

#[test]
#[ignore = "needs Python: .ci/test has it"]
fn a_nightly_resend_undoes_no_other_users_work() {
    let cluster = Cluster::of(&fasti(), &["Core", "Austin"]).unwrap();
    let (core, austin) = (&cluster.nodes[0], &cluster.nodes[1]);
    let latest = Arc::new(Mutex::new(BTreeMap::<String, Value>::new()));
    let received = Arc::clone(&latest);
    let receiver = Responder::start(move |_, body| {
        let delivery: Value = serde_json::from_str(body).unwrap_or_default();
        if let Some(id) = delivery["payload"]["policy_id"].as_str() {
            received.lock().unwrap().insert(id.to_owned(), delivery.clone());
        }
        (200, String::new())
    })
    .unwrap();
    let token = run(core, "token add core --scope publisher");
    // A platform that keeps the delivered payloads, which have a base.
    let example = "engine.subscribe(name='Core', callback_url=url, two_way=True)
def on_delivery(delivery): records[delivery['payload']['policy_id']] = delivery['payload']
def resend():
    for record in records.values(): engine.publish_event('policy_update', record)";
    // Returns the warnings.
    let python = |deliveries: &[Value], code: &str| {
        let script = format!(
            "import json, sys\nfrom sync_engine import SyncEngine\nengine, url, records = SyncEngine(), sys.argv[1], {{}}\n{example}\n\
             for delivery in json.loads(sys.argv[2]): on_delivery(delivery)\n{code}"
        );
        let output = isolated(&mut Command::new("python3"))
            .args(["-B", "-c", &script, &receiver.url(), &json!(deliveries).to_string()])
            .env("PYTHONPATH", tests_dir().join("../examples/python"))
            .env("FASTI_URL", core.api().address().0)
            .env("FASTI_TOKEN", token.trim())
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stderr).unwrap()
    };
    let records = |is_ready: &dyn Fn(&[Value]) -> bool| {
        let all = || Vec::from_iter(latest.lock().unwrap().values().cloned());
        wait_for("the deliveries", || Ok(is_ready(&all()))).unwrap();
        all()
    };
    let plain = "for id in 'ABCD': engine.publish_event('policy_start', {'policy_id': id, 'start_date': '2020-01-01', 'limit': 50})";
    assert_eq!(python(&[], plain), "");
    let stale = records(&|all| all.len() == 4);

    cluster.wait_until_equal().unwrap();
    for change in [
        r#"policy_update --policy A --from 2020-07-01 --data {"limit":75}"#,
        "policy_update --policy B --start 2020-02-01",
        "policy_cancel --policy C",
        r#"policy_update --policy D --data {"limit":60}"#,
    ] {
        run(austin, &format!("policy publish {change}"));
    }
    cluster.wait_until_equal().unwrap();
    for id in ["A", "B", "C"] {
        run(core, &format!("policy approve {id} --yes"));
    }
    let current = records(&|all| (0..3).all(|at| all[at]["version"] != stale[at]["version"]));
    let state = || {
        let all = core.api().get("/v1/policies").unwrap()["policies"].take();
        let brief = |policy: &Value| json!([policy["version"], policy["terms"]]);
        Vec::from_iter(all.as_array().unwrap().iter().map(brief))
    };
    let before = state();
    for records in [&stale, &current] {
        python(records, "resend()");
        assert_eq!(state(), before);
    }

    // Its own first records have no base. One that has nothing but outdated values is refused.
    let first_records = "from sync_engine import RequestError
for id in 'ABCD':
    try: engine.publish_event('policy_start', {'policy_id': id, 'start_date': '2020-01-01', 'limit': 50})
    except RequestError as error: assert error.status == 409, error";
    python(&[], first_records);
    assert_eq!(state(), before);

    python(&stale, "records['B']['limit'] = 55\nresend()");
    let terms = &state()[1][1]["payload"];
    assert_eq!(json!([terms["start_date"], terms["limit"]]), json!(["2020-02-01", 55]));
}

#[test]
fn the_command_line_blames_no_office_and_misleads_no_reader() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let publish = |rest: &str| run(node, &format!("policy publish {rest}"));
    let duties = |id: &str| {
        let mut report = node.api().get(&format!("/v1/report?policy={id}")).unwrap();
        report["policies"][0]["compliance"]["offices"][0]["duties"].take()
    };

    publish("policy_start --policy A --start 2020-01-01 --implement-by 2020-06-01");
    publish("policy_update --policy A --from 2020-02-07 --suspend=Denver");
    let today = Timestamp::now().to_zoned_datetime(TimeZone::UTC).date();
    publish(&format!("policy_update --policy A --from {} --resume", today - 1.day()));
    assert_eq!(duties("A")[0]["due"], (today + 29.days()).to_string());
    run(node, "policy sign-off A");
    assert_eq!(duties("A")[0]["state"], "signed");

    publish("policy_start --policy B --start 2020-01-01 --implement-by 2020-06-01 --title Filing");
    publish("policy_update --policy B --from 2021-01-01 --implement-by 2090-06-01");
    let warning = "missed, which then count as signed late: original (due 2020-06-01)";
    refuses(node.dir(), &["policy", "sign-off", "B"], warning);
    assert!(!run(node, "policy sign-off B --request 2021-01-01 --json").contains("warnings"));
    assert_eq!(duties("B")[0]["state"], "overdue");
    run(node, "policy sign-off B --yes");
    assert_eq!(duties("B")[0]["state"], "late");

    let has_note =
        |day: &str| run(node, &format!("policy terms B --on {day}")).contains("have today's");
    assert!(!has_note("2020-09-15"));
    publish("policy_update --policy B --deadline Audit=2090-02-02");
    assert_eq!(["2020-09-15", "2089-01-01"].map(has_note), [true, false]);
    publish(r#"policy_update --policy B --data {"fasti:deadlines":null}"#);
    assert!(has_note("2020-09-15"));

    publish("policy_update --policy B --title Unapproved --propose");
    assert!(run(node, "policy show B").starts_with("Filing\n"));
    assert!(!run(node, "policy list").contains("Unapproved"));

    run(node, "token add crm --scope integration --ttl 10d");
    assert!(run(node, "duties").contains("The API token expires on"));
}
