//! Fuzzes the validation of log entries: any entries that members can sign, with any parents, in any order.
//!
//! An input is a [`Plan`] of correctly signed entries, including forks, removals, admissions, and entries that no node would
//! write. One node gets them in order, another in a shuffled order with restarts, and a third from the first one. All must
//! show the same state, also after a restart.
//!
//! An author can have several logs, each with its own `Incarnation`. `Arbitrary` picks variants and fields by their order, so
//! reordering those changes the meaning of the inputs in `corpus/`.

use arbitrary::{Arbitrary, Unstructured};
use fasti_base::ids::{EntryHash, TicketId};
use fasti_events::event::Leaf;
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::{Body, Bundle, Run};
use fasti_replication::statement::{
    Admit, EventEdit, Found, Invite, Remove, Role, Statement, Succeed,
};

use crate::history::{History, sign};
use crate::network::{MEMBERS, Network, office, signer};
use crate::node::{Node, START, assert_same};
use crate::rng::Rng;

/// The limit on a plan's entries: enough for a removal of a removal on top of a fork, and few enough for several hundred
/// plans a second.
const ENTRIES_MAX: usize = 24;

#[derive(Arbitrary, Debug)]
struct Plan {
    /// The seed for the second node's order.
    order: u64,
    entries: Vec<PlannedEntry>,
}

/// One entry.
#[derive(Arbitrary, Debug)]
struct PlannedEntry {
    author: u8,
    content: Content,
    /// Entries to build upon, counted from the latest.
    parents: Vec<u8>,
    placement: Placement,
    /// What happens to the first node after this entry.
    afterward: Afterward,
}

/// An entry's statement.
#[derive(Arbitrary, Debug)]
enum Content {
    Edit(Edit),
    Invite { ticket: u8, roles: u8, expires: i64 },
    Admit { ticket: u8, office: u8 },
    Remove { office: u8 },
    Succeed { office: u8 },
    Found,
    Anything { kind: u8, body: Vec<u8> },
}

#[derive(Arbitrary, Debug)]
struct Edit {
    uid: u8,
    fields: Vec<(u8, Option<Value>)>,
}

#[derive(Arbitrary, Debug)]
enum Value {
    Bool(bool),
    Int(i64),
    Float(f64),
    Text(String),
    Json(Vec<u8>),
}

/// How the entry is put into its log.
#[derive(Arbitrary, Debug)]
enum Placement {
    /// As an honest node would put it.
    Appended,
    /// In one run with the one before, if that was by the same author.
    InOneRun,
    /// In one bundle with the one before.
    InOneBundle,
    /// In another incarnation.
    InIncarnation(u8),
    /// In place of one of the author's earlier entries.
    Forks(u8),
    AtTime(i64),
    WithRulesVersion(u8),
    OnUnknownParent([u8; 32]),
    /// With this sequence number, whatever its log has.
    AtPosition(u64),
    /// With another operation counter.
    WithCounter(u32),
}

#[derive(Arbitrary, Debug)]
enum Afterward {
    Continues,
    Restarts,
    /// A minute passes.
    Waits,
}

const UIDS: [&str; 4] = ["policy-A", "e1", "e2", "with a/slash"];
const PATHS: [&str; 10] = [
    "title",
    "description",
    "start",
    "status",
    "locations",
    "locations/1",
    "locations/1/name",
    "a~1b",
    "uid",
    "fasti:policy/start",
];

/// The number of a key: one of the members, or one of five that a plan can admit.
fn author(number: u8) -> u8 {
    match number % 10 {
        at @ 0..MEMBERS => at + 1,
        at => at + 15,
    }
}

/// The statement, or else the kind and body of an arbitrary one.
fn statement(content: Content, network: &Network, author: u8) -> Result<Statement, (u16, Vec<u8>)> {
    let ticket = |number: u8| signer(150 + number % 4);
    let newcomer = |number: u8| self::author(number);
    Ok(match content {
        Content::Edit(fields) => Statement::Edit(edit(fields)),
        Content::Invite { ticket: number, roles, expires } => {
            let all = [Role::Admin, Role::Approver, Role::Office, Role::Auditor];
            let roles = all.into_iter().enumerate().filter(|(at, _)| roles >> at & 1 == 1);
            Statement::Invite(Invite {
                ticket: TicketId(ticket(number).office().0),
                name: format!("Office {number}"),
                roles: roles.map(|(_, role)| role).collect(),
                expires: if expires % 4 == 0 { expires } else { i64::MAX },
            })
        }
        Content::Admit { ticket: number, office: at } => {
            Statement::Admit(Admit::new(&network.id, office(newcomer(at)), ticket(number)))
        }
        Content::Remove { office: at } => {
            Statement::Remove(Remove { office: office(newcomer(at)) })
        }
        Content::Succeed { office: at } => {
            Statement::Succeed(Succeed::new(&network.id, &office(author), signer(newcomer(at))))
        }
        Content::Found => Statement::Found(Found { name: "Mine".into(), nonce: [1; 16] }),
        Content::Anything { kind, body } => return Err((kind.into(), body)),
    })
}

fn edit(edit: Edit) -> EventEdit {
    let path = |at: u8| PATHS[usize::from(at) % PATHS.len()].to_owned();
    let leaf = |value| match value {
        Value::Bool(value) => Leaf::Bool(value),
        Value::Int(value) => Leaf::Int(value),
        Value::Float(value) => Leaf::Float(value),
        Value::Text(value) => Leaf::Text(value),
        Value::Json(value) => Leaf::Json(value),
    };
    let mut fields: Vec<_> =
        edit.fields.into_iter().map(|(at, value)| (path(at), value.map(leaf))).collect();
    fields.sort_by(|a, b| a.0.cmp(&b.0));
    fields.dedup_by(|a, b| a.0 == b.0);
    EventEdit { uid: UIDS[usize::from(edit.uid) % UIDS.len()].to_owned(), fields }
}

/// A plan's bundles, each with what happens to the first node after it.
fn bundles_of(entries: Vec<PlannedEntry>, network: &Network) -> Vec<(Bundle, Afterward)> {
    let mut history = History::of(network.id, &network.rows);
    let mut bundles: Vec<(Bundle, Afterward)> = Vec::new();
    for (at, entry) in entries.into_iter().take(ENTRIES_MAX).enumerate() {
        let PlannedEntry { author: number, content, parents, placement, afterward } = entry;
        let author = author(number);
        let statement_or_bytes = statement(content, network, author);

        let mut parents: Vec<EntryHash> =
            parents.iter().take(4).map(|back| history.known(usize::from(*back))).collect();
        if parents.is_empty() {
            parents.push(history.known(0));
        }
        if let Placement::OnUnknownParent(hash) = placement {
            parents.push(EntryHash(hash));
        }
        parents.sort();
        parents.dedup();

        // Arbitrary bytes need a link too. They then replace the content of a placeholder.
        let placeholder = Statement::Remove(Remove { office: office(author) });
        let time = START + at as i64 * 1000;
        let mut link =
            history.link(statement_or_bytes.as_ref().unwrap_or(&placeholder), parents, time);
        if let Err((kind, body)) = statement_or_bytes {
            link.kind = kind;
            link.body = Ok(Body { salt: [0; 16], person: "".into(), statement: body });
        }
        match placement {
            Placement::AtTime(time) => link.time = time,
            Placement::WithCounter(counter) => link.counter = counter,
            Placement::WithRulesVersion(rules) => link.rules = rules,
            _ => {}
        }

        let incarnation =
            if let Placement::InIncarnation(other) = placement { u64::from(other) } else { 77 };
        let back =
            if let Placement::Forks(back) = placement { usize::from(back % 4) + 1 } else { 0 };
        let mut run = history.run(author, incarnation, back, link);
        if let Placement::AtPosition(first) = placement {
            run.first = first;
            sign(&mut run, author);
        } else {
            history.add(&run);
        }

        match (placement, bundles.last_mut()) {
            (Placement::InOneRun, Some((bundle, after))) => {
                *after = afterward;
                join_or_push(bundle, run, author);
            }
            (Placement::InOneBundle, Some((bundle, after))) => {
                *after = afterward;
                bundle.push(run);
            }
            _ => bundles.push((vec![run], afterward)),
        }
    }
    bundles
}

/// Makes a run part of a bundle's last one, if it directly follows that in the same log. Otherwise, adds it to the bundle.
fn join_or_push(bundle: &mut Bundle, run: Run, author: u8) {
    if let Some(last) = bundle.last_mut()
        && last.log == run.log
        && last.first.checked_add(last.links.len() as u64) == Some(run.first)
    {
        last.links.extend(run.links);
        sign(last, author);
    } else {
        bundle.push(run);
    }
}

/// The fuzz target: decodes a [`Plan`], and runs it.
pub(crate) fn guard(bytes: &[u8]) {
    let Ok(plan) = Plan::arbitrary_take_rest(Unstructured::new(bytes)) else { return };
    let network = Network::get();
    let mut rng = Rng(plan.order);
    let mut bundles = bundles_of(plan.entries, network);

    let mut first = network.observer();
    for (bundle, afterward) in &bundles {
        first.push(bundle.clone());
        match afterward {
            Afterward::Continues => {}
            Afterward::Restarts => first.reopen(),
            Afterward::Waits => first.pass(60),
        }
    }
    settle(&mut first, bundles.iter().map(|(bundle, _)| bundle));

    rng.shuffle(&mut bundles);
    let mut second = network.observer();
    for (bundle, _) in &bundles {
        second.push(bundle.clone());
        match rng.roll(8) {
            0 => second.reopen(),
            1 => second.pass(60),
            _ => {}
        }
    }
    settle(&mut second, bundles.iter().map(|(bundle, _)| bundle));

    let shown = first.shown();
    assert_same(&second.shown(), &shown, "the order of arrival decided something");
    // Only one of these checks runs, because each costs as much as all the rest.
    match plan.order % 4 {
        0 => assert_serves(&mut first, network.observer()),
        _ => first.reopen(),
    }
    assert_same(&first.shown(), &shown, "opened again, it is something else");
}

/// Offers all bundles until the node takes no more. It may have dropped those that came too early, or from an unknown author.
pub(crate) fn settle<'a>(node: &mut Node, bundles: impl Iterator<Item = &'a Bundle> + Clone) {
    loop {
        node.pass(60);
        let before = node.entries();
        bundles.clone().for_each(|bundle| node.push(bundle.clone()));
        if node.entries() == before {
            return;
        }
    }
}

/// Checks that a node shows the same state after a restart.
pub(crate) fn assert_reloads(node: &mut Node) {
    let shown = node.shown();
    node.reopen();
    assert_same(&node.shown(), &shown, "opened again, it is something else");
}

/// Checks that a newcomer can take all entries that a node serves, and then shows the same state.
pub(crate) fn assert_serves(node: &mut Node, mut newcomer: Node) {
    while newcomer.entries() < node.entries() {
        newcomer.pass(60);
        let before = newcomer.entries();
        for bundle in node.chunks() {
            newcomer.push(bundle);
        }
        assert_ne!(newcomer.entries(), before, "it serves what can't be taken");
    }
    assert_same(&newcomer.shown(), &node.shown(), "a newcomer shows something else");
}

/// Delivers the input as a frame. If it has members' entries, delivers them again with valid signatures.
pub(crate) fn frame_of_member(bytes: &[u8]) {
    let network = Network::get();
    let mut node = network.observer();
    node.receive(bytes.to_vec());
    if let Ok(Message::Push(mut bundle) | Message::Chunk { mut bundle, .. }) =
        Message::decode(bytes)
    {
        bundle.iter_mut().for_each(resign);
        node.push(bundle);
    }
    node.pass(60);
    assert_reloads(&mut node);
    assert_serves(&mut node, network.observer());
}

fn resign(run: &mut Run) {
    let whose = (0..10).map(author).find(|number| office(*number) == run.log.author);
    if let Some(number) = whose {
        sign(run, number);
    }
}
