//! The choices that a file does not make for itself.

use crate::dates::DateOrder;
use crate::item::Subject;
use crate::mapping::Mapping;

/// Options for [`read`](crate::read).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Options {
    /// The kind of data to expect.
    pub subject: Subject,
    /// The IANA zone that the user chose for times without a known zone.
    pub zone: Option<String>,
    /// The zone of a spreadsheet's times if the user chose none.
    pub default_zone: String,
    /// The network's zone, in which an instant becomes a policy's day.
    pub network_zone: String,
    /// The order of day, month and year, where the file does not reveal it.
    pub date_order: Option<DateOrder>,
    /// The label of the text's encoding, such as `windows-1250`.
    pub encoding: Option<String>,
    /// The most bytes that an archive or workbook may unpack to.
    pub unpacked_bytes_max: u64,
    /// The choices for this import. Each must match a column or sheet.
    pub mapping: Mapping,
    /// The choices of earlier imports from the same source.
    pub remembered: Mapping,
    /// The rows of those imports: the fingerprints of each key and sheet, and the [traits](crate::Item::traits).
    pub earlier_rows: Vec<[String; 3]>,
    /// Whether to read hidden sheets, rows and columns.
    pub include_hidden: bool,
    /// The name of the file's source, if it has one.
    pub source: Option<String>,
    /// Whether the user says that the file continues its source, whatever its rows.
    pub is_same_list: bool,
    /// Whether the user lets the file replace unrelated items.
    pub overwrites: bool,
    /// Whether the missing rows will be canceled.
    pub cancels_missing: bool,
    /// Whether [`read_file`](crate::read_file) leaves out the events that are over.
    pub(crate) omits_past_events: bool,
}

impl Options {
    /// The options for the dry run that precedes an import, so that it is refused as a whole if it needs a confirmation. `None`
    /// if it cannot need one.
    ///
    /// In a network that `has_resources`, any upcoming event may name or invite one that is taken.
    pub fn for_screening(&self, has_resources: bool) -> Option<Self> {
        if self.subject == Subject::Policies || self.overwrites || self.cancels_missing {
            return Some(self.clone());
        }
        has_resources.then(|| Self { omits_past_events: true, ..self.clone() })
    }

    /// The defaults: UTC, and archives of up to 32 MiB.
    pub fn new(subject: Subject) -> Self {
        Self {
            subject,
            zone: None,
            default_zone: "UTC".into(),
            network_zone: "UTC".into(),
            date_order: None,
            encoding: None,
            unpacked_bytes_max: 32 << 20,
            mapping: Mapping::default(),
            remembered: Mapping::default(),
            earlier_rows: Vec::new(),
            include_hidden: false,
            source: None,
            is_same_list: false,
            overwrites: false,
            cancels_missing: false,
            omits_past_events: false,
        }
    }
}
