//! `fasti policy`

use std::collections::BTreeSet;

use fasti_api::path_segment;
use fasti_core::command::{Object, PolicyState, PolicyView};
use jiff::civil::Date;
use serde_json::{Value, json};

use crate::args::{PolicyCall, PublishArgs, Switch};
use crate::cli::client::{Client, read};
use crate::cli::print::{
    Cell, GREEN, RED, YELLOW, card, cell, plain, pretty, signer, styled, table, time, word, written,
};

pub(crate) fn call(client: &Client, call: PolicyCall, json: bool) -> anyhow::Result<String> {
    let say = |what: &str, policy: &str, if_match: Option<&str>, body: Value| {
        let path = format!("/v1/policies/{}/{what}", path_segment(policy));
        let (answer, _) = client.ask("POST", &path, if_match, Some(&body))?;
        shown(&answer, json)
    };
    match call {
        PolicyCall::Publish(args) => publish(client, args, json),
        PolicyCall::List => list(client, json),
        PolicyCall::Show { policy } => {
            let answer = client.get(&format!("/v1/policies/{}", path_segment(&policy)))?;
            shown(&answer, json)
        }
        PolicyCall::Propose(args) => {
            say("propose", &args.policy, args.if_match.as_deref(), json!({}))
        }
        PolicyCall::Approve { args, supersedes } => {
            let body = json!({ "supersedes": supersedes });
            say("approve", &args.policy, args.if_match.as_deref(), body)
        }
        PolicyCall::Withdraw { policy } => say("withdraw", &policy, None, json!({})),
        PolicyCall::FourEyes { on } => {
            let on = on == Switch::On;
            client.ask("PUT", "/v1/four-eyes", None, Some(&json!({ "on": on })))?;
            let told = match on {
                true => "nobody approves what they wrote or proposed themselves\n",
                false => "approvers may approve what they wrote or proposed themselves\n",
            };
            Ok(if json { pretty(&json!({ "on": on })) } else { told.into() })
        }
    }
}

fn publish(client: &Client, args: PublishArgs, json: bool) -> anyhow::Result<String> {
    let mut payload = args.data.unwrap_or_default();
    payload.insert("policy_id".into(), json!(args.policy));
    let day = |day: Date| Value::from(day.to_string());
    let named = [
        ("start_date", args.start.map(day)),
        ("end_date", args.end.map(day)),
        ("title", args.title.map(Value::from)),
    ];
    for (field, value) in named {
        if let Some(value) = value {
            payload.insert(field.into(), value);
        }
    }
    let event = json!({ "type": args.kind.as_str(), "payload": payload });
    let (answer, _) = client.ask("POST", "/v1/publish", args.if_match.as_deref(), Some(&event))?;
    written(&answer, json)
}

fn list(client: &Client, json: bool) -> anyhow::Result<String> {
    let answer = client.get("/v1/policies")?;
    if json {
        return Ok(pretty(&answer));
    }
    let policies: Vec<PolicyView> = read(&answer["policies"])?;
    if policies.is_empty() {
        return Ok(
            "no policies; publish one: fasti policy publish policy_start --policy ID --start DATE\n"
                .into(),
        );
    }
    let row = |policy: &PolicyView| {
        let (by, when) = signatures(policy).into_iter().next().unwrap_or_default();
        [cell(&policy.policy), state(policy), cell(&policy.title), cell(by), cell(when)]
    };
    let names = ["POLICY", "STATE", "TITLE", "SIGNED BY", "AT"];
    Ok(table(names, policies.iter().map(row).collect()))
}

fn shown(answer: &Value, json: bool) -> anyhow::Result<String> {
    if json {
        return Ok(pretty(answer));
    }
    let policy: PolicyView = read(answer)?;
    let mut facts = vec![("state", state(&policy))];
    for (by, when) in signatures(&policy) {
        facts.push(("signed", cell(format!("by {by} at {when}"))));
    }
    if policy.changed {
        for (field, was, is) in changes(&policy) {
            facts.push(("changed", cell(format!("{field}: approved {was}, now {is}"))));
        }
    }
    if let Some(by) = &policy.superseded_by {
        facts.push(("superseded by", cell(by)));
    }
    facts.push(("policy", cell(&policy.policy)));
    facts.push(("etag", cell(&policy.etag)));
    Ok(card(&policy.title, facts))
}

fn state(policy: &PolicyView) -> Cell {
    let state = word(policy.state);
    if policy.disputed {
        return styled(format!("{state}, disputed"), RED);
    }
    match (policy.state, policy.changed) {
        (PolicyState::Approved, true) => styled("approved, changed since", YELLOW),
        (PolicyState::Approved, false) => styled(state, GREEN),
        (PolicyState::Proposed, _) => styled(state, YELLOW),
        (
            PolicyState::Draft
            | PolicyState::Superseded
            | PolicyState::Withdrawn
            | PolicyState::Rejected,
            _,
        ) => cell(state),
    }
}

/// Who signed what stands, and when.
fn signatures(policy: &PolicyView) -> Vec<(String, String)> {
    let PolicyView { approved, proposed, .. } = policy;
    let standing = if approved.is_empty() { proposed } else { approved };
    let by = standing.iter().flat_map(|it| &it.by);
    by.map(|it| (signer(&it.name, it.person.as_deref()), time(it.time))).collect()
}

/// What differs between what was approved and what stands now, by the names of the event's members.
fn changes(policy: &PolicyView) -> Vec<(String, String, String)> {
    let nothing = Object::new();
    let (was, is) = (policy.approved.first().map_or(&nothing, |it| &it.content), &policy.content);
    let names: BTreeSet<&String> = was.keys().chain(is.keys()).collect();
    let differs = names.into_iter().filter(|name| was.get(*name) != is.get(*name));
    let value = |of: &Object, name: &str| plain(of.get(name).unwrap_or(&Value::Null));
    differs.map(|name| (name.clone(), value(was, name), value(is, name))).collect()
}
