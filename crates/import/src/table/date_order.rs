//! Finds a table's order of day, month and year.
//!
//! `6/7/2027` is June 7 or July 6. A table has one order, so `17/6/2027` in another row settles it. If nothing does, the import
//! stops and asks instead of guessing. A [`Day`] has a cell's date in each order in which it is valid.

use super::columns::Layout;
use super::{Cell, Table};
use crate::dates::{DateOrder, Day, Written};
use crate::error::Error;

#[derive(Clone, Copy, PartialEq)]
enum Rows {
    Visible,
    Hidden,
}

impl Table {
    /// The table's order, if its dates allow no other.
    pub(crate) fn proven_order(&self, layout: &Layout) -> Option<DateOrder> {
        let order = self.order?;
        let mut others = DateOrder::ALL.into_iter().filter(|other| *other != order);
        others
            .all(|other| self.infer_order(layout, Some(other)) == Ok(Some(order)))
            .then_some(order)
    }

    /// The one order that fits all dates. One date such as 17/6/2027 settles it, and otherwise `fallback` does.
    /// `None` if no date depends on it, or if only a hidden row is ambiguous.
    pub(crate) fn infer_order(
        &self,
        layout: &Layout,
        fallback: Option<DateOrder>,
    ) -> Result<Option<DateOrder>, Error> {
        let visible_days = || self.days(layout.dates, Rows::Visible);
        let error = |cell: Cell<'_>, is_mixed| Error::DateOrder {
            cell: format!("row {}, column {}", cell.row, self.label(cell.index)),
            value: cell.text.to_owned(),
            is_mixed,
        };

        // Each date rules out the orders in which it is impossible.
        let mut orders = DateOrder::ALL.to_vec();
        for (day, cell) in visible_days() {
            orders.retain(|order| day.resolve(Some(*order)).is_some());
            if orders.is_empty() {
                return Err(error(cell, true));
            }
        }
        if let Some(order) = fallback
            && orders.contains(&order)
        {
            return Ok(Some(order));
        }

        // Several orders may remain, but only if they agree on every date.
        let is_ambiguous = |day: Day| {
            orders.iter().any(|order| day.resolve(Some(*order)) != day.resolve(Some(orders[0])))
        };
        if let Some((_, cell)) = visible_days().find(|(day, _)| is_ambiguous(*day)) {
            return Err(error(cell, false));
        }

        // A hidden row must not be identified by a guess.
        let mut hidden_days = self.days(layout.dates, Rows::Hidden);
        if orders == DateOrder::ALL || hidden_days.any(|(day, _)| is_ambiguous(day)) {
            return Ok(None);
        }
        Ok(Some(orders[0]))
    }

    /// Refuses a date that contradicts a remembered order. It may be a typo, or the whole file may have another order.
    pub(crate) fn check_order(&self, layout: &Layout, order: DateOrder) -> Result<(), Error> {
        let misfit = self
            .days(layout.dates, Rows::Visible)
            .find(|(day, _)| day.resolve(Some(order)).is_none());
        let Some((_, cell)) = misfit else { return Ok(()) };
        let name = DateOrder::NAMES[order as usize];
        let problem =
            format!("does not fit the date order of this source's earlier imports, {name}");
        Err(Error::DateOrderChanged(cell.error(&problem).to_string()))
    }

    /// The days in these fields of the hidden rows, or of the visible ones.
    fn days(
        &self,
        fields: &'static [&'static str],
        rows: Rows,
    ) -> impl Iterator<Item = (Day, Cell<'_>)> {
        let is_hidden = rows == Rows::Hidden;
        let rows = self.rows().filter(move |row| row.is_hidden() == is_hidden);
        let cells = rows.flat_map(move |row| row.with_meanings(fields));
        cells.filter_map(|cell| Some((Written::parse(cell.content.moment())?.day?, cell)))
    }
}
