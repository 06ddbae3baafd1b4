//! Staff change no policy and no other user's event, and see no draft. Duties go only to users who can act on them.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{Fault, Findings, Rule};
use crate::histories::step::{Actor, Office, User, policy_uid};
use crate::histories::views;
use crate::histories::world::{World, items, text};

pub(crate) const fn fault(subject: &'static str) -> Fault {
    Fault(Rule::RolesHold, subject)
}

/// The state of every policy, and of every event except that of the office's staff user.
pub(crate) fn protected(world: &mut World, office: Office) -> BTreeSet<String> {
    let lists = ["/v1/events?limit=1000", "/v1/events?limit=1000&version=working"]
        .map(|path| world.get(office.operator(), path));
    let events = lists.iter().flat_map(|list| items(&list["events"]));
    let others = events.filter(|view| view["uid"] != office.huddle());
    let policies = world.get(office.operator(), "/v1/policies");
    let decisions = items(&policies["policies"]).iter().map(|policy| {
        json!(["uid", "state", "version", "proposed", "approved"].map(|name| &policy[name]))
    });
    others.cloned().chain(decisions).map(|state| state.to_string()).collect()
}

pub(crate) fn check(world: &mut World, findings: &mut Findings) {
    for office in Office::ALL {
        let staff = Actor(office, User::Sam);
        if world.has_user(staff) {
            check_drafts(world, staff, findings);
            check_duties(world, staff, &["sign_off", "revise", "approve", "repair"], findings);
        }
    }
    for user in [User::Operator, User::Ann] {
        check_duties(world, Actor(Office::Boston, user), &["approve"], findings);
    }
}

fn check_drafts(world: &mut World, staff: Actor, findings: &mut Findings) {
    let report = world.get(staff.0.operator(), "/v1/report/overview");
    let agenda = views::default_agenda();
    for draft in items(&report["drafts"]) {
        let (id, title) = (text(&draft["policy"]), text(&draft["title"]));
        let (event, policy) = (format!("events/{}", policy_uid(id)), format!("policies/{id}"));
        let paths = [
            "events?limit=1000",
            "events?limit=1000&version=working",
            &agenda,
            "policies",
            "changes",
            "conflicts",
            "report",
            "report/overview",
            "export/policies",
            "search?words=Title",
            "search?words=Title&version=working",
            &event,
            &format!("{event}/history"),
            &policy,
            &format!("{policy}/terms"),
            &format!("{policy}/compare"),
        ];
        let read = |path| {
            let output = world.send(staff, &format!("GET /v1/{path}"), &Value::Null).text();
            (
                path,
                serde_json::from_str(&output)
                    .map_or(output, |json| without_pasted(json).to_string()),
            )
        };
        let mut outputs = Vec::from_iter(paths.map(read));
        let mut in_app = views::app_calendar(world, staff);
        in_app.retain(|path, _| !path.rsplit('/').next().is_some_and(is_pasted));
        outputs.push(("a calendar app", in_app.values().map(ToString::to_string).collect()));
        // Only a generated title is unique.
        let shows_title = |output: &str| title.contains("zq") && output.contains(title);
        if let Some((path, _)) = outputs.iter().find(|(_, output)| shows_title(output)) {
            findings.add(fault("staff see a draft"), format!("{staff} reads {title:?} in {path}"));
        }
    }
}

/// Whether a user created an event by pasting. It keeps the title that its policy had while it was public.
fn is_pasted(uid: &str) -> bool {
    uid.starts_with("copy-") || uid.starts_with("pasted")
}

fn without_pasted(value: Value) -> Value {
    match value {
        _ if value["uid"].as_str().is_some_and(is_pasted) => Value::Null,
        Value::Array(items) => items.into_iter().map(without_pasted).collect(),
        Value::Object(members) => {
            members.into_iter().map(|(name, member)| (name, without_pasted(member))).collect()
        }
        other => other,
    }
}

fn check_duties(world: &mut World, by: Actor, impossible: &[&str], findings: &mut Findings) {
    let duties = world.get(by, "/v1/duties");
    for duty in
        items(&duties["duties"]).iter().filter(|duty| impossible.contains(&text(&duty["kind"])))
    {
        findings.add(fault("a duty that its user cannot do"), format!("{by} has {duty}"));
    }
}
