//! The naive user's receiver. It stores whatever arrives, and compares no versions.

use std::collections::{BTreeMap, BTreeSet};

use axum::http::{Method, Request, Response};
use fasti_delivery::testing::{self, NoResponse};
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::calendar_server::status;
use super::step::{Condition, Format, Office, POLICIES, Symptom, policy_uid};
use super::world::text;

/// The name of her subscription.
pub(crate) const NAIVE: &str = "naive";

const SIGN_IN_PAGE: &str = "<!DOCTYPE html>\n<html><head><title>Sign in</title></head>\
                            <body><form method=\"post\"></form></body></html>";

pub(crate) struct Listener {
    pub(crate) office: Office,
    pub(crate) format: Format,
    pub(crate) condition: Condition,
    /// The UIDs of the policies that it rejects.
    pub(crate) rejected: BTreeSet<String>,
    /// Each policy's payload, by UID.
    pub(crate) table: BTreeMap<String, Value>,
    /// The rows that it has written since the oracle last looked, with their UIDs.
    pub(crate) new_rows: Vec<(String, Value)>,
    /// The time of the commit, for each UID whose last commit was a late one.
    pub(crate) overwritten: BTreeMap<String, Timestamp>,
    /// Whether it has failed a request other than by a rejection.
    pub(crate) has_failed: bool,
    /// Whether its office's node has restarted, which may have interrupted a request.
    pub(crate) has_seen_restart: bool,
    /// The number of times that it was replaced, which is part of its host name.
    generation: usize,
    /// By UID.
    stalls: BTreeMap<String, Stall>,
    late_commits: Vec<LateCommit>,
}

/// The fate of a policy's next delivery.
#[derive(Clone, Copy)]
struct Stall {
    delay: SignedDuration,
    symptom: Symptom,
}

struct LateCommit {
    due: Timestamp,
    change: Change,
}

/// The part of a delivery that she reads.
struct Change {
    uid: String,
    /// `None` for a cancellation.
    payload: Option<Value>,
}

impl Listener {
    pub(crate) fn new(office: Office, format: Format) -> Self {
        Self {
            office,
            format,
            condition: Condition::Working,
            rejected: BTreeSet::new(),
            table: BTreeMap::new(),
            new_rows: Vec::new(),
            overwritten: BTreeMap::new(),
            has_failed: false,
            has_seen_restart: false,
            generation: 0,
            stalls: BTreeMap::new(),
            late_commits: Vec::new(),
        }
    }

    pub(crate) fn host(&self) -> String {
        format!("{NAIVE}-{}.invalid", self.generation)
    }

    pub(crate) fn url(&self) -> String {
        format!("http://{}/", self.host())
    }

    /// Whether the node may be waiting to retry or repeat a delivery.
    pub(crate) fn is_disturbed(&self) -> bool {
        self.has_failed || self.has_seen_restart || !self.rejected.is_empty()
    }

    pub(crate) fn stall(&mut self, seconds: i64, symptom: Symptom) {
        let stall = Stall { delay: SignedDuration::from_secs(seconds), symptom };
        self.stalls = POLICIES.into_iter().map(|id| (policy_uid(id), stall)).collect();
    }

    pub(crate) fn replace(&mut self) {
        self.generation += 1;
        self.table.clear();
        self.overwritten.clear();
        self.late_commits.clear();
    }

    /// Stalled requests still commit, and rejections stay.
    pub(crate) fn repair(&mut self) {
        self.condition = Condition::Working;
        self.stalls.clear();
    }

    /// `is_cut_off` says that all of the office's systems are down.
    pub(crate) fn respond(
        &mut self,
        request: &Request<String>,
        is_cut_off: bool,
    ) -> Response<String> {
        self.finish_late_commits();
        if request.method() != Method::POST {
            return status(405);
        }
        if request.uri().host() != Some(&self.host()) {
            return status(404);
        }
        if is_cut_off || self.condition == Condition::Down {
            self.has_failed = true;
            return status(503);
        }
        if self.condition == Condition::BehindSignIn {
            self.has_failed = true;
            let page = Response::builder().header("content-type", "text/html");
            return page.body(SIGN_IN_PAGE.to_owned()).unwrap();
        }

        let Some(change) = Change::parse(request.body()) else { return ok() };
        if self.rejected.contains(&change.uid) {
            return status(422);
        }
        if let Some(stall) = self.stalls.remove(&change.uid) {
            return self.commit_later(change, stall);
        }
        self.overwritten.remove(&change.uid);
        self.commit(change);
        ok()
    }

    /// Commits the stalled requests whose time has come. Call it before reading the table.
    pub(crate) fn finish_late_commits(&mut self) {
        let now = now();
        self.late_commits.sort_by_key(|late| late.due);
        let finished: Vec<_> = self.late_commits.extract_if(.., |late| late.due <= now).collect();
        for LateCommit { due, change } in finished {
            self.overwritten.insert(change.uid.clone(), due);
            self.commit(change);
        }
    }

    fn commit_later(&mut self, change: Change, stall: Stall) -> Response<String> {
        self.has_failed = true;
        self.late_commits.push(LateCommit { due: now() + stall.delay, change });
        match stall.symptom {
            Symptom::Silence => {
                Response::builder().extension(NoResponse).body(String::new()).unwrap()
            }
            Symptom::GatewayTimeout => status(504),
        }
    }

    fn commit(&mut self, Change { uid, payload }: Change) {
        match payload {
            Some(payload) => {
                self.new_rows.push((uid.clone(), payload.clone()));
                self.table.insert(uid, payload);
            }
            None => drop(self.table.remove(&uid)),
        }
    }
}

impl Change {
    /// `None` unless the delivery cancels something or has a policy's terms. Only its type says which.
    fn parse(body: &str) -> Option<Self> {
        let body: Value = serde_json::from_str(body).unwrap();
        let data = body.get("data").unwrap_or(&body);
        let uid = text(&data["uid"]).to_owned();
        if text(&body["type"]).ends_with("_cancel") {
            return Some(Self { uid, payload: None });
        }

        let payload = body.get("payload").unwrap_or(&data["fasti:payload"]);
        let is_policy = uid == policy_uid(text(&payload["policy_id"]));
        is_policy.then(|| Self { uid, payload: Some(payload.clone()) })
    }
}

/// The response of a Flask view that returns a string.
fn ok() -> Response<String> {
    let response = Response::builder().header("content-type", "text/html; charset=utf-8");
    response.body("ok".to_owned()).unwrap()
}

fn now() -> Timestamp {
    testing::now().unwrap()
}
