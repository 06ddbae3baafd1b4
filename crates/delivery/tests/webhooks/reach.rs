//! Where deliveries don't go, and targets that are none.

use fasti_delivery::{Reach, check, shown};
use fasti_model::systems::{Outcome, Target};
use serde_json::{Value, json};

use super::sent::{confirmed, deliver, deliver_within, failure, subscription};
use super::server::{Server, answer};

/// Runs the calling test again in a child process that cannot open a socket, so a broken guard reaches no host or resolver.
#[cfg(unix)]
fn without_sockets(test: impl Future<Output = ()>) {
    use rustix::process::{Resource, Rlimit, setrlimit};

    const CHILD: &str = "FASTI_TEST_WITHOUT_SOCKETS";
    if std::env::var_os(CHILD).is_none() {
        let output = std::process::Command::new(std::env::current_exe().unwrap())
            .args(["--exact", std::thread::current().name().unwrap()])
            .env(CHILD, "1")
            .output()
            .unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success() && text.contains(" 1 passed"), "{text}");
        return;
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let allowed = subscription(&format!("http://{}/", listener.local_addr().unwrap()), json!({}));
    // Every socket needs a new file descriptor.
    setrlimit(Resource::Nofile, Rlimit { current: Some(0), maximum: Some(0) }).unwrap();
    runtime.block_on(async {
        // Prove the isolation first, with a delivery that the guard allows.
        let (reason, _) = failure(allowed).await;
        assert!(reason.contains("os error 24"), "expected EMFILE: {reason}");
        test.await;
    });
}

async fn refusal(reach: Reach, host: &str) -> String {
    match deliver_within(reach, subscription(&format!("http://{host}/"), json!({})), 7).await {
        Outcome::Failed { reason, .. } => reason,
        other => panic!("{host}: {other:?}"),
    }
}

#[tokio::test]
async fn a_local_server_is_not_public() {
    let server = Server::http(|| Some(answer(200, &[], ""))).await;
    assert_eq!(deliver(subscription(&server.url(), json!({})), 7).await, confirmed(None));
    for host in ["127.0.0.1", "localhost", "user@127.0.0.1"] {
        let reason = refusal(Reach::Public, &format!("{host}:{}", server.address.port())).await;
        assert!(reason.contains("private"), "{host}: {reason}");
    }
    assert_eq!(server.asked().len(), 1);
}

#[cfg(unix)]
#[test]
fn other_spellings_of_loopback_are_not_public() {
    without_sockets(async {
        for host in
            ["[::1]", "[::ffff:127.0.0.1]", "2130706433", "0x7f000001", "0177.0.0.1", "127.1"]
        {
            let reason = refusal(Reach::Public, host).await;
            // Some resolvers reject the legacy IPv4 forms.
            let is_unknown =
                !host.starts_with('[') && (reason.contains("lookup") || reason.contains("dns"));
            assert!(reason.contains("private") || is_unknown, "{host}: {reason}");
        }
    });
}

/// Cloud metadata services are link-local. The unit test of `Reach` classifies their real address; this test uses one from the
/// reserved part of the range (RFC 3927, section 2.1).
#[cfg(unix)]
#[test]
fn link_local_and_unspecified_addresses_are_refused() {
    without_sockets(async {
        for host in ["169.254.255.1", "[::ffff:169.254.255.1]", "[fe80::1]", "0.0.0.0", "[::]"] {
            for reach in [Reach::Any, Reach::Public] {
                let reason = refusal(reach, host).await;
                assert!(reason.contains("is not an allowed delivery address"), "{host}: {reason}");
            }
        }
    });
}

fn target(url: &str, options: &Value) -> Target {
    Target { url: url.into(), options: options.to_string().into() }
}

#[test]
fn what_is_no_target_is_told_at_once() {
    let url = "https://crm.example.org/fasti";
    for (url, options, field) in [
        ("crm.example.org/fasti", json!({}), "callback_url"),
        ("gopher://crm.example.org/", json!({}), "callback_url"),
        ("http:///fasti", json!({}), "callback_url"),
        ("http://crm example.org/", json!({}), "callback_url"),
        (url, json!({ "ca": "no certificate" }), "ca"),
        (
            url,
            json!({ "ca": "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n" }),
            "ca",
        ),
        (url, json!({ "timeout_s": 0 }), "timeout_s"),
        (url, json!({ "timeout_s": 61 }), "timeout_s"),
        (url, json!({ "timeout": 5 }), "options"),
        (url, json!({ "headers": { "webhook-id": "1" } }), "headers"),
        (url, json!({ "headers": { "Host": "1" } }), "headers"),
        (url, json!({ "headers": { "a b": "1" } }), "headers"),
        (url, json!({ "headers": { "a": "1\r\nb: 2" } }), "headers"),
    ] {
        let error = check(&target(url, &options), Reach::Any);
        let error = error.expect_err(&format!("{url} {options}"));
        assert_eq!(error.field, field, "{url} {options}: {error}");
    }
    assert!(check(&target(url, &json!({})), Reach::Public).is_ok());
}

#[test]
fn how_it_is_reached_is_shown_without_secrets() {
    let options = json!({ "headers": { "X-Api-Key": "k1" }, "timeout_s": 5 });
    let shown = shown(&target("https://crm.example.org/fasti", &options));
    assert_eq!(shown, json!({ "timeout_s": 5, "ca": null, "headers": ["X-Api-Key"] }));
}
