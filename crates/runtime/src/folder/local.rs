//! The Unix socket through which the command line reaches the running node. Only the data directory's owner can create
//! or use it, so a process that binds a stopped node's TCP port never receives the token.

use std::io::{self, Read as _, Write as _};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ureq::unversioned::resolver::DefaultResolver;
use ureq::unversioned::transport::{
    Buffers, ConnectionDetails, Connector, LazyBuffers, NextTimeout, Transport,
};

/// The socket's file name in the data directory.
const SOCKET: &str = "http.sock";

/// Binds the socket. Only one node at a time can use the directory, so an existing socket file is stale.
pub fn listen(dir: &Path) -> io::Result<(UnixListener, PathBuf)> {
    let path = std::path::absolute(dir)?.join(SOCKET);
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    Ok((UnixListener::bind(&path)?, path))
}

/// The socket's path, if a node listens there.
pub fn live_socket(dir: &Path) -> Option<PathBuf> {
    Some(dir.join(SOCKET)).filter(|path| UnixStream::connect(path).is_ok())
}

/// An agent whose requests all go to that socket, whatever their address.
pub fn agent(socket: &Path, config: ureq::config::Config) -> ureq::Agent {
    let connector = SocketConnector(socket.into());
    ureq::Agent::with_parts(config, connector, DefaultResolver::default())
}

#[derive(Debug)]
struct SocketConnector(Arc<Path>);

impl Connector<()> for SocketConnector {
    type Out = Socket;

    fn connect(
        &self,
        details: &ConnectionDetails<'_>,
        _: Option<()>,
    ) -> Result<Option<Socket>, ureq::Error> {
        let config = details.config;
        let buffers = LazyBuffers::new(config.input_buffer_size(), config.output_buffer_size());
        Ok(Some(Socket { buffers, stream: UnixStream::connect(&self.0)?, is_closed: false }))
    }
}

struct Socket {
    buffers: LazyBuffers,
    stream: UnixStream,
    is_closed: bool,
}

/// Converts an I/O timeout to ureq's own timeout error.
fn map_timeout<T>(done: io::Result<T>, timeout: &NextTimeout) -> Result<T, ureq::Error> {
    use io::ErrorKind::{TimedOut, WouldBlock};
    done.map_err(|error| match error.kind() {
        TimedOut | WouldBlock => ureq::Error::Timeout(timeout.reason),
        _ => error.into(),
    })
}

impl Transport for Socket {
    fn buffers(&mut self) -> &mut dyn Buffers {
        &mut self.buffers
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), ureq::Error> {
        self.stream.set_write_timeout(timeout.not_zero().map(|duration| *duration))?;
        match self.stream.write_all(&self.buffers.output()[..amount]) {
            // A node that does not need the body may respond and close first. Its response can still be read.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => {
                self.is_closed = true;
                Ok(())
            }
            written => map_timeout(written, &timeout),
        }
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, ureq::Error> {
        self.stream.set_read_timeout(timeout.not_zero().map(|duration| *duration))?;
        let amount = map_timeout(self.stream.read(self.buffers.input_append_buf()), &timeout)?;
        self.buffers.input_appended(amount);
        Ok(amount > 0)
    }

    /// A command makes only a few requests in quick succession, and the node keeps idle connections open for longer.
    fn is_open(&mut self) -> bool {
        !self.is_closed
    }
}

impl std::fmt::Debug for Socket {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Socket")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Posts more than the socket buffers to a server that reads only the start, responds and closes.
    fn post_to_early_closer(response: &'static [u8]) -> Result<u16, ureq::Error> {
        let dir = tempfile::tempdir().unwrap();
        let (listener, path) = listen(dir.path()).unwrap();
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            stream.read_exact(&mut [0; 16]).unwrap();
            stream.write_all(response).unwrap();
            stream.shutdown(std::net::Shutdown::Both).unwrap();
            stream
        });
        let config = ureq::Agent::config_builder().proxy(None).build();
        let result = agent(&path, config).post("http://127.0.0.1/").send(vec![0; 4 << 20]);
        server.join().unwrap();
        result.map(|response| response.status().as_u16())
    }

    #[test]
    fn a_response_that_precedes_the_end_of_the_request_is_read() {
        assert_eq!(post_to_early_closer(b"HTTP/1.1 204 No Content\r\n\r\n").unwrap(), 204);
        assert!(post_to_early_closer(b"").is_err());
    }
}
