//! The reasons for refusing a file as a whole.

use fasti_calendar::encoding::EncodingError;
use fasti_calendar::reader::Finding;

use crate::reading::{SheetReading, typed_name};

/// The most names in one message.
const LISTED_MAX: usize = 60;

/// Why nothing can be imported from a file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The file has no content.
    #[error("the file is empty")]
    Empty,
    /// The format is recognized, but not supported for this import.
    #[error("this is {found}; {remedy}")]
    Unsupported {
        /// The format.
        found: &'static str,
        /// The way to get a supported file.
        remedy: &'static str,
    },
    /// No row has the required column names.
    #[error("unrecognized file; expected {0}")]
    NoHeader(&'static str),
    /// A required column was not recognized, or two columns could have the same meaning.
    #[error("{}; the columns are {}", .problem.message, column_list(.sheets))]
    Columns {
        /// The missing or ambiguous columns.
        problem: Box<Finding>,
        /// The columns that were found.
        sheets: Vec<SheetReading>,
    },
    /// The file may continue another source, or may not belong to its own.
    #[error("nothing was imported: {}", .problem.message)]
    Unsure {
        /// The doubt, and the flags that settle it.
        problem: Box<Finding>,
        /// The columns that were found.
        sheets: Vec<SheetReading>,
    },
    /// The user chose a sheet, column or field that does not exist.
    #[error("there is no {kind} {name:?}; the choices are: {choices}")]
    Unknown {
        /// `sheet`, `column` or `field`.
        kind: &'static str,
        /// The user's text.
        name: String,
        /// The valid names.
        choices: String,
    },
    /// A date is impossible in the order that the source remembers.
    #[error("{0}; correct the date")]
    DateOrderChanged(String),
    /// Two columns have the same name.
    #[error("row {row}: there are two columns named {name:?}; rename or remove one")]
    DuplicateColumn {
        /// The header row.
        row: usize,
        /// The name.
        name: String,
    },
    /// A quoted cell has no end.
    #[error("row {0}: a quotation mark is never closed; the file may be truncated")]
    OpenQuote(usize),
    /// A quoted cell spans lines, and text follows its closing quotation mark.
    #[error(
        "row {0}: a quotation mark opens a cell that runs into later lines; close it, or remove it"
    )]
    StrayQuote(usize),
    /// The dates do not reveal the order of day and month.
    #[error("{cell}: {value:?} {}", if *.is_mixed { "has day and month in a different order than earlier rows" } else { "can be read as more than one date" })]
    DateOrder {
        /// The row and column.
        cell: String,
        /// The cell's text.
        value: String,
        /// Whether other cells contradict this one.
        is_mixed: bool,
    },
    /// The text cannot be decoded.
    #[error(transparent)]
    Encoding(#[from] EncodingError),
    /// An archive or workbook cannot be unpacked.
    #[error("the file is damaged or password-protected: {0}")]
    Damaged(String),
    /// The content exceeds a limit.
    #[error("the file has more than {max} {unit}; import it in parts")]
    TooLarge {
        /// The limit.
        max: u64,
        /// The limit's unit.
        unit: &'static str,
    },
}

impl Error {
    /// The message, with the option that settles the problem. `option` spells a name such as `date_order` for the user.
    pub fn explain(&self, option: impl Fn(&str) -> String) -> String {
        match self {
            Self::DateOrder { .. } => {
                format!("{self}; set {} to dmy, mdy or ymd", option("date_order"))
            }
            Self::DateOrderChanged(_) => format!("{self}, or set {}", option("date_order")),
            Self::Encoding(EncodingError::Mixed(_)) => {
                format!("{self}; retype that line, or set {}", option("encoding"))
            }
            Self::Encoding(EncodingError::Invalid(_)) => {
                format!(
                    "{self}; set {} to its encoding, such as windows-1251 or gbk",
                    option("encoding")
                )
            }
            Self::Columns { sheets, .. } => {
                let fields = sheets.iter().take(1).flat_map(|sheet| &sheet.meanings);
                let fields = Vec::from_iter(fields.map(|field| typed_name(field))).join(", ");
                format!(
                    "{self}; assign them with {}, where FIELD is one of {fields}; if these are not the names, set {}",
                    option("column"),
                    option("header_row")
                )
            }
            _ => self.to_string(),
        }
    }

    pub(crate) fn unknown(
        kind: &'static str,
        name: &str,
        choices: impl Iterator<Item = String>,
    ) -> Self {
        Self::Unknown { kind, name: name.into(), choices: listed(&Vec::from_iter(choices)) }
    }

    pub(crate) fn damaged(error: impl std::fmt::Display) -> Self {
        Self::Damaged(error.to_string())
    }
}

pub(crate) fn listed(names: &[String]) -> String {
    match names.len() {
        0 => "none".into(),
        1..=LISTED_MAX => names.join(", "),
        count => format!("{} and {} more", names[..LISTED_MAX].join(", "), count - LISTED_MAX),
    }
}

pub(crate) fn column_list(sheets: &[SheetReading]) -> String {
    let labels = sheets.iter().flat_map(|sheet| &sheet.columns).map(|column| {
        let name = String::from_iter(column.name.chars().take(80));
        format!("{} {name:?}{}", column.letter, if column.hidden { " (hidden)" } else { "" })
    });
    listed(&Vec::from_iter(labels))
}
