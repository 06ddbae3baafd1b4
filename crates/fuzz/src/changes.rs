//! Automerge changes from a fuzzer's input: honest ones, and ones with altered operations or bytes.
#![allow(clippy::unwrap_used, reason = "a panic is a finding")]

use std::num::NonZeroU64;

use arbitrary::{Result, Unstructured};
use automerge::legacy::{ElementId, Key, MarkData, ObjectId, OpId, OpType};
use automerge::transaction::{CommitOptions, Transactable as _, Transaction};
use automerge::{
    ActorId, Automerge, Change, ExpandedChange, ObjId, ObjType, Prop, ROOT, ReadDoc as _,
    ScalarValue, Value,
};
use sha2::{Digest as _, Sha256};

/// Strings for values and altered keys.
const KEYS: [&str; 11] = [
    "policies",
    "A",
    "B",
    "terms",
    "title",
    "steps",
    "limits",
    "meals",
    "fasti:from",
    "__proto__",
    "",
];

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
