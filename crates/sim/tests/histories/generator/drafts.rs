//! Histories in which users submit drafts of the network's Automerge document.

use super::{Activity, Generator};
use crate::histories::oracles::answers::REVIEW;
use crate::histories::passages::{LIST, TEXT};
use crate::histories::step::{Actor, DraftStep, Operation, Step, User, Writer};

const ACTIVITIES: &[(u64, Activity)] = &[
    (6, Generator::submit_new_draft),
    (4, Generator::continue_draft),
    (4, Generator::retry_draft),
    (4, Generator::disconnect),
    (3, Generator::decide),
    (2, Generator::correct),
    (2, Generator::amend),
    (1, Generator::resolve),
    (1, Generator::erase),
    (1, Generator::start_policy),
];

const AUTHORS: [User; 2] = [User::Bob, User::Ann];
const PATHS: [&str; 7] = ["title", "limit", "limits/meals", TEXT, TEXT, LIST, "fasti:implement_by"];

impl Generator {
    /// A history at level 5 without other systems, in which most steps are those of drafts.
    pub(super) fn draft_history(mut self, length: usize) -> Vec<Step> {
        self.steps.extend([Step::FourEyes(false), Step::ActivateLevel5]);
        let enabled =
            ACTIVITIES.iter().flat_map(|&(weight, activity)| (0..weight).map(move |_| activity));
        let enabled = Vec::from_iter(enabled);

        self.start_policy();
        self.submit_new_draft();
        // Only one step of a draft's three is a write.
        while self.steps.len() < 2 * length {
            self.pick(&enabled)(&mut self);
        }
        self.steps
    }

    /// A colleague often edits the same policy meanwhile, and the user often submits at another office.
    fn submit_new_draft(&mut self) {
        let author = self.draft_author();
        self.steps.push(Step::Draft(DraftStep::Fork(author)));
        let policy = self.edit_draft(author.1);

        match self.rng.below(4) {
            0 => self.correct(),
            1 | 2 => {
                let colleague = Writer::Publication(self.editor());
                let field = self.pick(&[TEXT, LIST]);
                self.push_revision(colleague, (policy, field), None);
            }
            _ => {}
        }
        let office = if self.rng.chance(0.5) { author.0 } else { self.office() };
        self.steps.push(Step::Draft(DraftStep::Submit(Actor(office, author.1))));
    }

    fn continue_draft(&mut self) {
        let author = self.draft_author();
        self.edit_draft(author.1);
        self.steps.push(Step::Draft(DraftStep::Submit(author)));
    }

    fn retry_draft(&mut self) {
        let author = self.draft_author();
        self.steps.push(Step::Draft(DraftStep::Submit(author)));
    }

    /// Returns the edited policy.
    fn edit_draft(&mut self, user: User) -> &'static str {
        let policy = self.policy();
        let paths = Vec::from_iter((0..self.rng.within([1, 3])).map(|_| self.pick(&PATHS)));
        let mut operations = self.operations(&paths, &[]);
        if self.rng.chance(0.15) {
            operations.push(Operation::set(REVIEW, "proposal"));
        }
        self.steps.push(Step::Draft(DraftStep::Edit { user, policy, operations }));
        policy
    }

    fn draft_author(&mut self) -> Actor {
        Actor(self.office(), self.pick(&AUTHORS))
    }
}
