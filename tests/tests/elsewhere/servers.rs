//! One story with each CalDAV server that offices have.

use fasti_tests::{Cluster, Dav, DavServer, Radicale, fasti, refuses};
use serde_json::json;

use super::{OFTEN, becomes, conflicts, day, delivers_all, event, hour, text_of, tmp, write};

fn is_found_and_kept_in_step(host: &str, dav: &Dav) -> Cluster {
    let mut cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    node.call(&[&["system", "add", "Calendar", host][..], &OFTEN].concat()).unwrap();
    let checked = fasti().says(node.dir(), &["system", "check", "Calendar"]).unwrap();
    assert_eq!((checked.status, checked.out.lines().count()), (0, 8), "{checked:?}");

    let there = |name: &str| dav.read(name).unwrap().map(|it| it.1).unwrap_or_default();
    let (name, uid) = ("policy-YSP.ics", "policy-YSP");
    node.api().publish("YSP", &day(0).to_string(), "Youth sports").unwrap();
    delivers_all(node);
    dav.write(name, &there(name).replace("SUMMARY:Youth sports", "SUMMARY:Sports für alle"))
        .unwrap();
    becomes(node, || event(node, uid)["title"].take(), "Sports für alle");

    dav.write("round.ics", &text_of("round", "Round", hour(0, 9), "RRULE:FREQ=WEEKLY;COUNT=4\n"))
        .unwrap();
    becomes(node, || event(node, "round")["title"].take(), "Round");
    write(node, "PATCH", "round", json!({ "description": "Upstairs" }));
    becomes(node, || there("round.ics").contains("Upstairs"), true);
    delivers_all(node);

    // While the node is away.
    let before = dav.read(name).unwrap();
    cluster.nodes[0].stop().unwrap();
    dav.delete("round.ics").unwrap();
    cluster.nodes[0].start().unwrap();
    let node = &cluster.nodes[0];
    becomes(node, || event(node, "round")["status"].take(), "cancelled");
    delivers_all(node);
    assert_eq!(dav.read(name).unwrap(), before, "it goes round in circles");

    node.call(&["event", "cancel", uid]).unwrap();
    becomes(node, || there(name).contains("STATUS:CANCELLED"), true);
    assert!(conflicts(node).is_empty());
    assert_eq!(node.api().get("/v1/status").unwrap()["events"], 2, "the check left something");
    cluster
}

macro_rules! servers {
    ($($name:ident)*) => {$(
        #[test]
        #[ignore = "needs the server: .ci/test has it"]
        fn $name() {
            let server = DavServer::start(stringify!($name), tmp()).unwrap();
            is_found_and_kept_in_step(&server.target, &server.dav);
        }
    )*};
}

servers!(sogo cyrus davical xandikos);

#[test]
#[ignore = "needs Radicale from PyPI: .ci/test has it"]
fn radicale_where_a_second_calendar_comes_later() {
    let home = tempfile::tempdir().unwrap();
    let radicale = Radicale::start(home.path(), tmp()).unwrap();
    let host = radicale.target().replace("/anna/office", "");
    let mut cluster = is_found_and_kept_in_step(&host, &radicale.dav());
    assert_eq!(
        radicale.dav().at("/anna/home/").request("MKCALENDAR", "", &[], "").unwrap().status,
        201
    );
    let node = &mut cluster.nodes[0];
    node.stop().unwrap();
    node.start().unwrap();
    assert!(node.call(&["system", "test", "Calendar"]).unwrap().contains("/anna/office/"));
    node.call(&["system", "add", "Other", &host]).unwrap();
    refuses(node.dir(), &["system", "test", "Other"], "has several calendars");
    node.call(&["system", "edit", "Other", "--option", "name=home"]).unwrap();
    assert!(node.call(&["system", "test", "Other"]).unwrap().contains("/anna/home/"));
}
