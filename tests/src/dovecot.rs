//! Dovecot's IMAP and submission services, which accept only OAuth access tokens.

use std::fs;
use std::net::TcpStream;
use std::os::unix::fs::{PermissionsExt as _, chown};
use std::process::{Child, Command, Stdio};

use anyhow::Context as _;
use tempfile::TempDir;

use crate::mocks::{SmtpSink, TokenServer};
use crate::{free_port, wait_for};

/// The user and group ID of `nobody`.
const OWNER: u32 = 65534;

/// Has one mailbox, listens on loopback and stops when dropped. Needs root.
#[derive(Debug)]
pub struct OAuthDovecot {
    home: TempDir,
    /// The port for SMTP submission.
    pub smtp: u16,
    /// The port for IMAP.
    pub imap: u16,
    process: Child,
}

impl OAuthDovecot {
    /// Starts a server that offers these SASL mechanisms, checks tokens at `tokens`, and relays mail to `relay`.
    ///
    /// # Errors
    /// If it does not start.
    pub fn start(mechanisms: &str, tokens: &TokenServer, relay: &SmtpSink) -> anyhow::Result<Self> {
        let home = tempfile::tempdir()?;
        fs::set_permissions(home.path(), fs::Permissions::from_mode(0o755))?;
        for folder in ["mail", "mail/new", "mail/cur", "mail/tmp"] {
            fs::create_dir(home.path().join(folder))?;
            chown(home.path().join(folder), Some(OWNER), Some(OWNER))?;
        }
        let (smtp, imap) = (free_port()?, free_port()?);
        let (root, relay, introspection) =
            (home.path().display(), relay.url(), tokens.url("introspect"));
        let relay = relay.rsplit(':').next().unwrap_or_default();
        let oauth = format!(
            "introspection_mode = post\nintrospection_url = {introspection}\nusername_attribute = username\n\
             active_attribute = active\nactive_value = true\n"
        );
        fs::write(home.path().join("oauth.conf"), oauth)?;
        let config = format!(
            "base_dir = {root}/run\nstate_dir = {root}/run\nlog_path = {root}/log\nhostname = mail.example.org\n\
             protocols = imap submission\nlisten = 127.0.0.1\nssl = no\ndisable_plaintext_auth = no\n\
             auth_mechanisms = {mechanisms}\nauth_failure_delay = 0\nauth_verbose = yes\n\
             login_trusted_networks = 127.0.0.1\n\
             default_internal_user = nobody\ndefault_internal_group = nogroup\ndefault_login_user = nobody\n\
             first_valid_uid = 1\nmail_location = maildir:{root}/mail\n\
             submission_relay_host = 127.0.0.1\nsubmission_relay_port = {relay}\n\
             passdb {{\n driver = oauth2\n args = {root}/oauth.conf\n}}\n\
             userdb {{\n driver = static\n args = uid={OWNER} gid={OWNER} home={root}/mail\n}}\n\
             service imap-login {{\n chroot =\n inet_listener imap {{\n port = {imap}\n }}\n \
             inet_listener imaps {{\n port = 0\n }}\n}}\n\
             service submission-login {{\n chroot =\n inet_listener submission {{\n port = {smtp}\n }}\n}}\n\
             service anvil {{\n chroot =\n unix_listener anvil-auth-penalty {{\n mode = 0\n }}\n}}\n"
        );
        fs::write(home.path().join("dovecot.conf"), config)?;
        let mut command = Command::new("/usr/sbin/dovecot");
        command.arg("-F").arg("-c").arg(home.path().join("dovecot.conf"));
        let process = command.stdin(Stdio::null()).stdout(Stdio::null()).spawn();
        let server = Self { process: process.context("Dovecot does not start")?, home, smtp, imap };
        let is_listening = |port: &u16| TcpStream::connect(("127.0.0.1", *port)).is_ok();
        wait_for("Dovecot", || Ok([smtp, imap].iter().all(is_listening)))?;
        Ok(server)
    }

    /// Puts a message into the mailbox.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn receive(&self, name: &str, message: &str) -> anyhow::Result<()> {
        let path = |folder: &str| self.home.path().join("mail").join(folder).join(name);
        fs::write(path("tmp"), message)?;
        chown(path("tmp"), Some(OWNER), Some(OWNER))?;
        Ok(fs::rename(path("tmp"), path("new"))?)
    }

    /// The server's log.
    pub fn log(&self) -> String {
        fs::read_to_string(self.home.path().join("log")).unwrap_or_default()
    }
}

impl Drop for OAuthDovecot {
    fn drop(&mut self) {
        // On SIGTERM it also ends its other processes.
        let _ = Command::new("kill").arg(self.process.id().to_string()).status();
        let _ = self.process.wait();
    }
}
