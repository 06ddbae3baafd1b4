//! The files that a policy's terms attach as documents. The core cannot see files, so the server checks that they exist.
//!
//! A client uploads a file first, and then names its hash in the terms. [`Client`] calls [`check`] before each request, and
//! [`finish`] after it. Until a policy names it, an upload is kept only for a grace period.

use fasti_base::error::{CommandError, invalid};
use fasti_model::command::Command;
use fasti_policy::documents::{self, Document};
use serde_json::Value;

use super::Client;

/// The documents that a request names.
pub(crate) fn of(command: &Command) -> Vec<Document> {
    match command {
        Command::Publish(publication) => Document::in_publication(publication),
        Command::Put(put) => documents::in_event(&put.event),
        Command::Patch(patch) => documents::in_event(&patch.patch),
        Command::SavePolicy(save) => {
            let in_terms = save.terms.iter().flat_map(Document::in_payload);
            in_terms.chain(save.patch.iter().flat_map(documents::in_event)).collect()
        }
        Command::EditTerms(edit) => {
            let amendments = edit.draft.amendments.values().filter_map(Value::as_object);
            amendments.chain([&edit.terms]).flat_map(Document::in_payload).collect()
        }
        _ => Vec::new(),
    }
}

/// Refuses a document that is neither stored here nor on its way from another office.
pub(crate) async fn check(client: &Client, documents: Vec<Document>) -> Result<(), CommandError> {
    if documents.is_empty() {
        return Ok(());
    }
    let inventory = client.inventory()?;
    let checking = client.read(move |reader| {
        for Document { name, sha256, size } in documents {
            let references = reader.document_references(Some(sha256))?;
            let is_known =
                references.iter().any(|found| found.is_shared() && found.document.size == size);
            let stored_size = inventory.files().size(sha256);
            if is_known || stored_size == Some(size) {
                continue;
            }

            let problem = match stored_size {
                Some(stored) => format!("{name:?} has {stored} bytes, not {size}"),
                None => {
                    format!("{name:?} is not stored here; upload it first with POST /v1/documents")
                }
            };
            return Err(invalid("payload/fasti:documents", problem));
        }
        Ok(())
    });
    checking.await
}

/// Ends the grace period of the uploads that policies now name. After a failure, the next inventory does so.
pub(crate) async fn finish(client: &Client, documents: Vec<Document>) {
    if documents.is_empty() {
        return;
    }
    let Ok(inventory) = client.inventory() else { return };

    let marking = client.read(move |reader| {
        for Document { sha256, .. } in documents {
            if reader.document_references(Some(sha256))?.iter().any(|found| found.is_valid) {
                let marked = inventory.files().mark_published(sha256);
                marked.map_err(|error| CommandError::Unavailable(error.to_string()))?;
            }
        }
        Ok::<_, CommandError>(())
    });
    let _ = marking.await;
}
