//! `fasti duties`

use fasti_api::{Duty, path_segment};
use serde_json::json;

use crate::cli::client::Client;
use crate::cli::print::{cell, pretty, table, word};

pub(crate) fn list(client: &Client, user: Option<&str>, json: bool) -> anyhow::Result<String> {
    let query = user.map(|name| format!("user={}", path_segment(name))).unwrap_or_default();
    let duties: Vec<Duty> = client.all(&format!("/v1/duties?{query}"), "duties")?;
    if json {
        return Ok(pretty(&json!({ "duties": duties })));
    }
    if duties.is_empty() {
        return Ok("no open duties at this office\n".into());
    }
    let has_ended = duties.iter().any(|duty| duty.ended.is_some());
    let hint = if has_ended {
        "To undo a retraction or a discard: fasti policy reinstate ID\n"
    } else {
        ""
    };
    let row = |duty: Duty| {
        [word(duty.kind).replace('_', " "), duty.subject, duty.title, duty.summary].map(cell)
    };
    Ok(table(["ACTION", "ID", "TITLE", "DETAILS"], duties.into_iter().map(row).collect()) + hint)
}
