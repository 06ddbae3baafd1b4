//! No delivery has a false type, whatever the subscription's filter. Many receivers read nothing else.

use super::{Fault, Findings, Rule};
use crate::histories::step::{Format, Version};
use crate::histories::systems::{Record, Webhook};
use crate::histories::world::{World, day, text};

pub(crate) const FALSE_TYPE: Fault = Fault(Rule::OutputsAgree, "a delivery's type");

pub(crate) fn check(world: &World, findings: &mut Findings) {
    for webhook in &world.systems.borrow().webhooks {
        for record in webhook.records.values().flatten() {
            if !has_true_type(webhook, record) {
                findings.add(FALSE_TYPE, format!("{webhook} got {}", record.body));
            }
        }
    }
}

fn has_true_type(webhook: &Webhook, record: &Record) -> bool {
    let is_canceled = record.data()["state"] == "cancelled";
    // A plain receiver of working copies learns of a revocation from the type alone.
    let may_be_revoked = (webhook.version, webhook.format) == (Version::Working, Format::Plain);
    match text(&record.body["type"]) {
        "policy_cancel" => is_canceled || may_be_revoked,
        "event_cancel" => is_canceled,
        "policy_end" => !is_canceled && day(&record.payload()["end_date"]).is_some(),
        _ => !is_canceled,
    }
}
