//! Short files in legacy encodings. Python's codecs produced the bytes.

use fasti_import::{Options, Subject};

use crate::{read, refusal};

/// A title, its encoding and its bytes.
#[rustfmt::skip]
const TITLES: &[(&str, &str, &[u8])] = &[
    ("Spotkanie w Łodzi", "windows-1250", b"Spotkanie w \xa3odzi"),
    ("Urząd zamknięty", "ISO-8859-2", b"Urz\xb1d zamkni\xeaty"),
    ("Заседание совета", "windows-1251", b"\xc7\xe0\xf1\xe5\xe4\xe0\xed\xe8\xe5 \xf1\xee\xe2\xe5\xf2\xe0"),
    ("Заседание совета", "KOI8-U", b"\xfa\xc1\xd3\xc5\xc4\xc1\xce\xc9\xc5 \xd3\xcf\xd7\xc5\xd4\xc1"),
    ("予算会議", "Shift_JIS", b"\x97\x5c\x8eZ\x89\xef\x8bc"),
    ("東京都の予算について", "EUC-JP", b"\xc5\xec\xb5\xfe\xc5\xd4\xa4\xce\xcd\xbd\xbb\xbb\xa4\xcb\xa4\xc4\xa4\xa4\xa4\xc6"),
    ("Bürgerbüro", "windows-1252", b"B\xfcrgerb\xfcro"),
    ("Réunion du conseil", "windows-1252", b"R\xe9union du conseil"),
    ("Año nuevo", "windows-1252", b"A\xf1o nuevo"),
    ("Fee of £5 a day", "windows-1252", b"Fee of \xa35 a day"),
    ("Mayor’s fee (£)", "windows-1252", b"Mayor\x92s fee (\xa3)"),
];

fn csv(title: &[u8]) -> Vec<u8> {
    [b"Subject,Start Date\r\n", title, b",2027-06-14\r\n"].concat()
}

fn icalendar(title: &[u8]) -> Vec<u8> {
    let start =
        b"BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nUID:a\r\nDTSTART;VALUE=DATE:20270614\r\nSUMMARY:";
    [start, title, b"\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"].concat()
}

#[test]
fn an_undeclared_encoding_is_guessed_and_named_in_a_warning() {
    for (title, encoding, bytes) in TITLES {
        for (file, line) in [(csv(bytes), 2), (icalendar(bytes), 5)] {
            let (items, messages) = read(file, &Options::new(Subject::Events)).unwrap();
            assert_eq!(items[0].content["title"], *title);

            let [warning] = &messages[..] else { panic!("{title}: {messages:?}") };
            assert!(warning.reason.contains(encoding) && warning.line == line, "{warning:?}");
        }
    }
}

#[test]
fn a_declared_encoding_is_used_without_a_warning() {
    // These are too short for a correct guess.
    let short: [(&str, &str, &[u8]); 2] = [
        ("Fête", "windows-1252", b"F\xeate"),
        ("Бюджет", "windows-1251", b"\xc1\xfe\xe4\xe6\xe5\xf2"),
    ];

    for (title, encoding, bytes) in TITLES.iter().chain(&short) {
        let mut options = Options::new(Subject::Events);
        options.encoding = Some((*encoding).into());
        let (items, messages) = read(csv(bytes), &options).unwrap();
        assert_eq!(items[0].content["title"], *title);
        assert!(messages.is_empty(), "{messages:?}");
    }
}

#[test]
fn one_legacy_row_does_not_garble_a_utf_8_file() {
    let file = [&csv("Bürgerbüro".as_bytes())[..], b"Caf\xe9,2027-06-15\r\n"].concat();
    let error = refusal(file, &Options::new(Subject::Events));
    assert!(error.contains("line 3 is not UTF-8"), "{error}");
}

#[test]
fn bytes_that_the_declared_encoding_lacks_are_refused() {
    let mut options = Options::new(Subject::Events);
    options.encoding = Some("shift_jis".into());
    let error = refusal(csv(b"Caf\xe9"), &options);
    assert!(error.contains("not valid Shift_JIS") && error.contains("--encoding"), "{error}");
}
