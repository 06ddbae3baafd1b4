//! A connection that speaks automerge-repo's WebSocket protocol.

use std::net::TcpStream;
use std::time::Duration;

use async_tungstenite::tungstenite::{self, Error, HandshakeError, Message, WebSocket};
use fasti_test_node::TestNode;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use serde_json::Value;

#[derive(Default, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Frame {
    pub(crate) r#type: String,
    sender_id: String,
    document_id: String,
    pub(crate) message: String,
    pub(crate) data: ByteBuf,
}

pub(crate) struct Client {
    pub(crate) socket: WebSocket<TcpStream>,
    /// The node's peer ID.
    pub(crate) peer: String,
    pub(crate) document: String,
}

impl Client {
    /// Fails with the HTTP status.
    pub(crate) fn join(node: &TestNode, url: &Value) -> Result<Self, u16> {
        let mut client = Self::open(node, url)?;
        client.send("join", Vec::new());
        client.peer = client.receive().unwrap().sender_id;
        let (document, _office) = client.peer.split_once('/').unwrap();
        client.document = document.replace("automerge:", "");
        Ok(client)
    }

    /// Opens the WebSocket, and sends nothing.
    pub(crate) fn open(node: &TestNode, url: &Value) -> Result<Self, u16> {
        let stream = TcpStream::connect(node.address).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        let url = format!("ws://{}{}", node.address, url["path"].as_str().unwrap());
        let socket = match tungstenite::client(url, stream) {
            Err(HandshakeError::Failure(Error::Http(response))) => {
                return Err(response.status().as_u16());
            }
            result => result.unwrap().0,
        };
        Ok(Self { socket, peer: String::new(), document: String::new() })
    }

    pub(crate) fn send(&mut self, kind: &str, data: Vec<u8>) {
        let (sender_id, document_id) = ("test".into(), self.document.clone());
        let frame = Frame {
            r#type: kind.into(),
            sender_id,
            document_id,
            data: data.into(),
            ..Frame::default()
        };
        self.socket
            .send(Message::binary(cbor4ii::serde::to_vec(Vec::new(), &frame).unwrap()))
            .unwrap();
    }

    /// Fails with the close code (RFC 6455, section 7.4).
    pub(crate) fn receive(&mut self) -> Result<Frame, u16> {
        // The node sends three pings in a minute.
        for _ in 0..4 {
            match self.socket.read().unwrap() {
                Message::Binary(bytes) => return Ok(cbor4ii::serde::from_slice(&bytes).unwrap()),
                Message::Close(frame) => return Err(frame.unwrap().code.into()),
                _ => {}
            }
        }
        panic!("the node sends only pings");
    }
}
