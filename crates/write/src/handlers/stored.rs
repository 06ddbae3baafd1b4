//! The steps of commands that only concern data of earlier releases. They stay, because users still erase and import over that data.

pub(super) mod former_fields;
pub(super) mod unlisted;
pub(super) mod written_dates;
