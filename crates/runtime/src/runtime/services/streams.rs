//! Streams backups and proof bundles from a dedicated thread, in chunks and with backpressure.

use std::io::{self, Write};
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::{OwnedMutexGuard, mpsc};

/// The most chunks that wait for the client. Each has at most a few mebibytes.
const CHUNKS_MAX: usize = 2;

/// How long a client may stall. A running backup keeps the store from reusing its freed pages.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Runs `write` on a blocking thread, and returns its output. An error is the last item. `guard` is held until the end.
/// Needs a Tokio runtime.
pub(crate) fn begin(
    what: &'static str,
    guard: OwnedMutexGuard<()>,
    write: impl FnOnce(StreamWriter) -> anyhow::Result<()> + Send + 'static,
) -> mpsc::Receiver<io::Result<Vec<u8>>> {
    let (chunks, receiver) = mpsc::channel(CHUNKS_MAX);
    let runtime = Handle::current();
    runtime.clone().spawn_blocking(move || {
        let _guard = guard;
        if let Err(error) = write(StreamWriter { chunks: chunks.clone(), runtime }) {
            tracing::warn!("{what} was interrupted: {error:#}");
            let _ = chunks.blocking_send(Err(io::Error::other(format!("{error:#}"))));
        }
    });
    receiver
}

/// Sends each write to the client as one chunk.
pub(crate) struct StreamWriter {
    chunks: mpsc::Sender<io::Result<Vec<u8>>>,
    runtime: Handle,
}

impl Write for StreamWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let sent = tokio::time::timeout(STALL_TIMEOUT, self.chunks.send(Ok(bytes.to_vec())));
        match self.runtime.block_on(sent) {
            Ok(Ok(())) => Ok(bytes.len()),
            Ok(Err(_)) => Err(io::Error::other("the client disconnected")),
            Err(_) => Err(io::Error::new(io::ErrorKind::TimedOut, "the client disconnected")),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
