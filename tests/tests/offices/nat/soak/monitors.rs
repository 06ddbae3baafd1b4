//! The requirement on status, doctor and metrics: they report the injected fault, and name the right office.

use std::collections::BTreeSet;

use serde_json::Value;

use super::client::{items, string};
use super::network::{Host, Name};

/// An office that catches up has a few new entries of its own, such as receipts, which its peers may not have acknowledged.
const OWN_ENTRIES_MAX: u64 = 20;

/// What is really wrong. It follows from the injected fault, and never from a node's output.
#[derive(Clone, Debug)]
pub(super) enum Truth {
    Healthy,
    /// These offices reach each other, but none of the rest.
    CutOff(Vec<Name>),
    /// The node is paused or killed.
    Down(Name),
    /// The office's links come up, but carry no large packet.
    Stalled {
        office: Name,
        neighbors: Vec<Name>,
    },
    WrongClock {
        office: Name,
        neighbors: Vec<Name>,
    },
    /// The office lacks many entries that all others have, and gets them slowly.
    CatchingUp(Name),
    /// The office's links break, but data still moves. The monitors may report that.
    Unsteady(Name),
}

/// What one office's monitors say at one moment.
#[derive(Clone)]
pub(super) struct View {
    pub(super) office: Name,
    pub(super) status: Value,
    pub(super) doctor: Value,
    pub(super) metrics: String,
}

impl Truth {
    /// The doctor's check that covers this fault.
    pub(super) fn check(&self) -> Option<&'static str> {
        match self {
            Self::Healthy => None,
            Self::WrongClock { .. } => Some("clock"),
            _ => Some("peers"),
        }
    }

    /// Whether `observer` has a reason to report `other`.
    pub(super) fn may_blame(&self, observer: &str, other: &str) -> bool {
        match self {
            Self::Healthy => false,
            Self::CutOff(group) => group.contains(&observer) != group.contains(&other),
            // The office with the fault cannot tell which end has it.
            Self::Down(office)
            | Self::Stalled { office, .. }
            | Self::WrongClock { office, .. }
            | Self::CatchingUp(office)
            | Self::Unsteady(office) => [observer, other].contains(office),
        }
    }

    /// Whether the fault's check must fail at `observer` for as long as the fault lasts.
    pub(super) fn must_be_reported_at(&self, observer: Name) -> bool {
        match self {
            Self::Healthy | Self::CatchingUp(_) | Self::Unsteady(_) => false,
            Self::CutOff(_) => true,
            Self::Down(office) => observer != *office,
            Self::Stalled { office, neighbors } | Self::WrongClock { office, neighbors } => {
                observer == *office || neighbors.contains(&observer)
            }
        }
    }

    pub(super) fn is_down(&self, office: &str) -> bool {
        matches!(self, Self::Down(down) if *down == office)
    }
}

impl View {
    pub(super) fn read(host: &Host) -> anyhow::Result<Self> {
        Ok(Self {
            office: host.name,
            status: host.api.get("/v1/status")?,
            doctor: host.api.get("/v1/doctor")?,
            metrics: host.api.text("/metrics")?,
        })
    }

    /// The problems that this office reports, and that do not exist.
    pub(super) fn false_claims(&self, truth: &Truth) -> Vec<String> {
        let mut claims = Vec::new();
        for check in self.failing_checks().filter(|check| check["id"].as_str() != truth.check()) {
            claims.push(format!("fails the check {}: {}", check["id"], check["summary"]));
        }
        for other in self.others().filter(|other| !truth.may_blame(self.office, other)) {
            let accusers = self.accusers_of(&other).into_iter();
            claims.extend(accusers.map(|monitor| format!("blames {other} in {monitor}")));
        }
        if matches!(truth, Truth::CatchingUp(office) if *office == self.office) {
            claims.extend(self.false_claims_while_behind());
        }
        self.attributed(claims)
    }

    /// What this office fails to say about a lasting fault.
    pub(super) fn omissions(&self, truth: &Truth) -> Vec<String> {
        let Some(id) = truth.check() else { return Vec::new() };
        if !truth.must_be_reported_at(self.office) {
            return Vec::new();
        }
        let Some(check) = self.failing_checks().find(|check| check["id"] == id) else {
            return self.attributed(vec![format!("passes the check {id}")]);
        };

        let mut omissions = Vec::new();
        for other in self.others().filter(|other| truth.may_blame(self.office, other)) {
            let needed = match truth {
                Truth::CutOff(_) | Truth::Down(_) => &["status", "doctor", "metrics"][..],
                Truth::Stalled { office, .. } | Truth::WrongClock { office, .. }
                    if *office == other =>
                {
                    &["doctor"]
                }
                _ => &[],
            };
            let accusers = self.accusers_of(&other);
            let silent = needed.iter().filter(|monitor| !accusers.contains(**monitor));
            omissions.extend(silent.map(|monitor| format!("does not name {other} in {monitor}")));
        }

        match truth {
            Truth::Stalled { .. } if !string(&check["remedy"]).contains("MTU") => {
                omissions.push("does not mention the MTU".into());
            }
            Truth::WrongClock { office, .. }
                if *office == self.office && self.status["clock"]["stops"] != true =>
            {
                omissions.push("does not refuse writes".into());
            }
            _ => {}
        }
        self.attributed(omissions)
    }

    /// The offices that this one does not show as up to date, itself included.
    pub(super) fn outdated_members(&self) -> Vec<String> {
        let outdated = items(&self.status["members"]).filter(|member| member["up_to_date"] != true);
        let describe = |member: &Value| format!("does not show {} as up to date", member["name"]);
        self.attributed(outdated.map(describe).collect())
    }

    pub(super) fn awaits_entries(&self) -> bool {
        self.status["awaited"].as_u64() > Some(0)
    }

    fn false_claims_while_behind(&self) -> Vec<String> {
        let mut claims = Vec::new();
        for member in items(&self.status["members"]) {
            let is_far_behind = member["behind"].as_u64() > Some(OWN_ENTRIES_MAX);
            if member["connected"] == true && is_far_behind {
                claims.push(format!("shows {} as behind, which has every entry", member["name"]));
            }
            if member["self"] == true && member["up_to_date"] == true && self.awaits_entries() {
                claims.push("shows itself as up to date while it awaits entries".into());
            }
        }
        claims
    }

    /// The monitors that report a problem with another office.
    fn accusers_of(&self, other: &str) -> BTreeSet<&'static str> {
        let mut accusers = BTreeSet::new();

        let member = items(&self.status["members"]).find(|member| member["name"] == other).unwrap();
        if member["connected"] == false || member["stalled"] == true {
            accusers.insert("status");
        }
        if self.failing_checks().any(|check| string(&check["summary"]).contains(other)) {
            accusers.insert("doctor");
        }

        let unreachable = format!("fasti_member_connected{{office=\"{other}\"}} 0");
        let stalled = format!("fasti_member_stalled{{office=\"{other}\"}} 1");
        if self.metrics.lines().any(|line| line == unreachable || line == stalled) {
            accusers.insert("metrics");
        }
        accusers
    }

    fn others(&self) -> impl Iterator<Item = String> {
        let others = items(&self.status["members"]).filter(|member| member["self"] != true);
        others.map(|member| string(&member["name"]))
    }

    fn failing_checks(&self) -> impl Iterator<Item = &Value> {
        items(&self.doctor["checks"]).filter(|check| check["status"] != "ok")
    }

    fn attributed(&self, findings: Vec<String>) -> Vec<String> {
        findings.iter().map(|finding| format!("{} {finding}", self.office)).collect()
    }
}
