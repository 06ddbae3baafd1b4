//! An event moves to the other calendar, and may come back, while a system follows only one of the two.

use fasti_sim::Rng;
use serde_json::json;

use super::{Generator, object};
use crate::histories::step::{Filter, Format, Step};
use crate::histories::world::CALENDARS;

impl Generator {
    /// It has random numbers of its own, so the other steps of a seed do not depend on it.
    pub(super) fn maybe_move_an_event(&mut self, seed: u64) {
        let shared = std::mem::replace(&mut self.rng, Rng::new(seed.rotate_left(41)));
        if self.rng.chance(0.15) {
            self.move_an_event();
        }
        self.rng = shared;
    }

    fn move_an_event(&mut self) {
        let twin = self.steps.iter().find_map(|step| match step {
            Step::Webhook(office, version, Format::CloudEvents) => Some((*office, *version)),
            _ => None,
        });
        let Some((office, version)) = twin else { return };
        let filter = Filter { calendars: vec![self.pick(&CALENDARS)], ..Filter::default() };
        self.steps.insert(0, Step::FilteredWebhook(office, version, Format::CloudEvents, filter));

        let by = self.editor();
        self.create_event(by, "nomad", "public");
        let moves = self.pick(&[1, 2]);
        for calendar in ["policies", "default"].into_iter().take(moves) {
            if self.rng.chance(0.3) {
                self.steps.push(Step::Outage(office));
            }
            let patch = object(&json!({ "fasti:calendar": calendar }));
            self.steps.push(Step::EditEvent { by, uid: "nomad".into(), patch, is_whole: false });
        }
    }
}
