//! `fasti policy`: publishes, decides on and shows policies.

mod facts;
mod meeting;
mod publish;

use fasti_api::path_segment;
use fasti_model::command::{ConflictKind, DatedPolicy, PolicySettingsView, TermsView};
use fasti_policy::Standing;
use serde_json::{Value, json};

pub(super) use self::facts::title;
use self::facts::{shown, signatures, stage, term_facts};
use super::office_zone;
use super::policy_lines::{each_line, print_json};
use crate::args::{ApprovalArgs, PolicyCall, PolicyListArgs, ReasonArgs, Switch, TermsQueryArgs};
use crate::cli::client::{Client, explained_path, parameters, read};
use crate::cli::print::{
    Cell, RED, card, cell, clean, effects, pretty, signer, styled, table, time, warning,
};

pub(crate) fn call(client: &Client, call: PolicyCall, json: bool) -> anyhow::Result<String> {
    let decide = |action: &str, args: &ApprovalArgs, reason: ReasonArgs| {
        shown(&send_decision(client, action, args, reason.text.as_deref(), &json!({}))?, json)
    };
    let end = |action: &str, policy: String, dry_run: bool, reason: ReasonArgs| {
        decide(action, &ApprovalArgs { policy, if_match: None, dry_run }, reason)
    };
    match call {
        PolicyCall::Publish(args) => publish::publish(client, args, json),
        #[cfg(feature = "add-ons")]
        PolicyCall::Export(args) => super::import::export_policies(client, &args.output, json),
        #[cfg(not(feature = "add-ons"))]
        PolicyCall::Export(_) => Err(super::absent::error("export workbooks")),
        #[cfg(feature = "add-ons")]
        PolicyCall::Import(args) => super::import::policies(|| Ok(client.clone()), &args, json),
        #[cfg(not(feature = "add-ons"))]
        PolicyCall::Import(_) => Err(super::absent::error("import files")),
        PolicyCall::Document(call) => super::documents::call(client, call, json),
        PolicyCall::ListOn(args) => list(client, args, json),
        PolicyCall::List => list(client, PolicyListArgs::default(), json),
        PolicyCall::Show { policy } => show(client, &policy, json),
        PolicyCall::Propose(args) => decide("propose", &args, ReasonArgs::default()),
        PolicyCall::ProposeWithReason { args, reason } => decide("propose", &args, reason),
        PolicyCall::Approve { args, supersedes, only, reason } => {
            let body = limit_to_changes(&only, json!({ "supersedes": supersedes }));
            approve(client, &args, &reason.added_to(body), json)
        }
        PolicyCall::Reject { args, reason, only } => {
            let body = limit_to_changes(&only, json!({ "reason": reason }));
            shown(&send_decision(client, "reject", &args, None, &body)?, json)
        }
        PolicyCall::Retract { policy, dry_run, reason } => end("retract", policy, dry_run, reason),
        PolicyCall::Reinstate { policy, dry_run, reason } => {
            end("reinstate", policy, dry_run, reason)
        }
        PolicyCall::Revoke { policy, dry_run, reason } => end("revoke", policy, dry_run, reason),
        PolicyCall::Compare { policy, from, to, against } => {
            compare(client, &policy, &from, &to, against.as_deref(), json)
        }
        PolicyCall::Terms(args) => terms(client, args, json),
        PolicyCall::TimeZone { zone } => {
            settings(client, zone.map(|zone| json!({ "time_zone": zone.as_str() })), json)
        }
        PolicyCall::RequireApproval { on } => {
            settings(client, on.map(|on| json!({ "require_approval": on == Switch::On })), json)
        }
        PolicyCall::SignOff(args) => super::sign_off::sign_off(client, &args, json),
        PolicyCall::FourEyes { on } => set_four_eyes(client, on, json),
    }
}

/// Under the four-eyes rule, a change needs an approver other than its author.
fn set_four_eyes(client: &Client, switch: Switch, json: bool) -> anyhow::Result<String> {
    let on = switch == Switch::On;
    client.put("/v1/four-eyes", &json!({ "on": on }))?;
    let text = match on {
        true => "approvers cannot approve their own changes or proposals\n",
        false => "approvers can approve their own changes and proposals\n",
    };
    Ok(if json { pretty(&json!({ "on": on })) } else { text.into() })
}

fn policy_path(id: &str) -> String {
    format!("/v1/policies/{}", path_segment(id))
}

/// A policy's facts, and then its open conflicts.
fn show(client: &Client, id: &str, json: bool) -> anyhow::Result<String> {
    let response = client.get(&policy_path(id))?;
    if json {
        return Ok(pretty(&response));
    }
    let dated: DatedPolicy = read(&response)?;
    let conflicts = super::conflicts::of_policy(client, &dated.policy.uid)?;
    Ok(shown(&response, false)? + &policy_days(client) + &conflicts)
}

/// The differences between the versions `from` and `to`. With `against`, `from` is a version of that other policy.
fn compare(
    client: &Client,
    policy: &str,
    from: &str,
    to: &str,
    against: Option<&str>,
    json: bool,
) -> anyhow::Result<String> {
    let query = parameters(&[("from", Some(from)), ("to", Some(to)), ("against", against)]);
    let response = client.get(&format!("{}/compare?{query}", policy_path(policy)))?;
    let differences = effects(&response)?;
    if json {
        return Ok(pretty(&response));
    }
    Ok(if differences.is_empty() { same_terms(policy, from, to, against) } else { differences })
}

/// Names the versions of a comparison that found no difference.
fn same_terms(policy: &str, from: &str, to: &str, against: Option<&str>) -> String {
    let name = |version: &str, policy: &str| match version {
        "adopted" => format!("the adopted version of {policy}"),
        "working" => format!("the working copy of {policy}"),
        _ => format!("version {version} of {policy}"),
    };
    let older = name(from, against.unwrap_or(policy));
    let newer = name(to, policy);
    let mut text = format!("the versions have the same terms: {older} and {newer}\n");
    if from == "adopted" {
        text.push_str("to compare with an earlier version, add --from NUMBER; `fasti report` lists the numbers\n");
    }
    text
}

/// Posts an action on a policy, such as `approve` or `revoke`. The response is the policy after it.
fn send_decision(
    client: &Client,
    action: &str,
    args: &ApprovalArgs,
    reason: Option<&str>,
    body: &Value,
) -> anyhow::Result<Value> {
    let path = format!("/v1/policies/{}/{action}", path_segment(&args.policy));
    let path = explained_path(&path, args.dry_run, reason);
    Ok(client.ask("POST", &path, args.if_match.as_deref(), Some(body))?.0)
}

/// Limits a decision to some pending changes.
fn limit_to_changes(only: &[String], mut body: Value) -> Value {
    if !only.is_empty() {
        body["only"] = json!(only);
    }
    body
}

/// Approves a policy, and points out its open conflicts.
fn approve(
    client: &Client,
    args: &ApprovalArgs,
    body: &Value,
    json: bool,
) -> anyhow::Result<String> {
    let before: DatedPolicy = client.fetch(&policy_path(&args.policy))?;
    let conflicts = super::conflicts::about(client, &before.policy.uid)?;
    let response = if args.if_match.is_some() || args.dry_run {
        send_decision(client, "approve", args, None, body)?
    } else {
        // The ETag is older than the question, so an edit that arrives while the user reads it is not signed.
        let path = format!("{}/approve", policy_path(&args.policy));
        client.post_as_shown(&path, &before.policy.etag, body)?
    };
    if args.dry_run {
        return shown(&response, json);
    }

    for conflict in &conflicts {
        if matches!(
            conflict.kind.known(),
            Some(ConflictKind::Field | ConflictKind::Time | ConflictKind::Cancelled)
        ) {
            warning(&format!(
                "approved the current version despite an open conflict (see fasti conflicts): {}",
                conflict.explanation()
            ));
        }
    }
    shown(&response, json)
}

fn terms(client: &Client, args: TermsQueryArgs, json: bool) -> anyhow::Result<String> {
    let query = query([
        ("on", args.on.map(|day| day.to_string())),
        ("office", args.office),
        ("as_of", args.as_of.map(|moment| moment.as_str().to_owned()).filter(|text| text != "now")),
    ]);
    let response =
        client.get(&format!("/v1/policies/{}/terms?{query}", path_segment(&args.policy)))?;
    if json {
        return Ok(pretty(&response));
    }
    let terms: TermsView = read(&response)?;
    let mut facts = vec![("stage", cell(terms.stage.as_str()))];
    facts.extend(term_facts(&terms));
    let dispute =
        "approvers decided differently, and only one decision applies; see fasti conflicts";
    facts.extend(terms.disputed.then(|| ("disputed", styled(dispute, RED))));
    Ok(card(&terms.policy, facts) + &policy_days(client))
}

fn query<const N: usize>(parameters: [(&str, Option<String>); N]) -> String {
    let pair =
        |(name, value): (&str, Option<String>)| Some(format!("{name}={}", path_segment(&value?)));
    parameters.into_iter().filter_map(pair).collect::<Vec<_>>().join("&")
}

fn settings(client: &Client, patch: Option<Value>, json: bool) -> anyhow::Result<String> {
    const PATH: &str = "/v1/policy-settings";
    let response = match patch {
        Some(patch) => client.patch(PATH, &patch)?,
        None => client.get(PATH)?,
    };
    if json {
        return Ok(pretty(&response));
    }
    let PolicySettingsView { time_zone, today, require_approval, .. } = read(&response)?;
    let approval = if require_approval { "required" } else { "optional" };
    let facts =
        vec![("time zone", cell(time_zone)), ("today", cell(today)), ("approval", cell(approval))];
    Ok(card("Policy settings", facts))
}

fn list(client: &Client, args: PolicyListArgs, json: bool) -> anyhow::Result<String> {
    let query = query([("on", args.on.map(|day| day.to_string())), ("office", args.office)]);
    if json {
        print_json(client, &query)?;
        return Ok(String::new());
    }
    let mut policies = Vec::new();
    each_line(client, &query, |dated| policies.push(dated))?;
    policies.sort_by_cached_key(|dated| fasti_policy::sort_key(&dated.policy.policy));
    if policies.is_empty() {
        return Ok(
            "no policies; publish one: fasti policy publish policy_start --policy ID --start DATE\n"
                .into(),
        );
    }

    let names =
        ["POLICY", "STAGE", "TITLE", "SIGNED BY", "SIGNED AT", "STANDING", "FIRST DAY", "LAST DAY"];
    let mut text = table(names, policies.iter().map(row).collect());
    let names_day_or_office = !query.is_empty();
    if names_day_or_office {
        text += &in_force_summary(&policies);
    }
    Ok(text + &policy_days(client))
}

/// Says when the days of standings begin, if the user's begin at another time.
fn policy_days(client: &Client) -> String {
    office_zone::policy_days(client, &office_zone::choose(client, None))
}

fn row(dated: &DatedPolicy) -> [Cell; 8] {
    let terms = dated.terms.as_ref();
    let status = dated.stage_view();
    let (by, when) = listed_signature(dated).unwrap_or_default();
    let standing = terms.map(|terms| terms.standing_words().of(terms.standing));
    let day = |name| terms.and_then(|terms| terms.payload.get(name)?.as_str());
    [
        cell(&dated.policy.policy),
        stage(status),
        cell(title(&dated.policy, terms)),
        cell(by),
        cell(when),
        cell(standing.unwrap_or_default()),
        cell(day("start_date").unwrap_or_default()),
        cell(day("end_date").filter(|last| *last != "9999-12-31").unwrap_or_default()),
    ]
}

/// The signer and the time. A superseded or revoked policy keeps its approval on the days before its revocation.
fn listed_signature(dated: &DatedPolicy) -> Option<(String, String)> {
    let in_effect = signatures(&dated.policy).into_iter().next();
    let is_canceled =
        dated.terms.as_ref().is_none_or(|terms| terms.standing == Standing::Cancelled);
    match &dated.former_approval {
        Some(by) if in_effect.is_none() && !is_canceled => {
            Some((signer(&by.name, by.person.as_deref()), time(by.time)))
        }
        _ => in_effect,
    }
}

/// Such as `3 of 5 in force at Denver on 2024-04-01`.
fn in_force_summary(policies: &[DatedPolicy]) -> String {
    let all_terms = Vec::from_iter(policies.iter().filter_map(|policy| policy.terms.as_ref()));
    let Some(TermsView { office, on, .. }) = all_terms.first() else { return String::new() };
    let in_force = all_terms.iter().filter(|terms| terms.standing == Standing::InForce).count();
    let later = all_terms.iter().filter(|terms| terms.adopted_later.is_some()).count();

    let mut text =
        format!("{in_force} of {} in force at {} on {on}\n", policies.len(), clean(office));
    if later > 0 {
        text += &format!(
            "{later} adopted or changed after that day; as known then: fasti report --schedule --as-of {on}\n"
        );
    }
    text
}
