//! URLs with unencoded passwords. Checking a target contacts nothing.

use fasti_delivery::Reach;
use fasti_model::systems::Target;
use serde_json::json;

use crate::common::refused;

#[test]
fn an_unencoded_password_is_refused_without_quoting_it() {
    let schemes = ["https", "webcals", "caldavs", "amqps", "nats", "kafka", "smtps", "imaps"];
    let starts = ["", "zq", "2024", "zq@zq", "zq@zq@zq", "zq:zq", "zq@zq.7", "zq@z!q.zq", "zq@"];
    for start in starts.into_iter().chain(["zq@zq.example"]) {
        for (separator, scheme) in ["/", "?", "#"].iter().flat_map(|one| schemes.map(|s| (one, s)))
        {
            let url = format!("{scheme}://ann:{start}{separator}zq@server.example.org/office");
            let problem = match scheme {
                "imaps" => refused(Reach::Any, "smtps://example.org", &json!({ "replies": url })),
                _ => refused(Reach::Any, &url, &json!({})),
            };
            assert!(problem.contains("unencoded password") && !problem.contains("zq"), "{url}");
        }
    }
    let equals =
        refused(Reach::Any, "https://ann:zq@zq.example/zq=@server.example.org", &json!({}));
    assert!(equals.contains("unencoded password"), "{equals}");
    let token = refused(Reach::Any, "nats://zq/zq@server.example.org/office", &json!({}));
    assert!(token.contains("unencoded password"), "{token}");
}

#[test]
fn an_address_in_the_path_or_query_is_no_password() {
    for url in [
        "caldavs://ann%40example.org:p%2Fw@dav.example.org/calendars/ann@example.org/",
        "caldavs://ann@example.org:p@w@dav.example.org/calendars/ann@example.org/",
        "caldav://ann:pw@radicale:5232/ann@example.org/",
        "caldav://ann:pw@localhost/ann@example.org/",
        "caldav://ann:pw@[::1]/ann@example.org/",
        "caldav://ann:pw@radicale/ann%40example.org/",
        "caldav://ann:pw@radicale/ann@example.org/cal/",
        "caldav://ann:pw@radicale/dav/team@example.org/",
        "https://ann:pw@hooks/in?mail=bob@example.org",
        "http://crm/hook?user=ann@example.org",
        "http://crm:8080/hook?user=ann@example.org",
    ] {
        let target = Target { url: url.into(), options: "{}".into() };
        assert_eq!(fasti_delivery::check(&target, Reach::Any), Ok(()), "{url}");
    }
}
