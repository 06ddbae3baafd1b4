//! Outbound proxies and WebSocket links, with Tinyproxy and nginx.

use fasti_node::NodeFile;
use fasti_tests::netns::inside;
use serde_json::json;

use super::Office;
use super::site::{LINK_LOCAL, PASSWORD, PRIVATE, PROXY, SECOND_PORT, Site, assert_no_credentials};

const WEBSOCKET: [&str; 4] =
    ["--listen", "/ip4/127.0.0.1/tcp/8379/ws", "--announce", "/dns4/hub.test/tcp/443/tls/ws"];

fn found(mut office: Office, args: &[&str]) -> Office {
    office.call(&["init", "--office", "Hub"]).unwrap();
    office.start_with(args);
    office
}

fn invite(by: &Office, name: &str) -> String {
    by.call(&["member", "invite", "--office", name, "--role", "admin"]).unwrap()
}

/// Sends a test message to a new webhook, and returns the output or the error.
fn try_webhook(office: &Office, url: &str) -> Result<String, String> {
    office.call(&["system", "add", "Test", url, "--kind", "webhook"]).unwrap();
    let result = office.call(&["system", "test", "Test"]).map_err(|error| error.to_string());
    office.call(&["system", "remove", "Test"]).unwrap();
    result
}

#[track_caller]
fn assert_fails(office: &Office, url: &str, expected: &str) {
    let error = try_webhook(office, url).expect_err(url);
    assert!(error.contains(expected), "{url}: {error}");
    assert_no_credentials(&error);
}

fn restart(office: &mut Office, args: &[&str]) {
    office.kill();
    office.start_with(args);
}

#[test]
#[ignore = "needs root, ip, nft, Tinyproxy and nginx"]
fn an_office_joins_and_links_over_websocket_on_port_443() {
    let site = Site::new();
    let hub = found(site.office_at("hub", &site.server), &WEBSOCKET);
    let mut denver = site.office("denver");
    let ticket = invite(&hub, "Denver");
    denver.call(&["join", &ticket]).expect_err("there is no route without the proxy");
    denver.env.push(("FASTI_PROXY", PROXY.replace("ann", "bob")));
    let refused = denver.call(&["join", &ticket]).unwrap_err().to_string();
    assert!(refused.contains("proxy 192.168.1.1:3128: authentication failed"), "{refused}");
    assert_no_credentials(&refused);
    assert_no_credentials(&denver.call(&["run", "--help"]).unwrap());
    denver.env.pop();

    let config = site.write("denver.toml", &format!("proxy = '{PROXY}'"));
    let config = ["--config", config.to_str().unwrap()];
    denver.call(&[&["join", &ticket], &config[..]].concat()).unwrap();
    denver.start_with(&config);
    hub.publish("FROM-HUB");
    denver.wait_for_policy("FROM-HUB");
    denver.publish("FROM-DENVER");
    hub.wait_for_policy("FROM-DENVER");
    assert!(denver.log().contains("/dns4/hub.test/tcp/443/tls/ws/p2p/"), "{}", denver.log());

    // Denver's tickets name the hub, and the standard variables work too.
    let ticket = invite(&denver, "Boston");
    denver.wait_for_acknowledgement("Hub");
    denver.kill();
    let mut boston = site.office("boston");
    boston.env.push(("HTTPS_PROXY", PROXY.into()));
    boston.call(&["join", &ticket]).unwrap();
    boston.start();
    boston.wait_for_policy("FROM-DENVER");
    assert_no_credentials(&(denver.log() + &boston.log()));
}

#[test]
#[ignore = "needs root, ip, nft, Tinyproxy and nginx"]
fn an_office_recovers_from_its_key_through_the_proxy() {
    let site = Site::new();
    let hub = found(site.office_at("hub", &site.server), &WEBSOCKET);
    let mut denver = site.office("denver");
    denver.call(&["join", &invite(&hub, "Denver"), "--proxy", PROXY]).unwrap();
    hub.publish("FROM-HUB");
    std::fs::remove_file(denver.dir.join("fasti.redb")).unwrap();
    denver.call(&["recover", WEBSOCKET[3]]).expect_err("there is no route without the proxy");
    denver.call(&["recover", WEBSOCKET[3], "--proxy", PROXY]).unwrap();
    denver.start_with(&["--proxy", PROXY]);
    denver.wait_for_policy("FROM-HUB");
}

#[test]
#[ignore = "needs root, ip, nft, Tinyproxy and nginx"]
fn tcp_links_and_plain_http_need_the_right_credentials() {
    let site = Site::new();
    let listen = format!("/ip4/0.0.0.0/tcp/{SECOND_PORT}");
    let hub = found(site.office_at("hub", &site.server), &["--listen", &listen]);
    let mut denver = site.office("denver");
    denver.call(&["join", &invite(&hub, "Denver"), "--proxy", PROXY]).unwrap();
    denver.start_with(&["--proxy", &PROXY.replace(PASSWORD, "wrong")]);
    let warned = || Ok(denver.log().contains("cannot dial peers through the proxy"));
    fasti_tests::wait_for("a warning", warned).unwrap();
    restart(&mut denver, &["--proxy", PROXY]);
    denver.wait_for_link("Hub");
    restart(&mut denver, &["--proxy", "192.168.1.1:3128"]);
    assert_fails(&denver, &format!("http://{}/hook", site.server.1), "authentication failed");
}

#[test]
#[ignore = "needs root, ip, nft, Tinyproxy and nginx"]
fn websocket_links_verify_the_certificate() {
    let mut site = Site::new();
    let hub = found(site.office_at("hub", &site.server), &WEBSOCKET);
    let host = site.internet.public("denver").unwrap();
    let mut denver = site.office_at("denver", &host);
    // The hub cannot dial back.
    denver.address = "127.0.0.1".into();
    // No proxy this time. The hub's TCP port is closed, as a firewall would have it.
    let rules = "table ip hub { chain input { type filter hook input priority filter; tcp dport 8378 reject; }; }";
    assert!(inside(&site.server.0, "nft").arg(rules).status().unwrap().success());
    denver.hosts = Some(site.write("denver.hosts", &format!("{} hub.test\n", site.server.1)));
    let ticket = invite(&hub, "Denver");
    let trusted = std::mem::take(&mut denver.env);
    let refused = denver.call(&["join", &ticket]).unwrap_err().to_string();
    assert!(refused.contains("invalid peer certificate"), "{refused}");
    denver.env = trusted;
    denver.call(&["join", &ticket]).unwrap();
    denver.start();
    denver.wait_for_link("Hub");
}

#[test]
#[ignore = "needs root, ip, nft, Tinyproxy, nginx and curl"]
fn webhooks_feeds_connectors_and_sign_on_use_the_proxy() {
    let site = Site::new();
    let args = ["--proxy", PROXY, "--sign-on", "https://web.test", "--sign-on-client", "fasti"];
    let mut office = site.office("office");
    office.log_filter = "trace";
    let office = found(office, &args);
    let add = |args: &[&str]| office.call(&[&["system", "add"], args].concat()).unwrap();

    add(&["Secure", "https://web.test/hook/secure", "--kind", "webhook"]);
    add(&["Plain", &format!("http://{}/hook/plain", site.server.1), "--kind", "webhook"]);
    office.publish("DELIVERED");
    site.wait_for_request(&["https POST web.test/hook/secure"]);
    site.wait_for_request(&["http POST", "/hook/plain"]);

    add(&["Feed", "webcal://web.test/feed.ics"]);
    office.wait_for_policy("FROM-FEED");

    // The server is no calendar service, so only the first requests of each connector arrive.
    add(&["Dav", "caldavs://ann:secret@web.test/dav/"]);
    site.wait_for_request(&["web.test/dav/", "auth=Basic"]);
    for kind in ["microsoft", "google"] {
        let token_uri = format!("https://other.test/token?{kind}");
        let oauth = json!({ "token_uri": token_uri, "client_id": "id", "client_secret": "secret" });
        let oauth = site.write("oauth.json", &oauth.to_string());
        let (url, api) = (format!("{kind}://a@web.test"), format!("api=https://web.test/{kind}"));
        add(&[kind, &url, "--oauth", oauth.to_str().unwrap(), "--option", &api]);
        site.wait_for_request(&[&format!("web.test/{kind}/"), "auth=Bearer granted"]);
    }

    let sign_on = format!("{}/sign-on", NodeFile::read(&office.dir).unwrap().http);
    let mut curl = inside(&office.namespace, "curl");
    let response = curl.args(["-si", "--noproxy", "*", &sign_on]).output().unwrap().stdout;
    let response = String::from_utf8(response).unwrap();
    assert!(response.contains("location: https://web.test/authorize?"), "{response}");

    assert_fails(&office, "https://web.test:444/hook", "no tunnel to web.test:444 (status 403)");
    let page = try_webhook(&office, &format!("http://{}:81/hook", site.server.1)).unwrap_err();
    assert!(
        page.contains("500") && !page.contains('<'),
        "the proxy's error page is quoted: {page}"
    );
    assert_no_credentials(&site.requests());
    assert_no_credentials(&office.log());
    assert_no_credentials(&office.call(&["system", "list", "--json"]).unwrap());
    assert!(!fasti_tests::has(&office.dir, PASSWORD));
}

#[test]
#[ignore = "needs root, ip, nft, Tinyproxy and nginx"]
fn target_restrictions_hold_through_the_proxy() {
    let site = Site::new();
    let mut office = found(site.office("office"), &["--proxy", PROXY]);
    let (reserved, private, unchecked) =
        ("not an allowed delivery address", "private address", "cannot resolve");

    // The node resolves no names.
    assert_fails(&office, &format!("http://{LINK_LOCAL}/hook/no"), reserved);
    assert_fails(&office, "http://link.test/hook/no", unchecked);
    try_webhook(&office, "https://private.test/hook/allowed").unwrap();
    restart(&mut office, &["--proxy", PROXY, "--public-targets-only"]);
    assert_fails(&office, &format!("https://{PRIVATE}/hook/no"), private);
    assert_fails(&office, "https://private.test/hook/no", unchecked);

    // The operator leaves names to the proxy.
    restart(&mut office, &["--proxy", PROXY, "--public-targets-only", "--proxy-checks-targets"]);
    try_webhook(&office, "http://web.test/hook/allowed").unwrap();
    assert_fails(&office, &format!("http://{PRIVATE}/hook/no"), private);

    // The node resolves names, and takes private.test for public although the proxy does not.
    let hosts =
        format!("{LINK_LOCAL} link.test\n{PRIVATE} other.test\n{} private.test\n", site.server.1);
    office.hosts = Some(site.write("office.hosts", &hosts));
    restart(&mut office, &["--proxy", PROXY]);
    assert_fails(&office, "https://link.test/hook/no", reserved);
    restart(&mut office, &["--proxy", PROXY, "--public-targets-only"]);
    assert_fails(&office, "https://other.test/hook/no", private);
    try_webhook(&office, "https://private.test/hook/pinned").unwrap();
    site.wait_for_request(&["/hook/pinned", &format!("to={}", site.server.1)]);
    assert!(!site.requests().contains("/hook/no"), "{}", site.requests());
}

#[test]
#[ignore = "needs root, ip, nft, Tinyproxy and nginx"]
fn a_proxy_in_the_environment_binds_requests_and_does_not_cut_off_peers() {
    let mut site = Site::new();
    let hub = found(site.office_at("hub", &site.server), &[]);
    let host = site.internet.public("denver").unwrap();
    let route = ["route", "add", PRIVATE, "dev", "wan"];
    assert!(inside(&host.0, "ip").args(route).status().unwrap().success());
    let mut denver = site.office_at("denver", &host);
    // The hub cannot dial back.
    denver.address = "127.0.0.1".into();
    let hosts = format!("{} web.test other.test\n", site.server.1);
    denver.hosts = Some(site.write("denver.hosts", &hosts));
    let arrives_from = |office: &Office, url: &str, address: &str| {
        try_webhook(office, url).unwrap();
        site.wait_for_request(&[url.split_once("://").unwrap().1, &format!("from={address} ")]);
    };

    // The proxy works, but refuses the hub's port.
    let proxy = PROXY.replace("192.168.1.1", &site.gateway);
    let bypassed = format!("other.test,{PRIVATE}:80");
    denver.env.extend([("ALL_PROXY", proxy.clone()), ("NO_PROXY", bypassed)]);
    denver.call(&["join", &invite(&hub, "Denver")]).unwrap();
    denver.start();
    denver.wait_for_link("Hub");
    arrives_from(&denver, "https://web.test/hook/1", &site.gateway);
    arrives_from(&denver, "http://web.test/hook/2", &site.gateway);
    arrives_from(&denver, "https://other.test/hook/3", &host.1);
    arrives_from(&denver, &format!("http://{PRIVATE}/hook/4"), &host.1);
    restart(&mut denver, &["--proxy", "none"]);
    arrives_from(&denver, "https://web.test/hook/5", &host.1);

    // The proxy is down, and another variable is unusable.
    let down = proxy.replace("3128", "3129");
    denver
        .env
        .extend([("ALL_PROXY", down.clone()), ("http_proxy", proxy.replace("http", "socks5"))]);
    restart(&mut denver, &[]);
    denver.wait_for_link("Hub");
    assert_fails(&denver, "https://web.test/hook/no", "cannot connect");
    assert_fails(&denver, "http://web.test/hook/no", "cannot connect");
    assert!(denver.log().contains("ignoring http_proxy"));

    // The option allows no direct connections, except to the bypassed hosts.
    restart(&mut denver, &["--proxy", &down]);
    assert_fails(&denver, "https://web.test/hook/no", "cannot connect");
    arrives_from(&denver, "https://other.test/hook/8", &host.1);
    assert!(!denver.is_linked("Hub").unwrap());
    assert_no_credentials(&(site.requests() + &denver.log()));
}

#[test]
#[ignore = "needs root, ip, nft, Tinyproxy and nginx"]
fn slow_proxy_gets_the_subscriptions_timeout() {
    let site = Site::new();
    let office = found(site.office("office"), &["--proxy", PROXY]);
    for (name, timeout) in [("Short", "timeout_s=10"), ("Long", "timeout_s=60")] {
        let url = "https://web.test/hook";
        office
            .call(&["system", "add", name, url, "--kind", "webhook", "--option", timeout])
            .unwrap();
    }
    site.signal_proxy("STOP");
    std::thread::scope(|threads| {
        let long = threads.spawn(|| office.call(&["system", "test", "Long"]));
        office.call(&["system", "test", "Short"]).expect_err("the proxy does not respond");
        site.signal_proxy("CONT");
        long.join().unwrap().unwrap();
    });
}
