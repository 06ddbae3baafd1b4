//! Simulated compliance staff, who sign off policies and read reports. `oracles::receipts` checks the results.
//!
//! During the faults, staff save reports as of the current time. At the end they ask for the same reports again, which must
//! not have lost any of their receipts and sign-offs. `at` is an office's index.

use fasti_base::error::CommandError;
use fasti_model::command::{Answer, AsOf, Command, Reply, ReportQuery, Reported, SignOff};
use fasti_reports::past;

use crate::life::Life;
use crate::life::requests::Purpose;
use crate::oracles::{Broken, Invariant};
use crate::world::{Happening, MILLISECOND, SECOND};

/// Longer than the five seconds for a receipt, plus its way to all offices.
const RECEIPTS_SECONDS: u64 = 10;

impl Life {
    /// Signs off a policy somewhere, and now and then saves a report.
    pub(crate) fn sign_off(&mut self) -> Result<(), Broken> {
        if !self.world.injects_faults {
            return Ok(());
        }
        let clients = &self.world.scenario.clients;
        let interval = clients.sign_off_every_ms * MILLISECOND;
        let policies = clients.events;
        self.world.schedule_random(interval, Happening::SignOff);

        let Some(at) = self.world.some_running_office() else { return Ok(()) };
        if self.world.rng.chance(0.3) {
            let time = self.world.clocks(at).wall - 1;
            return self.ask_report(at, AsOf::Time(time));
        }
        let policy = format!("P-{}", self.world.rng.below(policies));
        let note = self.oracles.receipts.new_note(self.world.offices[at].id, &policy);
        self.request(
            at,
            Purpose::SignOff,
            Command::SignOff(SignOff { policy, version: None, note }),
        )
    }

    /// After healing, asks for each saved report again, and for every office's current one.
    pub(crate) fn check_reports(&mut self) -> Result<(), Broken> {
        if self.world.scenario.clients.sign_off_every_ms == 0 {
            return Ok(());
        }
        self.run_until(self.world.now + RECEIPTS_SECONDS * SECOND)?;

        let members = self.world.groups().into_iter().max_by_key(Vec::len).unwrap_or_default();
        let mut queries = self.oracles.receipts.saved_reports();
        queries.extend(members.into_iter().map(|at| (at, AsOf::Now)));
        for (at, as_of) in queries {
            self.ask_report(at, as_of)?;
        }
        self.run_until(self.world.now + SECOND)
    }

    pub(crate) fn handle_compliance_reply(
        &mut self,
        at: usize,
        reply: Reply,
    ) -> Result<(), Broken> {
        let report = match reply {
            Ok(Answer::SignedOff(view)) => {
                self.world.stats.signed_off += u64::from(!view.repeated);
                let entry = (view.by.entry, view.by.office);
                self.oracles.receipts.signed_off(view);
                return self.oracles.claim_in_response(&self.world, at, std::iter::once(entry));
            }
            Ok(Answer::Report(Reported::Report(report))) => report,
            Ok(Answer::Report(Reported::Evidence(evidence))) => {
                let report = past::report(&evidence, self.world.offices[at].disk.store.clone());
                report.map_err(|error| broken(format!("office {at} has no report: {error}")))?
            }
            // No version is in force, or a newcomer has no entries yet.
            Err(CommandError::NotAllowed(_)) => return Ok(()),
            Err(error) => return self.oracles.refused(&self.world, at, &error),
            Ok(other) => return Err(broken(format!("office {at} answered {other:?}"))),
        };
        self.world.stats.receipts_checked +=
            self.oracles.receipts.check(&self.world, at, &report).map_err(broken)?;
        Ok(())
    }

    fn ask_report(&mut self, at: usize, as_of: AsOf) -> Result<(), Broken> {
        let query = ReportQuery { policy: None, as_of, after: None };
        self.request(at, Purpose::Report, Command::Report(query))
    }
}

fn broken(detail: String) -> Broken {
    Broken::new(Invariant::EvidenceIsTrueAndLasts, detail)
}
