//! Mail servers that are not ours: Postfix takes messages for people at `denver.example.org` and puts them into their
//! mailboxes, where they, and others by Dovecot, read them.

use std::ffi::OsString;
use std::fs;
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context as _, bail};
use mail_parser::{MessageParser, MessagePart};
use tempfile::TempDir;

use crate::wait_for;

/// Where people's mail goes.
const DOMAIN: &str = "denver.example.org";
const PASSWORD: &str = "secret";
/// What Postfix needs for mail that stays on this machine.
const SERVICES: &str = "\
pickup unix n - n 60 1 pickup
cleanup unix n - n - 0 cleanup
qmgr unix n - n 300 1 qmgr
rewrite unix - - n - - trivial-rewrite
bounce unix - - n - 0 bounce
defer unix - - n - 0 bounce
trace unix - - n - 0 bounce
proxymap unix - - n - - proxymap
error unix - - n - - error
retry unix - - n - - error
virtual unix - n n - - virtual
anvil unix - - n - 1 anvil
postlog unix-dgram n - n - 1 postlogd
";

/// Both servers, on free ports of loopback. They end when they are dropped. Both want to be started by root.
#[derive(Debug)]
pub struct MailServers {
    home: TempDir,
    smtp: u16,
    imap: u16,
    dovecot: Child,
}

impl MailServers {
    /// Starts them, with a mailbox for each of these people.
    ///
    /// # Errors
    /// If one of them doesn't start.
    pub fn start(people: &[&str]) -> anyhow::Result<Self> {
        let home = tempfile::tempdir()?;
        // Their processes are other users.
        fs::set_permissions(home.path(), fs::Permissions::from_mode(0o755))?;
        let (smtp, imap) = (crate::free_port()?, crate::free_port()?);
        for folder in ["etc", "spool", "data", "mail", "run"] {
            fs::create_dir(home.path().join(folder))?;
        }
        for (owner, folder) in [("postfix", "data"), ("nobody", "mail")] {
            let folder = home.path().join(folder);
            let changed = Command::new("chown").arg(owner).arg(&folder).status()?;
            if !changed.success() {
                bail!(
                    "{} can't be {owner}'s: the mail servers want to be started by root",
                    folder.display()
                );
            }
        }
        write_postfix(home.path(), smtp, people)?;
        let dovecot = start_dovecot(home.path(), imap)?;
        let servers = Self { home, smtp, imap, dovecot };
        servers.go_on()?;
        wait_for("Dovecot", || Ok(TcpStream::connect(("127.0.0.1", imap)).is_ok()))?;
        Ok(servers)
    }

    /// Starts Postfix where it was killed.
    ///
    /// # Errors
    /// If it doesn't start.
    pub fn go_on(&self) -> anyhow::Result<()> {
        let etc = self.home.path().join("etc");
        let started = Command::new("/usr/sbin/postfix").arg("-c").arg(etc).arg("start").output()?;
        if !started.status.success() {
            bail!("Postfix does not start: {}", String::from_utf8_lossy(&started.stderr));
        }
        wait_for("Postfix", || Ok(TcpStream::connect(("127.0.0.1", self.smtp)).is_ok()))?;
        Ok(())
    }

    /// Kills all of Postfix, as a power cut does.
    pub fn kill(&self) {
        // A process forked after the scan keeps the port open, and takes connections from a restarted Postfix.
        let stopped = wait_for("Postfix to exit", || {
            let pids = self.postfix_pids();
            if !pids.is_empty() {
                // One may have ended by itself.
                Command::new("kill").arg("-KILL").args(&pids).stderr(Stdio::null()).status()?;
            }
            Ok(pids.is_empty())
        });
        // No panic, because `drop` calls this.
        if let Err(error) = stopped {
            eprintln!("{error}");
        }
    }

    fn postfix_pids(&self) -> Vec<OsString> {
        let spool = self.home.path().join("spool");
        let all = fs::read_dir("/proc").into_iter().flatten().flatten();
        // Each of its processes works in the folder of its queue.
        let is_its = |process: &PathBuf| {
            fs::read_link(process.join("cwd")).is_ok_and(|it| it.starts_with(&spool))
        };
        let pids = all.map(|it| it.path()).filter(is_its);
        pids.filter_map(|it| Some(it.file_name()?.to_owned())).collect()
    }

    /// Where messages are sent to.
    pub fn smtp(&self) -> String {
        format!("smtp://127.0.0.1:{}", self.smtp)
    }

    /// Somebody's mailbox, for whoever reads it from afar.
    pub fn imap(&self, person: &str) -> String {
        format!("imap://{person}:{PASSWORD}@127.0.0.1:{}", self.imap)
    }

    /// The folder of somebody's mailbox.
    pub fn folder(&self, person: &str) -> PathBuf {
        self.home.path().join("mail").join(person)
    }

    /// All messages that somebody got, the oldest first.
    pub fn messages(&self, person: &str) -> Vec<Vec<u8>> {
        let folder = self.folder(person);
        let files = ["new", "cur"].into_iter().flat_map(|it| fs::read_dir(folder.join(it)));
        let mut files: Vec<PathBuf> = files.flatten().flatten().map(|it| it.path()).collect();
        // Names begin with the second, and have the microsecond after an M.
        files.sort_by_key(|it| {
            let name = it.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let second = name.split('.').next().and_then(|it| it.parse::<u64>().ok());
            let micros = name.split('M').nth(1).and_then(|it| {
                it.split(|it: char| !it.is_ascii_digit()).next()?.parse::<u64>().ok()
            });
            (second, micros)
        });
        files.iter().filter_map(|file| fs::read(file).ok()).collect()
    }

    /// The invitations among them, as calendar programs get them.
    pub fn invitations(&self, person: &str) -> Vec<String> {
        self.messages(person).iter().filter_map(|it| invitation_in(it)).collect()
    }

    /// Sends a message, as a person's mail program does.
    ///
    /// # Errors
    /// If it isn't taken.
    pub fn send(&self, from: &str, to: &str, message: &str) -> anyhow::Result<()> {
        let etc = self.home.path().join("etc");
        let file = self.home.path().join("message");
        fs::write(&file, message)?;
        let script = "import smtplib, sys; s = smtplib.SMTP('127.0.0.1', int(sys.argv[1])); \
                      s.sendmail(sys.argv[2], [sys.argv[3]], open(sys.argv[4], 'rb').read()); s.quit()";
        let (from, to) = (format!("{from}@{DOMAIN}"), format!("{to}@{DOMAIN}"));
        let sent = Command::new("python3")
            .args(["-c", script, &self.smtp.to_string(), &from, &to])
            .arg(&file)
            .current_dir(etc)
            .status()?;
        if !sent.success() {
            bail!("the message is not taken");
        }
        Ok(())
    }

    /// Marks a person's messages as read, as a mail program does when they are opened.
    ///
    /// # Errors
    /// If Dovecot refuses it.
    pub fn mark_all_read(&self, person: &str) -> anyhow::Result<()> {
        let script = "import imaplib, sys; s = imaplib.IMAP4('127.0.0.1', int(sys.argv[1])); \
                      s.login(sys.argv[2], sys.argv[3]); s.select(); \
                      s.store('1:*', '+FLAGS', r'(\\Seen)'); \
                      assert not s.search(None, 'UNSEEN')[1][0]; s.logout()";
        let args = ["-c", script, &self.imap.to_string(), person, PASSWORD];
        if !Command::new("python3").args(args).status()?.success() {
            bail!("the messages of {person} are not marked as read");
        }
        Ok(())
    }

    /// What Postfix says.
    pub fn log(&self) -> String {
        fs::read_to_string(self.home.path().join("spool/log")).unwrap_or_default()
    }
}

pub(crate) fn invitation_in(message: &[u8]) -> Option<String> {
    let message = MessageParser::default().parse(message)?;
    let is_calendar = |part: &MessagePart<'_>| {
        part.content_type().is_some_and(|it| it.subtype() == Some("calendar"))
    };
    Some(message.parts().find(is_calendar)?.text()?.into_owned())
}

impl Drop for MailServers {
    fn drop(&mut self) {
        self.kill();
        // It ends its other processes.
        let _ = Command::new("kill").arg(self.dovecot.id().to_string()).status();
        let _ = self.dovecot.wait();
    }
}

fn write_postfix(home: &Path, port: u16, people: &[&str]) -> anyhow::Result<()> {
    let shown = home.display();
    let boxes: String = people.iter().map(|it| format!("{it}@{DOMAIN} {it}/\n")).collect();
    fs::write(home.join("etc/people"), boxes)?;
    // After a kill, `postfix start` logs leftover queue files as the postfix user, and fails if it cannot.
    fs::File::create(home.join("spool/log"))?.set_permissions(fs::Permissions::from_mode(0o666))?;
    fs::write(
        home.join("etc/main.cf"),
        format!(
            "compatibility_level = 3.6\nqueue_directory = {shown}/spool\ndata_directory = {shown}/data\n\
             command_directory = /usr/sbin\ndaemon_directory = /usr/lib/postfix/sbin\nmail_owner = postfix\n\
             setgid_group = postdrop\ninet_interfaces = 127.0.0.1\ninet_protocols = ipv4\n\
             myhostname = mail.{DOMAIN}\nmydestination =\nmynetworks = 127.0.0.0/8\n\
             virtual_mailbox_domains = {DOMAIN}\nvirtual_mailbox_base = {shown}/mail\n\
             virtual_mailbox_maps = texthash:{shown}/etc/people\nvirtual_uid_maps = static:65534\n\
             virtual_gid_maps = static:65534\nvirtual_minimum_uid = 1\nmaillog_file = {shown}/spool/log\n\
             maillog_file_prefixes = {shown}\nsmtpd_tls_security_level = none\n\
             smtpd_recipient_restrictions = permit_mynetworks, reject\nsmtpd_client_connection_rate_limit = 0\n"
        ),
    )?;
    let services = format!("127.0.0.1:{port} inet n - n - - smtpd\n{SERVICES}");
    fs::write(home.join("etc/master.cf"), services)?;
    Ok(())
}

fn start_dovecot(home: &Path, port: u16) -> anyhow::Result<Child> {
    let shown = home.display();
    let config = home.join("dovecot.conf");
    fs::write(
        &config,
        format!(
            "base_dir = {shown}/run\nstate_dir = {shown}/run\nlog_path = {shown}/dovecot.log\n\
             protocols = imap\nlisten = 127.0.0.1\nssl = no\ndisable_plaintext_auth = no\n\
             default_internal_user = nobody\ndefault_internal_group = nogroup\n\
             default_login_user = nobody\nfirst_valid_uid = 1\nmail_location = maildir:{shown}/mail/%n\n\
             passdb {{\n driver = static\n args = password={PASSWORD}\n}}\n\
             userdb {{\n driver = static\n args = uid=65534 gid=65534 home={shown}/mail/%n\n}}\n\
             service imap-login {{\n chroot =\n inet_listener imap {{\n port = {port}\n }}\n \
             inet_listener imaps {{\n port = 0\n }}\n}}\nservice anvil {{\n chroot =\n}}\n"
        ),
    )?;
    let mut command = Command::new("/usr/sbin/dovecot");
    command.arg("-F").arg("-c").arg(config).stdin(Stdio::null()).stdout(Stdio::null());
    command.spawn().context("Dovecot does not start")
}
