//! One process of the plain design: a samod repository with file storage and one document, `{policies: {ID: payload}}`.
//!
//! The publisher prints its address and the document's ID, then reads one JSON request per line. Both roles print their number of
//! policies after each update, and exit when their input ends. Documents are accessed outside the async runtime, as samod advises.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use automerge::transaction::Transactable as _;
use automerge::{Automerge, ObjId, ObjType, ROOT, ReadDoc as _};
use futures::future::BoxFuture;
use futures::{FutureExt as _, StreamExt as _};
use samod::storage::TokioFilesystemStorage;
use samod::{
    AcceptorHandle, BackoffConfig, DialError, Dialer, DocHandle, Repo, SearchState, Transport, Url,
};
use serde_json::Value;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

/// The first argument that makes this program a peer.
pub const COMMAND: &str = "--peer";

pub fn run(args: &[String]) -> anyhow::Result<()> {
    let runtime = Runtime::new()?;
    let load = |dir: &str| {
        let builder = Repo::builder(runtime.handle().clone());
        runtime.block_on(builder.with_storage(TokioFilesystemStorage::new(dir)).load())
    };
    match args {
        [dir] => publish(&runtime, &load(dir)),
        [dir, address, document] => receive(&runtime, &load(dir), address.parse()?, document),
        _ => bail!("usage: plain {COMMAND} DIR [ADDRESS DOCUMENT]"),
    }
}

fn publish(runtime: &Runtime, repo: &Repo) -> anyhow::Result<()> {
    let mut document = Automerge::new();
    let mut transaction = document.transaction();
    let policies = transaction.put_object(ROOT, "policies", ObjType::Map)?;
    transaction.commit();
    let handle = runtime.block_on(repo.create(document))?;

    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0"))?;
    let address = listener.local_addr()?;
    runtime.spawn(accept(listener, repo.make_acceptor(url(address))?));
    println!("{address} {}", handle.document_id());

    for line in std::io::stdin().lines() {
        let publications = match serde_json::from_str(&line?)? {
            Value::Array(batch) => batch,
            single => vec![single],
        };
        // One call for the whole batch, so that samod syncs and stores it together.
        let count = handle.with_document(|document| {
            for publication in &publications {
                add_policy(document, &policies, &publication["payload"])?;
            }
            anyhow::Ok(count_policies(document))
        })?;
        println!("{count}");
    }
    Ok(())
}

fn receive(
    runtime: &Runtime,
    repo: &Repo,
    publisher: SocketAddr,
    document: &str,
) -> anyhow::Result<()> {
    std::thread::spawn(|| {
        let _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
        std::process::exit(0);
    });
    let _dialer = repo.dial(BackoffConfig::default(), Arc::new(NoDelayDialer(publisher)))?;
    let handle = runtime.block_on(wait_for_document(repo, document))?;
    let mut changes = handle.changes();
    loop {
        println!("{}", handle.with_document(|document| count_policies(document)));
        runtime.block_on(changes.next()).context("the repository has stopped")?;
    }
}

/// `Repo::find` sometimes reports the document as unavailable just after dialing. A search continues until it arrives.
async fn wait_for_document(repo: &Repo, id: &str) -> anyhow::Result<DocHandle> {
    let (mut state, mut updates) = repo.search(id.parse()?)?;
    loop {
        if let SearchState::Found(handle) = state {
            return Ok(handle);
        }
        state = updates.next().await.context("the repository has stopped")?;
    }
}

/// Each publication is its own change, as in Fasti. Strings are scalars, which cost less than collaborative text.
fn add_policy(document: &mut Automerge, policies: &ObjId, payload: &Value) -> anyhow::Result<()> {
    let id = payload["policy_id"].as_str().context("a publication has no policy_id")?;
    let mut transaction = document.transaction();
    let policy = transaction.put_object(policies, id, ObjType::Map)?;
    for (name, value) in payload.as_object().into_iter().flatten() {
        match (value.as_str(), value.as_i64()) {
            (Some(text), _) => transaction.put(&policy, name, text)?,
            (_, Some(number)) => transaction.put(&policy, name, number)?,
            _ => bail!("{name} is neither a string nor an integer"),
        }
    }
    transaction.commit();
    Ok(())
}

/// Every change but the first adds one policy. Counting the map's keys would add a scan to samod's time.
fn count_policies(document: &Automerge) -> u64 {
    document.stats().num_changes.saturating_sub(1)
}

async fn accept(listener: TcpListener, acceptor: AcceptorHandle) -> anyhow::Result<()> {
    loop {
        let (stream, _) = listener.accept().await?;
        acceptor.accept(transport(stream)?)?;
    }
}

/// Like samod's `TcpDialer`, which leaves Nagle's algorithm on. Fasti turns it off, because it delays small messages.
struct NoDelayDialer(SocketAddr);

impl Dialer for NoDelayDialer {
    type Error = Infallible;

    fn url(&self) -> Url {
        url(self.0)
    }

    fn connect(&self) -> BoxFuture<'static, Result<Transport, DialError<Infallible>>> {
        let connecting = TcpStream::connect(self.0);
        connecting.map(|stream| stream.and_then(transport).map_err(DialError::transient)).boxed()
    }
}

fn transport(stream: TcpStream) -> std::io::Result<Transport> {
    stream.set_nodelay(true)?;
    Ok(Transport::from_tokio_io(stream))
}

fn url(address: SocketAddr) -> Url {
    Url::parse(&format!("tcp://{address}")).expect("a socket address is a valid host and port")
}
