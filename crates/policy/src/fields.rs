//! The table of the policy terms that Fasti interprets. Any other field is the publisher's own.
//!
//! The policy's event stores the fields of a payload in its member `fasti:policy`. Parsing, validation, the schema,
//! spreadsheet headers and display all read this table.

use fasti_base::error::Object;
use fasti_base::level::Level;
use fasti_events::event;
use fasti_events::policy_terms::Policy;
use serde_json::Value;

/// Keeps the optional terms apart from publishers' own fields.
pub(crate) const PREFIX: &str = "fasti:";

/// The prefix of the field paths of publishers' own fields.
pub const CUSTOM: &str = "fasti:policy/payload/";

/// In an object that stands in place of a list, the member with the items to add: suspended offices, documents or skipped days.
pub const ADD: &str = "add";

/// In such an object, the member with the names of the documents to remove.
pub const REMOVE: &str = "remove";

/// A payload field that Fasti interprets.
#[derive(Clone, Copy, Debug)]
pub struct Term {
    /// Its name in a payload and in an amendment.
    pub name: &'static str,
    /// Its member in `fasti:policy`. Empty if it is a member of the event.
    pub member: &'static str,
    /// Its name for display.
    pub label: &'static str,
    /// Its column names in a spreadsheet: best first, in lowercase, without punctuation and separated by spaces.
    pub columns: &'static str,
    /// The type of its value.
    pub kind: Kind,
    /// Whether amendments can change it.
    pub scope: Scope,
    /// The feature level that introduces it.
    pub level: Level,
    /// Its description in the schema.
    pub(crate) about: &'static str,
}

/// The type of a term's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A policy ID.
    Id,
    /// A string.
    Text,
    /// A day, as `YYYY-MM-DD`.
    Day,
    /// A day, or a placeholder for "no end".
    LastDay,
    /// An audience: a list of offices.
    Offices,
    /// A recurring meeting.
    Meeting,
    /// Days by name.
    Deadlines,
    /// A list of documents.
    Documents,
    /// A list of suspended offices, or a boolean for all or none.
    Stay,
    /// New start times, by a meeting's regular day.
    Moves,
    /// Amendments' fields, by day.
    Amendments,
    /// `draft` or `proposal`.
    Review,
    /// Fasti sets it, and payloads never have it.
    Internal,
}

/// How a term relates to a policy's periods.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// An amendment can change it.
    Dated,
    /// It has one value for all days.
    Undated,
    /// It controls how a publication is applied.
    Directive,
}

macro_rules! terms {
    ($(
        $constant:ident: $name:literal, $member:literal, $label:literal, $kind:ident, $scope:ident, level $level:literal,
        $columns:literal, $about:literal;
    )*) => {
        $(#[doc = concat!("The field `", $name, "`.")]
        pub const $constant: Term = Term {
            name: $name,
            member: $member,
            label: $label,
            columns: $columns,
            kind: Kind::$kind,
            scope: Scope::$scope,
            level: Level($level),
            about: $about,
        };)*

        /// All terms, in the order of display.
        pub const TERMS: &[Term] = &[$($constant),*];
    };
}

// Each row has the fields of a `Term`: name, member, label, kind, scope and level, then its columns, then its description.
terms! {
    ID: "policy_id", "id", "Policy ID", Id, Undated, level 1,
        "policyid policynumber policyno id number policy nummer numéro número ordinancenumber ordinanceno resolutionnumber resolutionno documentnumber documentno ordernumber orderno nr",
        "At most 200 bytes, without control characters or surrounding spaces.";
    START: "start_date", "start", "First day", Day, Undated, level 1,
        "startdate start effectivedate effectivefrom effective validfrom firstday from dateeffective effectiveon gültigab datedeffet datededébut entradaenvigor fechadeinicio inkrafttreten entréeenvigueur",
        "The first day. Required for `policy_start`.";
    END: "end_date", "end", "Last day", LastDay, Undated, level 1,
        "enddate end expirationdate expirydate expires validuntil validto lastday until to expiration expiry sunsetdate gültigbis datedefin fechadefin außerkrafttreten ausserkrafttreten datedexpiration fechadevencimiento \
         effectiveto effectiveuntil effectivethrough effectivethru effectiveenddate validthrough validthru validtill inforceuntil \
         expireson expiresat expiredate dateexpires dateexpiry dateofexpiry dateexpiration dateofexpiration \
         ends endson endedon endingdate dateend dateended todate dateto terminationdate dateoftermination dateterminated ablaufdatum enddatum",
        "The last day. Required for `policy_end`. Null, an empty string or 9999-12-31 means no end.";
    TITLE: "title", "", "Title", Text, Dated, level 1,
        "title policytitle policyname name subject shorttitle titel titre título",
        "The title in calendars. Null restores the default, which is the ID.";
    OFFICES: "fasti:offices", "offices", "Offices", Offices, Dated, level 2,
        "fastioffices offices",
        "The offices that the policy applies to. Null or empty means all.";
    MEETING: "fasti:meeting", "meetings", "Meeting", Meeting, Dated, level 2,
        "",
        "A recurring meeting between the first and last day. Omitted members stay, and null removes one or the meeting.";
    DEADLINES: "fasti:deadlines", "deadlines", "Deadlines", Deadlines, Undated, level 2,
        "",
        "Days by name. Names that are not listed stay, and null removes one or all.";
    DUE: "fasti:implement_by", "implementBy", "Sign-off due", Day, Dated, level 2,
        "fastiimplementby implementby signoffdue",
        "The day by which offices must sign off.";
    DOCUMENTS: "fasti:documents", "documents", "Documents", Documents, Dated, level 3,
        "",
        "All of the policy's documents, as `POST /v1/documents` returned them. Null or empty removes them. `{\"add\": [...], \"remove\": [NAME]}` keeps the others.";
    SUSPENDED: "fasti:suspended", "suspended", "Suspended for", Stay, Dated, level 3,
        "fastisuspended suspendedfor suspended",
        "A stay for all offices or the listed ones, from today by default. `{\"add\": [...]}` keeps the offices that are suspended. False ends it.";
    MOVES: "fasti:moved_meetings", "movedMeetings", "Moved meetings", Moves, Undated, level 3,
        "",
        "New local start times, by the meeting's regular day. Null moves one or all back.";
    REPLACES: "fasti:replaces", "replaces", "Replaces", Text, Undated, level 3,
        "",
        "The ID of the policy that this one supersedes once it is approved. Requires `fasti:review`.";
    REQUEST: "fasti:request", "request", "Sign-off request", Internal, Dated, level 3,
        "",
        "";
    FROM: "fasti:from", "from", "Amended from", Day, Directive, level 3,
        "fastifrom amendedfrom",
        "Makes the publication an amendment that applies from this day.";
    AMENDMENTS: "fasti:amendments", "amendments", "Amendments", Amendments, Directive, level 3,
        "",
        "The fields of amendments, by day. Null removes that amendment.";
    REVIEW: "fasti:review", "review", "Review", Review, Directive, level 3,
        "",
        "Makes the publication await approval, as a new draft or as a proposal.";
}

impl Term {
    /// The term with this name in a payload. `None` for a custom field.
    pub fn named(name: &str) -> Option<&'static Self> {
        TERMS.iter().find(|term| term.name == name)
    }

    /// The term that a field path belongs to, in any period.
    pub fn at(path: &str) -> Option<&'static Self> {
        match path.strip_prefix(event::AMENDMENTS) {
            Some(rest) => Self::named(rest.split('/').nth(1)?),
            None => TERMS.iter().find(|term| term.rest_of(path).is_some()),
        }
    }

    /// Whether its value is a day.
    pub const fn is_day(&self) -> bool {
        matches!(self.kind, Kind::Day | Kind::LastDay)
    }

    /// Its field path in the original terms.
    pub fn path(&self) -> String {
        format!("{}/{}", Policy::FIELD, self.member)
    }

    /// The part of a field path that follows this term's path.
    pub fn rest_of<'a>(&self, path: &'a str) -> Option<&'a str> {
        let rest = match self.member {
            "" => path.strip_prefix(self.name)?,
            member => path.strip_prefix(Policy::FIELD)?.strip_prefix('/')?.strip_prefix(member)?,
        };
        (rest.is_empty() || rest.starts_with('/')).then_some(rest)
    }

    /// Its stored value, without amendments.
    pub fn value<'a>(&self, event: &'a Object) -> Option<&'a Value> {
        match self.member {
            "" => event.get(self.name),
            member => event.get(Policy::FIELD)?.get(member),
        }
    }

    /// Converts a value from a payload. A list keeps an object from being flattened into several fields.
    pub(crate) fn stored(&self, value: Value) -> Value {
        let is_one_object = match self.kind {
            Kind::Meeting => !value.is_null(),
            Kind::Stay => value.get(ADD).is_some(),
            Kind::Documents => value.get(ADD).is_some() || value.get(REMOVE).is_some(),
            _ => false,
        };
        if is_one_object { Value::Array(vec![value]) } else { value }
    }

    /// Converts a stored value to its form in a payload.
    pub fn in_payload<'a>(&self, stored: &'a Value) -> &'a Value {
        if self.kind == Kind::Meeting { &stored[0] } else { stored }
    }

    /// Whether delivered payloads have it.
    pub fn is_delivered(&self) -> bool {
        self.scope != Scope::Directive && self.kind != Kind::Internal
    }
}

/// The terms that a payload can have beside the ID, the days and the title.
pub(super) fn optional() -> impl Iterator<Item = &'static Term> {
    TERMS.iter().filter(|term| term.name.starts_with(PREFIX) && term.kind != Kind::Internal)
}
