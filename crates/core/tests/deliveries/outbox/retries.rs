//! No delivery is given up or starved, and an attempt without an answer cannot leave an old state.

use super::*;

const MINUTE_S: u64 = 60;

fn subscribed() -> (World, OfficeId) {
    let (mut world, denver) = World::new();
    subscribe(&mut world, denver, new("crm"));
    (world, denver)
}

fn timed_out() -> Outcome {
    Outcome::Open { reason: "timed out".into(), retry_after: None }
}

fn pending(world: &mut World, at: OfficeId) -> u64 {
    world.status(at).deliveries.pending
}

/// Answers attempts for a number of seconds, and rejects the policies whose IDs begin with BAD. Returns the accepted deliveries
/// with the second of each.
fn serve(world: &mut World, at: OfficeId, seconds: u64) -> Vec<(u64, Attempt)> {
    let mut accepted = Vec::new();
    for second in 0..seconds {
        let mut attempts = sent(world);
        while let Some(attempt) = attempts.pop() {
            if attempt.delivery.uid.starts_with("policy-BAD") {
                answer(world, at, &attempt, failed("422"));
            } else {
                answer(world, at, &attempt, taken());
                accepted.push((second, attempt));
            }
            attempts.extend(sent(world));
        }
        world.settle_for(1);
    }
    accepted
}

/// Publishes April 1, and moves it to May 1 while that attempt is in flight. Returns the attempt.
fn move_in_flight(world: &mut World, at: OfficeId) -> Attempt {
    world.publish(at, "YSP", "2030-04-01");
    let first = sent(world).remove(0);
    world.publish(at, "YSP", "2030-05-01");
    first
}

#[test]
fn rejected_policies_delay_no_new_one() {
    let (mut world, denver) = subscribed();
    for number in 0..100 {
        world.publish(denver, &format!("BAD{number}"), "2030-04-01");
    }
    serve(&mut world, denver, 30 * MINUTE_S);
    assert_eq!(shown(&mut world, denver, "crm").state, SystemState::Failing);

    world.publish(denver, "GOOD", "2030-04-01");
    assert_eq!(serve(&mut world, denver, 1).len(), 1);

    // The system works, so those failures are the policies' own, also after a restart.
    world.restart(denver);
    serve(&mut world, denver, 30 * MINUTE_S);
    let view = shown(&mut world, denver, "crm");
    assert_eq!((view.state, view.pending), (SystemState::Active, 100));
}

#[test]
fn rejected_policies_do_not_stop_a_backlog() {
    let (mut world, denver) = World::new();
    world.publish(denver, "A", "2030-04-01");
    for number in 0..1100 {
        world.publish(denver, &format!("BAD{number}"), "2030-04-01");
    }
    world.publish(denver, "Z", "2030-04-01");
    world.settle_for(1);
    subscribe(&mut world, denver, NewSubscription { start: Start::default(), ..new("crm") });

    let accepted = serve(&mut world, denver, 10);
    let uids: Vec<&str> = accepted.iter().map(|(_, attempt)| &*attempt.delivery.uid).collect();
    assert_eq!(uids, ["policy-A", "policy-Z"]);
}

#[test]
fn a_new_change_overtakes_a_backlog_that_fills_every_other_attempt() {
    let (mut world, denver) = World::new();
    for number in 0..200 {
        world.publish(denver, &format!("P{number}"), "2030-04-01");
    }
    world.settle_for(1);
    subscribe(&mut world, denver, NewSubscription { start: Start::default(), ..new("crm") });
    world.settle_for(2);
    assert!(sent(&mut world).len() > 20);

    world.publish(denver, "URGENT", "2030-04-01");
    assert_eq!(told(&sent(&mut world)), [("policy-URGENT", DeliveryState::Settled)]);
}

#[test]
fn a_requested_delay_outlasts_a_restart() {
    let (mut world, denver) = subscribed();
    world.publish(denver, "YSP", "2030-04-01");
    let first = sent(&mut world).remove(0);
    let ten_minutes = Outcome::Failed { reason: "429".into(), retry_after: Some(600_000_000) };
    answer(&mut world, denver, &first, ten_minutes);

    world.restart(denver);
    world.publish(denver, "NEW", "2030-04-01");
    assert!(serve(&mut world, denver, 9 * MINUTE_S).is_empty());
    assert_eq!(serve(&mut world, denver, 2 * MINUTE_S).len(), 2);
}

#[test]
fn a_state_that_follows_an_open_attempt_is_repeated() {
    for restarts_in_flight in [false, true] {
        let (mut world, denver) = subscribed();
        let first = move_in_flight(&mut world, denver);
        match restarts_in_flight {
            true => world.restart(denver),
            false => answer(&mut world, denver, &first, timed_out()),
        }

        // The first confirmation does not count yet.
        let mut accepted = serve(&mut world, denver, 20);
        assert_eq!((accepted.len(), pending(&mut world, denver)), (1, 1));
        accepted.extend(serve(&mut world, denver, 20));
        assert_eq!((accepted.len(), pending(&mut world, denver)), (2, 0));

        world.restart(denver);
        let later = serve(&mut world, denver, 180 * MINUTE_S);
        let minutes: Vec<u64> = later.iter().map(|(second, _)| second / MINUTE_S).collect();
        assert_eq!(minutes, [4, 64]);

        accepted.extend(later);
        let deliveries: Vec<_> = accepted.iter().map(|(_, attempt)| &attempt.delivery).collect();
        assert!(deliveries.iter().all(|delivery| delivery.event["start"] == "2030-05-01T00:00:00"));
        assert!(deliveries.is_sorted_by(|earlier, later| earlier.version < later.version));
    }
}

#[test]
fn an_open_attempt_is_remembered_after_its_retry_succeeds() {
    for (wait_s, repeats) in [(10 * MINUTE_S, 1), (120 * MINUTE_S, 0)] {
        let (mut world, denver) = subscribed();
        world.publish(denver, "YSP", "2030-04-01");
        let first = sent(&mut world).remove(0);
        answer(&mut world, denver, &first, timed_out());
        assert_eq!(serve(&mut world, denver, wait_s).len(), 1);
        assert_eq!(pending(&mut world, denver), 0);

        world.publish(denver, "YSP", "2030-05-01");
        assert_eq!(serve(&mut world, denver, MINUTE_S).len(), 1 + repeats);
    }
}

#[test]
fn a_receiver_that_compares_versions_or_refused_the_attempt_needs_no_repeat() {
    for (outcome, answers_applied) in [(timed_out(), true), (failed("500"), false)] {
        let (mut world, denver) = subscribed();
        let first = move_in_flight(&mut world, denver);
        answer(&mut world, denver, &first, outcome);

        let second = sent(&mut world).remove(0);
        let applied = answers_applied.then(|| second.delivery.version.to_string());
        answer(&mut world, denver, &second, Outcome::Confirmed { applied, receipt: Vec::new() });
        assert_eq!(pending(&mut world, denver), 0);
        assert!(serve(&mut world, denver, 70 * MINUTE_S).is_empty());
    }
}
