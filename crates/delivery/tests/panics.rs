//! A delivery that panics is reported like any other failure.
#![allow(clippy::unwrap_used)]

use std::sync::Arc;
use std::time::Duration;

use fasti_base::disk::{Disk, DiskError, Each, Table};
use fasti_delivery::{Deliverer, Reach, Report};
use fasti_model::systems::{Attempt, Outcome};
use serde_json::json;

use crate::common::{delivery, subscription};

/// The mailer reads the disk before it connects, so this makes it panic.
struct PanickingDisk;

impl Disk for PanickingDisk {
    fn get(&self, _: Table, _: &[u8]) -> Result<Option<Vec<u8>>, DiskError> {
        panic!("private text")
    }

    fn range(&self, _: Table, _: &[u8], _: &mut Each<'_>) -> Result<(), DiskError> {
        panic!("private text")
    }
}

#[tokio::test]
async fn every_panicking_attempt_reports_a_failure() {
    let (deliverer, mut reports) =
        Deliverer::new(Reach::Any, Default::default(), Arc::new(PanickingDisk));
    let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("smtp://{}", server.local_addr().unwrap());
    let subscription = subscription(&url, &json!({"from": "calendar@example.org"}));
    // More than the 32 slots of a subscription.
    for number in 0..40 {
        let (subscription, delivery) = (Arc::clone(&subscription), delivery("meeting", number));
        deliverer.deliver(vec![Attempt { number, subscription, delivery, heads: Vec::new() }]);
        let report = tokio::time::timeout(Duration::from_secs(60), reports.recv()).await;
        let Ok(Some(Report::Tried(tried))) = report else { panic!("no outcome") };
        let Outcome::Failed { reason, .. } = tried.outcome else { panic!("{tried:?}") };
        assert_eq!(tried.number, number);
        assert!(reason.starts_with("internal error") && !reason.contains("private"), "{reason}");
    }
}
