//! A draft's limits and values, and drafts at an office that is behind.

use std::collections::BTreeMap;

use automerge::transaction::{CommitOptions, Transactable as _};
use automerge::{ActorId, AutoCommit, ObjId, ObjType, ROOT, ReadDoc as _};
use fasti_document::draft::{CheckedDraft, Draft, DraftError, Progress, Secret};
use serde_json::{Value, json};

/// A network's document without policies, and a fork of it.
struct Fork {
    shared: AutoCommit,
    draft: AutoCommit,
    policies: ObjId,
}

impl Fork {
    fn new() -> Self {
        let mut shared = AutoCommit::new();
        let policies = shared.put_object(ROOT, "policies", ObjType::Map).unwrap();
        Self { draft: shared.fork(), shared, policies }
    }

    fn add_policy(&mut self, id: &str) -> ObjId {
        let policy = self.draft.put_object(&self.policies, id, ObjType::Map).unwrap();
        let terms = self.draft.put_object(policy, "terms", ObjType::Map).unwrap();
        self.draft.commit();
        terms
    }

    fn body(&mut self) -> Vec<u8> {
        self.draft.save_after(&self.shared.get_heads())
    }

    fn check(&mut self) -> Result<CheckedDraft, DraftError> {
        Draft::scan(&self.body())?.check(self.shared.document())
    }
}

#[test]
fn a_draft_has_at_most_128_policies_and_256_actors() {
    let mut fork = Fork::new();
    for number in 0..128 {
        fork.add_policy(&number.to_string());
    }
    assert_eq!(fork.check().unwrap().policies().count(), 128);
    fork.add_policy("one more");
    assert_eq!(fork.check().err(), Some(DraftError::TooManyPolicies));

    let mut fork = Fork::new();
    for _ in 0..256 {
        fork.draft.set_actor(ActorId::random());
        fork.add_policy("A");
    }
    assert!(fork.check().is_ok());
    fork.draft.set_actor(ActorId::random());
    fork.add_policy("A");
    assert_eq!(fork.check().err(), Some(DraftError::TooComplex));
}

#[test]
fn changes_that_expand_too_much_together_are_refused_unparsed() {
    let mut fork = Fork::new();
    let terms = fork.add_policy("A");
    let limits = fork.draft.put_object(terms, "limits", ObjType::Map).unwrap();
    // Each change stores the key once, and expands it to a megabyte.
    let key = "k".repeat(10_000);
    for change in 0..20 {
        (0..100).for_each(|value| fork.draft.put(&limits, &key, change * 100 + value).unwrap());
        fork.draft.commit();
    }

    let body = fork.body();
    assert!(body.len() < 300_000, "{}", body.len());
    assert_eq!(Draft::scan(&body).err(), Some(DraftError::TooComplex));
}

#[test]
fn another_offices_change_is_never_taken_for_an_edit() {
    for message in
        [r#"{"entry":"1f","office":"Boston","person":"kim"}"#, r#"{"merges":["1f","2e"]}"#]
    {
        let mut fork = Fork::new();
        fork.draft.put_object(&fork.policies, "A", ObjType::Map).unwrap();
        fork.draft.commit_with(CommitOptions::default().with_message(message));
        fork.draft.set_actor(ActorId::random());
        fork.add_policy("B");

        assert_eq!(fork.check().err(), Some(DraftError::UnknownBase));
    }
}

#[test]
fn a_salt_depends_on_the_drafts_name_its_head_and_the_policy() {
    let mut fork = Fork::new();
    fork.add_policy("A");
    fork.add_policy("B");
    let draft = fork.check().unwrap();
    let salts = |name: &str, policy| draft.salts(&Secret::new(name).unwrap(), policy);
    let name = "2j9knpCseyhnK8izDmLpGP5WMdZQ";

    assert_eq!(salts(name, "A"), salts(&format!("automerge:{name}"), "A"));
    let all = [salts(name, "A"), salts(name, "B"), salts(&name.to_lowercase(), "A")].concat();
    assert_eq!(std::collections::BTreeSet::from_iter(all).len(), 6);
}

#[test]
fn a_drafts_values_are_those_that_automerge_shows() {
    for seed in 0..200 {
        let mut dice = Dice(seed);
        let (mut shared, terms) = document_with_policy();
        let base = shared.get_heads();
        let mut tabs = [1, 0xff].map(|actor| shared.fork().with_actor(ActorId::from([actor; 16])));

        // The draft's base is no longer current.
        let (_, text) = shared.get(&terms, "text").unwrap().unwrap();
        shared.splice_text(&text, 2, 5, "newer").unwrap();
        shared.delete(&terms, "limits").unwrap();

        for _ in 0..30 {
            let [one, other] = &mut tabs;
            let (tab, other) = if dice.below(2) == 0 { (one, other) } else { (other, one) };
            if dice.below(6) == 0 {
                tab.merge(other).unwrap();
            }
            edit_somewhere(tab, &terms, &mut dice);
            tab.commit();
        }
        let [mut draft, mut other] = tabs;
        draft.merge(&mut other).unwrap();
        draft.empty_change(CommitOptions::default());

        let changes = draft.get_changes(&base);
        let written = dice.below(changes.len());
        let progress = Progress { written: vec![written], ..Progress::default() };
        let checked = Draft::scan(&draft.save_after(&base)).unwrap().check(shared.document());
        let edits =
            checked.unwrap().edits(shared.document(), &BTreeMap::from([("A".into(), progress)]));

        let earlier = draft.fork_at(&[changes[written].hash()]).unwrap();
        assert_eq!(json!(edits[0].base_terms), read(&earlier, &terms), "seed {seed}");
        assert_eq!(json!(edits[0].terms), read(&draft, &terms), "seed {seed}");
    }
}

/// A linear congruential generator, with the constants of Knuth's MMIX.
struct Dice(u64);

impl Dice {
    fn below(&mut self, limit: usize) -> usize {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % limit
    }
}

/// A document with the policy `A`, and the ID of its terms.
fn document_with_policy() -> (AutoCommit, ObjId) {
    let mut shared = AutoCommit::new().with_actor(ActorId::from([0x40; 16]));
    let policies = shared.put_object(ROOT, "policies", ObjType::Map).unwrap();
    let policy = shared.put_object(policies, "A", ObjType::Map).unwrap();
    let terms = shared.put_object(policy, "terms", ObjType::Map).unwrap();

    let text = shared.put_object(&terms, "text", ObjType::Text).unwrap();
    shared.splice_text(&text, 0, 0, "Pay 100 dollars. Ask HR.").unwrap();
    shared.splice_text(&text, 4, 3, "250").unwrap();
    shared.put(&terms, "whole", "Stored as one value.").unwrap();
    let limits = shared.put_object(&terms, "limits", ObjType::Map).unwrap();
    shared.put(limits, "whole", 50).unwrap();
    let steps = shared.put_object(&terms, "steps", ObjType::List).unwrap();
    shared.insert(&steps, 0, "Ask").unwrap();
    let step = shared.insert_object(&steps, 1, ObjType::Map).unwrap();
    shared.put(step, "text", "Pay").unwrap();
    (shared, terms)
}

/// Makes one edit in an object, or in one within it.
fn edit_somewhere(copy: &mut AutoCommit, object: &ObjId, dice: &mut Dice) {
    let inner = copy.values(object).filter(|(value, _)| value.is_object());
    let inner = Vec::from_iter(inner.map(|(_, id)| id));
    if !inner.is_empty() && dice.below(5) > 0 {
        return edit_somewhere(copy, &inner[dice.below(inner.len())], dice);
    }

    let length = copy.length(object);
    let index = dice.below(length + 1);
    let key = ["text", "whole", "limits", "steps"][dice.below(4)];
    let kind = [ObjType::Text, ObjType::List, ObjType::Map][dice.below(3)];
    let number = dice.below(1000) as u64;
    match (copy.object_type(object).unwrap(), dice.below(4)) {
        (ObjType::Text, removed) => {
            let removed = removed.min(length - index).cast_signed();
            copy.splice_text(object, index, removed, &format!("{number}é")).unwrap();
        }
        (ObjType::List, 0) if index < length => copy.delete(object, index).unwrap(),
        (ObjType::List, 1) if index < length => copy.put(object, index, number).unwrap(),
        (ObjType::List, 2) => drop(copy.insert_object(object, index, kind).unwrap()),
        (ObjType::List, _) => copy.insert(object, index, number).unwrap(),
        (_, 0) => copy.delete(object, key).unwrap(),
        (_, 1) => copy.put(object, key, number).unwrap(),
        (_, _) => drop(copy.put_object(object, key, kind).unwrap()),
    }
}

fn read(copy: &AutoCommit, object: &ObjId) -> Value {
    let values = copy.values(object).map(|(value, id)| match value {
        automerge::Value::Scalar(scalar) => json!(scalar),
        automerge::Value::Object(_) => read(copy, &id),
    });
    match copy.object_type(object).unwrap() {
        ObjType::Text => json!(copy.text(object).unwrap()),
        ObjType::List => values.collect(),
        _ => copy.keys(object).zip(values).collect(),
    }
}
