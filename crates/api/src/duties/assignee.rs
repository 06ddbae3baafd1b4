//! The user or office whose duties are listed, and the rules for whose work they answer for.
//!
//! To *answer for* an edit is to get the duties that follow from it, for example when it is rejected. Users answer for their
//! own edits, and operators for those whose authors cannot act. `own_keys` are this office's current and former signing keys:
//! "ana" at another office is a different person.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fasti_base::ids::OfficeId;
use fasti_base::person::PersonRole;
use fasti_model::command::{OverruledValue, Overruling, SignatureView};
use fasti_query::Viewer;

/// The user or office whose duties are listed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assignee {
    pub(crate) viewer: Viewer,
    /// The user's current and former author names. Empty for the whole office.
    pub(crate) authors: Vec<String>,
    /// The role of each enabled user, by their author names.
    pub(crate) roles: Arc<BTreeMap<String, PersonRole>>,
    /// Whether the list has the office's sign-offs.
    pub(crate) signs_off: bool,
    /// The IDs of dismissed rejections.
    pub(crate) dismissed: Vec<String>,
}

impl Assignee {
    /// The whole office, including conflicts in private events.
    pub fn office() -> Self {
        Self {
            viewer: Viewer::Office,
            authors: Vec::new(),
            roles: Arc::default(),
            signs_off: true,
            dismissed: Vec::new(),
        }
    }

    /// The whole office, without the details of private events.
    pub fn public() -> Self {
        Self { viewer: Viewer::Public(PersonRole::Operator), ..Self::office() }
    }

    /// Whether the assignee made this entry, under any of their author names.
    pub(super) fn is_signer(&self, by: &SignatureView, own_keys: &BTreeSet<OfficeId>) -> bool {
        let has_own_name = by.person.as_ref().is_some_and(|name| self.authors.contains(name));
        has_own_name && own_keys.contains(&by.office)
    }

    /// Whether some of a policy's authors are at this office, and the assignee answers for them.
    pub(super) fn answers_for_any(
        &self,
        authors: &[SignatureView],
        own_keys: &BTreeSet<OfficeId>,
    ) -> bool {
        let local = authors.iter().filter(|by| own_keys.contains(&by.office));
        let names = Vec::from_iter(local.map(|by| by.person.clone()));
        !names.is_empty() && self.answers_for(&names, PersonRole::Editor)
    }

    /// The values that `edit` overruled and the assignee answers for. An operator who overruled a program needs no notice of that.
    pub(super) fn overruled_values(
        &self,
        edit: &Overruling,
        own_keys: &BTreeSet<OfficeId>,
    ) -> Vec<OverruledValue> {
        if self.is_signer(&edit.by, own_keys) {
            return Vec::new();
        }

        let mut values = edit.values.clone();
        values.retain(|OverruledValue { by, .. }| {
            own_keys.contains(&by.office)
                && self.answers_for(std::slice::from_ref(&by.person), PersonRole::Editor)
        });
        values
    }

    /// Whether the assignee answers for edits by these local authors. Operators answer for programs, for departed users,
    /// and for users who lack the role that the duty needs.
    /// An author of `None` has no user name, like the node's token.
    pub(super) fn answers_for(&self, authors: &[Option<String>], needed: PersonRole) -> bool {
        let is_whole_office = self.authors.is_empty();
        let names = || authors.iter().flatten();
        if is_whole_office || names().any(|name| self.authors.contains(name)) {
            return true;
        }

        let can_act = |name: &String| self.roles.get(name).is_some_and(|role| *role >= needed);
        self.viewer.role() == PersonRole::Operator && !names().any(can_act)
    }
}
