//! A minimal Automerge client: the library's sync protocol inside automerge-repo's WebSocket messages.

use std::net::TcpStream;
use std::time::Duration;

use anyhow::Context as _;
use async_tungstenite::tungstenite::{self, Message, WebSocket};
use automerge::sync::{self, SyncDoc as _};
use automerge::{AutoSerde, Automerge};
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use serde_json::{Value, json};

use super::acts::text;
use crate::cluster::Api;

const TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) struct Client {
    pub(crate) document: Automerge,
    id: String,
    socket: WebSocket<TcpStream>,
    state: sync::State,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Frame {
    r#type: String,
    sender_id: String,
    document_id: String,
    data: ByteBuf,
}

impl Client {
    /// Creates a URL for the network's document at a node, and connects to it.
    pub(crate) fn connect(api: &Api) -> anyhow::Result<Self> {
        let url = api.send("POST", "/v1/automerge/urls", &Value::Null)?;
        let host = api.address().0.trim_start_matches("http://");
        let stream = TcpStream::connect(host)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        let (socket, _) = tungstenite::client(format!("ws://{host}{}", text(&url, "path")), stream)
            .context("cannot open the Automerge URL")?;
        let id = text(&url, "document").replace("automerge:", "");
        let mut client = Self { document: Automerge::new(), id, socket, state: sync::State::new() };
        client.send("join", Vec::new())?;
        client.receive()?;
        Ok(client)
    }

    /// Syncs until the document has an expected value at a JSON pointer, and returns it.
    pub(crate) fn sync_until(
        &mut self,
        pointer: &str,
        is_expected: fn(&Value) -> bool,
    ) -> anyhow::Result<Value> {
        loop {
            if let Some(message) = self.document.generate_sync_message(&mut self.state) {
                self.send("sync", message.encode())?;
            }
            if let Some(value) = json!(AutoSerde::from(&self.document)).pointer(pointer)
                && is_expected(value)
            {
                return Ok(value.clone());
            }
            let message = sync::Message::decode(&self.receive()?.data)?;
            self.document.receive_sync_message(&mut self.state, message)?;
        }
    }

    fn send(&mut self, kind: &str, data: Vec<u8>) -> anyhow::Result<()> {
        let (sender_id, document_id) = ("demo".into(), self.id.clone());
        let frame = Frame { r#type: kind.into(), sender_id, document_id, data: data.into() };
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
