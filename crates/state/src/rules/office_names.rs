//! Resolves the offices in audiences, stays and queries. A former name or a closed office still resolves.
//!
//! An office can change its name and its key, but keeps its [`OfficeIdentity`].

use std::collections::BTreeSet;

use fasti_base::error::{CommandError, Object, invalid};
use fasti_base::ids::{OfficeId, OfficeIdentity};
use fasti_base::warning::{Warning, WarningKind};
use fasti_events::policy_terms::office_keys;
use fasti_policy::fields::{ADD, AMENDMENTS, OFFICES, SUSPENDED};
use fasti_replication::replica::Replica;
use fasti_replication::statement::{Amend, Statement};
use serde_json::Value;

use super::names;

/// The office that a user named.
pub struct NamedOffice {
    /// It stays the same when the office's key is replaced.
    pub identity: OfficeIdentity,
    /// Whether no member has that name today.
    pub is_former_name: bool,
}

/// The office with a current or earlier key or name. A member's current name wins. `path` names the input in errors.
pub fn resolve(log: &Replica, path: &str, name: &str) -> Result<NamedOffice, CommandError> {
    let roster = log.roster();
    let members = roster.members().iter().flat_map(|(key, member)| {
        roster.office_keys(key).into_iter().map(move |key| (key, &*member.name))
    });

    let keys: Vec<OfficeId> = match name.parse().ok().filter(|key| roster.known(key).is_some()) {
        Some(key) => vec![key],
        None => names::offices(members, name),
    };
    let is_former_name = keys.is_empty();
    let keys = if is_former_name { formerly_named(log, name) } else { keys };

    let found = BTreeSet::from_iter(keys.iter().map(|key| roster.identity(key)));
    let problem = match Vec::from_iter(&found)[..] {
        [&identity] => return Ok(NamedOffice { identity, is_former_name }),
        [] => {
            let members = roster.members_in_use().map(|(_, member)| &*member.name);
            format!("no member office is named {name:?}; {}", names::office_choices(members, name))
        }
        _ if is_former_name => {
            let keys = found.iter().map(|office| office.first_key());
            let choices =
                Vec::from_iter(keys.map(|key| format!("{:?} ({key})", log.current_name(&key))));
            format!(
                "several offices were named {name:?}; use a current name or a key: {}",
                choices.join(", ")
            )
        }
        _ => format!("several offices are named {name:?}; use a key"),
    };
    Err(invalid(path, problem))
}

/// A warning for each former name or closed office in a write's audiences and stays. `terms` has the members of `fasti:policy`.
pub fn warnings(log: &Replica, terms: &Object) -> Vec<Warning> {
    let amendments = terms.get(AMENDMENTS.member).and_then(Value::as_object).into_iter().flatten();
    let amended_lists = amendments
        .flat_map(|(_, fields)| [OFFICES.name, SUSPENDED.name].map(|name| fields.get(name)));
    let original_lists = [OFFICES.member, SUSPENDED.member].map(|member| terms.get(member));

    let mut names = BTreeSet::new();
    for list in amended_lists.chain(original_lists) {
        let list = list.map(|list| list[0].get(ADD).unwrap_or(list));
        let Some(Value::Array(offices)) = list else { continue };
        names.extend(offices.iter().filter_map(Value::as_str));
    }
    names.into_iter().filter_map(|name| warning(log, name)).collect()
}

/// `None` for a member's current name, and for a name that does not resolve.
fn warning(log: &Replica, name: &str) -> Option<Warning> {
    let office = resolve(log, "", name).ok()?;
    let key = log.roster().current_key(&office.identity.first_key());

    match log.roster().member(&key) {
        None => Some(Warning::new(
            WarningKind::Name,
            format!(
                "the office {name:?} was removed from the network; it stays listed, but receives nothing"
            ),
        )),
        Some(member) if office.is_former_name => Some(Warning::new(
            WarningKind::Name,
            format!("the office {name:?} was renamed, and is now {:?}", member.name),
        )),
        Some(_) => None,
    }
}

/// An office's current name, by its first key. A removed office is marked if a member now has its name.
pub fn distinct_name(log: &Replica, office: &OfficeId) -> Option<String> {
    let name = Some(log.current_name(office)).filter(|name| !name.is_empty())?;
    let roster = log.roster();
    if roster.member(&roster.current_key(office)).is_some() {
        return Some(name);
    }

    let has_namesake = roster.members_in_use().any(|(_, member)| member.name == name);
    Some(if has_namesake { format!("{name} (removed)") } else { name })
}

/// Whether a new audience or stay equals the stored one, or lists the same offices under a former name.
pub fn is_repeat(log: &Replica, stored: &Value, new: &Value) -> bool {
    let has_former_name = |office: &Value| {
        let key = office["office"].as_str().and_then(|key| key.parse::<OfficeId>().ok());
        key.is_some_and(|key| office["name"] != log.current_name(&key))
    };
    if stored == new {
        return true;
    }
    new.as_array().is_some_and(|offices| offices.iter().any(has_former_name))
        && office_keys(stored) == office_keys(new)
}

/// The keys that were admitted under a name, or were given it later.
fn formerly_named(log: &Replica, name: &str) -> Vec<OfficeId> {
    let admitted = log.roster().offices().copied().filter(|key| log.address_name_of(key) == name);

    let mut renamed = Vec::new();
    for (at, statement) in log.membership().statements() {
        let Statement::Amend(Amend { office, name: Some(given), .. }) = statement else { continue };
        if given == name && log.is_accepted(*at) {
            renamed.push(*office);
        }
    }

    admitted.chain(renamed).filter(|key| log.roster().is_admitted(key)).collect()
}
