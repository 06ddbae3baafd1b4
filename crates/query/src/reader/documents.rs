//! Finds the policies that name attached documents, such as a signed PDF, in any version.
//!
//! The log has only a document's hash, and nodes fetch the file separately. The references tell a node which files to fetch, to
//! serve and to keep.

use fasti_base::disk::{DiskError, Table, decoded, key_text, read, scan};
use fasti_events::event::Flat;
use fasti_policy as policy;
use fasti_policy::documents::{self, Document, DocumentHash};
use fasti_replication::log::Entries;
use fasti_replication::log::graph::Index;
use fasti_replication::log::row::Verdict;
use fasti_state::calendars::document_index::{NAMED, VERSION};
use fasti_state::calendars::private::Overlay;

use super::Reader;

/// One mention of a document. A node keeps a document while it has any.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct DocumentReference {
    /// The policy's event.
    pub uid: String,
    /// The document, as it is named there.
    pub document: Document,
    /// The entry's position in this node's log. `None` for this office's private details.
    pub entry: Option<u32>,
    /// False if the entry is rejected, or if it is erased and awaits destruction.
    pub is_valid: bool,
}

impl DocumentReference {
    /// Whether every office should have the document.
    pub fn is_shared(&self) -> bool {
        self.is_valid && self.entry.is_some()
    }
}

impl Reader<'_> {
    /// A counter that changes with the references in the log.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn documents_version(&self) -> Result<u64, DiskError> {
        Ok(read(self.disk, Table::Meta, VERSION)?.unwrap_or_default())
    }

    /// The references to one document or to all, oldest first, regardless of the viewer.
    ///
    /// # Errors
    /// [`DiskError`]
    pub fn document_references(
        &self,
        hash: Option<DocumentHash>,
    ) -> Result<Vec<DocumentReference>, DiskError> {
        let mut found = self.references_in_log(hash)?;
        found.extend(self.references_in_private_details(hash)?);
        Ok(found)
    }

    fn references_in_log(
        &self,
        hash: Option<DocumentHash>,
    ) -> Result<Vec<DocumentReference>, DiskError> {
        // A key starts with the document's hash, and ends with the entry's index.
        let prefix = [NAMED, hash.as_ref().map_or(&[][..], |hash| &hash.0[..])].concat();
        let mut rows: Vec<(Index, (String, Document))> = Vec::new();
        scan(self.disk, Table::Meta, &prefix, &[], |key, row| {
            let at = key.last_chunk::<4>().ok_or_else(|| DiskError::damaged(Table::Meta))?;
            rows.push((Index::from_be_bytes(*at), decoded(Table::Meta, row)?));
            Ok(true)
        })?;
        rows.sort_by_key(|(at, _)| *at);

        let mut entries = Entries::new(self.disk);
        let mut found = Vec::new();
        for (at, (uid, document)) in rows {
            let is_valid = entries.node(at)?.verdict == Verdict::Accepted;
            found.push(DocumentReference { uid, document, entry: Some(at), is_valid });
        }
        Ok(found)
    }

    /// A private policy's documents are named only in its overlay, which is not in the log.
    fn references_in_private_details(
        &self,
        hash: Option<DocumentHash>,
    ) -> Result<Vec<DocumentReference>, DiskError> {
        let is_wanted = |document: &Document| hash.is_none_or(|hash| hash == document.sha256);
        let mut found = Vec::new();
        scan(self.disk, Table::Own, policy::uid("").as_bytes(), &[], |id, row| {
            let fields = decoded::<Overlay>(Table::Own, row)?.apply(Flat::new());
            let named = fields.iter().flat_map(|(path, leaf)| documents::in_field(path, leaf));
            for document in named.filter(is_wanted) {
                let uid = policy::uid(&key_text(id));
                found.push(DocumentReference { uid, document, entry: None, is_valid: true });
            }
            Ok(true)
        })?;
        Ok(found)
    }
}
