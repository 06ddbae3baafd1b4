//! `fasti feed`

use fasti_api::path_segment;
use serde_json::{Value, json};

use crate::args::FeedCall;
use crate::cli::client::Client;
use crate::cli::print::{cell, clean, fact, plain, pretty, table, time, warnings};

pub(crate) fn call(client: &Client, call: FeedCall, json: bool) -> anyhow::Result<String> {
    match call {
        FeedCall::Add { calendar } => {
            let mut answer = client.post("/v1/feeds", &json!({ "calendar": calendar }))?;
            let url = format!("{}{}", client.address(), plain(&answer["path"]));
            answer["url"] = json!(url);
            warnings(&answer);
            Ok(if json { pretty(&answer) } else { fact("address", &url, false) })
        }
        FeedCall::Automerge => automerge(client, false, json),
        FeedCall::AutomergeUrl { edit } => automerge(client, edit, json),
        FeedCall::List => list(client, json),
        FeedCall::Remove { id } => {
            let path = format!("/v1/feeds/{}", path_segment(&id));
            let (answer, _) = client.ask("DELETE", &path, None, None)?;
            let text = format!("removed the feed of {}\n", clean(&plain(&answer["calendar"])));
            Ok(if json { pretty(&answer) } else { text })
        }
    }
}

fn automerge(client: &Client, edit: bool, json: bool) -> anyhow::Result<String> {
    let path = if edit { "/v1/automerge/urls?edit=true" } else { "/v1/automerge/urls" };
    let (mut answer, _) = client.ask("POST", path, None, None)?;
    let address = client.address();
    answer["websocket"] =
        json!(format!("{}{}", address.replacen("http", "ws", 1), plain(&answer["path"])));
    answer["download"] = json!(format!("{address}/v1/automerge"));
    let line = |name: &str| format!("{name:<10} {}\n", clean(&plain(&answer[name])));
    Ok(if json {
        pretty(&answer)
    } else {
        ["websocket", "document", "download", "id"].map(line).concat()
    })
}

fn list(client: &Client, json: bool) -> anyhow::Result<String> {
    let answer = client.get("/v1/feeds")?;
    let feeds = answer["feeds"].as_array().map_or(&[][..], Vec::as_slice);
    if json {
        return Ok(pretty(&answer));
    }
    if feeds.is_empty() {
        return Ok("no feeds at this office; create one with fasti feed add CALENDAR\n".into());
    }
    let rows = feeds.iter().map(|feed: &Value| {
        [
            cell(plain(&feed["id"])),
            cell(plain(&feed["calendar"]) + if feed["edit"] == true { " (edit)" } else { "" }),
            cell(feed["added"].as_i64().map(time).unwrap_or_default()),
        ]
    });
    Ok(table(["ID", "CALENDAR", "ADDED"], rows.collect()))
}
