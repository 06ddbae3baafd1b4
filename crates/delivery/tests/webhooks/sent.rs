//! What is delivered here, and to whom.

use std::sync::Arc;
use std::time::Duration;

use fasti_base::disk::Memory;
use fasti_base::ids::{NetworkId, OfficeId};
use fasti_delivery::{Deliverer, Reach, Report};
use fasti_model::systems::{Attempt, Delivery, DeliveryState, Outcome, Secret, Subscription};
use serde_json::{Value, json};

pub(crate) const UID: &str = "policy-YSP-2024";

/// Bytes of a secret.
pub(crate) fn secret(byte: u8) -> Secret {
    Secret(vec![byte; 32])
}

pub(crate) fn subscription(url: &str, options: Value) -> Subscription {
    Arc::unwrap_or_clone(crate::common::subscription(url, &options))
}

pub(crate) fn delivery(version: u64) -> Delivery {
    let object = |it: Value| it.as_object().unwrap().clone();
    Delivery {
        source: (NetworkId([1; 32]), OfficeId([2; 32])),
        source_keys: Vec::new(),
        uid: UID.into(),
        version,
        kind: "policy_start".into(),
        state: DeliveryState::Settled,
        awaits_booking: false,
        is_mailed: false,
        base: None,
        is_erased: false,
        booked_room: None,
        room_taken: None,
        payload: None,
        conflict: false,
        has_rival_edits: false,
        made: 1_764_304_000_123,
        changed: None,
        attempt: 1,
        event: object(json!({ "@type": "Event", "uid": UID, "title": "Jeunesse & sport" })),
        policy: Some(object(json!({ "policy_id": "YSP-2024", "version": "the publisher's" }))),
        approval: Some(json!({ "state": "approved", "changed": false })),
    }
}

/// Delivers once, as a node does.
pub(crate) async fn deliver(subscription: Subscription, version: u64) -> Outcome {
    deliver_within(Reach::Any, subscription, version).await
}

pub(crate) async fn deliver_within(
    reach: Reach,
    subscription: Subscription,
    version: u64,
) -> Outcome {
    let (deliverer, mut tried) =
        Deliverer::new(reach, Default::default(), Arc::new(Memory::default()));
    let subscription = Arc::new(subscription);
    deliverer.deliver(vec![Attempt {
        number: version,
        subscription,
        delivery: delivery(version),
        heads: Vec::new(),
    }]);
    let tried = tokio::time::timeout(Duration::from_secs(90), tried.recv()).await;
    let Some(Report::Tried(tried)) = tried.expect("an outcome in time") else {
        panic!("nothing is to be read");
    };
    assert_eq!((tried.uid.as_str(), tried.number), (UID, version));
    tried.outcome
}

/// Why it failed, and for how long the target wants to be left alone.
pub(crate) async fn failure(subscription: Subscription) -> (String, Option<u64>) {
    match deliver(subscription, 7).await {
        Outcome::Failed { reason, retry_after } => (reason, retry_after),
        other => panic!("{other:?}"),
    }
}

pub(crate) fn confirmed(applied: Option<&str>) -> Outcome {
    Outcome::Confirmed { applied: applied.map(str::to_owned), receipt: Vec::new() }
}
