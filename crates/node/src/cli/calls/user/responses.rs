//! The responses of `/v1/users` and `/v1/credentials`, and their text. Times are Unix milliseconds.

use serde::Deserialize;

use crate::cli::print::{Cell, cell, clean, fact, optional_time, table, time};

#[derive(Deserialize)]
pub(super) struct Users<T = User> {
    pub(super) users: Vec<T>,
}

#[derive(Deserialize)]
pub(super) struct User {
    pub(super) name: String,
    role: String,
    /// Zero if it is unknown.
    added: i64,
    /// The number of app passwords.
    passwords: u64,
    /// The last single sign-on.
    signed_on: Option<i64>,
    pub(super) id: String,
    /// The addresses that an operator assigned.
    pub(super) addresses: Vec<String>,
    /// All addresses under which the user is invited, the primary one first.
    calendar_addresses: Vec<String>,
    last_used: Option<i64>,
    expires: Option<i64>,
    removed: Option<i64>,
    disabled: bool,
    ambiguous: bool,
    responsible: bool,
}

impl Users {
    pub(super) fn table(&self, if_empty: &str) -> String {
        let columns = [
            "NAME",
            "ROLE",
            "ADDED",
            "LAST USED",
            "EXPIRES",
            "LAST SSO SIGN-IN",
            "PASSWORDS",
            "STATE",
            "ADDRESS",
            "ID",
        ];
        table_or(if_empty, columns, self.users.iter().map(User::row).collect())
    }
}

impl User {
    pub(super) fn address_lines(&self) -> String {
        self.calendar_addresses.iter().map(|address| clean(address) + "\n").collect()
    }

    fn row(&self) -> [Cell; 10] {
        let added = if self.added == 0 { "unknown".to_owned() } else { time(self.added) };
        [
            cell(&self.name),
            cell(&self.role),
            cell(added),
            cell(optional_time(self.last_used)),
            cell(optional_time(self.expires)),
            cell(optional_time(self.signed_on)),
            cell(self.passwords.to_string()),
            cell(self.state()),
            cell(self.calendar_addresses.first().map_or("", String::as_str)),
            cell(&self.id),
        ]
    }

    fn state(&self) -> &'static str {
        match self {
            Self { removed: Some(_), .. } => "removed",
            Self { disabled: true, .. } => "disabled",
            Self { ambiguous: true, .. } => "ambiguous",
            Self { responsible: true, .. } => "responsible",
            _ => "active",
        }
    }
}

/// The response to adding a user or resetting a password.
#[derive(Deserialize)]
pub(super) struct NewPassword {
    password: String,
}

impl NewPassword {
    pub(super) fn text(self) -> String {
        fact("password", &self.password, false)
    }
}

/// The response to editing or removing a user.
#[derive(Deserialize)]
pub(super) struct ChangedUser {
    pub(super) name: String,
    #[serde(flatten)]
    pub(super) revocation: Revocation,
}

/// The credentials that a request ended, and the things that their user had set up.
#[derive(Deserialize)]
pub(super) struct Revocation {
    revoked: Vec<Credential>,
    /// Absent if the request ended only one credential.
    #[serde(default)]
    set_up: Vec<SetUp>,
    #[serde(default)]
    expired_tokens: Vec<String>,
}

#[derive(Deserialize)]
struct SetUp {
    kind: String,
    name: String,
    detail: String,
}

impl Revocation {
    pub(super) fn text(self) -> String {
        let mut out = String::new();
        for Credential { id, label, .. } in &self.revoked {
            out += &clean(format!("revoked {id} {label}").trim_end());
            out.push('\n');
        }
        for name in &self.expired_tokens {
            out += &clean(&format!("expired token {name}; replace it with fasti token add {name}"));
            out.push('\n');
        }
        if !self.set_up.is_empty() {
            let row = |item: &SetUp| [cell(&item.kind), cell(&item.name), cell(&item.detail)];
            out += "Set up by this user (a subscription is paused until you run fasti subscription resume NAME):\n";
            out += &table(["KIND", "NAME", "DETAIL"], self.set_up.iter().map(row).collect());
        }
        out
    }
}

#[derive(Deserialize)]
pub(super) struct Credentials {
    credentials: Vec<Credential>,
}

#[derive(Deserialize)]
struct Credential {
    id: String,
    label: String,
    added: Option<i64>,
    last_used: Option<i64>,
}

impl Credentials {
    pub(super) fn text(self) -> String {
        let rows = self.credentials.iter().map(|credential| {
            [
                cell(&credential.id),
                cell(&credential.label),
                cell(optional_time(credential.added)),
                cell(optional_time(credential.last_used)),
            ]
        });
        table_or("no credentials", ["ID", "FOR", "ADDED", "LAST USED"], rows.collect())
    }
}

/// The response to giving a user's events another organizer.
#[derive(Deserialize)]
pub(super) struct HandOver {
    to: String,
    events: Vec<HandedOverEvent>,
}

#[derive(Deserialize)]
struct HandedOverEvent {
    uid: String,
    title: String,
    outcome: String,
    reason: Option<String>,
}

impl HandOver {
    pub(super) fn text(self) -> String {
        let rows = self.events.iter().map(|event| {
            let reason = event.reason.as_deref().unwrap_or_default();
            [cell(&event.uid), cell(&event.title), cell(&event.outcome), cell(reason)]
        });
        let columns = ["UID", "TITLE", "OUTCOME", "REASON"];
        let events = table_or("no events to hand over", columns, rows.collect());
        format!("New organizer: {}\n{events}", clean(&self.to))
    }
}

fn table_or<const N: usize>(if_empty: &str, columns: [&str; N], rows: Vec<[Cell; N]>) -> String {
    if rows.is_empty() { format!("{if_empty}\n") } else { table(columns, rows) }
}
