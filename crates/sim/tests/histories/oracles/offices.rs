//! Renaming or closing an office changes no past fact, and blocks no update.

use std::collections::BTreeSet;

use jiff::ToSpan as _;
use serde_json::{Value, json};

use super::{Fault, Findings, Rule, tables};
use crate::histories::node::office_id;
use crate::histories::step::{Office, POLICIES, policy_uid};
use crate::histories::stored::Terms;
use crate::histories::views::{Periods, compared_days};
use crate::histories::world::{World, items, text};

/// A renamed office has this after its name, which keeps its place in sorted lists.
pub(crate) const NEW_SUFFIX: &str = " East";

pub(crate) const REPORT: Fault = Fault(Rule::PastStays, "a report");
const UPDATE: Fault = Fault(Rule::PastStays, "an update with a former office");

/// What one office reports about the days before today, with all offices under their first names.
pub(crate) struct Past(BTreeSet<String>);

impl Past {
    /// The queries name `subject` by its first name.
    pub(crate) fn read(world: &mut World, office: Office, subject: Office) -> Self {
        let (by, yesterday, mut facts) = (office.operator(), world.today() - 1.day(), Vec::new());
        let standings = |timeline: &Value| {
            let (periods, past) =
                (Periods::parse(timeline), compared_days().filter(|day| *day <= yesterday));
            let mut days = Vec::from_iter(past.map(|day| (day.to_string(), periods.standing(day))));
            days.dedup_by_key(|(_, standing)| *standing);
            json!(days)
        };
        for report in items(&world.get(by, "/v1/report")["policies"]) {
            let (id, compliance) = (&report["policy"], &report["compliance"]);
            facts.push(json!([id, standings(&compliance["timeline"])]));
            facts.extend(
                ["version", "approved", "written", "holders"]
                    .map(|name| json!([id, name, report[name]])),
            );
            let names = ["fields", "revoked", "refusals", "flags", "version_effects"];
            facts.extend(names.map(|name| json!([id, name, compliance[name]])));
            for row in
                items(&compliance["offices"]).iter().chain(items(&compliance["former_offices"]))
            {
                let owner = if items(&row["timeline"]).is_empty() { compliance } else { row };
                let days = standings(&owner["timeline"]);
                // An office that closes before a policy would bind it has no row.
                if items(&days).iter().any(|day| !["", "not_applicable"].contains(&text(&day[1]))) {
                    facts.push(json!([id, row["name"], days]));
                }
                facts.extend(items(&row["sign_offs"]).iter().map(|signed| json!([id, signed])));
            }
            for version in items(&report["versions"]) {
                for row in items(&version["offices"]) {
                    let evidence =
                        ["name", "received", "confirmed", "signed_off"].map(|name| &row[name]);
                    facts.push(json!([id, version["by"], evidence]));
                }
            }
        }
        for mut row in tables::csv_rows(world, office, &format!("&schedule=true&to={yesterday}")) {
            // The notes also have the standings of later days.
            row.remove("notes");
            facts.push(json!(row));
        }
        let list = world.get(by, &format!("/v1/policies?on={yesterday}&office={subject}"));
        facts.extend(items(&list["policies"]).iter().map(|policy| policy["terms"].clone()));
        Self(facts.iter().map(|fact| fact.to_string().replace(NEW_SUFFIX, "")).collect())
    }

    pub(crate) fn compare(&self, after: &Self, change: &str, findings: &mut Findings) {
        findings.compare_sets(
            REPORT,
            &format!("After the office {change}, the past"),
            &self.0,
            &after.0,
        );
    }
}

/// An audience that names an office as it was first called is stored with that office's key, and gets this warning.
pub(crate) fn check_update(
    world: &mut World,
    office: Office,
    former: Office,
    warning: &str,
    findings: &mut Findings,
) {
    // No generated amendment is as late.
    let (by, from) = (office.operator(), world.today() + 1.year());
    for id in POLICIES {
        let update = |name: String| {
            let payload = json!({ "policy_id": id, "fasti:from": from.to_string(), "fasti:offices": [name], "limit": warning });
            json!({ "type": "policy_update", "payload": payload })
        };
        // The policy may be missing, or refuse this amendment for any office.
        if !world
            .send(by, "POST /v1/publish?dry_run=true", &update(office.to_string()))
            .is_success()
        {
            continue;
        }
        let response = world.send(by, "POST /v1/publish", &update(former.to_string()));
        let terms = Terms::of(&world.get(by, &format!("/v1/events/{}", policy_uid(id))));
        let expected = (true, json!(office_id(former)), json!(warning));
        let found = (
            response.warnings().contains(warning),
            terms.on(from, "fasti:offices/0/office"),
            terms.on(from, "limit"),
        );
        findings.compare(UPDATE, &response.text(), expected, found);
    }
}
