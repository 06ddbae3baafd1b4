//! What is sent, and what is made of the answers.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use fasti_base::disk::Memory;
use fasti_delivery::{Deliverer, Reach};
use fasti_model::systems::Outcome;
use fasti_webhook::{Message, Receiver, Secret, State};
use hyper::Version;
use serde_json::json;

use super::sent::{UID, confirmed, deliver, failure, secret, subscription};
use super::server::{Asked, Server, answer, endless};

fn now() -> i64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap();
    i64::try_from(since.as_secs()).unwrap()
}

/// Reads what was sent with these secrets, as a receiver does.
fn read(asked: &Asked, secrets: &[u8]) -> Result<Message, fasti_webhook::Refused> {
    let header = |name: &str| asked.headers.get(name).and_then(|it| it.to_str().ok());
    let secrets = secrets.iter().map(|it| Secret::new(secret(*it).0));
    Receiver::new(secrets).read(header, &asked.body, now())
}

#[tokio::test]
async fn a_receiver_reads_what_is_sent() {
    let server = Server::http(|| Some(answer(200, &[], r#"{"status":"ok","applied":"7"}"#))).await;
    assert_eq!(deliver(subscription(&server.url(), json!({})), 7).await, confirmed(Some("7")));
    let asked = server.asked().remove(0);
    assert_eq!((asked.method.as_str(), asked.version), ("POST", Version::HTTP_11));
    assert_eq!(asked.uri, "/fasti?a=b");
    assert_eq!(asked.headers["host"], server.address.to_string());
    assert_eq!(asked.headers["content-type"], "application/cloudevents+json");
    let Message::State(delivery) = read(&asked, &[1]).unwrap() else { panic!() };
    assert_eq!(delivery.id, asked.headers["webhook-id"].to_str().unwrap());
    assert_eq!(delivery.kind, "policy_start");
    assert_eq!(delivery.time.as_deref(), Some("2025-11-28T04:26:40.123Z"));
    assert_eq!(delivery.more["specversion"], "1.0");
    assert_eq!(delivery.more["subject"], UID);
    let data = delivery.data;
    assert_eq!((data.uid.as_str(), data.version, data.state), (UID, 7, State::Settled));
    assert_eq!(data.event["title"], "Jeunesse & sport");
    assert_eq!(data.policy["policy_id"], "YSP-2024");
    assert_eq!(data.approval.unwrap().state, "approved");
}

#[tokio::test]
async fn while_the_secret_is_rotated_old_and_new_receivers_can_read() {
    let server = Server::http(|| Some(answer(204, &[], ""))).await;
    let mut rotating = subscription(&server.url(), json!({}));
    rotating.secrets = vec![secret(2), secret(1)];
    rotating.rotation_ends = (now() + 3600) * 1000;
    assert_eq!(deliver(rotating.clone(), 7).await, confirmed(None));
    rotating.rotation_ends = (now() - 3600) * 1000;
    assert_eq!(deliver(rotating, 8).await, confirmed(None));
    let asked = server.asked();
    for secrets in [&[1][..], &[2], &[3, 1], &[1, 2]] {
        assert!(read(&asked[0], secrets).is_ok(), "{secrets:?}");
    }
    assert!(read(&asked[0], &[3]).is_err());
    assert!(read(&asked[1], &[2]).is_ok() && read(&asked[1], &[1]).is_err());
}

#[tokio::test]
async fn a_test_is_sent_as_one() {
    let server = Server::http(|| Some(answer(200, &[], "welcome\n"))).await;
    let (deliverer, _tried) =
        Deliverer::new(Reach::Any, Default::default(), Arc::new(Memory::default()));
    let said = deliverer.send_test(&subscription(&server.url(), json!({}))).await;
    assert_eq!(said.unwrap(), "200 OK: welcome");
    assert_eq!(read(&server.asked()[0], &[1]).unwrap(), Message::Test);
}

#[tokio::test]
async fn what_was_applied_is_read_from_the_answer() {
    let numbered = Server::http(|| Some(answer(201, &[], r#"{"applied":7}"#))).await;
    assert_eq!(deliver(subscription(&numbered.url(), json!({})), 7).await, confirmed(Some("7")));
    let silent = Server::http(|| Some(answer(202, &[], "<p>thanks</p>"))).await;
    assert_eq!(deliver(subscription(&silent.url(), json!({})), 7).await, confirmed(None));
}

#[tokio::test]
async fn https_is_spoken_with_whom_the_options_trust() {
    // Servers usually speak HTTP/2 as well.
    let protocols = ["h2", "http/1.1"];
    let (server, ca) =
        Server::https(&protocols, || Some(answer(200, &[], r#"{"applied":"7"}"#))).await;
    let trusted = subscription(&server.https_url(), json!({ "ca": ca }));
    assert_eq!(deliver(trusted, 7).await, confirmed(Some("7")));
    let asked = server.asked().remove(0);
    assert_eq!(asked.version, Version::HTTP_11);
    assert!(read(&asked, &[1]).is_ok());
    // Another authority, and the system's.
    let (_, other) = Server::https(&protocols, || None).await;
    for options in [json!({ "ca": other }), json!({})] {
        let (reason, _) = failure(subscription(&server.https_url(), options)).await;
        assert!(reason.contains("certificate"), "{reason}");
    }
    // The certificate is for a name, not for an address.
    let address = format!("https://{}/fasti", server.address);
    let (reason, _) = failure(subscription(&address, json!({ "ca": ca }))).await;
    assert!(reason.contains("certificate"), "{reason}");
    assert_eq!(server.asked().len(), 1);
}

#[tokio::test]
async fn redirects_are_named_and_not_followed() {
    let other = Server::http(|| Some(answer(200, &[], ""))).await;
    let location = other.url();
    let server = Server::http(move || Some(answer(308, &[("location", &location)], "moved"))).await;
    let (reason, retry_after) = failure(subscription(&server.url(), json!({}))).await;
    assert!(reason.contains("308") && reason.contains(&other.url()), "{reason}");
    assert!(other.asked().is_empty());
    assert_eq!((server.asked().len(), retry_after), (1, None));
}

#[tokio::test]
async fn a_receiver_that_is_gone_says_so() {
    let server = Server::http(|| Some(answer(410, &[], "the office has closed"))).await;
    let outcome = deliver(subscription(&server.url(), json!({})), 7).await;
    assert_eq!(outcome, Outcome::Gone { reason: "410 Gone: the office has closed".into() });
}

#[tokio::test]
async fn a_receiver_says_when_to_come_again() {
    let busy = Server::http(|| Some(answer(429, &[("retry-after", "120")], ""))).await;
    let (reason, retry_after) = failure(subscription(&busy.url(), json!({}))).await;
    assert_eq!((reason.as_str(), retry_after), ("429 Too Many Requests", Some(120_000_000)));

    let down = Server::http(|| {
        let at = httpdate::fmt_http_date(SystemTime::now() + Duration::from_secs(600));
        Some(answer(503, &[("retry-after", &at)], "back soon"))
    })
    .await;
    let (reason, retry_after) = failure(subscription(&down.url(), json!({}))).await;
    assert_eq!(reason, "503 Service Unavailable: back soon");
    let seconds = retry_after.unwrap() / 1_000_000;
    assert!((500..=600).contains(&seconds), "{seconds}");

    // What is past, or no time, asks for nothing.
    for header in ["soon", "-5", "Sun, 06 Nov 1994 08:49:37 GMT"] {
        let server = Server::http(move || Some(answer(503, &[("retry-after", header)], ""))).await;
        let (_, retry_after) = failure(subscription(&server.url(), json!({}))).await;
        assert_eq!(retry_after.unwrap_or(0), 0, "{header}");
    }
    let broken = Server::http(|| Some(answer(500, &[("retry-after", "120")], "oh"))).await;
    assert_eq!(failure(subscription(&broken.url(), json!({}))).await.1, None);
}

#[tokio::test]
async fn a_request_without_the_receivers_answer_stays_open() {
    let silent = Server::http(|| None).await;
    let outcome = deliver(subscription(&silent.url(), json!({ "timeout_s": 1 })), 7).await;
    assert_eq!(
        outcome,
        Outcome::Open { reason: "no response within 1 s".into(), retry_after: None }
    );
    assert_eq!(silent.asked().len(), 1);

    for (status, is_open) in [(500, false), (502, true), (503, false), (504, true)] {
        let gateway = Server::http(move || Some(answer(status, &[], ""))).await;
        let outcome = deliver(subscription(&gateway.url(), json!({})), 7).await;
        assert_eq!(matches!(outcome, Outcome::Open { .. }), is_open, "{outcome:?}");
    }

    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    let hang_up = async {
        let (connection, _) = listener.accept().await.unwrap();
        connection.readable().await.unwrap();
    };
    let (outcome, ()) = tokio::join!(deliver(subscription(&url, json!({})), 7), hang_up);
    assert!(matches!(outcome, Outcome::Open { .. }), "{outcome:?}");
}

async fn serving(media_type: &'static str, body: Vec<u8>) -> Server {
    Server::http(move || Some(answer(200, &[("content-type", media_type)], body.clone()))).await
}

#[tokio::test]
async fn a_web_page_or_calendar_confirms_only_with_accept_errors() {
    let utf16 = "\u{feff}<html><body>Sign in".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let documents: [(&str, Vec<u8>); 11] = [
        ("text/html", "<!DOCTYPE html><title>Sign in</title>".into()),
        ("text/plain", "\u{feff}\r\n<!doctype\n  HTML>".into()),
        ("text/plain", "<!-- Copyright --><!--[if IE]><![endif]-->\n<HTML lang=en>".into()),
        ("application/xhtml+xml", "<?xml version='1.0'?>\n<!DOCTYPE html PUBLIC ''>".into()),
        ("text/html", "<meta http-equiv=refresh content='0; url=/login'>".into()),
        ("text/html", "<script>location = '/login'</script>".into()),
        ("text/html", "<br />\n<b>Warning</b>: session_start()<html><body>Sign in".into()),
        ("text/html", format!("<!--{}--><html>", "license ".repeat(20_000)).into()),
        ("text/html; charset=utf-16", utf16),
        ("text/plain", "\u{feff}BEGIN:VCALENDAR\r\n".into()),
        ("text/calendar", Vec::new()),
    ];
    for (media_type, body) in documents {
        let server = serving(media_type, body).await;
        let (reason, _) = failure(subscription(&server.url(), json!({}))).await;
        assert!(reason.starts_with("200 OK, but with a web page"), "{reason}");

        let lenient = subscription(&server.url(), json!({ "accept_errors": true }));
        assert_eq!(deliver(lenient, 7).await, confirmed(None));
    }
}

#[tokio::test]
async fn a_short_answer_confirms_whatever_its_media_type() {
    for (media_type, body) in [
        // Flask labels every string as HTML.
        ("text/html; charset=utf-8", "ok"),
        ("text/html; charset=utf-8", ""),
        ("text/html; charset=utf-8", "<h1>Stored</h1>"),
        ("text/html; charset=utf-8", r#"{"stored": "<html><body>Travel policy"}"#),
        ("application/xml", "<?xml version='1.0'?><header><title>Stored</title></header>"),
    ] {
        let server = serving(media_type, body.into()).await;
        assert_eq!(
            deliver(subscription(&server.url(), json!({})), 7).await,
            confirmed(None),
            "{body}"
        );
    }
}

/// It was confirmed: to deliver it again and again, because the rest of an answer never comes, would help nobody.
#[tokio::test]
async fn a_status_counts_without_the_rest_of_the_answer() {
    let server = Server::http(|| Some(endless(200, r#"{"applied":"7"}"#))).await;
    let slow = subscription(&server.url(), json!({ "timeout_s": 1 }));
    assert_eq!(deliver(slow, 7).await, confirmed(Some("7")));
}

#[tokio::test]
async fn of_a_long_answer_the_beginning_is_read() {
    let long = Server::http(|| Some(answer(200, &[], vec![b'7'; 8 << 20]))).await;
    assert_eq!(deliver(subscription(&long.url(), json!({})), 7).await, confirmed(None));
    let failing = Server::http(|| Some(answer(500, &[], vec![b'x'; 8 << 20]))).await;
    let (reason, _) = failure(subscription(&failing.url(), json!({}))).await;
    assert!(reason.starts_with("500 Internal Server Error: xxxx"), "{reason}");
    assert!(reason.len() < 200, "{reason}");
}

#[tokio::test]
async fn where_nobody_listens_that_is_said() {
    let url = format!("http://127.0.0.1:{}/fasti", crate::common::free_port());
    let (reason, _) = failure(subscription(&url, json!({}))).await;
    assert!(reason.contains("refused"), "{reason}");
}

#[tokio::test]
async fn a_login_in_the_url_is_sent_as_basic_auth_and_never_shown() {
    let server = Server::http(|| Some(answer(403, &[], ""))).await;
    let url = format!("http://denver:p%40ss:w%C3%B6rd@{}/fasti", server.address);
    let (reason, _) = failure(subscription(&url, json!({}))).await;
    assert!(!reason.contains("ss:w"), "{reason}");
    let asked = server.asked().remove(0);
    // denver:p@ss:wörd
    assert_eq!(asked.headers["authorization"], "Basic ZGVudmVyOnBAc3M6d8O2cmQ=");
    assert_eq!(asked.headers["host"], server.address.to_string());
    assert_eq!(asked.uri, "/fasti");
}

#[tokio::test]
async fn headers_of_the_options_are_sent() {
    let server = Server::http(|| Some(answer(200, &[], ""))).await;
    let options = json!({ "headers": { "X-Api-Key": "k1", "authorization": "Bearer b" } });
    assert_eq!(deliver(subscription(&server.url(), options), 7).await, confirmed(None));
    let asked = server.asked().remove(0);
    assert_eq!(asked.headers["x-api-key"], "k1");
    assert_eq!(asked.headers["authorization"], "Bearer b");
    assert!(read(&asked, &[1]).is_ok());
}

#[tokio::test]
async fn the_plain_format_is_signed_json() {
    let server = Server::http(|| Some(answer(200, &[], r#"{"status":"ok"}"#))).await;
    let plain = subscription(&server.url(), json!({"format": "plain"}));
    assert_eq!(deliver(plain, 7).await, confirmed(None));
    let request = server.asked().remove(0);
    assert_eq!(request.headers["content-type"], "application/json");
    let header = |name: &str| request.headers.get(name).and_then(|value| value.to_str().ok());
    let verify =
        |key| Receiver::new([Secret::new(secret(key).0)]).verify(header, &request.body, now());
    assert!(verify(1).is_ok() && verify(2).is_err());

    let folder = subscription("file:///calendar", json!({"format": "plain"}));
    assert_eq!(fasti_delivery::check(&folder.target, Reach::Any).unwrap_err().field, "format");
}

#[test]
fn payload_fields_neither_forge_metadata_nor_get_lost() {
    let payload = json!({
        "policy_id": "YSP-2024", "approval": {"state": "approved"}, "state": "Colorado", "version": 3,
        "payload": 1, "conflict": "none", "fasti:conflict": true, "fasti:payload": {},
    });
    let mut draft = super::sent::delivery(7);
    draft.approval = None;
    draft.policy = payload.as_object().cloned();
    draft.payload = payload.as_object().cloned();
    for conflict in [false, true] {
        draft.conflict = conflict;
        let body = |options| {
            fasti_delivery::body(&subscription("http://localhost", options).target, &draft).1
        };

        let data = serde_json::from_str::<fasti_webhook::Delivery>(&body(json!({}))).unwrap().data;
        assert_eq!((data.payload(), data.has_conflict()), (payload.as_object(), conflict));
        assert_eq!((data.approval, data.state, data.version), (None, State::Settled, 7));
        assert_eq!(json!([data.policy["payload"], data.policy["conflict"]]), json!([1, "none"]));

        let plain: serde_json::Value =
            serde_json::from_str(&body(json!({"format": "plain"}))).unwrap();
        let members = ["type", "payload", "approval", "state", "version", "conflict"]
            .map(|name| &plain[name]);
        assert_eq!(json!(members), json!(["policy_start", payload, null, "settled", 7, conflict]));
    }
}
