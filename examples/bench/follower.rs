//! An Automerge client that acknowledges changes without applying them, because real clients do not share the node's
//! processors.

use std::net::TcpStream;

use anyhow::Context as _;
use async_tungstenite::tungstenite::{self, Message, WebSocket};
use automerge::Automerge;
use automerge::sync::{self, SyncDoc as _};
use fasti_tests::Api;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use serde_json::Value;

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Frame {
    r#type: String,
    document_id: String,
    data: ByteBuf,
}

pub(crate) struct Follower {
    socket: WebSocket<TcpStream>,
    document: String,
    /// Its last message, which names the heads that it has.
    message: sync::Message,
}

impl Follower {
    /// Connects to the result of `POST /v1/automerge/urls`, and waits for the first sync.
    pub(crate) fn connect(api: &Api, url: &Value) -> anyhow::Result<Self> {
        let (path, document) =
            url["path"].as_str().zip(url["document"].as_str()).context("no URL")?;
        let host = api.address().0.trim_start_matches("http://");
        let stream = TcpStream::connect(host)?;
        stream.set_nodelay(true)?;
        let (socket, _) = tungstenite::client(format!("ws://{host}{path}"), stream)?;
        let message = Automerge::new()
            .generate_sync_message(&mut sync::State::new())
            .context("no message")?;
        let mut follower = Self { socket, document: document.replace("automerge:", ""), message };
        follower.send("join", Vec::new())?;
        follower.receive()?;
        follower.send("sync", follower.message.clone().encode())?;
        follower.next()?;
        Ok(follower)
    }

    /// Waits for a message and acknowledges it.
    fn next(&mut self) -> anyhow::Result<()> {
        let received = sync::Message::decode(&self.receive()?.data)?;
        self.message.have[0].last_sync.clone_from(&received.heads);
        self.message.heads = received.heads;
        self.send("sync", self.message.clone().encode())
    }

    fn send(&mut self, kind: &str, data: Vec<u8>) -> anyhow::Result<()> {
        let frame =
            Frame { r#type: kind.into(), document_id: self.document.clone(), data: data.into() };
        Ok(self.socket.send(Message::binary(cbor4ii::serde::to_vec(Vec::new(), &frame)?))?)
    }

    fn receive(&mut self) -> anyhow::Result<Frame> {
        loop {
            if let Message::Binary(bytes) = self.socket.read()? {
                return Ok(cbor4ii::serde::from_slice(&bytes)?);
            }
        }
    }
}
