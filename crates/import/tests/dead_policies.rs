//! A file does not put a policy in force that has ended or was never adopted.

use fasti_import::{Options, Subject};
use fasti_model::command::RowStatus::{self, Current, Draft, Ended};

use crate::read;

fn options() -> Options {
    Options::new(Subject::Policies)
}

#[test]
fn the_usual_names_of_an_end_column_are_read() {
    let names = "Effective To|Effective Until|Effective Through|Expires On|Date of Expiry|DateExpiry|Date Ended|Termination Date|VALID_THRU";
    for name in names.split('|') {
        let file = format!("Policy ID,Effective From,{name}\nP-1,2020-01-01,2021-06-30\n");
        let (items, messages) = read(file, &options()).unwrap();
        assert_eq!(
            (items[0].content["end_date"].as_str(), messages),
            (Some("2021-06-30"), vec![]),
            "{name}"
        );
    }
}

#[test]
fn an_unread_column_of_later_dates_refuses_its_rows_until_the_user_chooses() {
    let file = "Policy ID,Start,Signed,Next Review,Budget,Lapses\n\
                P-1,2020-01-01,2019-12-01,2022-01-01,45000,6/7/2021\nP-2,2020-01-01,2019-12-01,2022-01-01,46000,Ongoing\n";
    let mut options = options();
    let (items, messages) = read(file, &options).unwrap();
    assert!(matches!(&items[..], [one] if one.line == 3), "{items:?}");
    assert!(
        matches!(&messages[..], [one] if one.is_error && one.reason.contains("--column \"Lapses=end_date\"")),
        "{messages:?}"
    );
    let serials = "Policy ID,Start,Lapses\nP-1,43831,44377\n";
    assert_eq!(read(serials, &options).unwrap().0, []);
    options.mapping.columns.insert("Lapses".into(), "text".into());
    assert_eq!(read(file, &options).unwrap().1, []);
}

#[test]
fn a_date_in_three_columns_is_refused_with_that_cause() {
    for (subject, header) in [
        (Subject::Policies, "Policy ID,Title,Year,Month,Day"),
        (Subject::Policies, "Policy ID,Signed,Start Year,Start Month,Start Day"),
        (Subject::Policies, "Policy ID,Start,Expiry Year,Expiry Month,Expiry Day"),
        (Subject::Policies, "Policy ID,Start,Year,Month,Day"),
        (Subject::Events, "Subject,Notes,Year,Month,Day"),
    ] {
        let error = read(format!("{header}\nP-1,2020-01-01,2021,6,30\n"), &Options::new(subject))
            .unwrap_err();
        assert!(
            error.to_string().contains("a date is split over the columns C ("),
            "{header}: {error}"
        );
    }
    let unrelated =
        "Policy ID,Start,Signed Year,Signed Month,Signed Day\nP-1,2020-01-01,2019,6,30\n";
    assert_eq!(read(unrelated, &options()).unwrap().0.len(), 1);
}

#[test]
fn without_its_baseline_a_workbooks_marks_are_statuses() {
    for (marks, status) in [
        (",", None),
        ("Yes,", Some(Ended)),
        ("Pending,Pending approval", Some(Draft)),
        (",Draft", Some(Draft)),
        (",Proposed", Some(Draft)),
        (",Not approved", Some(Draft)),
        (",Change pending", Some(Draft)),
        (",Rejected proposal", Some(Draft)),
        (",Revoked proposal", Some(Draft)),
        (",Revoked with edits", Some(Draft)),
        (",Revoked", Some(Ended)),
        (",Superseded", Some(Ended)),
    ] {
        let file = format!(
            "Policy ID,Start date,Canceled (read-only),NOT ADOPTED (READ-ONLY)\nP-1,2020-01-01,{marks}\n"
        );
        let (items, messages) = read(file, &options()).unwrap();
        assert_eq!((items[0].status, messages.len()), (status, 0), "{marks}");
        assert_eq!(Vec::from_iter(items[0].content.keys()), ["policy_id", "start_date"]);
    }

    let unclear = statuses("Not adopted (read-only)", &["Superseded in part or later"], &options());
    assert!(unclear.0.is_empty() && unclear.1[0].contains("--status"), "{unclear:?}");
}

/// Reads one row for each value, and returns the statuses of the imported ones, and the messages.
fn statuses(header: &str, values: &[&str], options: &Options) -> (Vec<RowStatus>, Vec<String>) {
    let mut file = format!("Policy ID,Start,{header}\n");
    for (number, value) in values.iter().enumerate() {
        file += &format!("P-{number},2020-01-01,{value}\n");
    }
    let (items, messages) = read(file, options).unwrap();
    let statuses = items.iter().map(|item| item.status.unwrap_or(Current)).collect();
    (statuses, messages.into_iter().map(|message| message.reason).collect())
}

#[test]
fn a_status_column_is_recognized_by_its_values() {
    let names = "Approval Status|Document Status|Legal status|Present status of rule|DocStatus|Stage|State|Remarks";
    let vocabularies = [
        ["Approved", "Draft", "Repealed"],
        ["IN FORCE", "Awaiting approval", "Superseded by P-0"],
        ["", "Entwurf", "Aufgehoben"],
    ];
    for name in names.split('|') {
        for values in vocabularies {
            let (found, warnings) = statuses(name, &values, &options());
            assert_eq!(found, [Current, Draft, Ended], "{name}: {values:?}");
            assert_eq!(warnings, [""; 0]);
        }
    }
}

#[test]
fn a_status_counts_in_any_row_and_any_of_several_columns() {
    let mut values = vec![","; 2000];
    values.extend(["Draft,", "Approved,Repealed"]);
    let (found, _) = statuses("Approval Status,Legal Status", &values, &options());
    assert_eq!(found[1999..], [Current, Draft, Ended]);
}

#[test]
fn a_row_that_is_not_approved_is_a_draft() {
    assert_eq!(statuses("Approved?", &["Yes", "No"], &options()).0, [Current, Draft]);
    assert_eq!(statuses("Is Draft", &["FALSE", "TRUE"], &options()).0, [Current, Draft]);
}

#[test]
fn prose_with_the_word_of_a_status_is_text() {
    let values = ["Draft beer is taxed", "Expired permits are void", "Retired staff"];
    assert_eq!(statuses("Topic", &values, &options()), (vec![Current; 3], vec![]));
}

#[test]
fn a_status_in_a_text_column_refuses_its_row_until_the_user_chooses() {
    for (header, values) in [
        ("Status,Other", ["Active,Approved", "Active,Approved", "Active,Repealed"]),
        ("Other", ["See the annex", "Ask Finance", "Repealed"]),
    ] {
        let mut options = options();
        let (found, errors) = statuses(header, &values, &options);
        assert_eq!(found, [Current; 2]);
        assert!(errors[0].contains("--column \"Other=status\" or text"), "{errors:?}");

        options.mapping.columns.insert("Other".into(), "text".into());
        assert_eq!(statuses(header, &values, &options), (vec![Current; 3], vec![]));

        options.mapping.columns.insert("Other".into(), "status".into());
        assert_eq!(statuses(header, &values, &options).0.last(), Some(&Ended));
    }
}
