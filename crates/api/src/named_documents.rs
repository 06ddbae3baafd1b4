//! The files that a policy's terms attach as documents. The core cannot see files, so the server checks that they exist.
//!
//! A client uploads a file first, and then names its hash in the terms. Every write of terms calls [`check`] before, and
//! [`finish`] after. Until a policy names it, an upload is kept only for a grace period.

use fasti_policy::documents::Document;

use crate::Client;
use crate::http::problem::{Problem, invalid};

/// Refuses a document that is neither stored here nor on its way from another office.
pub(crate) async fn check(client: &Client, documents: Vec<Document>) -> Result<(), Problem> {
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
    let Ok(inventory) = client.inventory() else { return };
    if documents.is_empty() {
        return;
    }

    let marking = client.read(move |reader| {
        for Document { sha256, .. } in documents {
            if reader.document_references(Some(sha256))?.iter().any(|found| found.is_valid) {
                inventory.files().mark_published(sha256).map_err(Problem::unavailable)?;
            }
        }
        Ok::<_, Problem>(())
    });
    let _ = marking.await;
}
