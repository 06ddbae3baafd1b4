//! Named tokens and the audit log on real nodes.
#![allow(clippy::unwrap_used)]

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::process::Child;
use std::sync::mpsc;
use std::time::Duration;

use fasti_tests::mocks::Responder;
use fasti_tests::{Cluster, Node, System, fasti, free_port, tests_dir, wait_for};
use serde_json::{Value, json};

fn run(node: &Node, line: &str) -> String {
    node.call(&line.split(' ').collect::<Vec<_>>()).unwrap().trim().to_owned()
}

fn status(node: &Node, token: &str, request: &str, body: &Value) -> u16 {
    status_with(node, &format!("Bearer {token}"), request, body)
}

fn status_with(node: &Node, authorization: &str, request: &str, body: &Value) -> u16 {
    let (method, path) = request.split_once(' ').unwrap();
    let request = ureq::http::Request::builder()
        .method(method)
        .uri(format!("{}{path}", node.api().address().0))
        .header("authorization", authorization)
        .header("content-type", "application/json");
    let agent: ureq::Agent =
        ureq::Agent::config_builder().http_status_as_error(false).proxy(None).build().into();
    agent.run(request.body(body.to_string()).unwrap()).unwrap().status().as_u16()
}

#[test]
fn an_integration_manages_only_its_own_subscriptions_which_get_no_private_events() {
    let mut cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (own, other) = (System::start(0).unwrap(), System::start(0).unwrap());
    let folder = format!("file://{}", cluster.root().display());
    let node = &mut cluster.nodes[0];
    let token = run(node, "token add crm --scope integration --ttl 90d");
    node.stop().unwrap();
    node.start().unwrap();
    let node = &*node;
    let send = |request: &str, body: Value| status(node, &token, request, &body);
    let subscription = |name: &str, system: &System| json!({ "name": name, "callback_url": system.url, "secret": system.secret(), "kind": "webhook" });
    node.api().send("POST", "/v1/subscriptions", &subscription("Other", &other)).unwrap();
    assert_eq!(send("POST /v1/subscriptions", subscription("Own", &own)), 201);
    assert_eq!(
        send("POST /v1/subscriptions", json!({ "name": "Files", "callback_url": folder })),
        403
    );
    for edit in [
        json!({ "kind": "feed" }),
        json!({ "options": { "private": true } }),
        json!({ "set_options": { "token": "erp" } }),
    ] {
        assert_eq!(send("PATCH /v1/subscriptions/Own", edit), 403);
    }
    assert_eq!(
        send("PATCH /v1/subscriptions/Own", json!({ "set_options": { "token": null } })),
        200
    );
    for (method, action) in [
        ("PATCH", ""),
        ("DELETE", ""),
        ("POST", "/rotate"),
        ("POST", "/test"),
        ("POST", "/check"),
        ("POST", "/replay"),
    ] {
        assert_eq!(send(&format!("{method} /v1/subscriptions/Other{action}"), json!({})), 403);
    }

    run(node, "user privacy office");
    for privacy in ["private", "secret", "public"] {
        let event = json!({ "uid": privacy, "title": "Interview", "start": "2090-01-02T09:00:00", "privacy": privacy });
        node.api().send("POST", "/v1/events", &event).unwrap();
    }
    wait_for("all deliveries", || {
        Ok(own.has("public")
            && other.has("private")
            && node.api().get("/v1/status")?["deliveries"]["pending"] == 0)
    })
    .unwrap();
    assert!(!own.has("private") && !own.has("secret"));

    assert!(run(node, "token list").contains("integration"));
    assert!(run(node, "token remove crm").contains("paused subscription Own"));
    assert_eq!(node.api().get("/v1/subscriptions/Own").unwrap()["state"], "paused");
    assert_eq!(send("PATCH /v1/subscriptions/Own", json!({ "paused": false })), 401);

    let edit = json!({ "callback_url": format!("{}/s3cret", other.url), "kind": "webhook", "options": { "private": true } });
    node.api().send("PATCH", "/v1/subscriptions/Other", &edit).unwrap();
    run(node, "event export --include-private");
    let audit = run(node, "audit --json");
    for words in ["token:crm", "new URL (http://127.0.0.1:", "private=true", "exported 3 events"] {
        assert!(audit.contains(words), "{words}: {audit}");
    }
    assert!(!audit.contains(&token) && !audit.contains("s3cret"));
}

/// Adds a webhook that belongs to the token with its name.
fn subscribe_for_token(node: &Node, name: &str) -> System {
    let system = System::start(0).unwrap();
    let body = json!({ "name": name, "callback_url": system.url, "secret": system.secret(), "options": { "token": name } });
    node.api().send("POST", "/v1/subscriptions", &body).unwrap();
    system
}

fn is_paused(node: &Node, name: &str) -> bool {
    node.api().get(&format!("/v1/subscriptions/{name}")).unwrap()["state"] == "paused"
}

/// Adds a token, and waits until its expiry has paused the subscription with its name.
fn expire_token(node: &Node, name: &str) {
    run(node, &format!("token add {name} --scope integration --ttl 1s"));
    wait_for("the pause", || Ok(is_paused(node, name))).unwrap();
}

#[test]
fn an_expired_tokens_subscription_pauses_until_a_new_token_has_its_name() {
    let mut cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &mut cluster.nodes[0];
    let systems = ["crm", "erp", "bank"].map(|name| subscribe_for_token(node, name));
    let [crm, erp, bank] = &systems;
    run(node, "token add bank --scope integration");
    expire_token(node, "crm");
    expire_token(node, "erp");
    node.stop().unwrap();
    node.start().unwrap();

    let refusal = node.call(&["subscription", "resume", "crm"]).unwrap_err();
    assert!(format!("{refusal:#}").contains("token has expired"), "{refusal:#}");
    node.api().publish("LATER", "2090-04-01", "After the expiry").unwrap();
    wait_for("the valid token's delivery", || Ok(bank.has("policy-LATER"))).unwrap();
    assert!(!crm.has("policy-LATER") && !erp.has("policy-LATER"));

    run(node, "token add crm --scope integration");
    wait_for("the missed policy", || Ok(crm.has("policy-LATER"))).unwrap();

    run(node, "token remove erp");
    assert!(is_paused(node, "erp"));
    run(node, "token add erp --scope integration");
    wait_for("the missed policy", || Ok(erp.has("policy-LATER"))).unwrap();
}

#[test]
fn a_departed_users_subscription_delivers_nothing_until_an_operator_resumes_it() {
    let mut cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &mut cluster.nodes[0];
    let bank = subscribe_for_token(node, "bank");
    let dana: Value =
        serde_json::from_str(&run(node, "user add dana --role operator --json")).unwrap();
    let login = format!("dana:{}", dana["password"].as_str().unwrap());
    let dana = format!("Basic {}", data_encoding::BASE64.encode(login.as_bytes()));
    let hers = System::start(0).unwrap();
    let hook = json!({ "name": "hers", "callback_url": hers.url, "secret": hers.secret() });
    assert_eq!(status_with(node, &dana, "POST /v1/subscriptions", &hook), 201);

    let refusal = node.call(&["user", "remove", "dana"]).unwrap_err();
    assert!(format!("{refusal:#}").contains("--yes"), "{refusal:#}");
    assert!(run(node, "user remove dana --yes").contains("subscription resume"));
    node.stop().unwrap();
    node.start().unwrap();

    node.api().publish("LATER", "2090-04-01", "After the departure").unwrap();
    wait_for("the other system's delivery", || Ok(bank.has("policy-LATER"))).unwrap();
    assert!(!hers.has("policy-LATER"));

    run(node, "subscription resume hers");
    wait_for("the missed policy", || Ok(hers.has("policy-LATER"))).unwrap();
}

#[test]
fn a_new_token_resumes_no_subscription_that_an_operator_stopped() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let names = ["leaked", "held", "expired"];
    let _systems = names.map(|name| subscribe_for_token(node, name));
    run(node, "token add leaked --scope integration");
    run(node, "token remove leaked");
    expire_token(node, "held");
    run(node, "subscription pause held");
    expire_token(node, "expired");

    for name in names {
        run(node, &format!("token add {name} --scope integration"));
    }
    wait_for("the last token to count", || Ok(!is_paused(node, "expired"))).unwrap();
    assert!(is_paused(node, "leaked") && is_paused(node, "held"));
}

#[test]
#[ignore = "needs Python"]
fn the_python_client_adopts_with_a_publisher_token_of_an_approving_admin() {
    let cluster = Cluster::of(&fasti(), &["Denver", "Boston"]).unwrap();
    let (denver, boston, system) =
        (&cluster.nodes[0], &cluster.nodes[1], System::start(0).unwrap());
    let refusal = boston.call(&["token", "add", "core", "--scope", "publisher"]).unwrap_err();
    assert!(format!("{refusal:#}").contains("admin and approver"), "{refusal:#}");
    let token = run(denver, "token add core --scope publisher");
    let script = "import sys, sync_engine
engine = sync_engine.SyncEngine()
assert len({engine.subscribe('Core', sys.argv[1], kind='webhook').id for _ in range(2)}) == 1
engine.publish_event('policy_start', {'policy_id': 'P', 'start_date': '2024-04-01'})
for call in engine.sign_off, engine.terms, engine.report, engine.delivery_status, engine.effective_version:
    call('P')";
    let mut python = std::process::Command::new("python3");
    python
        .args(["-B", "-c", script, &system.url])
        .current_dir(tests_dir().join("../examples/python"));
    python.env("FASTI_URL", denver.api().address().0).env("FASTI_TOKEN", &token);
    assert!(python.status().unwrap().success());
    wait_for("the adoption", || {
        Ok(boston.api().get("/v1/policies/P").is_ok_and(|policy| policy["state"] == "approved"))
    })
    .unwrap();

    let office = denver.api().get("/v1/status").unwrap()["office"].as_str().unwrap().to_owned();
    denver
        .api()
        .send("PATCH", &format!("/v1/members/{office}"), &json!({ "approver": false }))
        .unwrap();
    let update = json!({ "type": "policy_update", "payload": { "policy_id": "P", "limit": 2 } });
    assert_eq!(status(denver, &token, "POST /v1/publish", &update), 403);
}

#[test]
fn a_failure_to_write_the_audit_log_is_visible() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let node = &cluster.nodes[0];
    let check = || {
        let all = node.api().get("/v1/doctor").unwrap();
        all["checks"].as_array().unwrap().iter().find(|check| check["id"] == "audit_log").unwrap()["status"].clone()
    };
    assert_eq!(check(), "ok");
    let folder = node.dir().join("audit");
    fs::remove_dir_all(&folder).unwrap();
    fs::write(&folder, "").unwrap();
    run(node, "user add ann --role operator");
    assert!(node.api().text("/metrics").unwrap().contains("\nfasti_audit_failures_total 1\n"));
    assert!(node.api().text("/readyz").unwrap().contains("audit log"));
    assert_eq!(check(), "error");
    assert!(fs::read_to_string(node.log()).unwrap().contains("unwritten audit record"));
    fs::remove_file(&folder).unwrap();
    run(node, "user remove ann");
    assert_eq!(check(), "warning");
}

#[test]
fn a_publishers_write_back_does_not_adopt_the_pending_fields_that_it_returns() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (node, (sender, deliveries)) = (&cluster.nodes[0], mpsc::channel());
    let receiver = Responder::start(move |_, body| {
        let _ = sender.send(serde_json::from_str::<Value>(body).unwrap());
        (200, String::new())
    })
    .unwrap();
    let token = run(node, "token add core --scope publisher");
    let publish = |body: &Value| assert_eq!(status(node, &token, "POST /v1/publish", body), 201);
    let payload = json!({ "policy_id": "P", "start_date": "2090-04-01", "fee": 1, "limit": 1 });
    publish(&json!({ "type": "policy_start", "payload": payload }));
    let pending = json!({ "type": "policy_update", "payload": { "policy_id": "P", "fee": 2 } });
    node.api().send("POST", "/v1/publish", &pending).unwrap();
    run(
        node,
        &format!("system add Core {} --format plain --option effective=false", receiver.url()),
    );
    let mut delivery = deliveries.recv_timeout(Duration::from_secs(60)).unwrap();
    assert_eq!(delivery["payload"]["fee"], 2);
    delivery["payload"]["limit"] = json!(2);
    publish(&delivery);
    let policy = node.api().get("/v1/policies/P").unwrap();
    let fields = |version: &Value| version["content"]["fasti:policy"]["payload"].clone();
    assert_eq!(fields(&policy["approved"][0]), json!({ "fee": 1, "limit": 2 }));
    assert_eq!(fields(&policy), json!({ "fee": 2, "limit": 2 }));
}

/// A NATS server, which stops when it is dropped.
struct Nats(Child);

impl Drop for Nats {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Calls the JetStream API over the NATS text protocol.
fn jetstream(port: u16, subject: &str, body: &Value) -> anyhow::Result<Value> {
    let (mut socket, body) = (TcpStream::connect(("127.0.0.1", port))?, body.to_string());
    socket.set_read_timeout(Some(Duration::from_secs(30)))?;
    write!(
        socket,
        "CONNECT {{}}\r\nSUB reply 1\r\nPUB $JS.API.{subject} reply {}\r\n{body}\r\n",
        body.len()
    )?;
    let reply =
        BufReader::new(socket).lines().map_while(Result::ok).find(|line| line.starts_with('{'));
    Ok(serde_json::from_str(&reply.unwrap_or_default())?)
}

#[test]
#[ignore = "needs NATS"]
fn an_integration_manages_its_own_broker_subscription() {
    let (cluster, port) = (Cluster::found(&fasti(), "Denver").unwrap(), free_port().unwrap());
    let mut server = std::process::Command::new("/usr/sbin/nats-server");
    server.args(["-a", "127.0.0.1", "-p", &port.to_string(), "-js", "-sd"]).arg(cluster.root());
    let _server = Nats(server.spawn().unwrap());
    let stream = json!({ "name": "S", "subjects": ["fasti.>"] });
    wait_for("NATS", || Ok(jetstream(port, "STREAM.CREATE.S", &stream).is_ok())).unwrap();
    let node = &cluster.nodes[0];
    let [crm, erp] =
        ["crm", "erp"].map(|name| run(node, &format!("token add {name} --scope integration")));
    let subscription =
        json!({ "name": "Bus", "callback_url": format!("nats://127.0.0.1:{port}/fasti.events") });
    assert_eq!(status(node, &crm, "POST /v1/subscriptions", &subscription), 201);
    let edit = |token: &str, body: Value| status(node, token, "PATCH /v1/subscriptions/Bus", &body);
    assert_eq!(edit(&crm, json!({ "set_options": { "private": true } })), 403);
    assert_eq!([&erp, &crm].map(|token| edit(token, json!({ "paused": true }))), [403, 200]);
    for privacy in ["private", "secret", "public"] {
        let event = json!({ "uid": privacy, "start": "2090-01-02T09:00:00", "privacy": privacy });
        node.api().send("POST", "/v1/events", &event).unwrap();
    }
    assert_eq!(edit(&crm, json!({ "paused": false })), 200);
    let stored =
        || jetstream(port, "STREAM.INFO.S", &json!({})).unwrap()["state"]["messages"].take();
    wait_for("the delivery", || {
        Ok(stored() != 0 && node.api().get("/v1/status")?["deliveries"]["pending"] == 0)
    })
    .unwrap();
    assert_eq!(stored(), 1);
    let message = jetstream(port, "STREAM.MSG.GET.S", &json!({ "seq": 1 })).unwrap();
    let body = data_encoding::BASE64
        .decode(message["message"]["data"].as_str().unwrap().as_bytes())
        .unwrap();
    assert!(String::from_utf8(body).unwrap().contains(r#""uid":"public""#));

    // With `effective`, the stream gets the approved terms while a change is pending.
    assert_eq!(edit(&crm, json!({ "set_options": { "effective": true } })), 200);
    node.api().publish("A", "2090-04-01", "Approved").unwrap();
    run(node, "policy four-eyes off");
    run(node, "policy approve A");
    run(node, "policy publish policy_update --policy A --title Pending");
    let last = || {
        let found = jetstream(port, "STREAM.MSG.GET.S", &json!({ "seq": stored() })).unwrap();
        let data = found["message"]["data"].as_str().unwrap().as_bytes();
        serde_json::from_slice::<Value>(&data_encoding::BASE64.decode(data).unwrap()).unwrap()
    };
    wait_for("the pending change", || Ok(last()["data"]["approval"]["changed"] == true)).unwrap();
    assert_eq!(last()["data"]["title"], "Approved");
    run(node, "policy approve A");
    wait_for("the approved change", || Ok(last()["data"]["title"] == "Pending")).unwrap();

    assert_eq!(status(node, &erp, "DELETE /v1/subscriptions/Bus", &json!({})), 403);
    assert!(status(node, &crm, "DELETE /v1/subscriptions/Bus", &json!({})) < 300);
    assert_eq!(node.api().get("/v1/subscriptions").unwrap()["subscriptions"], json!([]));
}
