//! Renders the report as CSV for spreadsheets.

use fasti_core::command::{HolderView, ReportView};

use super::wording::{clean, content, day, signer, state, utc};

/// RFC 4180: a line for each policy and office.
pub(super) fn csv(report: &ReportView) -> String {
    let mut out = String::from(
        "policy,state,changed,version,title,start,end,approved_by,approved_key,approved_at,approved_not_before,approved_date_possible,approved_entry,\
         office,office_key,holds,holds_since,proof_entry\r\n",
    );
    for policy in &report.policies {
        let view = &policy.policy;
        let approved = view.approved.first();
        let by = approved.and_then(|it| it.by.first());
        let of_policy = [
            view.policy.clone(),
            state(policy),
            view.changed.to_string(),
            approved.map_or_else(|| view.version.clone(), |it| it.version.clone()),
            content(policy, "title").to_owned(),
            day(policy, "start").to_owned(),
            day(policy, "end").to_owned(),
            by.map(signer).unwrap_or_default(),
            by.map(|by| by.office.to_string()).unwrap_or_default(),
            by.map(|by| utc(by.time)).unwrap_or_default(),
            by.and_then(|by| by.not_before).map(utc).unwrap_or_default(),
            by.map(|by| (!by.impossible).to_string()).unwrap_or_default(),
            by.map(|by| by.entry.to_string()).unwrap_or_default(),
        ];
        let of_office = |holder: &HolderView| {
            [
                holder.name.clone(),
                holder.office.to_string(),
                holder.since.is_some().to_string(),
                holder.since.map(utc).unwrap_or_default(),
                holder.entry.map(|it| it.to_string()).unwrap_or_default(),
            ]
        };
        let none = std::array::from_fn(|_| String::new());
        let offices: Vec<[String; 5]> = match policy.holders.is_empty() {
            true => vec![none],
            false => policy.holders.iter().map(of_office).collect(),
        };
        for office in offices {
            let cells: Vec<String> =
                of_policy.iter().chain(&office).map(|cell| quoted(cell)).collect();
            out.push_str(&cells.join(","));
            out.push_str("\r\n");
        }
    }
    out
}

/// A cell of CSV. One that a spreadsheet would take for a formula is made a text: names and titles come from
/// other offices.
fn quoted(cell: &str) -> String {
    let cell = clean(cell);
    let cell = if cell.starts_with(['=', '+', '-', '@']) { format!("'{cell}") } else { cell };
    match cell.contains([',', '"', '\n', '\r']) {
        true => format!("\"{}\"", cell.replace('"', "\"\"")),
        false => cell,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_quoted_and_formulas_become_text() {
        assert_eq!(quoted("=HYPERLINK(\"x\")"), "\"'=HYPERLINK(\"\"x\"\")\"");
        assert_eq!(quoted("a,b\"c"), "\"a,b\"\"c\"");
        assert_eq!(quoted("plain"), "plain");
    }
}
