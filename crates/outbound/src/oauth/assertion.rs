//! Signed JSON Web Tokens that stand in for a secret (RFC 7523).

use data_encoding::{BASE64URL_NOPAD, HEXLOWER};
use hyper::Uri;
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RSA_PSS_SHA256, RsaEncoding, RsaKeyPair};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::credentials::{Credentials, invalid};
use crate::error::OAuthError;
use crate::target::TargetError;

/// Microsoft recommends at most ten minutes.
const LIFETIME_S: i64 = 600;

pub(super) enum Signer {
    /// Google's service accounts, whose assertion is the grant.
    ServiceAccount(RsaKeyPair),
    /// A client with a registered certificate, whose assertion authenticates it.
    Client { key: RsaKeyPair, thumbprint: String },
}

impl Signer {
    pub(super) fn new(credentials: &Credentials) -> Result<Option<Self>, TargetError> {
        let (key, pem) = match (&credentials.private_key, &credentials.certificate) {
            (None, None) => return Ok(None),
            (None, Some(_)) => return Err(invalid("certificate needs its private_key")),
            (Some(key), None) => return Ok(Some(Self::ServiceAccount(rsa_key(key)?))),
            (Some(key), Some(pem)) => (rsa_key(key)?, pem),
        };
        let chain: Vec<_> = CertificateDer::pem_slice_iter(pem.as_bytes()).flatten().collect();
        if chain.is_empty() {
            return Err(invalid("certificate must be the text of a PEM file, not its name"));
        }
        // A certificate holds its public key in this encoding (RFC 3279, section 2.3.1).
        let public = key.public().as_ref();
        let own = chain.iter().find(|der| der.windows(public.len()).any(|bytes| bytes == public));
        let own = own.ok_or_else(|| invalid("private_key does not belong to certificate"))?;
        Ok(Some(Self::Client { thumbprint: BASE64URL_NOPAD.encode(&Sha256::digest(own)), key }))
    }

    pub(super) fn sign(
        &self,
        credentials: &Credentials,
        endpoint: &Uri,
        scope: Option<&str>,
    ) -> Result<String, OAuthError> {
        let now = jiff::Timestamp::now().as_second();
        let mut claims =
            json!({ "aud": endpoint.to_string(), "iat": now, "exp": now + LIFETIME_S });
        match self {
            Self::ServiceAccount(key) => {
                claims["iss"] = json!(credentials.client_email);
                claims["scope"] = json!(scope);
                if let Some(subject) = &credentials.subject {
                    claims["sub"] = json!(subject);
                }
                encode(key, &RSA_PKCS1_SHA256, [json!({ "alg": "RS256", "typ": "JWT" }), claims])
            }
            // Microsoft identity platform, "Certificate credentials".
            Self::Client { key, thumbprint } => {
                claims["iss"] = json!(credentials.client_id);
                claims["sub"] = json!(credentials.client_id);
                claims["nbf"] = json!(now);
                claims["jti"] = json!(random_guid()?);
                let header = json!({ "alg": "PS256", "typ": "JWT", "x5t#S256": thumbprint });
                encode(key, &RSA_PSS_SHA256, [header, claims])
            }
        }
    }
}

fn rsa_key(pem: &str) -> Result<RsaKeyPair, TargetError> {
    let key = match PrivateKeyDer::from_pem_slice(pem.as_bytes()) {
        Ok(PrivateKeyDer::Pkcs8(der)) => RsaKeyPair::from_pkcs8(der.secret_pkcs8_der()).ok(),
        Ok(PrivateKeyDer::Pkcs1(der)) => RsaKeyPair::from_der(der.secret_pkcs1_der()).ok(),
        _ => None,
    };
    key.ok_or_else(|| {
        invalid("private_key must be an unencrypted RSA key of 2048 to 4096 bits, in PEM")
    })
}

/// A signed token. `parts` are its header and its claims.
fn encode(
    key: &RsaKeyPair,
    padding: &'static dyn RsaEncoding,
    parts: [Value; 2],
) -> Result<String, OAuthError> {
    let signed = parts.map(|part| BASE64URL_NOPAD.encode(part.to_string().as_bytes())).join(".");
    let mut signature = vec![0; key.public().modulus_len()];
    key.sign(padding, &SystemRandom::new(), signed.as_bytes(), &mut signature)
        .map_err(|_| OAuthError::Signing)?;
    Ok(format!("{signed}.{}", BASE64URL_NOPAD.encode(&signature)))
}

fn random_guid() -> Result<String, OAuthError> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|_| OAuthError::Signing)?;
    Ok([0..4, 4..6, 6..8, 8..10, 10..16].map(|part| HEXLOWER.encode(&bytes[part])).join("-"))
}
