//! Refuses an output file whose extension names another format than its content has.

use std::path::Path;

use anyhow::bail;

/// The extensions that promise a format. Any other, such as `.tmp` or `.2027`, suits all content.
const EXTENSIONS: [&str; 20] = [
    "age",
    "automerge",
    "csv",
    "doc",
    "docx",
    "gz",
    "html",
    "ics",
    "json",
    "ods",
    "odt",
    "pdf",
    "tar",
    "tgz",
    "tsv",
    "txt",
    "xls",
    "xlsx",
    "xml",
    "zip",
];

/// The formats that may also be named `.txt`.
const TEXT_FORMATS: [&str; 6] = ["csv", "html", "ics", "json", "tsv", "xml"];

/// The extension of a file's name, in lowercase, if it promises a format.
pub(crate) fn of(file: &Path) -> Option<&'static str> {
    let extension = file.extension()?;
    EXTENSIONS.into_iter().find(|known| extension.eq_ignore_ascii_case(known))
}

/// Checks a file's name. `actual` is the usual extension of its content, and `advice` says how to get another format.
pub(crate) fn check(file: &Path, actual: &str, advice: &str) -> anyhow::Result<()> {
    let Some(promised) = of(file) else { return Ok(()) };
    let is_plain_text = promised == "txt" && TEXT_FORMATS.contains(&actual);
    if promised == actual || is_plain_text {
        return Ok(());
    }
    bail!("{} would not be a .{promised} file; end its name in .{actual}{advice}", file.display())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_extension_of_another_format_is_refused() {
        let suits = |name: &str, actual| check(Path::new(name), actual, "").is_ok();

        for name in ["a.xlsx", "a.XLSX", "a", "-", "a.tmp", "a.2027-06-14", "a.csv/b"] {
            assert!(suits(name, "xlsx"), "{name}");
        }
        for name in ["a.csv", "a.CSV", "a.xls", "a.txt", "a.xlsx.gz"] {
            assert!(!suits(name, "xlsx"), "{name}");
        }
        assert!(suits("a.txt", "ics"));
    }
}
