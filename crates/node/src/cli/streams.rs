//! The file name `-`, which stands for standard input or output. `./-` is a file.

use std::io::{self, IsTerminal as _, Read, Write as _};
use std::path::Path;

use anyhow::ensure;

pub(crate) fn is_standard(file: &Path) -> bool {
    file.as_os_str() == "-"
}

/// Copies binary content to standard output, unless that is a terminal. `subject` names the content, such as "a workbook".
pub(crate) fn write_binary(subject: &str, mut content: impl Read) -> anyhow::Result<()> {
    let mut output = io::stdout().lock();
    ensure!(
        !output.is_terminal(),
        "{subject} is binary; redirect standard output, or choose a file with --output FILE"
    );
    io::copy(&mut content, &mut output)?;
    Ok(output.flush()?)
}
