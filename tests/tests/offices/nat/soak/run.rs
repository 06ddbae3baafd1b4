//! The course of one fault, and the time that each of its phases may take.

use std::collections::{BTreeMap, BTreeSet};
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::alerts::{self, Alert};
use super::audit::{self, Holdings, Slots};
use super::faults::Fault;
use super::load::{Load, Write};
use super::monitors::{Truth, View};
use super::network::{Name, Network};
use super::prometheus::Prometheus;
use super::report::{Report, Requirement};
use super::usage::Usage;

/// The users work for this long before each fault.
const CALM_TIME: Duration = Duration::from_secs(6);
/// From a lasting fault's start until every monitor reports it, without a further break.
const NOTICE_MAX: Duration = Duration::from_secs(60);
/// A lasting fault is held until the monitors have reported it for this long. That is the shortened `for` of its alerts.
const STEADY_TIME: Duration = Duration::from_secs(30);
/// From a lasting fault's start until its alerts fire. It allows for a scrape and an evaluation.
const ALERT_MAX: Duration = Duration::from_secs(100);
/// News takes time to travel, so a false claim counts once it has lasted this long.
const FALSE_CLAIM_MAX: Duration = Duration::from_secs(12);
/// From healing until all offices and receivers have the same data.
const CONVERGENCE_MAX: Duration = Duration::from_secs(45);
/// From healing until every link is back, and the monitors and alerts are quiet.
const RECOVERY_MAX: Duration = Duration::from_secs(120);
/// An office is watched for this long while it catches up.
const CATCH_UP_TIME: Duration = Duration::from_secs(30);

const SAMPLE_INTERVAL: Duration = Duration::from_secs(3);
const STATUS_INTERVAL: Duration = Duration::from_millis(500);

/// The fields are in the order in which they must end.
pub(super) struct Run {
    pub(super) load: Load,
    prometheus: Prometheus,
    pub(super) network: Network,
    pub(super) report: Report,
    episode: Episode,
    slots: Slots,
    /// The number of acknowledged writes that an audit has covered.
    audited: usize,
    peaks: BTreeMap<Name, Usage>,
}

/// The observations since the current fault began.
struct Episode {
    truth: Truth,
    /// The current false claims, and when each began.
    false_claims: BTreeMap<String, Instant>,
    /// The false claims and alerts that the report has.
    recorded: BTreeSet<String>,
    alerts: BTreeSet<String>,
    peaks: BTreeMap<Name, Usage>,
    last_sample: Instant,
}

struct Sample {
    views: Vec<View>,
    firing: Vec<Alert>,
}

impl Run {
    pub(super) fn start(network: Network, seed: u64, mut report: Report) -> Self {
        report.begin("setup".into());
        network.set_up();
        let run = Self {
            load: Load::new(&network, seed),
            prometheus: Prometheus::start(&network),
            network,
            report,
            episode: Episode::new(Truth::Healthy),
            slots: Slots::default(),
            audited: 0,
            peaks: BTreeMap::new(),
        };

        // A new network's checks need time to pass, for example until its first backups.
        let started = Instant::now();
        while !run.unrest(&run.read_sample()).is_empty() && started.elapsed() < RECOVERY_MAX {
            sleep(SAMPLE_INTERVAL);
        }
        run
    }

    pub(super) fn endure(&mut self, fault: &Fault) {
        self.report.begin(format!("{fault:?}"));
        self.load.resume();
        sleep(CALM_TIME);

        self.episode = Episode::new(fault.truth(&self.network));
        fault.play(self);
        let healed = Instant::now();

        // New writes could hide a node that does not catch up by itself.
        self.load.pause();
        self.await_convergence(healed);
        self.await_recovery(healed);
        self.audit();
        self.check_usage();

        let alerts: Vec<&str> = self.episode.alerts.iter().map(String::as_str).collect();
        self.report.note(&format!("alerts: {}", alerts.join(", ")));
    }

    /// Audits every write again, and logs the totals.
    pub(super) fn finish(mut self) -> Report {
        self.report.begin("the final audit".into());
        self.audited = 0;
        self.audit();

        let ledger = self.load.ledger();
        let (writes, slots) = (ledger.acknowledged.len(), self.slots.count());
        self.report.note(&format!(
            "{writes} acknowledged writes, {slots} slots, {} entries",
            self.entries()
        ));
        self.report.note(&format!("other writes: {:?}", ledger.unacknowledged));
        for (office, peak) in &self.peaks {
            let own_writes =
                ledger.acknowledged.iter().filter(|write| write.office == *office).count();
            self.report.note(&format!("{office}: {own_writes} writes, and at most {peak}"));
            assert!(own_writes > 0, "{office} took no part in the load");
        }
        drop(ledger);

        if !self.report.violated().is_empty() {
            for host in &self.network.hosts {
                println!("---- {}\n{}", host.name, host.office.log());
            }
        }
        self.report
    }

    pub(super) fn watch_for(&mut self, duration: Duration) {
        let end = Instant::now() + duration;
        while self.episode.last_sample + SAMPLE_INTERVAL < end {
            self.next_sample();
        }
        sleep(end.saturating_duration_since(Instant::now()));
    }

    /// Watches a lasting fault until the monitors have reported it steadily, and its alerts fire.
    pub(super) fn watch_until_reported(&mut self) {
        let truth = self.episode.truth.clone();
        let started = Instant::now();
        let mut last_omission = Duration::ZERO;
        let mut late_omissions = BTreeSet::new();

        let missing_alerts = loop {
            let Sample { views, firing } = self.next_sample();
            let elapsed = started.elapsed();
            for omission in views.iter().flat_map(|view| view.omissions(&truth)) {
                last_omission = elapsed;
                if elapsed > NOTICE_MAX {
                    late_omissions.insert(omission);
                }
            }

            let missing_alerts = alerts::missing_alerts(&truth, &self.network.names(), &firing);
            let is_steady = elapsed - last_omission >= STEADY_TIME;
            if (is_steady && missing_alerts.is_empty()) || elapsed > ALERT_MAX {
                break missing_alerts;
            }
        };

        let (silent, held) = (last_omission.as_secs(), started.elapsed().as_secs());
        self.report.note(&format!("last unreported at {silent} s, held for {held} s"));
        self.report.add(Requirement::Monitors, late_omissions);
        self.report.add(Requirement::Alerts, missing_alerts);
    }

    pub(super) fn watch_catching_up(&mut self, office: Name) {
        let started = Instant::now();
        let mut has_awaited = false;
        while started.elapsed() < CATCH_UP_TIME {
            let views = self.next_sample().views;
            has_awaited |= views.iter().any(|view| view.office == office && view.awaits_entries());
        }
        if !has_awaited {
            self.report
                .add(Requirement::Monitors, [format!("{office} never showed awaited entries")]);
        }
    }

    pub(super) fn await_convergence(&mut self, healed: Instant) {
        loop {
            let statuses = self.network.hosts.iter();
            let statuses =
                statuses.map(|host| (host.name, host.api.get("/v1/status").unwrap_or_default()));
            let divergence = audit::divergence(&statuses.collect::<Vec<_>>());

            let elapsed = healed.elapsed();
            if elapsed > CONVERGENCE_MAX {
                let reason =
                    divergence.unwrap_or_else(|| "the offices have only just converged".into());
                return self
                    .report
                    .add(Requirement::Convergence, [format!("after {elapsed:.0?}, {reason}")]);
            }
            if divergence.is_none() {
                return self.report.note(&format!("converged in {elapsed:.1?}"));
            }

            sleep(STATUS_INTERVAL);
            if self.episode.last_sample.elapsed() >= SAMPLE_INTERVAL {
                self.next_sample();
            }
        }
    }

    /// Compares all offices and receivers with each other, and with the writes since the last audit.
    pub(super) fn audit(&mut self) {
        let writes: Vec<Write> = self.load.ledger().acknowledged[self.audited..].to_vec();
        self.audited += writes.len();

        let mut first: Option<Holdings> = None;
        for host in &self.network.hosts {
            let holdings = match Holdings::read(host, &writes) {
                Ok(holdings) => holdings,
                Err(error) => {
                    self.report.add(Requirement::NoLostWrite, [format!("{}: {error}", host.name)]);
                    continue;
                }
            };
            self.report.add(Requirement::NoLostWrite, holdings.lost_writes(&writes));
            self.report.add(Requirement::EqualReceivers, holdings.receiver_differences());
            self.report.add(
                Requirement::OneBookingPerSlot,
                self.slots.double_bookings(&holdings.bookings),
            );
            self.report.add(Requirement::OneBookingPerSlot, holdings.unfilled_slots());
            match &first {
                Some(first) => {
                    self.report.add(Requirement::EqualOffices, holdings.differences_from(first));
                }
                None => first = Some(holdings),
            }
        }
    }

    fn await_recovery(&mut self, healed: Instant) {
        loop {
            let sample = self.next_sample();
            let unrest = self.unrest(&sample);
            if unrest.is_empty() {
                return self.report.note(&format!("quiet in {:.0?}", healed.elapsed()));
            }
            if healed.elapsed() > RECOVERY_MAX {
                let late = unrest.iter().map(|finding| format!("long after healing, {finding}"));
                return self.report.add(Requirement::Monitors, late);
            }
        }
    }

    /// How a sample differs from that of a healthy, idle network.
    fn unrest(&self, sample: &Sample) -> Vec<String> {
        let mut unrest = alerts::false_alerts(&Truth::Healthy, &sample.firing);
        for office in self.network.names() {
            let Some(view) = sample.views.iter().find(|view| view.office == office) else {
                unrest.push(format!("{office} does not respond"));
                continue;
            };
            unrest.extend(view.false_claims(&Truth::Healthy));
            unrest.extend(view.outdated_members());
            if !self.network.has_all_links(office) {
                unrest.push(format!("{office} lacks a link"));
            }
        }
        unrest
    }

    /// Waits for the next sample, and checks what must hold at all times.
    fn next_sample(&mut self) -> Sample {
        sleep(SAMPLE_INTERVAL.saturating_sub(self.episode.last_sample.elapsed()));
        self.episode.last_sample = Instant::now();
        self.restart_crashed_nodes();

        let sample = self.read_sample();
        self.check_claims(&sample);
        self.check_bookings();
        for host in &self.network.hosts {
            let peak = self.episode.peaks.entry(host.name).or_default();
            *peak = peak.max(Usage::measure(host).unwrap_or_default());
        }
        sample
    }

    fn read_sample(&self) -> Sample {
        let running = self.network.hosts.iter().filter(|host| host.is_running());
        let views = running.filter_map(|host| View::read(host).ok()).collect();
        let mut firing = self.prometheus.firing();
        firing.retain(|alert| !alert.is_about_the_load());
        Sample { views, firing }
    }

    fn check_claims(&mut self, sample: &Sample) {
        let episode = &mut self.episode;
        let mut claims: Vec<String> =
            sample.views.iter().flat_map(|view| view.false_claims(&episode.truth)).collect();
        for host in self.network.hosts.iter().filter(|host| host.is_running()) {
            if !sample.views.iter().any(|view| view.office == host.name) {
                claims.push(format!("{} does not respond", host.name));
            }
        }

        episode.false_claims.retain(|claim, _| claims.contains(claim));
        for claim in claims {
            let since = *episode.false_claims.entry(claim.clone()).or_insert_with(Instant::now);
            if since.elapsed() > FALSE_CLAIM_MAX && episode.recorded.insert(claim.clone()) {
                self.report.add(Requirement::Monitors, [claim]);
            }
        }

        episode.alerts.extend(sample.firing.iter().map(Alert::to_string));
        for alert in alerts::false_alerts(&episode.truth, &sample.firing) {
            if episode.recorded.insert(alert.clone()) {
                self.report.add(Requirement::Alerts, [alert]);
            }
        }
    }

    /// Two sides of a partition could each settle a slot, and agree on one booking afterward.
    fn check_bookings(&mut self) {
        let day = self.load.ledger().booking_day();
        for host in self.network.hosts.iter().filter(|host| host.is_running()) {
            let bookings =
                audit::read_bookings(host, &format!("&from={day}T00:00:00Z")).unwrap_or_default();
            self.report.add(Requirement::OneBookingPerSlot, self.slots.double_bookings(&bookings));
        }
    }

    fn check_usage(&mut self) {
        let entries = self.entries();
        for (office, usage) in &self.episode.peaks {
            let peak = self.peaks.entry(office).or_default();
            let excesses = usage.excesses(*peak, entries).into_iter();
            self.report.add(
                Requirement::Resources,
                excesses.map(|excess| format!("{office} has {excess}")),
            );
            *peak = peak.max(*usage);
        }

        let highest = self.episode.peaks.values().copied().fold(Usage::default(), Usage::max);
        self.report.note(&format!("{entries} entries, and at most {highest}"));
    }

    fn restart_crashed_nodes(&mut self) {
        for host in &mut self.network.hosts {
            if let Some(status) = host.exit_status() {
                self.report
                    .add(Requirement::NoCrash, [format!("{} ended with {status}", host.name)]);
                host.office.kill();
                host.start();
            }
        }
    }

    fn entries(&self) -> u64 {
        let status = self.network.hosts[0].api.get("/v1/status").unwrap_or_default();
        status["entries"].as_u64().unwrap_or_default()
    }
}

impl Episode {
    fn new(truth: Truth) -> Self {
        Self {
            truth,
            false_claims: BTreeMap::new(),
            recorded: BTreeSet::new(),
            alerts: BTreeSet::new(),
            peaks: BTreeMap::new(),
            last_sample: Instant::now(),
        }
    }
}
