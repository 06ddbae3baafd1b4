//! No input from a peer stops a node or causes endless traffic (invariant 6). Also, honest offices raise no alarm and refuse
//! no valid request, unless the scenario explains it.
//!
//! `life` calls these checks after each step, for each alarm and for each error response. `at` is the office's index.
//! Malicious members are called liars in the code.

use fasti_base::error::CommandError;
use fasti_core::Effect;
use fasti_replication::gossip::Load;

use crate::oracles::stored_log::removal_targets;
use crate::oracles::{Broken, Invariant, Oracles};
use crate::world::World;

/// The frames that a step may send for each input: requests in return, and forwarded entries.
const FRAMES_PER_INPUT: usize = 4;
/// The further frames that it may send because they are due.
const FRAMES_PER_STEP: usize = 16;

impl Oracles {
    /// Checks that a node's memory for its peers, and the frames of one step, are within the limits of docs/protocol.md.
    pub(crate) fn check_load(
        &mut self,
        world: &World,
        at: usize,
        inputs: usize,
        effects: &[Effect],
        load: Load,
    ) -> Result<(), Broken> {
        if !world.is_honest(at) || world.offices.len() > 64 {
            return Ok(());
        }
        let offices = world.offices.len();
        // Each bundle that has stopped waiting counts as an input of this step.
        let waited = self.waiting.insert(at, load.waiting).unwrap_or(0);
        let inputs = inputs + waited.saturating_sub(load.waiting);
        let sent = effects.iter().filter(|effect| matches!(effect, Effect::Push { .. })).count();
        let bounds = [
            ("bundles that wait", load.waiting, 4096),
            ("bytes that wait", load.waiting_bytes, 8 << 20),
            ("lines that were offered", load.offered, 100_000 * offices),
            ("notices", load.notices, 3 * offices),
            ("frames sent in a step", sent, FRAMES_PER_STEP + FRAMES_PER_INPUT * inputs),
        ];
        match bounds.into_iter().find(|(_, found, max)| found > max) {
            None => Ok(()),
            Some((what, found, max)) => {
                let detail = format!("office {at}: {found} {what}, {max} at most");
                Err(Broken::new(Invariant::NothingStopsANode, detail))
            }
        }
    }

    /// Checks that the scenario explains an alarm.
    pub(crate) fn alarmed(&self, world: &mut World, at: usize, text: String) -> Result<(), Broken> {
        world.note(at, "alarm", text.as_bytes(), || text.clone());
        if !world.is_honest(at) || is_expected_alarm(world, &text) || self.is_expected_pause(&text)
        {
            return Ok(());
        }
        let detail = format!("office {at}: {text}");
        Err(Broken::new(Invariant::HonestRunsAreQuiet, detail))
    }

    /// Whether an alarm says that a restored office paused a subscription that really was changed after the backup.
    fn is_expected_pause(&self, text: &str) -> bool {
        let is_named = |name: &String| text.starts_with(&format!("paused subscription {name:?},"));
        self.outdated_subscriptions.iter().any(is_named)
    }

    /// Checks that an office had a legitimate reason to refuse a request.
    pub(crate) fn refused(
        &self,
        world: &World,
        at: usize,
        error: &CommandError,
    ) -> Result<(), Broken> {
        match error {
            _ if !world.is_honest(at) => Ok(()),
            // It knows of an entry that removes it.
            CommandError::Only { .. } | CommandError::NotAllowed(_)
                if knows_own_removal(world, at) =>
            {
                Ok(())
            }
            // It may have lost the role.
            CommandError::Only { .. } | CommandError::NotAllowed(_)
                if world.scenario.faults.edits_members() =>
            {
                Ok(())
            }
            // These users move one of a policy's days without regard to the other.
            CommandError::Invalid { path, .. }
                if path == "end_date" && world.scenario.clients.crosses_days =>
            {
                Ok(())
            }
            // Users pick their subjects at random, or from lists that may be outdated.
            CommandError::UnknownEvent(_)
            | CommandError::UnknownConflict(_)
            | CommandError::UnknownPolicy(_)
            | CommandError::UnknownResource(_)
            | CommandError::AmbiguousResource(_)
            | CommandError::UnknownSystem(_)
            | CommandError::NotOwed { .. }
            | CommandError::UnknownMember(_)
            | CommandError::Precondition { .. }
            | CommandError::Ticket(_)
            | CommandError::NotYetMember(_) => Ok(()),
            // The schedules on offer may have changed since the conflict was listed.
            // An event's are named like `2024-04-21T09:00:00/PT1H`, and a policy's like `2024-04-21..2024-06-01`.
            CommandError::Invalid { path, problem }
                if path == "keep" && (problem.contains("/P") || problem.contains("..")) =>
            {
                Ok(())
            }
            CommandError::CatchingUp if world.scenario.faults.restore > 0.0 => Ok(()),
            CommandError::Clock { .. } if clocks_are_off(world) => Ok(()),
            CommandError::Invalid { .. }
            | CommandError::Collection(_)
            | CommandError::TooLarge { .. }
            | CommandError::FeatureInactive { .. }
            | CommandError::BelowFloor { .. }
            | CommandError::OfficesOutdated { .. }
            | CommandError::NeedsConfirmation(_)
            | CommandError::Only { .. }
            | CommandError::NotAllowed(_)
            | CommandError::Storage(_)
            | CommandError::IdempotencyKeyReused
            | CommandError::AlreadyProcessed
            | CommandError::CatchingUp
            | CommandError::Clock { .. }
            | CommandError::Unavailable(_) => {
                let detail = format!("office {at} refused a sound edit: {error}");
                Err(Broken::new(Invariant::HonestRunsAreQuiet, detail))
            }
        }
    }
}

/// Whether the scenario's faults or workload can cause an alarm at an honest office.
fn is_expected_alarm(world: &World, text: &str) -> bool {
    let faults = &world.scenario.faults;
    // Liars must not be able to cause alarms about honest offices.
    let mut liars = world.offices.iter().filter(|office| office.lies.is_some());
    let names_liar = liars.any(|liar| text.contains(&format!("{:?}", liar.id)));

    // A node may complain about a peer's input. Any other alarm is about the node itself.
    let about_peer = text.starts_with("entries that came from")
        || text.starts_with("a frame from")
        || text.contains("was refused")
        || text.contains("exceeded the replication rate limit");
    let has_bad_peer = faults.garbage_every_ms > 0 || names_liar;
    let is_expected_refusal = about_peer && has_bad_peer;

    // A clock that jumped back makes what is fetched after a restore look younger than the start.
    let about_fork =
        text.contains("signed two different histories") || text.contains("was written elsewhere");
    let may_name_author = names_liar || faults.liars == 0 || faults.restore > 0.0;
    let is_expected_fork = about_fork && faults.forks() && may_name_author;

    let about_clock = text.contains("this machine's clock") && clocks_are_off(world);
    // Calendars edit events that have conflicts, and may be unable to show a note.
    let about_conflict = text.contains("an edit in a calendar ended a conflict");

    is_expected_refusal || is_expected_fork || about_clock || about_conflict
}

/// Whether an office's clock can be wrong, or liars can claim that it is.
fn clocks_are_off(world: &World) -> bool {
    world.scenario.clock.jump_every_seconds > 0 || world.scenario.faults.liars > 0
}

/// Whether an office has an entry that tries to remove it, effective or not.
pub(super) fn knows_own_removal(world: &World, at: usize) -> bool {
    let office = &world.offices[at];
    removal_targets(&office.disk.rows).any(|key| key == office.id)
}
