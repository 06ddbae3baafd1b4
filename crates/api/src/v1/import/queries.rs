//! The query parameters of imports.
//!
//! A route that takes a file has a [`FileQuery`], with options for reading the file and for writing its items. A client that reads
//! the file itself sends only the latter, as an [`ItemsQuery`].

use fasti_calendar::Zone;
use fasti_import::dates::DateOrder;
use fasti_import::{Mapping, Options, Subject};
use fasti_model::command::{ImportSource, ItemContext, Reason};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::http::problem::Problem;
use crate::v1::effects;

/// The choice for a row that an earlier import stored under another ID.
#[derive(Clone, Copy, PartialEq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ChangedIds {
    /// Update the stored item, which keeps its ID.
    Keep,
    /// Add another item.
    New,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct FileQuery {
    /// The list's name, usually that of the file. The node remembers a source's rows and mapping.
    source: Option<String>,
    /// For events, the calendar to import into. By default, existing events stay in theirs.
    calendar: Option<String>,
    /// For events, the user who gets the private ones. Requires the operator role.
    owner: Option<String>,
    /// For events, with the node's token: show the private ones to all of this office's users. Without this or `owner`, they are refused.
    #[serde(default)]
    whole_office: bool,
    /// Return the result and change nothing.
    #[serde(default)]
    dry_run: bool,
    /// A dry run that returns unrecognized columns in `problems` and `sheets`, instead of status 422, and the effects that need a confirmation in `unconfirmed`, instead of status 409.
    #[serde(default)]
    pub(super) preview: bool,
    /// Replace later edits, and others' or unrelated events with the same UID.
    #[serde(default)]
    overwrite: bool,
    /// Move events from other calendars, instead of copying them.
    #[serde(default, rename = "move")]
    moves: bool,
    /// Cancel the source's items that the file no longer has.
    #[serde(default)]
    cancel_missing: bool,
    /// The choice for rows that an earlier import stored under another ID.
    changed_ids: Option<ChangedIds>,
    /// The file continues its source, even if it shares no row with it.
    #[serde(default)]
    same_list: bool,
    /// For policies, a later first day of a running policy starts an amendment.
    #[serde(default)]
    amend: bool,
    /// Columns, sheets, `header_row`, `id_prefix` and `statuses` as JSON, such as `{"columns": {"Ref": "policy_id", "D": "skip"}, "sheets": {"Repealed": false}}`.
    mapping: Option<String>,
    /// Read hidden sheets, rows and columns.
    #[serde(default)]
    include_hidden: bool,
    /// For events, the IANA time zone of times without a known zone. For spreadsheets, the default is the office's.
    time_zone: Option<String>,
    /// The order of a spreadsheet's dates, if they are ambiguous.
    date_order: Option<DateOrder>,
    /// The text's encoding, if it is not Unicode. The default is the `charset` in `Content-Type`.
    encoding: Option<String>,
    /// For policies: the reason, in up to 2,000 bytes. All offices can read it.
    reason: Option<String>,
}

#[derive(Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ItemsQuery {
    /// The kind of the items.
    pub(super) subject: Subject,
    /// The list's name, usually that of the file.
    pub(super) source: Option<String>,
    /// The calendar to import events into. By default, existing events stay in theirs.
    pub(super) calendar: Option<String>,
    /// The user who gets the private events. Requires the operator role.
    pub(super) owner: Option<String>,
    /// With the node's token: show the private events to all of this office's users. Without this or `owner`, they are refused.
    #[serde(default)]
    whole_office: bool,
    /// Return the result and change nothing.
    #[serde(default)]
    pub(super) dry_run: bool,
    /// Replace later edits, and others' or unrelated events with the same UID.
    #[serde(default)]
    pub(super) overwrite: bool,
    /// Move events from other calendars, instead of copying them.
    #[serde(default, rename = "move")]
    moves: bool,
    /// Cancel the source's items that the file no longer has.
    #[serde(default)]
    pub(super) cancel_missing: bool,
    /// The choice for rows that an earlier import stored under another ID.
    changed_ids: Option<ChangedIds>,
    /// For policies, a later first day of a running policy starts an amendment.
    #[serde(default)]
    amend: bool,
    /// For policies: the reason, in up to 2,000 bytes. All offices can read it.
    reason: Option<String>,
}

impl FileQuery {
    /// Separates the options for reading from those for writing.
    pub(super) fn split(self, subject: Subject) -> Result<(Options, ItemsQuery), Problem> {
        let has_event_options = self.calendar.is_some()
            || self.owner.is_some()
            || self.whole_office
            || self.moves
            || self.time_zone.is_some();
        if subject == Subject::Policies && has_event_options {
            return Err(Problem::malformed(
                "calendar, owner, whole_office, move and time_zone apply only to events",
            ));
        }

        let mut mapping = serde_json::from_str::<Mapping>(self.mapping.as_deref().unwrap_or("{}"))
            .map_err(|error| Problem::malformed(format!("invalid mapping: {error}")))?;
        let has_policy_options = self.amend || mapping.id_prefix.is_some();
        if subject == Subject::Events && has_policy_options {
            return Err(Problem::malformed("amend and id_prefix apply only to policies"));
        }

        let zone = self.time_zone.or(mapping.time_zone.take());
        if zone.as_deref().is_some_and(|name| Zone::iana(name).is_none()) {
            return Err(Problem::malformed(
                "time_zone must be an IANA time zone, such as America/Denver",
            ));
        }

        let mut options = Options::new(subject);
        options.mapping = mapping;
        options.zone = zone;
        options.source = self.source.clone().filter(|name| !name.is_empty());
        options.is_same_list = self.same_list;
        options.overwrites = self.overwrite;
        options.cancels_missing = self.cancel_missing;
        options.date_order = self.date_order;
        options.encoding = self.encoding;
        options.include_hidden = self.include_hidden;

        let query = ItemsQuery {
            subject,
            source: self.source,
            calendar: self.calendar,
            owner: self.owner,
            whole_office: self.whole_office,
            dry_run: self.dry_run || self.preview,
            overwrite: self.overwrite,
            moves: self.moves,
            cancel_missing: self.cancel_missing,
            changed_ids: self.changed_ids,
            amend: self.amend,
            reason: self.reason,
        };
        Ok((options, query))
    }
}

impl ItemsQuery {
    pub(super) fn as_dry_run(&self) -> Self {
        Self { dry_run: true, ..self.clone() }
    }

    pub(super) fn reason(&self) -> Result<Reason, Problem> {
        effects::reason(self.reason.as_deref())
    }

    /// The settings that the core gets with each item.
    pub(super) fn context(&self) -> ItemContext {
        ItemContext {
            source: ImportSource {
                name: self.source.clone().unwrap_or_default(),
                calendar: self.calendar.clone(),
                has_policies: self.subject == Subject::Policies,
            },
            owner: self.owner.clone(),
            is_for_whole_office: self.whole_office,
            moves: self.moves,
            overwrites: self.overwrite,
            amends: self.amend,
            wants_base: self.dry_run,
            keeps_former_ids: self.changed_ids.map(|choice| choice == ChangedIds::Keep),
            ..ItemContext::default()
        }
    }
}
