//! The test vectors of `docs/protocol.md`, computed anew: what other implementations are written from must
//! be what this one does. The hex digits stand in the document alone, so that the two can't differ.
#![allow(missing_docs, clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::sync::Arc;

use fasti_base::disk::{DiskError, Memory};
use fasti_base::ids::{Digest, EntryHash, NetworkId, OfficeId, ResourceId, TicketId};
use fasti_base::level::{Activate, Level};
use fasti_base::time::Now;
use fasti_core::{Config, Core, Input};
use fasti_model::command::Call;
use fasti_policy::PolicyEvent;
use fasti_replication::bodies::resource::{
    Assign, Book, ClaimId, Define, Describe, Description, Grant, Reservation, ResourceKind, Retire,
    Slot, Terms,
};
use fasti_replication::bodies::retention::cleanup::{Cleanup, Completion, HashedNames};
use fasti_replication::gossip::message::{Line, Message, Part};
use fasti_replication::log;
use fasti_replication::log::entry::{Entry, Link, Run, Signer};
use fasti_replication::log::row::Row;
use fasti_replication::membership::ticket::Ticket;
use fasti_replication::notice::{Acknowledgement, SignedNotice, Topic};
use fasti_replication::statement::{Admit, Erase, Invite, Remove, Role, Statement, Succeed};
use serde_json::json;
use sha2::Digest as _;

const DOCUMENT: &str = include_str!("../../../../docs/protocol.md");

/// When the vectors' entries were written: 2024-01-01T00:00:00Z.
const WALL: i64 = 1_704_067_200_000;

/// What the document says: lines of `name value` in the blocks marked `vectors`; a value goes on in
/// lines that are indented.
fn documented() -> BTreeMap<String, String> {
    let mut vectors: BTreeMap<String, String> = BTreeMap::new();
    let mut last = String::new();
    let mut inside = false;
    for line in DOCUMENT.lines() {
        if line.starts_with("```") {
            inside = line == "```vectors";
        } else if inside && line.starts_with(' ') {
            vectors.get_mut(&last).unwrap().push_str(line.trim());
        } else if inside {
            let (name, value) = line.split_once(' ').unwrap_or((line, ""));
            let double = vectors.insert(name.into(), value.trim().into());
            assert!(double.is_none(), "{name} stands there twice");
            last = name.into();
        }
    }
    vectors
}

fn computed() -> BTreeMap<String, String> {
    let mut vectors = BTreeMap::new();
    let mut put = |name: &str, value: String| {
        vectors.insert(name.to_owned(), value);
    };
    let founder = Signer::from_seed(&[1; 32]);
    let office = founder.office();
    put("founder.office", office.to_string());
    put("founder.peer_id", peer_id(&office.0));

    let now = Now { wall: WALL, ..Now::default() };
    let (network, writes) =
        fasti_write::found_at_level(&founder, "Core", [7; 16], now.wall, Level::BASE).unwrap();
    let disk = Arc::new(Memory::default());
    disk.commit(&writes);
    let row = log::row(&*disk, 0).unwrap();
    let log = row.entry.log;
    put_entry(&mut put, "found", &row);
    put("network", network.to_string());

    let mut config = Config::new(network, founder.clone(), [4; 32]);
    config.version = "0.1.0".into();
    config.floor = Level::BASE;
    let mut core = Core::open(config, disk.clone(), now).unwrap();
    put("found.frontier", core.frontier().to_string());

    let event = json!({
        "type": "policy_start",
        "payload": {"policy_id": "YSP-2024", "start_date": "2024-04-01"}
    });
    let policy = PolicyEvent::from_json(event).unwrap();
    core.handle(now, Input::Call(1, Call::new(policy)));
    let persisted = core.step(now).persist(|writes| {
        disk.commit(writes);
        Ok::<_, DiskError>(())
    });
    persisted.unwrap();
    let edit = &log::row(&*disk, 1).unwrap();
    put_entry(&mut put, "edit", edit);
    put("edit.frontier", core.frontier().to_string());

    let ticket = Signer::from_seed(&[2; 32]);
    let id = TicketId(ticket.office().0);
    let expires = WALL + 24 * 60 * 60 * 1000;
    let invite = Invite { ticket: id, name: "Denver".into(), roles: vec![Role::Office], expires };
    put("ticket.id", id.to_string());
    put("ticket.text", {
        let addresses = vec!["/ip4/192.0.2.1/tcp/8378".to_owned()];
        Ticket::new(network, [2; 32], "Denver".into(), expires, addresses).to_text()
    });
    put("invite.body", hex::encode(Statement::Invite(invite).encode().1));
    let newcomer = Signer::from_seed(&[3; 32]).office();
    let admit = Admit::new(&network, newcomer, &ticket);
    put("admit.body", hex::encode(Statement::Admit(admit).encode().1));
    let remove = Remove { office: newcomer };
    put("remove.body", hex::encode(Statement::Remove(remove).encode().1));
    let succeed = Succeed::new(&network, &office, &Signer::from_seed(&[5; 32]));
    put("succeed.body", hex::encode(Statement::Succeed(succeed).encode().1));
    let erase = Erase { events: vec![edit.entry.link.about] };
    put("erase.body", hex::encode(Statement::Erase(erase).encode().1));

    for (name, said) in reservations(office, row.hash) {
        let (kind, body) = Statement::Reservation(said).encode();
        put(&format!("{name}.body"), format!("{kind} {}", hex::encode(body)));
    }

    let names = HashedNames::new([9; 16], &["Kim Lee".into(), "kim@example.org".into()].into());
    let completion = Completion { request: row.hash, remaining: 300 };
    let (grant, revoke) = (vec![Role::Approver], vec![Role::Admin]);
    let amend = fasti_replication::statement::Amend {
        office: newcomer,
        name: Some("Reno".into()),
        grant,
        revoke,
    };
    for (name, statement) in [
        ("activate", Statement::Activate(Activate { level: Level(2) })),
        ("expire", Statement::Cleanup(Cleanup::Expire(vec![edit.entry.link.about]))),
        ("erase_person", Statement::Cleanup(Cleanup::ErasePerson(names))),
        ("person_erased", Statement::Cleanup(Cleanup::PersonErased(completion))),
        ("amend", Statement::Amend(amend)),
    ] {
        let (kind, body) = statement.encode();
        put(&format!("{name}.body"), format!("{kind} {}", hex::encode(body)));
    }

    let frontier = core.frontier();
    let notices = no_notices();
    put(
        "hello.frame",
        hex::encode(
            Message::Hello { boot: 1, time: 1_700_000_000_000, frontier, notices }.encode(),
        ),
    );
    let line = Line { log, seq: 2, hash: edit.hash };
    let lines = vec![line];
    let message = Message::Frontier { boot: 1, ask: true, entries: 2, part: Part::WHOLE, lines };
    put("frontier.frame", hex::encode(message.encode()));
    let signature = edit.signature.unwrap();
    let links = vec![edit.entry.link.clone()];
    let run = Run { log, first: 2, prev: row.hash, links, signature };
    let push = Message::Push(vec![run]).encode();
    put("push.frame.sha256", hex::encode(sha2::Sha256::digest(push)));
    let want = Message::Want { fetch: 7, entries: 2, part: Part::WHOLE, from: vec![(log, 2)] };
    put("want.frame", hex::encode(want.encode()));
    put("notice", notice(&founder, log.incarnation, frontier, edit));
    for name in documented().keys() {
        let Some(number) = name.strip_prefix("number.") else { continue };
        let canonical = fasti_base::field::canonical(&serde_json::from_str(number).unwrap());
        put(name, String::from_utf8(canonical).unwrap());
    }
    check_types(network, office);
    vectors
}

/// Each in turn, on a resource whose `Define` has the hash of the founding entry.
fn reservations(office: OfficeId, hash: EntryHash) -> Vec<(&'static str, Reservation)> {
    let resource = ResourceId(hash.0);
    let terms = Terms { capacity: 1, before: 0, after: 900 };
    let description = Description { name: "Room 1".into(), kind: ResourceKind::Room, terms };
    let slot = Slot { start: 1_711_962_000, end: 1_711_965_600, occurrence: String::new() };
    let releases = vec![ClaimId { entry: hash, slot: 0 }];
    let book = Book { resource, uid: "standup".into(), releases, claims: vec![slot] };
    let extension = Book { releases: vec![fasti_booking::extension(hash)], ..book.clone() };
    let assign = Assign { resource, owner: office, after: hash };
    vec![
        ("define", Reservation::Define(Define { description: description.clone(), owner: office })),
        ("describe", Reservation::Describe(Describe { resource, description })),
        ("book", Reservation::Book(book)),
        ("grant", Reservation::Grant(Grant { resource, requests: vec![hash] })),
        ("assign", Reservation::Assign(assign)),
        ("retire", Reservation::Retire(Retire { resource, is_retired: true })),
        ("extension", Reservation::Book(extension)),
    ]
}

/// What its hash covers, what it says, and its names.
fn put_entry(put: &mut impl FnMut(&str, String), name: &str, row: &Row) {
    let Entry { log, seq, prev, link } = &row.entry;
    let Link { rules, parents, time, kind, about, counter, body } = link;
    let body = body.as_ref().unwrap();
    let commitment = body.commitment();
    let header = (log, seq, prev, rules, parents, time, kind, about, counter, commitment);
    let header = postcard::to_vec(&header).unwrap();
    let hash = sha2::Sha256::new().chain_update(b"fasti/entry/1\0").chain_update(&header);
    assert_eq!(hash.finalize()[..], row.hash.0);
    put(&format!("{name}.header"), hex::encode(header));
    put(&format!("{name}.body"), hex::encode(postcard::to_vec(body).unwrap()));
    put(&format!("{name}.hash"), row.hash.to_string());
    put(&format!("{name}.signature"), hex::encode(row.signature.unwrap().to_bytes()));
}

fn notice(
    signer: &Signer,
    incarnation: fasti_base::ids::Incarnation,
    digest: Digest,
    head: &Row,
) -> String {
    let body =
        Acknowledgement { incarnation, seq: 2, understands: true, digest, heads: vec![head.hash] };
    let notice = SignedNotice::new(signer, Topic::Acknowledgement, WALL as u64, &body);
    hex::encode(postcard::to_vec(&notice).unwrap())
}

fn no_notices() -> [u8; 16] {
    sha2::Sha256::digest(b"fasti/notices/1\0")[..16].try_into().unwrap()
}

/// What the document says of ids: 64 hex digits for people.
fn check_types(network: NetworkId, office: OfficeId) {
    assert_eq!(network.to_string().parse::<NetworkId>().unwrap(), network);
    assert_eq!(office.to_string().len(), 64);
}

/// The libp2p name of an Ed25519 key: base58 over an identity multihash of its protobuf.
fn peer_id(key: &[u8; 32]) -> String {
    const ALPHABET: &[u8; 58] = b"123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";
    let bytes = [&[0x00, 0x24, 0x08, 0x01, 0x12, 0x20][..], key].concat();
    let mut digits: Vec<u32> = Vec::new();
    for byte in &bytes {
        let mut carry = u32::from(*byte);
        for digit in &mut digits {
            carry += *digit << 8;
            *digit = carry % 58;
            carry /= 58;
        }
        while carry > 0 {
            digits.push(carry % 58);
            carry /= 58;
        }
    }
    let zeros = bytes.iter().take_while(|byte| **byte == 0).map(|_| '1');
    zeros.chain(digits.iter().rev().map(|digit| char::from(ALPHABET[*digit as usize]))).collect()
}

/// As the document has it.
fn line(name: &str, value: &str) -> String {
    if name.len() + value.len() < 100 {
        return format!("{name} {value}\n");
    }
    let lines =
        value.as_bytes().chunks(96).map(|it| format!("  {}\n", str::from_utf8(it).unwrap()));
    format!("{name}\n{}", lines.collect::<String>())
}

#[test]
fn the_vectors_of_the_protocol_are_what_this_program_does() {
    let (documented, computed) = (documented(), computed());
    let wrong = computed.iter().filter(|(name, value)| documented.get(*name) != Some(value));
    let wrong: Vec<String> = wrong.map(|(name, value)| line(name, value)).collect();
    assert!(wrong.is_empty(), "the document should say:\n{}", wrong.concat());
    assert_eq!(documented.len(), computed.len(), "a vector of the document is not checked");
}
