//! A mail subscription reports the reminders of duties that it cannot send.

use fasti_tests::mocks::SmtpSink;
use fasti_tests::{Cluster, fasti, wait_for};
use serde_json::json;

const MARIA: &str = "maria@denver.example.org";

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn a_failed_reminder_is_reported_until_it_is_sent() {
    let (sink, cluster) = (SmtpSink::start().unwrap(), Cluster::found(&fasti(), "Core").unwrap());
    let (node, api) = (&cluster.nodes[0], cluster.nodes[0].api());
    sink.refuse(MARIA, Some(550));
    let options = ["--option", "from=calendar@example.org", "--option", "duties=true"];
    node.call(&[&["subscription", "add", "Mail", &sink.url()], &options[..]].concat()).unwrap();
    let user = json!({ "name": "maria", "role": "operator", "addresses": [MARIA] });
    api.send("POST", "/v1/users", &user).unwrap();
    api.publish("A", "2020-01-01", "A").unwrap();
    api.send("POST", "/v1/policies/A/propose", &json!({})).unwrap();

    let is_reported = || api.text("/v1/doctor").unwrap().contains("Mail (reports a problem)");
    wait_for("the failure", || Ok(is_reported())).unwrap();
    let shown = node.call(&["subscription", "show", "Mail"]).unwrap();
    assert!(shown.contains(&format!("cannot mail duties to {MARIA}")), "{shown}");
    assert!(api.text("/metrics").unwrap().contains("fasti_system_readable{system=\"Mail\"} 0"));

    sink.refuse(MARIA, None);
    wait_for("the retry", || Ok(!is_reported())).unwrap();
    assert!(!sink.messages_to(MARIA).is_empty());
}
