//! Renders the report as plain text for a terminal.

use std::fmt::Write as _;

use fasti_core::command::ReportView;

use super::wording::{
    NO_POLICY, as_of_words, changes, clean, content, dated, day, erased, field_names, missing,
    proposals, signer, state, utc,
};

/// As wide as the narrowest terminal that people use.
const COLUMNS: usize = 80;

/// The report for the terminal.
pub fn text(report: &ReportView) -> String {
    let mut out = String::new();
    let _ = writeln!(out, "Policies of network\n  {}", report.network);
    wrap(&mut out, "", &format!("as of {}", as_of_words(report)));
    wrap(&mut out, "", &format!("made at {} by {}", utc(report.made), report.name));
    for policy in &report.policies {
        let view = &policy.policy;
        let title = format!("{}  {}  ({})", view.policy, content(policy, "title"), state(policy));
        out.push('\n');
        wrap(&mut out, "", &title);
        let (start, end) = (day(policy, "start"), day(policy, "end"));
        if !start.is_empty() {
            let end = if end.is_empty() { String::new() } else { format!(" to {end}") };
            wrap(&mut out, "  when      ", &format!("{start}{end}"));
        }
        for version in &view.approved {
            for by in &version.by {
                let line =
                    format!("version {} by {} at {}", version.version, signer(by), dated(by));
                wrap(&mut out, "  approved  ", &line);
                if let Some(moment) = by.not_before {
                    let _ = writeln!(out, "            not before {}", utc(moment));
                }
                let _ = writeln!(out, "  key       {}", by.office);
                let _ = writeln!(out, "  entry     {}", by.entry);
            }
        }
        if let Some(by) = &view.superseded_by {
            wrap(&mut out, "  replaced  ", &format!("by {by}"));
        }
        for by in proposals(policy) {
            wrap(&mut out, "  proposed  ", &format!("by {} at {}", signer(by), dated(by)));
        }
        for change in changes(policy) {
            wrap(&mut out, "  changed   ", &change);
        }
        for written in &policy.written {
            let (by, fields) =
                (&written.by, field_names(written.fields.iter().map(String::as_str)));
            let line = format!("by {} at {}: {fields}", signer(by), dated(by));
            wrap(&mut out, "  written   ", &line);
        }
        if policy.holders.is_empty() {
            continue;
        }
        let held = policy.holders.len() - missing(policy).count();
        let _ = writeln!(out, "  held by   {held} of {} offices", policy.holders.len());
        for holder in &policy.holders {
            let since = match (holder.since, holder.entry) {
                (Some(since), Some(_)) => {
                    format!("since {} at the latest, by what it wrote", utc(since))
                }
                (Some(since), None) => format!("since {} at the latest, by its word", utc(since)),
                (None, _) => "NOT KNOWN TO HOLD IT".into(),
            };
            wrap(&mut out, "            ", &format!("{}: {since}", holder.name));
        }
    }
    if report.policies.is_empty() {
        let _ = writeln!(out, "\n{NO_POLICY}");
    }
    if !report.erased.is_empty() {
        out.push_str("\nerased by then\n");
    }
    report.erased.iter().for_each(|it| wrap(&mut out, "  ", &erased(it)));
    if !report.heads.is_empty() {
        out.push_str("\nunder the entries\n");
    }
    report.heads.iter().for_each(|head| wrap(&mut out, "  ", &head.to_string()));
    clean(&out)
}

/// Writes a line behind its label, in as many as it takes in 80 columns.
fn wrap(out: &mut String, label: &str, text: &str) {
    // What goes on below a name stands further in than the next name.
    let hanging = if label.trim().is_empty() { 2 } else { 0 };
    let mut column = label.chars().count();
    let indent = column + hanging;
    out.push_str(label);
    // Titles come from other offices: a line break in one must not begin a line of the report.
    for (at, word) in text.split([' ', '\n']).enumerate() {
        let width = word.chars().count();
        if at > 0 && column + 1 + width > COLUMNS {
            out.truncate(out.trim_end_matches(' ').len());
            let _ = write!(out, "\n{:indent$}", "");
            column = indent;
        } else if at > 0 {
            out.push(' ');
            column += 1;
        }
        out.push_str(word);
        column += width;
    }
    out.push('\n');
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_wrap_at_the_terminal_width() {
        let mut out = String::new();
        wrap(&mut out, "  written   ", &"word ".repeat(40));
        wrap(&mut out, "", &"x".repeat(90));
        let lines: Vec<&str> = out.lines().collect();
        assert!(lines[..lines.len() - 1].iter().all(|line| line.len() <= COLUMNS), "{out}");
        assert!(lines[1].starts_with("            word"), "{out}");
    }
}
