//! Works around the memory that Automerge wastes when it inserts into a large block of values (see `docs/upstream.md`).
//!
//! Automerge keeps all values in *slabs*, ordered by their objects. A large batch creates one huge slab. An insertion
//! copies the rest of its slab, and the first part keeps its whole allocation. A batch inserts in ascending order, so editing 1,500
//! policies in a slab of 30 MB takes 22 GB. In descending order, each insertion copies only one policy.

use automerge::transaction::Transactable as _;
use automerge::{Automerge, AutomergeError, ObjId, ObjType, ROOT, ReadDoc as _};

/// Gives each policy and each policy's text a slab of its own, through edits that it then rolls back.
pub(super) fn divide(document: &mut Automerge) -> Result<(), AutomergeError> {
    let mut objects = edited_objects(document);
    objects.sort_by(|(left, _), (right, _)| right.cmp(left));

    // Dropping the transaction rolls it back.
    let mut transaction = document.transaction();
    for (object, kind) in objects {
        match kind {
            ObjType::Text => transaction.splice_text(object, 0, 0, " ")?,
            _ => transaction.put(object, "", " ")?,
        }
    }
    Ok(())
}

/// A text that has replaced another one lies apart from its policy.
fn edited_objects(document: &Automerge) -> Vec<(ObjId, ObjType)> {
    let member = |map: &ObjId, key: &str| {
        let (value, id) = document.get(map, key).ok().flatten()?;
        Some((id, value.to_objtype()?))
    };
    let Some((policies, _)) = member(&ROOT, "policies") else { return Vec::new() };

    let mut objects = Vec::new();
    for (_, policy) in document.values(policies) {
        let terms = member(&policy, "terms");
        objects.extend(terms.and_then(|(terms, _)| member(&terms, "description")));
        objects.push((policy, ObjType::Map));
    }
    objects.retain(|(_, kind)| matches!(kind, ObjType::Map | ObjType::Text));
    objects
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use automerge::AutoCommit;

    use super::*;

    #[test]
    fn dividing_leaves_no_trace_in_the_document() {
        let mut source = AutoCommit::new();
        let policies = source.put_object(ROOT, "policies", ObjType::Map).unwrap();
        for id in ["text", "whole"] {
            let policy = source.put_object(&policies, id, ObjType::Map).unwrap();
            let terms = source.put_object(policy, "terms", ObjType::Map).unwrap();
            let description = "Ask first. ".repeat(1000);
            if id == "whole" {
                source.put(terms, "description", description).unwrap();
            } else {
                let text = source.put_object(terms, "description", ObjType::Text).unwrap();
                source.splice_text(text, 0, 0, &description).unwrap();
            }
        }
        let saved = source.save();

        let mut document = Automerge::load(&saved).unwrap();
        assert_eq!(edited_objects(&document).len(), 3);
        divide(&mut document).unwrap();
        assert_eq!(document.save(), saved);
    }
}
