//! Decides which writers confirm a surprising effect, and which approvers read a policy first.

use fasti_sim::Rng;

use super::APP_SEEDS;
use crate::histories::step::{Actor, Answer, DraftStep, OccupancyStep, Step, User};

/// It has random numbers of its own, so the steps of a seed do not depend on it.
pub(super) fn add(seed: u64, steps: Vec<Step>) -> Vec<Step> {
    // The faults that the earlier seeds once found need all of their writes.
    let give_up_chance = if seed < APP_SEEDS { 0.0 } else { 0.3 };
    let mut rng = Rng::new(seed.rotate_left(53));
    steps.into_iter().map(|step| with_answer(step, give_up_chance, &mut rng)).collect()
}

fn with_answer(step: Step, give_up_chance: f64, rng: &mut Rng) -> Step {
    let answer = if rng.chance(give_up_chance) { Answer::GiveUp } else { Answer::Confirm };
    match step {
        Step::Crash(crash, step) => {
            Step::Crash(crash, Box::new(with_answer(*step, give_up_chance, rng)))
        }
        // A program cannot answer a question.
        Step::Publish { by: Actor(_, User::Platform), .. } => {
            Step::IfAsked(Answer::GiveUp, Box::new(step))
        }
        Step::Decide { action: "approve", .. } if rng.chance(0.3) => {
            Step::IfAsked(answer, Box::new(Step::AfterReading(Box::new(step))))
        }
        _ if may_surprise(&step) => Step::IfAsked(answer, Box::new(step)),
        _ => step,
    }
}

/// Calendars cannot answer a question.
fn may_surprise(step: &Step) -> bool {
    matches!(
        step,
        Step::Publish { .. }
            | Step::WriteBack { .. }
            | Step::Draft(DraftStep::Submit(_) | DraftStep::Clash(_))
            | Step::Timed(..)
            | Step::WithReason(..)
            | Step::Revise { .. }
            | Step::Race(_)
            | Step::Import { .. }
            | Step::ImportEdition { .. }
            | Step::Decide { .. }
            | Step::DecideOne { .. }
            | Step::CreateEvent { .. }
            | Step::Book { .. }
            | Step::EditEvent { .. }
            | Step::CancelEvent { .. }
            | Step::Undo { .. }
            | Step::Resolve { .. }
            | Step::ApproveSide { .. }
            | Step::Erase { .. }
            | Step::EraseGuest { .. }
            | Step::AsStaff(..)
            | Step::EndWork { .. }
            | Step::SendBack { .. }
            | Step::Occupy(OccupancyStep::Create { .. } | OccupancyStep::Request { .. })
    )
}
