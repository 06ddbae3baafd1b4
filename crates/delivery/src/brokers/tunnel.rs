//! A SOCKS5 proxy on loopback (RFC 1928, with the authentication of RFC 1929). It restricts a client that opens its own
//! connections to the addresses that deliveries may use.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use fasti_outbound::dial;
use fasti_outbound::error::{Cause, DeliveryError};
use fasti_outbound::reach::Reach;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet};

/// Limits how long another process that finds the port can hold a connection.
const GREETING_TIMEOUT: Duration = Duration::from_secs(5);

const VERSION: u8 = 5;
const LOGIN: u8 = 2;
const LOGIN_VERSION: u8 = 1;
const CONNECT: u8 = 1;
const SUCCEEDED: u8 = 0;
const FAILED: u8 = 1;
const UNACCEPTABLE: u8 = 0xff;
// The types of address in a request.
const IPV4: u8 = 1;
const DOMAIN: u8 = 3;
const IPV6: u8 = 4;

/// Why the last connection failed, if it did.
type LastProblem = Arc<Mutex<Option<DeliveryError>>>;

/// Closes all connections when it is dropped.
pub(crate) struct Tunnel {
    pub(crate) address: String,
    /// The user and also the password. Only Fasti's own client knows it.
    pub(crate) key: String,
    problem: LastProblem,
    task: JoinHandle<()>,
}

impl Drop for Tunnel {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl Tunnel {
    pub(crate) async fn open(reach: Reach) -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let address = listener.local_addr()?.to_string();
        let mut random = [0; 16];
        getrandom::fill(&mut random).map_err(io::Error::other)?;
        let key = data_encoding::HEXLOWER.encode(&random);

        let problem = LastProblem::default();
        let task = tokio::spawn(accept(listener, reach, key.clone(), Arc::clone(&problem)));
        Ok(Self { address, key, problem, task })
    }

    /// Why the last connection failed. SOCKS5 does not pass the reason to the client.
    pub(crate) fn problem(&self) -> Option<DeliveryError> {
        self.problem.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// Serves each connection in a task, which ends with this one.
async fn accept(listener: TcpListener, reach: Reach, key: String, problem: LastProblem) {
    let mut streams = JoinSet::new();
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            // An error such as too many open files may pass.
            tokio::time::sleep(Duration::from_millis(100)).await;
            continue;
        };
        while streams.try_join_next().is_some() {}
        streams.spawn(serve(stream, reach, key.clone(), Arc::clone(&problem)));
    }
}

async fn serve(
    mut client: TcpStream,
    reach: Reach,
    key: String,
    problem: LastProblem,
) -> io::Result<()> {
    client.set_nodelay(true)?;
    let request = tokio::time::timeout(GREETING_TIMEOUT, greet(&mut client, &key)).await?;
    let (host, port) = request?;

    let dialed = dial(reach, &host, port).await;
    *problem.lock().unwrap_or_else(PoisonError::into_inner) = dialed.as_ref().err().cloned();
    let result = if dialed.is_ok() { SUCCEEDED } else { FAILED };
    // The reply ends with the bound address and port, which the client does not use.
    client.write_all(&[VERSION, result, 0, IPV4, 0, 0, 0, 0, 0, 0]).await?;

    if let Ok(mut server) = dialed {
        tokio::io::copy_bidirectional(&mut client, &mut server).await?;
    }
    Ok(())
}

/// Connects to the first of a host's addresses that answers.
async fn dial(reach: Reach, host: &str, port: u16) -> Result<TcpStream, DeliveryError> {
    let found =
        reach.resolve(host, port).await.map_err(|error| DeliveryError::connect(host, error))?;
    if found.is_empty() {
        return Err(DeliveryError::NoAddress(host.to_owned()));
    }
    let stream =
        dial::first(found, dial::TCP_DELAY, TcpStream::connect).await.map_err(|error| {
            DeliveryError::Unreachable {
                address: format!("{host}:{port}"),
                cause: Cause::of(&error),
            }
        })?;
    // A failure only costs latency.
    drop(stream.set_nodelay(true));
    Ok(stream)
}

/// Authenticates the client, and returns the host and port that it requests.
async fn greet(client: &mut TcpStream, key: &str) -> io::Result<(String, u16)> {
    let invalid = |what: &str| io::Error::new(io::ErrorKind::InvalidData, what.to_owned());
    if client.read_u8().await? != VERSION {
        return Err(invalid("not SOCKS5"));
    }
    let methods = read_counted(client).await?;
    if !methods.contains(&LOGIN) {
        client.write_all(&[VERSION, UNACCEPTABLE]).await?;
        return Err(invalid("no log-in"));
    }
    client.write_all(&[VERSION, LOGIN]).await?;

    let version = client.read_u8().await?;
    let user = read_counted(client).await?;
    let password = read_counted(client).await?;
    if version != LOGIN_VERSION || user != key.as_bytes() || password != key.as_bytes() {
        client.write_all(&[LOGIN_VERSION, FAILED]).await?;
        return Err(invalid("not our client"));
    }
    client.write_all(&[LOGIN_VERSION, SUCCEEDED]).await?;

    let mut request = [0; 4];
    client.read_exact(&mut request).await?;
    let host = match request {
        [VERSION, CONNECT, _, IPV4] => {
            IpAddr::from(Ipv4Addr::from_bits(client.read_u32().await?)).to_string()
        }
        [VERSION, CONNECT, _, DOMAIN] => {
            String::from_utf8(read_counted(client).await?).map_err(|_| invalid("no name"))?
        }
        [VERSION, CONNECT, _, IPV6] => {
            IpAddr::from(Ipv6Addr::from_bits(client.read_u128().await?)).to_string()
        }
        _ => return Err(invalid("not to connect")),
    };
    Ok((host, client.read_u16().await?))
}

/// Reads a length byte, and then that many bytes.
async fn read_counted(client: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; usize::from(client.read_u8().await?)];
    client.read_exact(&mut bytes).await?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What the tunnel answers to a greeting with a key and a request for an address.
    async fn ask(tunnel: &Tunnel, key: &str, to: [u8; 6]) -> io::Result<(TcpStream, u8)> {
        let mut stream = TcpStream::connect(&tunnel.address).await?;
        stream.write_all(&[VERSION, 2, 0, LOGIN]).await?;
        let mut answer = [0; 2];
        stream.read_exact(&mut answer).await?;
        assert_eq!(answer, [VERSION, LOGIN]);
        let key = [&[u8::try_from(key.len()).unwrap()], key.as_bytes()].concat();
        stream.write_all(&[&[LOGIN_VERSION], &*key, &*key].concat()).await?;
        stream.read_exact(&mut answer).await?;
        if answer[1] != SUCCEEDED {
            return Ok((stream, answer[1]));
        }
        stream.write_all(&[&[VERSION, CONNECT, 0, 1], &to[..]].concat()).await?;
        let mut answer = [0; 10];
        stream.read_exact(&mut answer).await?;
        Ok((stream, answer[1]))
    }

    #[tokio::test]
    async fn it_leads_our_client_and_no_other_to_where_it_may_go() {
        let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let [high, low] = server.local_addr().unwrap().port().to_be_bytes();
        let here = [127, 0, 0, 1, high, low];

        let any = Tunnel::open(Reach::Any).await.unwrap();
        let (mut stream, result) = ask(&any, &any.key, here).await.unwrap();
        assert_eq!((result, any.problem()), (SUCCEEDED, None));
        let (mut other, _) = server.accept().await.unwrap();
        stream.write_all(b"ping").await.unwrap();
        let mut got = [0; 4];
        other.read_exact(&mut got).await.unwrap();
        assert_eq!(&got, b"ping");
        drop(any);
        assert_eq!(other.read(&mut got).await.unwrap_or_default(), 0, "closed with the tunnel");

        let public = Tunnel::open(Reach::Public).await.unwrap();
        assert_eq!(ask(&public, &public.key, here).await.unwrap().1, FAILED);
        assert!(public.problem().unwrap().to_string().contains("private address"));
        assert_eq!(ask(&public, "another", here).await.unwrap().1, FAILED);
    }
}
