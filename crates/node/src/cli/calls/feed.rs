//! `fasti feed`: secret URLs that give access without a sign-in, to one calendar as iCalendar or to the Automerge document.

use fasti_api::path_segment;
use serde::Deserialize;
use serde_json::json;

use crate::args::FeedCall;
use crate::cli::client::{Client, parameters, read};
use crate::cli::print::{Cell, cell, clean, fact, pretty, render, table, time, warnings};

pub(crate) fn call(client: &Client, call: FeedCall, json: bool) -> anyhow::Result<String> {
    let read_only = UrlOptions::default();
    match call {
        FeedCall::Add { calendar } => add(client, &calendar, json),
        FeedCall::Automerge => automerge(client, &read_only, json),
        FeedCall::AutomergeUrl { edit } => {
            automerge(client, &UrlOptions { edit, ..read_only }, json)
        }
        FeedCall::AddAutomergeUrl { edit, text, network, name } => {
            automerge(client, &UrlOptions { edit, text, network, name }, json)
        }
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

/// The options of `fasti feed automerge`.
#[derive(Default)]
struct UrlOptions {
    edit: bool,
    text: bool,
    network: bool,
    name: Option<String>,
}

impl UrlOptions {
    /// The request's query, with its `?`. Options that are not set are left out, because an older node refuses them.
    fn query(&self) -> String {
        let query = parameters(&[
            ("edit", self.edit.then_some("true")),
            ("text", self.text.then_some("true")),
            ("network", self.network.then_some("true")),
            ("name", self.name.as_deref()),
        ]);
        query.replacen('&', "?", 1)
    }

    /// The route that downloads the document which the URL syncs. A text URL has none.
    fn download_path(&self) -> Option<&'static str> {
        match (self.network, self.text) {
            (true, _) => Some("/v1/automerge/network"),
            (false, false) => Some("/v1/automerge"),
            (false, true) => None,
        }
    }
}

/// `POST /v1/automerge/urls`
#[derive(Deserialize)]
struct AutomergeUrl {
    path: String,
    document: Option<String>,
    submit: Option<String>,
    id: Option<String>,
    reveals: Option<String>,
}

fn automerge(client: &Client, options: &UrlOptions, json: bool) -> anyhow::Result<String> {
    let path = format!("/v1/automerge/urls{}", options.query());
    let (mut response, _) = client.ask("POST", &path, None, None)?;
    let url: AutomergeUrl = read(&response)?;
    warnings(&response);

    let address = client.address();
    let websocket = format!("{}{}", address.replacen("http", "ws", 1), url.path);
    let download = options.download_path().map(|path| format!("{address}{path}"));
    // The node's own answer lacks its address if the request came through the local socket.
    let submit = url.submit.map(|_| format!("{address}{}", url.path.replacen('?', "/submit?", 1)));

    if json {
        response["websocket"] = json!(websocket);
        if let Some(submit) = submit {
            response["submit"] = json!(submit);
        }
        if let Some(download) = download {
            response["download"] = json!(download);
        }
        return Ok(pretty(&response));
    }

    let facts = [
        ("websocket", Some(websocket)),
        ("document", url.document),
        ("submit", submit),
        ("download", download),
        ("id", url.id),
        ("reveals", url.reveals),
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
    #[serde(default)]
    text: bool,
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
    if feed.network {
        notes.push("network");
    }
    if feed.edit {
        notes.push("edit");
    }
    if feed.text {
        notes.push("text");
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
