//! OAuth credentials of subscriptions: rotating refresh tokens, certificates and government clouds.
#![allow(missing_docs, clippy::unwrap_used)]

use std::fs;
use std::path::Path;
use std::process::Command;

use data_encoding::BASE64URL_NOPAD;
use fasti_tests::mocks::{CalendarServer, TokenServer};
use fasti_tests::{Cluster, Node, fasti, has, refuses, says, wait_for};
use serde_json::{Value, json};

/// Writes an `--oauth` file for this token server, and returns its path.
pub(crate) fn oauth_file(cluster: &Cluster, tokens: &TokenServer, mut fields: Value) -> String {
    (fields["token_uri"], fields["client_id"]) = (json!(tokens.url("token")), json!("fasti"));
    let path = cluster.root().join("oauth.json");
    fs::write(&path, fields.to_string()).unwrap();
    path.to_str().unwrap().to_owned()
}

#[test]
fn a_rotated_refresh_token_survives_edits_a_crash_and_a_restore() {
    let mut cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (tokens, calendar) = (TokenServer::start().unwrap(), CalendarServer::start().unwrap());
    let (dir, url) = (cluster.nodes[0].dir().to_owned(), calendar.url());
    tokens.grant("first-consent");
    let file = oauth_file(&cluster, &tokens, json!({ "refresh_token": "first-consent" }));
    let test = |dir: &Path, name: &str| says(dir, &["system", "test", name]);
    // Each of these needs its own access token. The server would refuse all after one reuse.
    says(&dir, &["system", "add", "A", &url, "--oauth", &file, "--dry-run"]);
    for name in ["A", "B"] {
        says(&dir, &["system", "add", name, &url, "--oauth", &file]);
        test(&dir, name);
    }
    says(&dir, &["system", "edit", "A", "--oauth", &file, "--option", "look_every_s=60"]);
    test(&dir, "A");
    says(&dir, &["system", "remove", "B"]);
    assert_eq!(tokens.requests().len(), 4);

    cluster.nodes[0].kill().unwrap();
    cluster.nodes[0].start().unwrap();
    test(&dir, "A");
    assert_eq!(tokens.requests()[4]["refresh_token"], "rotated-4");
    let shown = says(&dir, &["system", "show", "A", "--json"])
        + &fs::read_to_string(cluster.nodes[0].log()).unwrap();
    assert!(
        ["first-consent", "rotated-", "access-"].iter().all(|secret| !shown.contains(secret)),
        "{shown}"
    );

    let (backup, dir) = (cluster.root().join("backup"), cluster.folder_of("Restored"));
    says(cluster.nodes[0].dir(), &["backup", backup.to_str().unwrap()]);
    cluster.nodes[0].stop().unwrap();
    says(&dir, &["restore", backup.to_str().unwrap()]);
    cluster.nodes[0] = Node::new(&fasti(), "Denver", &dir);
    cluster.nodes[0].start().unwrap();
    test(&dir, "A");
    assert_eq!(tokens.requests()[5]["refresh_token"], "rotated-5");

    // New credentials win, and the old ones' successor is deleted.
    tokens.grant("second-consent");
    let file = oauth_file(&cluster, &tokens, json!({ "refresh_token": "second-consent" }));
    says(&dir, &["system", "edit", "A", "--oauth", &file]);
    test(&dir, "A");
    let (backup, copy) = (cluster.root().join("later"), cluster.folder_of("Copy"));
    says(&dir, &["backup", backup.to_str().unwrap()]);
    says(&copy, &["restore", backup.to_str().unwrap()]);
    assert!(has(&copy, "rotated-7") && !has(&copy, "rotated-6"));

    let file = oauth_file(&cluster, &tokens, json!({ "refresh_token": "revoked" }));
    says(&dir, &["system", "edit", "A", "--oauth", &file]);
    let refused = fasti().says(&dir, &["system", "test", "A"]).unwrap();
    assert!(format!("{refused:?}").contains("give it new OAuth credentials"), "{refused:?}");
}

/// The assertion's format is that of Microsoft's "Certificate credentials". OpenSSL checks the signature.
#[test]
#[ignore = "needs OpenSSL: .ci/test has it"]
fn a_certificate_authenticates_the_client_in_a_government_cloud() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (tokens, calendar) = (TokenServer::start().unwrap(), CalendarServer::start().unwrap());
    let (dir, root, url) = (cluster.nodes[0].dir(), cluster.root(), calendar.url());
    let openssl = |args: &str| {
        let output =
            Command::new("openssl").args(args.split(' ')).current_dir(root).output().unwrap();
        assert!(output.status.success(), "{args}: {output:?}");
        output.stdout
    };
    for name in ["own", "other"] {
        openssl(&format!(
            "req -x509 -newkey rsa:2048 -nodes -subj /CN=fasti -keyout {name}.key -out {name}.crt"
        ));
    }
    let text = |name: &str| fs::read_to_string(root.join(name)).unwrap();
    let file = |certificate: &str| {
        let fields = json!({ "tenant": "t", "cloud": "gcc-high", "certificate": certificate, "private_key": text("own.key") });
        oauth_file(&cluster, &tokens, fields)
    };
    for (certificate, error) in
        [(&*text("other.crt"), "does not belong"), ("own.crt", "not its name")]
    {
        refuses(dir, &["system", "add", "A", &url, "--oauth", &file(certificate)], error);
    }
    says(
        dir,
        &["system", "add", "A", &url, "--oauth", &file(&(text("other.crt") + &text("own.crt")))],
    );
    wait_for("a token request", || Ok(!tokens.requests().is_empty())).unwrap();
    assert!(!says(dir, &["system", "show", "A", "--json"]).contains("PRIVATE KEY"));

    let mut form = tokens.requests().remove(0);
    let assertion = form.remove("client_assertion").unwrap();
    let expected = json!({
        "grant_type": "client_credentials",
        "client_id": "fasti",
        "scope": "https://graph.microsoft.us/.default",
        "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
    });
    assert_eq!(json!(form), expected);
    let decode = |part: &str| BASE64URL_NOPAD.decode(part.as_bytes()).unwrap();
    let (signed, signature) = assertion.rsplit_once('.').unwrap();
    fs::write(root.join("signed"), signed).unwrap();
    fs::write(root.join("signature"), decode(signature)).unwrap();
    openssl("x509 -in own.crt -pubkey -noout -out public.pem");
    openssl(
        "dgst -sha256 -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:32 -verify public.pem -signature signature signed",
    );
    openssl("x509 -in own.crt -outform der -out own.der");
    let thumbprint = BASE64URL_NOPAD.encode(&openssl("dgst -sha256 -binary own.der"));
    let parts: Vec<Value> =
        signed.split('.').map(|part| serde_json::from_slice(&decode(part)).unwrap()).collect();
    assert_eq!(parts[0], json!({ "alg": "PS256", "typ": "JWT", "x5t#S256": thumbprint }));
    let claims = &parts[1];
    assert_eq!(
        ["aud", "iss", "sub"].map(|name| &claims[name]),
        [&*tokens.url("token"), "fasti", "fasti"]
    );
    assert!(
        (1..=600).contains(&(claims["exp"].as_i64().unwrap() - claims["nbf"].as_i64().unwrap()))
    );
    assert_eq!(claims["jti"].as_str().unwrap().len(), 36);
}

#[test]
#[ignore = "needs OpenSSL: .ci/test installs it"]
fn the_doctor_warns_before_an_oauth_certificate_expires() {
    let cluster = Cluster::found(&fasti(), "Denver").unwrap();
    let (tokens, calendar) = (TokenServer::start().unwrap(), CalendarServer::start().unwrap());
    let (dir, root) = (cluster.nodes[0].dir(), cluster.root());
    let valid_for = |days: u32| {
        let args = format!(
            "req -x509 -newkey rsa:2048 -nodes -subj /CN=fasti -keyout key -out crt -days {days}"
        );
        let output =
            Command::new("openssl").args(args.split(' ')).current_dir(root).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let text = |name: &str| fs::read_to_string(root.join(name)).unwrap();
        oauth_file(
            &cluster,
            &tokens,
            json!({ "certificate": text("crt"), "private_key": text("key") }),
        )
    };
    let finding = || {
        let report = cluster.nodes[0].api().get("/v1/doctor").unwrap();
        let mut checks = report["checks"].as_array().unwrap().iter();
        checks.find(|check| check["id"] == "client_certificates").unwrap().clone()
    };
    says(dir, &["system", "add", "Outlook", &calendar.url(), "--oauth", &valid_for(5)]);
    let warning = finding();
    assert_eq!(warning["status"], "warning", "{warning}");
    assert!(warning["summary"].as_str().unwrap().contains("Outlook"), "{warning}");
    says(dir, &["system", "edit", "Outlook", "--oauth", &valid_for(365)]);
    assert_eq!(finding()["status"], "ok");
}
