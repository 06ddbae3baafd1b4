//! The task that tells linked peers which Automerge document this office has derived, so that they can compare it with theirs.

use std::time::{Duration, Instant};

use fasti_api::internal::HeadsReport;
use fasti_api::{Client, NetworkDocument, NetworkState, NetworkStatus};
use fasti_model::command::StatusWithoutConflicts;
use fasti_net::Key;

use super::message::Message;

/// How often it looks for new heads and new links.
const POLL: Duration = Duration::from_secs(5);
/// How often it repeats a report, since a push can be lost.
const REPEAT: Duration = Duration::from_secs(60);

/// The last report.
struct Sent {
    status: NetworkStatus,
    peers: Vec<Key>,
    at: Instant,
}

/// Runs until the node stops.
pub(super) async fn report(document: NetworkDocument, client: Client, net: fasti_net::Handle) {
    let mut last: Option<Sent> = None;
    loop {
        tokio::time::sleep(POLL).await;

        let status = document.status();
        let peers = net.linked();
        let is_known = last.as_ref().is_some_and(|sent| {
            sent.status == status && sent.peers == peers && sent.at.elapsed() < REPEAT
        });
        if is_known || peers.is_empty() || status.state != NetworkState::Current {
            continue;
        }

        let Ok(node) = client.ask(StatusWithoutConflicts).await else { continue };
        let Some(report) = HeadsReport::new(&status, node.frontier, node.entries) else { continue };
        document.note_own_heads(report);

        let frame = Message::Heads(report).encode();
        for peer in &peers {
            net.push(*peer, frame.clone());
        }
        last = Some(Sent { status, peers, at: Instant::now() });
    }
}
