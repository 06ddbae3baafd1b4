//! Invitations through a slow mail server, and for a meeting that became private at another office.

use std::time::Duration;

use fasti_tests::mocks::SmtpSink;
use fasti_tests::{Cluster, fasti};
use serde_json::json;

use super::sides::Side;
use super::{becomes, day, delivers_all, hour, write};

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_acknowledgment_of_mail_causes_no_duplicate() {
    let (sink, cluster) = (SmtpSink::start().unwrap(), Cluster::found(&fasti(), "Denver").unwrap());
    let node = &cluster.nodes[0];
    sink.delay(Duration::from_secs(3));
    let options = ["from=calendar@example.org", "to=ann@example.org", "timeout_s=2"]
        .map(|option| ["--option", option]);
    node.call(&[&["system", "add", "Mail", &sink.url()], options.as_flattened()].concat()).unwrap();
    node.add("Budget", hour(0, 9), false);
    becomes(node, || sink.count() > 0, true);
    delivers_all(node);
    assert_eq!(sink.count(), 1);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn slow_warning_names_a_private_meeting_that_no_office_mails() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let [denver, boston] = &cluster.nodes[..] else { unreachable!() };
    let sink = SmtpSink::start().unwrap();
    let add_mail = ["system", "add", "Mail", &sink.url(), "--option", "from=calendar@example.org"];
    let warns =
        || denver.call(&["system", "show", "Mail"]).unwrap().contains("budget became private");
    denver.call(&add_mail).unwrap();
    let start = |after| format!("{}T09:00:00", day(after));
    let guests = json!({ "guest": { "sendTo": { "imip": "mailto:kim@partner.example" } } });
    write(
        boston,
        "PUT",
        "budget",
        json!({ "title": "Budget", "start": start(0), "participants": guests }),
    );
    becomes(denver, || sink.count(), 1);
    write(boston, "PATCH", "budget", json!({ "privacy": "private" }));
    becomes(denver, warns, true);

    boston.call(&add_mail).unwrap();
    write(boston, "PATCH", "budget", json!({ "start": start(1) }));
    becomes(boston, || sink.count(), 2);
    let replay = || denver.call(&["system", "replay", "Mail", "--event", "budget"]);
    becomes(denver, || replay().is_ok() && !warns(), true);
}
