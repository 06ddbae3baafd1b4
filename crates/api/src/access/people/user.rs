//! One stored user, and an operator's change to them. [`User`] is stored as JSON, so its field names must not change.

use std::collections::BTreeSet;

use fasti_base::account::Account;
use fasti_base::person::PersonRole;
use fasti_events::address;
use fasti_model::command::SeenFields;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{AppPassword, EACH_MAX, Proof, now};
use crate::access::chosen::ChosenPassword;
use crate::access::last_use::LastUse;
use crate::http::json::nullable;

/// An operator's change to a user. Absent fields stay as they are.
#[derive(Default, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "EditUserBody")]
pub(crate) struct UserEdit {
    pub(crate) role: Option<PersonRole>,
    /// The new name for signing in. The user keeps their events, passwords and earlier addresses.
    #[schemars(length(min = 1, max = 64))]
    pub(crate) name: Option<String>,
    /// Replaces the user's mail addresses. The first is the primary one.
    #[schemars(length(max = EACH_MAX))]
    pub(crate) addresses: Option<Vec<String>>,
    /// Accept addresses that another user has or had. The meetings at those addresses, including private ones, pass to this user.
    #[serde(default)]
    pub(crate) reuse_addresses: bool,
    /// Disabling revokes all of the user's credentials and refuses single sign-on. Enabling restores no credentials.
    pub(crate) disabled: Option<bool>,
    /// The time at which the user is disabled automatically (Unix milliseconds). Null removes it.
    #[serde(default, deserialize_with = "nullable")]
    pub(crate) expires: Option<Option<i64>>,
    /// Whether the user is responsible for the office's sign-offs. Requires at least the role editor.
    pub(crate) responsible: Option<bool>,
    /// A precondition on these fields.
    #[serde(default)]
    pub(crate) seen: SeenFields,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct User {
    /// The name for signing in.
    #[serde(default)]
    pub(crate) name: String,
    /// The names to which their changes are attributed, and their assigned addresses. The core gets a copy.
    #[serde(default)]
    pub(crate) account: Account,
    /// Addresses that are no longer assigned, latest first. Reports still search for them.
    #[serde(default)]
    pub(super) former_addresses: Vec<String>,
    /// The time of disabling. Use [`Self::is_disabled`] to decide on access.
    pub(super) disabled: Option<i64>,
    /// The time from which the user counts as disabled.
    pub(crate) expires: Option<i64>,
    #[serde(default)]
    pub(crate) last_used: LastUse,
    /// The IDs of the subscriptions whose targets this user set, and of the users whose passwords they saw. Oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) set_up: Vec<String>,
    /// The time of removal.
    pub(crate) removed: Option<i64>,
    /// Whether single sign-on with the same subject restores this removed user.
    #[serde(default)]
    pub(super) may_return: bool,
    /// Whether single sign-on refuses this removed user, until an operator enables them.
    #[serde(default)]
    pub(crate) is_barred: bool,
    /// Whether this removed user was erased after the restored backup, and is about to be deleted again.
    #[serde(default)]
    pub(super) is_erased: bool,
    pub(crate) role: PersonRole,
    /// The time of creation. All times here are Unix milliseconds.
    pub(crate) added: i64,
    pub(crate) passwords: Vec<AppPassword>,
    /// The password for the web UI, if the user has chosen one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) chosen: Option<ChosenPassword>,
    /// `None` for a user whom an operator added.
    pub(crate) signs_on: Option<SignsOn>,
    /// The IDs of the calendars that they have hidden from their apps.
    #[serde(default)]
    pub(super) hidden: BTreeSet<String>,
    /// The IDs of the messages that they have deleted from their scheduling inbox.
    #[serde(default)]
    pub(super) dismissed: BTreeSet<String>,
    /// Whether their calendar apps get only their own events and the office's policies.
    #[serde(default)]
    pub(super) syncs_only_mine: bool,
    /// Whether the office's sign-offs are their duty.
    #[serde(default)]
    pub(crate) responsible: bool,
    /// The IDs of the rejections that they have dismissed.
    #[serde(default)]
    pub(super) dismissed_duties: Vec<String>,
}

impl User {
    /// The fields that an edit can set, as the API returns them.
    pub(super) fn editable_fields(&self) -> Value {
        json!({
            "name": self.name,
            "role": self.role,
            "addresses": self.account.addresses,
            "disabled": self.is_disabled(),
            "expires": self.expires,
            "responsible": self.responsible,
        })
    }

    pub(super) fn new(
        role: PersonRole,
        passwords: Vec<AppPassword>,
        signs_on: Option<SignsOn>,
    ) -> Self {
        Self { role, added: now(), passwords, signs_on, ..Self::default() }
    }

    /// The user's current and former addresses.
    pub(crate) fn all_addresses(&self, office: &str) -> Vec<String> {
        [address::of_account(&self.account, office), self.former_addresses.clone()].concat()
    }

    /// Identifies the user in messages and the audit log.
    pub(crate) fn label(&self) -> String {
        let state = if self.removed.is_some() { "removed " } else { "" };
        format!("{state}user {:?} (ID {})", self.name, self.account.id())
    }

    /// Whether an operator disabled the user, or the account has expired.
    pub(crate) fn is_disabled(&self) -> bool {
        self.disabled.is_some() || self.expires.is_some_and(|end| end <= now())
    }

    pub(crate) fn has_chosen_password(&self) -> bool {
        self.chosen.is_some()
    }

    pub(super) fn has_subject(&self, subject: &str) -> bool {
        self.signs_on.as_ref().is_some_and(|sign_on| sign_on.subject == subject)
    }

    pub(super) fn accepts(&self, proof: &Proof) -> bool {
        match proof {
            Proof::Password(shown) => self.passwords.iter().any(|password| password.matches(shown)),
            Proof::Chosen { salt } => {
                self.chosen.as_ref().is_some_and(|chosen| chosen.salt == *salt)
            }
            Proof::Subject(subject) => self.has_subject(subject),
        }
    }
}

/// A user's link to single sign-on.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SignsOn {
    /// See [`crate::access::identity::Identity`].
    pub(super) subject: String,
    /// The time of their last sign-on.
    pub(crate) last: i64,
}
