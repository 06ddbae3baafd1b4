//! When the open apps sync, and an ending in which a restore loses a change that they have.

use std::sync::Arc;

use serde_json::json;

use super::Run;
use crate::histories::apps::{App, Screen};
use crate::histories::oracles::screens;
use crate::histories::step::Office;

impl Run {
    /// Denver's app and the roaming one get the changes of several steps at once.
    pub(super) fn sync_apps(&mut self) {
        let step = self.findings.steps;
        self.sync_app(App::At(Office::Core), Office::Core);
        self.sync_app(App::At(Office::Boston), Office::Boston);
        if step.is_multiple_of(3) {
            self.sync_app(App::At(Office::Denver), Office::Denver);
        }
        self.sync_app(App::Roaming, Office::ALL[step % Office::ALL.len()]);
    }

    /// Needs offices with the same entries.
    pub(super) fn check_apps(&mut self, offices: &[Office]) {
        for office in offices {
            self.check_app(App::At(*office), *office, false);
            self.check_app(App::Roaming, *office, false);
        }
    }

    /// Denver publishes while it is cut off, and then goes back to a backup. Only two apps still have that change.
    pub(super) fn lose_a_change_of_apps(&mut self) {
        if self.apps.is_none() {
            return;
        }
        let denver = Office::Denver;
        let apps = [App::At(denver), App::Roaming];

        let backup = self.world.network.nodes[&denver].storage.backup();
        Office::ALL.into_iter().for_each(|other| self.world.network.cut(denver, other));
        self.publish_new_policy(denver, "Lost");
        for app in apps {
            self.sync_app(app, denver);
        }

        self.world.restart(denver, Arc::new(backup));
        self.world.reconnect();
        self.world.wait(15);
        self.publish_new_policy(denver, "Kept");

        for app in apps {
            self.check_app(app, denver, true);
            self.apps.as_mut().unwrap().start_without_copy(app);
        }
        self.check_network_document(&Office::ALL);
    }

    fn publish_new_policy(&mut self, office: Office, id: &str) {
        let payload = json!({ "policy_id": id, "start_date": "2090-01-01" });
        let body = json!({ "type": "policy_start", "payload": payload });
        self.world.expect(office.operator(), "POST /v1/publish", &body);
        self.settle();
    }

    fn check_app(&mut self, app: App, office: Office, has_lost: bool) {
        if self.apps.is_none() {
            return;
        }
        let Some(screen) = self.sync_app(app, office) else {
            return self.findings.add(screens::HEADS, format!("{office} refuses {app}"));
        };
        screens::check_heads(&mut self.world, office, &screen, has_lost, &mut self.findings);
    }

    fn sync_app(&mut self, app: App, office: Office) -> Option<Screen> {
        let screen = self.apps.as_mut()?.sync(&mut self.world, app, office)?;
        screens::check(&mut self.world, app, office, &screen, &mut self.findings);
        Some(screen)
    }
}
