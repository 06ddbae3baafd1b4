//! `node.json`, through which local clients find the running node. It contains the token, so only its owner can read
//! it.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// The contents of `node.json` in the data directory: the running node's addresses and API token.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeFile {
    /// The HTTP API's URL, such as `http://127.0.0.1:8377`.
    pub http: String,
    /// The API's Unix socket, for the command line. It is in the data directory, so other users cannot bind it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub socket: Option<PathBuf>,
    /// The URL for users on other machines, with the configured host name, such as `https://calendar.example.org`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// For HTTPS, the SHA-256 fingerprint of the only certificate to trust, in hex.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<String>,
    /// The operator's bearer token.
    pub token: String,
    /// The multiaddresses at which other offices reach the node.
    pub listen: Vec<String>,
    /// The node's process ID.
    pub pid: u32,
}

impl NodeFile {
    /// Reads `node.json` from a data directory.
    ///
    /// # Errors
    /// If the file is unreadable or invalid. [`io::ErrorKind::NotFound`] usually means that no node is running there,
    /// or that it runs without HTTP.
    pub fn read(dir: &Path) -> io::Result<Self> {
        Ok(serde_json::from_slice(&fs::read(path(dir))?)?)
    }

    /// Replaces `node.json` atomically. Only its owner can read the new file.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn write(&self, dir: &Path) -> io::Result<()> {
        let temporary = dir.join("node.json.new");
        // A file left by a crash may be readable by others, and permissions are set only on new files.
        match fs::remove_file(&temporary) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let mut file = create_private(&temporary)?;
        file.write_all(&serde_json::to_vec_pretty(self)?)?;
        file.sync_all()?;
        fs::rename(temporary, path(dir))
    }

    /// Removes `node.json`. The node calls this when it stops.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn remove(dir: &Path) -> io::Result<()> {
        fs::remove_file(path(dir))
    }
}

impl std::fmt::Debug for NodeFile {
    /// Without the token.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NodeFile")
            .field("http", &self.http)
            .field("pid", &self.pid)
            .finish_non_exhaustive()
    }
}

fn path(dir: &Path) -> PathBuf {
    dir.join("node.json")
}

pub(crate) fn create_private(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.open(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_replaced_at_once_and_private() {
        let dir = tempfile::tempdir().unwrap();
        let absent = NodeFile::read(dir.path()).unwrap_err();
        assert_eq!(absent.kind(), io::ErrorKind::NotFound);
        fs::write(dir.path().join("node.json.new"), "left by a crash").unwrap();
        let mut file = NodeFile {
            http: "http://127.0.0.1:1".into(),
            socket: None,
            address: None,
            certificate: None,
            token: "t".into(),
            listen: Vec::new(),
            pid: 1,
        };
        for pid in [1, 2] {
            file.pid = pid;
            file.write(dir.path()).unwrap();
            assert_eq!(NodeFile::read(dir.path()).unwrap(), file);
        }
        #[cfg(unix)]
        {
            let metadata = fs::metadata(dir.path().join("node.json")).unwrap();
            assert_eq!(
                std::os::unix::fs::PermissionsExt::mode(&metadata.permissions()) & 0o777,
                0o600
            );
        }
        assert!(!format!("{file:?}").contains("token"));
        NodeFile::remove(dir.path()).unwrap();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
