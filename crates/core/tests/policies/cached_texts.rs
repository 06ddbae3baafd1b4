//! The list and the schedule work out only the policies that have changed, and an erasure empties their caches.
#![allow(clippy::unwrap_used)]

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use fasti_base::ids::{EntryHash, OfficeId};
use fasti_model::command::{
    AsOf, Compliance, DatedPolicy, Erase, PolicyRange, PolicyReport, ReadScope, Viewpoint,
};
use fasti_model::read_cache::{CachedText, TextCache};
use fasti_policy::PolicyEvent;
use fasti_reports::cached::{self, Rendering};
use fasti_reports::planned;
use serde_json::json;

use crate::common::World;
use crate::common::planned::{disk, plan};
use crate::common::records::{approve, heal, isolate, network};

#[derive(Default)]
struct Unbounded(Mutex<BTreeMap<String, CachedText>>);

impl TextCache for Unbounded {
    fn get(&self, uid: &str) -> Option<CachedText> {
        self.0.lock().unwrap().get(uid).map(copy)
    }

    fn insert(&self, uid: &str, cached: &CachedText) {
        self.0.lock().unwrap().insert(uid.to_owned(), copy(cached));
    }

    fn texts(&self) -> Vec<String> {
        self.0.lock().unwrap().values().map(|cached| cached.text.clone()).collect()
    }
}

fn copy(cached: &CachedText) -> CachedText {
    CachedText { basis: Arc::clone(&cached.basis), text: cached.text.clone() }
}

fn new_cache() -> Box<dyn TextCache> {
    Box::new(Unbounded::default())
}

fn all_policies() -> ReadScope {
    ReadScope::Range(PolicyRange { limit: usize::MAX, ..PolicyRange::default() })
}

/// One read of the list or the schedule.
pub(super) struct Read {
    pub(super) texts: Vec<String>,
    /// The IDs of the policies that were worked out.
    rendered: Vec<String>,
}

pub(super) fn list(world: &mut World, at: OfficeId) -> Read {
    let rendered = RefCell::new(Vec::new());
    let render = |dated: &DatedPolicy| {
        rendered.borrow_mut().push(dated.policy.policy.clone());
        format!("{dated:?}")
    };
    let plan = plan(world, at, all_policies());
    let rendering = Rendering { render, new_cache };
    let page =
        cached::listed_policies(&plan, &disk(world, at), &Viewpoint::default(), rendering).unwrap();

    let texts = page.items.into_iter().map(|listed| listed.text).collect();
    Read { texts, rendered: rendered.into_inner() }
}

pub(super) fn schedule(world: &mut World, at: OfficeId, heads: Option<&[EntryHash]>) -> Read {
    let rendered = RefCell::new(Vec::new());
    let render = |report: &PolicyReport, compliance: &Compliance| {
        rendered.borrow_mut().push(report.policy.policy.clone());
        let latest = compliance.latest.map(|position| &report.versions[position]);
        format!("{:?} {latest:?} {:?} {compliance:?}", report.policy, report.holders)
    };
    let plan = plan(world, at, all_policies());
    let rendering = Rendering { render, new_cache };
    let batch =
        cached::schedule(&plan, &disk(world, at), AsOf::Now, heads, None, rendering).unwrap();
    Read { texts: batch.rows, rendered: rendered.into_inner() }
}

/// The policies that the list and the schedule work out.
fn rendered(world: &mut World, at: OfficeId) -> [String; 2] {
    [list(world, at), schedule(world, at, None)].map(|read| read.rendered.join(" "))
}

fn publish(world: &mut World, at: OfficeId, id: &str, title: &str) {
    let payload = json!({"policy_id": id, "start_date": "2023-01-01", "title": title});
    let publication = PolicyEvent::from_json(json!({"type": "policy_start", "payload": payload}));
    world.ask(at, publication.unwrap()).unwrap();
    world.settle();
}

#[test]
fn only_changed_policies_are_worked_out_again() {
    let (mut world, [core, _, boston]) = network();
    let world = &mut world;
    publish(world, core, "A", "Travel");
    publish(world, core, "B", "Parking");
    assert_eq!(rendered(world, core), ["A B", "A B"]);
    assert_eq!(rendered(world, core), ["", ""]);

    publish(world, boston, "B", "Parking and tolls");
    world.put(boston, "lunch", json!({"start": "2030-01-01T12:00:00"}));
    world.settle();
    assert_eq!(rendered(world, core), ["B", "B"]);

    isolate(world, boston);
    approve(world, core, "A");
    world.settle();
    assert_eq!(rendered(world, core), ["A", "A"]);

    // Boston's receipt changes only the schedule.
    heal(world);
    world.settle_for(120);
    assert_eq!(rendered(world, core), ["", "A"]);

    world.sleep(86_400);
    assert_eq!(rendered(world, core), ["A B", "A B"]);
}

#[test]
fn a_later_batch_of_the_schedule_ignores_the_rows_of_newer_entries() {
    let (mut world, [core, ..]) = network();
    let world = &mut world;
    publish(world, core, "A", "Travel");
    let first =
        planned::report(&plan(world, core, all_policies()), &disk(world, core), AsOf::Now, None);
    let heads = first.unwrap().heads;

    publish(world, core, "A", "Journeys");
    for _ in 0..2 {
        assert!(schedule(world, core, None).texts[0].contains("Journeys"));
        assert!(!schedule(world, core, Some(&heads)).texts[0].contains("Journeys"));
    }
}

#[test]
fn a_snapshot_that_is_newer_than_its_plan_shows_its_own_policies() {
    let (mut world, [core, ..]) = network();
    let world = &mut world;
    publish(world, core, "A", "Travel");
    rendered(world, core);
    let early_plan = plan(world, core, all_policies());

    publish(world, core, "A", "Journeys");
    publish(world, core, "B", "Parking");

    let render = |dated: &DatedPolicy| format!("{dated:?}");
    let rendering = Rendering { render, new_cache };
    let page =
        cached::listed_policies(&early_plan, &disk(world, core), &Viewpoint::default(), rendering);
    let items = page.unwrap().items;
    assert_eq!(items.len(), 2);
    assert!(items[0].text.contains("Journeys"));
}

#[test]
fn an_erasure_empties_the_caches_before_any_further_read() {
    for keep in [false, true] {
        let (mut world, offices) = network();
        let world = &mut world;
        let count = |world: &mut World, at| {
            let texts = cached::cached_texts(&plan(world, at, all_policies()));
            texts.iter().filter(|text| text.contains("Mallory")).count()
        };
        publish(world, offices[0], "A", "Bonus for Mallory");
        for at in offices {
            rendered(world, at);
            assert_eq!(count(world, at), 2);
        }

        publish(world, offices[0], "A", "Bonus");
        world.ask(offices[0], Erase { uids: ["policy-A".to_owned()].into(), keep }).unwrap();
        world.settle();
        assert_eq!(offices.map(|at| count(world, at)), [0; 3], "keep: {keep}");
    }
}
