//! The documents that offices lack, for the status, the doctor and metrics.
//!
//! A document is a file that a policy names by its hash. Offices fetch the content separately from the policy, and report to
//! each other which documents they still lack.

use std::collections::BTreeSet;
use std::sync::Arc;

use fasti_base::disk::DiskError;
use fasti_base::ids::OfficeId;
use fasti_base::warning::{Warning, WarningKind};
use fasti_model::command::MemberView;
use fasti_policy::documents::{Document, DocumentHash};
use fasti_query::{DocumentReference, Reader};
use schemars::JsonSchema;
use serde::Serialize;

use crate::doctor::Check;
use crate::http::problem::Problem;
use crate::inventory::MissingDocuments;
use crate::services::Metric;
use crate::state::AppState;

/// The documents of all policy versions.
#[derive(Serialize, JsonSchema)]
pub(crate) struct DocumentStatus {
    /// The number that this office has.
    stored: usize,
    /// Their total size.
    bytes: u64,
    #[serde(flatten)]
    here: Shortfall,
    /// The total size of the documents that this office lacks.
    missing_bytes: u64,
    /// The part of that which has arrived.
    received_bytes: u64,
    /// Whether one of them is arriving now.
    receiving: bool,
    /// The other offices that lacked documents when they last reported to this node.
    offices: Vec<OfficeShortfall>,
}

#[derive(Serialize, JsonSchema)]
struct Shortfall {
    /// The number that the office lacks.
    missing: u64,
    /// The newest 20 of them, if the caller may see their policies.
    missing_documents: Vec<MissingDocument>,
}

#[derive(Serialize, JsonSchema)]
struct OfficeShortfall {
    office: OfficeId,
    name: String,
    #[serde(flatten)]
    shortfall: Shortfall,
}

#[derive(Serialize, JsonSchema)]
struct MissingDocument {
    #[serde(flatten)]
    document: Document,
    /// The UID of a policy that names it.
    uid: String,
}

pub(crate) async fn read(
    app: &AppState,
    members: &[MemberView],
) -> Result<DocumentStatus, Problem> {
    let inventory = app.handle.inventory()?;
    let reported = |member: &MemberView| {
        Some((member.office, inventory.missing_at(member.office)?, member.name.clone()))
    };
    let elsewhere = Vec::from_iter(members.iter().filter_map(reported));

    let storage = Arc::clone(&app.handle.services().storage);
    let updated = Arc::clone(&inventory);
    let holdings =
        app.handle.aside(move || updated.update(&*storage)).await?.map_err(Problem::unavailable)?;

    let reading = app.handle.read(move |reader| {
        let mut offices = Vec::new();
        for (office, missing, name) in elsewhere {
            offices.push(OfficeShortfall { office, name, shortfall: shortfall(reader, missing)? });
        }
        let here = shortfall(reader, holdings.summary())?;
        let received_bytes =
            holdings.missing.iter().map(|hash| inventory.files().received(*hash)).sum();
        Ok(DocumentStatus {
            stored: holdings.stored.len(),
            bytes: holdings.bytes,
            here,
            missing_bytes: holdings.wanted.iter().map(|(size, _)| size).sum(),
            received_bytes,
            receiving: received_bytes > 0 && inventory.is_receiving(),
            offices,
        })
    });
    reading.await
}

/// The check of `fasti doctor`. `None` for a node without a directory of documents.
pub(crate) async fn check(app: &AppState) -> Option<Check> {
    const ID: &str = "documents";
    let inventory = app.handle.inventory().ok()?;

    // The cached holdings miss files that were deleted or renamed from outside.
    let cached = Arc::clone(&inventory);
    let _ = app.handle.aside(move || cached.files().note_missing()).await;

    let failure = |action: &str, error: &str| {
        Check::error(
            ID,
            format!("The node cannot {action} its documents: {error}."),
            "Check the disk, and the permissions of `documents` in the data directory.",
        )
    };
    let status = match read(app, &[]).await {
        Ok(status) => status,
        Err(problem) => return Some(failure("check", problem.detail())),
    };
    let Shortfall { missing, missing_documents } = status.here;
    if missing == 0 {
        return Some(Check::ok(ID, "No policy document is missing."));
    }
    if let Some(error) = inventory.store_error() {
        return Some(failure("store", &error));
    }

    let describe = move |MissingDocument { document, uid }: MissingDocument| {
        let is_damaged = inventory.files().is_damaged(document.sha256);
        let state = if is_damaged { "damaged on this disk" } else { "missing" };
        format!(" {} ({uid}) is {state}.", document.name)
    };
    let details =
        app.handle.aside(move || String::from_iter(missing_documents.into_iter().map(describe)));
    let details = details.await.unwrap_or_default();
    Some(Check::warning(
        ID,
        format!("This office lacks {missing} of the policies' documents.{details}"),
        if status.receiving {
            "Wait for the download that is running. `fasti status` shows its progress."
        } else {
            "Connect an office that has them, or add a copy with `fasti policy upload FILE`."
        },
    ))
}

pub(crate) async fn metrics(app: &AppState) -> Vec<Metric> {
    let Ok(status) = read(app, &[]).await else { return Vec::new() };
    vec![
        Metric::gauge(
            "fasti_documents_bytes",
            "Size of the stored policy documents.",
            status.bytes as f64,
        ),
        Metric::gauge(
            "fasti_documents_missing",
            "Policy documents that this office lacks.",
            status.here.missing as f64,
        ),
    ]
}

/// A warning for each document that a sign-off covers and this office lacks.
pub(crate) async fn sign_off_warnings(app: &AppState, documents: Vec<Document>) -> Vec<Warning> {
    let Ok(inventory) = app.handle.inventory() else { return Vec::new() };
    if documents.is_empty() {
        return Vec::new();
    }

    let checking = app.handle.aside(move || {
        let missing =
            documents.iter().filter(|found| inventory.files().size(found.sha256).is_none());
        let names: BTreeSet<&String> = missing.map(|document| &document.name).collect();
        let warn = |name| {
            Warning::new(
                WarningKind::DocumentMissing,
                format!(
                    "the sign-off covers the document {name:?}, which this office does not have yet"
                ),
            )
        };
        Vec::from_iter(names.into_iter().map(warn))
    });
    checking.await.unwrap_or_default()
}

/// The newest mention of a document in a policy that the reader may see.
pub(super) fn visible_reference(
    reader: Reader<'_>,
    hash: DocumentHash,
) -> Result<Option<DocumentReference>, DiskError> {
    let references = reader.document_references(Some(hash))?;
    for reference in references.into_iter().rev().filter(|reference| reference.is_valid) {
        let Some(view) = reader.event(&reference.uid)? else { continue };
        // Other users see a private event without its details.
        if reference.is_shared() || view.event.contains_key("fasti:policy") {
            return Ok(Some(reference));
        }
    }
    Ok(None)
}

fn shortfall(reader: Reader<'_>, missing: MissingDocuments) -> Result<Shortfall, DiskError> {
    let mut missing_documents = Vec::new();
    for hash in missing.newest {
        if let Some(DocumentReference { document, uid, .. }) = visible_reference(reader, hash)? {
            missing_documents.push(MissingDocument { document, uid });
        }
    }
    Ok(Shortfall { missing: missing.count, missing_documents })
}
