//! Each change of a draft is checked before Automerge applies it.

use std::num::NonZeroU64;

use automerge::legacy::{ElementId, Key, ObjectId, OpId, OpType};
use automerge::transaction::Transactable as _;
use automerge::{ActorId, AutoCommit, Change, ExpandedChange, ObjId, ObjType, ROOT};
use fasti_document::draft::Draft;

/// A document with one policy, a fork of it, and the policy's terms.
fn fork() -> (AutoCommit, AutoCommit, ObjId) {
    let mut shared = AutoCommit::new();
    let terms = ["policies", "A", "terms"]
        .into_iter()
        .fold(ROOT, |map, key| shared.put_object(map, key, ObjType::Map).unwrap());
    shared.put(&terms, "title", "Travel").unwrap();
    shared.put(&terms, "limit", 100).unwrap();
    let draft = shared.fork();
    (shared, draft, terms)
}

fn refusal(shared: &mut AutoCommit, body: &[u8]) -> Option<String> {
    let checked = Draft::scan(body).and_then(|draft| draft.check(shared.document()));
    checked.err().map(|error| error.to_string())
}

/// Submits the bytes that `spoil` makes of an honest change, and returns the reason for refusing them.
fn reason(spoil: impl FnOnce(&mut AutoCommit, ExpandedChange) -> Vec<u8>) -> String {
    let (mut shared, mut draft, terms) = fork();
    draft.put(&terms, "title", "Trips").unwrap();
    let change = draft.get_last_local_change().unwrap().decode();
    assert_eq!(refusal(&mut shared, &encode(change.clone())), None);

    refusal(&mut shared, &spoil(&mut draft, change)).expect("the change is refused")
}

fn encode(change: ExpandedChange) -> Vec<u8> {
    Change::from(change).raw_bytes().to_vec()
}

#[test]
fn a_change_must_fit_its_ancestors() {
    type Spoil = fn(&mut ExpandedChange);
    fn unknown() -> OpId {
        OpId(3, ActorId::from([9]))
    }
    let cases: [(Spoil, &str); 11] = [
        (|change| change.operations[0].obj = ObjectId::Id(unknown()), "unknown object"),
        (
            |change| {
                change.operations[0].obj =
                    ObjectId::Id(change.operations[0].pred.get(0).unwrap().clone());
            },
            "unknown object",
        ),
        (|change| change.operations[0].key = Key::Seq(ElementId::Head), "unknown element"),
        (|change| change.operations[0].pred = vec![unknown()].into(), "unknown value"),
        (|change| change.operations[0].key = Key::Map("limit".into()), "unknown value"),
        (|change| change.operations[0].action = OpType::Increment(1), "counters"),
        (|change| change.seq = 2, "same actor ID"),
        (|change| change.start_op = NonZeroU64::MIN, "counter is out of range"),
        (|change| change.start_op = NonZeroU64::new(1 << 30).unwrap(), "counter is out of range"),
        (|change| change.time = i64::MIN, "time is out of range"),
        (
            |change| change.operations = vec![change.operations[0].clone(); 131_073],
            "131072 operations",
        ),
    ];
    for (spoil, expected) in cases {
        let reason = reason(|_, mut change| {
            spoil(&mut change);
            // Equal runs take a few bytes.
            if change.operations.len() > 1 {
                change.operations.iter_mut().for_each(|op| op.action = OpType::Delete);
            }
            encode(change)
        });
        assert!(reason.contains(expected), "{reason}, expected {expected}");
    }
}

#[test]
fn only_small_uncompressed_changes_are_parsed() {
    assert!(reason(|_, _| b"no change at all".to_vec()).contains("no header"));
    assert!(reason(|draft, _| draft.save()).contains("whole document"));
    assert!(
        reason(|_, change| encode(change).split_last().unwrap().1.to_vec()).contains("truncated")
    );
    let flip = |mut bytes: Vec<u8>| {
        *bytes.last_mut().unwrap() ^= 1;
        bytes
    };
    assert!(reason(|_, change| flip(encode(change))).contains("checksum"));
    let with_message =
        |change, bytes| ExpandedChange { message: Some("x".repeat(bytes)), ..change };
    assert!(
        reason(|_, change| Change::from(with_message(change, 1000)).bytes().to_vec())
            .contains("compressed")
    );
    assert!(
        reason(|_, change| encode(with_message(change, 4 << 20))).contains("exceed 4194304 bytes")
    );
}

#[test]
fn one_change_can_replace_the_whole_strings_of_128_policies() {
    let mut shared = AutoCommit::new();
    let policies = shared.put_object(ROOT, "policies", ObjType::Map).unwrap();
    let mut all_terms = Vec::new();
    for number in 0..128 {
        let policy = shared.put_object(&policies, format!("P{number}"), ObjType::Map).unwrap();
        all_terms.push(shared.put_object(policy, "terms", ObjType::Map).unwrap());
    }

    let mut draft = shared.fork();
    for terms in all_terms {
        draft.put(terms, "description", "x".repeat(20_000)).unwrap();
    }
    let body = draft.save_after(&shared.get_heads());
    assert_eq!(refusal(&mut shared, &body), None);
}

#[test]
fn deeply_nested_values_are_refused() {
    let (mut shared, mut draft, terms) = fork();
    (0..30).fold(terms, |map, _| draft.put_object(map, "deep", ObjType::Map).unwrap());

    let body = draft.save_after(&shared.get_heads());
    let reason = refusal(&mut shared, &body).unwrap();
    assert!(reason.contains("nested too deeply"), "{reason}");
}
