//! `fasti feed`: secret URLs that give access without a sign-in, to one calendar as iCalendar or to the Automerge document.

use fasti_api::path_segment;
use serde::Deserialize;
use serde_json::json;

use crate::args::FeedCall;
use crate::cli::client::{Client, parameters, read};
use crate::cli::print::{Cell, cell, clean, fact, pretty, render, table, time, warnings};

pub(crate) fn call(client: &Client, call: FeedCall, json: bool) -> anyhow::Result<String> {
    match call {
        FeedCall::Add { calendar } => add(client, &calendar, json),
        FeedCall::Automerge { edit, name, .. } => automerge(client, edit, name.as_deref(), json),
        FeedCall::List => render(&client.get("/v1/feeds")?, json, list),
        FeedCall::Remove { id } => remove(client, &id, json),
    }
}

#[derive(Deserialize)]
struct AddedFeed {
    path: String,
}

fn add(client: &Client, calendar: &str, json: bool) -> anyhow::Result<String> {
    let mut response = client.post("/v1/feeds", &json!({ "calendar": calendar }))?;
    let AddedFeed { path } = read(&response)?;
    warnings(&response);

    let url = format!("{}{path}", client.address());
    if json {
        response["url"] = json!(url);
        return Ok(pretty(&response));
    }
    Ok(fact("address", &url, false))
}

/// `POST /v1/automerge/urls`
#[derive(Deserialize)]
struct AutomergeUrl {
    path: String,
    document: String,
    id: String,
    reveals: String,
}

fn automerge(
    client: &Client,
    edit: bool,
    name: Option<&str>,
    json: bool,
) -> anyhow::Result<String> {
    let options = parameters(&[("edit", edit.then_some("true")), ("name", name)]);
    // Without `network`, a node of release 0.8 creates a URL for another document.
    let path = format!("/v1/automerge/urls?network=true{options}");
    let (mut response, _) = client.ask("POST", &path, None, None)?;
    let url: AutomergeUrl = read(&response)?;
    warnings(&response);

    let address = client.address();
    let websocket = format!("{}{}", address.replacen("http", "ws", 1), url.path);
    let download = format!("{address}/v1/automerge/network");
    // The node's own answer lacks its address if the request came through the local socket.
    let submit = edit.then(|| format!("{address}{}", url.path.replacen('?', "/submit?", 1)));

    if json {
        response["websocket"] = json!(websocket);
        if let Some(submit) = submit {
            response["submit"] = json!(submit);
        }
        response["download"] = json!(download);
        return Ok(pretty(&response));
    }

    let facts = [
        ("websocket", Some(websocket)),
        ("document", Some(url.document)),
        ("submit", submit),
        ("download", Some(download)),
        ("id", Some(url.id)),
        ("reveals", Some(url.reveals)),
    ];
    let mut out = String::new();
    for (name, value) in facts {
        if let Some(value) = value {
            out += &format!("{name:<10} {}\n", clean(&value));
        }
    }
    Ok(out)
}

#[derive(Deserialize)]
struct Feeds {
    feeds: Vec<Feed>,
}

/// A calendar's feed, or an Automerge URL.
#[derive(Deserialize)]
struct Feed {
    id: String,
    calendar: String,
    added: i64,
    #[serde(default)]
    network: bool,
    #[serde(default)]
    edit: bool,
    name: Option<String>,
}

fn list(Feeds { feeds }: Feeds) -> String {
    if feeds.is_empty() {
        return "no feeds at this office; create one with fasti feed add CALENDAR\n".into();
    }
    table(["ID", "CALENDAR", "ADDED"], feeds.iter().map(row).collect())
}

fn row(feed: &Feed) -> [Cell; 3] {
    let mut notes = Vec::new();
    if feed.calendar == "/automerge" && !feed.network {
        notes.push("gone");
    }
    if feed.edit {
        notes.push("edit");
    }
    notes.extend(feed.name.as_deref());

    let notes = notes.join(", ");
    let calendar = match notes.is_empty() {
        true => feed.calendar.clone(),
        false => format!("{} ({notes})", feed.calendar),
    };
    [cell(&feed.id), cell(calendar), cell(time(feed.added))]
}

#[derive(Deserialize)]
struct RemovedFeed {
    calendar: String,
}

fn remove(client: &Client, id: &str, json: bool) -> anyhow::Result<String> {
    let response = client.delete(&format!("/v1/feeds/{}", path_segment(id)))?;
    render(&response, json, |feed: RemovedFeed| {
        format!("removed the feed of {}\n", clean(&feed.calendar))
    })
}
