//! Stores the audit log as one JSON Lines file per month. The node never deletes these files.

use std::fs::{self, OpenOptions};
use std::io::{self, BufRead as _, BufReader, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use anyhow::Context as _;
use fasti_api::Record;
use fasti_api::services::{AuditFailures, AuditSink};
use jiff::Timestamp;
use jiff::tz::TimeZone;

/// The log's subdirectory of the data directory.
pub const FOLDER: &str = "audit";

/// The `request` of a record that the node wrote about its own action.
pub const INTERNAL: &str = Record::INTERNAL;

/// Syslog priorities (RFC 5424, section 6.2.1): the security facility (10) times 8, plus the severity.
const NOTICE: u8 = 10 * 8 + 5;
const WARNING: u8 = 10 * 8 + 4;

/// Appends records to the files and, optionally, to syslog.
pub struct AuditLog {
    folder: PathBuf,
    /// The socket of the local syslog, if it gets a copy of each record.
    syslog: Option<PathBuf>,
    failures: Mutex<AuditFailures>,
}

impl AuditSink for AuditLog {
    fn append(&self, record: &Record) -> io::Result<()> {
        self.write(record)
    }

    fn failures(&self) -> AuditFailures {
        self.failures.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl AuditLog {
    pub fn new(dir: &Path, syslog: Option<PathBuf>) -> Self {
        Self { folder: dir.join(FOLDER), syslog, failures: Mutex::default() }
    }

    /// The monthly files, oldest first.
    pub fn files(&self) -> anyhow::Result<Vec<PathBuf>> {
        let folder = &self.folder;
        let mut files = match fs::read_dir(folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            entries => entries
                .and_then(|all| {
                    all.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<PathBuf>>>()
                })
                .with_context(|| format!("cannot read {}", folder.display()))?,
        };
        files.retain(|file| file.extension().is_some_and(|extension| extension == "jsonl"));
        files.sort();
        Ok(files)
    }

    /// The data directory that contains the log.
    pub(super) fn data_dir(&self) -> &Path {
        self.folder.parent().unwrap_or(&self.folder)
    }

    /// Appends a chunk from a backup to one of the files.
    pub fn restore(&self, name: &str, chunk: &[u8]) -> io::Result<()> {
        let mut file = self.open(name)?;
        file.write_all(chunk)?;
        file.sync_data()
    }

    fn open(&self, name: &str) -> io::Result<fs::File> {
        super::make(&self.folder)?;
        let mut options = OpenOptions::new();
        options.read(true).append(true).create(true);
        #[cfg(unix)]
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
        options.open(self.folder.join(name))
    }

    /// Appends a record durably.
    pub fn write(&self, record: &Record) -> io::Result<()> {
        let line = serde_json::to_string(record)?;
        let stored = self.store(record, &line);
        let sent =
            self.syslog.as_ref().map_or(Ok(()), |socket| send_to_syslog(socket, record, &line));
        let result = stored.and(sent);
        let mut failures = self.failures.lock().unwrap_or_else(PoisonError::into_inner);
        failures.current = result.as_ref().err().map(ToString::to_string);
        if result.is_err() {
            failures.count += 1;
            tracing::error!(record = %line, "unwritten audit record");
        }
        result
    }

    fn store(&self, record: &Record, line: &str) -> io::Result<()> {
        let month = record.time.get(..7).unwrap_or("unknown");
        let mut file = self.open(&format!("{month}.jsonl"))?;
        // If a crash cut the last line short, this record starts a new one.
        let mut last = *b"\n";
        if file.seek(SeekFrom::End(-1)).is_ok() {
            file.read_exact(&mut last)?;
        }
        let begin = if last == *b"\n" { "" } else { "\n" };
        // A single write, so that concurrent records do not interleave.
        file.write_all(format!("{begin}{line}\n").as_bytes())?;
        file.sync_data()
    }
}

/// Sends a record in the format that local syslog daemons accept. The daemon adds the host name.
///
/// The header has the machine's local time and no zone (RFC 3164, section 4.1.2), so the office's zone would be misread. The
/// local sockets of journald and rsyslog do not parse the header of RFC 5424. The record has its own time, in UTC.
#[cfg(unix)]
fn send_to_syslog(socket: &Path, record: &Record, line: &str) -> io::Result<()> {
    let priority = if record.refused.is_some() { WARNING } else { NOTICE };
    let now = Timestamp::now().to_zoned_datetime(TimeZone::system());
    let now = now.strftime("%b %e %H:%M:%S").to_string();
    let message = format!("<{priority}>{now} fasti[{}]: {line}", std::process::id());
    std::os::unix::net::UnixDatagram::unbound()?.send_to(message.as_bytes(), socket).map(|_| ())
}

/// All records, the oldest first.
pub fn read(dir: &Path) -> anyhow::Result<impl Iterator<Item = anyhow::Result<Record>>> {
    let files = AuditLog::new(dir, None).files()?;
    Ok(files.into_iter().flat_map(|path| {
        let shown = path.display().to_string();
        let lines = match fs::File::open(&path) {
            Ok(file) => BufReader::new(file).lines().collect(),
            Err(error) => vec![Err(error)],
        };
        lines.into_iter().zip(1..).map(move |(line, number)| {
            let record = line.and_then(|line| Ok(serde_json::from_str(&line)?));
            record.with_context(|| format!("cannot read {shown}, line {number}"))
        })
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(time: &str, refused: Option<&str>) -> Record {
        Record {
            time: time.into(),
            person: Some("ann".into()),
            role: None,
            from: "127.0.0.1".into(),
            request: "GET /v1/users".into(),
            did: String::new(),
            status: 200,
            refused: refused.map(str::to_owned),
            unrecorded: 0,
        }
    }

    #[test]
    fn records_are_kept_by_month_and_told_to_syslog() {
        let dir = tempfile::tempdir().unwrap();
        let socket = dir.path().join("log");
        let syslog = std::os::unix::net::UnixDatagram::bind(&socket).unwrap();
        let log = AuditLog::new(dir.path(), Some(socket));
        let records = [
            record("2026-11-30T23:59:59.999Z", None),
            record("2026-12-01T00:00:00.000Z", Some("operator-only")),
        ];
        for (record, priority) in records.iter().zip(["<85>", "<84>"]) {
            log.write(record).unwrap();
            let mut told = [0; 1000];
            let length = syslog.recv(&mut told).unwrap();
            let told = std::str::from_utf8(&told[..length]).unwrap();
            assert!(told.starts_with(priority) && told.contains("]: {\"time\":\"2026-1"), "{told}");
        }
        assert_eq!(fs::read_dir(dir.path().join(FOLDER)).unwrap().count(), 2);
        let found: Vec<Record> = read(dir.path()).unwrap().map(Result::unwrap).collect();
        assert_eq!(found, records);

        // A disk that was full left half a line.
        let file = dir.path().join(FOLDER).join("2026-12.jsonl");
        fs::write(&file, "{\"time\":").unwrap();
        log.write(&records[1]).unwrap();
        let found: Vec<Option<Record>> = read(dir.path()).unwrap().map(Result::ok).collect();
        assert_eq!(found, [Some(records[0].clone()), None, Some(records[1].clone())]);
    }
}
