//! Access tokens (OAuth 2.0) for a node, which has nobody at a browser: by a client's secret (RFC 6749, 4.4), by a refresh token
//! (RFC 6749, 6), or by the key of a service account (RFC 7523).

use std::time::Duration;

use bytes::Bytes;
use data_encoding::BASE64URL_NOPAD;
use http_body_util::Full;
use hyper::header::{CONTENT_TYPE, HeaderValue, USER_AGENT};
use hyper::{Request, Uri};
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair};
use rustls::pki_types::PrivatePkcs8KeyDer;
use rustls::pki_types::pem::PemObject as _;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::error::{DeliveryError, OAuthError};
use crate::http::{self, Http};
use crate::target::TargetError;

const GOOGLE_TOKENS: &str = "https://oauth2.googleapis.com/token";
const GOOGLE_SCOPE: &str = "https://www.googleapis.com/auth/calendar";
const MICROSOFT_SCOPE: &str = "https://graph.microsoft.com/.default";
const ANSWER_BYTES_MAX: usize = 64 * 1024;
/// No token is used for longer, whatever is said of it.
const LIFE_S_MAX: u64 = 3600;
/// After a refusal nobody asks for so long: providers lock out who tries on and on.
const REFUSED_PAUSE: Duration = Duration::from_secs(2);

/// What tokens are asked for with. The names are those of Google's files, which are taken as they are, with all else in them.
#[derive(Clone, Deserialize)]
pub(crate) struct Credentials {
    #[serde(rename = "type")]
    kind: Option<String>,
    token_uri: Option<String>,
    /// Of Microsoft 365, in place of `token_uri`.
    tenant: Option<String>,
    scope: Option<String>,
    client_id: Option<String>,
    client_secret: Option<String>,
    refresh_token: Option<String>,
    client_email: Option<String>,
    private_key: Option<String>,
    /// For whom a service account acts.
    subject: Option<String>,
}

impl Credentials {
    /// Without what is secret.
    pub(crate) fn shown(&self) -> Value {
        json!({ "client": self.client_email.as_ref().or(self.client_id.as_ref()) })
    }
}

/// Has a token that is good.
pub(crate) struct Tokens {
    uri: Uri,
    credentials: Credentials,
    key: Option<RsaKeyPair>,
    /// Locked while one is asked for: the others wait for the same.
    held: Mutex<Held>,
}

struct Held {
    /// The last answer, and until when it counts.
    token: Option<(Result<HeaderValue, DeliveryError>, Instant)>,
    /// A provider may give another one with each token.
    refresh_token: Option<String>,
}

impl Tokens {
    pub(crate) fn new(credentials: &Credentials) -> Result<Self, TargetError> {
        let wrong = |problem: &str| TargetError::new("oauth", problem);
        let uri = match (&credentials.token_uri, &credentials.tenant, credentials.kind.as_deref()) {
            (Some(uri), ..) => uri.clone(),
            (None, Some(tenant), _) => {
                format!(
                    "https://login.microsoftonline.com/{}/oauth2/v2.0/token",
                    http::escaped(tenant)
                )
            }
            (None, None, Some("authorized_user")) => GOOGLE_TOKENS.to_owned(),
            (None, None, _) => {
                return Err(wrong("expected token_uri, or tenant for Microsoft 365"));
            }
        };
        let (uri, _) = http::parse(&uri).map_err(|_| wrong("token_uri is not a URL"))?;
        let key = credentials.private_key.as_ref().map(|pem| {
            let der = PrivatePkcs8KeyDer::from_pem_slice(pem.as_bytes()).ok();
            let key = der.and_then(|it| RsaKeyPair::from_pkcs8(it.secret_pkcs8_der()).ok());
            key.ok_or_else(|| wrong("private_key is not an RSA key in PEM format (PKCS #8)"))
        });
        let key = key.transpose()?;
        let Credentials { client_id, client_secret, refresh_token, client_email, .. } = credentials;
        let is_client = client_id.is_some() && (client_secret.is_some() || refresh_token.is_some());
        if !(is_client || key.is_some() && client_email.is_some()) {
            return Err(wrong(
                "expected client_id with client_secret or refresh_token, or client_email with private_key",
            ));
        }
        let held = Mutex::new(Held { token: None, refresh_token: refresh_token.clone() });
        Ok(Self { uri, credentials: credentials.clone(), key, held })
    }

    /// The value of `Authorization`; another one than that which a server refused.
    pub(crate) async fn header(
        &self,
        http: &Http,
        refused: Option<&HeaderValue>,
    ) -> Result<HeaderValue, DeliveryError> {
        let mut held = self.held.lock().await;
        if let Some((token, until)) = &held.token
            && Instant::now() < *until
            && refused.is_none_or(|refused| token.as_ref() != Ok(refused))
        {
            return token.clone();
        }
        let (token, life) = match self.ask(http, &mut held.refresh_token).await {
            // None shall end on its way.
            Ok((token, life)) => (Ok(token), life * 9 / 10),
            Err(error) => {
                let (endpoint, error) = (Box::new(self.uri.clone()), Box::new(error));
                (Err(OAuthError::Endpoint { endpoint, error }.into()), REFUSED_PAUSE)
            }
        };
        held.token = Some((token.clone(), Instant::now() + life));
        token
    }

    async fn ask(
        &self,
        http: &Http,
        refresh_token: &mut Option<String>,
    ) -> Result<(HeaderValue, Duration), DeliveryError> {
        let request = Request::post(&self.uri)
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(USER_AGENT, http::AGENT)
            .body(Full::new(Bytes::from(self.form(refresh_token.as_deref())?)));
        let answer = http.send(request.map_err(DeliveryError::request)?, ANSWER_BYTES_MAX).await?;
        if !answer.status.is_success() {
            return Err(answer.error());
        }
        let said: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        let token = said["access_token"].as_str().map(|it| format!("Bearer {it}"));
        let token = token.and_then(|it| HeaderValue::from_str(&it).ok());
        let mut token = token.ok_or(OAuthError::MissingToken)?;
        token.set_sensitive(true);
        if let (Some(old), Some(new)) = (refresh_token, said["refresh_token"].as_str()) {
            new.clone_into(old);
        }
        let life = said["expires_in"].as_u64().unwrap_or(LIFE_S_MAX).min(LIFE_S_MAX);
        Ok((token, Duration::from_secs(life)))
    }

    fn form(&self, refresh_token: Option<&str>) -> Result<String, DeliveryError> {
        if let Some(key) = &self.key {
            let grant = ("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer");
            return Ok(http::query(&[grant, ("assertion", &self.assertion(key)?)]));
        }
        let Credentials { client_id, client_secret, scope, tenant, .. } = &self.credentials;
        let grant = if refresh_token.is_some() { "refresh_token" } else { "client_credentials" };
        let all = [
            ("grant_type", Some(grant)),
            ("refresh_token", refresh_token),
            ("client_id", client_id.as_deref()),
            ("client_secret", client_secret.as_deref()),
            ("scope", scope.as_deref().or(tenant.as_ref().map(|_| MICROSOFT_SCOPE))),
        ];
        let given: Vec<_> = all.into_iter().filter_map(|(name, it)| Some((name, it?))).collect();
        Ok(http::query(&given))
    }

    /// A JSON Web Token in which a service account says who it is.
    fn assertion(&self, key: &RsaKeyPair) -> Result<String, DeliveryError> {
        let Credentials { client_email, scope, subject, .. } = &self.credentials;
        let (now, scope) =
            (jiff::Timestamp::now().as_second(), scope.as_deref().unwrap_or(GOOGLE_SCOPE));
        let mut claims = json!({
            "iss": client_email, "scope": scope, "aud": self.uri.to_string(), "iat": now, "exp": now + 600,
        });
        if let Some(subject) = subject {
            claims["sub"] = json!(subject);
        }
        let parts = [json!({ "alg": "RS256", "typ": "JWT" }), claims];
        let signed = parts.map(|it| BASE64URL_NOPAD.encode(it.to_string().as_bytes())).join(".");
        let mut signature = vec![0; key.public().modulus_len()];
        key.sign(&RSA_PKCS1_SHA256, &SystemRandom::new(), signed.as_bytes(), &mut signature)
            .map_err(|_| OAuthError::Signing)?;
        Ok(format!("{signed}.{}", BASE64URL_NOPAD.encode(&signature)))
    }
}
