//! A policy as the network's Automerge document shows it: its adopted version, and the losing values of its conflicts.
//!
//! Nothing here depends on the office or the day, and offices keep the names under which the policy stores them.
//!
//! Only a policy that was published without approvals can have conflicts here. For each side of one, this builds the policy as it
//! would be if that side won. The values in which it then differs from the shown policy become the rivals.

use std::collections::BTreeSet;

use fasti_base::error::Object;
use fasti_events::event::{self, Flat};
use fasti_events::status::Status;
use fasti_events::time_fields::{self, FIRST_DAY, LAST_DAY};
use fasti_model::PolicyStage;
use fasti_policy::fields::{AMENDMENTS, MEETING};
use fasti_policy::selection::covers;
use fasti_policy::{self as policy, amendments, text};
use fasti_replication::log::graph::Index;
use fasti_state::calendars::working_copy::WorkingCopy;
use fasti_state::rules::adoption::Scope;
use fasti_state::rules::conflicts::{nested, sides};
use fasti_state::rules::history;
use fasti_state::rules::record::PolicyRecord;
use serde_json::{Value, json};

/// The limit on the conflicting fields of one policy whose values are listed.
const CONFLICTS_MAX: usize = 256;

/// A policy's adopted version.
pub struct AdoptedPolicy {
    /// `terms`, `amendments` and `status`.
    pub members: Object,
    /// Each losing value, with the keys that lead to the value which shows.
    pub rivals: Vec<(Vec<String>, Value)>,
}

/// The merge of the edits that took effect without an approval.
struct Published<'a> {
    /// Only those edits.
    scope: Scope<'a>,
    uid: &'a str,
    fields: Flat,
    /// The fields whose concurrent values do not merge.
    contested: BTreeSet<String>,
}

/// `None` for a draft, a first proposal or an ordinary event.
pub fn adopted(scope: Scope<'_>, uid: &str) -> Option<AdoptedPolicy> {
    let record = PolicyRecord::at(scope, uid, scope.state.calendars.today());
    let is_revoked = record.stage() == PolicyStage::Revoked;

    // An approval signs one content, which has no conflicts.
    if !record.lifecycle.was_only_published() {
        let members = members(uid, record.adopted()?.content(), is_revoked)?;
        return Some(AdoptedPolicy { members, rivals: Vec::new() });
    }

    // Edits that await a first approval are held back.
    let held_back = record.lifecycle.held_back().clone();
    let is_published = |at: Index| (scope.includes)(at) && !held_back.contains(&at);
    let published = Published::merge(Scope { includes: &is_published, ..scope }, uid)?;

    // Without pending edits, that merge is the working copy, which the record would merge again.
    let record = match held_back.is_empty() {
        true => {
            record.with_working(WorkingCopy::without_etag(uid, event::unflatten(&published.fields)))
        }
        false => record,
    };
    let shown = members(uid, record.adopted()?.content(), is_revoked)?;

    let mut rivals = Vec::new();
    published.each_alternative(|fields| {
        if let Some(other) = members(uid, &event::unflatten(&fields), is_revoked) {
            collect_differences(&shown, &other, &[], &mut rivals);
        }
    });
    Some(AdoptedPolicy { members: shown, rivals })
}

impl<'a> Published<'a> {
    fn merge(scope: Scope<'a>, uid: &'a str) -> Option<Self> {
        let documents = scope.state.calendars.documents();
        let (values, contested) =
            documents.merge_of(scope.state.log.graph(), uid, |at| scope.counts(at))?;
        Some(Self { scope, uid, fields: history::visible(values), contested })
    }

    /// Visits the fields that result if one conflict is decided for one of its sides.
    fn each_alternative(&self, mut visit: impl FnMut(Flat)) {
        self.each_field_side(&mut visit);
        if self.contested.iter().any(|path| time_fields::is_of_series(path)) {
            self.other_days().into_iter().for_each(&mut visit);
        }
        if !self.contested.is_empty() || self.has_value_with_members() {
            self.each_nested_side(&mut visit);
        }
    }

    /// The conflicts between values of one field.
    fn each_field_side(&self, visit: &mut impl FnMut(Flat)) {
        // The rest of a policy's schedule follows from its days.
        let is_term =
            |path: &str| !time_fields::is_of_series(path) || [FIRST_DAY, LAST_DAY].contains(&path);
        let paths = self.contested.iter().filter(|path| is_term(path));
        for path in paths.filter(|path| self.fields.contains_key(*path)).take(CONFLICTS_MAX) {
            let values = sides::within(self.scope, self.uid, path).into_iter();
            for value in values.filter_map(|(_, value)| value) {
                let mut fields = self.fields.clone();
                fields.insert(path.clone(), value);
                visit(fields);
            }
        }
    }

    /// The conflicts between a plain value and an object in one field, such as `5000` and `{"amount": 100}`.
    fn each_nested_side(&self, visit: &mut impl FnMut(Flat)) {
        for conflict in nested::find(self.scope, self.uid).into_iter().take(CONFLICTS_MAX) {
            let sides = conflict.sides(self.scope, self.uid).into_iter();
            for value in sides.filter_map(|(_, value)| value) {
                let mut fields = self.fields.clone();
                fields.retain(|path, _| !covers(&conflict.path, path));
                fields.insert(conflict.path.clone(), value);
                visit(fields);
            }
        }
    }

    /// The policy with the first and last day of each side of a conflict about its schedule.
    fn other_days(&self) -> Vec<Flat> {
        let Self { scope, uid, .. } = *self;
        let graph = scope.state.log.graph();
        let documents = scope.state.calendars.documents();

        let schedule = documents.schedule_among(graph, uid, |at| scope.counts(at));
        let sides = documents.rules(graph).heads(schedule.clash("").writers);

        let with_days_of = |head: Index| {
            let side = scope.fields(uid, |at| !scope.state.log.is_concurrent(at, &[head]))?;
            let mut fields = self.fields.clone();
            for path in [FIRST_DAY, LAST_DAY] {
                fields.extend(side.get(path).map(|day| (path.to_owned(), day.clone())));
            }
            Some(fields)
        };
        sides.into_iter().filter_map(with_days_of).collect()
    }

    /// Whether a field has both a value and fields below it, such as `budget` and `budget/amount`.
    fn has_value_with_members(&self) -> bool {
        self.fields.keys().any(|path| {
            let mut parents = path.match_indices('/').map(|(end, _)| &path[..end]);
            parents.any(|parent| self.fields.contains_key(parent))
        })
    }
}

/// A version in the document's shape.
fn members(uid: &str, content: &Object, is_revoked: bool) -> Option<Object> {
    policy::id_in(uid, content)?;

    let mut terms = policy::published(content)?;
    terms.shift_remove(AMENDMENTS.name);
    // An editor that is bound to a missing text would save nothing.
    terms.entry(text::FIELD).or_insert_with(|| json!(""));

    let mut amendments = Object::new();
    for (day, fields) in amendments::all(content) {
        amendments.insert(day.to_string(), policy::amended_fields(fields).into());
    }

    let status = match (is_revoked, Status::has_cancellation(content)) {
        (true, _) => "revoked",
        (false, true) => "cancelled",
        (false, false) => "active",
    };

    let mut members = Object::from_iter([
        ("terms".to_owned(), terms.into()),
        ("amendments".to_owned(), amendments.into()),
        ("status".to_owned(), status.into()),
    ]);
    members.values_mut().for_each(use_line_feeds);
    Some(members)
}

/// Editors such as CodeMirror count CRLF as one character, and would then splice at the wrong place.
fn use_line_feeds(value: &mut Value) {
    match value {
        Value::String(text) if text.contains('\r') => {
            *text = text.replace("\r\n", "\n").replace('\r', "\n");
        }
        Value::Array(items) => items.iter_mut().for_each(use_line_feeds),
        Value::Object(members) => members.values_mut().for_each(use_line_feeds),
        _ => {}
    }
}

/// Adds the values in which `other` differs. Automerge cannot show a missing value as a side of a conflict.
fn collect_differences(
    shown: &Object,
    other: &Object,
    path: &[String],
    rivals: &mut Vec<(Vec<String>, Value)>,
) {
    for (key, value) in shown {
        let Some(rival) = other.get(key).filter(|rival| *rival != value) else { continue };
        let path = [path, std::slice::from_ref(key)].concat();

        match (value, rival) {
            // A meeting is one value, although it is an object.
            (Value::Object(inner), Value::Object(other_inner)) if key != MEETING.name => {
                collect_differences(inner, other_inner, &path, rivals);
            }
            _ => rivals.push((path, rival.clone())),
        }
    }
}
