//! `fasti policy`: publishes, decides on and shows policies.
//!
//! A policy's *terms* are its fields, such as its days and its audience. Its *stage* is what approvers have decided, and its
//! *standing* is whether it binds an office on a day. The *working copy* is its latest edit, even if that awaits approval.

use fasti_api::path_segment;
use fasti_core::command::{
    ConflictKind, DatedPolicy, Object, PolicySettingsView, PolicyStage, PolicyView, SignatureView,
    StageView, TermsView,
};
use fasti_core::policy::{Standing, Term, fields};
use jiff::civil::Date;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::term_changes::{change_lines, pending_changes};
use crate::args::{
    ApprovalArgs, PolicyCall, PolicyListArgs, PublishArgs, ReasonArgs, Switch, TermsQueryArgs,
};
use crate::cli::client::{Client, Refused, explained_path, parameters, read, write_path};
use crate::cli::print::{
    Cell, DRY_RUN, GREEN, PLAIN, RED, YELLOW, card, cell, clean, effects, paragraphs, pretty,
    signer, styled, table, time, warning, warnings, written,
};
use crate::cli::response::WriteNotes;

/// The option of `fasti policy publish` that sets each term.
const OPTIONS: &[(Term, &str)] = &[
    (fields::ID, "--policy"),
    (fields::START, "--start"),
    (fields::END, "--end"),
    (fields::TITLE, "--title"),
    (fields::OFFICES, "--offices"),
    (fields::DUE, "--implement-by"),
    (fields::DEADLINES, "--deadline"),
    (fields::MEETING, "--meeting"),
    (fields::MOVES, "--move-meeting"),
    (fields::DOCUMENTS, "--document"),
    (fields::FROM, "--from"),
    (fields::SUSPENDED, "--suspend or --resume"),
    (fields::REVIEW, "--draft or --propose"),
];

/// The members of a meeting that have an option of their own.
const MEETING_OPTIONS: &[(&str, &str)] = &[
    ("time", "--meeting-time"),
    ("timeZone", "--meeting-zone"),
    ("duration", "--meeting-length"),
    ("title", "--meeting-title"),
    ("room", "--meeting-room"),
    ("except", "--meeting-except"),
];

pub(crate) fn call(client: &Client, call: PolicyCall, json: bool) -> anyhow::Result<String> {
    let decide = |action: &str, args: &ApprovalArgs, reason: ReasonArgs| {
        shown(&send_decision(client, action, args, reason.text.as_deref(), &json!({}))?, json)
    };
    let end = |action: &str, policy: String, dry_run: bool, reason: ReasonArgs| {
        decide(action, &ApprovalArgs { policy, if_match: None, dry_run }, reason)
    };
    match call {
        PolicyCall::Publish(args) => publish(client, args, json),
        PolicyCall::Export(args) => super::import::export_policies(client, &args.output, json),
        PolicyCall::Import(args) => super::import::policies(|| Ok(client.clone()), &args, json),
        PolicyCall::Document(call) => super::documents::call(client, call, json),
        PolicyCall::ListOn(args) => list(client, args, json),
        PolicyCall::List => list(client, PolicyListArgs::default(), json),
        PolicyCall::Show { policy } => show(client, &policy, json),
        PolicyCall::Propose(args) => decide("propose", &args, ReasonArgs::default()),
        PolicyCall::ProposeWithReason { args, reason } => decide("propose", &args, reason),
        PolicyCall::Approve { args, supersedes, only, reason } => {
            let body = select(client, &args.policy, &only, json!({ "supersedes": supersedes }))?;
            approve(client, &args, &reason.added_to(body), json)
        }
        PolicyCall::Reject { args, reason, only } => {
            let body = select(client, &args.policy, &only, json!({ "reason": reason }))?;
            shown(&send_decision(client, "reject", &args, None, &body)?, json)
        }
        PolicyCall::Withdraw { policy, dry_run, reason } => {
            end("withdraw", policy, dry_run, reason)
        }
        PolicyCall::Retract { policy, dry_run, reason } => end("retract", policy, dry_run, reason),
        PolicyCall::Reinstate { policy, dry_run, reason } => {
            end("reinstate", policy, dry_run, reason)
        }
        PolicyCall::Revoke { policy, dry_run, reason } => end("revoke", policy, dry_run, reason),
        PolicyCall::Compare { policy, from, to, against } => {
            let query = parameters(&[
                ("from", Some(&from)),
                ("to", Some(&to)),
                ("against", against.as_deref()),
            ]);
            let response =
                client.get(&format!("/v1/policies/{}/compare?{query}", path_segment(&policy)))?;
            Ok(match effects(&response)? {
                _ if json => pretty(&response),
                text if text.is_empty() => same_terms(&policy, &from, &to, against.as_deref()),
                text => text,
            })
        }
        PolicyCall::Terms(args) => terms(client, args, json),
        PolicyCall::TimeZone { zone } => {
            settings(client, zone.map(|zone| json!({ "time_zone": zone.as_str() })), json)
        }
        PolicyCall::RequireApproval { on } => {
            settings(client, on.map(|on| json!({ "require_approval": on == Switch::On })), json)
        }
        PolicyCall::SignOff(args) => super::sign_off::sign_off(client, &args, json),
        PolicyCall::FourEyes { on } => {
            let on = on == Switch::On;
            client.put("/v1/four-eyes", &json!({ "on": on }))?;
            let text = match on {
                true => "approvers cannot approve their own changes or proposals\n",
                false => "approvers can approve their own changes and proposals\n",
            };
            Ok(if json { pretty(&json!({ "on": on })) } else { text.into() })
        }
    }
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
    Ok(shown(&response, false)? + &conflicts)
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

/// The ETag in a policy, or in the response to a publication.
#[derive(Deserialize, PartialEq)]
struct Version {
    etag: Option<String>,
}

fn publish(client: &Client, args: PublishArgs, json: bool) -> anyhow::Result<String> {
    let data = args.data.unwrap_or_default();
    let mut payload = data.clone();
    payload.extend(args.terms.fields());
    payload.extend(args.timeline.fields());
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

    // These options edit a list that they have read, so they require the version that they read.
    let meeting_version = super::skips::apply(client, &args.policy, &args.terms, &mut payload)?;
    let read_version =
        super::documents::apply(client, &args.policy, &args.documents, &mut payload)?;
    let if_match = args.if_match.or(meeting_version).or(read_version);

    // The response does not say whether anything was written. A token may be unable to read the policy.
    let reports_unchanged = !json && !args.dry_run && payload.contains_key("fasti:amendments");
    let before: Option<Version> =
        if reports_unchanged { client.fetch(&policy_path(&args.policy)).ok() } else { None };

    let event = args.reason.added_to(json!({ "type": args.kind.as_str(), "payload": payload }));
    let path = write_path("/v1/publish", args.dry_run);
    let response = match client.ask("POST", &path, if_match.as_deref(), Some(&event)) {
        Ok((response, _)) => response,
        Err(error) if json => return Err(error),
        Err(error) => {
            let refused = error.downcast_ref::<Refused>();
            let message = refused.and_then(|refused| with_option(&refused.to_string(), &data));
            return Err(message.map_or(error, anyhow::Error::msg));
        }
    };
    if let Some(before) = before
        && before == read::<Version>(&response)?
    {
        warnings(&response);
        return Ok(format!("{} is unchanged\n", args.policy));
    }
    written(&response, json)
}

/// Replaces the field at the start of an error message with its option, unless `--data` set the field.
fn with_option(message: &str, data: &Object) -> Option<String> {
    let (path, problem) = message.strip_prefix('"')?.split_once("\": ")?;
    let path = path.strip_prefix("payload/").unwrap_or(path);
    let is_in = |field: &str| {
        path.strip_prefix(field).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    };
    if data.keys().any(|field| is_in(field)) {
        return None;
    }

    let is_in_meeting = |member: &str| is_in(&format!("{}/{member}", fields::MEETING.name));
    let option = match MEETING_OPTIONS.iter().find(|(member, _)| is_in_meeting(member)) {
        Some((_, option)) => option,
        None => OPTIONS.iter().find_map(|(term, option)| is_in(term.name).then_some(option))?,
    };
    Some(format!("{option}: {problem}"))
}

/// A node lists `pending_changes` if it can decide on them separately.
#[derive(Deserialize)]
struct SeparateChanges {
    pending_changes: Option<IgnoredAny>,
}

/// Limits a decision to some pending changes. An older node would ignore that, and approve all of them.
fn select(client: &Client, id: &str, only: &[String], mut body: Value) -> anyhow::Result<Value> {
    if !only.is_empty() {
        let policy: SeparateChanges = client.fetch(&policy_path(id))?;
        anyhow::ensure!(policy.pending_changes.is_some(), "--only needs a newer node; upgrade it");
        body["only"] = json!(only);
    }
    Ok(body)
}

fn approve(
    client: &Client,
    args: &ApprovalArgs,
    body: &Value,
    json: bool,
) -> anyhow::Result<String> {
    let before: DatedPolicy = client.fetch(&policy_path(&args.policy))?;
    let conflicts = super::conflicts::all(client)?;
    let response = send_decision(client, "approve", args, None, body)?;
    if args.dry_run {
        return shown(&response, json);
    }

    let approved: PolicyView = read(&response)?;
    for conflict in conflicts.iter().filter(|conflict| conflict.uid == approved.uid) {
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

    let approves_all = body.get("only").is_none();
    let edits = if approves_all { since_proposal(&before) } else { Vec::new() };
    if json {
        edits.iter().for_each(|edit| warning(&format!("edited since the proposal: {edit}")));
    }
    let mut text = shown(&response, json)?;
    if !json && !edits.is_empty() {
        let facts = edits.into_iter().map(|edit| ("edited", styled(edit, YELLOW)));
        text += &card("The approval includes edits made since the proposal", facts.collect());
    }
    Ok(text)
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
    let mut facts = Vec::from_iter(terms.stage.map(|stage| ("stage", cell(stage.as_str()))));
    facts.extend(term_facts(&terms));
    let dispute =
        "approvers decided differently, and only one decision applies; see fasti conflicts";
    facts.extend(terms.disputed.then(|| ("disputed", styled(dispute, RED))));
    Ok(card(&terms.policy, facts))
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

#[derive(Deserialize)]
struct Policies {
    policies: Vec<DatedPolicy>,
}

fn list(client: &Client, args: PolicyListArgs, json: bool) -> anyhow::Result<String> {
    let query = query([("on", args.on.map(|day| day.to_string())), ("office", args.office)]);
    let response = client.get(&format!("/v1/policies?{query}"))?;
    if json {
        return Ok(pretty(&response));
    }
    let Policies { policies } = read(&response)?;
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
    Ok(text)
}

fn row(dated: &DatedPolicy) -> [Cell; 8] {
    let terms = dated.terms.as_ref();
    let status = dated.stage_view();
    let (by, when) = signatures(&dated.policy, status.stage).into_iter().next().unwrap_or_default();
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

/// The output for a response with a policy: its card, and the effects of the decision that returned it, if any.
fn shown(response: &Value, json: bool) -> anyhow::Result<String> {
    if json {
        return Ok(pretty(response));
    }
    warnings(response);
    let WriteNotes { dry_run, .. } = read(response)?;
    if dry_run {
        return Ok(effects(response)? + DRY_RUN);
    }

    let dated: DatedPolicy = read(response)?;
    let policy = &dated.policy;
    let status = dated.stage_view();
    let mut facts = vec![("stage", stage(status))];
    for (by, when) in signatures(policy, status.stage) {
        facts.push(("signed", cell(format!("by {by} at {when}"))));
    }
    facts.extend(dated.terms.iter().flat_map(term_facts));
    facts.extend(review_facts(&dated, status.stage));
    facts.extend(change_facts(&dated));
    facts.extend(successor_fact(&dated));
    facts.push(("policy", cell(&policy.policy)));
    facts.push(("etag", cell(&policy.etag)));
    Ok(card(title(policy, dated.terms.as_ref()), facts) + &effects(response)?)
}

/// Who has edited, proposed or rejected the policy, and the reasons that were given.
fn review_facts(dated: &DatedPolicy, stage: PolicyStage) -> Vec<(&'static str, Cell)> {
    let policy = &dated.policy;
    let mut facts = Vec::new();
    for by in &policy.changed_by {
        facts.push(("pending", cell(format!("edited by {}", signed(by)))));
    }
    // The signers of a first proposal are already listed as "signed".
    if stage != PolicyStage::Proposed {
        for by in policy.proposed.iter().flat_map(|version| &version.by) {
            facts.push(("proposed", cell(format!("by {}", signed(by)))));
        }
    }
    let subject = if stage.is_adopted() { "a change, " } else { "" };
    for rejection in &policy.rejected {
        let text = format!("{subject}by {}: {}", signed(&rejection.by), rejection.reason);
        facts.push(("rejected", cell(text)));
    }
    for given in &dated.reasons {
        let action = given.decision.map_or("edited", |decision| decision.word(given.withdrawal));
        facts
            .push(("reason", cell(format!("{action} by {}: {}", signed(&given.by), given.reason))));
    }
    facts
}

/// Such as `Ana (Denver) at 2024-04-01 09:00:00Z`.
fn signed(by: &SignatureView) -> String {
    format!("{} at {}", signer(&by.name, by.person.as_deref()), time(by.time))
}

/// The changes that await a decision.
fn change_facts(dated: &DatedPolicy) -> Vec<(&'static str, Cell)> {
    let mut facts = Vec::new();
    facts.extend(pending_changes(dated).into_iter().map(|change| ("changed", cell(change))));
    facts.extend(dated.collisions.iter().map(|text| ("if approved", styled(text, YELLOW))));
    for change in &dated.pending_changes {
        let authors = change.by.iter().map(|by| signer(&by.name, by.person.as_deref()));
        let mut text = format!("{} by {}", change.name, Vec::from_iter(authors).join("; "));
        if !change.after.is_empty() {
            text += &format!(", with or after {}", change.after.join(", "));
        }
        facts.push(("to decide", cell(text)));
    }
    facts.extend(since_proposal(dated).into_iter().map(|edit| ("edited", styled(edit, YELLOW))));
    facts
}

fn successor_fact(dated: &DatedPolicy) -> Option<(&'static str, Cell)> {
    let successor = dated.policy.superseded_by.as_ref()?;
    let applies_here = dated
        .terms
        .as_ref()
        .is_none_or(|terms| terms.timeline.iter().any(|period| period.superseded_by.is_some()));
    Some(match applies_here {
        true => ("superseded by", cell(successor)),
        false => {
            ("successor", cell(format!("{successor}, which replaces it on no day at this office")))
        }
    })
}

fn stage(view: StageView) -> Cell {
    let style = match view.stage {
        _ if view.disputed => RED,
        _ if view.pending => YELLOW,
        PolicyStage::Proposed => YELLOW,
        PolicyStage::Approved => GREEN,
        _ => PLAIN,
    };
    styled(view.to_string(), style)
}

/// The signers of a first proposal, or else of the approval, each with the time.
fn signatures(policy: &PolicyView, stage: PolicyStage) -> Vec<(String, String)> {
    let versions = if stage == PolicyStage::Proposed { &policy.proposed } else { &policy.approved };
    let signers = versions.iter().flat_map(|version| &version.by);
    signers.map(|by| (signer(&by.name, by.person.as_deref()), time(by.time))).collect()
}

/// The adopted title on the day of the terms. Only a policy without an adopted version shows its working copy's.
pub(super) fn title<'a>(policy: &'a PolicyView, terms: Option<&'a TermsView>) -> &'a str {
    let adopted = terms
        .map(|terms| &terms.payload)
        .or(policy.approved.first().map(|approved| &approved.content));
    adopted.and_then(|fields| fields.get("title")?.as_str()).unwrap_or(&policy.title)
}

/// The standing, the fields and the timeline.
fn term_facts(terms: &TermsView) -> Vec<(&str, Cell)> {
    let TermsView { standing, office, on, fields, notes, timeline, .. } = terms;
    let style = if *standing == Standing::InForce { GREEN } else { YELLOW };
    let words = terms.standing_words();
    let standing = words.of(*standing);
    let mut facts = vec![("standing", styled(format!("{standing} at {office} on {on}"), style))];
    facts.extend(fields.iter().map(|field| (field.label.as_str(), paragraphs(&field.text))));
    facts.extend(notes.iter().map(|note| ("note", styled(note, YELLOW))));
    facts.extend(timeline.iter().map(|period| ("timeline", cell(period.line(words)))));
    facts
}

fn since_proposal(policy: &DatedPolicy) -> Vec<String> {
    change_lines(&policy.changed_since_proposal, "proposed")
}
