//! OAuth 2.0 access tokens for a node, which has no user at a browser: from client credentials (RFC 6749, section 4.4), a
//! refresh token (section 6), or a service account's key (RFC 7523).

mod assertion;
mod credentials;
mod rotation;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HeaderValue, USER_AGENT};
use hyper::{Request, Uri};
use serde_json::Value;
use tokio::sync::Mutex;
use tokio::time::Instant;

use self::assertion::Signer;
use self::credentials::invalid;
pub use self::credentials::{Credentials, Service};
pub use self::rotation::RefreshTokens;
use self::rotation::SharedRefreshToken;
use crate::error::{DeliveryError, OAuthError};
use crate::http::{self, Http};
use crate::target::TargetError;

const ANSWER_BYTES_MAX: usize = 64 * 1024;
/// No token is used for longer, whatever its `expires_in` says.
const LIFE_S_MAX: u64 = 3600;
/// A failure is cached this long, because providers lock out a client that keeps trying.
const REFUSED_PAUSE: Duration = Duration::from_secs(2);

/// Provides a valid access token.
pub struct Tokens {
    endpoint: Arc<Endpoint>,
    /// Locked during a request, whose result the other callers share.
    cached: Mutex<Option<CachedToken>>,
}

struct CachedToken {
    result: Result<HeaderValue, DeliveryError>,
    expires: Instant,
}

/// A provider's token endpoint, with the credentials for it.
struct Endpoint {
    uri: Uri,
    http: Arc<Http>,
    credentials: Credentials,
    scope: Option<String>,
    signer: Option<Signer>,
    refresh_token: Option<SharedRefreshToken>,
}

impl Tokens {
    /// Validates the credentials, without requesting a token.
    pub fn new(
        credentials: &Credentials,
        service: Service,
        http: Arc<Http>,
        refresh_tokens: &RefreshTokens,
    ) -> Result<Self, TargetError> {
        let uri = credentials.endpoint()?;
        let signer = Signer::new(credentials)?;

        let Credentials { client_id, client_secret, refresh_token, client_email, .. } = credentials;
        let is_complete = match &signer {
            Some(Signer::ServiceAccount(_)) => client_email.is_some(),
            Some(Signer::Client { .. }) => client_id.is_some(),
            None if matches!(service, Service::Webhook) && credentials.uses_tls_client_auth() => {
                client_id.is_some()
            }
            None => {
                let has_secret = client_secret.is_some() || refresh_token.is_some();
                client_id.is_some() && has_secret
            }
        };
        if !is_complete {
            return Err(invalid(
                "expected client_id with client_secret or refresh_token, client_id with certificate and private_key, or client_email with private_key",
            ));
        }

        let endpoint = Endpoint {
            uri,
            http,
            credentials: credentials.clone(),
            scope: credentials.scope(service),
            signer,
            refresh_token: refresh_token.as_deref().map(|token| refresh_tokens.get(token)),
        };
        Ok(Self { endpoint: Arc::new(endpoint), cached: Mutex::default() })
    }

    /// The value of `Authorization`.
    pub async fn header(&self) -> Result<HeaderValue, DeliveryError> {
        let mut cached = self.cached.lock().await;
        if let Some(CachedToken { result, expires }) = &*cached
            && Instant::now() < *expires
        {
            return result.clone();
        }

        // In its own task, so that a caller's timeout cannot lose a new refresh token.
        let request = tokio::spawn(Arc::clone(&self.endpoint).request());
        let (token, life) = match request.await.unwrap_or(Err(DeliveryError::Panicked)) {
            // Renew it early, so that it cannot expire during a request.
            Ok((token, life)) => (Ok(token), life * 9 / 10),
            Err(error) => {
                let endpoint = Box::new(self.endpoint.uri.clone());
                let error = Box::new(error);
                (Err(OAuthError::Endpoint { endpoint, error }.into()), REFUSED_PAUSE)
            }
        };
        *cached = Some(CachedToken { result: token.clone(), expires: Instant::now() + life });
        token
    }

    /// Stops using a token that a server refused. It may have been revoked before its expiry.
    pub async fn discard(&self, refused: &HeaderValue) {
        self.cached.lock().await.take_if(|cached| cached.result.as_ref() == Ok(refused));
    }
}

impl Endpoint {
    /// Requests an access token, and returns it with its lifetime. Stores a new refresh token if one is issued.
    async fn request(self: Arc<Self>) -> Result<(HeaderValue, Duration), DeliveryError> {
        let mut refresh_token = match &self.refresh_token {
            Some(shared) => Some(shared.lock().await),
            None => None,
        };
        let latest = refresh_token.as_mut().map(|token| token.latest()).transpose()?;

        let mut request = Request::post(&self.uri);
        if let Some(basic) = self.credentials.basic_authorization() {
            request = request.header(AUTHORIZATION, basic);
        }
        let request = request
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(USER_AGENT, http::AGENT)
            .body(Full::new(Bytes::from(self.form(latest.as_deref())?)));
        let answer =
            self.http.send(request.map_err(DeliveryError::request)?, ANSWER_BYTES_MAX).await?;

        let body: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        if !answer.status.is_success() {
            let is_spent = latest.is_some() && body["error"] == "invalid_grant";
            return Err(if is_spent {
                OAuthError::RefreshToken(answer.summary()).into()
            } else {
                answer.error()
            });
        }
        if let Some(token) = &mut refresh_token {
            token.update(body["refresh_token"].as_str()).await;
        }

        let token = body["access_token"].as_str().map(|token| format!("Bearer {token}"));
        let token = token.and_then(|token| HeaderValue::from_str(&token).ok());
        let mut token = token.ok_or(OAuthError::MissingToken)?;
        token.set_sensitive(true);
        let life = body["expires_in"].as_u64().unwrap_or(LIFE_S_MAX).min(LIFE_S_MAX);
        Ok((token, Duration::from_secs(life)))
    }

    /// The body of a token request.
    fn form(&self, refresh_token: Option<&str>) -> Result<String, DeliveryError> {
        let credentials = &self.credentials;
        let scope = self.scope.as_deref();
        let assertion =
            self.signer.as_ref().map(|signer| signer.sign(credentials, &self.uri, scope));
        let assertion = assertion.transpose()?;

        let grant = if refresh_token.is_some() { "refresh_token" } else { "client_credentials" };
        let mut fields = vec![
            ("grant_type", Some(grant)),
            ("refresh_token", refresh_token),
            ("client_id", credentials.client_id.as_deref()),
            ("scope", scope),
            ("audience", credentials.audience.as_deref()),
            ("resource", credentials.resource.as_deref()),
        ];
        match &self.signer {
            None if credentials.basic_authorization().is_some() => {
                fields.retain(|(name, _)| *name != "client_id");
            }
            None => fields.push(("client_secret", credentials.client_secret.as_deref())),
            Some(Signer::Client { .. }) => fields.extend([
                (
                    "client_assertion_type",
                    Some("urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
                ),
                ("client_assertion", assertion.as_deref()),
            ]),
            Some(Signer::ServiceAccount(_)) => {
                let grant = "urn:ietf:params:oauth:grant-type:jwt-bearer";
                fields = vec![("grant_type", Some(grant)), ("assertion", assertion.as_deref())];
            }
        }
        let given: Vec<_> =
            fields.into_iter().filter_map(|(name, value)| Some((name, value?))).collect();
        Ok(http::query(&given))
    }
}
