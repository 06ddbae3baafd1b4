//! `fasti report verify`: verifies a report bundle without a node. The command also accepts a short proof of receipt, which it
//! recognizes by its first bytes.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

use anyhow::{Context as _, bail};
use fasti_api::{BundleReport, ScheduleOptions, bundle_schedule};
use fasti_base::ids::NetworkId;
use fasti_model::command::AsOf;
use fasti_model::evidence::Question;
use fasti_model::receipt_proof::ReceiptProof;
use fasti_reports::proof::{Verified, VerifiedLog};
use fasti_store::open_bundle;
use serde_json::json;

use super::verify_receipts;
use crate::args::{ScheduleFormat, VerifyArgs};
use crate::cli::print::{self, cell};

const NOT_PROVEN: [&str; 3] = [
    "that the exporting office omitted no receipts or newer entries",
    "that the times are right, if several offices' clocks were wrong",
    "that staff read a policy, or that a sign-off is true",
];

/// Only receipts show which of the omitted bodies are a policy's.
const UNRECEIVED_POLICY: &str =
    "that it has every policy: one that no other office had received could be missing";

pub(crate) fn verify(args: &VerifyArgs, json: bool) -> anyhow::Result<String> {
    if args.schedule && json {
        bail!(
            "the schedule needs the format text or csv; without --schedule, --json has the full report"
        );
    }
    if args.bom && args.format != Some(ScheduleFormat::Csv) {
        bail!("a byte order mark needs the format csv");
    }

    let stdin = args.file == Path::new("-");
    let name = if stdin { "standard input".into() } else { args.file.display().to_string() };
    let mut source: Box<dyn Read> = match stdin {
        true => Box::new(io::stdin().lock()),
        false => Box::new(BufReader::new(
            File::open(&args.file).with_context(|| format!("cannot read {name}"))?,
        )),
    };

    let mut magic = Vec::new();
    (&mut source)
        .take(ReceiptProof::MAGIC.len() as u64)
        .read_to_end(&mut magic)
        .with_context(|| format!("cannot read {name}"))?;
    let source = magic.as_slice().chain(source);

    if magic == ReceiptProof::MAGIC {
        if args.schedule {
            bail!("{name} is a proof of receipt, which has no schedule; ask for --format bundle");
        }
        let (proven, withdrawals) = verify_receipts::check(source).with_context(|| name.clone())?;
        check_network(&name, proven.network, args)?;
        return Ok(if json {
            print::pretty(&verify_receipts::facts(&proven, &withdrawals))
        } else {
            verify_receipts::text(&name, &proven, &withdrawals, args.network.is_some())
        });
    }
    let (verified, log) = open_bundle(source).with_context(|| name.clone())?;
    check_network(&name, verified.question.network, args)?;
    if args.schedule {
        return schedule(&name, &verified, &log, args);
    }

    let report = BundleReport::new(&verified, &log).with_context(|| name.clone())?;
    if json {
        return Ok(print::pretty(&facts(&verified, report)));
    }
    Ok(card(&name, &verified, args) + "\n" + &report.into_text())
}

/// The result as a card, and then the schedule.
fn schedule(
    name: &str,
    verified: &Verified,
    log: &VerifiedLog,
    args: &VerifyArgs,
) -> anyhow::Result<String> {
    let is_csv = args.format == Some(ScheduleFormat::Csv);
    let options = ScheduleOptions {
        policy: args.policy.clone(),
        as_of: args.as_of.as_ref().map(|as_of| as_of.as_str().to_owned()),
        on: args.on,
        from: args.from,
        to: args.to,
        is_csv,
        has_bom: args.bom,
    };
    let schedule = bundle_schedule(verified, log, options).with_context(|| name.to_owned())?;

    let card = card(name, verified, args);
    if is_csv {
        anstream::eprint!("{card}");
        return Ok(schedule);
    }
    Ok(card + "\n" + &schedule)
}

fn not_proven(question: &Question) -> Vec<&'static str> {
    let unreceived = question.has_only_policies().then_some(UNRECEIVED_POLICY);
    unreceived.into_iter().chain(NOT_PROVEN).collect()
}

fn check_network(name: &str, network: NetworkId, args: &VerifyArgs) -> anyhow::Result<()> {
    if let Some(wanted) = &args.network
        && !wanted.eq_ignore_ascii_case(&network.to_string())
    {
        bail!("{name} belongs to another network: {network}, expected {wanted}");
    }
    Ok(())
}

/// The result for `--json`.
fn facts(verified: &Verified, report: BundleReport) -> serde_json::Value {
    let Verified { question, entries, left_out, rejected, deferred, .. } = verified;
    json!({
        "network": question.network,
        "made_by": { "office": question.office, "name": question.name, "version": question.program_version() },
        "entries": entries,
        "left_out": left_out,
        "rejected": rejected,
        "deferred": deferred,
        "report": report.into_json(),
        "not_proven": not_proven(question),
    })
}

/// The result of the verification.
fn card(name: &str, verified: &Verified, args: &VerifyArgs) -> String {
    let Verified { question, entries, left_out, rejected, deferred, .. } = verified;
    let mut cells = vec![("network", cell(question.network.to_string()))];
    if args.network.is_none() {
        cells.push((
            "",
            cell("this ID identifies the network's founder; compare it with the ID that you trust"),
        ));
    }
    let made = format!("at {} by {}", print::time(question.made), question.name);
    cells.push(("created", cell(made)));
    cells.push(("signed", cell(format!("key {}", question.office))));
    if args.schedule
        && let Some(policy) = &question.policy
    {
        cells.push(("scope", cell(format!("only the policy {policy}"))));
    }

    let rejected = if *rejected == 0 { String::new() } else { format!("; {rejected} rejected") };
    cells
        .push(("entries", cell(format!("{entries}, all signatures and rules verified{rejected}"))));
    if *left_out > 0 {
        let why =
            format!("the bodies of {left_out} were omitted because they concern other events");
        cells.push(("", cell(why)));
    }
    if *deferred > 0 {
        let problem = format!(
            "{deferred} entries are not in the report: they need a newer version of Fasti than the one that exported or verified it"
        );
        cells.push(("", cell(problem)));
    }

    let report_check = if question.has_legacy_report() {
        "matches the entries exactly"
    } else {
        "computed from the entries"
    };
    cells.push(("report", cell(report_check)));
    if !matches!(question.as_of, AsOf::Entries(_)) {
        // Completeness up to a time cannot be proved, and the reader must not assume that it was.
        let vouched = format!("completeness is attested by the signature of {}", question.name);
        cells.push(("", cell(vouched)));
    }
    cells.extend(not_proven(question).into_iter().map(|limit| ("not proven", cell(limit))));
    print::card(&format!("{name} is valid"), cells)
}
