//! Histories in which users submit drafts of the network's Automerge document.

use serde_json::{Value, json};

use super::{Activity, Generator};
use crate::histories::passages::{LIST, TEXT};
use crate::histories::step::{
    Actor, Clash, DraftStep, Fields, Operation, POLICIES, Step, Timing, User, Writer,
};
use crate::histories::stored::REVIEW;

const ACTIVITIES: &[(u64, Activity)] = &[
    (6, Generator::submit_new_draft),
    (4, Generator::continue_draft),
    (4, Generator::retry_draft),
    (4, Generator::disconnect),
    (3, Generator::resubmit_after_ending),
    (2, Generator::propose_policy_again),
    (2, Generator::revert_at_another_office),
    (3, Generator::keep_shown_value),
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
    /// A history without other systems, in which most steps are those of drafts.
    pub(super) fn draft_history(mut self, length: usize) -> Vec<Step> {
        self.steps.push(Step::FourEyes(false));
        let enabled =
            ACTIVITIES.iter().flat_map(|&(weight, activity)| (0..weight).map(move |_| activity));
        let enabled = Vec::from_iter(enabled);

        self.start_policy();
        self.submit_new_draft();
        // Only one step of a draft's three is a write.
        while self.steps.len() < 2 * length {
            self.pick(&enabled)(&mut self);
        }

        for timing in [Timing::Older, Timing::Newer, Timing::Untimed, Timing::Older] {
            self.clash_with_draft(timing);
            self.pick(&enabled)(&mut self);
        }
        self.steps
    }

    /// A title, or a budget that is a number, an object or absent in each of the three versions.
    fn clash_with_draft(&mut self, timing: Timing) {
        let policy = self.policy();
        let name = self.pick(&["title", "budget", "budget"]);
        let [base, drafted, published] = [(); 3].map(|()| self.clashing_value(name));

        // A draft starts from the adopted terms.
        let fields = Fields::from_iter([(name.to_owned(), base)]);
        let by = self.approver();
        self.steps.push(Step::Check);
        self.steps.push(Step::Publish { by, policy, kind: "policy_update", fields });
        if self.rng.chance(0.5) {
            self.steps.push(Step::Decide { by, policy, action: "approve", body: json!({}) });
        }

        let author = self.draft_author();
        let colleague = self.editor();
        let is_partitioned = self.rng.chance(0.3);
        let clash =
            Clash { policy, name, author, drafted, timing, colleague, published, is_partitioned };
        self.steps.push(Step::Draft(DraftStep::Clash(Box::new(clash))));
    }

    fn clashing_value(&mut self, name: &str) -> Value {
        if name == "title" {
            return self.value(name);
        }
        let amount = self.value("limit");
        self.pick(&[json!({ "amount": amount }), amount, Value::Null])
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

    /// The user may first retry, as after a timeout.
    fn resubmit_after_ending(&mut self) {
        let author = self.draft_author();
        let policy = self.policy();
        let paths = [self.pick(&PATHS), self.pick(&PATHS)];
        let operations = self.operations(&paths, &[Operation::set(REVIEW, "proposal")]);
        self.submit_fork(author, policy, operations);
        self.end_proposal(author, policy);

        let author = Actor(self.office(), author.1);
        if self.rng.chance(0.5) {
            self.steps.push(Step::Draft(DraftStep::Submit(author)));
        }
        let corrected = [self.pick(&paths)];
        let operations = self.operations(&corrected, &[]);
        self.steps.push(Step::Draft(DraftStep::Edit { user: author.1, policy, operations }));
        self.steps.push(Step::Draft(DraftStep::Submit(author)));
        self.maybe_approve(policy);
    }

    /// The second attempt is from a new fork, and has other fields.
    fn propose_policy_again(&mut self) {
        let author = self.draft_author();
        let policy = POLICIES[POLICIES.len() - 1];

        for attempt in 0..2 {
            let optional = self.pick(&["limit", TEXT, "fasti:implement_by"]);
            let mut terms = self.fields(&["title", optional]);
            terms.insert("start_date".into(), json!(self.day(-6, 1).to_string()));
            terms.insert(REVIEW.into(), json!("proposal"));
            self.submit_fork(author, policy, vec![Operation::Add(terms)]);
            if attempt == 0 {
                self.end_proposal(author, policy);
            }
        }
    }

    fn revert_at_another_office(&mut self) {
        let author = self.draft_author();
        let Actor(office, user) = author;
        let policy = self.policy();
        let name = self.pick(&["title", "limit", TEXT, LIST]);
        self.steps.extend([Step::Check, Step::Isolate(office)]);
        let operations = self.operations(&[name], &[]);
        self.submit_fork(author, policy, operations);

        self.steps.push(Step::Draft(DraftStep::Revert { user, policy, name }));
        if self.rng.chance(0.6) {
            let operations = self.operations(&["limits/meals"], &[]);
            self.steps.push(Step::Draft(DraftStep::Edit { user, policy, operations }));
        }
        let submit = Step::Draft(DraftStep::Submit(Actor(self.office(), user)));
        self.steps.extend([submit.clone(), Step::Check, submit]);
    }

    /// One user's stale draft causes a conflict, and a user at any office settles it.
    fn keep_shown_value(&mut self) {
        let policy = self.policy();
        let path = self.pick(&["title", "limit", "limits/meals", TEXT]);
        let authors = AUTHORS.map(|user| Actor(self.office(), user));
        self.steps.extend(authors.map(|author| Step::Draft(DraftStep::Fork(author))));
        for author in authors {
            let value = self.term(path);
            let operations = vec![Operation::set(path, value)];
            self.steps.push(Step::Draft(DraftStep::Edit { user: author.1, policy, operations }));
            self.steps.push(Step::Draft(DraftStep::Submit(author)));
        }

        let chooser = self.draft_author();
        self.steps.push(Step::Draft(DraftStep::Fork(chooser)));
        self.steps.push(Step::Draft(DraftStep::Keep { user: chooser.1, policy, path }));
        if self.rng.chance(0.2) {
            self.correct();
        }
        let office = self.office();
        self.steps.push(Step::Draft(DraftStep::Submit(Actor(office, chooser.1))));
    }

    fn submit_fork(&mut self, author: Actor, policy: &'static str, operations: Vec<Operation>) {
        let edit = DraftStep::Edit { user: author.1, policy, operations };
        self.steps
            .extend([DraftStep::Fork(author), edit, DraftStep::Submit(author)].map(Step::Draft));
    }

    fn end_proposal(&mut self, author: Actor, policy: &'static str) {
        let step = match self.rng.below(5) {
            0 => Step::Decide { by: author, policy, action: "retract", body: json!({}) },
            1 => Step::Undo { by: author, steps: 1 },
            _ => {
                let body = json!({ "reason": "No funds" });
                Step::Decide { by: self.approver(), policy, action: "reject", body }
            }
        };
        self.steps.push(step);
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
