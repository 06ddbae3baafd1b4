//! Warns if a write without a base replaces, reinstates or discards a change that another user wrote.
//!
//! A write has no base if nothing shows which version its author saw: it has neither `If-Match` nor `fasti:base`. For example,
//! Ann raises a policy's limit, and a program then publishes its whole record with the old limit. The write succeeds, but its
//! response warns that it overwrote another user's change.
//!
//! A change that awaits approval replaces no adopted value yet, and asking to replace one is its purpose. So it gets the warning
//! only if it is a *resend*: it brings back a value that its author had sent before the other user's change.
//!
//! [`Writer::overwrites`] takes three steps, on both the adopted version and the working copy:
//!
//! 1. List the values that the request replaced in either one.
//! 2. Keep those that another user wrote ([`authors`]), unless the request only proposes a new value for them.
//! 3. Write one warning for each office and kind of loss.

mod authors;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use fasti_base::actor::Actor;
use fasti_base::mutation::{Mutation, is};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::event::{self, FieldEdits, Flat, Leaf, LeafExt as _};
use fasti_events::status::Status;
use fasti_events::time_fields::{FIRST_DAY, LAST_DAY, OPEN_END};
use fasti_model::report_rules::Ignoring;
use fasti_policy::effects::{Facts, Named};
use fasti_policy::fields::{SUSPENDED, TITLE};
use fasti_policy::{STATUS, amendments, marks, selection, text};
use fasti_replication::log::graph::Index;
use fasti_state::approvals::substance;
use fasti_state::rules::adoption::Scope;
use fasti_state::snapshot::Snapshot;

use self::authors::{EarlierEdits, is_authored, is_by_actor};

/// The number of fields that a warning names.
const LABELS_MAX: usize = 10;

/// The author of a request without a base.
pub(super) struct Writer {
    actor: Actor,
    /// The index of the request's first entry. All lower indexes are from before the request.
    first_new: Index,
    /// The stored values of the edited fields, if the actor wrote them. They need no search of the history.
    own_values: Flat,
}

/// The overwritten changes of one policy.
#[derive(Default)]
pub(super) struct Overwrites {
    /// The warnings omit values and users' names, because a retry gets the stored warnings even after an erasure.
    pub(super) warnings: Vec<Warning>,
    /// The parts of the policy that the warnings name, with the keys of [`selection`].
    pub(super) parts: BTreeSet<String>,
}

/// What becomes of a replaced value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Loss {
    /// The write replaces the adopted value at once.
    Immediate,
    /// The replaced value was itself awaiting approval.
    Pending,
    /// It stays in force until the write is approved.
    IfApproved,
}

/// A value that the request replaced.
struct Replaced {
    path: String,
    /// `None` if the field was absent.
    value: Option<Leaf>,
    loss: Loss,
    replacement: Replacement,
}

/// What takes the place of a replaced value.
enum Replacement {
    /// A value, or `None` to remove the field.
    Value(Option<Leaf>),
    /// The undated stay of a whole record, which ends the stay that applies today.
    RepeatedStay,
}

/// The overwritten changes that share a warning. Warnings are listed in the order of these fields.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    loss: Loss,
    /// The name of the office at which the changes were made.
    office: String,
}

impl Writer {
    /// Call it before the request's first entry about the policy.
    pub(super) fn new(scope: Scope<'_>, actor: &Actor, uid: &str, edits: &FieldEdits) -> Self {
        let graph = scope.state.log.graph();
        let documents = scope.state.calendars.documents();

        let mut own_values = Flat::new();
        for path in edits.keys() {
            let Some(stored) = documents.values(graph, uid, path).pop() else { continue };
            let Some(at) = graph.index_by_prefix(&stored.by) else { continue };
            if is_by_actor(scope, actor, at) && is_authored(scope, uid, at) {
                own_values.insert(path.clone(), stored.leaf);
            }
        }
        Self { actor: actor.clone(), first_new: graph.len(), own_values }
    }

    /// Finds the other users' changes that the request overwrote, given the policy before and after the request.
    pub(super) fn overwrites(
        &self,
        scope: Scope<'_>,
        uid: &str,
        before: &Snapshot,
        after: &Snapshot,
        named: &Named,
    ) -> Overwrites {
        let id = &before.adopted.id;
        let earlier = OnceCell::new();
        let mut labels: BTreeMap<Group, BTreeSet<String>> = BTreeMap::new();
        let mut parts = BTreeSet::new();

        let replaced = self.replaced(scope, before, after, named);
        for Replaced { path, value, loss, replacement } in replaced {
            let text = value.as_ref().and_then(Leaf::as_str);
            let is_default_title = path == TITLE.name && text == Some(id);
            if is_default_title || is(Mutation::OverwriteSilently) {
                continue;
            }

            let earlier =
                earlier.get_or_init(|| EarlierEdits::list(scope, uid, &self.actor, self.first_new));
            let Some(edit) = earlier.by_other_user(&path, value.as_ref()) else { continue };
            let Some(part) = selection::key_of(&path) else { continue };
            if loss == Loss::IfApproved
                && let Replacement::Value(new) = &replacement
            {
                let mut paths = [path.clone()].into_iter().chain(original_path(before, &path));
                let is_resend =
                    paths.any(|path| earlier.was_sent_before(edit, &path, new.as_ref()));
                if !is_resend {
                    continue;
                }
            }

            let office = scope.state.log.current_name(&scope.state.log.origin_of(edit).first_key());
            labels.entry(Group { loss, office }).or_default().insert(label(&part, path, text));
            parts.insert(part);
        }

        let warnings = labels.into_iter().map(|(group, labels)| group.warning(id, labels));
        Overwrites { warnings: warnings.collect(), parts }
    }

    /// Returns the values that the request replaced in the working copy or in the adopted version.
    fn replaced(
        &self,
        scope: Scope<'_>,
        before: &Snapshot,
        after: &Snapshot,
        named: &Named,
    ) -> Vec<Replaced> {
        let old_adopted = fields_of(&before.adopted);
        let new_adopted = fields_of(&after.adopted);
        let old_pending = before.pending.as_ref().map(fields_of);
        let new_pending = after.pending.as_ref().map(fields_of);
        let old_working = old_pending.as_ref().unwrap_or(&old_adopted);
        let new_working = new_pending.as_ref().unwrap_or(&new_adopted);

        // A *stay* is an amendment that suspends the policy, or ends its suspension.
        let today = scope.state.calendars.today();
        let stay_days = amendments::values(&before.adopted.content, &SUSPENDED).map(|(day, _)| day);
        let current_stay_day = stay_days.filter(|day| *day <= today).last();
        let todays_stay = amendments::path_in(today, SUSPENDED.name);

        let mut replaced = Vec::new();
        for mut path in changed_terms(old_working, new_working) {
            let old = old_working.get(&path);
            if self.own_values.get(&path).is_some_and(|own| old == Some(own)) {
                continue;
            }

            let loss = if old != old_adopted.get(&path) {
                Loss::Pending
            } else if old == new_adopted.get(&path) {
                Loss::IfApproved
            } else {
                Loss::Immediate
            };

            // A stay from today replaces no stored value, but ends the stay that began earlier.
            let ends_stay = named.repeats_stay() && path == todays_stay && old.is_none();
            let mut replacement = Replacement::Value(new_working.get(&path).cloned());
            if ends_stay && let Some(day) = current_stay_day {
                path = amendments::path_in(day, SUSPENDED.name);
                replacement = Replacement::RepeatedStay;
            }
            let value = old_working.get(&path).cloned();
            replaced.push(Replaced { path, value, loss, replacement });
        }

        // The working copy does not show an adopted value that has a pending change.
        for path in changed_terms(&old_adopted, &new_adopted) {
            let Some(adopted) = old_adopted.get(&path) else { continue };
            if old_working.get(&path) != Some(adopted) {
                let value = Some(adopted.clone());
                let replacement = Replacement::Value(new_adopted.get(&path).cloned());
                replaced.push(Replaced { path, value, loss: Loss::Immediate, replacement });
            }
        }
        replaced
    }
}

impl Group {
    /// `id` is the policy's ID, and `labels` name the overwritten fields.
    fn warning(self, id: &str, labels: BTreeSet<String>) -> Warning {
        let Self { loss, office } = self;
        let condition = if loss == Loss::IfApproved { "if approved, " } else { "" };
        let state = if loss == Loss::Pending { "pending " } else { "" };

        let omitted = labels.len().saturating_sub(LABELS_MAX);
        let mut listed = Vec::from_iter(labels.into_iter().take(LABELS_MAX));
        if omitted > 0 {
            listed.push(format!("and {omitted} more"));
        }
        let labels = listed.join(", ");

        Warning::new(
            WarningKind::Overwritten,
            format!(
                "{condition}this overwrites another user's {state}change to {id:?}, made at {office}: {labels}; to keep such changes, send If-Match or the record's fasti:base"
            ),
        )
    }
}

/// The name that a warning gives an overwritten change. `part` is the [`selection`] key of `path`.
fn label(part: &str, path: String, overwritten: Option<&str>) -> String {
    if part != STATUS {
        let (_, label) = selection::describe(part, &[path]);
        return label.replace("fasti:event/", "Event ");
    }
    match overwritten {
        Some(Status::CANCELED) => "Cancellation".to_owned(),
        _ => "Reinstatement".to_owned(),
    }
}

/// For a field of an amendment, its path in the original terms. A resend of those corrects the amendment that is in force.
fn original_path(policy: &Snapshot, path: &str) -> Option<String> {
    let (_, name) = amendments::locate(path).filter(|(day, _)| *day != amendments::ORIGINAL)?;
    let mut paths = fields_of(&policy.adopted).into_keys();
    paths.find(|other| amendments::locate(other) == Some((amendments::ORIGINAL, name)))
}

fn fields_of(version: &Facts) -> Flat {
    substance(&version.content, Ignoring::Responses).unwrap_or_default()
}

/// The paths in which two versions differ, without those that only follow from others or are spelled differently.
fn changed_terms(old: &Flat, new: &Flat) -> Vec<String> {
    let edits = event::replace(old, new);

    let mut paths = Vec::new();
    for path in edits.keys().filter(|path| is_own_change(path, &edits)) {
        let is_respelled = match (old.get(path), new.get(path)) {
            (Some(old), Some(new)) => old.means(new),
            _ => false,
        };
        if !is_respelled {
            paths.push(path.clone());
        }
    }
    paths
}

/// Whether the edit at `path` changes a term, and does not merely follow from the other `edits`.
fn is_own_change(path: &str, edits: &FieldEdits) -> bool {
    match path {
        FIRST_DAY | LAST_DAY => true,
        // The payload duplicates the policy's text.
        text::COPY_PATH => !edits.contains_key(text::FIELD),
        _ if marks::is_bookkeeping(path) || OPEN_END.contains(&path) => false,
        _ => match selection::key_of(path) {
            Some(part) if part == STATUS => Status::FIELDS.contains(&path),
            // The rest of the schedule follows from the days.
            part if part == selection::key_of(FIRST_DAY) => {
                !edits.contains_key(FIRST_DAY) && !edits.contains_key(LAST_DAY)
            }
            Some(_) => amendments::is_substantive(path),
            None => false,
        },
    }
}
