//! The access that a restore brings back, which may have been revoked since the backup.
//!
//! `fasti restore` prints this [`BackupContents`], and records it in the audit log, so that the operator can revoke such access again. Each kind
//! is one line, such as `users  2: ana (editor), ben (reader, disabled)`.

use std::collections::BTreeMap;

use anyhow::Context as _;
use fasti_api::Record;
use fasti_base::ids::OfficeId;
use fasti_base::person::PersonRole;
use fasti_runtime::folder::settings;
use fasti_store::{Contents, Store};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::cli::print::{self, Cell};

/// One sort of access: each item has an identifier and one detail. None of it is secret.
struct Group {
    label: &'static str,
    fields: FieldNames,
    items: Vec<ListedItem>,
}

/// The names of an item's two values, in the stored setting and in the JSON output.
struct FieldNames {
    id: &'static str,
    detail: &'static str,
}

struct ListedItem {
    id: String,
    detail: String,
    /// Why the user or token has no access: `disabled` or `expired`.
    state: Option<&'static str>,
}

impl ListedItem {
    fn active(id: String, detail: String) -> Self {
        Self { id, detail, state: None }
    }
}

/// The offices, users, tokens, feeds and subscriptions in a backup.
pub(super) struct BackupContents([Group; 5]);

impl BackupContents {
    pub(super) fn of(store: &Store, offices: Vec<(String, OfficeId)>) -> anyhow::Result<Self> {
        let subscriptions = fasti_outbox::subscriptions(store)?
            .into_iter()
            .map(|system| ListedItem::active(system.name, system.target.scheme().to_owned()));
        let offices =
            offices.into_iter().map(|(name, key)| ListedItem::active(name, key.to_string()));
        Ok(Self([
            Group::of_setting(store, settings::USERS, FieldNames { id: "name", detail: "role" })?,
            Group::of_setting(store, settings::TOKENS, FieldNames { id: "name", detail: "scope" })?,
            Group::of_setting(store, settings::FEEDS, FieldNames { id: "id", detail: "calendar" })?,
            Group {
                label: "subscriptions",
                fields: FieldNames { id: "name", detail: "scheme" },
                items: subscriptions.collect(),
            },
            Group {
                label: "offices",
                fields: FieldNames { id: "name", detail: "key" },
                items: offices.collect(),
            },
        ]))
    }

    /// Whether the restored office was its network's only one.
    pub(super) fn has_one_office(&self) -> bool {
        let [.., offices] = &self.0;
        offices.items.len() == 1
    }

    /// Adds a list for each group to the output of `--json`.
    pub(super) fn add_to(&self, facts: &mut Value) {
        for Group { label, fields, items } in &self.0 {
            let item = |ListedItem { id, detail, state }: &ListedItem| {
                let mut item = json!({ (fields.id): id, (fields.detail): detail });
                if let Some(state) = state {
                    item["state"] = json!(state);
                }
                item
            };
            facts[*label] = items.iter().map(item).collect();
        }
    }

    pub(super) fn cells(&self) -> impl Iterator<Item = (&'static str, Cell)> {
        self.0.iter().map(|group| (group.label, print::cell(group.summary())))
    }

    pub(super) fn audit_record(&self, backup: &Contents) -> Record {
        let groups = self.0.each_ref().map(|group| format!("{} {}", group.label, group.summary()));
        let taken = Timestamp::from_millisecond(backup.head.time).unwrap_or_default();
        Record {
            time: Timestamp::now().strftime("%Y-%m-%dT%H:%M:%S%.3fZ").to_string(),
            person: None,
            role: Some(PersonRole::Operator),
            from: "local".into(),
            request: "fasti restore".into(),
            did: format!(
                "restored backup {} of {taken}; {}",
                hex::encode(&backup.sha256[..8]),
                groups.join("; ")
            ),
            status: 200,
            refused: None,
            unrecorded: 0,
        }
    }
}

impl Group {
    /// Reads a stored setting that maps keys to users, tokens or feeds. `fields` names the two members to show.
    fn of_setting(store: &Store, label: &'static str, fields: FieldNames) -> anyhow::Result<Self> {
        let mut stored: BTreeMap<String, Value> = match store.setting(label)? {
            Some(bytes) => serde_json::from_slice(&bytes)
                .with_context(|| format!("cannot read the backup's {label}"))?,
            None => BTreeMap::new(),
        };
        // The users are nested under this key, except in releases up to 0.2, whose setting had only the current users, by name.
        if let Some(Value::Object(users)) = stored.remove("fasti:users") {
            stored = users.into_iter().collect();
        }
        stored.remove("fasti:revoked");
        let now = Timestamp::now().as_millisecond();
        let items = stored.into_iter().map(|(key, item)| {
            let id = item[fields.id].as_str().map_or(key, str::to_owned);
            let state = match item["expires"].as_i64() {
                _ if !item["disabled"].is_null() => Some("disabled"),
                Some(end) if end <= now => Some("expired"),
                _ => None,
            };
            ListedItem { id, detail: print::plain(&item[fields.detail]), state }
        });
        let items = items.collect();
        Ok(Self { label, fields, items })
    }

    fn summary(&self) -> String {
        let describe = |ListedItem { id, detail, state }: &ListedItem| match state {
            Some(state) => format!("{id} ({detail}, {state})"),
            None => format!("{id} ({detail})"),
        };
        let items: Vec<_> = self.items.iter().map(describe).collect();
        match items.len() {
            0 => "none".into(),
            count => format!("{count}: {}", items.join(", ")),
        }
    }
}
