//! Webhooks that require a client certificate, an OAuth token or both.
#![allow(missing_docs, clippy::unwrap_used)]

use std::fs;
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command};

use fasti_tests::mocks::{Responder, TokenServer, WebhookSink};
use fasti_tests::{Cluster, Dav, Node, fasti, free_port, wait_for};
use serde_json::{Value, json};

use crate::subscriptions::credentials::oauth_file;

/// Runs `fasti system` in the cluster's directory, and returns its output or its error.
fn system(cluster: &Cluster, line: &str) -> Result<String, String> {
    let mut command = fasti().command(cluster.nodes[0].dir(), &["system"]);
    let output = command.args(line.split(' ')).current_dir(cluster.root()).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
}

#[track_caller]
fn assert_fails(cluster: &Cluster, line: &str, expected: &str) {
    let error = system(cluster, line).unwrap_err();
    assert!(error.contains(expected), "{line}: {error}");
}

fn assert_delivers(node: &Node, policy: &str) {
    node.api().publish(policy, "2090-04-01", "Youth").unwrap();
    let status = || node.api().get("/v1/subscriptions/CRM");
    wait_for("the confirmation", || Ok(status()?["pending"] == 0)).unwrap();
    assert_eq!(status().unwrap()["failed"], 0);
}

/// Accepts a request only if the token server's introspection endpoint knows its token.
fn resource_server(tokens: &TokenServer) -> Responder {
    let introspection = Dav::new(&tokens.url("introspect"), "", "");
    Responder::start(move |headers, _| {
        let token = headers
            .get("authorization")
            .and_then(|value| value.to_str().ok()?.strip_prefix("Bearer "));
        let form = format!("token={}", token.unwrap_or_default());
        let verdict: Value =
            serde_json::from_str(&introspection.request("POST", "", &[], &form).unwrap().body)
                .unwrap();
        let is_valid = verdict["active"] == true && headers.contains_key("webhook-signature");
        (if is_valid { 200 } else { 401 }, String::new())
    })
    .unwrap()
}

#[test]
fn an_oauth_token_is_reused_until_it_is_refused() {
    let (cluster, tokens) =
        (Cluster::found(&fasti(), "Denver").unwrap(), TokenServer::start().unwrap());
    let (node, receiver) = (&cluster.nodes[0], resource_server(&tokens));
    oauth_file(&cluster, &tokens, json!({ "client_secret": "hunter2", "scope": "crm.write" }));
    system(&cluster, &format!("add CRM {} --kind webhook --oauth oauth.json", receiver.url()))
        .unwrap();
    assert_delivers(node, "A");
    assert_delivers(node, "B");
    let request = json!({ "grant_type": "client_credentials", "client_id": "fasti", "client_secret": "hunter2", "scope": "crm.write" });
    assert_eq!(json!(tokens.requests()), json!([request]));
    tokens.revoke_access_tokens();
    assert_delivers(node, "C");
    assert_eq!(tokens.requests().len(), 2);
    let shown = system(&cluster, "show CRM").unwrap() + &fs::read_to_string(node.log()).unwrap();
    assert!(
        shown.contains("crm.write") && !shown.contains("hunter2") && !shown.contains("access-"),
        "{shown}"
    );

    // RFC 6749, section 2.3.1: the header is Base64 of `fasti:a%3Ab`.
    let basic = json!({ "client_secret": "a:b", "token_endpoint_auth_method": "client_secret_basic", "audience": "crm", "resource": "urn:crm" });
    oauth_file(&cluster, &tokens, basic);
    system(&cluster, "edit CRM --oauth oauth.json").unwrap();
    assert_delivers(node, "D");
    let request = json!({ "grant_type": "client_credentials", "audience": "crm", "resource": "urn:crm", "authorization": "Basic ZmFzdGk6YSUzQWI=" });
    assert_eq!(json!(tokens.requests()[2]), request);

    let other = TokenServer::start().unwrap();
    oauth_file(&cluster, &other, json!({ "client_secret": "hunter2" }));
    system(&cluster, "edit CRM --oauth oauth.json").unwrap();
    tokens.revoke_access_tokens();
    assert_fails(&cluster, "test CRM", "rejected a new OAuth token; check its scope");
    assert_fails(&cluster, "edit CRM --option headers/Authorization=x", "cannot be combined");
    assert_fails(&cluster, "edit CRM --option oauth/tenant=t", "the webhook's scope");
    for (oauth, expected) in [
        (r#"{"tenant":"t","resource":"urn:crm"}"#, "the webhook's scope"),
        (r#"{"token_endpoint_auth_method":"tls_client_auth"}"#, "needs a client_cert"),
    ] {
        assert_fails(&cluster, &format!("edit CRM --option oauth={oauth}"), expected);
    }
}

/// A reverse proxy that requires a client certificate from the authority in `root.crt`.
struct Nginx(Child);

impl Nginx {
    fn start(home: &Path, port: u16, locations: &str) -> Self {
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|name| format!("{name}_temp_path {name};"))
            .concat();
        let config = format!(
            "daemon off; master_process off; pid nginx.pid; events {{}}
             http {{ access_log off; {temporary} server {{
                 listen 127.0.0.1:{port} ssl; ssl_protocols TLSv1.2 TLSv1.3;
                 ssl_certificate server.crt; ssl_certificate_key server.key;
                 ssl_verify_client on; ssl_verify_depth 2; ssl_client_certificate root.crt;
                 {locations}
             }} }}"
        );
        fs::write(home.join("nginx.conf"), config).unwrap();
        let mut command = Command::new("nginx");
        let nginx = Self(
            command.args(["-e", "stderr", "-c", "nginx.conf", "-p"]).arg(home).spawn().unwrap(),
        );
        wait_for("nginx", || Ok(TcpStream::connect(("127.0.0.1", port)).is_ok())).unwrap();
        nginx
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

/// Also writes `bundle.pem`, with a key, its certificate for five days and the intermediate one.
fn issue_certificates(home: &Path) {
    let openssl = |args: &str| {
        let output = Command::new("openssl")
            .args(args.split_whitespace())
            .current_dir(home)
            .output()
            .unwrap();
        assert!(output.status.success(), "{args}: {output:?}");
    };
    for (name, more) in [
        ("root", ""),
        ("stranger", ""),
        (
            "server",
            "-CA root.crt -CAkey root.key -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE",
        ),
        ("issuer", "-CA root.crt -CAkey root.key"),
        ("expiring", "-CA issuer.crt -CAkey issuer.key -days 5"),
    ] {
        openssl(&format!(
            "req -x509 -newkey ec -pkeyopt group:P-256 -nodes -subj /CN={name} -keyout {name}.key -out {name}.crt {more}"
        ));
    }
    openssl("req -newkey rsa:2048 -nodes -subj /CN=client -keyout client.key -out client.csr");
    openssl("x509 -req -in client.csr -CA root.crt -CAkey root.key -out client.crt");
    let parts = ["expiring.key", "expiring.crt", "issuer.crt"]
        .map(|name| fs::read(home.join(name)).unwrap());
    fs::write(home.join("bundle.pem"), parts.concat()).unwrap();
}

#[test]
#[ignore = "needs nginx and OpenSSL: .ci/test installs them"]
fn nginx_accepts_a_client_certificate() {
    let mut cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (sink, tokens) = (WebhookSink::start().unwrap(), TokenServer::start().unwrap());
    let protected = resource_server(&tokens);
    let port = free_port().unwrap();
    let routes =
        [("hook", sink.url()), ("token", tokens.url("token")), ("protected", protected.url())];
    let locations =
        routes.map(|(path, url)| format!("location /{path} {{ proxy_pass {url}; }}")).concat()
            + "location /denied { return 403; }";
    issue_certificates(cluster.root());
    let _nginx = Nginx::start(cluster.root(), port, &locations);
    let origin = format!("https://127.0.0.1:{port}");
    let edit = |options: &str| format!("edit CRM {options}");

    system(&cluster, &format!("add CRM {origin}/hook --kind webhook --ca root.crt")).unwrap();
    assert_fails(&cluster, "test CRM", "No required SSL certificate");
    for (options, expected) in [
        ("--client-cert client.crt", "expected an unencrypted"),
        ("--client-cert stranger.crt --client-key client.key", "does not belong"),
        ("--client-cert missing.crt", "cannot read missing.crt"),
        ("--option client_cert=client.crt", "expected the text of a certificate"),
        ("--client-key client.key", "needs its client_cert"),
        (&format!("--client-cert bundle.pem --url {}", sink.url()), "needs an https:// URL"),
    ] {
        assert_fails(&cluster, &edit(options), expected);
    }
    system(&cluster, &edit("--client-cert stranger.crt --client-key stranger.key")).unwrap();
    assert_fails(&cluster, "test CRM", "SSL certificate error");
    system(&cluster, &edit("--client-cert client.crt --client-key client.key")).unwrap();
    assert_delivers(&cluster.nodes[0], "A");

    let shown = system(&cluster, &edit("--client-cert bundle.pem")).unwrap();
    assert!(shown.contains("client_cert") && !shown.contains("PRIVATE KEY"), "{shown}");
    cluster.nodes[0].kill().unwrap();
    cluster.nodes[0].start().unwrap();
    assert_delivers(&cluster.nodes[0], "B");
    assert!(sink.latest().keys().eq(["policy-A", "policy-B"]));
    let report = cluster.nodes[0].api().get("/v1/doctor").unwrap().to_string();
    assert!(report.contains("certificates expire soon: CRM"), "{report}");

    let oauth = json!({ "token_uri": format!("{origin}/token"), "client_id": "fasti", "client_secret": "hunter2" });
    system(&cluster, &edit(&format!("--url {origin}/protected --option oauth={oauth}"))).unwrap();
    assert_delivers(&cluster.nodes[0], "C");
    // RFC 8705, section 2: the request has only the client's ID.
    let oauth = json!({ "token_uri": format!("{origin}/token"), "client_id": "fasti", "token_endpoint_auth_method": "tls_client_auth" });
    system(
        &cluster,
        &format!("edit CRM --ca root.crt --client-cert bundle.pem --option oauth={oauth}"),
    )
    .unwrap();
    assert_delivers(&cluster.nodes[0], "D");
    assert_eq!(
        json!(tokens.requests().pop()),
        json!({ "grant_type": "client_credentials", "client_id": "fasti" })
    );
    system(&cluster, &edit(&format!("--url {origin}/denied"))).unwrap();
    assert_fails(&cluster, "test CRM", "in the first TLS handshake");
}
