//! One event under random histories: whatever the order in which its edits come, and however often they are folded anew, it
//! is what the rule says.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::Memory;
use fasti_base::time::Rng;
use fasti_events::document::author;
use fasti_events::event::Leaf;
use fasti_replication::log::entry::{Body, COUNTER_STEP_MAX};
use fasti_replication::log::graph::bodies::Said;
use fasti_replication::log::graph::generated::{History, places, roll};
use fasti_replication::log::row::{Header, Rejection};
use fasti_replication::replica::validation::operations;

use super::*;

/// A policy, so that merges of its history use footprints.
const UID: &str = "policy-e";
const PATHS: [&str; 4] = ["a", "b", "c", "d"];

/// Edits of one event, each with its number.
struct Edits {
    history: History,
    edits: Vec<(u32, EventEdit)>,
    counts: u128,
}

impl Edits {
    fn random(rng: &mut Rng, length: usize) -> Self {
        let history = History::random(rng, length);
        let mut edits: Vec<(u32, EventEdit)> = Vec::new();
        for (at, &under) in history.under.iter().enumerate() {
            let mut fields = Vec::new();
            for path in PATHS {
                if roll(rng, 3) == 0 {
                    let leaf = (roll(rng, 4) > 0).then_some(Leaf::Int(at as i64));
                    fields.push((path.to_owned(), leaf));
                }
            }
            if fields.is_empty() {
                fields.push(("a".to_owned(), None));
            }
            let below = places(under).filter(|it| *it != at);
            let highest = below.map(|it| edits[it].0).max().unwrap_or(0);
            let gap = [0, 0, 1, 100][roll(rng, 4)];
            let edit = EventEdit { uid: UID.into(), fields };
            edits.push((highest + edit.fields.len() as u32 + gap, edit));
        }
        let is_void = |_: &usize| roll(rng, 6) == 0;
        let rejected = (0..length).filter(is_void).fold(0, |rejected, at| rejected | 1 << at);
        Self { history, edits, counts: !rejected }
    }

    fn counts(&self, at: usize) -> bool {
        self.counts >> at & 1 == 1
    }

    /// The rule: a value stands until an edit that knew it says something else of its field. The last ones of an edit's
    /// numbers are those of its values.
    fn expected(&self, path: &str) -> Vec<Written> {
        let says = |at: &usize| {
            let fields = &self.edits[*at].1.fields;
            self.counts(*at) && fields.iter().any(|it| it.0 == path)
        };
        let all: Vec<usize> = (0..self.edits.len()).filter(says).collect();
        let stands = |at: &&usize| {
            all.iter().all(|new| new == *at || self.history.under[*new] >> **at & 1 == 0)
        };
        let written = |at: &usize| {
            let (counter, edit) = &self.edits[*at];
            let set = edit.fields.iter().filter(|it| it.1.is_some()).collect::<Vec<_>>();
            let place = set.iter().position(|it| it.0 == path)?;
            let counter = u64::from(*counter) + 1 + place as u64 - set.len() as u64;
            let by = author(&self.history.headers[*at].hash);
            Some(Written { leaf: set[place].1.clone()?, counter, by })
        };
        let mut values: Vec<Written> = all.iter().filter(stands).filter_map(written).collect();
        values.sort_by_key(|it| (it.counter, it.by));
        values
    }
}

/// What can be read of the event.
#[derive(Debug, PartialEq)]
struct Read {
    values: Vec<Vec<Written>>,
    shown: Option<BTreeMap<String, Written>>,
    created: Option<Author>,
    latest: BTreeSet<Author>,
}

fn read(events: &Documents, graph: &Graph) -> Read {
    let latest = events.latest(graph, UID).into_iter();
    Read {
        values: PATHS.iter().map(|path| events.values(graph, UID, path)).collect(),
        shown: events.fields(graph, UID),
        created: events.created(graph, UID),
        latest: latest.map(|at| author(&graph.node(at).hash)).collect(),
    }
}

#[test]
fn edits_come_to_the_same_one_by_one_and_folded_anew_in_any_order() {
    let mut conflicts = 0;
    for seed in 0..300 {
        let mut rng = Rng(seed);
        let edits = Edits::random(&mut rng, 12 + seed as usize % 50);
        let mut first = None;
        for _ in 0..2 {
            let disk = Arc::new(Memory::default());
            let mut graph = Graph::default();
            let mut events = Documents::new(NetworkId([0; 32]), Pages::new(disk.clone()));
            let order = edits.history.order(&mut rng);
            for at in &order {
                let (counter, edit) = &edits.edits[*at];
                let parents = edits.history.parents(&graph, *at);
                let about = events.about(UID);
                let highest = events.highest_under(&graph, &about, &parents);
                let enough = operations(*counter, highest)
                    .is_some_and(|it| it as usize >= edit.fields.len());
                assert!(enough, "seed {seed}: {counter} {highest}");
                assert_eq!(operations(highest, highest), None);
                assert_eq!(operations(highest + COUNTER_STEP_MAX + 1, highest), None);
                let counter = *counter;
                let header = Header { counter, ..edits.history.headers[*at] };
                let place = graph.append(&header, parents);
                let (_, statement) = Statement::Edit(edit.clone()).encode();
                let body = Ok(Body { salt: [0; 16], person: "".into(), statement });
                graph.say(place, &Said { signature: None, about: About::NOTHING, body });
                if !edits.counts(*at) {
                    graph.set_verdict(place, Verdict::Rejected(Rejection::NotAllowed));
                }
                // Some are left for later.
                if roll(&mut rng, 3) == 0 {
                    events.defer_edit(&graph, UID, place, counter);
                } else {
                    let entry = EditEntry { at: place, counter, edit: edit.clone() };
                    events.add_edit(&graph, entry, edits.counts(*at));
                }
                // The end of a step, and now and then a restart.
                if roll(&mut rng, 3) == 0 {
                    events.save();
                    events.store_footprints(&graph, UID);
                    disk.commit(&events.pages_mut().take().unwrap());
                }
                if roll(&mut rng, 20) == 0 {
                    events.save();
                    disk.commit(&events.pages_mut().take().unwrap());
                    events = Documents::new(NetworkId([0; 32]), Pages::new(disk.clone()));
                }
            }
            let found = read(&events, &graph);
            for (path, values) in PATHS.iter().zip(&found.values) {
                assert_eq!(*values, edits.expected(path), "seed {seed}, {path}");
                let shown = found.shown.as_ref().and_then(|it| it.get(*path));
                assert_eq!(shown, values.last(), "seed {seed}, {path}");
                conflicts += usize::from(values.len() > 1);
            }
            let counting = |at: Index| edits.counts(order[at as usize]);
            assert_eq!(events.fields_of(&graph, UID, counting), found.shown, "seed {seed}");
            events.rebuild(&graph, UID);
            assert_eq!(read(&events, &graph), found, "seed {seed}: anew it is another one");
            assert_eq!(*first.get_or_insert(found), read(&events, &graph), "seed {seed}");
        }
    }
    assert!(conflicts > 200, "hardly any field was edited two ways: {conflicts}");
}
