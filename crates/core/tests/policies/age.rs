//! Work on a policy does not reread its history, and the caches that spare it change no result.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::sync::Arc;

use fasti_base::disk::{Disk, Table};
use fasti_base::error::Condition;
use fasti_base::ids::OfficeId;
use fasti_model::command::{
    Approve, AsOf, Erase, PlanPolicyCalendar, PolicyRange, Propose, ReadScope, Reject,
    ReportDetail, Request, SignOff,
};
use fasti_model::read_plan::ReadPlan;
use fasti_policy::PolicyEvent;
use fasti_replication::statement::Remove;
use fasti_reports::{effects, outline, planned};
use fasti_state::caching::set_caching;
use serde_json::{Value, json};

use super::cached_texts;
use crate::common::World;
use crate::common::mallory::Rng;
use crate::common::planned::{disk, plan};
use crate::common::records::{approve, heal, isolate, network, pass_days, stores};

const UID: &str = "policy-A";

/// Policy A at three offices. The first one approves, and the others edit.
struct Policy {
    world: World,
    offices: [OfficeId; 3],
    sentences: usize,
    edits: usize,
}

impl Policy {
    fn new(sentences: usize) -> Self {
        let (world, offices) = network();
        let mut policy = Self { world, offices, sentences, edits: 0 };
        let text = Vec::from_iter((0..sentences).map(|number| sentence(number, 0))).join("\n\n");
        let terms = json!({"start_date": "2023-01-01", "fasti:implement_by": "2024-01-01", "description": text});
        policy.world.ask(offices[1], publication(terms)).unwrap();
        policy.world.settle();
        policy
    }

    /// A publication that changes one number in the office's text.
    fn revision(&mut self, at: OfficeId) -> Value {
        self.edits += 1;
        let event =
            self.world.event(at, UID).map(|view| Value::Object(view.event)).unwrap_or_default();
        let text = event["description"].as_str().unwrap_or_default();
        let mut sentences = Vec::from_iter(text.split("\n\n").map(String::from));
        let number = self.edits * 37 % self.sentences.min(sentences.len());
        sentences[number] = sentence(number, self.edits);
        json!({"description": sentences.join("\n\n")})
    }

    fn edit(&mut self, at: OfficeId) {
        let revision = self.revision(at);
        self.world.ask(at, publication(revision)).unwrap();
        self.world.settle_for(1);
    }

    /// Ten edits with a concurrent pair and an amendment, then an approval and a sign-off.
    fn live_one_round(&mut self) {
        let [approver, first, second] = self.offices;
        isolate(&mut self.world, second);
        self.edit(first);
        self.edit(second);
        heal(&mut self.world);
        for at in [first, first, first, first, second, second, second] {
            self.edit(at);
        }
        let amendment = json!({"fasti:from": "2030-01-01", "grades": [self.edits]});
        self.world.ask(second, publication(amendment)).unwrap();
        self.world.settle();
        approve(&mut self.world, approver, "A");
        self.world.settle();
        self.world.ask(second, sign_off()).unwrap();
        self.world.settle();
    }

    /// The bytes of bodies that each task reads at all offices, after a restart.
    fn costs(&mut self) -> BTreeMap<&'static str, usize> {
        let [approver, editor, _] = self.offices;
        self.offices.into_iter().for_each(|at| self.world.restart(at));
        self.world.settle();
        let snapshot: Arc<dyn Disk> = self.world.offices[&editor].meter.clone();
        let revision = publication(self.revision(editor));
        let world = &mut self.world;
        let take =
            |world: &World| world.offices.values().map(|office| office.meter.take()).sum::<usize>();
        let mut costs = BTreeMap::new();
        take(world);

        world.write(editor, revision).unwrap();
        world.settle();
        costs.insert("a write and its arrival", take(world));

        let duties = world.ask(editor, PlanPolicyCalendar { ids: vec!["A".into()] }).unwrap();
        outline::outlines(&duties, &snapshot).unwrap();
        costs.insert("the duties", take(world));

        let all = ReadScope::Range(PolicyRange { limit: 10, ..PolicyRange::default() });
        planned::dated_policies(&first_plan(world, editor, all), &snapshot).unwrap();
        costs.insert("the list", take(world));

        effects::history_with_effects(
            &first_plan(world, editor, ReadScope::One(UID.into())),
            &snapshot,
            None,
            10,
        )
        .unwrap();
        costs.insert("a page of history", take(world));

        let approval = approval(world, approver);
        world.write(approver, approval).unwrap();
        world.settle();
        costs.insert("an approval and its arrival", take(world));

        world.ask(editor, sign_off()).unwrap();
        world.settle();
        costs.insert("a sign-off and its arrival", take(world));
        costs
    }

    /// Returns the response, which may be a refusal.
    fn random_step(&mut self, rng: &mut Rng) -> String {
        let approver = self.offices[0];
        let editor = self.offices[1 + rng.roll(2)];
        let day = ["2030-01-01", "2031-01-01"][rng.roll(2)];
        let mut revision = self.revision(editor);
        let world = &mut self.world;
        match rng.roll(24) {
            0..=4 => return respond(world, editor, publication(revision)),
            5..=7 => {
                revision["fasti:from"] = json!(day);
                return respond(world, editor, publication(revision));
            }
            8..=10 => {
                let limit = [json!(1), json!(2), Value::Null][rng.roll(3)].clone();
                return respond(world, editor, publication(json!({"limit": limit})));
            }
            11 => {
                let end = [json!("2040-01-01"), Value::Null][rng.roll(2)].clone();
                return respond(world, editor, publication(json!({"end_date": end})));
            }
            12..=14 => {
                let approval = approval(world, approver);
                return respond(world, approver, approval);
            }
            15 => {
                let rejection = Reject {
                    policy: "A".into(),
                    reason: "No".into(),
                    condition: Condition::Always,
                };
                return respond(world, approver, rejection);
            }
            16 => {
                return respond(
                    world,
                    editor,
                    Propose { policy: "A".into(), condition: Condition::Always },
                );
            }
            17 => return respond(world, editor, sign_off()),
            18..=19 => isolate(world, editor),
            20..=21 => heal(world),
            22 => world.sleep(20 * 86_400),
            _ => {
                world.restore(editor, world.offices[&editor].disk.restored());
                heal(world);
            }
        }
        String::new()
    }

    fn outputs(&mut self, at: OfficeId) -> [String; 5] {
        let world = &mut self.world;
        let snapshot = disk(world, at);
        let one = plan(world, at, ReadScope::One(UID.into()));
        let duties = world.ask(at, PlanPolicyCalendar { ids: vec!["A".into()] }).unwrap();
        let outline = outline::outlines(&duties, &snapshot).unwrap().remove(0).1.unwrap();
        let brief = outline::brief_outlines(&duties, &snapshot).unwrap().remove(0).1.unwrap();
        // The API reads the full outline only for these users.
        let overruled =
            outline.overruled.iter().flat_map(|edit| &edit.values).map(|value| &value.by);
        for author in outline
            .ended
            .iter()
            .flat_map(|work| &work.authors)
            .chain(&outline.rejected_authors)
            .chain(overruled)
        {
            assert!(brief.contributors.contains(&(author.office, author.person.clone())));
        }
        [
            format!("{:?}", world.conflicts(at)),
            format!("{outline:?}"),
            format!("{:?}", planned::dated_policies(&one, &snapshot)),
            format!("{:?}", effects::history_with_effects(&one, &snapshot, None, 3)),
            format!(
                "{:?}",
                planned::dated_report(&one, &snapshot, AsOf::Now, None, ReportDetail::Full)
            ),
        ]
    }
}

/// A plan whose reader gets nothing from earlier readers, like the first one after a restart.
fn first_plan(world: &mut World, at: OfficeId, scope: ReadScope) -> ReadPlan {
    ReadPlan { caches: None, ..*plan(world, at, scope) }
}

fn sentence(number: usize, days: usize) -> String {
    format!("Claim {number} must reach the manager of the office within {days} days of travel.")
}

fn publication(mut payload: Value) -> PolicyEvent {
    let kind = if payload["start_date"].is_null() { "policy_update" } else { "policy_start" };
    payload["policy_id"] = json!("A");
    PolicyEvent::from_json(json!({"type": kind, "payload": payload})).unwrap()
}

fn approval(world: &mut World, at: OfficeId) -> Approve {
    Approve { policy: "A".into(), supersedes: Vec::new(), condition: world.reviewed(at, "A") }
}

fn sign_off() -> SignOff {
    SignOff { policy: "A".into(), version: None, note: String::new() }
}

fn respond<R: Request<Answer: std::fmt::Debug>>(
    world: &mut World,
    at: OfficeId,
    request: R,
) -> String {
    format!("{:?}", world.write(at, request))
}

/// The keys and rows of an office's table, as text.
fn rows(world: &World, at: OfficeId, table: Table) -> Vec<String> {
    let mut rows = Vec::new();
    let mut add = |key: &[u8], row: &[u8]| {
        rows.push(format!("{} {}", key.escape_ascii(), row.escape_ascii()));
        true
    };
    disk(world, at).range(table, &[], &mut add).unwrap();
    rows
}

/// The responses, outputs and stored views of a random history, with a removal or an erasure in its course.
fn transcript(seed: u64) -> Vec<String> {
    let mut rng = Rng(seed);
    let mut policy = Policy::new(4);
    let [admin, _, last] = policy.offices;
    let mut lines = Vec::new();
    for step in 1..=48 {
        lines.push(policy.random_step(&mut rng));
        policy.world.settle_for(1);
        match (step, seed % 2) {
            (30, 0) => drop(
                policy
                    .world
                    .confirm(admin, Erase { uids: [UID.to_owned()].into(), keep: true })
                    .unwrap(),
            ),
            (36, 1) => {
                // The others accept edits that the removal cuts off later.
                isolate(&mut policy.world, admin);
                policy.edit(last);
                policy.world.ask(admin, Remove { office: last }).unwrap();
            }
            (48, _) => heal(&mut policy.world),
            _ => {}
        }
        let at = policy.offices[1];
        lines.extend(cached_texts::list(&mut policy.world, at).texts);
        lines.extend(cached_texts::schedule(&mut policy.world, at, None).texts);
        if step % 4 == 0 {
            lines.extend(policy.outputs(at));
            lines.extend(rows(&policy.world, at, Table::Views));
        }
    }
    lines
}

#[test]
fn an_old_policy_costs_no_more_reading_than_a_young_one() {
    let mut policy = Policy::new(140);
    (0..2).for_each(|_| policy.live_one_round());
    let young = policy.costs();
    (0..10).for_each(|_| policy.live_one_round());
    let old = policy.costs();

    for (task, bytes) in &old {
        assert!(*bytes <= young[task] * 5 / 4, "{task}\nyoung: {young:#?}\nold: {old:#?}");
    }
}

#[test]
fn random_histories_have_the_same_results_without_the_caches() {
    for seed in 1..=4 {
        let [plain, cached] = [false, true].map(|is_caching| {
            set_caching(is_caching);
            transcript(seed)
        });
        assert_eq!(cached.len(), plain.len(), "seed {seed}");
        for (cached, plain) in cached.iter().zip(&plain) {
            assert_eq!(cached, plain, "seed {seed}");
        }
    }
}

#[test]
fn an_erasure_destroys_the_indexed_names_of_fields() {
    for keep in [false, true] {
        let mut policy = Policy::new(4);
        let [admin, editor, _] = policy.offices;
        let world = &mut policy.world;
        for value in [json!(1), json!(2), json!(3), Value::Null] {
            world.patch(editor, UID, json!({"example.com:bonus-for-mallory": value}));
        }
        world.settle();
        let is_indexed = |row: &String| row.starts_with("footprints/") && row.contains("mallory");
        assert!(rows(world, admin, Table::Meta).iter().any(is_indexed));

        world.ask(admin, Erase { uids: [UID.to_owned()].into(), keep }).unwrap();
        pass_days(world, 2);
        for at in policy.offices {
            assert!(!stores(world, at, "mallory"), "keep: {keep}");
        }
    }
}
