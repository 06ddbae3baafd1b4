//! The ID tokens of common identity providers. Real providers are tested in a browser, by `page`.
#![allow(missing_docs, clippy::unwrap_used)]

use fasti_tests::mocks::IdentityProvider;
use fasti_tests::{Node, closed_origin, fasti, says};
use serde_json::{Value, json};

const FINANCE: &str = "0AB1C2D3-0000-4000-8000-00000000FFFF";

struct Office {
    node: Node,
    provider: IdentityProvider,
    _home: tempfile::TempDir,
}

impl Office {
    fn start(options: &[&str]) -> Self {
        let (home, provider) = (tempfile::tempdir().unwrap(), IdentityProvider::start().unwrap());
        let (dir, secret) = (home.path().join("node"), home.path().join("secret"));
        std::fs::write(&secret, IdentityProvider::SECRET).unwrap();
        says(&dir, &["init", "--office", "Denver"]);
        let mut node = Node::new(&fasti(), "Denver", &dir);
        let client = [
            "--sign-on",
            &provider.issuer(),
            "--sign-on-client",
            "fasti",
            "--sign-on-secret",
            secret.to_str().unwrap(),
        ];
        node.run_with(&[&["--http", "127.0.0.1:0"], &client[..], options].concat());
        node.start().unwrap();
        Self { node, provider, _home: home }
    }

    /// The user's role, or the error page.
    fn sign_in(&self, user: &str, mut claims: Value) -> String {
        claims["sub"] = json!(user);
        if claims["upn"].is_null() {
            claims["preferred_username"] = json!(user);
        }
        self.provider.sign_in(self.node.api().address().0, &claims).unwrap()
    }

    #[track_caller]
    fn refuses(&self, user: &str, claims: Value, reason: &str) {
        let page = self.sign_in(user, claims);
        assert!(page.contains(reason), "{page}");
    }

    fn users(&self) -> String {
        self.node.api().get("/v1/users").unwrap().to_string()
    }
}

/// Microsoft's "ID token claims reference" describes the overage claims.
#[test]
#[cfg_attr(not(feature = "full"), ignore = "needs --features full")]
fn a_group_overage_is_looked_up_and_never_drops_a_role() {
    // More groups than Graph checks at once.
    let readers: String =
        (0..25).map(|n| format!("00000000-0000-4000-8000-{n:012}=reader;")).collect();
    let office = Office::start(&["--sign-on-role", &format!("{readers}{FINANCE}=approver")]);
    let overage = json!({
        "_claim_names": { "groups": "src1" },
        "_claim_sources": { "src1": { "endpoint": closed_origin() + "/getMemberObjects" } },
    });
    assert_eq!(office.sign_in("kim", json!({ "groups": [FINANCE.to_lowercase()] })), "approver");

    // Without the permission for a lookup, a known user keeps their role and a new one gets none.
    assert_eq!(office.sign_in("kim", overage.clone()), "approver");
    assert_eq!(office.sign_in("kim", json!({ "hasgroups": true })), "approver");
    office.refuses("lee", overage.clone(), "too many groups");

    office.provider.set_memberships(Some(&[FINANCE]));
    assert_eq!(office.sign_in("lee", overage.clone()), "approver");
    office.provider.set_memberships(Some(&["00000000-0000-4000-8000-000000000003"]));
    assert_eq!(office.sign_in("kim", overage.clone()), "reader");
    office.provider.set_memberships(Some(&[]));
    office.refuses("kim", overage, "not in a group");
    office.refuses("lee", json!({}), "not in a group");
    assert!(!office.users().contains("kim") && !office.users().contains("lee"));
}

#[test]
#[cfg_attr(not(feature = "full"), ignore = "needs --features full")]
fn nested_claims_extra_audiences_and_loose_types_are_understood() {
    let office = Office::start(&[
        "--sign-on-role",
        "finance=approver",
        "--sign-on-groups",
        "resource_access.fasti.example.roles",
        "--sign-on-audience",
        "project",
    ]);
    let with = |mut claims: Value| {
        // Keycloak's client roles, for a client ID with a dot.
        claims["resource_access"] = json!({ "fasti.example": { "roles": ["finance"] } });
        claims
    };
    assert_eq!(office.sign_in("kim", with(json!({}))), "approver");
    let named = |groups: Value| json!({ "resource_access.fasti.example.roles": groups });
    // Zitadel's roles are the keys of an object.
    assert_eq!(
        office.sign_in("zoe", named(json!({ "finance": { "1": "example.org" } }))),
        "approver"
    );
    office.refuses("max", named(json!([FINANCE])), "sends group IDs");
    // Auth0's time stamp and Cognito's Boolean.
    let loose = json!({ "updated_at": "2026-01-01T00:00:00.000Z", "email_verified": "true" });
    assert_eq!(office.sign_in("kim", with(loose)), "approver");

    assert_eq!(
        office.sign_in("kim", with(json!({ "aud": ["fasti", "project"], "azp": "fasti" }))),
        "approver"
    );
    office.refuses("kim", with(json!({ "aud": ["fasti", "other"] })), "--sign-on-audience");
    office.refuses(
        "kim",
        with(json!({ "aud": ["fasti", "project"], "azp": "project" })),
        "another client",
    );
    office.refuses("kim", with(json!({ "aud": ["project"] })), "audience");

    // Without user info, the ID token must have everything. A missing claim then removes no user.
    office.provider.refuse_user_info();
    assert_eq!(office.sign_in("1", with(json!({ "upn": "ada@example.org" }))), "approver");
    office.refuses("kim", json!({}), "verify your identity");
    assert!(office.users().contains("kim") && office.users().contains("ada@example.org"));
}

/// Keycloak's `GroupMembershipMapper` sends full paths by default.
#[test]
#[cfg_attr(not(feature = "full"), ignore = "needs --features full")]
fn the_manuals_example_works_with_keycloaks_defaults() {
    let office = Office::start(&["--sign-on-role", "finance=approver;staff=editor"]);
    let realm = "openid profile email groups";
    // Another application has added the scope `groups` to the realm. This client has a mapper.
    for (client, requests) in [("openid profile email", 2), (realm, 1)] {
        office.provider.set_scopes(realm, client);
        assert_eq!(office.sign_in("kim", json!({ "groups": ["/finance"] })), "approver");
        assert_eq!(office.provider.take_requests().len(), requests);
    }
    office.refuses(
        "lee",
        json!({ "groups": ["/sales/finance", "<b>"] }),
        "Groups received: &quot;/sales/finance&quot;, &quot;&lt;b&gt;&quot;",
    );
    office.refuses("lee", json!({}), "Groups received: none");
    office.refuses("lee", json!({ "groups": vec!["other"; 500] }), "and 480 more");
    assert!(std::fs::read_to_string(office.node.log()).unwrap().contains("/sales/finance"));

    let long_name = format!("urn:x{}", "é".repeat(40));
    assert_eq!(office.sign_in(&long_name, json!({ "groups": ["/staff"] })), "editor");
    assert!(office.users().contains(&format!("\"urn_x{}\"", "é".repeat(29))));

    // A client without the scope or a mapper gets no groups, which must not remove the account.
    office.provider.set_scopes(realm, "openid profile email");
    office.refuses("kim", json!({}), "refused the scope");
    assert!(office.users().contains("\"kim\""));

    office.provider.set_scopes(realm, "openid");
    office.refuses("kim", json!({}), "Invalid scopes");
}

#[test]
#[cfg_attr(not(feature = "full"), ignore = "needs --features full")]
fn a_request_has_the_operators_parameters_and_no_unneeded_scope() {
    for (options, expected) in [
        (&[][..], &["scope=openid+profile+email"][..]),
        (
            &["--sign-on-parameter", "acr_values=urn:acr.login.gov:auth-only;scope=openid email"][..],
            &["acr_values=urn%3Aacr.login.gov%3Aauth-only", "scope=openid+email"][..],
        ),
    ] {
        let office = Office::start(options);
        assert_eq!(office.sign_in("kim", json!({ "acr": "urn:acr.login.gov:auth-only" })), "staff");
        let request = office.provider.take_requests().remove(0);
        assert!(
            expected.iter().all(|pair| request.split('&').any(|sent| sent == *pair)),
            "{request}"
        );
    }
}

/// OpenID Connect Core, section 3.1.2.1: `acr_values` lists the acceptable levels, separated by spaces.
#[test]
#[cfg_attr(not(feature = "full"), ignore = "needs --features full")]
fn a_sign_in_needs_one_of_the_requested_levels() {
    let office = Office::start(&["--sign-on-parameter", "acr_values=smart-card mfa"]);
    for claims in [json!({}), json!({ "acr": "password" }), json!({ "acr": "card" })] {
        office.refuses("kim", claims, "acr_values");
    }
    assert!(!office.users().contains("kim"));

    for level in ["smart-card", "mfa"] {
        assert_eq!(office.sign_in("kim", json!({ "acr": level })), "staff");
    }
}

#[test]
#[cfg_attr(not(feature = "full"), ignore = "needs --features full")]
fn the_last_mapping_of_a_group_decides_whether_it_is_staff() {
    let roles = "all=reader;all=staff;guests=staff;guests=reader;finance=editor";
    let office = Office::start(&["--sign-on-role", roles]);
    office.provider.set_scopes("openid profile email groups", "openid profile email groups");
    assert_eq!(office.sign_in("kim", json!({ "groups": ["all", "guests"] })), "staff");
    assert_eq!(office.sign_in("lee", json!({ "groups": ["guests"] })), "reader");
    assert_eq!(office.sign_in("sam", json!({ "groups": ["all", "finance"] })), "editor");
    office.refuses("max", json!({ "groups": ["other"] }), "not in a group");
}
