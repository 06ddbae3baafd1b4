//! A write's effects are the differences between the reports before and after it, and its dry run predicts them.

use std::collections::BTreeSet;

use jiff::ToSpan as _;
use jiff::civil::Date;
use serde_json::{Value, json};

use super::{Fault, Findings, Rule};
use crate::histories::step::{Actor, Office, POLICIES};
use crate::histories::views::{Snapshot, compared_days};
use crate::histories::world::{Response, World, day, items, text, with_parameter};

pub(crate) const WARNINGS: Fault = fault("a dry run's warnings");

const fn fault(subject: &'static str) -> Fault {
    Fault(Rule::EffectsAreTrue, subject)
}

/// The dry run of a request, if it has one whose response has the same form.
pub(crate) fn dry_run(
    world: &mut World,
    by: Actor,
    line: &str,
    body: &Value,
    etag: Option<&str>,
    findings: &mut Findings,
) -> Option<Response> {
    let (mut line, mut body) = (line.to_owned(), body.clone());
    if line.starts_with("DELETE") || line.contains("sign-off/retract") || line.contains("/erasures")
    {
        return None;
    } else if line.contains("/undo") {
        body["preview"] = json!(true);
    } else {
        line = with_parameter(&line, "dry_run=true");
    }
    let before = world.writes();
    let response = world.send_if_match(by, &line, &body, etag);
    findings.compare(fault("a dry run writes"), &line, before, world.writes());
    Some(response)
}

pub(crate) fn prediction(predicted: &Response, actual: &Response, findings: &mut Findings) {
    findings.compare(
        WARNINGS,
        "Compared with the real write's, they are",
        actual.warnings(),
        predicted.warnings(),
    );
    let [predicted, actual] = [predicted, actual].map(|response| {
        (response.is_success(), response.is_pending(), response.json["effects"].to_string())
    });
    findings.compare(fault("a dry run"), "The response", predicted, actual);
}

/// Compares the effects that need no approval with the days on which each policy binds each office, and with the terms of
/// today, or of the later of the old and the new first day.
pub(crate) fn check(
    world: &mut World,
    response: &Value,
    [before, after]: [&Snapshot; 2],
    findings: &mut Findings,
) {
    // A response lists at most 100 effects (effects.md, "Fields").
    if !response["omitted_effects"].is_null() {
        return;
    }
    for policy in POLICIES {
        let applied = |kind: &'static str| {
            let all = items(&response["effects"]).iter();
            all.filter(move |effect| {
                effect["policy"] == policy && effect["kind"] == kind && effect["pending"] == false
            })
        };
        for office in Office::ALL {
            let [old, new] = [before, after].map(|side| side.periods(policy, office).in_force());
            let starts_or_ends = |effect: &&Value| {
                let names = items(&effect["offices"]);
                (effect["before"] == "in force" || effect["after"] == "in force")
                    && (names.is_empty() || names.contains(&json!(office.to_string())))
            };
            let listed = applied("standing").filter(starts_or_ends).flat_map(days).collect();
            let subject = format!("{policy} at {office}: the list of effects");
            findings.compare_sets(fault("a standing"), &subject, &(&old ^ &new), &listed);
        }
        let mut adopted = [before, after].map(|side| side.was_adopted(policy).then_some(side));
        // A first proposal takes a published policy out of force, but removes no term (effects.md, "Confirmations").
        let is_proposal = |report: &Value| report["compliance"]["basis"] == "proposed";
        if before.was_adopted(policy) && after.policies.get(policy).is_some_and(is_proposal) {
            adopted[1] = Some(after);
        }
        if let Some(day) = adopted.iter().flatten().map(|side| side.day_of_terms(policy)).max() {
            let [old, new] = adopted.map(|side| {
                side.map(|side| terms(&side.fields_on(world, policy, day))).unwrap_or_default()
            });
            let changed = (&old ^ &new).into_iter().map(|(name, _)| name).collect();
            let on_day = applied("term").filter(|effect| days(effect).any(|on| on == day));
            let name = |effect| text(effect).split('/').next().unwrap_or_default().to_owned();
            let mut listed = BTreeSet::from_iter(on_day.map(|effect| name(&effect["field"])));
            // An event's other fields are not among the terms.
            listed.retain(|name| !name.starts_with("Event "));
            let subject = format!("{policy} on {day}: the list of effects");
            findings.compare_sets(fault("a term"), &subject, &changed, &listed);
        }
    }
}

/// The comparison of the adopted version with the working copy had the terms that an approval then changed.
pub(crate) fn comparison(
    policy: &str,
    compared: &Value,
    approval: &Value,
    findings: &mut Findings,
) {
    let [compared, approved] = [compared, approval].map(|response| {
        let all = items(&response["effects"]).iter();
        let terms = all.filter(|effect| effect["policy"] == policy && effect["kind"] == "term");
        BTreeSet::from_iter(terms.map(|effect| text(&effect["text"])))
    });
    findings.compare_sets(fault("a comparison"), policy, &approved, &compared);
}

/// The list of policies for a past or future day has the standings of the report's timelines.
pub(crate) fn dated_lists(world: &mut World, snapshot: &Snapshot, findings: &mut Findings) {
    for (office, offset) in Office::ALL.into_iter().zip([-10, 9, 30]) {
        let on = snapshot.today + offset.days();
        let path = format!("/v1/policies?on={on}&office={office}");
        let list = world.get(Office::Core.operator(), &path);
        let all = items(&list["policies"]).iter();
        let in_force = all.filter(|policy| policy["terms"]["standing"] == "in_force");
        let listed = in_force.map(|policy| text(&policy["policy"])).collect();
        let binds = |policy: &&str| snapshot.periods(policy, office).standing(on) == "in_force";
        let reported = POLICIES.into_iter().filter(binds).collect();
        findings.compare_sets(Fault(Rule::OutputsAgree, "a dated list"), &path, &reported, &listed);
    }
}

fn days(effect: &Value) -> impl Iterator<Item = Date> + use<> {
    let (from, until) = (day(&effect["from"]), day(&effect["until"]).unwrap_or(Date::MAX));
    compared_days().filter(move |on| from <= Some(*on) && *on <= until)
}

fn terms(fields: &Value) -> BTreeSet<(String, String)> {
    let fields = items(fields).iter();
    let pairs = fields.map(|field| (text(&field["name"]).into(), text(&field["text"]).into()));
    pairs.filter(|(_, value): &(String, String)| value != "none").collect()
}
