//! `fasti backup`: writes one file from which an office can be restored. The data comes from the running node, or from
//! the database of a stopped one. The key is read from the data directory, and never travels over HTTP.

use std::fs::{File, Metadata, Permissions};
use std::io::{self, Write};
use std::os::fd::AsFd as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use anyhow::{Context as _, bail};
use fasti_runtime::folder::audit::AuditLog;
use fasti_runtime::folder::documents::Verified;
use fasti_runtime::folder::unfinished::{self, Unfinished};
use fasti_runtime::folder::{self, backup, encryption, host, keys};
use fasti_store::{BackupError, CACHE_BYTES, Contents, OpenError, Store, seal};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::args::BackupArgs;
use crate::cli::client::Client;
use crate::cli::{file_format, print};

/// Writes the backup, and describes it: on standard error, if the backup goes to standard output.
pub(crate) fn backup(dir: &Path, args: &BackupArgs, json: bool) -> anyhow::Result<String> {
    // A running node can still read a database that was deleted.
    if !matches!(Client::find(dir), Ok(Some(_))) {
        folder::require_node(dir)?;
    }
    let is_encrypted = !args.recipients.is_empty();
    if is_encrypted {
        file_format::check(&args.file, "age", "")?;
    } else {
        file_format::check(&args.file, "backup", ". To encrypt it with age, add --recipient")?;
    }

    let key = keys::read(dir)?;
    if dir.join(keys::SUCCESSOR).exists() {
        anstream::eprintln!(
            "warning: this backup has the key that the node gives up at its next start; restart the node, then take a new backup"
        );
    }
    let write = |sink: &mut dyn Write| {
        if is_encrypted {
            encryption::encrypt(&args.recipients, sink, |sink| take(dir, *key, sink))
        } else {
            take(dir, *key, sink)
        }
    };

    let file = &args.file;
    if file == Path::new("-") {
        let output = File::from(io::stdout().as_fd().try_clone_to_owned()?);
        if !is_encrypted {
            keep_private(&output)?;
        }
        let contents = write(&mut io::stdout().lock())?;
        note(dir, &contents, output.metadata());
        anstream::eprint!("{}", describe("standard output", &contents, is_encrypted, json));
        return Ok(String::new());
    }

    if !args.force && file.symlink_metadata().is_ok() {
        bail!("{} already exists; choose another name, or replace it with --force", file.display());
    }
    // The file gets its name only when it is complete.
    unfinished::remove_abandoned(file);
    let unfinished = Unfinished::begin(file)
        .with_context(|| format!("cannot write {}; check its directory", file.display()))?;
    let contents = write(&mut io::BufWriter::new(unfinished.as_file()))?;
    unfinished
        .finish(file, args.force)
        .with_context(|| format!("cannot write {}", file.display()))?;
    note(dir, &contents, file.metadata());
    Ok(describe(&file.display().to_string(), &contents, is_encrypted, json))
}

/// `lacking` counts the documents that are missing or damaged.
fn warn_of_documents(dir: &Path, contents: &Contents, lacking: u64) {
    let count = Verified::of_backup(contents).count_damaged(dir);
    if count > 0 {
        anstream::eprintln!(
            "warning: damaged documents that this backup cannot restore: {count}; `fasti restore --check` names them. Keep an earlier backup"
        );
    }
    let absent = lacking.saturating_sub(count as u64);
    if absent > 0 {
        anstream::eprintln!(
            "warning: documents that have not arrived and are not in this backup: {absent}; take another when `fasti status` shows none missing"
        );
    }
}

/// Records the backup for `fasti doctor`. A full or read-only data directory must not fail the backup.
fn note(dir: &Path, contents: &Contents, destination: io::Result<Metadata>) {
    let head = &contents.head;
    let _ = destination.and_then(|file| host::note_backup(dir, head.office, head.time, &file));
}

/// With `fasti backup - > FILE`, the shell creates a file that others may be able to read, and the office's key goes into it.
fn keep_private(output: &File) -> anyhow::Result<()> {
    let metadata = output.metadata()?;
    let is_exposed = metadata.is_file() && metadata.permissions().mode() & 0o077 != 0;
    if is_exposed && output.set_permissions(Permissions::from_mode(0o600)).is_err() {
        bail!(
            "other users could read the office's key in this file; run `umask 077` first, or let `fasti backup FILE` create the \
             file"
        );
    }
    Ok(())
}

/// The part of `GET /v1/status` that counts the documents which the node lacks.
#[derive(Deserialize)]
struct Status {
    documents: Documents,
}

#[derive(Deserialize)]
struct Documents {
    missing: u64,
}

/// Writes the backup from the running node, or else from the database.
fn take(dir: &Path, key: [u8; 32], sink: impl Write) -> anyhow::Result<Contents> {
    let failed = "the backup failed";
    let client = Client::find(dir)?;
    // Counted first, because a document that arrives during the backup may not be in it.
    let status = client.as_ref().and_then(|client| client.fetch::<Status>("/v1/status").ok());
    let lacking = status.map_or(0, |status| status.documents.missing);
    if let Some(client) = client
        && let Some(stream) = client.stream("/v1/backup").context(failed)?
    {
        return match seal(stream, key, sink) {
            Err(BackupError::Short) => bail!(
                "{failed}: it is truncated, because the node stopped sending it; run `fasti doctor`, and see the node's log"
            ),
            result => {
                result.context(failed).inspect(|contents| warn_of_documents(dir, contents, lacking))
            }
        };
    }

    // The store's lock keeps a node from writing during the backup.
    let store = Store::open(dir, CACHE_BYTES).map_err(|error| match error {
        OpenError::InUse { .. } => anyhow::anyhow!(
            "the node in {} is starting or stopping; try again in a moment",
            dir.display()
        ),
        error => error.into(),
    })?;
    store.check().context(failed)?;
    let snapshot = store.snapshot()?;
    let attachments = backup::attachments(&AuditLog::new(dir, None))?;
    let contents = backup::take_with_key(&snapshot, &attachments, key, sink).context(failed)?;
    let lacking = Verified::of_backup(&contents).lacking(&store).map_or(0, |names| names.len());
    warn_of_documents(dir, &contents, lacking as u64);
    Ok(contents)
}

fn describe(file: &str, contents: &Contents, is_encrypted: bool, json: bool) -> String {
    if json {
        let mut facts = facts(contents);
        facts["file"] = json!(file);
        facts["encrypted"] = json!(is_encrypted);
        return print::pretty(&facts);
    }
    if is_encrypted {
        return print::card(file, cells(contents))
            + "the backup is encrypted; check it with `fasti restore --check FILE --identity KEY_FILE`\n";
    }
    print::card(file, cells(contents))
        + "the backup contains the office's private key; anyone who has it can act as this office, so store it securely\n"
}

/// A backup's contents, for `--json`.
pub(crate) fn facts(contents: &Contents) -> Value {
    let head = &contents.head;
    json!({
        "office": head.office,
        "name": head.name,
        "network": head.network,
        "entries": head.entries,
        "documents": Verified::of_backup(contents).intact.len(),
        "time": head.time,
        "version": head.version,
        "key": contents.key.is_some(),
        "bytes": contents.bytes,
        "sha256": hex::encode(contents.sha256),
    })
}

/// A backup's contents, as the rows of a card.
pub(crate) fn cells(contents: &Contents) -> Vec<(&'static str, print::Cell)> {
    let head = &contents.head;
    vec![
        ("office", print::cell(format!("{} ({})", head.name, head.office))),
        ("network", print::cell(head.network.to_string())),
        ("taken", print::cell(format!("{} by fasti {}", print::time(head.time), head.version))),
        ("contents", {
            let entries = if head.entries == 1 { "entry" } else { "entries" };
            let text = format!("{} {entries} in {} bytes", head.entries, contents.bytes);
            if head.entries == 0 {
                let warning = "the node had not caught up, so this backup has no shared events";
                print::styled(format!("{text}; warning: {warning}"), print::YELLOW)
            } else {
                print::cell(text)
            }
        }),
        ("documents", print::cell(Verified::of_backup(contents).intact.len().to_string())),
        ("checksum", print::cell(hex::encode(contents.sha256))),
    ]
}
