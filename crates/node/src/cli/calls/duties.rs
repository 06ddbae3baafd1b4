//! `fasti duties`: the items that an office or one of its users must act on, such as approvals and sign-offs.

use fasti_api::path_segment;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::json;

use crate::cli::client::Client;
use crate::cli::print::{cell, pretty, table};

#[derive(Deserialize)]
struct Duty {
    /// The action, such as `sign_off`.
    kind: String,
    subject: String,
    title: String,
    summary: String,
    /// Present if the duty is about a retracted or discarded proposal.
    ended: Option<IgnoredAny>,
}

pub(crate) fn list(client: &Client, user: Option<&str>, json: bool) -> anyhow::Result<String> {
    let query = user.map(|name| format!("user={}", path_segment(name))).unwrap_or_default();
    let path = format!("/v1/duties?{query}");
    if json {
        // The API's type, which leaves out the details that the web UI needs for a conflict.
        let duties: Vec<fasti_api::Duty> = client.all(&path, "duties")?;
        return Ok(pretty(&json!({ "duties": duties })));
    }

    let duties: Vec<Duty> = client.all(&path, "duties")?;
    if duties.is_empty() {
        return Ok("no open duties at this office\n".into());
    }

    let has_ended = duties.iter().any(|duty| duty.ended.is_some());
    let hint = if has_ended {
        "To undo a retraction or a discard: fasti policy reinstate ID\n"
    } else {
        ""
    };
    let rows = duties.into_iter().map(|duty| {
        [duty.kind.replace('_', " "), duty.subject, duty.title, duty.summary].map(cell)
    });
    Ok(table(["ACTION", "ID", "TITLE", "DETAILS"], rows.collect()) + hint)
}
