//! HTTP to servers on a host's loopback interface, through tunnels that no fault affects.

use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io, thread};

use anyhow::{Context as _, ensure};
use fasti_tests::netns;
use serde_json::Value;
use ureq::Agent;
use ureq::http::Request;

const TIMEOUT: Duration = Duration::from_secs(20);
const RESPONSE_BYTES_MAX: u64 = 1 << 30;

/// A client with a timeout, because a paused node accepts connections and never responds.
#[derive(Clone)]
pub(super) struct Client {
    /// The server's address in the test's own namespace.
    pub(super) address: SocketAddr,
    /// The data directory, if the server is a node.
    node_dir: Option<PathBuf>,
    agent: Agent,
}

pub(super) struct Response {
    pub(super) status: u16,
    pub(super) text: String,
}

impl Client {
    /// A client of a server in the test's own namespace.
    pub(super) fn local(address: SocketAddr) -> Self {
        let config = Agent::config_builder().proxy(None).http_status_as_error(false);
        let agent = config.timeout_global(Some(TIMEOUT)).build().new_agent();
        Self { address, node_dir: None, agent }
    }

    pub(super) fn of_port(namespace: &str, port: u16) -> Self {
        Self::local(tunnel(namespace, move || Ok(SocketAddr::from(([127, 0, 0, 1], port)))))
    }

    /// Its address stays the same when the node restarts on another port.
    pub(super) fn of_node(namespace: &str, dir: &Path) -> Self {
        let node_dir = Some(dir.to_owned());
        let dir = dir.to_owned();
        let address = tunnel(namespace, move || {
            Ok(node_setting(&dir, "http")?.trim_start_matches("http://").parse()?)
        });
        Self { node_dir, ..Self::local(address) }
    }

    /// Returns the response, whatever its status.
    pub(super) fn request(&self, method: &str, path: &str, body: &str) -> anyhow::Result<Response> {
        let url = format!("http://{}{path}", self.address);
        let mut request = Request::builder().method(method).uri(url);
        request = request.header("content-type", "application/json");
        if let Some(dir) = &self.node_dir {
            let token = node_setting(dir, "token")?;
            request = request.header("authorization", format!("Bearer {token}"));
        }

        let mut response = self.agent.run(request.body(body)?)?;
        let text = response.body_mut().with_config().limit(RESPONSE_BYTES_MAX).read_to_string()?;
        Ok(Response { status: response.status().as_u16(), text })
    }

    pub(super) fn text(&self, path: &str) -> anyhow::Result<String> {
        let Response { status, text } = self.request("GET", path, "")?;
        ensure!(status == 200, "{path}: {status} {text}");
        Ok(text)
    }

    pub(super) fn get(&self, path: &str) -> anyhow::Result<Value> {
        Ok(serde_json::from_str(&self.text(path)?)?)
    }

    /// The items of all pages of a list. `path` has a query, and `key` names the array in a page.
    pub(super) fn list(&self, path: &str, key: &str) -> anyhow::Result<Vec<Value>> {
        let mut items = Vec::new();
        let mut page = self.get(path)?;
        loop {
            items.append(page[key].as_array_mut().context("a page without items")?);
            let Some(next) = page["next"].as_str() else { return Ok(items) };
            page = self.get(&format!("{path}&after={next}"))?;
        }
    }
}

/// The items of a JSON array, or none for any other value.
pub(super) fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

/// A JSON string, or the empty string for any other value.
pub(super) fn string(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

fn node_setting(dir: &Path, name: &str) -> anyhow::Result<String> {
    let file: Value = serde_json::from_slice(&fs::read(dir.join("node.json"))?)?;
    Ok(string(&file[name]))
}

/// Forwards a new local port to an address in a namespace, as `ssh -L` does. It looks up that address for each connection.
fn tunnel(
    namespace: &str,
    target: impl Fn() -> anyhow::Result<SocketAddr> + Send + 'static,
) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let namespace = namespace.to_owned();

    thread::spawn(move || {
        netns::enter(&namespace).unwrap();
        for client in listener.incoming().flatten() {
            // The client of a stopped server sees its connection close.
            let Ok(target) = target() else { continue };
            let Ok(server) = TcpStream::connect_timeout(&target, TIMEOUT) else { continue };
            forward(client.try_clone().unwrap(), server.try_clone().unwrap());
            forward(server, client);
        }
    });
    address
}

fn forward(mut from: TcpStream, mut to: TcpStream) {
    thread::spawn(move || {
        let _ = to.set_nodelay(true);
        let _ = io::copy(&mut from, &mut to);
        let _ = to.shutdown(Shutdown::Both);
    });
}
