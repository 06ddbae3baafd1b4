//! The inputs that came with feature level 5: texts with structure, their edits, and the activation itself.

use super::Generator;
use crate::histories::long_text;
use crate::histories::prose::{self, Author, Operation};
use crate::histories::step::{Revision, Step};

/// More markers than one document or edit needs.
const MARKERS_MAX: u32 = 100;

impl Generator {
    /// A history with documents comes from level 3. Any other starts at level 4, and leaves it midway.
    pub(super) fn activate_level_5(&mut self, first: usize) {
        if self.writes_documents {
            return self.activate(Step::ActivateLevel5, first);
        }
        let midway = self.rng.within([first as u64 + 1, self.steps.len() as u64]) as usize;
        self.activate(Step::ActivateLevel5, midway);
        self.steps.insert(first, Step::ActivateLevel4);
    }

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
