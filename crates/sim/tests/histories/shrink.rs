//! Makes a failing history as short as possible.

use super::step::Step;

/// Removes runs of steps, then single steps, then crashes and single fields, for as long as the history still fails.
pub(crate) fn shrink(mut history: Vec<Step>, mut fails: impl FnMut(&[Step]) -> bool) -> Vec<Step> {
    // Subscriptions make every run slower, and few failures need them.
    let kinds: [fn(&Step) -> bool; 3] = [
        |step| matches!(step, Step::GuestMail(_)),
        |step| {
            matches!(step, Step::Webhook(..) | Step::FilteredWebhook(..) | Step::MailingList(..))
        },
        |step| matches!(step, Step::SyncCalendar(_) | Step::Connect(_)),
    ];
    for is_removed in kinds {
        let shorter = Vec::from_iter(history.iter().filter(|step| !is_removed(step)).cloned());
        if fails(&shorter) {
            history = shorter;
        }
    }
    let mut length = history.len() / 2;
    while length > 0 {
        let (before, mut end) = (history.len(), history.len());
        while end > 0 {
            let start = end.saturating_sub(length);
            let shorter = [&history[..start], &history[end..]].concat();
            if fails(&shorter) {
                history = shorter;
            }
            end = start;
        }
        if length > 1 || history.len() == before {
            length /= 2;
        }
    }
    for index in 0..history.len() {
        if let Step::Crash(_, step) = &history[index] {
            let mut simpler = history.clone();
            simpler[index] = (**step).clone();
            if fails(&simpler) {
                history = simpler;
            }
        }
        let names =
            history[index].fields_mut().map(|fields| Vec::from_iter(fields.keys().cloned()));
        for name in names.unwrap_or_default() {
            let mut simpler = history.clone();
            simpler[index].fields_mut().unwrap().shift_remove(&name);
            if fails(&simpler) {
                history = simpler;
            }
        }
    }
    history
}

#[test]
fn only_the_steps_and_fields_that_a_failure_needs_remain() {
    let has =
        |history: &[Step], text: &str| history.iter().any(|step| step.to_string().contains(text));
    let fails = |history: &[Step]| has(history, "start_date") && has(history, "syncs its calendar");
    let shrunk =
        Vec::from_iter(shrink(super::generator::history(1, 40), fails).iter().map(Step::to_string));
    assert_eq!(shrunk.len(), 2, "{shrunk:?}");
    assert!(!shrunk[1].contains("title"), "{shrunk:?}");
}
