//! `fasti member address`: tells this node where to dial another office.

use anyhow::anyhow;
use fasti_model::command::MemberView;
use serde::Deserialize;
use serde_json::json;

use crate::args::MemberAddressArgs;
use crate::cli::client::{Client, read};
use crate::cli::print::{cell, clean, pretty, table};

/// Stands for the office that answers at an address, here and in the API.
const ANY: &str = "-";

#[derive(Deserialize)]
struct Addresses {
    /// Those that this command set.
    addresses: Vec<String>,
    /// Those in the configuration.
    configured: Vec<String>,
}

/// `member` is the result of looking up the first argument, which may instead be an address.
pub(crate) fn call(
    client: &Client,
    member: anyhow::Result<MemberView>,
    args: MemberAddressArgs,
    json: bool,
) -> anyhow::Result<String> {
    let MemberAddressArgs { office, mut addresses, clear } = args;
    let is_bare = fasti_net::parse_address(&office).is_ok();
    let any = || (ANY.to_owned(), "any office".to_owned());
    let (id, name) = match member {
        _ if office == ANY => any(),
        Ok(member) => (member.office.to_string(), member.name),
        Err(_) if is_bare => {
            if !clear {
                addresses.insert(0, office);
            }
            any()
        }
        Err(error) if addresses.is_empty() => return Err(error),
        Err(error) => {
            return Err(anyhow!(
                "{error:#}. For a new or removed office, give only its address: fasti member address {}",
                addresses.join(" ")
            ));
        }
    };

    let path = format!("/v1/members/{id}/addresses");
    let response = if clear || !addresses.is_empty() {
        client.put(&path, &json!({ "addresses": addresses }))?
    } else {
        client.get(&path)?
    };
    if json {
        return Ok(pretty(&response));
    }

    let Addresses { addresses, configured } = read(&response)?;
    let mut rows = Vec::new();
    for (addresses, source) in [(addresses, "command"), (configured, "configuration")] {
        rows.extend(addresses.iter().map(|address| [cell(&name), cell(address), cell(source)]));
    }
    Ok(if !rows.is_empty() {
        table(["OFFICE", "ADDRESS", "SET BY"], rows)
    } else if id == ANY {
        "this node has no addresses without an office\n".into()
    } else {
        format!("this node dials {} only at the addresses that it announced\n", clean(&name))
    })
}
