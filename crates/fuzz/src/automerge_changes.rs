//! An editor's Automerge changes: honest ones, ones with altered operations or bytes, and arbitrary bytes.
//!
//! The node must take every honest change. It may refuse any other, but only by a check, and never because Automerge
//! failed. After each answer, a client must be able to load its copy, and must then equal the shared document.
#![allow(clippy::unwrap_used, reason = "a panic is a finding")]
//!
//! The *shared document* is the node's Automerge document of policies. Each user edits a personal copy of it, an [`Editor`],
//! from several *clients*. The node answers the edits in that copy. Here it refuses them all, so the copy must return to the
//! shared state. The input is a sequence of steps (see [`Session::step`]), which runs once for each way of storing strings.

use std::num::NonZeroU64;
use std::time::{Duration, Instant};

use arbitrary::{Result, Unstructured};
use automerge::legacy::{ElementId, Key, MarkData, ObjectId, OpId, OpType};
use automerge::transaction::{CommitOptions, Transactable as _, Transaction};
use automerge::{
    ActorId, Automerge, Change, ExpandedChange, ObjId, ObjType, Prop, ROOT, ReadDoc as _,
    ScalarValue, Value,
};
use fasti_document::{
    Chunk, Connection, Editor, Error, Host, Library, Owner, Refusal, Source, Strings, WorkingCopy,
    WriteResult,
};
use serde_json::json;
use sha2::{Digest as _, Sha256};

const USER: &str = "kim";
const STEPS_MAX: usize = 12;
const KEYS: [&str; 14] = [
    "policies",
    "A",
    "B",
    "terms",
    "title",
    "steps",
    "limits",
    "meals",
    "edits",
    "today",
    "fasti:from",
    "stopped",
    "__proto__",
    "",
];

pub(crate) fn automerge(bytes: &[u8]) {
    [Strings::Scalar, Strings::Text].into_iter().for_each(|strings| run(bytes, strings));
}

fn run(bytes: &[u8], strings: Strings) {
    let mut run = Session::new(strings);
    let mut input = Unstructured::new(bytes);
    for _ in 0..STEPS_MAX {
        if input.is_empty() || run.step(&mut input).is_err() {
            break;
        }
    }
    run.settle();
    run.restart();
}

struct Session {
    node: Library,
    host: FakeHost,
    owner: Owner,
    /// Two devices of one user. Each has only changes that the node has taken.
    clients: [Automerge; 2],
    /// The number of updates to the one policy, `A`.
    version: u8,
}

/// The node's storage, clock and source of IDs.
struct FakeHost {
    stored: Vec<Chunk>,
    now: Instant,
    ids: u32,
}

impl Host for FakeHost {
    fn read(&mut self, document: u64, visit: &mut dyn FnMut(&[u8])) -> Result<(), Error> {
        self.stored
            .iter()
            .filter(|(number, _)| *number == document)
            .for_each(|(_, chunk)| visit(chunk));
        Ok(())
    }

    fn working_copy(&self, _policy: &str) -> Result<Option<WorkingCopy>, Error> {
        Ok(None)
    }

    fn new_id(&mut self) -> Result<String, Error> {
        self.ids += 1;
        Ok(self.ids.to_string())
    }

    fn now(&self) -> Instant {
        self.now
    }
}

impl Session {
    fn new(strings: Strings) -> Self {
        let clients =
            [1, 0xff].map(|actor| Automerge::new().with_actor(ActorId::from([actor; 16])));
        let mut host = FakeHost { stored: Vec::new(), now: Instant::now(), ids: 0 };
        let node = Library::new(&mut host).unwrap();
        let owner = Owner { user: USER.into(), strings };
        let mut run = Self { node, host, owner, clients, version: 0 };
        run.update_policy();
        (0..2).for_each(|client| run.pull(client));
        run
    }

    fn with_editor<T>(
        &mut self,
        work: impl FnOnce(&mut Editor, &Source<'_>) -> Result<T, Error>,
    ) -> T {
        let id = self.node.assign_id(&self.owner, &mut self.host).unwrap();
        self.node.with((&self.owner, &id), &mut self.host, work).unwrap()
    }

    /// Performs the action that the input selects. Fails once the input is used up.
    fn step(&mut self, input: &mut Unstructured<'_>) -> Result<()> {
        let client = input.choose_index(2)?;
        match input.choose_index(12)? {
            0 if client == 0 => self.settle(),
            0 => self.refuse_all_edits(),
            1 => self.pull(client),
            2 => {
                self.version += 1;
                self.update_policy();
            }
            3 => {
                let mut bytes: Vec<u8> = input.arbitrary()?;
                repair_checksum(&mut bytes);
                let _ = self.send(client, &bytes);
            }
            kind => {
                let Some(change) = edit(&self.clients[client], &KEYS, input)? else {
                    return Ok(());
                };
                let honest = change.raw_bytes();
                let bytes = match kind {
                    4..7 => honest.to_vec(),
                    7..10 => alter_operations(&self.clients[client], change.decode(), input)?,
                    _ => alter_bytes(honest.to_vec(), input)?,
                };
                let result = self.send(client, &bytes);
                // An altered change may have used this client's next sequence number.
                let is_excused = bytes != honest
                    || result == Err(Refusal::ForkedActor)
                    || self.with_editor(|editor, _| Ok(editor.is_closed()));
                assert!(result.is_ok() || is_excused, "{result:?} for {:?}", change.decode());
            }
        }
        Ok(())
    }

    /// Offers bytes to the node as a change. If the node takes it, the client applies it too.
    fn send(&mut self, client: usize, bytes: &[u8]) -> std::result::Result<(), Refusal> {
        let mut connection = Connection::new("");
        let shared = self.node.shared.document().get_heads();
        let hashes = connection.hold(bytes)?;
        let result = self.with_editor(|editor, source| connection.admit(editor, source));
        assert_ne!(result, Err(Refusal::Inapplicable));
        assert_eq!(self.node.shared.document().get_heads(), shared);
        if result.is_ok() && !connection.holds_changes() && hashes.len() == 1 {
            let change = Change::try_from(bytes).unwrap();
            if self.clients[client].get_missing_deps(change.deps()).is_empty() {
                self.clients[client].apply_changes([change]).unwrap();
            }
        }
        result.map(drop)
    }

    fn update_policy(&mut self) {
        let terms = json!({ "title": format!("Version {}", self.version), "steps": ["Ask", "Pay"], "limits": { "meals": self.version } });
        let policy =
            json!({ "terms": terms, "pending": ["title"], "timeline": [{ "from": "2030-04-01" }] });
        self.node.update("2030-04-01", "UTC", vec![("A".into(), Some(policy))]).unwrap();
    }

    /// Gives a client the changes that it lacks.
    fn pull(&mut self, client: usize) {
        let heads = self.clients[client].get_heads();
        let changes =
            self.with_editor(|editor, source| Ok(editor.current(source)?.get_changes(&heads)));
        self.clients[client].apply_changes(changes).unwrap();
    }

    fn refuse_all_edits(&mut self) {
        while let Some(mut batch) = self.with_editor(|editor, _| Ok(editor.unanswered())) {
            let refused = WriteResult::Refused("no".into());
            while let Some(edit) = batch.next_edit() {
                batch.record(match edit.parts().len() {
                    0 => refused.clone(),
                    parts => WriteResult::Parts(vec![refused.clone(); parts]),
                });
            }
            self.with_editor(|editor, source| editor.answer(source, batch));
        }
    }

    /// Lets the pauses end, and compares the clients with the shared document.
    fn settle(&mut self) {
        self.refuse_all_edits();
        self.host.now += Duration::from_secs(3600);
        let shared = read(&Automerge::load(&self.node.shared.save()).unwrap(), &ROOT);
        for client in 0..2 {
            self.pull(client);
            for copy in
                [&self.clients[client], &Automerge::load(&self.clients[client].save()).unwrap()]
            {
                let mut shown = read(copy, &ROOT);
                shown.as_object_mut().unwrap().shift_remove("edits");
                // A text document keeps a new field that is still empty.
                let terms = shown["policies"]["A"]["terms"].as_object_mut().unwrap();
                terms.retain(|_, value| self.owner.strings == Strings::Scalar || value != "");
                assert_eq!(shown, shared);
            }
        }
    }

    /// Reloads the node from its storage, and checks that the user's copy is the same and has no work left.
    fn restart(&mut self) {
        let (catalog, chunks) = self.node.take_unstored();
        self.host.stored = chunks;
        self.node = Library::load(catalog, &mut self.host).unwrap();
        let heads = self.with_editor(|editor, source| Ok(editor.current(source)?.get_heads()));
        assert_eq!((heads, self.node.due().len()), (self.clients[0].get_heads(), 0));
    }
}

/// An Automerge object as JSON.
fn read(document: &Automerge, id: &ObjId) -> serde_json::Value {
    let values = document.values(id).map(|(value, id)| match value {
        Value::Scalar(scalar) => json!(scalar),
        Value::Object(_) => read(document, &id),
    });
    match document.object_type(id).unwrap() {
        ObjType::Text => json!(document.text(id).unwrap()),
        ObjType::List => values.collect(),
        _ => document.keys(id).zip(values).collect(),
    }
}

/// A change that Automerge's own API makes.
pub(crate) fn edit(
    client: &Automerge,
    keys: &[&str],
    input: &mut Unstructured<'_>,
) -> Result<Option<Change>> {
    let mut copy = client.clone();
    let mut tx = copy.transaction();
    for _ in 0..input.int_in_range(1..=4)? {
        let mut object = ROOT;
        // Five of eight operations start at the policy's terms, and the others one to three levels above.
        let levels_up = input.choose_index(8)?.saturating_sub(4);
        let start = &["policies", "A", "terms"][..3 - levels_up];
        for key in start {
            object = child(&tx, &object, (*key).into()).unwrap_or(object);
        }

        // Descend at random, and write where that stops.
        loop {
            let prop: Prop = match tx.object_type(&object).unwrap() {
                ObjType::Map | ObjType::Table => (*input.choose(keys)?).into(),
                _ => input.int_in_range(0..=tx.length(&object))?.into(),
            };
            match child(&tx, &object, prop.clone()) {
                Some(inner) if input.ratio(3, 4).unwrap_or(false) => object = inner,
                _ => break write(&mut tx, &object, prop, input)?,
            }
        }
    }
    let hash = tx.commit_with(CommitOptions::default().with_time(input.int_in_range(0..=12)?)).0;
    Ok(hash.and_then(|hash| copy.get_change_by_hash(&hash)))
}

fn child(tx: &Transaction<'_>, object: &ObjId, prop: Prop) -> Option<ObjId> {
    let (value, id) = tx.get(object, prop).ok().flatten()?;
    matches!(value, Value::Object(_)).then_some(id)
}

/// Makes one random operation on an object. Automerge refuses an index past the end, which changes nothing.
fn write(
    tx: &mut Transaction<'_>,
    object: &ObjId,
    prop: Prop,
    input: &mut Unstructured<'_>,
) -> Result<()> {
    let kind = *input.choose(&[ObjType::Map, ObjType::List, ObjType::Text])?;
    let _ = match (prop, input.choose_index(6)?) {
        (Prop::Seq(at), choice) if tx.object_type(object) == Ok(ObjType::Text) => tx.splice_text(
            object,
            at,
            isize::from(choice % 2 == 0),
            input.choose(&["", "a", "é🙂."])?,
        ),
        (prop, 0) => tx.delete(object, prop),
        (Prop::Seq(at), 1) => tx.insert(object, at, scalar(input)?),
        (Prop::Seq(at), 2) => tx.insert_object(object, at, kind).map(drop),
        (prop, 3) => tx.put_object(object, prop, kind).map(drop),
        (prop, _) => tx.put(object, prop, scalar(input)?),
    };
    Ok(())
}

fn scalar(input: &mut Unstructured<'_>) -> Result<ScalarValue> {
    Ok(match input.choose_index(10)? {
        0 => ScalarValue::Null,
        1 => ScalarValue::Boolean(input.arbitrary()?),
        2 => ScalarValue::Int(input.arbitrary()?),
        3 => ScalarValue::Uint(input.arbitrary()?),
        4 => ScalarValue::F64(input.arbitrary()?),
        5 => ScalarValue::Timestamp(input.arbitrary()?),
        6 => ScalarValue::counter(input.arbitrary()?),
        7 => ScalarValue::Bytes(input.bytes(2)?.to_vec()),
        _ => ScalarValue::Str((*input.choose(&KEYS)?).into()),
    })
}

/// Encodes a change again, with references to other operations of the history or of the change itself.
pub(crate) fn alter_operations(
    client: &Automerge,
    mut change: ExpandedChange,
    input: &mut Unstructured<'_>,
) -> Result<Vec<u8>> {
    let history = client.get_changes_meta(&[]);
    let mut ids = Vec::from_iter(history.iter().flat_map(|old| {
        (old.start_op..=old.max_op).map(|counter| OpId(counter, old.actor.clone().into_owned()))
    }));
    ids.extend((0..5).map(|offset| OpId(change.start_op.get() + offset, change.actor_id.clone())));

    for _ in 0..input.int_in_range(1..=3)? {
        let id = input.choose(&ids)?.clone();
        let old = input.choose(&history)?;
        let at = input.choose_index(change.operations.len())?;
        let op = &mut change.operations[at];
        match input.choose_index(16)? {
            0 => op.obj = ObjectId::Id(id),
            1 => op.obj = ObjectId::Root,
            2 => op.key = Key::Seq(ElementId::Id(id)),
            3 => op.key = Key::Seq(ElementId::Head),
            4 => op.key = Key::Map((*input.choose(&KEYS)?).into()),
            5 => op.insert = !op.insert,
            6 => op.pred = op.pred.iter().cloned().chain([id]).collect(),
            7 => op.pred = op.pred.iter().skip(1).cloned().collect(),
            8 => op.action = action(input)?,
            9 => change.operations.push(change.operations[at].clone()),
            10 => change.operations.rotate_left(at),
            11 => {
                change.start_op =
                    NonZeroU64::MIN.saturating_add(id.0 << input.choose(&[0, 0, 1, 12, 24])?);
            }
            12 => {
                change.actor_id = input.choose(&[id.1, ActorId::from([7])])?.clone();
                change.seq = input.int_in_range(0..=3)?;
            }
            13 => {
                change.deps =
                    [&change.deps[..input.int_in_range(0..=change.deps.len())?], &[old.hash]]
                        .concat();
            }
            14 => {
                change.time = input.arbitrary::<i64>()? >> input.int_in_range(0..=32)?;
                change.extra_bytes = input.bytes(3)?.to_vec();
            }
            _ => {
                change.operations.truncate(at);
                break;
            }
        }
    }
    Ok(Change::from(change).raw_bytes().to_vec())
}

fn action(input: &mut Unstructured<'_>) -> Result<OpType> {
    Ok(match input.choose_index(7)? {
        0 => OpType::Make(*input.choose(&[
            ObjType::Map,
            ObjType::List,
            ObjType::Text,
            ObjType::Table,
        ])?),
        1 => OpType::Delete,
        2 => OpType::Increment(1),
        3 => OpType::MarkBegin(MarkData {
            name: "bold".into(),
            value: ScalarValue::Null,
            expand: true,
        }),
        4 => OpType::MarkEnd(false),
        5 => OpType::Put(ScalarValue::Unknown { type_code: 12, bytes: vec![1] }),
        _ => OpType::Put(scalar(input)?),
    })
}

/// Damages up to four places in an encoded change.
pub(crate) fn alter_bytes(mut bytes: Vec<u8>, input: &mut Unstructured<'_>) -> Result<Vec<u8>> {
    for _ in 0..input.int_in_range(1..=4)? {
        // The columns are at the end.
        let at = bytes.len() - 1 - input.choose_index(bytes.len())?;
        match input.choose_index(4)? {
            0 => bytes[at] = bytes[at].wrapping_add(*input.choose(&[1, 255])?),
            1 => bytes[at..].rotate_right(1),
            _ => bytes[at] = input.arbitrary()?,
        }
    }
    repair_checksum(&mut bytes);
    Ok(bytes)
}

/// Lets damaged bytes pass Automerge's first check. A chunk starts with four magic bytes, and the first four bytes of the
/// SHA-256 of the rest.
pub(crate) fn repair_checksum(bytes: &mut [u8]) {
    if let Some((header, rest)) = bytes.split_at_mut_checked(8) {
        header[4..].copy_from_slice(&Sha256::digest(rest)[..4]);
    }
}
