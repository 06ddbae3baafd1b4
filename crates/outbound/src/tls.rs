//! TLS: which certificates are trusted.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use rustls::crypto::ring;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::{ClientConfig, RootCertStore};

use crate::target::TargetError;

/// Loading the system's authorities takes milliseconds, and listing subscriptions needs them for each one. The cache expires so
/// that a newly installed authority needs no restart.
const SYSTEM_ROOTS_TTL: Duration = Duration::from_secs(10);

/// A client configuration that trusts the PEM certificates in `ca`, or else the system's authorities.
pub fn config(ca: Option<&str>) -> Result<ClientConfig, TargetError> {
    let roots = match ca {
        Some(pem) => Arc::new(own_roots(pem)?),
        None => system_roots(Instant::now()),
    };
    #[expect(deprecated, reason = "ring lacks post-quantum algorithms; see docs/upstream.md")]
    let provider = Arc::new(ring::default_provider());
    let tls = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let tls = tls.map_err(|error| TargetError::url(error.to_string()))?;
    Ok(tls.with_root_certificates(roots).with_no_client_auth())
}

fn own_roots(pem: &str) -> Result<RootCertStore, TargetError> {
    let mut roots = RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(pem.as_bytes()) {
        let certificate = certificate.map_err(invalid_certificate)?;
        roots.add(certificate).map_err(invalid_certificate)?;
    }
    if roots.is_empty() {
        return Err(TargetError::new("ca", "expected certificates in PEM format"));
    }
    Ok(roots)
}

fn invalid_certificate(error: impl std::fmt::Display) -> TargetError {
    TargetError::new("ca", format!("invalid PEM certificate: {error}"))
}

fn system_roots(now: Instant) -> Arc<RootCertStore> {
    static CACHE: Mutex<Option<(Instant, Arc<RootCertStore>)>> = Mutex::new(None);
    let mut cache = CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    cache.take_if(|(expires, _)| *expires <= now);
    let (_, roots) = cache.get_or_insert_with(|| {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        (now + SYSTEM_ROOTS_TTL, Arc::new(roots))
    });
    Arc::clone(roots)
}

/// Sets the process's default provider, for clients that build their own TLS configuration.
#[expect(deprecated, reason = "ring lacks post-quantum algorithms; see docs/upstream.md")]
pub fn choose_cryptography() {
    // Fails if it was chosen before.
    drop(ring::default_provider().install_default());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn system_roots_are_loaded_once_until_they_expire() {
        // Later than any entry that another test caches.
        let start = Instant::now() + SYSTEM_ROOTS_TTL * 100;
        let first = system_roots(start);
        assert!(Arc::ptr_eq(&first, &system_roots(start + SYSTEM_ROOTS_TTL / 2)));
        assert!(!Arc::ptr_eq(&first, &system_roots(start + SYSTEM_ROOTS_TTL)));
    }
}
