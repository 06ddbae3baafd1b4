//! Lower bounds for the comparison with NATS.
//!
//! Latency: a relay that only signs, verifies, syncs and forwards. Throughput: the core and the database, each alone.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::Instant;

use fasti_base::ids::{NetworkId, OfficeId};
use fasti_replication::log::entry::{Ed25519, Signer, Verifier as _};
use fasti_store::{Meta, Store};
use serde_json::{Value, json};

use crate::in_process;
use crate::network::{BURST, PUBLISHES, percentiles, round};

/// About the size of a publication.
const MESSAGE_BYTES: usize = 512;
const BLOCK_BYTES: usize = 4096;

/// The p50 in milliseconds from a request until every receiver reports it durable. Each node is one thread.
pub(crate) fn relay(receivers: usize) -> anyhow::Result<Value> {
    let (signer, hash) = (Signer::from_seed(&[1; 32]), [2; 32]);
    let (office, signature) = (signer.office(), signer.sign(&hash));
    let (mut client, origin) = socket_pair()?;
    let mut times = thread::scope(|scope| {
        let (mut links, mut followers) = (Vec::new(), Vec::new());
        for _ in 0..receivers {
            let ((link, input), (output, follower)) = (socket_pair()?, socket_pair()?);
            let verify = move || assert!(Ed25519.verify(&office, &hash, &signature));
            scope.spawn(move || forward(input, verify, vec![output]));
            links.push(link);
            followers.push(follower);
        }
        let sign = move || _ = std::hint::black_box(signer.sign(&hash));
        scope.spawn(move || forward(origin, sign, links));
        let (mut message, mut times) = ([0; MESSAGE_BYTES], Vec::new());
        for _ in 0..PUBLISHES {
            let start = Instant::now();
            client.write_all(&message)?;
            followers.iter_mut().try_for_each(|follower| follower.read_exact(&mut message))?;
            times.push(start.elapsed());
        }
        // Ends the threads.
        drop(client);
        io::Result::Ok(times)
    })?;
    Ok(percentiles(&mut times)["p50"].take())
}

/// A receiver's time per publication in the core without a disk, and in the database without the core. The rate
/// assumes that all nodes do only this, on all processors.
pub(crate) fn burst(receivers: usize) -> anyhow::Result<Value> {
    let (in_core, commits) = in_process::receive_burst(BURST)?;
    let directory = tempfile::tempdir()?;
    let meta =
        Meta { network: NetworkId([0; 32]), office: OfficeId([0; 32]), name: "Floor".into() };
    let store = Store::create(directory.path(), &meta, &[], &[])?;
    let start = Instant::now();
    commits.iter().try_for_each(|writes| store.commit(writes))?;
    let [core, database] = [in_core, start.elapsed()].map(|time| time.as_secs_f64() / BURST as f64);
    let processors = thread::available_parallelism()?.get() as f64;
    Ok(json!({
        "core_micros": round(core * 1e6),
        "database_micros": round(database * 1e6),
        "events_per_second": (processors / (receivers + 1) as f64 / (core + database)).round(),
    }))
}

/// Makes each message durable in an allocated block, as the journal does, and then passes it on.
fn forward(mut input: TcpStream, work: impl Fn(), mut outputs: Vec<TcpStream>) -> io::Result<()> {
    let mut journal = allocated_file()?;
    let mut block = [0; BLOCK_BYTES];
    loop {
        input.read_exact(&mut block[..MESSAGE_BYTES])?;
        work();
        journal.write_all(&block)?;
        journal.sync_data()?;
        outputs.iter_mut().try_for_each(|output| output.write_all(&block[..MESSAGE_BYTES]))?;
    }
}

fn allocated_file() -> io::Result<File> {
    let mut file = tempfile::tempfile()?;
    (0..PUBLISHES).try_for_each(|_| file.write_all(&[0; BLOCK_BYTES]))?;
    file.sync_data()?;
    file.rewind()?;
    Ok(file)
}

fn socket_pair() -> io::Result<(TcpStream, TcpStream)> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let pair = (TcpStream::connect(listener.local_addr()?)?, listener.accept()?.0);
    pair.0.set_nodelay(true)?;
    pair.1.set_nodelay(true)?;
    Ok(pair)
}
