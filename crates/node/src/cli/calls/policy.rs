//! `fasti policy`

use fasti_api::path_segment;
use fasti_core::command::{
    ConflictKind, ConflictView, DatedPolicy, Object, PolicySettingsView, PolicyStage, PolicyView,
    SignatureView, StageView, TermsView,
};
use fasti_core::policy::{Standing, Term, fields};
use jiff::civil::Date;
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
    let decide = |what: &str, args: &ApprovalArgs, reason: ReasonArgs| {
        shown(&send_decision(client, what, args, reason.text.as_deref(), &json!({}))?, json)
    };
    let end = |what: &str, policy: String, dry_run: bool, reason: ReasonArgs| {
        decide(what, &ApprovalArgs { policy, if_match: None, dry_run }, reason)
    };
    match call {
        PolicyCall::Publish(args) => publish(client, args, json),
        PolicyCall::Export(args) => super::import::export_policies(client, &args.output, json),
        PolicyCall::Import(args) => super::import::policies(|| Ok(client.clone()), &args, json),
        PolicyCall::Document(call) => super::documents::call(client, call, json),
        PolicyCall::ListOn(args) => list(client, args, json),
        PolicyCall::List => list(client, PolicyListArgs::default(), json),
        PolicyCall::Show { policy } => {
            let answer = client.get(&format!("/v1/policies/{}", path_segment(&policy)))?;
            let uid = answer["uid"].as_str().filter(|_| !json);
            let conflicts = uid.map(|uid| super::conflicts::of_policy(client, uid)).transpose()?;
            Ok(shown(&answer, json)? + &conflicts.unwrap_or_default())
        }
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
            let answer =
                client.get(&format!("/v1/policies/{}/compare?{query}", path_segment(&policy)))?;
            Ok(match effects(&answer)? {
                _ if json => pretty(&answer),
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
            client.ask("PUT", "/v1/four-eyes", None, Some(&json!({ "on": on })))?;
            let told = match on {
                true => "approvers cannot approve their own changes or proposals\n",
                false => "approvers can approve their own changes and proposals\n",
            };
            Ok(if json { pretty(&json!({ "on": on })) } else { told.into() })
        }
    }
}

/// Names the versions of a comparison that found no difference.
fn same_terms(policy: &str, from: &str, to: &str, against: Option<&str>) -> String {
    let name = |version: &str, policy: &str| match version {
        "adopted" => format!("the adopted version of {policy}"),
        "working" => format!("the working copy of {policy}"),
        _ => format!("version {version} of {policy}"),
    };
    let (older, newer) = (name(from, against.unwrap_or(policy)), name(to, policy));
    let mut text = format!("the versions have the same terms: {older} and {newer}\n");
    if from == "adopted" {
        text.push_str("to compare with an earlier version, add --from NUMBER; `fasti report` lists the numbers\n");
    }
    text
}

fn send_decision(
    client: &Client,
    what: &str,
    args: &ApprovalArgs,
    reason: Option<&str>,
    body: &Value,
) -> anyhow::Result<Value> {
    let path = format!("/v1/policies/{}/{what}", path_segment(&args.policy));
    let path = explained_path(&path, args.dry_run, reason);
    Ok(client.ask("POST", &path, args.if_match.as_deref(), Some(body))?.0)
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
    let meeting_version = super::skips::apply(client, &args.policy, &args.terms, &mut payload)?;
    let read_version =
        super::documents::apply(client, &args.policy, &args.documents, &mut payload)?;
    let if_match = args.if_match.or(meeting_version).or(read_version);
    // The response does not say whether anything was written. A token may be unable to read the policy.
    let before = (!json && !args.dry_run && payload.contains_key("fasti:amendments"))
        .then(|| client.get(&format!("/v1/policies/{}", path_segment(&args.policy))).ok())
        .flatten();
    let event = args.reason.added_to(json!({ "type": args.kind.as_str(), "payload": payload }));
    let path = write_path("/v1/publish", args.dry_run);
    let (answer, _) =
        client.ask("POST", &path, if_match.as_deref(), Some(&event)).map_err(|error| {
            let refused = error.downcast_ref::<Refused>().filter(|_| !json);
            let message = refused.and_then(|refused| with_option(&refused.to_string(), &data));
            message.map_or(error, anyhow::Error::msg)
        })?;
    if before.is_some_and(|before| before["etag"] == answer["etag"]) {
        warnings(&answer);
        return Ok(format!("{} is unchanged\n", args.policy));
    }
    written(&answer, json)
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

/// Limits a decision to some pending changes. An older node would ignore that, and approve all of them.
fn select(client: &Client, id: &str, only: &[String], mut body: Value) -> anyhow::Result<Value> {
    if !only.is_empty() {
        let policy = client.get(&format!("/v1/policies/{}", path_segment(id)))?;
        anyhow::ensure!(
            policy["pending_changes"].is_array(),
            "--only needs a newer node; upgrade it"
        );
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
    let path = format!("/v1/policies/{}", path_segment(&args.policy));
    let before: DatedPolicy = read(&client.get(&path)?)?;
    let conflicts: Vec<ConflictView> = client.all("/v1/conflicts?", "conflicts")?;
    let answer = send_decision(client, "approve", args, None, body)?;
    if args.dry_run {
        return shown(&answer, json);
    }
    let approved: PolicyView = read(&answer)?;
    for conflict in conflicts.iter().filter(|conflict| conflict.uid == approved.uid) {
        if matches!(
            conflict.kind,
            ConflictKind::Field | ConflictKind::Time | ConflictKind::Cancelled
        ) {
            warning(&format!(
                "approved the current version despite an open conflict (see fasti conflicts): {}",
                conflict.explanation()
            ));
        }
    }
    let edits = if body["only"].is_null() { since_proposal(&before) } else { Vec::new() };
    if json {
        edits.iter().for_each(|edit| warning(&format!("edited since the proposal: {edit}")));
    }
    let mut text = shown(&answer, json)?;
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
    let answer =
        client.get(&format!("/v1/policies/{}/terms?{query}", path_segment(&args.policy)))?;
    if json {
        return Ok(pretty(&answer));
    }
    let terms: TermsView = read(&answer)?;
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
    let answer = match patch {
        Some(patch) => client.ask("PATCH", PATH, None, Some(&patch))?.0,
        None => client.get(PATH)?,
    };
    if json {
        return Ok(pretty(&answer));
    }
    let PolicySettingsView { time_zone, today, require_approval, .. } = read(&answer)?;
    let approval = if require_approval { "required" } else { "optional" };
    let facts =
        vec![("time zone", cell(time_zone)), ("today", cell(today)), ("approval", cell(approval))];
    Ok(card("Policy settings", facts))
}

fn list(client: &Client, args: PolicyListArgs, json: bool) -> anyhow::Result<String> {
    let query = query([("on", args.on.map(|day| day.to_string())), ("office", args.office)]);
    let answer = client.get(&format!("/v1/policies?{query}"))?;
    if json {
        return Ok(pretty(&answer));
    }
    let policies: Vec<DatedPolicy> = read(&answer["policies"])?;
    if policies.is_empty() {
        return Ok(
            "no policies; publish one: fasti policy publish policy_start --policy ID --start DATE\n"
                .into(),
        );
    }
    let is_dated = !query.is_empty();
    let row = |dated @ DatedPolicy { policy, terms, .. }: &DatedPolicy| {
        let status = dated.stage_view();
        let (by, when) = signatures(policy, status.stage).into_iter().next().unwrap_or_default();
        let standing = terms
            .as_ref()
            .map(|terms| terms.standing_words().of(terms.standing))
            .unwrap_or_default();
        let day = |name| terms.as_ref().and_then(|terms| terms.payload.get(name)?.as_str());
        [
            cell(&policy.policy),
            stage(status),
            cell(title(policy, terms.as_ref())),
            cell(by),
            cell(when),
            cell(standing),
            cell(day("start_date").unwrap_or_default()),
            cell(day("end_date").filter(|last| *last != "9999-12-31").unwrap_or_default()),
        ]
    };
    let names =
        ["POLICY", "STAGE", "TITLE", "SIGNED BY", "SIGNED AT", "STANDING", "FIRST DAY", "LAST DAY"];
    let mut text = table(names, policies.iter().map(row).collect());
    let terms = policies.iter().filter_map(|policy| policy.terms.as_ref());
    if let Some(TermsView { office, on, .. }) = terms.clone().next().filter(|_| is_dated) {
        let later = terms.clone().filter(|terms| terms.adopted_later.is_some()).count();
        let count = terms.filter(|terms| terms.standing == Standing::InForce).count();
        text += &format!("{count} of {} in force at {} on {on}\n", policies.len(), clean(office));
        if later > 0 {
            text += &format!(
                "{later} adopted or changed after that day; as known then: fasti report --schedule --as-of {on}\n"
            );
        }
    }
    Ok(text)
}

fn shown(answer: &Value, json: bool) -> anyhow::Result<String> {
    if json {
        return Ok(pretty(answer));
    }
    warnings(answer);
    if answer["dry_run"] == true {
        return Ok(effects(answer)? + DRY_RUN);
    }
    let dated: DatedPolicy = read(answer)?;
    let status = dated.stage_view();
    let (changes, edits) = (pending_changes(&dated), since_proposal(&dated));
    let DatedPolicy { policy, terms, pending_changes: separate, reasons, collisions, .. } = dated;
    let mut facts = vec![("stage", stage(status))];
    for (by, when) in signatures(&policy, status.stage) {
        facts.push(("signed", cell(format!("by {by} at {when}"))));
    }
    facts.extend(terms.iter().flat_map(term_facts));
    let user = |by: &SignatureView| {
        format!("{} at {}", signer(&by.name, by.person.as_deref()), time(by.time))
    };
    facts.extend(
        policy.changed_by.iter().map(|by| ("pending", cell(format!("edited by {}", user(by))))),
    );
    if status.stage != PolicyStage::Proposed {
        let proposers = policy.proposed.iter().flat_map(|version| &version.by);
        facts.extend(proposers.map(|by| ("proposed", cell(format!("by {}", user(by))))));
    }
    let subject = if status.stage.is_adopted() { "a change, " } else { "" };
    for rejection in &policy.rejected {
        facts.push((
            "rejected",
            cell(format!("{subject}by {}: {}", user(&rejection.by), rejection.reason)),
        ));
    }
    facts.extend(reasons.iter().map(|found| {
        let action = found.decision.map_or("edited", |decision| decision.word(found.withdrawal));
        ("reason", cell(format!("{action} by {}: {}", user(&found.by), found.reason)))
    }));
    facts.extend(changes.into_iter().map(|change| ("changed", cell(change))));
    facts.extend(collisions.iter().map(|text| ("if approved", styled(text, YELLOW))));
    facts.extend(separate.iter().map(|change| {
        let authors = change.by.iter().map(|by| signer(&by.name, by.person.as_deref()));
        let mut text = format!("{} by {}", change.name, Vec::from_iter(authors).join("; "));
        if !change.after.is_empty() {
            text += &format!(", with or after {}", change.after.join(", "));
        }
        ("to decide", cell(text))
    }));
    facts.extend(edits.into_iter().map(|edit| ("edited", styled(edit, YELLOW))));
    if let Some(by) = &policy.superseded_by {
        let applies = terms
            .as_ref()
            .is_none_or(|terms| terms.timeline.iter().any(|period| period.superseded_by.is_some()));
        facts.push(if applies {
            ("superseded by", cell(by))
        } else {
            ("successor", cell(format!("{by}, which replaces it on no day at this office")))
        });
    }
    facts.push(("policy", cell(&policy.policy)));
    facts.push(("etag", cell(&policy.etag)));
    Ok(card(title(&policy, terms.as_ref()), facts) + &effects(answer)?)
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
