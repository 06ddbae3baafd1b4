//! Gives each of a host's addresses a turn, even if an earlier one drops packets (RFC 8305, section 5).

use std::io;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;

/// The head start of one TCP handshake before the next.
pub const TCP_DELAY: Duration = Duration::from_millis(250);

/// The first connection that succeeds, or else the last error. Each attempt starts when the previous one has failed or
/// has run for `delay`. The caller sets the deadline.
pub async fn first<A, T, E: From<io::Error>, F: Future<Output = Result<T, E>>>(
    addresses: Vec<A>,
    delay: Duration,
    connect: impl Fn(A) -> F,
) -> Result<T, E> {
    let mut waiting = addresses.into_iter();
    let mut running = FuturesUnordered::new();
    let mut failure = io::Error::other("the host name has no IP address").into();
    loop {
        running.extend(waiting.next().map(&connect));
        match tokio::time::timeout(delay, running.next()).await {
            Ok(Some(Ok(connection))) => return Ok(connection),
            Ok(Some(Err(error))) => failure = error,
            // Every attempt has failed.
            Ok(None) => return Err(failure),
            // The running attempts continue beside the next one.
            Err(_) => {}
        }
    }
}

/// The delay that starts all attempts in the first half of a timeout, for handshakes that take several round trips.
pub fn spread(timeout: Duration, addresses: usize) -> Duration {
    timeout / 2 / u32::try_from(addresses.max(1)).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn silent_and_refusing_addresses_do_not_hide_a_working_one() {
        let connect = |address: &'static str| async move {
            match address {
                "silent" => std::future::pending().await,
                "working" => Ok(address),
                _ => Err(io::Error::other(address)),
            }
        };
        let dial = |addresses| first(addresses, Duration::from_millis(1), connect);
        assert_eq!(dial(vec!["silent", "refusing", "silent", "working"]).await.unwrap(), "working");
        assert_eq!(dial(vec!["refusing", "down"]).await.unwrap_err().to_string(), "down");
    }
}
