//! Reads the sheets of one file with the user's choices, and records how they were read.

use fasti_calendar::Object;
use fasti_calendar::reader::{self, Finding};

use crate::baseline::Baseline;
use crate::error::{Error, listed};
use crate::item::{FROM, Item, Subject};
use crate::mapping::{AUTO, Mapping, SKIP, TEXT, is_same_name};
use crate::options::Options;
use crate::output::Output;
use crate::reading::{SheetReading, typed_name};
use crate::revision::Revision;
use crate::table::columns::{Column, Layout};
use crate::table::sheet::Sheet;
use crate::table::{Row, Table, header};
use crate::{event_rows, policy_rows};

const NEW_SHEET: &str = "it is new, and earlier imports skip sheets; use --skip-sheet, or name all sheets to read with --sheet";

pub(crate) fn read(
    mut sheets: Vec<Sheet>,
    options: &Options,
    output: &mut Output<'_>,
) -> Result<(), Error> {
    let layout = match options.subject {
        Subject::Events => &event_rows::LAYOUT,
        Subject::Policies => &policy_rows::LAYOUT,
    };
    if options.subject == Subject::Policies {
        output.summary.baseline = Baseline::take(&mut sheets);
    }
    let is_export = !output.summary.baseline.is_empty();
    output.summary.names = sheets.iter().flat_map(header::names).collect();
    output.summary.is_export = is_export;
    let has_several = sheets.len() > 1;
    let mut mapping = choose_sheets(&sheets, options)?;
    sheets.retain(|sheet| sheet.is_hidden || !sheet.rows.is_empty());
    let (mut tables, mut readings, mut problem) = (Vec::new(), Vec::new(), None);
    let mut revision = Revision::new(&sheets, options);
    for sheet in sheets {
        let (name, is_hidden, is_unreadable) =
            (sheet.name.clone(), sheet.is_hidden, sheet.is_unreadable);
        let is_wanted = name.is_empty() || mapping.reads_sheet(&name);
        let is_assigned = !(options.mapping.columns.is_empty() && mapping.columns.is_empty());
        if is_wanted
            && !is_hidden
            && !is_assigned
            && options.subject == Subject::Events
            && policy_rows::is_policy_list(&sheet, options)
        {
            return Err(Error::Unsupported {
                found: "a list of policies",
                remedy: "use the policy import",
            });
        }
        let mut table = Table::new(sheet, layout, options);
        let mut missing = table.as_ref().map(|table| table.missing(layout)).unwrap_or_default();
        // Only updates can do without a start, so one error names both columns.
        if missing == ["policy_id"]
            && table.as_ref().is_some_and(|table| table.column("start_date").is_none())
        {
            missing.push("start_date");
        }
        let skipped = match &table {
            _ if !is_wanted => Some("not selected".to_owned()),
            None => Some("hidden".into()),
            Some(_) if is_hidden => Some("hidden".into()),
            Some(_) if revision.withholds(&name) => Some(NEW_SHEET.into()),
            Some(table) if table.columns.conflict.is_some() && table.is_recognized => {
                problem.clone_from(&table.columns.conflict);
                None
            }
            Some(table) if missing.is_empty() => {
                problem = problem.or_else(|| table.split_date(layout));
                None
            }
            Some(table) => {
                let cause = table.split_date(layout).map(|cause| format!(": {cause}"));
                Some(format!(
                    "no column was recognized as {}{}",
                    missing.join(" or "),
                    cause.unwrap_or_default()
                ))
            }
        };
        if let Some(reason) = skipped.as_ref().filter(|_| is_wanted) {
            output.report(
                Some(&name),
                vec![Finding::warning(1, format!("skipped this sheet: {reason}"))],
            );
        }
        if let Some(table) = table.as_mut().filter(|_| skipped.is_none()) {
            let mut findings = revision.withhold_columns(table);
            output.summary.is_export |= table.columns.is_export;
            findings.extend(revision.record(&name, table));
            let error = findings.iter().find(|finding| finding.is_error);
            problem = problem.or(error.map(|error| error.message.clone()));
            output.report(has_several.then_some(&name), findings);
        }
        let is_list = table.as_ref().is_some_and(|table| table.columns.list.len() > 1);
        if is_unreadable || is_list && !missing.is_empty() {
            output.note_skipped(None);
        }
        let columns = table
            .iter()
            .filter(|_| !is_hidden)
            .flat_map(|table| &table.columns.list)
            .map(Column::reading)
            .collect();
        let meanings = layout.meanings().map(str::to_owned).collect();
        readings.push(SheetReading { name, skipped, columns, meanings, ..SheetReading::default() });
        tables.push(table.filter(|_| missing.is_empty()));
    }
    if readings.iter().all(|sheet| sheet.columns.len() < 2) {
        return Err(Error::NoHeader(layout.expected));
    }
    choose_columns(&mut mapping, &readings, layout, options, output)?;
    revision.save(&mut mapping);
    if readings.iter().all(|sheet| sheet.skipped.is_some()) {
        let reasons = readings.iter().map(|sheet| {
            let place =
                if has_several { format!("sheet {:?}: ", sheet.name) } else { String::new() };
            place + sheet.skipped.as_deref().unwrap_or_default()
        });
        problem = Some(listed(&Vec::from_iter(reasons)));
    }
    if let Some(problem) = problem {
        return Err(Error::Columns { problem, sheets: readings });
    }
    for (table, reading) in tables.iter_mut().zip(&mut readings) {
        let Some(table) = table else { continue };
        table.order = match options.date_order.or(options.mapping.date_order) {
            Some(order) => Some(order),
            None if reading.skipped.is_some() => {
                table.infer_order(layout, mapping.date_order).unwrap_or(None)
            }
            None => match mapping.date_order {
                Some(order) => table.check_order(layout, order).map(|()| Some(order))?,
                None => table.infer_order(layout, None)?,
            },
        };
        reading.date_order = table.order;
        if !has_several {
            mapping.date_order = table.proven_order(layout).or(mapping.date_order);
        }
    }
    let zone = mapping.time_zone.as_deref().unwrap_or(&options.default_zone);
    let mut events = event_rows::Reader::new(zone);
    let key = if options.subject == Subject::Events { "uid" } else { "policy_id" };
    let read = tables.iter().zip(&readings).filter(|(_, reading)| reading.skipped.is_none());
    let rows = read.flat_map(|(table, _)| table).flat_map(Table::rows);
    let mut policies = policy_rows::Reader::new(&mapping, is_export, rows.clone());
    let ids =
        std::collections::BTreeSet::from_iter(rows.filter_map(|row| Some(row.get(key)?.text)));
    let has_prefix = mapping.id_prefix.is_some();
    // Amendments follow their policies, however the sheets and rows are sorted.
    let is_amendment = |row: &Row<'_>| row.get(FROM).is_some();
    let mut sorted = Vec::from_iter(tables.iter().zip(&mut readings));
    sorted.sort_by_cached_key(|(table, _)| {
        table.iter().flat_map(Table::rows).all(|row| is_amendment(&row))
    });
    for (table, reading) in sorted {
        let Some(table) = table else { continue };
        let identify =
            |events: &mut event_rows::Reader<'_>, policies: &policy_rows::Reader, row: Row<'_>| {
                row.check().ok()?;
                let content = match (options.subject, row.get(key)) {
                    (Subject::Events, None) => return events.read_silently(&row).ok(),
                    (Subject::Events, Some(cell)) => {
                        Object::from_iter([(key.to_owned(), cell.text.into())])
                    }
                    (Subject::Policies, _) => policies.identity(&row).ok()?,
                };
                Some(Item { content, ..Item::default() })
            };
        if reading.skipped.is_some() {
            let mut events = event_rows::Reader::new(zone);
            table.rows().for_each(|row| output.note_skipped(identify(&mut events, &policies, row)));
            continue;
        }
        let source = has_several.then(|| reading.name.clone());
        let mut findings = table.omissions();
        findings.extend(table.doubts(layout));
        findings.extend(table.unread_ends());
        if !is_export {
            findings.extend(table.doubtful_statuses());
        }
        findings.extend(table.lost_currencies());
        if options.subject == Subject::Events {
            reading.time_zone = Some(events.zone_of(table).name().to_owned());
        }
        // A record that has lost all cells but its key is not missing.
        for item in table.remarks().filter_map(|row| identify(&mut events, &policies, row)) {
            output.note_hidden(Some(item));
        }
        let (amendments, others): (Vec<_>, Vec<_>) = table.rows().partition(is_amendment);
        for row in others.into_iter().chain(amendments) {
            if row.is_hidden() {
                output.note_hidden(identify(&mut events, &policies, row));
                continue;
            }
            let item = row.check().and_then(|()| match options.subject {
                Subject::Events => events.read(&row, &mut findings),
                Subject::Policies => policies.read(&row, &mut findings),
            });
            match item {
                Ok(Some(item)) => {
                    reading.add_preview(&item.content);
                    let former = row.get(key).and_then(|cell| cell.raw()).filter(|_| !has_prefix);
                    let former_id =
                        former.filter(|id| !id.is_empty() && !ids.contains(id)).map(str::to_owned);
                    let exported = output.summary.baseline.of(&item.content);
                    output.emit(
                        source.as_deref(),
                        Item { line: row.number(), former_id, exported, ..item },
                    );
                }
                Ok(None) => {
                    output.summary.skipped += 1;
                    let item = identify(&mut events, &policies, row);
                    item.into_iter().for_each(|item| output.note_hidden(Some(item)));
                }
                Err(error) => {
                    output.summary.note_row(None);
                    findings.push(Finding::error(row.number(), error.to_string()));
                }
            }
        }
        output.report(source.as_deref(), reader::limit(findings));
    }
    (output.summary.sheets, output.summary.mapping) = (readings, mapping);
    Ok(())
}

/// The remembered choices, with those of this run except for its columns.
fn choose_sheets(sheets: &[Sheet], options: &Options) -> Result<Mapping, Error> {
    let (chosen, mut mapping) = (&options.mapping, options.remembered.clone());
    if chosen.selects_sheets() {
        mapping.sheets.clear();
    }
    for (name, is_read) in &chosen.sheets {
        let Some(sheet) = sheets.iter().find(|sheet| is_same_name(&sheet.name, name)) else {
            let names =
                sheets.iter().map(|sheet| sheet.name.clone()).filter(|name| !name.is_empty());
            return Err(Error::unknown("sheet", name, names));
        };
        mapping.sheets.insert(sheet.name.clone(), *is_read);
    }
    mapping.date_order = options.date_order.or(chosen.date_order).or(mapping.date_order);
    mapping.time_zone = options.zone.clone().or(chosen.time_zone.clone()).or(mapping.time_zone);
    mapping.header_row = chosen.header_row.or(mapping.header_row).filter(|row| *row == 0);
    mapping.id_prefix =
        chosen.id_prefix.clone().or(mapping.id_prefix).filter(|text| !text.is_empty());
    mapping.statuses.retain(|old, _| !chosen.statuses.keys().any(|new| is_same_name(old, new)));
    mapping.statuses.extend(chosen.statuses.clone());
    Ok(mapping)
}

/// Adds this run's columns to the remembered ones, by name if possible, because a later file may move them.
fn choose_columns(
    mapping: &mut Mapping,
    sheets: &[SheetReading],
    layout: &Layout,
    options: &Options,
    output: &mut Output<'_>,
) -> Result<(), Error> {
    let names_for = |typed: &str| {
        let names = sheets.iter().filter_map(|sheet| {
            let named = |name: &str| {
                sheet.columns.iter().filter(|column| is_same_name(&column.name, name)).count()
            };
            if named(typed) > 0 {
                return Some(typed.to_owned());
            }
            let column = sheet.columns.iter().find(|column| is_same_name(&column.letter, typed))?;
            Some(if named(&column.name) == 1 { &column.name } else { &column.letter }.clone())
        });
        Vec::from_iter(names)
    };
    let mut chosen = Vec::new();
    for (typed, meaning) in &options.mapping.columns {
        let meaning = layout.meaning(meaning).ok_or_else(|| {
            Error::unknown("field", meaning, layout.meanings().map(|name| typed_name(name).into()))
        })?;
        let mut names = names_for(typed);
        let mut earlier = options.remembered.last_read.values().flat_map(|columns| columns.keys());
        if options.remembered.column(typed).is_some()
            || meaning == AUTO && earlier.any(|name| is_same_name(name, typed))
        {
            names.push(typed.clone());
        }
        if names.is_empty() {
            let all = sheets.iter().flat_map(|sheet| &sheet.columns);
            return Err(Error::unknown("column", typed, all.map(|column| column.name.clone())));
        }
        mapping.columns.retain(|name, earlier| {
            let is_replaced = earlier == meaning && ![SKIP, TEXT].contains(&meaning);
            !is_replaced && !names.iter().any(|new| is_same_name(new, name))
        });
        chosen.extend(
            names.into_iter().filter(|_| meaning != AUTO).map(|name| (name, meaning.to_owned())),
        );
    }
    mapping.columns.extend(chosen);
    for (name, meaning) in mapping.columns.iter().filter(|(name, _)| names_for(name).is_empty()) {
        let reason = format!(
            "the column {name:?}, which an earlier import set to {meaning}, is not in the file; to forget it, add --column \"{name}=auto\""
        );
        output.report(None, vec![Finding::warning(1, reason)]);
    }
    Ok(())
}
