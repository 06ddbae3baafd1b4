//! The limits on a draft, and drafts at an office that is behind.

use automerge::transaction::{CommitOptions, Transactable as _};
use automerge::{ActorId, AutoCommit, ObjId, ObjType, ROOT};
use fasti_document::draft::{CheckedDraft, Draft, DraftError, Secret};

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
