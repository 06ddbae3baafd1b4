//! Erasure destroys what its plan lists, and puts no terms in force. Erased text appears nowhere, and private text only at its own office.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use serde_json::{Value, json};

use super::network_document::Served;
use super::{Fault, Findings, Rule};
use crate::histories::node::Table;
use crate::histories::step::{Actor, GUEST, Office, POLICIES, User, policy_uid};
use crate::histories::views::{self, Periods, plain};
use crate::histories::world::{CACHED_OUTPUTS, World, items, text};

/// The terms that bind each office: the days, and the payload on the first of each period.
pub(crate) struct TermsInForce(BTreeMap<(&'static str, Office, Date), Value>);

impl TermsInForce {
    pub(crate) fn read(world: &mut World) -> Self {
        let mut all = BTreeMap::new();
        for (policy, office) in
            POLICIES.into_iter().flat_map(|policy| Office::ALL.map(|office| (policy, office)))
        {
            let path = format!("/v1/policies/{policy}/terms?office={office}");
            let periods = Periods::parse(&world.find(Office::Core.operator(), &path)["timeline"]);
            for (first, last, _) in periods.0.iter().filter(|period| period.2 == "in_force") {
                let mut terms =
                    plain(&views::terms(world, Office::Core, policy, *first)["payload"]);
                // Ending a policy earlier puts nothing in force, and erasing a person may remove text.
                terms.retain(|name, _| {
                    ["title", "limit", "note", "fasti:meeting", "fasti:deadlines"]
                        .contains(&name.as_str())
                });
                let days = views::compared_days().filter(|day| (first..=last).contains(&day));
                all.extend(days.map(|day| ((policy, office, day), json!(terms))));
            }
        }
        Self(all)
    }

    pub(crate) fn check(&self, after: &Self, erasure: &'static str, findings: &mut Findings) {
        if let Some((key, terms)) =
            after.0.iter().find(|(key, terms)| self.0.get(key) != Some(terms))
        {
            let ((policy, office, day), old) = (key, json!(self.0.get(key)));
            findings.add(
                Fault(Rule::ErasureKeepsTerms, erasure),
                format!("{policy} binds {office} on {day}: {old} -> {terms}"),
            );
        }
    }
}

/// An erasure's plan, and the histories before the erasure.
pub(crate) struct Plan {
    listed: Value,
    histories: BTreeMap<String, BTreeSet<String>>,
}

impl Plan {
    /// `path` and `body` are those of the erasure.
    pub(crate) fn read(world: &mut World, path: &str, body: &Value) -> Self {
        // This fills the caches that the erasure must empty.
        for output in CACHED_OUTPUTS.into_iter().chain(["/v1/duties"]) {
            world.find(Office::Core.operator(), output);
        }

        let listed = world.send(Office::Core.operator(), &format!("POST {path}/plan"), body).json;
        Self { listed, histories: histories(world) }
    }

    /// Needs the state right after the erasure, before calendars and other offices react to it.
    pub(crate) fn check(&self, world: &mut World, findings: &mut Findings) {
        let (after, mut lost, mut listed) = (histories(world), BTreeSet::new(), BTreeSet::new());
        for (uid, before) in &self.histories {
            match after.get(uid) {
                None => lost.insert((&**uid, "everything")),
                Some(after) => after.is_disjoint(before) && lost.insert((&**uid, "history")),
            };
        }
        for event in items(&self.listed["events"]) {
            let uid = text(&event["uid"]);
            match text(&event["action"]) {
                action if action == "keep" || !self.histories.contains_key(uid) => false,
                "erase" => listed.insert((uid, "everything")),
                _ => listed.insert((uid, "history")),
            };
        }
        let fault = Fault(Rule::PlansAreExact, "an erasure");
        findings.compare_sets(
            fault,
            "The plan's losses, compared with the real ones",
            &lost,
            &listed,
        );
    }
}

/// The entries in each public event's history at the admin's office. A policy's meeting and deadlines have none.
fn histories(world: &mut World) -> BTreeMap<String, BTreeSet<String>> {
    let (admin, mut all) = (Office::Core.operator(), BTreeMap::new());
    for view in items(&world.get(admin, "/v1/events?limit=1000&version=working")["events"]) {
        let uid = text(&view["uid"]);
        let path = format!("/v1/events/{}/history", fasti_api::path_segment(uid));
        let history = world.find(admin, &path);
        // A history also lists a successor's approval, which belongs to the successor and is erased only with it.
        let own = items(&history["edits"]).iter().filter(|edit| edit["decision"] != "replaced");
        let entries = BTreeSet::from_iter(own.map(|edit| text(&edit["entry"]).to_owned()));
        // A person can be erased from private details without any loss of history.
        if !entries.is_empty()
            && view["event"]["privacy"].as_str().is_none_or(|privacy| privacy == "public")
        {
            all.insert(uid.to_owned(), entries);
        }
    }
    all
}

/// Follows the markers in users' text, and the guest's name.
#[derive(Default)]
pub(crate) struct Texts {
    /// The event that each was written to.
    written: BTreeMap<String, String>,
    private: BTreeMap<String, Office>,
    erased: BTreeSet<String>,
}

impl Texts {
    /// A user sends this text. Any erased text in it is new content from now on.
    pub(crate) fn send(&mut self, uid: &str, text: &str) {
        for marker in markers(text.as_bytes()) {
            self.erased.remove(&marker);
            self.written.entry(marker).or_insert_with(|| uid.into());
        }
    }

    pub(crate) fn send_privately(&mut self, office: Office, text: &str) {
        let private = markers(text.as_bytes()).into_iter().filter(|marker| marker != GUEST);
        self.private.extend(private.map(|marker| (marker, office)));
    }

    /// An event's text is erased, except for that in the versions that remain.
    pub(crate) fn erase(&mut self, uid: &str, remaining: &str) {
        let remaining = markers(remaining.as_bytes());
        let of_event =
            self.written.iter().filter(|(marker, event)| *event == uid && *marker != GUEST);
        self.erased.extend(
            of_event.map(|(marker, _)| marker.clone()).filter(|marker| !remaining.contains(marker)),
        );
    }

    pub(crate) fn has_private(&self) -> bool {
        !self.private.is_empty()
    }

    pub(crate) fn erase_guest(&mut self) {
        self.erased.insert(GUEST.into());
    }

    /// Needs a connected and settled network.
    pub(crate) fn check(&self, world: &mut World, findings: &mut Findings) {
        if self.erased.is_empty() && self.private.is_empty() {
            return;
        }
        for office in Office::ALL {
            for (kind, name, bytes) in outputs(world, office) {
                for marker in markers(&bytes) {
                    let is_stored = matches!(kind, Output::SyncState | Output::Storage);
                    let case = match self.private.get(&marker) {
                        _ if self.erased.contains(&marker) => kind.erased_text(),
                        Some(owner) if !is_stored || *owner != office => "private text",
                        _ => continue,
                    };
                    findings.add(
                        Fault(Rule::HiddenTextStaysHidden, case),
                        format!("{marker} is in {name} at {office}"),
                    );
                }
            }
        }
    }
}

#[derive(Clone, Copy)]
enum Output {
    /// For a user who owns no private event.
    Response,
    Copy,
    CanceledCopy,
    SyncState,
    Storage,
    Cache,
}

impl Output {
    fn copy(is_live: bool) -> Self {
        if is_live { Self::Copy } else { Self::CanceledCopy }
    }

    fn erased_text(self) -> &'static str {
        match self {
            Self::Response => "erased text in a response",
            Self::Copy => "erased text in a system",
            Self::CanceledCopy => "erased text in a system's canceled copy",
            Self::SyncState => "erased text in a calendar's sync state",
            Self::Storage => "erased text in a node's storage",
            Self::Cache => "erased text in a node's cache",
        }
    }
}

/// Each output's kind, name and content.
fn outputs(world: &mut World, office: Office) -> Vec<(Output, String, Vec<u8>)> {
    let (mut all, colleague) = (Vec::new(), Actor(office, User::Bob));
    // These come first, because reading a list replaces its outdated texts.
    all.push((
        Output::Cache,
        "the cached list or schedule".into(),
        world.cached_texts(office).into(),
    ));
    let duties = world.serve(office, async |server| server.cached_duties().await).unwrap();
    all.push((Output::Cache, "the index of duties".into(), duties.into()));
    let recent = world.network.nodes[&office].core.recent_policy_texts().concat();
    all.push((Output::Cache, "the cache of recent policies".into(), recent.into()));

    let schedule = "report?schedule=true&format=csv";
    let agenda = views::default_agenda();
    let lists = [
        "events?limit=1000",
        "events?limit=1000&version=working",
        &agenda,
        "policies",
        "report",
        schedule,
        "conflicts",
        "duties",
        "search?words=zq",
        "search?words=zq&version=working",
    ];
    let histories = POLICIES.map(|policy| format!("events/{}/history", policy_uid(policy)));
    let paths =
        lists.map(String::from).into_iter().chain(histories).map(|path| format!("/v1/{path}"));
    for path in paths.chain(world.feeds[&office].clone()) {
        let bytes = world.send(colleague, &format!("GET {path}"), &Value::Null).bytes;
        all.push((Output::Response, path, bytes));
    }
    if let Some(mut served) = Served::read(world, office) {
        let history = served.document.save_nocompress();
        all.push((Output::Response, "the network's Automerge document".into(), history));
    }
    for (key, row) in world.network.nodes[&office].storage.network_document.rows().iter() {
        let name = format!("the network document's row {}", key.escape_ascii());
        all.push((Output::Storage, name, row.clone()));
    }
    for (path, object) in views::app_calendar(world, colleague) {
        all.push((Output::Response, path, object.to_string().into()));
    }
    for (path, object) in views::synced_calendar(world, office).unwrap_or_default() {
        all.push((Output::copy(!object.occurrences().is_empty()), path, object.to_string().into()));
    }
    // A system's earlier deliveries are like sent mail, which no erasure reaches.
    for webhook in world.systems.borrow().webhooks.iter().filter(|webhook| webhook.office == office)
    {
        for record in webhook.records.values().filter_map(|records| records.last()) {
            all.push((
                Output::copy(record.is_live()),
                webhook.to_string(),
                record.body.to_string().into(),
            ));
        }
    }
    world.network.nodes[&office].storage.each_row(|table, key, row| {
        let kind = if table == Table::Agreed { Output::SyncState } else { Output::Storage };
        all.push((kind, format!("the row {table:?} {}", key.escape_ascii()), row.to_vec()));
    });
    all
}

/// Every `zq<number>qz` and `zqs<number>qz`, and the guest's name.
pub(crate) fn markers(bytes: &[u8]) -> BTreeSet<String> {
    let text = String::from_utf8_lossy(bytes).replace("\r\n ", "");
    let numbers = text.split("zq").skip(1).filter_map(|rest| Some(rest.split_once("qz")?.0));
    let numbers = numbers.filter(|number| number.trim_start_matches('s').parse::<u32>().is_ok());
    let guest = text.contains(GUEST).then(|| GUEST.to_owned());
    numbers.map(|number| format!("zq{number}qz")).chain(guest).collect()
}
