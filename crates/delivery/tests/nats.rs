//! Against the NATS server itself, with JetStream.
#![cfg(feature = "brokers")]
#![allow(clippy::unwrap_used)]

use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::sync::Arc;

use common::{
    Certificate, Process, Subscriber, arrived, delivery, free_port, large_delivery, peer, program,
    refused, wait_for,
};
use fasti_delivery::Reach;
use fasti_model::systems::{SubscriptionId, Target};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::common;

const TOKEN: &str = "s3cret";

struct Nats {
    home: TempDir,
    port: u16,
    server: Option<Process>,
}

impl Nats {
    async fn start() -> Self {
        let home = tempfile::tempdir().unwrap();
        let mut new = Self { home, port: free_port(), server: None };
        new.restart().await;
        new
    }

    /// On the same port, with what it had.
    async fn restart(&mut self) {
        self.start_with(&["--auth", TOKEN]).await;
    }

    async fn start_with(&mut self, more: &[&str]) {
        let (home, port) = (self.home.path(), self.port);
        let mut command = Command::new(program("/usr/sbin/nats-server"));
        command
            .args(["-a", "127.0.0.1", "-p", &port.to_string(), "-js", "-sd"])
            .arg(home.join("streams"))
            .args(more);
        let log = home.join("nats.log");
        self.server = Some(Process::start(&mut command, &log));
        wait_for("NATS", &log, async || TcpStream::connect(("127.0.0.1", port)).is_ok()).await;
    }

    fn kill(&mut self) {
        self.server.take().unwrap().kill();
    }

    fn url(&self, subject: &str) -> String {
        format!("nats://{TOKEN}@127.0.0.1:{}/{subject}", self.port)
    }

    fn plain(&self) -> String {
        format!("nats://127.0.0.1:{}", self.port)
    }

    async fn stream(&self, name: &str, subjects: &str) {
        peer(&["nats_stream", &self.plain(), name, subjects, TOKEN]).await;
    }

    async fn read(&self, name: &str) -> Vec<Value> {
        peer(&["nats_read", &self.plain(), name, TOKEN]).await
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a NATS server: .ci/test installs it"]
async fn a_confirmed_delivery_is_in_a_stream_once() {
    let nats = Nats::start().await;
    nats.stream("fasti", "fasti.>").await;

    let mut subscriber = Subscriber::new(&nats.url("fasti.{calendar}.{type}"), &json!({}));
    assert_eq!(subscriber.test().await.unwrap(), "stream fasti accepts fasti.test.event_update");
    // What was confirmed and is sent again, as after a crash of ours, is there once.
    subscriber.confirmed(delivery("a\nb", 1)).await;
    subscriber.confirmed(delivery("a\nb", 1)).await;
    subscriber.confirmed(delivery("a\nb", 2)).await;
    let messages = nats.read("fasti").await;
    let [first, second] = &messages[..] else { panic!("expected two messages: {messages:?}") };
    assert_eq!(first["subject"], "fasti.policies.event_update");
    let [header, id] = [&first["headers"]["Nats-Msg-Id"], &first["event"]["id"]];
    assert!(header.as_str().unwrap().starts_with(id.as_str().unwrap()), "{first}");
    assert_eq!(first["headers"]["content-type"], "application/cloudevents+json");
    assert_eq!(first["headers"]["fasti-uid"], "a%0Ab");
    assert_eq!(first["event"]["subject"], "a\nb");
    assert_eq!(second["headers"]["fasti-version"], "2");

    // A subject that no stream accepts: that is said, and once one does it works.
    let mut missing = Subscriber::new(&nats.url("later.{uid}"), &json!({}));
    let problem = missing.failure(delivery("c.*", 3)).await;
    assert!(problem.contains("no stream accepts later.c%2E%2A; add one"), "{problem}");
    assert!(missing.test().await.unwrap_err().contains("no stream accepts later.test"));
    nats.stream("later", "later.*").await;
    missing.confirmed(delivery("c.*", 3)).await;
    assert_eq!(nats.read("later").await.len(), 1);

    // Who may not come in.
    for login in ["", "wrong@", "user:wrong@"] {
        let url = format!("nats://{login}127.0.0.1:{}/fasti.x", nats.port);
        let mut intruder = Subscriber::new(&url, &json!({}));
        let problem = intruder.failure(delivery("d", 4)).await;
        assert_eq!(problem, "the server rejected the user name or password");
    }

    // Where a node may not go.
    for host in ["127.0.0.1", "localhost"] {
        let url = format!("nats://{TOKEN}@{host}:{}/fasti.x", nats.port);
        let mut outside = Subscriber::within(Reach::Public, &url, &json!({}));
        let problem = outside.failure(delivery("e", 5)).await;
        assert!(problem.contains("is a private address"), "{problem}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a NATS server: .ci/test installs it"]
async fn a_server_that_is_killed_and_comes_back_loses_nothing() {
    let mut nats = Nats::start().await;
    nats.stream("fasti", "fasti.>").await;
    let mut subscriber = Subscriber::new(&nats.url("fasti.all"), &json!({}));
    let mut killed = None;
    let mut restarted = false;
    subscriber
        .deliver_all(600, async |confirmed, failed| {
            if confirmed >= 200 && killed.is_none() {
                nats.kill();
                killed = Some(failed);
            }
            if killed.is_some_and(|before| failed >= before + 40) && !restarted {
                nats.restart().await;
                restarted = true;
            }
        })
        .await;
    assert!(restarted);
    let most = arrived(&nats.read("fasti").await, 600);
    assert_eq!(most, 1, "what was stored and not confirmed is known by its id");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a NATS server: .ci/test installs it"]
async fn over_tls_only_who_can_prove_his_name_is_told_anything() {
    let mut nats = Nats::start().await;
    nats.stream("fasti", "fasti.>").await;
    nats.kill();
    let Certificate { ca, certificate, key } = Certificate::new(nats.home.path());
    let [certificate, key] = [certificate, key].map(|it| it.display().to_string());
    nats.start_with(&["--auth", TOKEN, "--tls", "--tlscert", &certificate, "--tlskey", &key]).await;

    let url = |host: &str| format!("tls://{TOKEN}@{host}:{}/fasti.all", nats.port);
    let mut subscriber = Subscriber::new(&url("localhost"), &json!({ "ca": ca }));
    subscriber.confirmed(delivery("a", 1)).await;
    for (url, options) in [
        (url("localhost"), json!({})),
        // The certificate is for another name.
        (url("127.0.0.1"), json!({ "ca": ca })),
    ] {
        let problem = Subscriber::new(&url, &options).failure(delivery("b", 2)).await;
        assert!(problem.contains("certificate"), "{problem}");
    }
}

#[tokio::test]
async fn nobody_listens() {
    let url = format!("nats://127.0.0.1:{}/fasti.all", free_port());
    let mut alone = Subscriber::new(&url, &json!({}));
    let problem = alone.failure(delivery("a", 1)).await;
    assert!(problem.contains("cannot reach") && problem.contains("refused"), "{problem}");
}

#[test]
fn what_is_wrong_is_said_when_it_is_asked_for() {
    for wrong in ["", "/", "/fasti.*", "/fasti.>", "/a..b", "/a.b.", "/a b", "/{id}"] {
        let problem = refused(Reach::Any, &format!("nats://nats.example.org{wrong}"), &json!({}));
        assert!(problem.starts_with("callback_url: expected"), "{wrong}: {problem}");
    }
    assert!(refused(Reach::Any, "tls://a/x", &json!({ "ca": "x" })).starts_with("ca"));
    let url = "tls://u:hunter2@nats.example.org/fasti".to_owned();
    let target = Target { url, options: "{}".into() };
    let shown = format!("{} {}", target.shown(), fasti_delivery::shown(&target));
    assert!(shown.contains("\"subject\":\"fasti\"") && !shown.contains("hunter2"), "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a NATS server: .ci/test installs it"]
async fn an_oversized_message_names_the_limit_to_raise() {
    let nats = Nats::start().await;
    peer(&["nats_stream", &nats.plain(), "fasti", "fasti", TOKEN, "10000"]).await;
    let mut subscriber = Subscriber::new(&nats.url("fasti"), &json!({}));
    let problem = subscriber.failure(large_delivery(1_200_000)).await;
    assert!(problem.starts_with("the message has 1200"), "{problem}");
    assert!(problem.contains("raise the server's max_payload"), "{problem}");
    let problem = subscriber.failure(large_delivery(20_000)).await;
    assert!(problem.contains("raise the stream's max_msg_size"), "{problem}");
    subscriber.confirmed(delivery("small", 1)).await;
}

/// JetStream drops a repeated message ID on any of a stream's subjects.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a NATS server: .ci/test installs it"]
async fn subscriptions_that_share_a_stream_each_store_their_messages() {
    let nats = Nats::start().await;
    nats.stream("fasti", "fasti.>").await;
    // The first subscription is also edited to use another subject.
    let routes = [(1, "fasti.crm"), (2, "fasti.payroll"), (3, "fasti.payroll"), (1, "fasti.sales")];
    for (id, subject) in routes {
        let mut subscriber = Subscriber::new(&nats.url(subject), &json!({}));
        Arc::make_mut(&mut subscriber.subscription).id = SubscriptionId(id);
        for _ in 0..2 {
            subscriber.deliver_all(20, async |_, failed| assert_eq!(failed, 0)).await;
        }
    }
    let messages = nats.read("fasti").await;
    assert_eq!(messages.len(), 20 * routes.len());
    for (stored, (_, subject)) in messages.chunks(20).zip(routes) {
        assert!(stored.iter().all(|message| message["subject"] == subject));
        assert_eq!(arrived(stored, 20), 1);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a NATS server: .ci/test installs it"]
async fn one_working_host_among_several_is_enough() {
    let nats = Nats::start().await;
    nats.stream("fasti", "fasti.>").await;
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut ports = [nats.port, free_port(), silent.local_addr().unwrap().port()];
    let url = |token: &str, ports: &[u16]| {
        let hosts: Vec<String> = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        format!("nats://{token}@{}/fasti.all", hosts.join(","))
    };
    let problem = Subscriber::new(&url("wrong", &ports[..2]), &json!({})).test().await.unwrap_err();
    assert_eq!(problem, "the server rejected the user name or password");
    for version in 1..=12 {
        ports.rotate_left(1);
        Subscriber::new(&url(TOKEN, &ports), &json!({})).confirmed(delivery("a", version)).await;
    }
    assert_eq!(nats.read("fasti").await.len(), 12);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a NATS server: .ci/test installs it"]
async fn a_missing_permission_is_reported_with_the_servers_reason() {
    let mut nats = Nats::start().await;
    nats.stream("fasti", "fasti.>").await;
    nats.kill();
    let config = nats.home.path().join("nats.conf");
    let users = r#"authorization { users = [
        { user: writer, password: x, permissions: { publish: ["fasti.open", "fasti.test"] } }
        { user: reader, password: x, permissions: { publish: "$JS.API.>" } }
        { user: deaf, password: x, permissions: { subscribe: "other" } }
    ] }"#;
    std::fs::write(&config, users).unwrap();
    nats.start_with(&["-c", config.to_str().unwrap()]).await;
    let as_user = |user: &str, subject: &str| {
        Subscriber::new(&format!("nats://{user}:x@127.0.0.1:{}/{subject}", nats.port), &json!({}))
    };

    let mut reader = as_user("reader", "fasti.all");
    for problem in [reader.test().await.unwrap_err(), reader.failure(delivery("a", 1)).await] {
        assert!(
            problem.ends_with("Permissions Violation for Publish to \"fasti.all\""),
            "{problem}"
        );
    }
    let mut deaf = as_user("deaf", "fasti.all");
    for _ in 0..2 {
        let problem = deaf.failure(delivery("unconfirmed", 2)).await;
        assert!(problem.contains("Permissions Violation for Subscription"), "{problem}");
    }

    // This user cannot call the JetStream API. A denied subject fails no other delivery.
    let mut writer = as_user("writer", "fasti.{uid}");
    assert_eq!(writer.test().await.unwrap(), "stream fasti accepts fasti.test");
    for version in 10..30 {
        writer.send(delivery(["open", "closed"][version % 2], version as u64));
    }
    for _ in 10..30 {
        let tried = writer.next().await;
        let outcome = format!("{:?}", tried.outcome);
        let expected = if tried.uid == "open" { "Confirmed" } else { "fasti.closed" };
        assert!(outcome.contains(expected), "{outcome}");
    }
    nats.kill();
    nats.restart().await;
    let mut stored = nats.read("fasti").await;
    stored.retain(|message| message["event"]["subject"] != "unconfirmed");
    assert_eq!(stored.len(), 10, "{stored:?}");
}
