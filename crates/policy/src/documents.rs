//! A policy's documents. Its terms name each by hash, so an approval signs the hash and the log never has the bytes.

use std::collections::BTreeSet;
use std::fmt;

use fasti_base::error::{CommandError, Object, invalid};
pub use fasti_base::ids::DocumentHash;
use fasti_calendar::encoding::{is_direction_override, undisguised};
use fasti_events::event::{self, Leaf};
use fasti_events::merge::DOCUMENTS_MAX;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::fields::{ADD, AMENDMENTS, DOCUMENTS, REMOVE};
use super::{PolicyEvent, amendments};

/// The size of the largest document.
pub const DOCUMENT_BYTES_MAX: u64 = 25 << 20;

const NAME_BYTES_MAX: usize = 255;

/// The error message for a malformed list of documents.
pub const EXPECTED: &str = "expected a list of uploaded documents, each with name, sha256 and size";

/// A file that is part of a policy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PolicyDocument")]
pub struct Document {
    /// The file name: 1 to 255 bytes, without slashes, control characters or direction overrides.
    pub name: String,
    /// The SHA-256 of the content.
    pub sha256: DocumentHash,
    /// The size in bytes.
    pub size: u64,
}

/// A change to some documents of a list.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct ListChange {
    add: Vec<Document>,
    remove: Vec<String>,
}

impl Document {
    /// Checks that a name is a plain file name. `path` names the field in the error.
    ///
    /// # Errors
    /// [`CommandError::Invalid`]
    pub fn check_name(path: &str, name: &str) -> Result<(), CommandError> {
        if !is_plain_name(name) || name.contains(is_direction_override) {
            let problem = format!(
                "expected a file name of 1 to {NAME_BYTES_MAX} bytes, without slashes, control characters or direction overrides"
            );
            return Err(invalid(path, problem));
        }
        Ok(())
    }

    /// The name under which to save a document. A stored name can still have characters that disguise its extension.
    ///
    /// # Errors
    /// [`CommandError::Invalid`] if it is not a plain file name.
    pub fn file_name(name: &str) -> Result<String, CommandError> {
        let name = undisguised(name);
        Self::check_name("name", &name).map(|()| name)
    }

    /// The well-formed documents that a publication names, in any period.
    pub fn in_publication(publication: &PolicyEvent) -> Vec<Self> {
        let PolicyEvent { terms, data, .. } = publication;
        let list = terms.get(DOCUMENTS.member).map(|list| list[0].get(ADD).unwrap_or(list));
        let mut documents = Self::named(terms.get(AMENDMENTS.member), list);
        // A write-back's payload is not parsed yet.
        documents.extend(Self::in_payload(data));
        documents
    }

    /// Like [`Self::in_publication`], for a payload's fields.
    pub fn in_payload(payload: &Object) -> Vec<Self> {
        let list = payload.get(DOCUMENTS.name).map(|list| list.get(ADD).unwrap_or(list));
        Self::named(payload.get(AMENDMENTS.name), list)
    }

    fn named(amendments: Option<&Value>, list: Option<&Value>) -> Vec<Self> {
        let amended = amendments.and_then(Value::as_object).into_iter().flatten();
        let lists = amended.filter_map(|(_, fields)| fields.get(DOCUMENTS.name));
        lists.chain(list).flat_map(listed).collect()
    }
}

impl fmt::Display for Document {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (SHA-256 {})", self.name, self.sha256)
    }
}

/// The well-formed documents of a stored list, which can come from any peer.
pub(crate) fn listed(list: &Value) -> impl Iterator<Item = Document> {
    let items = list.as_array().into_iter().flatten().take(DOCUMENTS_MAX);
    let documents = items.filter_map(|item| Document::deserialize(item).ok());
    documents.filter(|document| is_plain_name(&document.name))
}

fn is_plain_name(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX
        && !matches!(name.trim(), "" | "." | "..")
        && !name.contains(|letter: char| letter.is_control() || matches!(letter, '/' | '\\'))
}

/// The documents of all of a policy's periods.
pub fn in_event(event: &Object) -> Vec<Document> {
    amendments::values(event, &DOCUMENTS).flat_map(|(_, list)| listed(list)).collect()
}

/// The documents in one field of an event.
pub fn in_field(path: &str, leaf: &Leaf) -> Vec<Document> {
    let is_list = path.ends_with(DOCUMENTS.member)
        && amendments::locate(path).is_some_and(|(_, name)| name == DOCUMENTS.name);
    if is_list { Vec::from_iter(listed(&leaf.to_json())) } else { Vec::new() }
}

/// A stored list after a change such as `{"add": [...], "remove": ["old.pdf"]}`. An added document replaces its namesake.
///
/// # Errors
/// The change is malformed, or removes a document that the list lacks.
pub fn changed(list: &Value, change: &Value) -> Result<Value, CommandError> {
    let ListChange { add, remove } = ListChange::deserialize(change)
        .map_err(|error| invalid(DOCUMENTS.name, format!("{EXPECTED}: {error}")))?;
    // Otherwise the last of two new namesakes would replace the first.
    stored(DOCUMENTS.name, &json!(add))?;

    let mut documents: Vec<Document> = listed(list).collect();
    for name in remove {
        let Some(position) = documents.iter().position(|document| document.name == name) else {
            let path = format!("{}/{REMOVE}", DOCUMENTS.name);
            return Err(invalid(&path, format!("the policy has no document {name:?}")));
        };
        documents.remove(position);
    }
    for new in add {
        match documents.iter_mut().find(|old| old.name == new.name) {
            Some(old) => *old = new,
            None => documents.push(new),
        }
    }
    Ok(json!(documents))
}

/// Validates a list. `None` if it is empty.
pub fn stored(path: &str, list: &Value) -> Result<Option<Leaf>, CommandError> {
    let documents = Vec::<Document>::deserialize(list)
        .map_err(|error| invalid(path, format!("{EXPECTED}: {error}")))?;
    if documents.len() > DOCUMENTS_MAX {
        return Err(invalid(
            path,
            format!("a policy has at most {DOCUMENTS_MAX} documents at a time"),
        ));
    }
    let mut names = BTreeSet::new();
    for Document { name, size, .. } in &documents {
        Document::check_name(path, name)?;
        if !(1..=DOCUMENT_BYTES_MAX).contains(size) {
            return Err(invalid(
                path,
                format!("{name:?} must have 1 to {DOCUMENT_BYTES_MAX} bytes"),
            ));
        }
        if !names.insert(name) {
            return Err(invalid(path, format!("two documents have the name {name:?}")));
        }
    }
    Ok((!documents.is_empty()).then(|| Leaf::Json(event::canonical(&json!(documents)))))
}
