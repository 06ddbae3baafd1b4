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
}

impl Options {
    /// Whether an import can have effects that need a confirmation. It then gets a dry run first, so that it is refused as a whole.
    ///
    /// In a network that `has_resources`, any event may name or invite one that is taken.
    pub fn may_need_confirmation(&self, has_resources: bool) -> bool {
        has_resources
            || self.subject == Subject::Policies
            || self.overwrites
            || self.cancels_missing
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
        }
    }
}
