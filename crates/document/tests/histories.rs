//! Generated histories of two users on three devices, with delayed messages, lost connections and crashes.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use automerge::sync::Message;
use automerge::transaction::{CommitOptions, Transactable as _};
use automerge::{ChangeHash, ObjType, PatchLog, ROOT};
use fasti_document::Strings;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::support::{Client, Node, REFUSED, history_has, object, put_text};

const USERS: [&str; 3] = ["kim", "kim", "lee"];

#[test]
fn every_change_is_answered_once_and_every_client_ends_equal_to_the_node() {
    run_seeds(15);
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn histories_hold_with_many_seeds() {
    run_seeds(std::env::var("FASTI_HISTORIES").map_or(60, |count| count.parse().unwrap()));
}

fn run_seeds(seeds: u64) {
    (0..seeds).for_each(|seed| History::new(seed, Strings::Scalar).run(120));
    (0..seeds / 3).for_each(|seed| History::new(seed, Strings::Text).run(120));
}

#[test]
fn a_history_ten_times_as_long_holds_too() {
    History::new(u64::MAX, Strings::Scalar).run(1200);
}

struct Device {
    client: Client,
    to_node: VecDeque<Message>,
    to_client: VecDeque<Message>,
    /// Its changes, with the text that each has assigned.
    changes: Vec<(ChangeHash, Option<String>)>,
}

struct History {
    node: Node,
    devices: [Device; 3],
    seed: u64,
    draws: u64,
    time: i64,
}

impl History {
    fn new(seed: u64, strings: Strings) -> Self {
        println!("seed {seed}");
        let mut node = Node::of(strings);
        let device = |user| Device {
            client: Client::new(user, &mut node),
            to_node: [].into(),
            to_client: [].into(),
            changes: Vec::new(),
        };
        Self { devices: USERS.map(device), node, seed, draws: 0, time: 1 }
    }

    fn below(&mut self, end: usize) -> usize {
        self.draws += 1;
        usize::from(Sha256::digest(format!("{} {}", self.seed, self.draws))[0]) % end
    }

    fn run(mut self, steps: usize) {
        (0..steps).for_each(|_| self.step());
        for device in &mut self.devices {
            device.to_client.drain(..).for_each(|message| device.client.receive(message));
            for message in std::mem::take(&mut device.to_node) {
                let response = self.node.exchange(&mut device.client, Some(message));
                response.into_iter().for_each(|response| device.client.receive(response));
            }
            device.client.settle(&mut self.node);
        }
        let mut written = BTreeMap::<String, BTreeSet<&str>>::new();
        for edit in &self.node.log {
            let changed =
                edit.terms.iter().filter(|(name, value)| edit.base.get(*name) != Some(value));
            for text in changed
                .filter_map(|(_, value)| value.as_str())
                .filter(|text| text.starts_with("value"))
            {
                written.entry(text.to_owned()).or_default().insert(&edit.key);
            }
        }
        assert!(written.values().all(|keys| keys.len() == 1), "{written:?}");
        let written = BTreeSet::from_iter(written.into_keys());
        self.node.update();
        self.node.wait(3_600_000);
        for (device, user) in self.devices.iter_mut().zip(USERS) {
            device.client.sync(&mut self.node);
            assert_eq!(device.client.connection.refusal(), None);
            device.client.assert_equals(&self.node);
            let other = if user == "kim" { "lee" } else { "kim" };
            assert!(!history_has(&device.client.copy, &format!("{REFUSED}{other}")));
            let edits = &device.client.json()["edits"];
            for (hash, text) in &device.changes {
                // A text document has no entry for a folded change, and repeats only the values that it has refused.
                if self.node.owner(user).strings == Strings::Text {
                    let outcome = &edits[hash.to_string()]["outcomes"][0];
                    if let Some(text) = text.as_ref().filter(|_| !outcome.is_null()) {
                        assert!(
                            written.contains(text) != (outcome["value"] == *text),
                            "{text}: {outcome}"
                        );
                    }
                    continue;
                }
                let outcomes = edits[hash.to_string()]["outcomes"].as_array().unwrap();
                let Some(text) = text else { continue };
                let [outcome] = &outcomes[..] else { panic!("{text}: {outcomes:?}") };
                if outcome["folded_into"].is_null() {
                    assert_eq!(outcome["value"], *text);
                    assert_eq!(
                        outcome["outcome"] == "applied",
                        written.contains(text),
                        "{outcome}"
                    );
                }
            }
        }
        assert!(!history_has(self.node.library.shared.document(), REFUSED));
    }

    fn step(&mut self) {
        let (at, choice) = (self.below(3), self.below(32));
        let (node, device) = (&mut self.node, &mut self.devices[at]);
        match choice {
            0..8 => self.edit(at),
            8..12 => device.to_node.extend(device.client.generate()),
            12..18 => {
                // The node speaks only after the client has.
                if let Some(message) = device.to_node.pop_front() {
                    device.to_client.extend(node.exchange(&mut device.client, Some(message)));
                }
            }
            18..24 => device
                .to_client
                .pop_front()
                .into_iter()
                .for_each(|message| device.client.receive(message)),
            24..27 => _ = node.write(USERS[at], false),
            27 => device.disconnect(),
            28 => {
                node.write(USERS[at], true);
                node.restart();
                self.devices.iter_mut().for_each(Device::disconnect);
            }
            29 => {
                node.policies
                    .get_mut("A")
                    .unwrap()
                    .insert("title".into(), json!(format!("Title {}", self.draws)));
                node.update();
            }
            _ if device.to_node.is_empty() && device.to_client.is_empty() => {
                _ = device.client.sync(node);
            }
            _ => {}
        }
    }

    fn edit(&mut self, at: usize) {
        self.time += [0, 0, 1, 30][self.below(4)];
        let prefix = if self.below(5) == 0 { REFUSED } else { "value" };
        let text = format!("{prefix}{} {}", USERS[at], self.draws);
        let (choice, name, is_earlier) =
            (self.below(14), ["title", "note"][self.below(2)], self.below(8) == 0);
        let device = &mut self.devices[at];
        let heads = match device.changes.last().filter(|_| is_earlier) {
            Some((hash, _)) => vec![*hash],
            None => device.client.copy.get_heads(),
        };
        let mut tx = device.client.copy.transaction_at(PatchLog::inactive(), &heads).unwrap();
        let Some(terms) = object(&tx, &["policies", "A", "terms"]) else { return };
        let [policies, policy] =
            [1, 2].map(|length| object(&tx, &["policies", "A"][..length]).unwrap());
        let inner = |name| object(&tx, &["policies", "A", "terms", name]);
        match (choice, inner("steps"), inner("limits")) {
            (0..3, ..) => tx.put(&terms, name, &text).unwrap(),
            (3..6, ..) => put_text(&mut tx, &terms, name, &text),
            (6 | 7, Some(steps), _) => tx.insert(steps, 0, format!("Step {}", self.draws)).unwrap(),
            (8, _, Some(limits)) => tx.put(limits, "meals", self.draws).unwrap(),
            (9, ..) => tx.delete(&terms, "limit").unwrap(),
            (10, ..) => tx.put(&policy, "standing", format!("{REFUSED}{}", USERS[at])).unwrap(),
            (11, ..) => {
                let policy = tx.put_object(&policies, "B", ObjType::Map).unwrap();
                let terms = tx.put_object(&policy, "terms", ObjType::Map).unwrap();
                tx.put(terms, "limit", self.draws).unwrap();
            }
            (12, ..) => tx.delete(&policies, "B").unwrap(),
            _ => tx.put(ROOT, ["today", "other"][self.draws as usize % 2], self.draws).unwrap(),
        }
        let hash = tx.commit_with(CommitOptions::default().with_time(self.time)).0;
        device.changes.extend(hash.map(|hash| (hash, (choice < 6).then_some(text))));
    }
}

impl Device {
    fn disconnect(&mut self) {
        (self.to_node, self.to_client) = Default::default();
        self.client.reconnect();
    }
}
