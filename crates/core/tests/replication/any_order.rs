//! The proof by trial: whatever was written, on top of whatever, by whomever, forks and removals included; in whatever
//! order it comes, with restarts between: all nodes show the same, and the same as one that folds every event anew.
#![allow(missing_docs, clippy::unwrap_used)]

use std::sync::Arc;

use common::history::{History, Places, places};
use common::mallory::{Rng, shown};
use common::{World, signer};
use fasti_base::ids::{OfficeId, TicketId};
use fasti_core::Input;
use fasti_events::event::Leaf;
use fasti_model::command::{AsOf, FormerMembers, Members, Policies, ReportQuery, Reported};
use fasti_replication::bodies::approval::{Approval, Approve, Propose, Withdraw, content};
use fasti_replication::gossip::message::Message;
use fasti_replication::log::entry::{Signature, Signer, Verifier};
use fasti_replication::log::row::{Rejection, Row, Verdict};
use fasti_replication::statement::{
    Admit, Amend, EventEdit, Invite, Remove, Review, Role, Statement, Succeed,
};
use serde_json::{Value, json};

use crate::common;

/// Nobody here forges signatures, and to check them would take most of the time.
struct Trusting;

impl Verifier for Trusting {
    fn verify(&self, _: &OfficeId, _: &[u8; 32], _: &Signature) -> bool {
        true
    }
}

/// Whom every node hears all from, and nobody removes.
const CARRIER: u8 = 6;
const OBSERVER: u8 = 90;

struct Worlds {
    base: World,
    founder: OfficeId,
    keys: Vec<Signer>,
    /// Whether histories contain role changes.
    amends: bool,
}

impl Worlds {
    /// Five offices that write, one that carries, and a policy.
    fn new() -> Self {
        let (mut base, founder) = World::new();
        base.verifier = Arc::new(Trusting);
        for (seed, roles) in [
            (2, &[Role::Admin, Role::Office][..]),
            (3, &[Role::Admin]),
            (4, &[Role::Approver, Role::Office]),
            (5, &[Role::Office]),
            (CARRIER, &[Role::Office]),
        ] {
            let id = base.join_as(founder, seed, roles);
            base.offices.remove(&id);
        }
        base.publish(founder, "A", "2024-04-01");
        Self { base, founder, keys: (0..=u8::MAX).map(signer).collect(), amends: false }
    }

    fn with_role_changes() -> Self {
        Self { amends: true, ..Self::new() }
    }

    fn office(&self, seed: u8) -> OfficeId {
        self.keys[usize::from(seed)].office()
    }

    /// Anything that anybody with a key could do: members, those who were removed, and those who were never admitted write
    /// on top of whatever they like to have seen.
    fn history(&self, rng: &mut Rng) -> History {
        let mut history = History::of(&self.base, self.founder);
        let base = history.entries.len();
        let mut offices: Vec<u8> = (1..=5).collect();
        let mut tickets: Vec<u8> = Vec::new();
        for step in 0..14 + rng.roll(30) {
            let author = offices[rng.roll(offices.len())];
            let mut held: Places = (1 << base) - 1;
            for entry in &history.entries[base..] {
                if rng.roll(3) == 0 {
                    held |= entry.under;
                }
            }
            let statement = match rng.roll(24) {
                11..=16 if self.amends => {
                    Statement::Amend(amendment(self.office(offices[rng.roll(offices.len())]), rng))
                }
                17..=20 if self.amends => Statement::Approval(approval(rng)),
                0..=2 => {
                    let all = if rng.roll(2) == 0 { 3 } else { offices.len() };
                    Statement::Remove(Remove { office: self.office(offices[rng.roll(all)]) })
                }
                3 => {
                    let seed = 150 + tickets.len() as u8;
                    tickets.push(seed);
                    Statement::Invite(Invite {
                        ticket: TicketId(self.office(seed).0),
                        name: format!("by {seed}"),
                        roles: vec![[Role::Admin, Role::Approver, Role::Office][rng.roll(3)]],
                        expires: i64::MAX,
                    })
                }
                4 | 5 if !tickets.is_empty() => {
                    let ticket = &self.keys[usize::from(tickets[rng.roll(tickets.len())])];
                    let seed = 20 + rng.roll(4) as u8;
                    if !offices.contains(&seed) {
                        offices.push(seed);
                    }
                    Statement::Admit(Admit::new(&self.base.network, self.office(seed), ticket))
                }
                6 => {
                    let seed = 30 + rng.roll(3) as u8;
                    if !offices.contains(&seed) {
                        offices.push(seed);
                    }
                    let (old, new) = (self.office(author), &self.keys[usize::from(seed)]);
                    Statement::Succeed(Succeed::new(&self.base.network, &old, new))
                }
                7 => {
                    let history = history.entries[rng.roll(history.entries.len())].hash;
                    Statement::Review(Review { histories: vec![history] })
                }
                8..=10 => Statement::Approval(approval(rng)),
                _ => Statement::Edit(edit(rng, &format!("{author} in step {step}"))),
            };
            if rng.roll(20) == 0 {
                history.off_by = [-1, 1, 4096, 10_000][rng.roll(4)];
            }
            let key = &self.keys[usize::from(author)];
            // Clocks are wrong.
            let time = 1000 * rng.roll(50) as i64;
            if rng.roll(10) == 0 {
                // Another history, from anywhere in the author's log.
                let own = |at: &usize| {
                    let log = history.entries[*at].run.log;
                    log.author == key.office() && log.incarnation.0 == history.incarnation
                };
                let own: Vec<usize> = (base..history.entries.len()).filter(own).collect();
                let before = own.get(rng.roll(own.len() + 1)).copied();
                history.write_after(before, key, &statement, held, time);
            } else {
                history.write(key, &statement, held, time);
            }
        }
        history
    }

    /// Gives a node everything, in some order in which it can be taken, and says what it shows.
    fn observe(&self, history: &History, seed: u64) -> (Value, World) {
        let mut rng = Rng(seed);
        let mut world = self.base.copy_of(self.founder, OBSERVER);
        let (observer, carrier) = (self.office(OBSERVER), self.office(CARRIER));
        world.link(observer, carrier);
        let mut held = world.offices[&observer].disk.rows().len();
        let mut held: Places = (1 << std::mem::take(&mut held)) - 1;
        while held != history.all() {
            let mut bundle = Vec::new();
            for _ in 0..=rng.roll(4) {
                let is_ready = |at: &usize| history.entries[*at].under & !held == 1 << at;
                let ready: Vec<usize> = places(history.all() & !held).filter(is_ready).collect();
                if let Some(next) = ready.get(rng.roll(ready.len().max(1))) {
                    held |= 1 << next;
                    bundle.push(history.entries[*next].run.clone());
                }
            }
            world.input(observer, Input::Received(carrier, Message::Push(bundle).encode()));
            match rng.roll(40) {
                0 => world.restart(observer),
                1 => world.settle(),
                _ => {}
            }
        }
        // What was refused, as nobody had spoken of its author yet, is offered again.
        let all = history.entries.iter().map(|it| it.run.clone()).collect();
        world.input(observer, Input::Received(carrier, Message::Push(all).encode()));
        assert_eq!(world.status(observer).entries, history.entries.len() as u64);
        world.settle_for(1);
        (all_shown(&mut world, observer, history), world)
    }

    /// The same, once every event was folded anew.
    fn anew(&self, history: &History, world: &mut World) -> Value {
        let observer = self.office(OBSERVER);
        world.offices[&observer].disk.fold_anew();
        world.restart(observer);
        world.settle_for(1);
        all_shown(world, observer, history)
    }
}

fn amendment(office: OfficeId, rng: &mut Rng) -> Amend {
    use Role::{Admin, Approver, Office};
    let changes: [(&[Role], &[Role]); 8] = [
        (&[Admin], &[]),
        (&[Admin, Approver], &[]),
        (&[Office], &[]),
        (&[], &[Admin]),
        (&[], &[Approver]),
        (&[Approver], &[Admin]),
        (&[], &[Admin, Approver, Office]),
        (&[], &[]),
    ];
    let (grant, revoke) = changes[rng.roll(changes.len())];
    let name = (rng.roll(3) == 0).then(|| format!("Name {}", rng.roll(9)));
    Amend { office, name, grant: grant.into(), revoke: revoke.into() }
}

fn edit(rng: &mut Rng, text: &str) -> EventEdit {
    let leaf = |text: &str| Some(Leaf::Text(text.into()));
    let status = ["confirmed", "cancelled", "tentative"][rng.roll(3)];
    let mut fields = vec![
        ("@type".into(), leaf("Event")),
        ("description".into(), leaf(text)),
        ("locations".into(), leaf("nowhere")),
        ("locations/1/name".into(), leaf(text)),
        ("status".into(), leaf(status)),
        ("title".into(), leaf(["One", "Two"][rng.roll(2)])),
    ];
    for field in &mut fields {
        if rng.roll(5) == 0 {
            field.1 = None;
        }
    }
    while fields.len() > 1 && rng.roll(4) > 0 {
        fields.remove(rng.roll(fields.len()));
    }
    EventEdit { uid: uid(rng), fields }
}

fn uid(rng: &mut Rng) -> String {
    ["e1", "e2", "policy-A"][rng.roll(3)].into()
}

fn approval(rng: &mut Rng) -> Approval {
    let title = ["One", "Two"][rng.roll(2)];
    let event = json!({ "title": title });
    let (uid, content) = (uid(rng), content(event.as_object().unwrap()));
    match rng.roll(4) {
        0 => Approval::Propose(Propose { uid, content }),
        1 => Approval::Withdraw(Withdraw { uid }),
        _ => {
            let others = if rng.roll(3) == 0 { vec!["another".to_owned()] } else { Vec::new() };
            Approval::Approve(Approve { uid, content, supersedes: others })
        }
    }
}

/// All that follows from the entries.
fn all_shown(world: &mut World, id: OfficeId, history: &History) -> Value {
    let mut shown = shown(world, id);
    let members = world.ask(id, Members).unwrap();
    let facts: Vec<_> = members.iter().map(|it| (&it.office, &it.name, &it.roles)).collect();
    shown["members"] = json!(facts);
    shown["former"] = json!(world.ask(id, FormerMembers).unwrap());
    let policies =
        world.ask(id, Policies { after: String::new(), proposed: false, approved: false }).unwrap();
    shown["policies"] = json!(policies);
    let middle = history.entries[history.entries.len() / 2].hash;
    for (name, as_of) in [("report", AsOf::Now), ("as of", AsOf::Entries(vec![middle]))] {
        let asked = ReportQuery { policy: None, as_of, after: None };
        shown[name] = match world.ask(id, asked).unwrap() {
            Reported::Report(report) => json!({ "heads": report.heads, "of": report.policies }),
            Reported::Evidence(evidence) => json!({ "heads": evidence.question.heads }),
        };
    }
    shown
}

/// Says where they differ.
#[track_caller]
fn assert_same(one: &Value, two: &Value, what: &str) {
    for (name, value) in one.as_object().unwrap() {
        let (one, two) = (format!("{value:#}"), format!("{:#}", two[name]));
        let differing = one.lines().zip(two.lines()).find(|(one, two)| one != two);
        assert!(one == two, "{what}: {name} differs in {differing:?}:\n{one}\n\n{two}");
    }
}

/// What a removed office wrote counts exactly if a removal that counts had it below itself.
fn assert_cut(history: &History, rows: &[Row]) -> usize {
    let counts = |at: usize| {
        let row = rows.iter().find(|row| row.hash == history.entries[at].hash);
        row.unwrap().verdict
    };
    let mut removals: Vec<(OfficeId, Places)> = Vec::new();
    let says = |at: usize| {
        let link = &history.entries[at].run.links[0];
        Statement::of(link).unwrap()
    };
    for at in places(history.all()) {
        if let (Statement::Remove(Remove { office }), Verdict::Accepted) = (says(at), counts(at)) {
            removals.push((office, history.entries[at].under));
        }
    }
    let mut cut = 0;
    for at in places(history.all()) {
        let author = history.entries[at].run.log.author;
        let mut of_author = removals.iter().filter(|it| it.0 == author).peekable();
        let is_removed = of_author.peek().is_some();
        let was_known = of_author.any(|it| it.1 >> at & 1 == 1);
        match (is_removed && !was_known, counts(at)) {
            // Whom it had admitted stays; and so does a removal that was decided before its own.
            (true, Verdict::Accepted) => {
                assert!(matches!(says(at), Statement::Admit(_) | Statement::Remove(_)));
            }
            // Removals that were decided against are called the same.
            (false, Verdict::Rejected(Rejection::Removed)) => {
                assert!(matches!(says(at), Statement::Remove(_)), "{at} was known");
            }
            (is_cut, _) => cut += usize::from(is_cut),
        }
    }
    cut
}

#[test]
fn any_history_comes_to_the_same_in_any_order() {
    compare_orders(75);
}

/// `FASTI_SEEDS=100000 .ci/test -p fasti-core --test any_order` for more of them.
#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn orders_agree_with_many_seeds() {
    compare_orders(std::env::var("FASTI_SEEDS").map_or(300, |seeds| seeds.parse().unwrap()));
}

fn compare_orders(seeds: u64) {
    let worlds = Worlds::new();
    let (mut cut, mut conflicts, mut removed) = (0, 0, 0);
    for seed in 0..seeds {
        let history = worlds.history(&mut Rng(seed));
        let (first, mut world) = worlds.observe(&history, 1000 + seed);
        let (second, _) = worlds.observe(&history, 1_000_000 + seed);
        assert_same(&first, &second, &format!("seed {seed}, in another order"));
        let anew = worlds.anew(&history, &mut world);
        assert_same(&first, &anew, &format!("seed {seed}, folded anew"));
        let rows = world.offices[&worlds.office(OBSERVER)].disk.rows();
        // However they remove each other, somebody is left who invites.
        let is_admin = |it: &Value| it[2].as_array().unwrap().contains(&json!("admin"));
        assert!(first["members"].as_array().unwrap().iter().any(is_admin), "seed {seed}");
        cut += assert_cut(&history, &rows);
        conflicts += first["conflicts"].as_array().unwrap().len();
        removed += first["former"].as_array().unwrap().len();
    }
    // That it happens at all.
    let least = seeds as usize;
    assert!(cut > least && conflicts > least && removed > least, "{cut} {conflicts} {removed}");
}

#[test]
fn snapshots_agree_with_the_core_after_any_history() {
    let worlds = Worlds::new();
    for seed in 0..std::env::var("FASTI_SEEDS").map_or(30, |seeds| seeds.parse().unwrap()) {
        let history = worlds.history(&mut Rng(seed));
        let (_, mut world) = worlds.observe(&history, seed);
        let middle = AsOf::Entries(vec![history.entries[history.entries.len() / 2].hash]);
        let points = [AsOf::Now, middle];
        common::planned::assert_snapshot_agrees(&mut world, worlds.office(OBSERVER), &points);
    }
}

#[test]
#[ignore = "slow: .ci/test --slow runs it"]
fn any_history_with_role_changes_comes_to_the_same_in_any_order() {
    let worlds = Worlds::with_role_changes();
    let seeds = std::env::var("FASTI_SEEDS").map_or(100, |seeds| seeds.parse().unwrap());
    let mut auditors = 0;
    for seed in 0..seeds {
        let history = worlds.history(&mut Rng(seed));
        let (first, mut world) = worlds.observe(&history, 1000 + seed);
        let (second, _) = worlds.observe(&history, 1_000_000 + seed);
        assert_same(&first, &second, &format!("seed {seed}, in another order"));
        assert_same(
            &first,
            &worlds.anew(&history, &mut world),
            &format!("seed {seed}, after a restart"),
        );
        let count = |role: &str| {
            let members = first["members"].as_array().unwrap().iter();
            members.filter(|member| member[2].as_array().unwrap().contains(&json!(role))).count()
        };
        assert!(count("admin") > 0, "seed {seed}");
        auditors += count("auditor");
    }
    assert!(auditors > seeds as usize / 20, "only {auditors} demotions to auditor took effect");
}

/// Found by review: a removal of an office whose admission was cut off meanwhile took effect or not, by what had come first.
#[test]
fn a_removal_counts_for_whom_is_admitted_only_later() {
    let worlds = Worlds::new();
    let mut history = History::of(&worlds.base, worlds.founder);
    let start = history.all();
    let (founder, a, b, new) =
        (&worlds.keys[1], &worlds.keys[2], &worlds.keys[3], worlds.office(40));
    let tickets = [150, 151].map(|it| &worlds.keys[it]);
    for ticket in tickets {
        let (ticket, name) = (TicketId(ticket.office().0), "New".to_owned());
        let invite = Invite { ticket, name, roles: vec![Role::Office], expires: i64::MAX };
        history.write(founder, &Statement::Invite(invite), start, 0);
    }
    let invited = history.all();
    let admit = |ticket| Statement::Admit(Admit::new(&worlds.base.network, new, ticket));
    let remove = |office| Statement::Remove(Remove { office });
    history.write(b, &admit(tickets[0]), invited, 1);
    history.write(founder, &remove(new), history.all(), 2);
    for office in [founder.office(), b.office()] {
        history.write(a, &remove(office), invited, 3);
    }
    history.write(a, &admit(tickets[1]), invited, 4);
    let (found, _) = worlds.observe(&history, 1);
    for order in 2..40 {
        assert_same(&found, &worlds.observe(&history, order).0, &format!("in order {order}"));
    }
}
