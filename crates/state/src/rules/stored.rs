//! Rules for data that only earlier releases wrote. They stay, because a log keeps its entries and their meaning.

pub mod hold_aliases;
