//! The remedy of an import's message as a code, for programs whose users have no command line.

/// A message without the command-line options that it recommends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advice {
    /// The choice that settles it.
    pub remedy: Remedy,
    /// The problem alone.
    pub cause: String,
}

/// A choice that the user of an import can make.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// Give a column another meaning.
    Column,
    /// Forget the earlier choice for the column with this name, which the file lacks.
    ForgetColumn(String),
    /// Say what a status means.
    Status,
    /// Read the status column as text.
    IgnoreStatus,
    /// Include hidden rows and columns.
    Hidden,
    /// Select a sheet, or skip it.
    Sheet,
    /// Name another source, or confirm that the file replaces this one.
    SameList,
    /// Name the source that the file continues.
    Source,
    /// Keep two lists apart with a prefix, or overwrite.
    IdPrefix,
    /// Replace the stored item.
    Overwrite,
    /// Name a calendar.
    Calendar,
    /// Read a later first day as an amendment.
    Amend,
    /// Put the policy back in force, which no import does.
    Reinstate,
}

impl Remedy {
    /// The name in the API.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Column => "column",
            Self::ForgetColumn(_) => "forget_column",
            Self::Status => "status",
            Self::IgnoreStatus => "ignore_status",
            Self::Hidden => "hidden",
            Self::Sheet => "sheet",
            Self::SameList => "same_list",
            Self::Source => "source",
            Self::IdPrefix => "id_prefix",
            Self::Overwrite => "overwrite",
            Self::Calendar => "calendar",
            Self::Amend => "amend",
            Self::Reinstate => "reinstate",
        }
    }
}
