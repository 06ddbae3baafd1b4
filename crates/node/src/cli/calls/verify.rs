//! `fasti report verify`: verifies a report bundle without a node. The command also accepts a short proof of receipt, which it
//! recognizes by its first bytes.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

use anyhow::{Context as _, bail};
use fasti_api::dated_report_text;
use fasti_core::NetworkId;
use fasti_core::command::AsOf;
use fasti_core::proof::{ReceiptProof, Verified};
use fasti_store::check_bundle;
use serde_json::json;

use super::verify_receipts;
use crate::args::VerifyArgs;
use crate::cli::print::{self, cell};

const NOT_PROVEN: [&str; 3] = [
    "that the exporting office omitted no receipts or newer entries",
    "that the times are right, if several offices' clocks were wrong",
    "that staff read a policy, or that a sign-off is true",
];

pub(crate) fn verify(args: &VerifyArgs, json: bool) -> anyhow::Result<String> {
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
        let (proven, withdrawals) = verify_receipts::check(source).with_context(|| name.clone())?;
        check_network(&name, proven.network, args)?;
        return Ok(if json {
            print::pretty(&verify_receipts::facts(&proven, &withdrawals))
        } else {
            verify_receipts::text(&name, &proven, &withdrawals, args.network.is_some())
        });
    }
    let verified = check_bundle(source).with_context(|| name.clone())?;
    check_network(&name, verified.question.network, args)?;
    Ok(if json { print::pretty(&facts(&verified)) } else { describe(&name, &verified, args) })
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
fn facts(verified: &Verified) -> serde_json::Value {
    let Verified { question, entries, left_out, rejected, deferred, .. } = verified;
    json!({
        "network": question.network,
        "made_by": { "office": question.office, "name": question.name, "version": question.program_version() },
        "entries": entries,
        "left_out": left_out,
        "rejected": rejected,
        "deferred": deferred,
        "report": verified.dated_report().to_json(),
        "not_proven": NOT_PROVEN,
    })
}

/// The result as a card, and then the report.
fn describe(name: &str, verified: &Verified, args: &VerifyArgs) -> String {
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
    cells.extend(NOT_PROVEN.map(|limit| ("not proven", cell(limit))));
    print::card(&format!("{name} is valid"), cells)
        + "\n"
        + &dated_report_text(&verified.dated_report())
}
