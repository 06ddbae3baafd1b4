//! The entries that name each document that is attached to a policy, with any verdict. A row lasts as long as its entry's body.
//!
//! The log has only a document's hash, so this index tells which policies refer to a file.
//!
//! The index's version advances whenever a lookup could have another result, which includes a change of any verdict.
//!
//! ```text
//! "documents/named/" | hash | entry u32      the UID and the Document
//! "documents/version"                        a counter of changes
//! ```

use fasti_base::disk::{Pages, Table};
use fasti_policy::documents::{self, Document};
use fasti_replication::bodies::approval::object;
use fasti_replication::log::graph::Index;
use fasti_replication::replica::Update;
use fasti_replication::statement::Statement;

/// In [`Table::Meta`]: the prefix of the rows that say which entries name a document.
pub const NAMED: &[u8] = b"documents/named/";
/// In [`Table::Meta`]: the counter of the index's changes.
pub const VERSION: &[u8] = b"documents/version";

#[derive(Clone)]
pub(crate) struct DocumentIndex {
    pages: Pages,
}

impl DocumentIndex {
    pub(super) fn new(pages: Pages) -> Self {
        Self { pages }
    }

    pub(super) fn pages(&self) -> &Pages {
        &self.pages
    }

    pub(super) fn pages_mut(&mut self) -> &mut Pages {
        &mut self.pages
    }

    /// Whether any entry has ever named a document.
    pub(crate) fn is_used(&self) -> bool {
        self.pages.read(Table::Meta, VERSION).is_some()
    }

    /// Call this before an entry's body is destroyed.
    pub(crate) fn remove(&mut self, at: Index, statement: &Statement) {
        for document in named_by(statement) {
            self.pages.remove(Table::Meta, &key(&document, at));
            self.advance();
        }
    }

    pub(super) fn apply(&mut self, update: &Update<'_>) {
        match update {
            Update::Appended { at, statement: Some(statement), has_body: true }
            | Update::Undeferred { at, statement } => self.insert(*at, statement),
            Update::BodyArrived { at, statement } => self.insert(*at, statement),
            Update::VerdictChanged { .. } | Update::ErasureChanged { .. } if self.is_used() => {
                self.advance();
            }
            _ => {}
        }
    }

    fn insert(&mut self, at: Index, statement: &Statement) {
        for document in named_by(statement) {
            let uid = statement.event().unwrap_or_default();
            self.pages.put_as(Table::Meta, &key(&document, at), &(uid, &document));
            self.advance();
        }
    }

    fn advance(&mut self) {
        let version: u64 = self.pages.read_as(Table::Meta, VERSION).unwrap_or_default();
        self.pages.put_as(Table::Meta, VERSION, &version.wrapping_add(1));
    }
}

/// The documents that a statement names. An approval counts too, because it outlasts an edit that a removal cuts off.
pub fn named_by(statement: &Statement) -> Vec<Document> {
    match statement {
        Statement::Edit(edit) => {
            let written =
                edit.fields.iter().filter_map(|(path, leaf)| Some((path, leaf.as_ref()?)));
            written.flat_map(|(path, leaf)| documents::in_field(path, leaf)).collect()
        }
        Statement::Approval(approval) => documents::in_event(&object(approval.quoted())),
        _ => Vec::new(),
    }
}

fn key(document: &Document, at: Index) -> Vec<u8> {
    [NAMED, &document.sha256.0, &at.to_be_bytes()].concat()
}
