//! Changes that both approvers write, which random steps rarely produce.

use super::Generator;
use crate::histories::step::{Actor, Office, POLICIES, Step, User};

impl Generator {
    /// `first` is the position of the first step after the setup.
    pub(super) fn add_send_backs(&mut self, first: usize) {
        for _ in 0..3 {
            let [author, corrector] =
                self.pick(&[[Office::Core, Office::Denver], [Office::Denver, Office::Core]]);
            let step = Step::SendBack {
                approvers: [Actor(author, User::Ann), Actor(corrector, User::Ann)],
                policy: self.pick(&POLICIES),
                titles: [self.text("Title"), self.text("Title")],
            };
            let position = first + self.rng.below((self.steps.len() - first) as u64) as usize;
            self.steps.insert(position, step);
        }
        self.steps.retain(|step| !matches!(step, Step::FourEyes(false)));
    }
}
