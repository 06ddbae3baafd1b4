//! An OpenID Connect provider whose claims the test chooses, with the Graph call for Entra ID's group overage.
//!
//! Sources: OpenID Connect Core, sections 3.1.3 and 10.1; Microsoft Graph, "directoryObject: checkMemberGroups"; Keycloak's
//! `OIDCWellKnownProvider` (discovery lists the realm's scopes) and `AuthorizationEndpointChecker` (a scope that the client lacks
//! ends in `invalid_scope`).

use std::sync::{Arc, Mutex};

use anyhow::Context as _;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use axum::routing::{get, post};
use axum::{Json, Router};
use data_encoding::BASE64URL_NOPAD;
use hmac::{Hmac, KeyInit as _, Mac as _};
use serde_json::{Value, json};
use sha2::Sha256;

use super::http::HttpServer;
use super::lock;

const REDIRECTS_MAX: usize = 5;

type Shared = State<Arc<Mutex<Responses>>>;

/// Signs ID tokens for the client `fasti` with [`IdentityProvider::SECRET`].
#[derive(Debug)]
pub struct IdentityProvider {
    server: HttpServer,
    responses: Arc<Mutex<Responses>>,
}

#[derive(Debug, Default)]
struct Responses {
    claims: Value,
    refuses_user_info: bool,
    memberships: Option<Vec<String>>,
    /// The realm's scopes, and those of them that the client has.
    scopes: Option<(Vec<String>, Vec<String>)>,
    /// The queries of the authorization requests.
    requests: Vec<String>,
}

impl IdentityProvider {
    /// The client's secret.
    pub const SECRET: &str = "a client secret of at least 256 bits";

    /// Starts a provider on a free port.
    ///
    /// # Errors
    /// If no port is available.
    pub fn start() -> anyhow::Result<Self> {
        let responses = Arc::default();
        let router = Router::new()
            .route("/.well-known/openid-configuration", get(metadata))
            .route("/keys", get(async || Json(json!({ "keys": [] }))))
            .route("/token", post(token))
            .route("/oidc/userinfo", get(user_info))
            .route("/v1.0/me/checkMemberGroups", post(check_member_groups));
        Ok(Self {
            server: HttpServer::start(router.with_state(Arc::clone(&responses)))?,
            responses,
        })
    }

    /// The value for `--sign-on`.
    pub fn issuer(&self) -> String {
        format!("http://{}", self.server.address)
    }

    /// Answers requests for user info with 401 from now on, as AD FS does.
    pub fn refuse_user_info(&self) {
        lock(&self.responses).refuses_user_info = true;
    }

    /// Sets the groups that Graph knows for every user. With `None`, it denies access.
    pub fn set_memberships(&self, groups: Option<&[&str]>) {
        lock(&self.responses).memberships =
            groups.map(|ids| ids.iter().map(|id| id.to_lowercase()).collect());
    }

    /// Lists the realm's scopes in discovery, and refuses those that the client lacks, as Keycloak does.
    pub fn set_scopes(&self, realm: &str, client: &str) {
        let list = |scopes: &str| scopes.split(' ').map(str::to_owned).collect();
        lock(&self.responses).scopes = Some((list(realm), list(client)));
    }

    /// The queries of the authorization requests since the last call.
    pub fn take_requests(&self) -> Vec<String> {
        std::mem::take(&mut lock(&self.responses).requests)
    }

    /// Signs in at a node's URL as a browser does. Returns the session's role, or the error page.
    ///
    /// # Errors
    /// If the node does not follow the protocol.
    pub fn sign_in(&self, node: &str, claims: &Value) -> anyhow::Result<String> {
        let config = ureq::Agent::config_builder().http_status_as_error(false).max_redirects(0);
        let agent: ureq::Agent = config.max_redirects_will_error(false).build().into();
        let visit = |path: &str, cookie: &str| {
            let request = agent.get(format!("{node}{path}")).header("cookie", cookie);
            request.header("sec-fetch-site", "same-origin").call()
        };
        let first_part = |headers: &HeaderMap, name: &str| {
            let value = headers.get(name).with_context(|| format!("no {name}"))?.to_str()?;
            anyhow::Ok(value.split(';').next().unwrap_or_default().to_owned())
        };
        let mut done = visit("/sign-on", "")?;
        for _ in 0..REDIRECTS_MAX {
            let back = self.authorize(&first_part(done.headers(), "location")?.parse()?, claims)?;
            done = visit(&back, &first_part(done.headers(), "set-cookie")?)?;
            if done.status() != StatusCode::SEE_OTHER {
                return Ok(done.body_mut().read_to_string()?);
            }
            if first_part(done.headers(), "location")? == "/" {
                break;
            }
        }
        let mut session = visit("/v1/session", &first_part(done.headers(), "set-cookie")?)?;
        let session: Value = serde_json::from_str(&session.body_mut().read_to_string()?)?;
        Ok(session["role"].as_str().context("no role")?.to_owned())
    }

    /// Answers an authorization request with the path to which the browser returns.
    fn authorize(&self, url: &url::Url, claims: &Value) -> anyhow::Result<String> {
        let parameter =
            |name: &str| url.query_pairs().find(|pair| pair.0 == name).unwrap_or_default().1;
        let (mut responses, state) = (lock(&self.responses), parameter("state"));
        responses.requests.push(url.query().unwrap_or_default().to_owned());
        if let Some((_, client)) = &responses.scopes
            && !parameter("scope").split(' ').all(|scope| client.iter().any(|own| own == scope))
        {
            return Ok(format!(
                "/sign-on/done?error=invalid_scope&error_description=Invalid+scopes&state={state}"
            ));
        }
        let now = jiff::Timestamp::now().as_second();
        responses.claims = json!({
            "iss": self.issuer(), "aud": "fasti", "iat": now, "exp": now + 600, "nonce": parameter("nonce"),
        });
        for (name, value) in claims.as_object().context("expected an object")? {
            responses.claims[name] = value.clone();
        }
        Ok(format!("/sign-on/done?code=code&state={state}"))
    }
}

async fn metadata(State(responses): Shared, headers: HeaderMap) -> Json<Value> {
    let issuer = format!("http://{}", headers[header::HOST].to_str().unwrap_or_default());
    Json(json!({
        "issuer": issuer,
        "authorization_endpoint": format!("{issuer}/authorize"),
        "token_endpoint": format!("{issuer}/token"),
        "userinfo_endpoint": format!("{issuer}/oidc/userinfo"),
        "jwks_uri": format!("{issuer}/keys"),
        "scopes_supported": lock(&responses).scopes.as_ref().map(|(realm, _)| realm.clone()),
        "response_types_supported": ["code"],
        "subject_types_supported": ["pairwise"],
        "id_token_signing_alg_values_supported": ["HS256"],
    }))
}

async fn token(State(responses): Shared) -> Result<Json<Value>, StatusCode> {
    let parts = [json!({ "alg": "HS256" }), lock(&responses).claims.clone()];
    let signed = parts.map(|part| BASE64URL_NOPAD.encode(part.to_string().as_bytes())).join(".");
    let mac = Hmac::<Sha256>::new_from_slice(IdentityProvider::SECRET.as_bytes());
    let mac = mac.map_err(|_| StatusCode::INTERNAL_SERVER_ERROR)?.chain_update(&signed);
    let id_token = format!("{signed}.{}", BASE64URL_NOPAD.encode(&mac.finalize().into_bytes()));
    Ok(Json(json!({ "access_token": "access", "token_type": "Bearer", "id_token": id_token })))
}

async fn user_info(State(responses): Shared) -> Result<Json<Value>, StatusCode> {
    let responses = lock(&responses);
    let info = Json(json!({ "sub": responses.claims["sub"] }));
    (!responses.refuses_user_info).then_some(info).ok_or(StatusCode::UNAUTHORIZED)
}

async fn check_member_groups(
    State(responses): Shared,
    headers: HeaderMap,
    Json(body): Json<Value>,
) -> Result<Json<Value>, StatusCode> {
    if headers.get(header::AUTHORIZATION).is_none_or(|value| value != "Bearer access") {
        return Err(StatusCode::UNAUTHORIZED);
    }
    let ids =
        body["groupIds"].as_array().filter(|ids| ids.len() <= 20).ok_or(StatusCode::BAD_REQUEST)?;
    let mut groups = lock(&responses).memberships.clone().ok_or(StatusCode::FORBIDDEN)?;
    groups.retain(|group| {
        ids.iter().filter_map(Value::as_str).any(|id| id.eq_ignore_ascii_case(group))
    });
    Ok(Json(json!({ "value": groups })))
}
