//! Texts with structure, and their edits.

use super::Generator;
use crate::histories::long_text;
use crate::histories::prose::{self, Author, Operation};
use crate::histories::step::Revision;

/// More markers than one document or edit needs.
const MARKERS_MAX: u32 = 100;

impl Generator {
    pub(super) fn document(&mut self) -> String {
        let mut author = Author::new(self.rng.roll(), self.reserve_markers());
        prose::render(&author.document(self.pick(&[1, 2, 2])))
    }

    pub(super) fn long_document(&mut self) -> String {
        let text = self.document();
        let sentences = Vec::from_iter(prose::read(&text).sentences().cloned());
        long_text::lengthen(&text, prose::identity(&self.pick(&sentences)).unwrap())
    }

    pub(super) fn document_revision(&mut self) -> Revision {
        let choices = self.pick(&[Operation::ORDINARY, Operation::ORDINARY, Operation::STRUCTURAL]);
        let (operation, seed) = (self.pick(choices), self.rng.below(1_000_000));
        Revision::Prose { operation, seed, last_marker: self.reserve_markers() }
    }

    fn reserve_markers(&mut self) -> u32 {
        self.texts += 1;
        self.texts * MARKERS_MAX
    }
}
