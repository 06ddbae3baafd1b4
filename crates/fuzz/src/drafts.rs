//! The body of a request that submits a draft: honest changes, ones with altered operations or bytes, and arbitrary bytes.
//!
//! The node must take every honest draft, and read the values that its author sees. It may refuse any other, but only by a
//! check, and never because Automerge failed.
#![allow(clippy::unwrap_used, reason = "a panic is a finding")]
//!
//! An app submits its draft's changes as one body, and the node reads them as edits of policies. The input selects the
//! version of the network's document that was cloned, and a few steps.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use arbitrary::{Result, Unstructured};
use automerge::transaction::{CommitOptions, Transactable as _};
use automerge::{ActorId, AutoCommit, Automerge, Change, ObjId, ObjType, ROOT, ReadDoc as _};
use fasti_document::Refusal;
use fasti_document::draft::{Draft, DraftError, PolicyEdit, Progress, Secret};
use serde_json::{Value, json};

use crate::changes::{alter_bytes, alter_operations, edit, repair_checksum};

const STEPS_MAX: usize = 8;
const KEYS: [&str; 15] = [
    "policies",
    "A",
    "B",
    "terms",
    "amendments",
    "2031-01-01",
    "status",
    "version",
    "title",
    "description",
    "start_date",
    "steps",
    "limits",
    "meals",
    "",
];

/// The network's document: first, after either of two concurrent edits, and with both.
static VERSIONS: LazyLock<[Automerge; 4]> = LazyLock::new(versions);

/// The indexes in [`VERSIONS`] of the first version, and of the one with both edits.
const OLDEST: usize = 0;
const NEWEST: usize = 3;

pub(crate) fn draft(bytes: &[u8]) {
    let _ = run(&mut Unstructured::new(bytes));
}

fn run(input: &mut Unstructured<'_>) -> Result<()> {
    let base = input.choose(&*VERSIONS)?;
    let tabs = [1, 0xff].map(|actor| base.clone().with_actor(ActorId::from([actor; 16])));
    let mut app = App { tabs, body: Vec::new(), is_honest: true };

    for _ in 0..STEPS_MAX {
        if input.is_empty() || app.step(input).is_err() {
            break;
        }
    }
    app.submit(&VERSIONS[NEWEST]);

    // An office that is behind must not take any of the missing changes for edits.
    if let Err(error) = edits(&app.body, &VERSIONS[OLDEST]) {
        assert_ne!(error, DraftError::Change(Refusal::Inapplicable));
    } else if app.is_honest && !app.body.is_empty() {
        assert_eq!(base.get_heads(), VERSIONS[OLDEST].get_heads());
    }
    Ok(())
}

/// Two tabs that edit one draft.
struct App {
    tabs: [Automerge; 2],
    body: Vec<u8>,
    /// Whether the body has exactly the tabs' edits.
    is_honest: bool,
}

impl App {
    fn step(&mut self, input: &mut Unstructured<'_>) -> Result<()> {
        let tab = input.choose_index(2)?;
        match input.choose_index(12)? {
            0 => {
                let mut other = self.tabs[1 - tab].clone();
                self.tabs[tab].merge(&mut other).unwrap();
            }
            // The tab catches up with the network, and may submit those changes as its own.
            1 => {
                let newer = input.choose(&*VERSIONS)?.get_changes(&[]);
                if input.arbitrary()? {
                    self.body.extend(newer.iter().flat_map(Change::raw_bytes));
                }
                self.tabs[tab].apply_changes(newer).unwrap();
                self.is_honest = false;
            }
            2 => {
                let mut bytes: Vec<u8> = input.arbitrary()?;
                repair_checksum(&mut bytes);
                self.body.extend(bytes);
                self.is_honest = false;
            }
            kind => self.edit(tab, kind, input)?,
        }
        Ok(())
    }

    /// Adds a change to the body. `kind` decides whether it is honest, or has altered operations or bytes.
    fn edit(&mut self, tab: usize, kind: usize, input: &mut Unstructured<'_>) -> Result<()> {
        let Some(change) = edit(&self.tabs[tab], &KEYS, input)? else { return Ok(()) };
        let honest = change.raw_bytes();
        let bytes = match kind {
            ..8 => honest.to_vec(),
            8..11 => alter_operations(&self.tabs[tab], change.decode(), input)?,
            _ => alter_bytes(honest.to_vec(), input)?,
        };
        self.is_honest &= bytes == honest;
        self.body.extend(&bytes);

        // Later edits build on an altered change if the node would take it.
        let sent = match bytes == honest {
            true => Some(change),
            false => edits(&self.body, &VERSIONS[NEWEST])
                .ok()
                .and_then(|_| Change::try_from(&bytes[..]).ok()),
        };
        let own_actor = self.tabs[tab].get_actor().clone();
        let fits = |sent: &Change| {
            *sent.actor_id() == own_actor && self.tabs[tab].get_missing_deps(sent.deps()).is_empty()
        };
        if let Some(sent) = sent.filter(fits) {
            // Automerge refuses a repeated sequence number.
            let _ = self.tabs[tab].apply_changes([sent]);
        }
        Ok(())
    }

    /// Checks that a body which the node takes can be loaded, and that an honest one yields the terms that its author sees.
    fn submit(&self, shared: &Automerge) {
        let result = edits(&self.body, shared);
        assert_ne!(result.as_ref().err(), Some(&DraftError::Change(Refusal::Inapplicable)));

        if result.is_ok() {
            let mut fork = shared.clone();
            fork.load_incremental(&self.body).unwrap();
            assert_eq!(Automerge::load(&fork.save()).unwrap().get_heads(), fork.get_heads());
        }
        if !self.is_honest || self.body.is_empty() {
            return;
        }

        let mut screen = self.tabs[0].clone();
        screen.merge(&mut self.tabs[1].clone()).unwrap();
        if screen.get_heads().len() > 1 {
            return assert_eq!(result.err(), Some(DraftError::SeveralHeads));
        }
        for edit in result.unwrap().iter().filter(|edit| !edit.is_empty()) {
            let mut shown = read(&screen, &ROOT)["policies"][&edit.policy]["terms"].take();
            let terms = shown.as_object_mut().unwrap();
            terms.retain(|name, value| name != "description" || value != "");
            assert_eq!(edit.terms, *terms);
        }
    }
}

/// The steps of the route, as if the draft's first change was written for the policy B.
fn edits(body: &[u8], shared: &Automerge) -> std::result::Result<Vec<PolicyEdit>, DraftError> {
    let draft = Draft::scan(body)?.check(shared)?;
    let salts = draft.salts(&Secret::new("automerge:2j9knpCseyhnK8izDmLpGP5WMdZQ")?, "A");
    assert!(salts.windows(2).all(|pair| pair[0] != pair[1]));
    let progress = Progress { written: vec![0], ..Progress::default() };
    Ok(draft.edits(shared, &BTreeMap::from([("B".to_owned(), progress)])))
}

/// An Automerge object as JSON.
fn read(document: &Automerge, id: &ObjId) -> Value {
    let values = document.values(id).map(|(value, id)| match value {
        automerge::Value::Scalar(scalar) => json!(scalar),
        automerge::Value::Object(_) => read(document, &id),
    });
    match document.object_type(id).unwrap() {
        ObjType::Text => json!(document.text(id).unwrap()),
        ObjType::List => values.collect(),
        _ => document.keys(id).zip(values).collect(),
    }
}

fn versions() -> [Automerge; 4] {
    let message = || CommitOptions::default().with_message(r#"{"entry":"1","office":"Denver"}"#);
    let mut first = AutoCommit::new().with_actor(ActorId::from([0x40; 16]));
    let policies = first.put_object(ROOT, "policies", ObjType::Map).unwrap();
    let policy = first.put_object(&policies, "A", ObjType::Map).unwrap();
    let terms = first.put_object(&policy, "terms", ObjType::Map).unwrap();
    let amendments = first.put_object(&policy, "amendments", ObjType::Map).unwrap();
    let amendment = first.put_object(&amendments, "2031-01-01", ObjType::Map).unwrap();
    let steps = first.put_object(&terms, "steps", ObjType::List).unwrap();
    let limits = first.put_object(&terms, "limits", ObjType::Map).unwrap();
    let description = put_text(&mut first, &terms, "description", "Pay 100.");
    put_text(&mut first, &terms, "title", "Travel");
    put_text(&mut first, &amendment, "title", "Trips");
    put_text(&mut first, &policy, "status", "active");
    first.insert(&steps, 0, "Ask").unwrap();
    first.put(&limits, "meals", 50).unwrap();
    first.put(&policy, "version", 1).unwrap();
    first.commit_with(message());

    let [mut boston, mut austin] = [0x41, 0x42].map(|office| {
        let mut side = first.fork().with_actor(ActorId::from([office; 16]));
        side.splice_text(&description, 4, 1, &office.to_string()).unwrap();
        side.put(&limits, "meals", office as u64).unwrap();
        side.commit_with(message());
        side
    });
    let mut both = boston.fork();
    both.merge(&mut austin).unwrap();
    [&mut first, &mut boston, &mut austin, &mut both].map(|version| version.document().clone())
}

fn put_text(document: &mut AutoCommit, map: &ObjId, key: &str, text: &str) -> ObjId {
    let id = document.put_object(map, key, ObjType::Text).unwrap();
    document.splice_text(&id, 0, 0, text).unwrap();
    id
}
