//! Attaches, lists and downloads a policy's documents.
//!
//! A document is a file that is stored under its hash. The list of documents is one of the policy's terms, so an amendment can
//! replace it from a given day. Offices fetch the files separately from the policy, and may lack some for a while.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use fasti_api::path_segment;
use fasti_base::error::Object;
use fasti_model::command::DatedPolicy;
use fasti_policy::documents::{DOCUMENT_BYTES_MAX, Document};
use fasti_runtime::folder::unfinished::Unfinished;
use jiff::civil::Date;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::args::{DocumentArgs, DocumentCall};
use crate::cli::client::{Client, read};
use crate::cli::print::{Cell, YELLOW, cell, clean, pretty, styled, table};
use crate::cli::{file_format, streams};

const FIELD: &str = "fasti:documents";

pub(super) fn call(client: &Client, call: DocumentCall, json: bool) -> anyhow::Result<String> {
    let (verb, document) = match call {
        DocumentCall::Documents { policy } => return list(client, &policy, json),
        DocumentCall::Upload { file } => ("stored", upload(client, &file)?),
        DocumentCall::Download { policy, document, on, output } => {
            let document = find(client, &policy, &document, on)?;
            if output.as_deref().is_some_and(streams::is_standard) {
                streams::write_binary("a document", content_of(client, &document)?)?;
                return Ok(String::new());
            }
            download(client, &document, output)?;
            ("saved", document)
        }
    };
    Ok(if json {
        pretty(&json!(document))
    } else {
        format!("{verb} {}\n", clean(&document.to_string()))
    })
}

/// Uploads the files, and adds the change of the list to a payload.
pub(super) fn apply(
    client: &Client,
    args: &DocumentArgs,
    payload: &mut Object,
) -> anyhow::Result<()> {
    if args.document.is_empty() && args.remove_document.is_empty() {
        return Ok(());
    }
    ensure!(
        !payload.contains_key(FIELD),
        "set documents either with --data or with their own options"
    );
    let names = BTreeSet::from_iter(args.document.iter().map(|file| file.file_name()));
    ensure!(names.len() == args.document.len(), "--document: two files have the same name");

    let uploads = args.document.iter().map(|file| upload(client, file));
    let added: Vec<Document> = uploads.collect::<anyhow::Result<_>>()?;
    payload.insert(FIELD.into(), json!({ "add": added, "remove": args.remove_document }));
    Ok(())
}

/// The `documents` of `GET /v1/status`.
#[derive(Default, Deserialize)]
pub(super) struct DocumentStatus {
    stored: u64,
    bytes: u64,
    missing: u64,
    missing_bytes: u64,
    /// The newest of the missing ones.
    missing_documents: Vec<MissingDocument>,
    /// The part of `missing_bytes` that has arrived.
    received_bytes: u64,
    receiving: bool,
    /// The direct peers.
    offices: Vec<PeerDocuments>,
}

#[derive(Deserialize)]
struct PeerDocuments {
    name: String,
    missing: u64,
    missing_documents: Vec<MissingDocument>,
}

#[derive(Deserialize)]
struct MissingDocument {
    name: String,
    /// The UID of its policy.
    uid: String,
}

/// The documents that one office lacks.
struct Gap<'a> {
    office: &'a str,
    count: u64,
    newest: &'a [MissingDocument],
}

impl DocumentStatus {
    /// The rows of `fasti status`.
    pub(super) fn facts(&self) -> Vec<(&'static str, Cell)> {
        let megabytes = |bytes: u64| bytes as f64 / 1e6;
        let mut cells = Vec::new();
        if self.stored > 0 {
            cells.push(cell(format!("{} stored, {:.1} MB", self.stored, megabytes(self.bytes))));
        }
        for Gap { office, count, newest } in self.gaps() {
            let names = newest.iter().map(|missing| format!("{} ({})", missing.name, missing.uid));
            let names = Vec::from_iter(names).join(", ");
            cells.push(styled(format!("{office} lacks {count}: {names}"), YELLOW));
        }
        if self.received_bytes > 0 {
            let state = if self.receiving { "downloading" } else { "download paused" };
            let received = megabytes(self.received_bytes);
            let missing = megabytes(self.missing_bytes);
            cells.push(styled(format!("{state}: {received:.1} of {missing:.1} MB"), YELLOW));
        }
        cells.into_iter().map(|text| ("documents", text)).collect()
    }

    /// The lines of `fasti status --policy`, whose receipts do not cover files.
    pub(super) fn policy_notes(&self, uid: &str) -> String {
        let mut notes = String::new();
        for Gap { office, newest, .. } in self.gaps() {
            for missing in newest.iter().filter(|missing| missing.uid == uid) {
                let note = clean(&format!("{office} lacks the document {}", missing.name));
                notes += &format!("{YELLOW}{note}{YELLOW:#}\n");
            }
        }
        notes
    }

    /// This office and its direct peers, if they lack documents.
    fn gaps(&self) -> impl Iterator<Item = Gap<'_>> {
        let own =
            Gap { office: "this office", count: self.missing, newest: &self.missing_documents };
        let of_peers = self.offices.iter().map(|peer| Gap {
            office: &peer.name,
            count: peer.missing,
            newest: &peer.missing_documents,
        });
        std::iter::once(own).chain(of_peers).filter(|gap| gap.count > 0)
    }
}

/// The documents of all versions of a policy.
#[derive(Deserialize)]
struct AllVersions {
    documents: Vec<ListedDocument>,
}

#[derive(Deserialize)]
struct ListedDocument {
    #[serde(flatten)]
    document: Document,
    /// Whether this office has the file.
    available: bool,
}

fn list(client: &Client, policy: &str, json: bool) -> anyhow::Result<String> {
    let response = all_versions(client, policy)?;
    if json {
        return Ok(pretty(&response));
    }
    let AllVersions { documents } = read(&response)?;
    let dated: DatedPolicy = client.fetch(&format!("/v1/policies/{}", path_segment(policy)))?;
    // A draft and a revoked policy have terms too, but no current documents.
    let is_adopted = dated.stage_view().stage.is_adopted();
    let adopted = if is_adopted { adopted(client, policy, None)? } else { Vec::new() };

    if documents.is_empty() {
        return Ok("no uploaded documents; attach one: fasti policy publish policy_update --policy ID --document FILE\n".into());
    }
    let rows = documents.iter().map(|ListedDocument { document, available }| {
        [
            cell(&document.name),
            cell(document.size.to_string()),
            cell(if adopted.contains(document) { "yes" } else { "no" }),
            if *available { cell("yes") } else { styled("no", YELLOW) },
            cell(document.sha256.to_string()),
        ]
    });
    Ok(table(["NAME", "BYTES", "CURRENT", "STORED", "SHA-256"], rows.collect())
        + &super::stage::status_line(&dated))
}

/// The adopted document with this name, or else the document of any version with this hash.
fn find(client: &Client, policy: &str, wanted: &str, on: Option<Date>) -> anyhow::Result<Document> {
    let by_name = adopted(client, policy, on)?.into_iter().find(|document| document.name == wanted);
    if let Some(document) = by_name {
        return Ok(document);
    }

    let AllVersions { documents } = read(&all_versions(client, policy)?)?;
    let mut documents = documents.into_iter().map(|listed| listed.document);
    let by_hash =
        documents.find(|document| document.sha256.to_string().eq_ignore_ascii_case(wanted));
    by_hash.with_context(|| format!("the policy's terms have no document {wanted:?}; `fasti policy documents {policy}` lists the hashes of all versions"))
}

fn all_versions(client: &Client, policy: &str) -> anyhow::Result<Value> {
    client.get(&format!("/v1/policies/{}/documents", path_segment(policy)))
}

#[derive(Deserialize)]
struct Terms {
    payload: Object,
}

/// The documents in the adopted terms for a day, by default today.
fn adopted(client: &Client, policy: &str, on: Option<Date>) -> anyhow::Result<Vec<Document>> {
    let query = on.map(|day| format!("?on={day}")).unwrap_or_default();
    let Terms { payload } =
        client.fetch(&format!("/v1/policies/{}/terms{query}", path_segment(policy)))?;
    listed(payload.get(FIELD))
}

/// Reads the term, which may be absent or null.
fn listed(list: Option<&Value>) -> anyhow::Result<Vec<Document>> {
    match list {
        None | Some(Value::Null) => Ok(Vec::new()),
        Some(list) => read(list),
    }
}

fn upload(client: &Client, file: &Path) -> anyhow::Result<Document> {
    let mut content = Vec::new();
    // One more byte makes the node refuse a file that is too large.
    let reading = File::open(file)
        .and_then(|file| file.take(DOCUMENT_BYTES_MAX + 1).read_to_end(&mut content));
    reading.with_context(|| format!("cannot read {}", file.display()))?;
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    read(&client.upload(&format!("/v1/documents?name={}", path_segment(&name)), &content)?)
}

fn content_of(client: &Client, document: &Document) -> anyhow::Result<impl io::Read> {
    client.stream(&format!("/v1/documents/{}", document.sha256))?.context("the node has stopped")
}

fn download(client: &Client, document: &Document, output: Option<PathBuf>) -> anyhow::Result<()> {
    // Another office chose the name.
    let name = Document::file_name(&document.name)?;
    let path = output.unwrap_or_else(|| name.trim_start_matches('.').into());
    if let Some(format) = file_format::of(Path::new(&name)) {
        file_format::check(&path, format, "")?;
    }
    ensure!(!path.exists(), "{} exists; choose another file with --output", path.display());
    let mut content = content_of(client, document)?;
    let saving = Unfinished::begin(&path).and_then(|file| {
        io::copy(&mut content, &mut file.as_file())?;
        file.finish(&path, false)
    });
    saving.with_context(|| format!("cannot save {}", path.display()))
}
