//! The terms of a policy, as its event stores them in `fasti:policy`.

use fasti_base::error::{CommandError, Object};
use fasti_base::ids::OfficeId;
use jiff::civil::Date;
use serde_json::Value;

/// The type of a publication.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PolicyKind {
    /// Sets the first day. Creates the policy, moves it, or reinstates a canceled one.
    Start,
    /// Changes the given fields.
    Update,
    /// Sets the last day.
    End,
    /// Cancels the policy.
    Cancel,
}

impl PolicyKind {
    /// All types.
    pub const ALL: [Self; 4] = [Self::Start, Self::Update, Self::End, Self::Cancel];

    /// The name in a publication, such as `policy_start`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Start => "policy_start",
            Self::Update => "policy_update",
            Self::End => "policy_end",
            Self::Cancel => "policy_cancel",
        }
    }
}

impl std::str::FromStr for PolicyKind {
    type Err = CommandError;

    fn from_str(text: &str) -> Result<Self, CommandError> {
        Self::ALL.into_iter().find(|kind| kind.as_str() == text).ok_or_else(|| {
            let problem = format!(
                "{text:?} is not one of policy_start, policy_update, policy_end, policy_cancel"
            );
            CommandError::Invalid { path: "type".into(), problem }
        })
    }
}

/// A policy's ID and dates, and the type of its last publication.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    id: Option<String>,
    kind: Option<PolicyKind>,
    start: Option<Date>,
    end: Option<Date>,
    offices: Option<Vec<OfficeId>>,
    implement_by: Option<Date>,
}

impl Policy {
    /// The member of an event that holds the terms.
    pub const FIELD: &str = "fasti:policy";
    /// The field path of the policy ID.
    pub const ID_PATH: &str = "fasti:policy/id";
    /// The field path of the last publication's type.
    pub const KIND_PATH: &str = "fasti:policy/type";
    /// The field path of the last day.
    pub const END_PATH: &str = "fasti:policy/end";

    /// Reads the terms of a JSCalendar object. `None` for an ordinary event.
    pub fn of(event: &Object) -> Option<Self> {
        let terms = event.get(Self::FIELD)?.as_object()?;
        let text = |name: &str| terms.get(name).and_then(Value::as_str);
        let day = |name: &str| text(name)?.parse().ok();
        Some(Self {
            id: text("id").map(str::to_owned),
            kind: text("type").and_then(|kind| kind.parse().ok()),
            start: day("start"),
            end: day("end"),
            offices: terms.get("offices").and_then(office_keys),
            implement_by: day("implementBy"),
        })
    }

    /// The publisher's ID, such as `YSP-2024`.
    pub fn id(&self) -> Option<&str> {
        self.id.as_deref()
    }

    /// The type of the last publication.
    pub fn kind(&self) -> Option<PolicyKind> {
        self.kind
    }

    /// The first day.
    pub fn start(&self) -> Option<Date> {
        self.start
    }

    /// The last day, or `None` if the policy has no end.
    pub fn end(&self) -> Option<Date> {
        self.end
    }

    /// Whether the policy applies to an office, given the first key that the office had.
    pub fn applies_to(&self, origin: &OfficeId) -> bool {
        self.offices.as_ref().is_none_or(|offices| offices.contains(origin))
    }

    /// The day by which offices must sign off.
    pub fn implement_by(&self) -> Option<Date> {
        self.implement_by
    }
}

/// Reads `[{"office": KEY, "name": NAME}]`. Any other value leaves the policy applying to all offices.
pub fn office_keys(list: &Value) -> Option<Vec<OfficeId>> {
    let list = list.as_array().filter(|list| !list.is_empty())?;
    list.iter().map(|office| office.get("office")?.as_str()?.parse().ok()).collect()
}

fasti_base::schema!("PolicyType" for PolicyKind = policy_type);

fn policy_type(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    schemars::json_schema!({ "type": "string", "enum": PolicyKind::ALL.map(PolicyKind::as_str) })
}
