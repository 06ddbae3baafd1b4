//! A build that has no clients for brokers.
#![cfg(not(feature = "brokers"))]
#![allow(clippy::unwrap_used)]

use fasti_delivery::{Reach, check};
use fasti_model::systems::Target;

#[test]
fn who_wants_a_broker_hears_which_build_has_it() {
    for (url, name) in [
        ("amqp://a:b@rabbit.example.org/", "RabbitMQ"),
        ("nats://nats.example.org/fasti", "NATS"),
        ("kafka://kafka.example.org/fasti", "Kafka"),
    ] {
        let target = Target { url: url.into(), options: "{}".into() };
        let problem = check(&target, Reach::Any).unwrap_err().to_string();
        assert!(problem.contains(name) && problem.contains("--features full"), "{problem}");
    }
}

#[test]
#[ignore = "RabbitMQ, NATS and Kafka are tested with --features full, which .ci/test has"]
fn brokers_are_delivered_to() {
    panic!("this build has no clients for brokers: run the tests with --features full");
}
