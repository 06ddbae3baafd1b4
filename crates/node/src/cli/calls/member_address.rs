//! `fasti member address`: tells this node where to dial another office.

use fasti_core::command::MemberView;
use serde_json::json;

use crate::args::MemberAddressArgs;
use crate::cli::client::{Client, read};
use crate::cli::print::{cell, clean, pretty, table};

pub(crate) fn call(
    client: &Client,
    member: &MemberView,
    args: &MemberAddressArgs,
    json: bool,
) -> anyhow::Result<String> {
    let path = format!("/v1/members/{}/addresses", member.office);
    let answer = if args.clear || !args.addresses.is_empty() {
        client.ask("PUT", &path, None, Some(&json!({ "addresses": args.addresses })))?.0
    } else {
        client.get(&path)?
    };
    if json {
        return Ok(pretty(&answer));
    }
    let mut rows = Vec::new();
    for (field, source) in [("addresses", "command"), ("configured", "configuration")] {
        let addresses: Vec<String> = read(&answer[field])?;
        rows.extend(
            addresses.iter().map(|address| [cell(&member.name), cell(address), cell(source)]),
        );
    }
    Ok(if rows.is_empty() {
        format!("this node dials {} only at the addresses that it announced\n", clean(&member.name))
    } else {
        table(["OFFICE", "ADDRESS", "SET BY"], rows)
    })
}
