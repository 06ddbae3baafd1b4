//! Attaches, lists and downloads a policy's documents.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use fasti_api::path_segment;
use fasti_core::command::{DatedPolicy, Object};
use fasti_core::policy::documents::{DOCUMENT_BYTES_MAX, Document};
use fasti_runtime::folder::unfinished::Unfinished;
use jiff::civil::Date;
use serde_json::{Value, json};

use crate::args::{DocumentArgs, DocumentCall};
use crate::cli::client::{Client, Refused, read};
use crate::cli::print::{Cell, YELLOW, cell, clean, plain, pretty, styled, table};

const FIELD: &str = "fasti:documents";

pub(super) fn call(client: &Client, call: DocumentCall, json: bool) -> anyhow::Result<String> {
    let (verb, document) = match call {
        DocumentCall::Documents { policy } => return list(client, &policy, json),
        DocumentCall::Upload { file } => ("stored", upload(client, &file)?),
        DocumentCall::Download { policy, document, on, output } => {
            let document = find(client, &policy, &document, on)?;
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

/// Uploads the files and adds the new list to a payload. Returns the ETag of the version whose list it edited.
pub(super) fn apply(
    client: &Client,
    policy: &str,
    args: &DocumentArgs,
    payload: &mut Object,
) -> anyhow::Result<Option<String>> {
    if args.document.is_empty() && args.remove_document.is_empty() {
        return Ok(None);
    }
    ensure!(
        !payload.contains_key(FIELD),
        "set documents either with --data or with their own options"
    );
    let names = BTreeSet::from_iter(args.document.iter().map(|file| file.file_name()));
    ensure!(names.len() == args.document.len(), "--document: two files have the same name");
    let current = match client.get(&format!("/v1/policies/{}", path_segment(policy))) {
        Err(error)
            if error.downcast_ref::<Refused>().is_some_and(|refused| refused.status == 404) =>
        {
            Value::Null
        }
        other => other?,
    };
    // The working copy has the pending documents too.
    let terms = &current["content"]["fasti:policy"];
    let today = current["terms"]["on"].as_str().max(terms["start"].as_str());
    let day = payload.get("fasti:from").and_then(Value::as_str).or(today).unwrap_or_default();
    let amendments = terms["amendments"].as_object().into_iter().flatten();
    let begun =
        amendments.filter(|(from, fields)| from.as_str() <= day && fields.get(FIELD).is_some());
    let latest = begun.max_by_key(|(from, _)| *from).map(|(_, fields)| &fields[FIELD]);
    let mut documents = listed(latest.unwrap_or(&terms["documents"]))?;
    for name in &args.remove_document {
        let position = documents.iter().position(|document| document.name == *name);
        documents.remove(
            position.with_context(|| {
                format!("--remove-document: the policy has no document {name:?}")
            })?,
        );
    }
    for file in &args.document {
        let new = upload(client, file)?;
        match documents.iter_mut().find(|old| old.name == new.name) {
            Some(old) => *old = new,
            None => documents.push(new),
        }
    }
    payload.insert(FIELD.into(), json!(documents));
    // An ordinary event can have the policy's ID as its UID.
    Ok(current["etag"].as_str().filter(|_| terms.is_object()).map(str::to_owned))
}

/// The lines of `fasti status`.
pub(super) fn facts(status: &Value) -> Vec<(&'static str, Cell)> {
    let megabytes = |name: &str| status[name].as_f64().unwrap_or_default() / 1e6;
    let mut facts = Vec::new();
    if status["stored"].as_u64() > Some(0) {
        let text = format!("{} stored, {:.1} MB", status["stored"], megabytes("bytes"));
        facts.push(("documents", cell(text)));
    }
    for office in lacking(status) {
        let newest = office["missing_documents"].as_array().into_iter().flatten();
        let names = Vec::from_iter(
            newest.map(|found| format!("{} ({})", plain(&found["name"]), plain(&found["uid"]))),
        );
        let name = office["name"].as_str().unwrap_or("this office");
        facts.push((
            "documents",
            styled(format!("{name} lacks {}: {}", office["missing"], names.join(", ")), YELLOW),
        ));
    }
    if status["received_bytes"].as_u64() > Some(0) {
        let state = if status["receiving"] == true { "downloading" } else { "download paused" };
        let [received, missing] = ["received_bytes", "missing_bytes"].map(megabytes);
        facts.push((
            "documents",
            styled(format!("{state}: {received:.1} of {missing:.1} MB"), YELLOW),
        ));
    }
    facts
}

/// The lines of `fasti status --policy`, whose receipts do not cover files.
pub(super) fn policy_notes(status: &Value, uid: &str) -> String {
    let mut notes = String::new();
    for office in lacking(status) {
        let name = office["name"].as_str().unwrap_or("this office");
        let newest = office["missing_documents"].as_array().into_iter().flatten();
        for found in newest.filter(|found| found["uid"] == uid) {
            let note = clean(&format!("{name} lacks the document {}", plain(&found["name"])));
            notes += &format!("{YELLOW}{note}{YELLOW:#}\n");
        }
    }
    notes
}

/// This office and its direct peers, if they lack documents.
fn lacking(status: &Value) -> impl Iterator<Item = &Value> {
    let offices = [status].into_iter().chain(status["offices"].as_array().into_iter().flatten());
    offices.filter(|office| office["missing"].as_u64() > Some(0))
}

fn list(client: &Client, policy: &str, json: bool) -> anyhow::Result<String> {
    let answer = all_versions(client, policy)?;
    if json {
        return Ok(pretty(&answer));
    }
    let dated: DatedPolicy = read(&client.get(&format!("/v1/policies/{}", path_segment(policy)))?)?;
    // A draft and a revoked policy have terms too, but no current documents.
    let is_adopted = dated.stage_view().stage.is_adopted();
    let adopted = if is_adopted { adopted(client, policy, None)? } else { Vec::new() };

    let mut rows = Vec::new();
    for item in answer["documents"].as_array().into_iter().flatten() {
        let document: Document = read(item)?;
        rows.push([
            cell(&document.name),
            cell(document.size.to_string()),
            cell(if adopted.contains(&document) { "yes" } else { "no" }),
            if item["available"] == true { cell("yes") } else { styled("no", YELLOW) },
            cell(document.sha256.to_string()),
        ]);
    }
    if rows.is_empty() {
        return Ok("no uploaded documents; attach one: fasti policy publish policy_update --policy ID --document FILE\n".into());
    }
    Ok(table(["NAME", "BYTES", "CURRENT", "STORED", "SHA-256"], rows)
        + &super::stage::status_line(&dated))
}

fn find(client: &Client, policy: &str, wanted: &str, on: Option<Date>) -> anyhow::Result<Document> {
    let mut found =
        adopted(client, policy, on)?.into_iter().find(|document| document.name == wanted);
    if found.is_none() {
        let all = listed(&all_versions(client, policy)?["documents"])?;
        found = all
            .into_iter()
            .find(|document| document.sha256.to_string().eq_ignore_ascii_case(wanted));
    }
    found.with_context(|| format!("the policy's terms have no document {wanted:?}; `fasti policy documents {policy}` lists the hashes of all versions"))
}

fn all_versions(client: &Client, policy: &str) -> anyhow::Result<Value> {
    client.get(&format!("/v1/policies/{}/documents", path_segment(policy)))
}

fn adopted(client: &Client, policy: &str, on: Option<Date>) -> anyhow::Result<Vec<Document>> {
    let query = on.map(|day| format!("?on={day}")).unwrap_or_default();
    listed(
        &client.get(&format!("/v1/policies/{}/terms{query}", path_segment(policy)))?["payload"]
            [FIELD],
    )
}

fn listed(list: &Value) -> anyhow::Result<Vec<Document>> {
    read::<Option<_>>(list).map(Option::unwrap_or_default)
}

fn upload(client: &Client, file: &Path) -> anyhow::Result<Document> {
    let mut content = Vec::new();
    // One more byte makes the node refuse a file that is too large.
    let reading = File::open(file)
        .and_then(|file| file.take(DOCUMENT_BYTES_MAX + 1).read_to_end(&mut content));
    reading.with_context(|| format!("cannot read {}", file.display()))?;
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    read(&client.upload(&format!("/v1/documents?name={}", path_segment(&name)), content)?)
}

fn download(client: &Client, document: &Document, output: Option<PathBuf>) -> anyhow::Result<()> {
    // Another office chose the name.
    let name = Document::file_name(&document.name)?;
    let path = output.unwrap_or_else(|| name.trim_start_matches('.').into());
    ensure!(!path.exists(), "{} exists; choose another file with --output", path.display());
    let mut content = client
        .stream(&format!("/v1/documents/{}", document.sha256))?
        .context("the node has stopped")?;
    let saving = Unfinished::begin(&path).and_then(|file| {
        io::copy(&mut content, &mut file.as_file())?;
        file.finish(&path, false)
    });
    saving.with_context(|| format!("cannot save {}", path.display()))
}
