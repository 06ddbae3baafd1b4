//! The HTTPS certificate: the operator's, or a self-signed one in the data directory. The node reloads it when its
//! files change, so a renewal needs no restart.

use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::SystemTime;
use std::{fs, io};

use rcgen::{CertificateParams, DnType, ExtendedKeyUsagePurpose, KeyPair};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::pki_types::pem::{Error as PemError, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::{ClientHello, ParsedCertificate, ResolvesServerCert, ServerConfig};
use rustls::sign::CertifiedKey;
use rustls::{CertificateError, RootCertStore};
use zeroize::Zeroizing;

use super::error::TlsError;
use crate::folder::pin::{fingerprint, provider};
use crate::folder::write_private;

/// The files of a node's own certificate.
const OWN_CERTIFICATE: &str = "http.crt";
const OWN_KEY: &str = "http.key";

/// A certificate with its key, as they are in two files.
pub(crate) struct Certificate {
    files: Files,
    current: RwLock<Current>,
}

#[derive(Clone)]
struct Files {
    certificate: PathBuf,
    key: PathBuf,
}

struct Current {
    stamps: Stamps,
    key: Arc<CertifiedKey>,
    /// The stamps of the invalid files that were last logged, so that each is logged once.
    unusable: Option<Stamps>,
}

/// The modification time and size of the certificate and of the key, which show when they are replaced.
type Stamps = [Option<(SystemTime, u64)>; 2];

impl Certificate {
    /// Loads the operator's certificate and key from PEM files.
    pub(crate) fn load(certificate: &Path, key: &Path) -> Result<Arc<Self>, TlsError> {
        Self::of(Files { certificate: certificate.to_owned(), key: key.to_owned() })
    }

    /// Loads the node's self-signed certificate. Creates one, with the same key if there is one, if it is missing or lacks one
    /// of `names`. It never expires, because clients trust this exact certificate and no issuer.
    pub(crate) fn own(dir: &Path, names: &[String]) -> Result<Arc<Self>, TlsError> {
        let files = Files { certificate: dir.join(OWN_CERTIFICATE), key: dir.join(OWN_KEY) };
        if files.certificate.exists()
            && files.key.exists()
            && let Ok(found) = Self::of(files.clone())
            && names.iter().all(|name| has_name(&found.der(), name))
        {
            return Ok(found);
        }
        make(dir, &files, names)?;
        let made = Self::of(files)?;
        tracing::warn!(
            fingerprint = made.fingerprint_for_people(),
            ?names,
            "created a self-signed HTTPS certificate; clients on other machines must trust {OWN_CERTIFICATE} from the data \
             directory"
        );
        Ok(made)
    }

    /// Fails if [`Self::own`] would fail on its key or on these names. Writes nothing.
    pub(crate) fn check_own(dir: &Path, names: &[String]) -> Result<(), TlsError> {
        own_key(&dir.join(OWN_KEY))?;
        CertificateParams::new(names).map(drop).map_err(TlsError::InvalidName)
    }

    fn of(files: Files) -> Result<Arc<Self>, TlsError> {
        let current = RwLock::new(files.read()?);
        Ok(Arc::new(Self { files, current }))
    }

    /// How the HTTP server uses it: TLS 1.2 and 1.3, HTTP/1.1.
    pub(crate) fn server_config(self: &Arc<Self>) -> Result<Arc<ServerConfig>, TlsError> {
        let mut config = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_cert_resolver(Arc::clone(self) as Arc<dyn ResolvesServerCert>);
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Arc::new(config))
    }

    /// Reloads the files if they have changed, and returns whether it did. An invalid pair is retried at the next call,
    /// because only one of the files may have been replaced so far.
    pub(crate) fn renew(&self) -> bool {
        let seen = self.current.read().unwrap_or_else(PoisonError::into_inner).stamps;
        let stamps = self.files.stamps();
        if stamps == seen {
            return false;
        }
        match self.files.read() {
            Ok(current) => {
                *self.current.write().unwrap_or_else(PoisonError::into_inner) = current;
                tracing::info!(
                    fingerprint = self.fingerprint_for_people(),
                    "reloaded the HTTPS certificate"
                );
                true
            }
            Err(error) => {
                let mut current = self.current.write().unwrap_or_else(PoisonError::into_inner);
                if current.unusable.replace(stamps) != Some(stamps) {
                    let error = format!("{:#}", anyhow::Error::from(error));
                    tracing::warn!(
                        error,
                        "the new HTTPS certificate is invalid; still using the old one"
                    );
                }
                false
            }
        }
    }

    /// SHA-256 of the certificate, in hex.
    pub(crate) fn fingerprint(&self) -> String {
        hex::encode(fingerprint(&self.der()))
    }

    /// As browsers and `openssl x509 -fingerprint -sha256` show it.
    pub(crate) fn fingerprint_for_people(&self) -> String {
        fingerprint(&self.der()).map(|byte| format!("{byte:02X}")).join(":")
    }

    /// When the first certificate in the chain expires, in Unix milliseconds. `None` if none ever does.
    pub(crate) fn expires(&self) -> Option<i64> {
        self.key().cert.iter().filter_map(not_after).min()
    }

    fn der(&self) -> CertificateDer<'static> {
        self.key().cert[0].clone()
    }

    fn key(&self) -> Arc<CertifiedKey> {
        Arc::clone(&self.current.read().unwrap_or_else(PoisonError::into_inner).key)
    }
}

/// When the first of some certificates in PEM expires, in Unix milliseconds.
pub(super) fn first_expiry(pem: &str) -> Option<i64> {
    CertificateDer::pem_slice_iter(pem.as_bytes()).filter_map(|der| not_after(&der.ok()?)).min()
}

/// rustls has no accessor for the date, but reports it when it verifies a certificate at a later time.
fn not_after(certificate: &CertificateDer<'_>) -> Option<i64> {
    /// The year 3000. The node's own certificate is valid beyond it.
    const FAR_FUTURE: std::time::Duration = std::time::Duration::from_secs(32_503_680_000);
    let result = verify_server_cert_signed_by_trust_anchor(
        &ParsedCertificate::try_from(certificate).ok()?,
        &RootCertStore::empty(),
        &[],
        UnixTime::since_unix_epoch(FAR_FUTURE),
        provider().signature_verification_algorithms.all,
    );
    match result {
        Err(rustls::Error::InvalidCertificate(CertificateError::ExpiredContext {
            not_after,
            ..
        })) => i64::try_from(not_after.as_secs() * 1000).ok(),
        _ => None,
    }
}

impl ResolvesServerCert for Certificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.key())
    }
}

impl std::fmt::Debug for Certificate {
    /// Without the key.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Certificate({})", self.files.certificate.display())
    }
}

impl Files {
    fn stamps(&self) -> Stamps {
        [&self.certificate, &self.key].map(|path| {
            let metadata = fs::metadata(path).ok()?;
            Some((metadata.modified().ok()?, metadata.len()))
        })
    }

    fn read(&self) -> Result<Current, TlsError> {
        // The stamps come first, so that a change during the read causes another reload.
        let stamps = self.stamps();
        let certificate = self.certificate.clone();
        let key = self.key.clone();
        let bytes = fs::read(&certificate)
            .map_err(|error| TlsError::ReadCertificate(certificate.clone(), error))?;
        let chain = CertificateDer::pem_slice_iter(&bytes).collect::<Result<Vec<_>, _>>();
        let chain = match chain {
            Ok(chain) if !chain.is_empty() => chain,
            Ok(_) | Err(PemError::NoItemsFound) => {
                return Err(TlsError::NoCertificate(certificate));
            }
            Err(_) => return Err(TlsError::DamagedCertificate(certificate)),
        };
        let bytes =
            Zeroizing::new(fs::read(&key).map_err(|error| TlsError::ReadKey(key.clone(), error))?);
        let secret = match PrivateKeyDer::from_pem_slice(&bytes) {
            Ok(secret) => secret,
            Err(PemError::NoItemsFound) => return Err(TlsError::NoKey(key)),
            Err(_) => return Err(TlsError::DamagedKey(key)),
        };
        let Ok(secret) = provider().key_provider.load_private_key(secret) else {
            return Err(TlsError::UnsupportedKey(key));
        };

        let pair = CertifiedKey::new(chain, secret);
        match pair.keys_match() {
            Ok(()) => {}
            Err(rustls::Error::InconsistentKeys(_)) => {
                return Err(TlsError::Mismatch { certificate, key });
            }
            Err(error) => return Err(TlsError::UnsupportedCertificate(certificate, error)),
        }
        warn_of_dates(&pair.cert[0], &self.certificate);
        warn_if_public(&self.key);
        Ok(Current { stamps, key: Arc::new(pair), unusable: None })
    }
}

fn warn_of_dates(certificate: &CertificateDer<'_>, path: &Path) {
    let path = path.display();
    match date_problem(certificate) {
        Some(CertificateError::Expired | CertificateError::ExpiredContext { .. }) => {
            tracing::warn!(
                "the certificate {path} has expired, and clients will refuse it: renew it"
            );
        }
        Some(CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. }) => {
            tracing::warn!(
                "the certificate {path} is not valid yet, and clients will refuse it: check this machine's clock"
            );
        }
        _ => {}
    }
}

/// The error from verifying a certificate without any trusted issuer. rustls checks the dates before the issuer.
fn date_problem(certificate: &CertificateDer<'_>) -> Option<CertificateError> {
    let parsed = ParsedCertificate::try_from(certificate).ok()?;
    let no_issuers = RootCertStore::empty();
    let algorithms = provider().signature_verification_algorithms.all;
    let now = UnixTime::now();
    match verify_server_cert_signed_by_trust_anchor(&parsed, &no_issuers, &[], now, algorithms) {
        Err(rustls::Error::InvalidCertificate(problem)) => Some(problem),
        _ => None,
    }
}

fn warn_if_public(key: &Path) {
    #[cfg(unix)]
    {
        use std::os::unix::fs::MetadataExt as _;
        if fs::metadata(key).is_ok_and(|metadata| metadata.mode() & 0o007 != 0) {
            let key = key.display();
            tracing::warn!(
                "all users on this machine can read or change the key {key}: chmod o= {key}"
            );
        }
    }
}

fn has_name(certificate: &CertificateDer<'_>, name: &str) -> bool {
    let (Ok(parsed), Ok(name)) =
        (ParsedCertificate::try_from(certificate), ServerName::try_from(name))
    else {
        return false;
    };
    verify_server_name(&parsed, &name).is_ok()
}

fn own_key(path: &Path) -> Result<Option<KeyPair>, TlsError> {
    let read = || {
        let text = Zeroizing::new(fs::read_to_string(path)?);
        KeyPair::from_pem(&text).map_err(io::Error::other)
    };
    path.exists()
        .then(read)
        .transpose()
        .map_err(|error| TlsError::SelfSignedKey(path.into(), error))
}

/// Creates a self-signed certificate. It reuses an existing key, so clients that trust that key keep working.
fn make(dir: &Path, files: &Files, names: &[String]) -> Result<(), TlsError> {
    let key = if let Some(key) = own_key(&files.key)? {
        key
    } else {
        let key = KeyPair::generate()?;
        write_private(dir, OWN_KEY, &Zeroizing::new(key.serialize_pem()))
            .map_err(|error| TlsError::Write(files.key.clone(), error))?;
        key
    };
    let mut params = CertificateParams::new(names).map_err(TlsError::InvalidName)?;
    params.distinguished_name.push(DnType::CommonName, "Fasti");
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    let certificate = params.self_signed(&key)?;
    write_private(dir, OWN_CERTIFICATE, &certificate.pem())
        .map_err(|error| TlsError::Write(files.certificate.clone(), error))
}
