//! `fasti policy sign-off`: records that this office has implemented a policy, which answers the open requests to do so.
//!
//! Each request is about the policy's original terms or one amendment, and has a due date. A sign-off is *repeated* if the office had
//! already made it, and then nothing is written.

use fasti_api::path_segment;
use fasti_model::command::{AnsweredRequests, SignOffView};
use serde_json::json;

use crate::args::SignOffArgs;
use crate::cli::client::{Client, read, write_path};
use crate::cli::print::{DRY_RUN, card, cell, pretty, signer, time, warnings};

pub(crate) fn sign_off(client: &Client, args: &SignOffArgs, json: bool) -> anyhow::Result<String> {
    let path = format!("/v1/policies/{}/sign-off", path_segment(&args.policy));
    let (path, mut body) = match args.retract {
        true => (format!("{path}/retract"), json!({ "note": args.note })),
        false => {
            (write_path(&path, args.dry_run), json!({ "version": args.version, "note": args.note }))
        }
    };
    if !args.requests.is_empty() {
        body["requests"] = json!(args.requests);
    }
    let response = client.post(&path, &body)?;
    if json {
        return Ok(pretty(&response));
    }

    warnings(&response);
    let AnsweredRequests { sign_off, answered, open, .. } = read(&response)?;
    let SignOffView { policy, version, by, note, repeated, .. } = sign_off;
    let signed = format!("by {} at {}", signer(&by.name, by.person.as_deref()), time(by.time));
    let mut facts = vec![("version", cell(version))];
    facts.extend((repeated || !args.dry_run).then(|| ("signed", cell(signed))));
    facts.extend(note.map(|note| ("note", cell(note))));
    if args.retract {
        return Ok(card(&format!("This sign-off of {policy} is retracted"), facts));
    }
    for (label, requests) in [("answers", answered), ("still open", open)] {
        facts.extend(
            requests
                .iter()
                .map(|view| (label, cell(format!("request {}, due {}", view.request, view.due)))),
        );
    }

    if args.dry_run && !repeated {
        return Ok(card(&format!("{policy} would be signed off"), facts) + DRY_RUN);
    }
    let outcome =
        if repeated { "was already signed off; nothing changed" } else { "is signed off" };
    Ok(card(&format!("{policy} {outcome}"), facts))
}
