//! The HTTP client of a webhook, which can authenticate with a TLS client certificate and with OAuth 2.0.

use std::sync::Arc;

use bytes::Bytes;
use fasti_outbound::error::{DeliveryError, OAuthError};
use fasti_outbound::http::{Answer, Http};
use fasti_outbound::oauth::{Credentials, RefreshTokens, Service, Tokens};
use fasti_outbound::target::TargetError;
use fasti_outbound::tls;
use http_body_util::Full;
use hyper::header::AUTHORIZATION;
use hyper::{HeaderMap, Request, StatusCode, Uri};
use rustls::ClientConfig;
use rustls::crypto::ring;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// rustls supports neither renegotiation nor post-handshake authentication, and a server does not say that it tried them.
const LATE_REQUEST: &str = "the server must request the client certificate in the first TLS handshake; IIS by default, and Apache \
                            for a single location, ask later, which Fasti does not support";

/// The options that authenticate the node to a webhook.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Authentication {
    /// In PEM, followed by its intermediate certificates.
    client_cert: Option<String>,
    client_key: Option<String>,
    oauth: Option<Credentials>,
}

impl Authentication {
    /// The certificate's text is left out, because a PEM file often has the key too.
    pub(super) fn show(&self, options: &mut Value) {
        if self.client_cert.is_some() {
            options["client_cert"] = json!(true);
        }
        if let Some(credentials) = &self.oauth {
            options["oauth"] = json!(credentials);
        }
    }

    /// Refuses credentials that a request with this URL and these headers could not use.
    pub(super) fn check(&self, uri: &Uri, headers: &HeaderMap) -> Result<(), TargetError> {
        let (field, problem) = if self.client_key.is_some() && self.client_cert.is_none() {
            ("client_key", "a key needs its client_cert")
        } else if self.client_cert.is_some() && uri.scheme_str() != Some("https") {
            ("client_cert", "a client certificate needs an https:// URL")
        } else if self.client_cert.is_none()
            && self.oauth.as_ref().is_some_and(Credentials::uses_tls_client_auth)
        {
            ("oauth", "its token_endpoint_auth_method needs a client_cert")
        } else if self.oauth.is_some() && headers.contains_key(AUTHORIZATION) {
            ("oauth", "it cannot be combined with a password in the URL or an Authorization header")
        } else if self.oauth.as_ref().is_some_and(Credentials::lacks_scope_for_microsoft) {
            ("oauth", "Microsoft needs the webhook's scope, such as api://APPLICATION-ID/.default")
        } else {
            return Ok(());
        };
        Err(TargetError::new(field, problem))
    }

    pub(super) fn tls(&self, ca: Option<&str>) -> Result<ClientConfig, TargetError> {
        let mut config = tls::config(ca)?;
        if let Some(chain) = &self.client_cert {
            // A renewed file with its own key overrides the stored key.
            let key = match &self.client_key {
                Some(key) if !chain.contains("PRIVATE KEY-----") => key,
                _ => chain,
            };
            let key = certified_key(chain, key)?;

            config.client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(key));
        }
        Ok(config)
    }
}

pub(super) struct Client {
    /// Shared with the token endpoint, which can bind its tokens to the certificate (RFC 8705, section 3).
    http: Arc<Http>,
    tokens: Option<Tokens>,
    has_certificate: bool,
}

impl Client {
    pub(super) fn new(
        http: Http,
        authentication: &Authentication,
        refresh_tokens: &RefreshTokens,
    ) -> Result<Self, TargetError> {
        let http = Arc::new(http);
        let tokens = authentication.oauth.as_ref().map(|credentials| {
            Tokens::new(credentials, Service::Webhook, Arc::clone(&http), refresh_tokens)
        });
        Ok(Self {
            tokens: tokens.transpose()?,
            http,
            has_certificate: authentication.client_cert.is_some(),
        })
    }

    /// Sends a request, and explains the failures that a server's late request for the certificate causes.
    pub(super) async fn send(
        &self,
        request: Request<Full<Bytes>>,
        body_max: usize,
    ) -> Result<Answer, DeliveryError> {
        match self.send_with_token(request, body_max).await {
            result if !self.has_certificate => result,
            Ok(response) if response.status == StatusCode::FORBIDDEN => {
                let body = response.summary().detail;
                Err(response
                    .error_with(format!("{body} (if the certificate has access: {LATE_REQUEST})")))
            }
            Err(DeliveryError::Transport(cause))
                if cause.to_string().contains("HandshakeFailure") =>
            {
                Err(DeliveryError::Transport(cause.with_advice(LATE_REQUEST)))
            }
            result => result,
        }
    }

    /// After a 401, sends the request once more with a new token (RFC 6750, section 3.1).
    async fn send_with_token(
        &self,
        mut request: Request<Full<Bytes>>,
        body_max: usize,
    ) -> Result<Answer, DeliveryError> {
        let Some(tokens) = &self.tokens else { return self.http.send(request, body_max).await };
        let token = tokens.header().await?;
        request.headers_mut().insert(AUTHORIZATION, token.clone());
        let response = self.http.send(request.clone(), body_max).await?;
        if response.status != StatusCode::UNAUTHORIZED {
            return Ok(response);
        }
        tokens.discard(&token).await;
        let token = tokens.header().await?;
        request.headers_mut().insert(AUTHORIZATION, token);
        let response = self.http.send(request, body_max).await?;
        if response.status == StatusCode::UNAUTHORIZED {
            return Err(OAuthError::Rejected(response.summary()).into());
        }
        Ok(response)
    }
}

/// The parser's errors are not passed on, because they can quote the key.
fn certified_key(chain: &str, key: &str) -> Result<CertifiedKey, TargetError> {
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(chain.as_bytes()).collect();
    let Some(chain) = chain.ok().filter(|chain| !chain.is_empty()) else {
        return Err(TargetError::new(
            "client_cert",
            "expected the text of a certificate in PEM format",
        ));
    };
    let invalid_key = || {
        TargetError::new(
            "client_key",
            "expected an unencrypted RSA, ECDSA or Ed25519 key in PEM format",
        )
    };
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes()).map_err(|_| invalid_key())?;
    let key = ring::sign::any_supported_type(&key).map_err(|_| invalid_key())?;
    let certified = CertifiedKey::new(chain, key);
    // rustls cannot read the X.509 v1 certificates that older OpenSSL issues by default, but servers accept them.
    if let Err(rustls::Error::InconsistentKeys(_)) = certified.keys_match() {
        return Err(TargetError::new(
            "client_key",
            "it does not belong to the first certificate in client_cert",
        ));
    }
    Ok(certified)
}
