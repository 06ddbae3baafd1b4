//! What tests and measurements need beside a cluster of real nodes.

mod dav;
mod dovecot;
mod load;
mod mail;
pub mod mocks;
#[cfg(target_os = "linux")]
pub mod netns;
mod ports;
mod radicale;
mod servers;

use std::path::Path;

use anyhow::Context as _;
pub use fasti_node::cluster::{
    Api, Cluster, Fasti, Node, Said, Stream, StreamEvent, System, Taken, wait_for,
};

pub use dav::{Dav, DavAnswer};
pub use dovecot::OAuthDovecot;
pub use load::{Answered, Load};
pub use mail::MailServers;
pub use ports::{closed_origin, free_port};
pub use radicale::Radicale;
pub use servers::{DavServer, Service, StandIn};

/// The repository's `tests` directory, which holds fixtures and server scripts.
pub fn tests_dir() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// The binary under test: `FASTI_INSTALLED`, or else the one that Cargo built with the tests.
///
/// Its outbound proxy refuses connections, and only loopback bypasses it. A connector that ignored a mock's address therefore
/// could not connect to the real service.
pub fn fasti() -> Fasti {
    let program = std::env::var_os("FASTI_INSTALLED")
        .or_else(|| std::env::var_os("CARGO_BIN_EXE_fasti"))
        .expect("run the tests through Cargo, or set FASTI_INSTALLED");
    Fasti::new(program).with_env("FASTI_PROXY", &closed_origin())
}

/// The same, with nodes whose links can be cut, and whose core can be made to panic.
pub fn fasti_with_faults() -> Fasti {
    fasti().with_env("FASTI_FAULTS", "1")
}

/// What a call prints, which must do what it is asked to.
#[track_caller]
pub fn says(dir: &Path, args: &[&str]) -> String {
    let out = fasti().prints(dir, args);
    assert!(!out.contains('\u{1b}'), "colours where nobody sees them: {out}");
    out
}

/// Edits an approved policy. The call must succeed and say that the change is pending.
///
/// # Panics
/// If it does not.
#[track_caller]
pub fn edits_approved(dir: &Path, args: &[&str]) {
    warns(dir, args, "is pending");
}

/// Returns the output of a call that must succeed with a warning.
///
/// # Panics
/// If it fails, or its warnings lack these words.
#[track_caller]
pub fn warns(dir: &Path, args: &[&str], words: &str) -> String {
    match fasti().says(dir, args) {
        Ok(Said { status: 0, out, err }) if err.contains(words) => out,
        said => panic!("fasti {}: expected the warning {words:?}: {said:?}", args.join(" ")),
    }
}

/// A call must fail with status 1 and these words, and print nothing else.
///
/// # Panics
/// If it doesn't.
#[track_caller]
pub fn refuses(dir: &Path, args: &[&str], words: &str) {
    match fasti().says(dir, args) {
        Ok(Said { status: 1, out, err }) if out.is_empty() && err.contains(words) => {}
        said => panic!("fasti {}: expected {words:?}: {said:?}", args.join(" ")),
    }
}

/// Whether a file in a folder has this text, as it is.
///
/// # Panics
/// If the folder can't be read.
pub fn has(folder: &Path, text: &str) -> bool {
    let files = std::fs::read_dir(folder).expect("the folder is there");
    files.map(|file| file.expect("the folder can be read").path()).any(|path| match path.is_dir() {
        true => has(&path, text),
        // A store goes on in another file now and then.
        false => std::fs::read(path)
            .is_ok_and(|bytes| memchr::memmem::find(&bytes, text.as_bytes()).is_some()),
    })
}

impl Dav {
    /// Of a node's calendar `default`, for a person who is added for it.
    ///
    /// # Errors
    /// If the node refuses that.
    pub fn of(node: &Node, person: &str) -> anyhow::Result<Self> {
        let said = node.call(&["user", "add", person, "--role", "editor", "--json"])?;
        let said: serde_json::Value = serde_json::from_str(&said)?;
        let password = said["password"].as_str().context("a password")?;
        let base = format!("{}/dav/calendars/default/", node.api().address().0);
        Ok(Self::new(&base, person, password))
    }
}
