//! Uploads, downloads and lists policies' documents. No request holds a whole document in memory.
//!
//! A document is a file that a policy names by its SHA-256. Its content is stored outside the log, and offices fetch it from
//! each other, so an office can know of a document that it does not have yet.

pub(super) mod status;

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read as _};
use std::sync::Arc;

use axum::Json;
use axum::body::{Body, BodyDataStream};
use axum::extract::{FromRequest, Request};
use axum::http::{HeaderValue, StatusCode};
use fasti_base::person::PersonRole;
use fasti_model::command::ReadScope;
use fasti_policy::documents::{DOCUMENT_BYTES_MAX, Document, DocumentHash};
use fasti_query::Reader;
use fasti_reports::planned;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::policies::POLICY;
use crate::client::named_documents;
use crate::files::{BUFFER_BYTES, DocumentFiles};
use crate::http::body;
use crate::http::extract::{Id, Query, path_segment};
use crate::http::operation::{Doc, Input, Operation};
use crate::http::paging::{Next, Paging};
use crate::http::problem::Problem;
use crate::http::response::{Binary, Created, Disposition, Length};
use crate::state::AppState;

/// A form on another site cannot send this type.
const BYTES: &str = "application/octet-stream";

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct UploadQuery {
    /// The file name.
    #[schemars(example = &"rules.pdf")]
    name: String,
}

/// The unread body of an upload.
pub(crate) struct Content(BodyDataStream);

impl<S: Sync> FromRequest<S> for Content {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        body::require_media_type(request.headers(), &[BYTES])?;
        Ok(Self(request.into_body().into_data_stream()))
    }
}

impl Input for Content {
    fn describe(operation: &mut Operation<'_>) {
        let body = operation.body::<String>(&[]);
        body.content
            .push((BYTES, Some(schemars::json_schema!({"type": "string", "format": "binary"}))));
        body.description = "The file, of at most 25 MiB.";
    }
}

pub(crate) const UPLOAD: Doc = Doc::new("uploadDocument", "Upload a document for a policy")
    .details("Publish the result in a policy's `fasti:documents` within a day. Equal content is stored once, so retries are safe.")
    .errors(&[409, 422]);

pub(crate) async fn upload(
    app: AppState,
    Query(UploadQuery { name }): Query<UploadQuery>,
    Content(mut content): Content,
) -> Result<Created<Json<Document>>, Problem> {
    let result = receive(&app, name, &mut content).await;
    if result.as_ref().is_err_and(|problem| problem.status() != StatusCode::REQUEST_TIMEOUT) {
        body::discard_rest(content);
    }
    Ok(Created(Json(result?)))
}

fn too_large(name: &str) -> Problem {
    let limit = DOCUMENT_BYTES_MAX >> 20;
    let detail = format!("a document can have at most {limit} MiB; compress or split {name:?}");
    Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", detail)
}

/// Writes an upload to the disk piece by piece, and stores it under its hash.
async fn receive(
    app: &AppState,
    name: String,
    content: &mut BodyDataStream,
) -> Result<Document, Problem> {
    Document::check_name("name", &name)?;
    if body::declared_length(content) > DOCUMENT_BYTES_MAX {
        return Err(too_large(&name));
    }

    let inventory = app.handle.inventory()?;
    let opener = Arc::clone(&inventory);
    let mut incoming = app.handle.aside(move || opener.files().begin()).await?.map_err(storage)?;

    let mut size = 0;
    loop {
        let (piece, is_last) = body::read_piece(content, BUFFER_BYTES).await?;
        size += piece.len() as u64;
        if size > DOCUMENT_BYTES_MAX {
            return Err(too_large(&name));
        }

        // The file moves to a blocking thread for the write, and comes back.
        let write = move || incoming.write(&piece).map(|()| incoming);
        incoming = app.handle.aside(write).await?.map_err(storage)?;
        if is_last {
            break;
        }
    }
    if size == 0 {
        return Err(Problem::unprocessable(format!("{name:?} is empty")));
    }

    let sha256 = incoming.hash();
    app.handle.aside(move || inventory.files().store_upload(incoming)).await?.map_err(storage)?;
    let document = Document { name, sha256, size };
    // The copy of a published document gets no grace period, which would outlast an erasure.
    named_documents::finish(&app.handle, vec![document.clone()]).await;
    Ok(document)
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct DownloadQuery {
    /// The name to save it under. The default is its newest name in a policy.
    name: Option<String>,
}

pub(crate) const DOWNLOAD: Doc = Doc::new(
    "downloadDocument",
    "Download a document of any policy version",
)
.details(
    "The node checks the hash first. The status is 503 while this office still lacks the document.",
)
.path("The document's SHA-256, as 64 hex digits.")
.errors(&[404, 422]);

pub(crate) async fn download(
    app: AppState,
    Id(hash): Id,
    Query(DownloadQuery { name }): Query<DownloadQuery>,
) -> Result<(Disposition, Length, Binary), Problem> {
    let hash: DocumentHash = hash.parse().map_err(|_| unknown_document())?;
    let name = name.as_deref().map(Document::file_name).transpose()?;
    let inventory = app.handle.inventory()?;
    let is_editor = app.handle.viewer.role() >= PersonRole::Editor;

    let Download { stored_name, size, file } =
        app.handle.read(move |reader| open(reader, inventory.files(), hash, is_editor)).await?;

    let disposition =
        format!("attachment; filename*=UTF-8''{}", path_segment(&name.unwrap_or(stored_name)));
    let disposition = HeaderValue::try_from(disposition).map_err(|_| Problem::unexpected())?;
    Ok((Disposition(disposition), Length(size.into()), Binary(streamed(file))))
}

struct Download {
    stored_name: String,
    size: u64,
    file: File,
}

/// Opens a document of a policy that the caller may see. Editors can also download an upload that no policy names yet.
fn open(
    reader: Reader<'_>,
    files: &DocumentFiles,
    hash: DocumentHash,
    is_editor: bool,
) -> Result<Download, Problem> {
    let stored_name = match status::visible_reference(reader, hash)? {
        Some(reference) => Document::file_name(&reference.document.name)?,
        None if is_editor && files.is_upload(hash) => hash.to_string(),
        None => return Err(unknown_document()),
    };

    let Some(file) = files.open(hash).map_err(storage)? else {
        files.note_missing();
        let problem = if files.is_damaged(hash) {
            format!("this office's copy of {stored_name:?} is damaged")
        } else {
            format!("this office does not have {stored_name:?}")
        };
        let detail = format!(
            "{problem}; the node asks connected offices for it, so try again, or upload a copy"
        );
        return Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "document-missing", detail));
    };
    Ok(Download { stored_name, size: file.metadata().map_err(storage)?.len(), file })
}

fn unknown_document() -> Problem {
    let detail = "no policy has a document with this SHA-256";
    Problem::new(StatusCode::NOT_FOUND, "unknown-document", detail)
}

fn streamed(file: File) -> Body {
    let read = |file: File| {
        let mut piece = Vec::with_capacity(BUFFER_BYTES);
        let count = (&file).take(BUFFER_BYTES as u64).read_to_end(&mut piece)?;
        io::Result::Ok((count > 0).then_some((piece, file)))
    };
    Body::from_stream(futures::stream::try_unfold(file, move |file| async move {
        tokio::task::spawn_blocking(move || read(file)).await?
    }))
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct DocumentList {
    /// In the order in which this office learned of them.
    documents: Vec<ListedDocument>,
    #[serde(flatten)]
    next: Next,
}

#[derive(Serialize, JsonSchema)]
struct ListedDocument {
    #[serde(flatten)]
    document: Document,
    /// Whether this office has the content.
    available: bool,
}

pub(crate) const LIST: Doc = Doc::new("listPolicyDocuments", "List the documents of all versions of a policy")
    .details("Includes proposed, rejected and replaced documents. The policy's terms say which ones apply on a day.")
    .path(POLICY)
    .errors(&[404]);

pub(crate) async fn list(
    app: AppState,
    Id(policy): Id,
    paging: Paging,
) -> Result<Json<DocumentList>, Problem> {
    let mut named = app.handle.read_planned(ReadScope::One(policy), planned::documents).await?;
    let inventory = app.handle.inventory()?;

    // Several versions can name the same document.
    let mut seen = BTreeSet::new();
    named.retain(|(_, document)| seen.insert((document.sha256, document.name.clone())));
    let (page, next) =
        paging.page(named, |(at, document)| format!("{at:08x}{}", document.sha256))?;

    let listing = app.handle.aside(move || {
        let listed = |(_, document): (_, Document)| ListedDocument {
            available: inventory.files().size(document.sha256).is_some(),
            document,
        };
        page.into_iter().map(listed).collect()
    });
    Ok(Json(DocumentList { documents: listing.await?, next }))
}

fn storage(error: io::Error) -> Problem {
    let detail = format!("cannot use the directory of documents: {error}");
    Problem::new(StatusCode::INSUFFICIENT_STORAGE, "storage", detail)
}
