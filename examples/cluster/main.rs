//! A core platform and three offices in one process, through a partition and a merge.
//!
//! ```sh
//! cargo run --example cluster
//! ```
//!
//! In production, each office runs one node on its own machine: use `Config::new` and a permanent directory.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use automerge::Automerge;
use fasti_runtime::embed::command::{Condition, ConflictsQuery, Patch, Resolve, Status};
use fasti_runtime::embed::{self, Config, Node, PolicyEvent, Role, Since};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

const PATIENCE: Duration = Duration::from_secs(60);

#[tokio::main]
async fn main() -> Result<()> {
    let root = tempfile::tempdir()?;

    println!("1. The core platform creates the network, and invites three offices");
    let core = Office::found(root.path(), "Core").await?;
    let denver = core.invite(root.path(), "Denver").await?;
    let boston = core.invite(root.path(), "Boston").await?;
    let austin = core.invite(root.path(), "Austin").await?;
    let all = [&core, &denver, &boston, &austin];

    println!("2. It publishes a policy, and each office's system receives it");
    let policy = PolicyEvent::from_json(json!({
        "type": "policy_start",
        "payload": { "policy_id": "YSP-2024", "start_date": "2024-04-01", "title": "Youth Sports Funding", "budget": 12_000 },
    }))?;
    let uid = core.node.publish(policy).await?.uid;
    for office in [&denver, &boston, &austin] {
        timeout(PATIENCE, office.receive(&uid)).await??;
    }
    show(&all, &uid).await?;

    println!("3. Austin loses its connection, and both sides edit the policy");
    austin.node.disconnect_from([&core, &denver, &boston].map(|office| office.node.office()));
    until(async || Ok(austin.node.request(Status).await?.peers.is_empty())).await?;
    let budget = json!({ "payload": { "budget": 15_000 } });
    denver.edit(&uid, json!({ "title": "Youth Sports Grants", "fasti:policy": budget })).await?;
    austin
        .edit(&uid, json!({ "title": "Young Athletes Fund", "description": "Schools may apply." }))
        .await?;
    until_in_sync(&[&core, &denver, &boston]).await?;
    show(&all, &uid).await?;
    ensure!(austin.heads().await? != core.heads().await?, "both sides have the same heads");

    println!("4. Austin reconnects, and edits to different fields merge");
    austin.node.disconnect_from([]);
    until_in_sync(&all).await?;
    let merged = show(&all, &uid).await?;
    ensure!(merged.iter().all(|event| *event == merged[0]), "the offices disagree");
    ensure!(merged[0]["description"] == "Schools may apply.", "Austin's edit is missing");
    ensure!(merged[0]["fasti:policy"]["payload"]["budget"] == 15_000, "Denver's edit is missing");

    println!("5. Both sides changed the title, so Boston resolves a conflict");
    let conflict = boston.node.request(ConflictsQuery::default()).await?.pop();
    let conflict = conflict.context("the conflict is missing")?;
    for side in &conflict.values {
        println!("   {} wrote {}", side.name, side.value);
    }
    boston
        .node
        .request(Resolve { conflict: conflict.id, keep: json!("Youth Sports Grants") })
        .await?;
    until_in_sync(&all).await?;
    show(&all, &uid).await?;

    for office in all {
        office.node.shutdown().await?;
    }
    Ok(())
}

/// An office's program, with its embedded node.
struct Office {
    name: &'static str,
    node: Node,
}

impl Office {
    /// Creates a network with this office as its admin.
    async fn found(root: &Path, name: &'static str) -> Result<Self> {
        let dir = root.join(name);
        embed::init(&dir, name).await?;
        Ok(Self { name, node: Node::start(Config::loopback(dir)).await? })
    }

    /// Adds an office. Its ticket works once, and in production you send it to the other machine.
    async fn invite(&self, root: &Path, name: &'static str) -> Result<Self> {
        let dir = root.join(name);
        let ticket = self.node.invite(name, &[Role::Office], PATIENCE).await?;
        embed::join(&dir, &ticket).await?;
        Ok(Self { name, node: Node::start(Config::loopback(dir)).await? })
    }

    /// Follows the node's changes until an event arrives. A real system stores each change, and saves its cursor.
    async fn receive(&self, uid: &str) -> Result<()> {
        let mut changes = self.node.changes(Since::Beginning).await?;
        while !changes.recv().await?.uids.iter().any(|changed| changed == uid) {}
        Ok(())
    }

    /// The heads of its Automerge document, abbreviated.
    async fn heads(&self) -> Result<String> {
        let document = Automerge::load(&self.node.network_automerge().await?.bytes)?;
        let heads = document.get_heads().into_iter().map(|hash| format!("{:.8}", hash.to_string()));
        Ok(Vec::from_iter(heads).join(" "))
    }

    /// Applies a JSON Merge Patch. It succeeds without any other office.
    async fn edit(&self, uid: &str, patch: Value) -> Result<()> {
        let patch = serde_json::from_value(patch)?;
        self.node.request(Patch { uid: uid.into(), patch, condition: Condition::Always }).await?;
        Ok(())
    }
}

/// Prints each office's heads and its copy of a policy, and returns the copies.
async fn show(offices: &[&Office], uid: &str) -> Result<Vec<Value>> {
    let mut copies = Vec::new();
    for office in offices {
        let Office { name, node } = office;
        let heads = office.heads().await?;
        let event = json!(node.event(uid).await?.context("the policy is missing")?.event);
        let text = |field: &str| event[field].as_str().unwrap_or_default();
        let budget = &event["fasti:policy"]["payload"]["budget"];
        println!(
            "   {name:<7} heads {heads}  {:<21} {budget}  {}",
            text("title"),
            text("description")
        );
        copies.push(event);
    }
    Ok(copies)
}

/// Waits until these offices hold the same entries, have merged them, and have the same Automerge document.
async fn until_in_sync(offices: &[&Office]) -> Result<()> {
    until(async || {
        let mut statuses = Vec::new();
        let mut heads = BTreeSet::new();
        for office in offices {
            statuses.push(office.node.request(Status).await?);
            heads.insert(office.heads().await?);
        }

        let have_same_entries =
            statuses.iter().all(|status| status.frontier == statuses[0].frontier);
        let are_merged = statuses.iter().all(|status| status.merging == 0);
        // After concurrent edits, each office keeps its own heads until a receipt has joined those edits.
        Ok(have_same_entries && are_merged && heads.len() == 1)
    })
    .await
}

async fn until(condition: impl AsyncFn() -> Result<bool>) -> Result<()> {
    let poll = async {
        while !condition().await? {
            sleep(Duration::from_millis(10)).await;
        }
        anyhow::Ok(())
    };
    timeout(PATIENCE, poll).await?
}
