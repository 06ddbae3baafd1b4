//! Errors that prevent a node from starting or running.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use fasti_base::disk::DiskError;
use fasti_base::error::MalformedBytes;

use crate::folder::DirectoryError;

/// The node did not start. It holds no ports or files afterward.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The data directory or a key file cannot be used.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// The database cannot be opened, for example because another node has it open.
    #[error(transparent)]
    Open(#[from] fasti_store::OpenError),
    /// The database cannot be read.
    #[error(transparent)]
    Read(#[from] DiskError),
    /// The database cannot be written.
    #[error(transparent)]
    Write(#[from] fasti_store::CommitError),
    /// The log cannot be loaded.
    #[error(transparent)]
    Log(#[from] fasti_core::OpenError),
    /// The stored addresses of the first peers cannot be decoded.
    #[error("the stored bootstrap addresses are damaged")]
    DamagedPeers(#[source] MalformedBytes),
    /// The key and the database in this directory belong to different offices.
    #[error("the key in {} belongs to a different office than the database; restore both from the same backup", .0.display())]
    KeyMismatch(PathBuf),
    /// The backup interval is too short.
    #[error("the backup interval must be at least 1s, but is {0:?}")]
    BackupInterval(Duration),
    /// The peer-to-peer network cannot start, for example because its port is in use.
    #[error(transparent)]
    Network(#[from] fasti_net::StartError),
    /// The HTTP server cannot listen at this address.
    #[error(
        "cannot listen for HTTP on {0}, which may be in use by another program or node; choose another address with --http, or any free port with --http 127.0.0.1:0"
    )]
    Bind(SocketAddr, #[source] io::Error),
    /// The certificate for HTTPS cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// `node.json` cannot be written to this directory.
    #[error("cannot write node.json to {}", .0.display())]
    NodeFile(PathBuf, #[source] io::Error),
    /// The office's time zone is not in the IANA database.
    #[error("{0:?} is not an IANA time zone such as America/Denver")]
    UnknownTimeZone(String),
    /// The operating system did not provide a thread, a file descriptor or random bytes.
    #[error("cannot get system resources for the node")]
    System(#[source] io::Error),
    /// The node panicked, which is a bug.
    #[error("the node panicked while starting; please report this bug")]
    Panicked,
}

impl From<fasti_store::ReadError> for StartError {
    fn from(error: fasti_store::ReadError) -> Self {
        Self::Read(error.into())
    }
}

/// The node stopped because of a failure. Acknowledged writes are durable, and it can be started again.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RunError {
    /// The HTTP server failed.
    #[error("the HTTP server failed")]
    Http(#[source] Arc<io::Error>),
    /// The node panicked and could not recover, which is a bug.
    #[error("the node stopped after a panic; start it again, and please report this bug")]
    Panicked,
}

/// The certificate or private key for HTTPS cannot be used. Each path names the file at fault.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TlsError {
    /// The certificate file cannot be read.
    #[error("cannot read the certificate {}: check its path and permissions", .0.display())]
    ReadCertificate(PathBuf, #[source] io::Error),
    /// The file contains no certificate.
    #[error("{} contains no PEM certificate (-----BEGIN CERTIFICATE-----): check --tls-cert", .0.display())]
    NoCertificate(PathBuf),
    /// The certificate's PEM encoding is invalid.
    #[error("the certificate {} is truncated or damaged: copy the whole file again", .0.display())]
    DamagedCertificate(PathBuf),
    /// The certificate's format is not supported.
    #[error("cannot use the certificate {}: have it reissued as X.509 version 3", .0.display())]
    UnsupportedCertificate(PathBuf, #[source] rustls::Error),
    /// The key file cannot be read.
    #[error("cannot read the key {}: check its path and permissions", .0.display())]
    ReadKey(PathBuf, #[source] io::Error),
    /// The file contains no unencrypted private key.
    #[error(
        "{} contains no unencrypted PEM private key: check --tls-key, or remove the passphrase with openssl pkey",
        .0.display()
    )]
    NoKey(PathBuf),
    /// The key's PEM encoding is invalid.
    #[error("the key {} is truncated or damaged: copy the whole file again", .0.display())]
    DamagedKey(PathBuf),
    /// The key's algorithm is not supported.
    #[error("the key {} is damaged or of an unsupported type: use an ECDSA, RSA or Ed25519 key", .0.display())]
    UnsupportedKey(PathBuf),
    /// The key does not belong to the certificate.
    #[error(
        "the key {} does not match the certificate {}: use a matching pair, and put this node's certificate first in a chain",
        key.display(),
        certificate.display()
    )]
    Mismatch {
        /// The certificate file.
        certificate: PathBuf,
        /// The key file.
        key: PathBuf,
    },
    /// The key of the self-signed certificate cannot be loaded.
    #[error("{} is unreadable or damaged; delete it to generate a new one", .0.display())]
    SelfSignedKey(PathBuf, #[source] io::Error),
    /// A host name is not valid in a certificate.
    #[error("invalid name for a certificate; use ASCII (xn--…) in --http-name")]
    InvalidName(#[source] rcgen::Error),
    /// The self-signed certificate cannot be generated.
    #[error("cannot generate a certificate")]
    Generate(#[from] rcgen::Error),
    /// The self-signed certificate or its key cannot be written.
    #[error("cannot write {}", .0.display())]
    Write(PathBuf, #[source] io::Error),
    /// The TLS library rejected the server's settings.
    #[error("cannot set up TLS")]
    Setup(#[from] rustls::Error),
}
