//! Deliveries to a receiver that verifies them with the reference library of Standard Webhooks.

use std::path::Path;
use std::process::{Child, Command};
use std::sync::Arc;

use fasti_base::disk::Memory;
use fasti_delivery::{Deliverer, Reach};
use serde_json::json;

use super::sent::{confirmed, deliver, failure, secret, subscription};
use crate::common::{free_port, python, wait_for};

struct Ended(Child);

impl Drop for Ended {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn text(byte: u8) -> String {
    fasti_webhook::Secret::new(secret(byte).0).to_text()
}

#[tokio::test]
#[ignore = "needs Python with packages from PyPI: .ci/test has them"]
async fn the_reference_library_accepts_the_signatures() {
    let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/webhooks/receiver.py");
    let port = free_port();
    let python = Command::new(python().await.join("bin/python"))
        .arg(&program)
        .env("FASTI_SECRET", text(1))
        .env("PORT", port.to_string())
        .spawn()
        .unwrap();
    let _ended = Ended(python);
    let url = format!("http://127.0.0.1:{port}/");
    let (deliverer, _reports) =
        Deliverer::new(Reach::Any, Default::default(), Arc::new(Memory::default()));
    let up = async || deliverer.send_test(&subscription(&url, json!({}))).await.is_ok();
    wait_for("the receiver", &program, up).await;
    for (version, applied) in [(7, "7"), (7, "7"), (6, "7"), (9, "9")] {
        let outcome = deliver(subscription(&url, json!({})), version).await;
        assert_eq!(outcome, confirmed(Some(applied)));
    }
    let mut other = subscription(&url, json!({}));
    other.secrets = vec![secret(3)];
    assert!(failure(other).await.0.contains("500"));
}
