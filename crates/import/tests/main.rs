//! Integration tests, in one binary so that the crate is linked once.
#![allow(clippy::unwrap_used)]

mod accounting;
mod containers;
mod dead_policies;
mod encodings;
mod guesses;
mod number_formats;
mod registers;
mod screening;
mod spreadsheets;

use fasti_import::{Error, Item, Message, Options};

fn read(file: impl AsRef<[u8]>, options: &Options) -> Result<(Vec<Item>, Vec<Message>), Error> {
    let mut items = Vec::new();
    let messages = fasti_import::read(file.as_ref(), options, |item| {
        items.push(item);
        true
    })?;
    Ok((items, messages))
}

/// The error for a file, with options spelled as on the command line.
fn refusal(file: impl AsRef<[u8]>, options: &Options) -> String {
    read(file, options).unwrap_err().explain(|option| format!("--{}", option.replace('_', "-")))
}
