//! An SMTP server (RFC 5321) that stores the messages that it accepts.

use std::collections::BTreeMap;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::lock;
use crate::mail::invitation_in;

/// The fewest recipients per message that a server must accept (section 4.5.3.1.8).
const RECIPIENTS_MAX: usize = 100;

#[derive(Debug, Default)]
struct State {
    /// Each message with its envelope's recipients.
    messages: Vec<(Vec<String>, Vec<u8>)>,
    /// Reply codes by recipient.
    refusals: BTreeMap<String, u16>,
    delay: Duration,
    recipients_max: Option<usize>,
    hangs_up: bool,
    connections: usize,
    peak_connections: usize,
}

/// Stores all messages in one mailbox. It offers no extensions, TLS or authentication.
#[derive(Debug)]
pub struct SmtpSink {
    address: SocketAddr,
    state: Arc<Mutex<State>>,
}

impl SmtpSink {
    /// Starts a server on a free port.
    ///
    /// # Errors
    /// If no port is available.
    pub fn start() -> anyhow::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let sink = Self { address: listener.local_addr()?, state: Arc::default() };
        let mailbox = Arc::downgrade(&sink.state);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let Some(state) = mailbox.upgrade() else { return };
                std::thread::spawn(move || serve_and_count(&stream, &state));
            }
        });
        Ok(sink)
    }

    /// The URL for `fasti system add`.
    pub fn url(&self) -> String {
        format!("smtp://{}", self.address)
    }

    /// The number of messages received.
    pub fn count(&self) -> usize {
        lock(&self.state).messages.len()
    }

    /// The iCalendar part of each message, in order of arrival.
    pub fn invitations(&self) -> Vec<String> {
        lock(&self.state)
            .messages
            .iter()
            .filter_map(|(_, message)| invitation_in(message))
            .collect()
    }

    /// The whole messages for one recipient, in order of arrival.
    pub fn messages_to(&self, address: &str) -> Vec<Vec<u8>> {
        let state = lock(&self.state);
        let messages = state.messages.iter().filter(|(to, _)| to.iter().any(|to| to == address));
        messages.map(|(_, message)| message.clone()).collect()
    }

    /// The iCalendar parts of those messages, unfolded and with Unix line ends.
    pub fn invitations_to(&self, address: &str) -> Vec<String> {
        let messages = self.messages_to(address);
        let parts = messages.iter().filter_map(|message| invitation_in(message));
        parts.map(|text| text.replace("\r\n", "\n").replace("\n ", "")).collect()
    }

    /// Refuses a recipient with a reply code, or accepts it again.
    pub fn refuse(&self, address: &str, code: Option<u16>) {
        let refusals = &mut lock(&self.state).refusals;
        match code {
            Some(code) => refusals.insert(address.to_owned(), code),
            None => refusals.remove(address),
        };
    }

    /// Delays the acknowledgment of each stored message.
    pub fn delay(&self, delay: Duration) {
        lock(&self.state).delay = delay;
    }

    /// Lowers the limit on the recipients of one message.
    pub fn limit_recipients(&self, max: usize) {
        lock(&self.state).recipients_max = Some(max);
    }

    /// Sets whether to close the connection instead of acknowledging a stored message.
    pub fn hang_up(&self, hangs_up: bool) {
        lock(&self.state).hangs_up = hangs_up;
    }

    /// The highest number of concurrent connections so far.
    pub fn peak_connections(&self) -> usize {
        lock(&self.state).peak_connections
    }
}

impl Drop for SmtpSink {
    fn drop(&mut self) {
        // The listener ends at the first connection after the mailbox is gone.
        self.state = Arc::default();
        let _ = TcpStream::connect(self.address);
    }
}

fn serve(mut stream: &TcpStream, state: &Mutex<State>) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut lines = BufReader::new(stream).lines();
    stream.write_all(b"220 sink\r\n")?;
    let mut recipients = Vec::new();
    while let Some(command) = lines.next().transpose()? {
        if command.eq_ignore_ascii_case("QUIT") {
            break;
        }
        if let Some(address) = command.strip_prefix("RCPT TO:<").and_then(|to| to.strip_suffix('>'))
        {
            let max = lock(state).recipients_max.unwrap_or(RECIPIENTS_MAX);
            let refusal = match lock(state).refusals.get(address) {
                _ if recipients.len() == max => Some(452),
                code => code.copied(),
            };
            if let Some(code) = refusal {
                stream.write_all(format!("{code} Refused\r\n").as_bytes())?;
                continue;
            }
            recipients.push(address.to_owned());
        }
        if command.eq_ignore_ascii_case("DATA") {
            stream.write_all(b"354 Go ahead\r\n")?;
            let mut message = Vec::new();
            loop {
                let line = lines.next().ok_or(io::ErrorKind::UnexpectedEof)??;
                if line == "." {
                    break;
                }
                // Clients double a leading dot (section 4.5.2).
                write!(message, "{}\r\n", line.strip_prefix('.').unwrap_or(&line))?;
            }
            lock(state).messages.push((std::mem::take(&mut recipients), message));
            if lock(state).hangs_up {
                return Err(io::ErrorKind::ConnectionAborted.into());
            }
            let delay = lock(state).delay;
            std::thread::sleep(delay);
        }
        stream.write_all(b"250 OK\r\n")?;
    }
    Ok(())
}

fn serve_and_count(mut stream: &TcpStream, state: &Mutex<State>) -> io::Result<()> {
    {
        let mut state = lock(state);
        state.connections += 1;
        state.peak_connections = state.peak_connections.max(state.connections);
    }
    let served = serve(stream, state);
    // The client may connect again as soon as it has the response.
    lock(state).connections -= 1;
    served.and_then(|()| stream.write_all(b"221 Bye\r\n"))
}
