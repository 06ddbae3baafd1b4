//! `fasti restore`: creates a data directory from a backup.
//!
//! The directory may already exist, such as a mount point or a service's directory with a read-only parent. The files
//! are therefore built in a subdirectory and then moved up. The database moves last, because its presence marks a node.

mod plan;

use std::env;
use std::fs::{self, File};
use std::io::{self, BufReader, Seek as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context as _, bail};
use fasti_runtime::folder::audit::{self, AuditLog};
use fasti_runtime::folder::documents::{self, Verified};
use fasti_runtime::folder::{
    self, RESTORING, encryption, has_node, is_half_restored, keys, settings, trial, unfinished,
};
use fasti_store::{Contents, Store, check, read_attachments};

use self::plan::BackupContents;
use crate::args::RestoreArgs;
use crate::cli::calls::backup::{cells, facts};
use crate::cli::client::Client;
use crate::cli::print;

/// A mount point counts as empty if it has only this directory.
const LOST_AND_FOUND: &str = "lost+found";

/// The risks that a restored node cannot detect.
const WARNINGS: [&str; 3] = [
    "the node admits every listed office. If one was removed or had its key replaced after the backup, use a newer backup, or \
     firewall the node from all but an office that knows of it until `fasti member list` shows the change",
    "systems keep changes that were delivered after the backup but reached no other office. Once the node has caught up, \
     compare each system with it. Correct an event with `fasti subscription replay NAME --event UID`, and add \
     --cancel-unknown if the node does not have it",
    "a backup has no API token and no self-signed HTTPS certificate, so the node creates new ones. To keep them, copy http.token, \
     http.crt and http.key from the old directory before the start. Otherwise give Prometheus and other clients the new http.crt",
];

/// The last step of a restore, for a network's only office.
const ACCESS_RETURNS: &str = "the backup has no other office to catch up with, so all access listed above returns at the start; \
     revoke again any that was revoked after the backup";
/// The last step of a restore, for an office that has peers.
const ACCESS_WAITS: &str = "once it has caught up, `fasti doctor` lists the access that it suspended; revoke again any other that \
     was revoked after the backup\n\
     until then, it answers only its own token, delivers nothing and grants no bookings; if no other office is reachable, run \
     `fasti restore --skip-catch-up`";

/// Verifies the backup, and restores it unless `--check` or `--dry-run` is given.
pub(crate) fn restore(dir: &Path, args: &RestoreArgs, json: bool) -> anyhow::Result<String> {
    let name = args.file.display().to_string();
    let mut file = open(&args.file).with_context(|| format!("cannot read {name}"))?;
    if !args.check && !args.dry_run {
        refuse_if_taken(dir)?;
    }

    let trial_dir = if encryption::is_encrypted(&file) {
        let Some(identity) = &args.identity else {
            bail!("{name} is encrypted; add --identity with the file that has its age secret key");
        };
        file = encryption::decrypt(&file, identity).with_context(|| name.clone())?;
        // Decrypted data must not reach the backup's disk.
        env::temp_dir()
    } else {
        if args.identity.is_some() {
            anstream::eprintln!("warning: {name} is not encrypted");
        }
        trial_directory(&args.file)
    };

    // The whole file is verified before anything is written.
    let contents = check(BufReader::new(&file)).with_context(|| name.clone())?;
    let Some(key) = contents.key else {
        bail!(
            "{name} contains no key because it was not created by `fasti backup`; create a backup with that command, or put the \
             office's key into an empty directory and run `fasti recover`"
        );
    };
    if args.check {
        return try_restore(&name, &file, &contents, &trial_dir, json);
    }

    let plan = if args.dry_run {
        plan_and_warn(&contents, &trial::open(&file, &contents, &trial_dir)?.0, &key)?
    } else {
        file.rewind()?;
        let plan = make(dir, &file, &contents, &key)
            .with_context(|| format!("cannot create {}", dir.display()))?;
        warn_of_other_owner(dir);
        plan
    };

    Ok(describe(dir, args, &contents, &plan, json))
}

/// The output of a restore or its dry run: the backup's contents, the access that it brings back, and the next steps.
fn describe(
    dir: &Path,
    args: &RestoreArgs,
    contents: &Contents,
    plan: &BackupContents,
    json: bool,
) -> String {
    if json {
        let mut facts = facts(contents);
        plan.add_to(&mut facts);
        facts["warnings"] = serde_json::json!(WARNINGS);
        facts["dry_run"] = args.dry_run.into();
        return print::pretty(&facts);
    }

    let name = args.file.display().to_string();
    let card =
        print::card(&name, cells(contents).into_iter().chain(plan.cells()).collect::<Vec<_>>());
    let card = format!("{card}warning: {}\n", WARNINGS.join("\nwarning: "));
    if args.dry_run {
        return card + "dry run: nothing was restored\n";
    }
    let access = if plan.has_one_office() { ACCESS_RETURNS } else { ACCESS_WAITS };
    format!(
        "{card}restored to {dir}; the node is not running yet\n\
         1. if the original node is still running, stop it permanently: two nodes cannot share a key\n\
         2. start this node: fasti run --dir {dir}\n\
         3. {access}\n",
        dir = dir.display()
    )
}

/// `--check`: restores the backup to a temporary directory, and fails if anything is missing.
fn try_restore(
    name: &str,
    file: &File,
    contents: &Contents,
    trial_dir: &Path,
    json: bool,
) -> anyhow::Result<String> {
    let (store, frontier) = trial::open(file, contents, trial_dir)
        .with_context(|| format!("{name} failed verification"))?;
    if let Some(problem) = document_problem(contents, &store)? {
        bail!("{name} can be restored, but {problem}");
    }

    let frontier = frontier.to_string();
    if json {
        let mut facts = facts(contents);
        facts["frontier"] = frontier.into();
        return Ok(print::pretty(&facts));
    }
    let mut cells = cells(contents);
    cells.push(("frontier", print::cell(frontier)));
    let whole = "the backup is intact: a trial restore opened and contained every entry\n";
    Ok(print::card(name, cells) + whole)
}

/// `sudo fasti restore` leaves files that the service cannot read.
fn warn_of_other_owner(dir: &Path) {
    let owner = |path: &Path| path.metadata().ok().map(|file| file.uid());
    if let (Some(user), Some(0)) = (owner(dir), owner(&dir.join("fasti.redb")))
        && user != 0
    {
        let dir = dir.display();
        anstream::eprintln!(
            "warning: the restored files belong to root, unlike the directory; run chown -R {user} {dir}"
        );
    }
}

/// Lists the access that a restored store brings back, and warns of missing documents.
fn plan_and_warn(
    backup: &Contents,
    store: &Arc<Store>,
    key: &[u8; 32],
) -> anyhow::Result<BackupContents> {
    if let Some(problem) = document_problem(backup, store)? {
        anstream::eprintln!("warning: {problem}");
    }
    // A backup with damaged rows must still be restored, so that it can be repaired.
    let offices = match trial::open_core(Arc::<Store>::clone(store), backup.head.network, key) {
        Ok(core) => core.member_names(),
        Err(error) => {
            anstream::eprintln!("warning: cannot list the backup's offices: {error:#}");
            Vec::new()
        }
    };
    BackupContents::of(store, offices)
}

fn document_problem(backup: &Contents, store: &Store) -> anyhow::Result<Option<String>> {
    let names = Verified::of_backup(backup).lacking(store)?;
    Ok((!names.is_empty()).then(|| {
        format!(
            "documents in the backup are missing or damaged: {}; unless another office has them, use `fasti policy upload`",
            documents::list(names)
        )
    }))
}

#[derive(serde::Deserialize)]
struct CatchUp {
    skipped: bool,
}

/// `fasti restore --skip-catch-up`
pub(crate) fn skip_catch_up(client: &Client, json: bool) -> anyhow::Result<String> {
    let response = client.post("/v1/restore/skip-catch-up", &serde_json::json!({}))?;
    print::render(&response, json, |CatchUp { skipped }| {
        match skipped {
        true => "access, deliveries and booking grants have resumed; the node may admit revoked credentials, resend erased text or double-book a resource\n".into(),
        false => "the node is not waiting to catch up\n".into(),
    }
    })
}

/// Opens a file, or standard input for `-`. With that, the user who runs the command needs no permission to open the backup.
fn open(file: &Path) -> anyhow::Result<File> {
    if file != Path::new("-") {
        return Ok(File::open(file)?);
    }
    let input = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    if !input.metadata()?.is_file() {
        bail!("the backup is read twice, so it must be a file: fasti restore - < FILE");
    }
    Ok(input)
}

/// The directory for a trial restore: the backup's own if it is writable, or else the temporary one.
fn trial_directory(file: &Path) -> PathBuf {
    let beside = unfinished::folder_of(file);
    let is_usable = file != Path::new("-") && tempfile::tempfile_in(beside).is_ok();
    if is_usable { beside.into() } else { env::temp_dir() }
}

fn refuse_if_taken(dir: &Path) -> anyhow::Result<()> {
    if has_node(dir) {
        bail!(
            "{0} already contains a node; choose another directory with --dir, or stop that node and move {0} away first",
            dir.display()
        );
    }
    // An interrupted restore starts over.
    if is_half_restored(dir) {
        return Ok(());
    }
    let files = match fs::read_dir(dir) {
        Ok(files) => files,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error).context(format!("cannot read {}", dir.display())),
    };
    for file in files {
        if file?.file_name() != LOST_AND_FOUND {
            bail!("{} is not empty; choose an empty or new directory with --dir", dir.display());
        }
    }
    Ok(())
}

/// Creates the node in the directory, completely or not at all.
fn make(
    dir: &Path,
    backup: &File,
    checked: &Contents,
    key: &[u8; 32],
) -> anyhow::Result<BackupContents> {
    let is_new = !dir.exists();
    folder::make(dir).context("cannot create the directory")?;
    let made = fill(dir, backup, checked, key);
    if made.is_err() && is_new {
        // The restore's error matters more than this one.
        let _ = fs::remove_dir(dir);
    }
    made
}

/// Restores the backup into an existing directory. `checked` is the result of its verification, which every further reading must match.
fn fill(
    dir: &Path,
    mut backup: &File,
    checked: &Contents,
    key: &[u8; 32],
) -> anyhow::Result<BackupContents> {
    folder::keep_private(dir)?;
    let unfinished = dir.join(RESTORING);
    if unfinished.exists() {
        fs::remove_dir_all(&unfinished)?;
    }
    let unfinished = tempfile::Builder::new()
        .prefix(RESTORING)
        .rand_bytes(0)
        .tempdir_in(dir)
        .context("cannot write to the directory")?;

    // Unpack the database, and then the audit log and the documents.
    let (store, contents) = Store::restore(unfinished.path(), BufReader::new(backup))?;
    let log = AuditLog::new(unfinished.path(), None);
    backup.rewind()?;
    let reread =
        read_attachments(BufReader::new(backup), |name, chunk| {
            match documents::is_document(name) {
                true => documents::restore(unfinished.path(), name, chunk),
                false => log.restore(name, chunk),
            }
        })?;
    if contents != *checked || reread != *checked {
        bail!("the backup changed while it was read: try again");
    }

    // The node must sync with another office before it delivers anything.
    store.set(settings::RESTORED, contents.head.time.to_string().as_bytes())?;
    store.commit(&[fasti_state::backup::require_catch_up()])?;
    let store = Arc::new(store);
    let plan = plan_and_warn(checked, &store, key)?;
    drop(store);
    if unfinished.path().join(folder::JOURNAL).exists() {
        bail!("could not finish writing the database: free some disk space and try again");
    }
    log.write(&plan.audit_record(&contents))?;

    // Move everything into place, the database last.
    let audit = dir.join(audit::FOLDER);
    // Only an interrupted restore can have left it: the directory was empty before.
    if audit.exists() {
        fs::remove_dir_all(&audit)?;
    }
    fs::rename(unfinished.path().join(audit::FOLDER), &audit)?;
    File::open(&audit)?.sync_all()?;
    documents::finish_restore(unfinished.path(), dir)?;
    Verified::of_backup(checked).set_aside(dir)?;
    keys::keep(dir, key)?;
    fs::rename(unfinished.path().join("fasti.redb"), dir.join("fasti.redb"))?;
    File::open(dir)?.sync_all()?;
    unfinished.close()?;
    Ok(plan)
}
