//! Open apps: stock JavaScript clients of the network's document, which stay connected throughout a history.
//!
//! They run in one Node.js process (`apps.mjs`). This file carries their sync messages to and from the offices.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use fasti_api::testing::NetworkConnection;
use serde_json::{Value, json};

use super::step::Office;
use super::world::{World, items, text};

const SCRIPT: &str = include_str!("apps.mjs");
const ROUNDS_MAX: usize = 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum App {
    /// It is connected to one office.
    At(Office),
    /// It is connected to all offices, even while they are partitioned.
    Roaming,
}

pub(crate) struct Apps {
    process: Child,
    replies: BufReader<ChildStdout>,
    /// The path of each office's secret URL.
    paths: BTreeMap<Office, String>,
    connections: BTreeMap<(App, Office), NetworkConnection>,
}

/// An app's copy of one office's document.
pub(crate) struct Screen {
    /// The live object's policies, which an app renders.
    pub(crate) policies: Value,
    /// Sorted.
    pub(crate) heads: Value,
    /// Whether the sync messages show that no connected office has some of its changes. The client module reports that.
    pub(crate) has_lost_changes: bool,
    /// The differences between the live objects and a fresh load of the same changes.
    pub(crate) garbled: Vec<Value>,
}

impl Apps {
    pub(crate) fn open() -> Self {
        let mut process = Command::new("node")
            .args(["--input-type=module", "--eval", SCRIPT])
            .current_dir(Path::new(env!("CARGO_TARGET_TMPDIR")).join("automerge"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("run `.ci/setup automerge` first");
        let replies = BufReader::new(process.stdout.take().unwrap());

        let mut apps =
            Self { process, replies, paths: BTreeMap::new(), connections: BTreeMap::new() };
        for app in Office::ALL.map(App::At).into_iter().chain([App::Roaming]) {
            apps.start_without_copy(app);
        }
        apps
    }

    pub(crate) fn start_without_copy(&mut self, app: App) {
        self.connections.retain(|(owner, _), _| *owner != app);
        self.call(&json!(["start", app.to_string()]));
    }

    /// Syncs an app with an office until both fall quiet. `None` while the office serves no document.
    pub(crate) fn sync(&mut self, world: &mut World, app: App, office: Office) -> Option<Screen> {
        // A restart or a new ID ends a connection. The stock adapter then connects again.
        let open = self.connections.remove(&(app, office));
        let mut connection = open.and_then(|open| self.exchange(world, app, office, open).ok());
        if connection.is_none() {
            let new = self.connect(world, app, office)?;
            connection = Some(self.exchange(world, app, office, new).unwrap());
        }
        self.connections.insert((app, office), connection?);

        let mut copy = self.call(&json!(["look", app.to_string(), office.to_string()]));
        Some(Screen {
            policies: copy["policies"].take(),
            heads: copy["heads"].take(),
            has_lost_changes: copy["hasLostChanges"] == true,
            garbled: items(&copy["garbled"]).to_vec(),
        })
    }

    fn connect(
        &mut self,
        world: &mut World,
        app: App,
        office: Office,
    ) -> Option<NetworkConnection> {
        let path = self.paths.get(&office).cloned().unwrap_or_default();
        let connection = match world.serve(office, async |server| server.follow(&path).await) {
            // The office has no URL yet, or a restore has lost it.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let path = self.create_url(world, office)?;
                world.serve(office, async |server| server.follow(&path).await).ok()?
            }
            result => result.ok()?,
        };

        self.call(&json!(["connect", app.to_string(), office.to_string(), connection.peer_id()]));
        Some(connection)
    }

    fn create_url(&mut self, world: &mut World, office: Office) -> Option<String> {
        let line = "POST /v1/automerge/urls?network=true";
        let response = world.send(office.operator(), line, &Value::Null);
        let path = response.json["path"].as_str()?.to_owned();
        self.paths.insert(office, path.clone());
        Some(path)
    }

    /// Returns the connection, unless the office has ended it.
    fn exchange(
        &mut self,
        world: &mut World,
        app: App,
        office: Office,
        mut connection: NetworkConnection,
    ) -> io::Result<NetworkConnection> {
        for _ in 0..ROUNDS_MAX {
            let sent = self.call(&json!(["send", app.to_string(), office.to_string()]));
            let messages = items(&sent).iter().map(|message| hex::decode(text(message)).ok());
            let mut is_quiet = items(&sent).is_empty();

            // Without a message, the office can still send its own changes.
            for message in messages.chain([None]) {
                let step = async |_: &_| connection.exchange(message.as_deref()).await;
                let Some(answer) = world.serve(office, step)? else { continue };
                let data = hex::encode(answer);
                self.call(&json!(["receive", app.to_string(), office.to_string(), data]));
                is_quiet = false;
            }
            // These apps never edit their copies. They only hold other offices' changes.
            assert!(!connection.has_own_change(), "{office} warns of an edit by {app}");
            if is_quiet {
                return Ok(connection);
            }
        }
        panic!("{app} and {office} never fall quiet");
    }

    fn call(&mut self, command: &Value) -> Value {
        writeln!(self.process.stdin.as_mut().unwrap(), "{command}").unwrap();
        let mut line = String::new();
        self.replies.read_line(&mut line).unwrap();

        assert!(!line.is_empty(), "the apps have crashed in {}", command[0]);
        let mut reply: Value = serde_json::from_str(&line).unwrap();
        assert!(reply["error"].is_null(), "{} has thrown {}", command[1], text(&reply["error"]));
        reply["result"].take()
    }
}

impl Drop for Apps {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl fmt::Display for App {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::At(office) => write!(f, "{office}'s app"),
            Self::Roaming => write!(f, "The roaming app"),
        }
    }
}
