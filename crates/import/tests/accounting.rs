//! Every row of a list is imported whole, or named in a message.

use std::collections::BTreeSet;

use fasti_import::{Message, Options, Subject};

use crate::read;

/// Rows for the header `Body,Title,Date,Notes`. A policy list has `ID` in place of `Title`. `#` is the row's number.
const ROWS: [&str; 14] = [
    "Parks,Meeting #,2090-01-05,",
    "Parks,Regular Meeting,2090-01-05,",
    "Zoning,Regular Meeting,2090-01-05,",
    "Parks,Regular Meeting,2090-01-05,Note #",
    "Parks,Meeting #,someday,",
    "Parks,,2090-01-05,",
    "Heading #,,,",
    "Parks,Meeting #,2090-01-05,\"Bring the map",
    "Parks,Meeting #,2090-01-05,Marked \"final\"",
    "Parks,Meeting #,2090-01-05,\"Final\"",
    "Parks,Meeting #,2090-01-05,Pipes of 12\"",
    "Parks,Meeting #,2090-01-05,\"Big\" room",
    "Parks,Meeting #,2090-01-05,Maps, pens",
    "Body,2090-01-05,,",
];

/// The rows that a message names: its own, those in its list, and those that it counts.
fn named(message: &Message) -> Vec<usize> {
    let number = |text: &str| text.split(' ').next()?.parse::<usize>().ok();
    let count = number(&message.reason).unwrap_or(1);
    let list = message.reason.split_once("not imported: ").map_or("", |(_, list)| list);
    (message.line..message.line + count).chain(list.split(", ").filter_map(number)).collect()
}

#[test]
fn every_combination_of_rows_is_accounted_for() {
    let lists =
        (0..ROWS.len().pow(3)).map(|at| [1, 14, 196].map(|step| ROWS[at / step % ROWS.len()]));
    for (at, rows) in lists.enumerate() {
        let (subject, key) =
            if at % 3 == 0 { (Subject::Policies, "ID") } else { (Subject::Events, "Title") };
        let lines =
            rows.iter().zip(2..).map(|(row, number)| row.replace('#', &format!("m{number}")));
        let date = if subject == Subject::Policies { "Start" } else { "Date" };
        let file = format!("Body,{key},{date},Notes\n{}\n", Vec::from_iter(lines).join("\n"));
        let (items, messages) = match read(&file, &Options::new(subject)) {
            Ok(result) => result,
            Err(error) => {
                assert!(
                    file.contains(",\"Bring") && error.to_string().starts_with("row "),
                    "{file}{error}"
                );
                continue;
            }
        };
        let keys = BTreeSet::from_iter(items.iter().map(|item| item.key(subject)));
        assert_eq!(keys.len(), items.len(), "two rows became one item:\n{file}");
        let mut accounted = BTreeSet::from_iter(items.iter().map(|item| item.line));
        accounted.extend(messages.iter().flat_map(named));
        // Rows that a quotation mark joined have one number, as in a spreadsheet program.
        let joined = messages.iter().filter(|message| message.reason.contains("look like rows"));
        let is_joined = joined.count() > 0;
        let count = accounted.iter().filter(|row| **row > 1).count();
        assert!(count == 3 || is_joined && count >= 2, "{file}{accounted:?} {messages:?}");
    }
}

#[test]
fn a_row_that_differs_only_in_an_unread_column_is_an_error_until_the_user_decides() {
    let file = "Body,Title,Date,Time\nParks,Regular Meeting,2090-01-05,6 PM\nZoning,Regular Meeting,2090-01-05,6 PM";
    for (choice, count, is_error) in
        [("auto", 1, Some(true)), ("skip", 1, Some(false)), ("categories", 2, None)]
    {
        let mut options = Options::new(Subject::Events);
        options.mapping.columns.insert("Body".into(), choice.into());
        let (items, messages) = read(file, &options).unwrap();
        let message = messages.iter().find(|message| message.line == 3);
        assert_eq!((items.len(), message.map(|message| message.is_error)), (count, is_error));
        assert!(
            message.is_none_or(|it| it.reason.contains("row 2") && it.reason.contains("\"Body\""))
        );
    }
}

#[test]
fn rows_above_the_header_or_without_an_imported_cell_are_named() {
    let file = "Meetings,,,\nA,Early,2090-01-04,\nBody,Title,Date,Chair\nParks,,,Ann\nA,Late,2090-01-05,Bob,\n";
    let (items, messages) = read(file, &Options::new(Subject::Events)).unwrap();
    let named = BTreeSet::from_iter(messages.iter().flat_map(named));
    assert!(items.len() == 1 && named.contains(&2) && named.contains(&4), "{messages:?}");
}

#[test]
fn valid_quoting_gets_no_message() {
    let file = "Title,Date,Notes\n\"A \"\"B\"\", C\" ,2090-01-05,\"One,\n\ntwo \"\"\"\nPipe 12\",2090-01-06,\"\"\n";
    let (items, messages) = read(file, &Options::new(Subject::Events)).unwrap();
    assert_eq!((items.len(), messages), (2, Vec::new()));
    assert_eq!(items[0].content["title"], "A \"B\", C");
}
