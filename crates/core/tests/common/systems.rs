//! External systems, as tests play them.

use fasti_base::ids::OfficeId;
use fasti_core::Input;
use fasti_model::systems::{Attempt, Outcome, Tried};

use super::World;

/// What is on its way.
pub fn sent(world: &mut World) -> Vec<Attempt> {
    std::mem::take(&mut world.attempts).into_iter().map(|it| it.1).collect()
}

/// What came of an attempt.
pub fn answer(world: &mut World, at: OfficeId, attempt: &Attempt, outcome: Outcome) {
    let tried = Tried {
        number: attempt.number,
        subscription: attempt.subscription.id,
        uid: attempt.delivery.uid.clone(),
        heads: attempt.heads.clone(),
        outcome,
    };
    world.input(at, Input::Tried(tried));
}

/// A system has taken what it was told.
pub fn taken() -> Outcome {
    Outcome::Confirmed { applied: None, receipt: Vec::new() }
}

/// Lets all that is sent be confirmed until nothing is owed; gives it in order.
pub fn confirm_all(world: &mut World, at: OfficeId) -> Vec<Attempt> {
    let mut all = Vec::new();
    loop {
        world.settle_for(1);
        let attempts = sent(world);
        if attempts.is_empty() {
            return all;
        }
        for attempt in &attempts {
            answer(world, at, attempt, taken());
        }
        all.extend(attempts);
    }
}
