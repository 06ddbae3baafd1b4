//! An SMTP server (RFC 5321) that accepts every message.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use super::lock;
use crate::mail::invitation_in;

type Messages = Mutex<Vec<Vec<u8>>>;

/// Stores all messages in one mailbox. It offers no extensions, TLS or authentication.
#[derive(Debug)]
pub struct SmtpSink {
    address: SocketAddr,
    messages: Arc<Messages>,
}

impl SmtpSink {
    /// Starts a server on a free port.
    ///
    /// # Errors
    /// If no port is available.
    pub fn start() -> anyhow::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let sink = Self { address: listener.local_addr()?, messages: Arc::default() };
        let mailbox = Arc::downgrade(&sink.messages);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let Some(messages) = mailbox.upgrade() else { return };
                std::thread::spawn(move || serve(&stream, &messages));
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
        lock(&self.messages).len()
    }

    /// The iCalendar part of each message, in order of arrival.
    pub fn invitations(&self) -> Vec<String> {
        lock(&self.messages).iter().filter_map(|message| invitation_in(message)).collect()
    }
}

impl Drop for SmtpSink {
    fn drop(&mut self) {
        // The listener ends at the first connection after the mailbox is gone.
        self.messages = Arc::default();
        let _ = TcpStream::connect(self.address);
    }
}

fn serve(mut stream: &TcpStream, messages: &Messages) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut lines = BufReader::new(stream).lines();
    stream.write_all(b"220 sink\r\n")?;
    while let Some(command) = lines.next().transpose()? {
        if command.eq_ignore_ascii_case("QUIT") {
            return stream.write_all(b"221 Bye\r\n");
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
            lock(messages).push(message);
        }
        stream.write_all(b"250 OK\r\n")?;
    }
    Ok(())
}
