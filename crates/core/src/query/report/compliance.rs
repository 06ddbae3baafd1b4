//! A policy's standing at each office, the offices' duties, and the edits that an auditor should review.

use std::collections::{BTreeMap, BTreeSet};

use jiff::civil::Date;
use serde_json::Value;

use super::offices::Offices;
use crate::base::error::Object;
use crate::base::ids::OfficeIdentity;
use crate::events::policy_terms::Policy;
use crate::model::{
    Compliance, DutyView, FlagView, KeyReplacement, OfficeDuties, PeriodView, PolicyRefusal,
    ReportDetail, SignOffRecord, UncheckedApproval,
};
use crate::policy::duties::Request;
use crate::policy::fields::{AMENDMENTS, DUE, END, OFFICES, START, SUSPENDED, TITLE, Term};
use crate::policy::{amendments, display, marks, text};
use crate::query::views::terms;
use crate::replication::log::graph::Index;
use crate::replication::log::row::{Rejection, Verdict};
use crate::replication::statement::Role;
use crate::state::approvals::What;
use crate::state::calendars::documents::edit_of;
use crate::state::policy_versions::PolicyVersions;
use crate::state::rules::adoption::{Scope, approvals_in};
use crate::state::rules::audience::Additions;
use crate::state::rules::conflicts::outdated::{self, Outdated};
use crate::state::rules::history::{self, signature};
use crate::state::rules::timelines::Adopted;
use crate::state::sign_offs::Signed;

/// The number of flags that a report lists for a policy. It keeps the newest.
const FLAGS_MAX: usize = 100;

/// One policy on a report's day.
pub(super) struct Audit<'a> {
    pub(super) scope: Scope<'a>,
    pub(super) uid: &'a str,
    pub(super) adopted: &'a Adopted<'a>,
    pub(super) versions: &'a PolicyVersions,
    pub(super) day: Date,
}

impl Audit<'_> {
    pub(super) fn compliance(&self, offices: &Offices<'_>, detail: ReportDetail) -> Compliance {
        let Self { scope, uid, adopted, day, .. } = *self;
        let (timeline, requests) = (&adopted.timeline, Request::all(adopted.content()));
        let additions = Additions::new(scope, uid, adopted);
        let mut by_office: BTreeMap<OfficeIdentity, Vec<&Signed>> = BTreeMap::new();
        for signed in
            self.versions.sign_offs.iter().filter(|signed| scope.log.is_accepted(signed.at))
        {
            by_office.entry(scope.log.origin_of(signed.at)).or_default().push(signed);
        }
        let members = Vec::from_iter(offices.members().map(|office| office.origin));
        let detailed = (detail == ReportDetail::Full).then(|| timeline.periods_among(&members));
        let mut rows = Vec::new();
        for office in offices.members() {
            let (origin, own) =
                (&office.origin, by_office.remove(&office.origin).unwrap_or_default());
            let duty = |request: &Request| self.duty(origin, &own, request, additions.day(origin));
            if timeline.ever_covers(origin) || !own.is_empty() {
                rows.push(OfficeDuties {
                    office: office.newest_key,
                    name: scope.log.name_of(&office.newest_key),
                    auditor: office.is_auditor,
                    standing: timeline.standing(origin, day),
                    timeline: match &detailed {
                        Some(common) if *common != timeline.periods(origin) => {
                            let periods = terms::timeline(adopted, &[*origin]).into_iter();
                            periods
                                .map(|period| PeriodView {
                                    changes: Vec::new(),
                                    paragraphs: Vec::new(),
                                    ..period
                                })
                                .collect()
                        }
                        _ => Vec::new(),
                    },
                    duties: requests.iter().filter(|_| !office.is_auditor).map(duty).collect(),
                    sign_offs: own.iter().map(|signed| self.record(signed, &requests)).collect(),
                });
            }
        }
        let titles = amendments::values(adopted.content(), &TITLE)
            .filter(|(from, _)| *from <= day.max(timeline.first));
        let edits = scope.edits(uid);
        Compliance {
            day: day.to_string(),
            time_zone: terms::zone_name(scope),
            title: titles
                .filter_map(|(_, title)| title.as_str())
                .last()
                .unwrap_or_default()
                .to_owned(),
            standing: timeline.standing_among(&members, day),
            content: match detail {
                ReportDetail::Full => amendments::on(adopted.content(), day),
                ReportDetail::Overview => original_terms(adopted.content(), day),
            },
            fields: detailed
                .as_ref()
                .map(|_| terms::fields(&terms::payload(adopted, day)))
                .unwrap_or_default(),
            timeline: detailed.map(|_| terms::timeline(adopted, &members)).unwrap_or_default(),
            version_numbers: match detail {
                ReportDetail::Full => self.versions.numbers(scope),
                ReportDetail::Overview => Vec::new(),
            },
            offices: rows,
            flags: self.flags(&edits),
            conflicts: self.conflicts(&edits),
            key_replacements: self.key_replacements(),
            evidence_keys: BTreeMap::new(),
            refusals: match detail {
                ReportDetail::Full => self.refusals(),
                ReportDetail::Overview => Vec::new(),
            },
            without_four_eyes: match detail {
                ReportDetail::Full => self.without_four_eyes(),
                ReportDetail::Overview => Vec::new(),
            },
        }
    }

    /// `own` are the office's accepted sign-offs, and `added` is the day on which it entered the audience.
    pub(super) fn duty(
        &self,
        origin: &OfficeIdentity,
        own: &[&Signed],
        request: &Request,
        added: Option<Date>,
    ) -> DutyView {
        let mut valid = own.iter().filter(|signed| signed.retraction.is_none());
        let signed = valid
            .find(|signed| self.versions.answers(signed, request))
            .map(|signed| self.scope.day_of(signed.at));
        let request = request.extended(added);
        DutyView {
            request: request.name(),
            due: request.due.to_string(),
            state: request.state(&self.adopted.timeline, origin, self.day, signed),
            signed: signed.map(|day| day.to_string()),
        }
    }

    fn refusals(&self) -> Vec<PolicyRefusal> {
        let mut all = Vec::new();
        for (at, statement) in &self.scope.statements(self.uid).said {
            let (version, reason) = match &statement.what {
                What::Withdrawn => (None, String::new()),
                What::Rejected { content, reason } => (Some(content.version()), reason.clone()),
                _ => continue,
            };
            all.push(PolicyRefusal { by: signature(self.scope.log, *at), version, reason });
        }
        all.sort_by_key(|refusal| (refusal.by.time, refusal.by.entry));
        all
    }

    fn without_four_eyes(&self) -> Vec<UncheckedApproval> {
        let (scope, log, graph) = (self.scope, self.scope.log, self.scope.log.graph());
        let unchecked = |approval: Index| {
            let was_valid = |setting: Index| match graph.node(setting).verdict {
                // The approving node obeyed the setting until it learned of the admin's removal.
                Verdict::Rejected(Rejection::Removed) => {
                    !log.roster().is_removed_under(graph, &graph.author(setting), &[approval])
                }
                verdict => verdict == Verdict::Accepted,
            };
            let applied = |setting| scope.precedes(setting, approval) && was_valid(setting);
            let setting = scope.calendars.approvals().four_eyes_disabled_by(graph, applied)?;
            Some(UncheckedApproval {
                by: signature(log, approval),
                disabled_by: signature(log, setting),
            })
        };
        let mut all =
            Vec::from_iter(approvals_in(&scope.statements(self.uid)).filter_map(unchecked));
        all.sort_by_key(|approval| (approval.by.time, approval.by.entry));
        all
    }

    fn key_replacements(&self) -> Vec<KeyReplacement> {
        let (log, mut all) = (self.scope.log, Vec::new());
        for (&at, &key) in log.roster().replacements() {
            if (self.scope.includes)(at) && log.roster().is_admitted(&key) {
                let (office, name) = (log.roster().identity(&key).first_key(), log.name_of(&key));
                all.push(KeyReplacement { office, name, key, by: signature(log, at) });
            }
        }
        all.sort_by_key(|replacement| (replacement.by.time, replacement.by.entry));
        all
    }

    fn record(&self, signed: &Signed, requests: &[Request]) -> SignOffRecord {
        let (log, versions) = (self.scope.log, self.versions);
        SignOffRecord {
            by: signature(log, signed.at),
            version: versions
                .signed(signed)
                .map(|position| versions.listed[position].digest.clone()),
            requests: requests
                .iter()
                .filter(|request| versions.answers(signed, request))
                .map(Request::name)
                .collect(),
            note: signed.note.clone(),
            retracted: signed.retraction.as_ref().map(|(at, _)| signature(log, *at)),
            retraction_note: signed.retraction.as_ref().and_then(|(_, note)| note.clone()),
        }
    }

    fn flags(&self, edits: &[Index]) -> Vec<FlagView> {
        let (scope, log, graph) = (self.scope, self.scope.log, self.scope.log.graph());
        let requirements = scope.calendars.settings().requirements();
        let requirements =
            Vec::from_iter(requirements.filter(|at| (scope.includes)(*at) && log.is_accepted(*at)));
        if requirements.is_empty()
            && edits.iter().all(|at| graph.author(*at) == graph.author(edits[0]))
        {
            return Vec::new();
        }
        let changes_duty = |path: &str| {
            let terms = [OFFICES.name, DUE.name, START.name, END.name, SUSPENDED.name];
            path == "status"
                || marks::removal(path).is_some()
                || Term::at(path).is_some_and(|term| terms.contains(&term.name))
        };
        let flag = |at: Index| {
            let concurrent = requirements.iter().any(|setting| log.is_concurrent(at, &[*setting]));
            let is_outsider = log.origin_of(at) != log.origin_of(edits[0])
                && !log.roster().had_role(graph, at, Role::Approver);
            let edit = (concurrent || is_outsider).then(|| edit_of(graph, at))??;
            let written =
                edit.fields.iter().filter(|(path, leaf)| leaf.is_some() || !marks::is_mark(path));
            let fields = labels(
                written.map(|(path, _)| path).filter(|path| concurrent || changes_duty(path)),
            );
            (!fields.is_empty()).then(|| FlagView { by: signature(log, at), fields, concurrent })
        };
        let published = scope.published_edits(self.uid, &self.adopted.adoption).into_iter();
        let mut flags = Vec::from_iter(published.rev().filter_map(flag).take(FLAGS_MAX));
        flags.reverse();
        flags
    }

    fn conflicts(&self, edits: &[Index]) -> Vec<String> {
        let Scope { log, calendars, includes } = self.scope;
        if edits.is_sorted_by(|a, b| self.scope.precedes(*a, *b)) {
            return Vec::new();
        }
        let mut paths = history::contested_at(log, calendars, self.uid, includes);
        paths.extend(outdated::find(self.scope, self.uid).iter().map(Outdated::path));
        labels(paths.iter())
    }
}

/// The terms, the status and a day's text, without the cost of copying amendments and documents.
fn original_terms(content: &Object, day: Date) -> Object {
    let member = |(name, value): (&String, &Value)| (name.clone(), value.clone());
    let mut brief: Object = content
        .iter()
        .filter(|(name, _)| ["@type", "status", "progress"].contains(&name.as_str()))
        .map(member)
        .collect();
    if let Some(Value::Object(terms)) = content.get(Policy::FIELD) {
        let terms = terms.iter().filter(|(name, _)| *name != AMENDMENTS.member).map(member);
        brief.insert(Policy::FIELD.into(), Value::Object(terms.collect()));
    }
    let amended = amendments::begun(content, day)
        .into_values()
        .rev()
        .find_map(|fields| fields.get(text::FIELD));
    brief.insert(
        text::FIELD.into(),
        amended.map_or_else(|| text::of(content), Value::as_str).into(),
    );
    brief
}

fn labels<'a>(paths: impl Iterator<Item = &'a String>) -> Vec<String> {
    let label = |path: &String| display::path_label(path);
    BTreeSet::from_iter(paths.filter_map(label)).into_iter().collect()
}
