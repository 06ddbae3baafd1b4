//! Reports agree with what happened, and never lose evidence (invariant 11).
//!
//! The expectations come from the simulated disks, systems and users. The oracle reads no receipt and no ancestry. It assumes
//! correct clocks, and no restored backups or rotated keys.
//!
//! A report has a line for each version of a policy and each office, with up to three pieces of evidence:
//!
//! - a receipt, once the office's node has stored the version,
//! - a *confirmation*, once one of the office's external systems has accepted it,
//! - a sign-off, once one of the office's users has recorded one.
//!
//! `life` records commits, crashes and sign-offs in [`Receipts`], and passes each report to [`Receipts::check`].

use std::collections::BTreeMap;

use fasti_base::ids::{EntryHash, OfficeId};
use fasti_model::Appended;
use fasti_model::command::{
    AsOf, OfficeEvidence, PolicyReport, ReportView, SignOffView, VersionReport,
};
use fasti_model::systems::Subscription;
use fasti_replication::bodies::approval::Approval;
use fasti_replication::log::row::Verdict;
use fasti_replication::statement::Statement;
use serde_json::{Value, json};

use super::accepted;
use super::quiet::knows_own_removal;
use crate::world::World;
use crate::world::disk::StoredEntry;

/// The design's limit on batching, in milliseconds.
const RECEIPT_DELAY_MAX: i64 = 5_000;

/// Covers the commit between a step and its durability, in milliseconds.
const COMMIT_MAX: i64 = 100;

/// The evidence in a report, by policy UID, approved version and office.
type Times = BTreeMap<(String, String, OfficeId), EvidenceTimes>;

#[derive(Clone)]
struct EvidenceTimes {
    /// The entry that approved the version.
    approval: EntryHash,
    /// The times of the earliest receipt, confirmation and sign-off.
    earliest: [Option<i64>; 3],
}

/// What really happened, and the reports that later ones must agree with.
#[derive(Default)]
pub(crate) struct Receipts {
    /// When each entry became durable at each office, by the office's clock.
    stored: BTreeMap<(usize, EntryHash), i64>,
    /// When each office crashed.
    crashes: BTreeMap<usize, Vec<i64>>,
    /// The office and policy of each sign-off that a user requested, by its unique note.
    requested: BTreeMap<String, (OfficeId, String)>,
    /// The sign-offs that offices reported to their users as successful.
    acknowledged: Vec<SignOffView>,
    /// The first report that an office gave for a past time.
    saved: BTreeMap<(usize, i64), Times>,
    /// The first current report for each set of heads (an office's latest entries), with the office that gave it.
    by_heads: BTreeMap<Vec<EntryHash>, (usize, Value)>,
}

impl Receipts {
    pub(crate) fn committed(&mut self, world: &World, at: usize, appended: &[Appended]) {
        if world.scenario.clients.sign_off_every_ms > 0 {
            for change in appended {
                self.stored.entry((at, change.hash)).or_insert(world.clocks(at).wall);
            }
        }
    }

    pub(crate) fn crashed(&mut self, world: &World, at: usize) {
        self.crashes.entry(at).or_default().push(world.clocks(at).wall);
    }

    /// Records that a user requests a sign-off, and returns the note by which it is recognized in reports.
    pub(crate) fn new_note(&mut self, office: OfficeId, policy: &str) -> String {
        let note = format!("note {}", self.requested.len());
        self.requested.insert(note.clone(), (office, policy.to_owned()));
        note
    }

    pub(crate) fn signed_off(&mut self, view: SignOffView) {
        self.acknowledged.push(view);
    }

    pub(crate) fn saved_reports(&self) -> Vec<(usize, AsOf)> {
        self.saved.keys().map(|(at, time)| (*at, AsOf::Time(*time))).collect()
    }

    /// Checks the report of the office with the index `at`, and returns the number of receipts in it. A report as of now
    /// must be complete, so it may be requested only after the offices have converged.
    pub(crate) fn check(
        &mut self,
        world: &World,
        at: usize,
        report: &ReportView,
    ) -> Result<u64, String> {
        let mut checked = 0;
        for policy in &report.policies {
            for version in &policy.versions {
                for evidence in &version.offices {
                    checked += u64::from(evidence.received.is_some());
                    let row = Row {
                        world,
                        policy,
                        version,
                        evidence,
                        at: world.index_by_key[&evidence.office],
                    };
                    self.check_row(&row, report).map_err(|problem| {
                        let uid = &policy.policy.uid;
                        let version = &version.version;
                        format!("office {at} reports {problem} for {uid} {version}: {evidence:?}")
                    })?;
                }
            }
        }

        if let AsOf::Time(time) = report.as_of {
            self.check_lasting(world, at, time, report)?;
        } else {
            self.check_sign_offs(world, at, report)?;
            self.check_same_as_others(at, report)?;
        }
        Ok(checked)
    }

    fn check_row(&self, row: &Row<'_>, report: &ReportView) -> Result<(), &'static str> {
        self.check_true(row)?;
        // An office that leaves during a partition stops, and may never be known to have left.
        let has_left = row.evidence.removed || knows_own_removal(row.world, row.at);
        if report.as_of == AsOf::Now && !has_left {
            self.check_complete(row)?;
        }
        Ok(())
    }

    /// Checks that offices with the same entries report the same evidence.
    fn check_same_as_others(&mut self, at: usize, report: &ReportView) -> Result<(), String> {
        let versions = json!(Vec::from_iter(report.policies.iter().map(|policy| &policy.versions)));
        let (other, expected) =
            self.by_heads.entry(report.heads.clone()).or_insert((at, versions.clone()));
        if *expected != versions {
            return Err(format!(
                "offices {other} and {at} have the same entries and other evidence"
            ));
        }
        Ok(())
    }

    /// Checks that each piece of evidence in a row really happened.
    fn check_true(&self, row: &Row<'_>) -> Result<(), &'static str> {
        let OfficeEvidence { office, received, confirmed, signed_off, .. } = row.evidence;
        if let Some(received) = received
            && row.version.approved
            && self.first_stored(row).is_none_or(|stored| received.time < stored - COMMIT_MAX)
        {
            return Err("a receipt from before the office had the approval");
        }

        // A removal can change the result of an edit after it was delivered.
        if let Some(confirmed) = confirmed
            && (row.version.approved || row.world.stats.removals == 0)
            && !accepted::was_held(
                row.world,
                *office,
                &row.policy.policy.uid,
                &row.version.version,
                self.approved_since(row)..=confirmed.time,
            )
        {
            return Err("a confirmation that no system gave");
        }

        let request = |note: &String| self.requested.get(note);
        if let Some(signed_off) = signed_off
            && signed_off.note.as_ref().and_then(request)
                != Some(&(*office, row.policy.policy.policy.clone()))
        {
            return Err("a sign-off that no user requested");
        }
        Ok(())
    }

    /// Checks that a row of the final report has a timely receipt, and a confirmation if a system must have given one.
    fn check_complete(&self, row: &Row<'_>) -> Result<(), &'static str> {
        let Some(received) = &row.evidence.received else { return Err("no receipt") };
        let is_original = row.at < row.world.scenario.offices;
        let stored = self.stored.get(&(row.at, row.version.by.entry));
        if let Some(stored) = stored.filter(|_| row.version.approved && is_original) {
            // A restart adds the downtime, and up to a second of waiting for peers.
            let deadline = stored + RECEIPT_DELAY_MAX + COMMIT_MAX;
            let mut crashes = self.crashes.get(&row.at).into_iter().flatten();
            if received.time > deadline
                && !crashes.any(|crash| (*stored..=deadline).contains(crash))
            {
                return Err("a late receipt");
            }
        }

        let has_system = is_original && row.world.scenario.systems.from_start;
        let mut subscriptions = row.world.offices[row.at].disk.outbox.subscriptions.values();
        let is_delivered =
            row.version.current && subscriptions.any(|subscription| row.is_sent_to(subscription));
        if has_system && is_delivered && row.evidence.confirmed.is_none() {
            return Err("no confirmation");
        }
        Ok(())
    }

    /// Checks that a repeated report for a past time has all of the first one's evidence, and none of it later.
    fn check_lasting(
        &mut self,
        world: &World,
        at: usize,
        time: i64,
        report: &ReportView,
    ) -> Result<(), String> {
        let now = times(report);
        let first = self.saved.entry((at, time)).or_insert_with(|| now.clone());
        for (key, EvidenceTimes { approval, earliest: before }) in &*first {
            let after = now.get(key).map_or([None; 3], |times| times.earliest);
            let is_worse = |(before, after): (&Option<i64>, Option<i64>)| {
                before.is_some_and(|before| after.is_none_or(|after| after > before))
            };
            // A removal that this office had not heard of may have voided the approval itself.
            if before.iter().zip(after).any(is_worse) && is_accepted(world, at, approval) {
                return Err(format!(
                    "office {at}'s report as of {time} had {before:?} for {key:?}, and now has {after:?}"
                ));
            }
        }
        Ok(())
    }

    /// Checks that a report has every sign-off that was acknowledged to its user.
    fn check_sign_offs(&self, world: &World, at: usize, report: &ReportView) -> Result<(), String> {
        // A removal can void the edits or the approval that was signed off.
        if world.stats.removals > 0 {
            return Ok(());
        }
        for expected in &self.acknowledged {
            let policy = report.policies.iter().find(|policy| policy.policy.uid == expected.uid);
            let versions = policy.into_iter().flat_map(|policy| &policy.versions);
            // An approved version has its approval's digest, which may be of another publication type.
            let approves_it = |version: &VersionReport| {
                let mut entries = world.offices[at].disk.rows.iter();
                entries.any(|entry| {
                    entry.hash == version.by.entry
                        && approves(entry, &expected.uid, &expected.version)
                })
            };
            let mut rows = versions
                .filter(|version| version.version == expected.version || approves_it(version))
                .flat_map(|version| &version.offices);
            let shows_it = |row: &OfficeEvidence| {
                row.office == expected.by.office
                    && row.signed_off.as_ref().is_some_and(|found| found.time <= expected.by.time)
            };
            if !rows.any(shows_it) {
                return Err(format!("office {at} does not report {expected:?}"));
            }
        }
        Ok(())
    }

    /// When the version was approved. Approvals that its approver already had belong to earlier versions.
    fn approved_since(&self, row: &Row<'_>) -> i64 {
        if !row.version.approved {
            return i64::MIN;
        }
        let by = &row.version.by;
        let approver = row.world.index_by_key[&by.office];
        let is_earlier =
            |hash| self.stored.get(&(approver, hash)).is_some_and(|time| *time < by.time);
        let entries = row.world.offices[row.at].disk.rows.iter();
        entries
            .filter(|entry| row.is_approved_by(entry) && !is_earlier(entry.hash))
            .map(|entry| entry.entry.link.time)
            .fold(by.time, i64::min)
    }

    /// When the office first stored an approval of this content.
    fn first_stored(&self, row: &Row<'_>) -> Option<i64> {
        let entries = row.world.offices[row.at].disk.rows.iter();
        let same = entries.filter(|entry| row.is_approved_by(entry));
        same.filter_map(|entry| self.stored.get(&(row.at, entry.hash)).copied()).min()
    }
}

/// One office's line in a report.
struct Row<'a> {
    world: &'a World,
    policy: &'a PolicyReport,
    version: &'a VersionReport,
    evidence: &'a OfficeEvidence,
    /// The office that the line is about.
    at: usize,
}

impl Row<'_> {
    /// Whether a subscription must get this version, if it is a current one.
    fn is_sent_to(&self, subscription: &Subscription) -> bool {
        // A callback for starts only does not get later versions.
        if subscription.filter.types.len() == 1 {
            return false;
        }
        if subscription.filter.approved {
            return self.version.approved;
        }
        // In a dispute, the working copy may be the other approved version.
        subscription.target.shows_effective() || self.version.version == self.policy.policy.version
    }

    fn is_approved_by(&self, entry: &StoredEntry) -> bool {
        approves(entry, &self.policy.policy.uid, &self.version.version)
    }
}

fn approves(entry: &StoredEntry, uid: &str, version: &str) -> bool {
    match &*entry.statement {
        Some(Statement::Approval(Approval::Approve(approval))) if approval.uid == uid => {
            serde_json::from_slice(&approval.content)
                .is_ok_and(|event| accepted::is_version(event, version))
        }
        _ => false,
    }
}

fn is_accepted(world: &World, at: usize, entry: &EntryHash) -> bool {
    world.offices[at]
        .disk
        .rows
        .iter()
        .any(|row| row.hash == *entry && row.verdict == Verdict::Accepted)
}

fn times(report: &ReportView) -> Times {
    let mut times = Times::new();
    for policy in &report.policies {
        for version in policy.versions.iter().filter(|version| version.approved) {
            for row in &version.offices {
                let key = (policy.policy.uid.clone(), version.version.clone(), row.office);
                let none = EvidenceTimes { approval: version.by.entry, earliest: [None; 3] };
                let earliest = &mut times.entry(key).or_insert(none).earliest;
                let evidence = [&row.received, &row.confirmed, &row.signed_off];
                for (earliest, found) in earliest.iter_mut().zip(evidence) {
                    if let Some(found) = found {
                        *earliest = Some(earliest.map_or(found.time, |time| time.min(found.time)));
                    }
                }
            }
        }
    }
    times
}
