//! Divides a merge's base into nested *scopes*: the whole text, and each unit with everything under it.
//!
//! For example, an item of a list is in its own scope, in that of its section, and in the whole text.

use std::collections::BTreeSet;

use super::headings::{Role, Tree};
use super::hunks::Hunk;
use super::prefixes::Symbol;
use super::units::{Rank, Unit};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    WholeText,
    /// The base's unit at this position, and its descendants.
    Unit(usize),
}

/// The scopes of one base.
pub(super) struct Scopes<'a> {
    base: &'a [Unit<'a>],
    tree: Tree,
}

impl<'a> Scopes<'a> {
    pub(super) fn new(base: &'a [Unit<'a>]) -> Self {
        Self { base, tree: Tree::new(base) }
    }

    pub(super) fn is_heading(&self, position: usize) -> bool {
        self.tree.role(position).is_heading
    }

    /// The scopes whose content includes a unit. Unrelated texts often share headings and tables' headers, so those have none.
    pub(super) fn of_content(&self, position: usize) -> Vec<Scope> {
        if self.introduces_next(position) { Vec::new() } else { self.around(position).collect() }
    }

    /// The scopes that a hunk changes or extends.
    pub(super) fn of_hunk(&self, hunk: &Hunk<'_>) -> BTreeSet<Scope> {
        if !hunk.is_insertion() {
            return (hunk.start..hunk.end()).flat_map(|position| self.around(position)).collect();
        }
        let Some(previous) = hunk.start.checked_sub(1) else { return [Scope::WholeText].into() };

        let inserted = &hunk.new[0];
        let is_prose = inserted.depth().rank == Rank::Prose;
        let role = Role::of(Some(&self.base[previous]), inserted, hunk.new.get(1));
        let is_extended = |scope: &Scope| match *scope {
            Scope::WholeText => true,
            // Prose may refer to the unit before it.
            Scope::Unit(position) if position == previous && is_prose => true,
            Scope::Unit(position) => self.tree.role(position).nesting < role.nesting,
        };
        self.around(previous).filter(is_extended).collect()
    }

    /// Whether a hunk inserts a heading above the start of the text.
    pub(super) fn gets_title(&self, hunk: &Hunk<'_>) -> bool {
        let Some((last, before)) = hunk.new.split_last() else { return false };
        let Some(first) = self.base.first() else { return false };
        let role = Role::of(before.last(), last, Some(first));
        hunk.end() == 0 && role.is_heading && role.nesting < self.tree.role(0).nesting
    }

    /// Whether a unit is the next one's heading, or the header above a row such as `|---|`.
    fn introduces_next(&self, position: usize) -> bool {
        let Some(next) = self.base.get(position + 1) else { return false };
        let is_heading = self.tree.has_children(position) && self.is_heading(position);
        let is_table_header = next.prefix.symbol == Some(Symbol::TableRow) && !next.has_words();
        is_heading || is_table_header
    }

    fn around(&self, position: usize) -> impl Iterator<Item = Scope> {
        let ancestors = self.tree.ancestors(position).map(Scope::Unit);
        ancestors.chain([Scope::Unit(position), Scope::WholeText])
    }
}
