//! A rejected or removed passage comes into force through no other amendment, unless a user writes or chooses it again.

use std::collections::BTreeSet;

use jiff::civil::Date;

use super::merges::without;
use super::{Fault, Findings, Rule};
use crate::histories::passages::{self, Field, LIST, TEXT, WorkingCopies};
use crate::histories::prose;
use crate::histories::step::Office;
use crate::histories::views;
use crate::histories::world::{World, items};

pub(crate) const STAYS: Fault = Fault(Rule::RejectedTextStaysOut, "it stays in a later amendment");
pub(crate) const IN_FORCE: Fault = Fault(Rule::RejectedTextStaysOut, "it comes into force");
const TAKES_OTHERS: Fault =
    Fault(Rule::RejectedTextStaysOut, "a later amendment loses its own passage");

/// The policy, field and text of each passage that must stay out of force. Generated passages are unique.
#[derive(Default)]
pub(crate) struct Rejected(BTreeSet<(String, &'static str, String)>);

/// A rejection, or the removal of an amendment.
pub(crate) struct Withdrawal<'a> {
    pub(crate) office: Office,
    pub(crate) policy: &'a str,
    /// The period of the only change that it names.
    pub(crate) period: Option<Date>,
    pub(crate) before: &'a WorkingCopies,
}

impl Rejected {
    /// Needs the state right after the withdrawal.
    pub(crate) fn add(
        &mut self,
        world: &mut World,
        step: &Withdrawal<'_>,
        findings: &mut Findings,
    ) {
        let Withdrawal { office, policy, period, before } = *step;
        let copies = WorkingCopies::read(world, office);
        for name in [TEXT, LIST] {
            let [before, after] = [before, &copies].map(|side| side.field(policy, name));
            if before == after {
                continue;
            }
            let adopted = adopted(world, office, (policy, name), [before, after]);
            let evidence = |passage: &String| {
                format!(
                    "{passage:?} in {name} of {policy}\n  before {before:?}\n  after  {after:?}"
                )
            };
            for (&day, old) in &before.periods {
                let lost = Vec::from_iter(without(old, before.before(day)));
                for passage in lost.into_iter().filter(|own| !after.on(day).contains(own)) {
                    let is_new = before.periods.range(..day).all(|(_, old)| !old.contains(passage));
                    if !is_new || adopted.contains(passage) {
                        continue;
                    }
                    if period.is_some_and(|period| period != day) {
                        findings.add(TAKES_OTHERS, evidence(passage));
                    } else if is_written_again(passage, day, [before, after]) {
                        continue;
                    } else if after.all().contains(passage) && after.conflicts.is_empty() {
                        findings.add(STAYS, evidence(passage));
                    }
                    // An office that is offline may approve the passage, or write it again.
                    if world.network.is_connected() {
                        self.0.insert((policy.to_owned(), name, passage.clone()));
                    }
                }
            }
        }
    }

    /// A user has written or chosen the passages in this JSON text, where their lines may be wrapped.
    pub(crate) fn release(&mut self, json: &str) {
        let text = Vec::from_iter(json.split("\\n").map(str::trim_start)).join(" ");
        self.0.retain(|(.., passage)| !text.contains(passage));
    }

    /// A user has asked for earlier values without naming them.
    pub(crate) fn release_all(&mut self) {
        self.0.clear();
    }

    pub(crate) fn check(&self, world: &mut World, office: Office, findings: &mut Findings) {
        let fields = BTreeSet::from_iter(self.0.iter().map(|(policy, name, _)| (&**policy, *name)));
        for (policy, name) in fields {
            let copies = WorkingCopies::read(world, office);
            for passage in adopted(world, office, (policy, name), [copies.field(policy, name)]) {
                if self.0.contains(&(policy.to_owned(), name, passage.clone()))
                    && !is_refused_proposal(world, office, policy)
                {
                    findings.add(IN_FORCE, format!("{name} of {policy} has {passage:?}"));
                }
            }
        }
    }
}

/// Whether a remaining amendment after `day` had changed another wording of the sentence back to this one. That is its own
/// edit, because only a passage that equals the previous period's is inherited (timelines.md).
fn is_written_again(passage: &String, day: Date, [before, after]: [&Field; 2]) -> bool {
    let Some(identity) = prose::identity(passage) else { return false };
    let is_rewording =
        |other: &String| other != passage && prose::identity(other) == Some(identity);
    before.periods.keys().filter(|later| **later > day).any(|&later| {
        before.before(later).iter().any(is_rewording)
            && [before, after].iter().all(|field| field.on(later).contains(passage))
    })
}

/// Whether the policy is a first proposal that was rejected or revoked. It shows its working copy, but is canceled on every
/// day (policies.md).
fn is_refused_proposal(world: &mut World, office: Office, policy: &str) -> bool {
    let report = world.find(office.operator(), &format!("/v1/report?policy={policy}"));
    let compliance = &report["policies"][0]["compliance"];
    compliance["basis"] == "proposed"
        && items(&compliance["timeline"]).iter().all(|period| period["standing"] == "cancelled")
}

/// The passages in the terms of the days on which these working copies' periods begin.
fn adopted<const N: usize>(
    world: &mut World,
    office: Office,
    (policy, name): (&str, &str),
    copies: [&Field; N],
) -> BTreeSet<String> {
    let days = BTreeSet::from_iter(copies.into_iter().flat_map(|field| field.periods.keys()));
    let terms = days.into_iter().map(|day| views::terms(world, office, policy, *day));
    let binding = terms.filter(|terms| terms["standing"] != "draft");
    binding.flat_map(|terms| passages::split(&terms["payload"][name]).to_vec()).collect()
}
