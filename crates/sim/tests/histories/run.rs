//! Performs a history, and has the oracles look at each step.

mod apps;
mod audits;
mod calendars;
mod drafts;
mod naive;
mod network_document;
mod occupancy;
mod offices;
mod passages;
mod policies;
mod races;
mod roles;
mod send_back;
mod sides;
mod whole_days;
mod writing;

use std::collections::BTreeMap;
use std::mem::Discriminant;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use super::apps::Apps;
use super::calendar_server::CalendarServer;
use super::generator::PRIVATE_EVENTS;
use super::node::Storage;
use super::oracles::copies::{self, Originals};
use super::oracles::documents::Unadopted;
use super::oracles::erasure::{Plan, TermsInForce, Texts};
use super::oracles::evidence::Audits;
use super::oracles::filters::{self, Matches};
use super::oracles::invitations::Responses;
use super::oracles::merges::{Partition, Written};
use super::oracles::naive::AdoptedValues;
use super::oracles::network_document::Roaming;
use super::oracles::outcomes::{self, SentTimes};
use super::oracles::rejections::Rejected;
use super::oracles::requests::Requests;
use super::oracles::resends::LastSent;
use super::oracles::rooms::{self, Locations};
use super::oracles::surprises::Act;
use super::oracles::waiting::Waiting;
use super::oracles::{
    Fault, Findings, Rule, agreement, conflicts, ordinary, quiet, read_back, replays, stages,
    subscribers, surprises, times, types,
};
use super::step::{
    Actor, Answer, Connection, Edit, Fields, Filter, GUEST, Office, POLICIES, ROOM, Row, Step,
    User, policy_uid,
};
use super::views::Snapshot;
use super::world::{Response, World, items};

/// In the notes of a response, this precedes the outcomes of a draft.
pub(crate) const ANSWERED: &str = "outcomes:";
/// Offices sign receipts within five seconds.
const RECEIPT_SECONDS: u32 = 6;

pub(crate) struct Outcome {
    pub(crate) findings: Findings,
    /// For each step, the status and the warnings of its response, if it had one.
    pub(crate) responses: Vec<Option<(u16, String)>>,
    /// A planned crash occurs only if its node commits often enough.
    pub(crate) crashes: usize,
    /// Whether an office's log forked at the end.
    pub(crate) has_forked: bool,
}

impl Outcome {
    /// Those of the steps that sent a request.
    pub(crate) fn statuses(&self) -> Vec<u16> {
        self.responses.iter().flatten().map(|(status, _)| *status).collect()
    }
}

/// With a `target`, the run skips the checks that cannot find that fault, and ends when it has found it.
pub(crate) fn run(history: &[Step], target: Option<Fault>) -> Outcome {
    let mut run = Run::new();
    let result = catch_unwind(AssertUnwindSafe(|| {
        let wants = |rules: &[Rule]| {
            target.is_none_or(|Fault(rule, _)| rule == Rule::NothingPanics || rules.contains(&rule))
        };
        let at_rest = [
            Rule::OutputsAgree,
            Rule::PastStays,
            Rule::HiddenTextStaysHidden,
            Rule::HistoryDoesNotMatter,
            Rule::FiltersSelect,
            Rule::HoldersAreCurrent,
            Rule::SystemsFollow,
            Rule::NewestWins,
            Rule::MergesKeepPassages,
            Rule::RejectedTextStaysOut,
            Rule::CopiesLoseNothing,
            Rule::InviteesOnlyRespond,
            Rule::OnlyPoliciesRequire,
            Rule::RoomsHaveOneHolder,
            Rule::RolesHold,
            Rule::TrafficStops,
        ];
        let mut receivers = replays::Backup::take(&run.world);
        for step in history.iter().chain(wants(&at_rest).then_some(&Step::Check)) {
            run.step(step);
            // A restored node has no record of its earlier deliveries, so the receivers need a later backup.
            if run.findings.steps == history.len() * 2 / 3 || matches!(step, Step::RestoreNode(_)) {
                receivers = replays::Backup::take(&run.world);
            }
            if target.is_some_and(|fault| run.findings.get(fault).is_some()) {
                return;
            }
        }
        run.let_listener_recover();
        if wants(&[Rule::HistoryDoesNotMatter, Rule::FiltersSelect]) {
            subscribers::check(&mut run.world, &run.matches, &mut run.findings);
        }
        if wants(&[Rule::TrafficStops]) {
            quiet::check(&mut run.world, &mut run.findings);
        }
        let restores_receivers = history.iter().any(|step| matches!(step, Step::RestoreReceivers));
        if restores_receivers && wants(&[Rule::HistoryDoesNotMatter]) {
            receivers.check(&mut run.world, &mut run.findings);
            replays::check_latecomer(&mut run.world, &mut run.findings);
        }
        if wants(&[Rule::OutputsAgree]) {
            run.lose_a_change_of_apps();
        }
        if wants(&[Rule::RoomsHaveOneHolder]) {
            run.book_whole_days(history);
            run.compete_for_suite(history);
        }
        if wants(&[Rule::SystemsFollow]) {
            run.reject_many(history);
        }
        if wants(&[Rule::PastStays, Rule::TrafficStops, Rule::OutputsAgree]) {
            history.iter().for_each(|step| run.change_office(step));
        }
        if wants(&[Rule::OutputsAgree]) {
            run.end_with_latecomer(history);
        }
    }));
    if let Err(panic) = result {
        let message = panic.downcast_ref::<String>().cloned().unwrap_or_default();
        run.findings.add(Fault(Rule::NothingPanics, "a node or the test"), message);
    }
    Outcome {
        findings: run.findings,
        responses: run.responses,
        crashes: run.world.network.crashes,
        has_forked: run.has_forked,
    }
}

/// Performs only a history's steps, and none of the endings.
pub(crate) fn world_after(history: &[Step]) -> World {
    let mut run = Run::new();
    history.iter().for_each(|step| run.step(step));
    run.world
}

struct Run {
    world: World,
    findings: Findings,
    responses: Vec<Option<(u16, String)>>,
    /// Whether any write has been pending. `responses` has only the last write of each step.
    has_needed_approval: bool,
    /// The time at which each step began.
    starts: Vec<Timestamp>,
    /// The last publication that changed a policy: its step, its author, and the state before it.
    undoable: Option<(usize, Actor, Snapshot)>,
    /// Each office's view before the last days passed.
    yesterday: BTreeMap<Office, Snapshot>,
    texts: Texts,
    /// The sender's time for the current step.
    time: Option<Timestamp>,
    /// The writer's reason for the current step.
    reason: Option<String>,
    /// The writer's answer in the current step.
    answer: Option<Answer>,
    /// Whether the current step's approver reads the policy first.
    reads_first: bool,
    /// The ETag for the next request.
    etag: Option<String>,
    sent_times: SentTimes,
    last_sent: LastSent,
    written: Written,
    /// Absent if an erasure has changed the working copies during it.
    partition: Option<Partition>,
    waiting: Vec<Waiting>,
    rejected: Rejected,
    requests: Requests,
    matches: Matches,
    drafts: BTreeMap<User, drafts::Draft>,
    unadopted: Unadopted,
    /// The edition of its register that each office imported last.
    registers: BTreeMap<Office, Vec<Row>>,
    node_backups: BTreeMap<Office, Storage>,
    calendar_backups: BTreeMap<Office, CalendarServer>,
    /// The kind of the last edit of each item in each calendar.
    last_edits: BTreeMap<String, Discriminant<Edit>>,
    originals: Originals,
    locations: Locations,
    guest_responses: Responses,
    roaming: Roaming,
    apps: Option<Apps>,
    audits: Audits,
    adopted_values: AdoptedValues,
    has_forked: bool,
}

impl Run {
    fn new() -> Self {
        Self {
            world: World::new(),
            findings: Findings::default(),
            responses: Vec::new(),
            has_needed_approval: false,
            starts: Vec::new(),
            undoable: None,
            yesterday: BTreeMap::new(),
            texts: Texts::default(),
            time: None,
            reason: None,
            answer: None,
            reads_first: false,
            etag: None,
            written: Written::default(),
            partition: None,
            waiting: Vec::new(),
            rejected: Rejected::default(),
            requests: Requests::default(),
            matches: Matches::default(),
            sent_times: SentTimes::default(),
            last_sent: LastSent::default(),
            drafts: BTreeMap::new(),
            unadopted: Unadopted::default(),
            registers: BTreeMap::new(),
            node_backups: BTreeMap::new(),
            calendar_backups: BTreeMap::new(),
            last_edits: BTreeMap::new(),
            originals: Originals::default(),
            locations: Locations::default(),
            guest_responses: Responses::default(),
            roaming: Roaming::default(),
            apps: None,
            audits: Audits::default(),
            adopted_values: AdoptedValues::default(),
            has_forked: false,
        }
    }

    fn step(&mut self, step: &Step) {
        self.findings.steps += 1;
        self.responses.push(None);
        self.starts.push(self.world.now());
        (self.time, self.reason) = (None, None);
        self.answer = None;
        self.reads_first = false;
        if matches!(step.act(), Step::Occupy(_)) {
            return;
        }
        self.perform(step);
        super::transcript::read_cached_outputs(&mut self.world);
        self.unadopted.update(&mut self.world);
        self.check_listener();
        self.requests.check_results(&mut self.world, &mut self.findings);

        // Each office thus derives its document in other batches.
        let visited = Office::ALL[self.findings.steps % Office::ALL.len()];
        self.roaming.visit(&mut self.world, visited, &mut self.findings);
        self.sync_apps();
    }

    fn perform(&mut self, step: &Step) {
        let admin = Office::Core.operator();
        match step {
            Step::Timed(age, step) => {
                self.time = Some(self.world.now() - SignedDuration::from_secs(*age));
                return self.perform(step);
            }
            Step::Webhook(office, version, format) => {
                return self.world.add_webhook(*office, *version, *format, Filter::default());
            }
            Step::FilteredWebhook(office, version, format, filter) => {
                return self.world.add_webhook(*office, *version, *format, filter.clone());
            }
            Step::MailingList(office, filter) => {
                return self.world.add_mailing_list(*office, filter.clone());
            }
            Step::GuestMail(office) => return self.world.add_guest_mail(*office),
            Step::OpenApps => return self.apps = Some(Apps::open()),
            Step::WithReason(reason, step) => {
                self.reason = Some(reason.clone());
                return self.perform(step);
            }
            Step::IfAsked(answer, step) => {
                self.answer = Some(*answer);
                return self.perform(step);
            }
            Step::AfterReading(step) => {
                self.reads_first = true;
                return self.perform(step);
            }
            Step::Revise { by, policy, field, from, revisions } => {
                self.revise(*by, (policy, field), *from, revisions);
            }
            Step::Draft(step) => self.perform_draft_step(step),
            Step::Audit(step) => self.perform_audit_step(*step),
            Step::Naive(step) => self.perform_naive_step(*step),
            Step::Race(race) => return self.race(race),
            Step::SyncCalendar(office) => return self.world.connect(Connection::new(*office)),
            Step::Connect(connection) => return self.world.connect(*connection),
            Step::AddRoom(owner) => self.world.add_room(*owner),
            Step::Book { by, uid } => {
                let body = json!({ "resource": ROOM, "uid": uid });
                let response = self.send_and_answer(*by, "POST /v1/bookings", |run, line| {
                    run.world.send(*by, line, &body)
                });
                self.record(response);
            }
            Step::Crash(crash, step) => {
                self.world.network.planned_crash = Some(*crash);
                self.perform(step);
                self.world.network.planned_crash = None;
                return;
            }
            Step::RequireApproval(is_on) => {
                self.roaming.has_unadopted_edits |= is_on;
                self.world.expect(
                    admin,
                    "PATCH /v1/policy-settings",
                    &json!({ "require_approval": is_on }),
                );
            }
            Step::FourEyes(is_on) => {
                drop(self.world.expect(admin, "PUT /v1/four-eyes", &json!({ "on": is_on })));
            }
            // Shrinking can remove the platform's account.
            Step::Publish { by, .. } if !self.world.has_user(*by) => {}
            Step::Publish { by, policy, kind, fields } => self.publish(*by, policy, kind, fields),
            Step::WriteBack { office, policy, age, fields } => {
                if let Some(record) = self.received(*office, policy, *age) {
                    self.write_back(record, policy, fields);
                }
            }
            Step::ImportEdition { by, row, status, source, amends } => {
                self.import_edition(*by, row, status, &format!("source={source}&amend={amends}"));
            }
            Step::Import { by, rows } => self.import(*by, rows),
            Step::Decide { by, policy, action, body } => self.decide(*by, policy, action, body),
            Step::DecideOne { by, policy, approves, choice } => {
                self.decide_one(*by, policy, *approves, *choice);
            }
            Step::CreateEvent { by, uid, event } => self.create_event(*by, uid, event),
            Step::EditEvent { by, uid, patch, is_whole } => {
                self.edit_event(*by, uid, patch, *is_whole);
            }
            Step::CancelEvent { by, uid } => self.cancel_event(*by, uid),
            Step::EditCalendar { place, item, edit } => self.edit_calendar(*place, item, edit),
            Step::Undo { by, steps } => self.undo(*by, *steps),
            Step::Resolve { by, choice } => self.resolve(*by, *choice),
            Step::ApproveSide { by, choice } => self.approve_side(*by, *choice),
            Step::Erase { uid, only_history } => self.erase(uid, *only_history),
            Step::EraseGuest { void_approvals } => self.erase_guest(*void_approvals),
            Step::AddStaff => {
                Office::ALL
                    .into_iter()
                    .for_each(|at| self.world.add_user(Actor(at, User::Sam), "staff"));
            }
            Step::AddPlatform(office) => {
                self.world.add_user(Actor(*office, User::Platform), "editor");
            }
            Step::AsStaff(office, step) => return self.act_as_staff(*office, step),
            Step::EndWork { users, policy, title, discards } => {
                self.end_work(*users, policy, title, *discards);
            }
            Step::SendBack { approvers, policy, titles } => {
                self.send_back(*approvers, policy, titles);
            }
            Step::Wait { days } => {
                self.audits.end_day(self.findings.steps, self.world.today());
                for office in Office::ALL {
                    self.yesterday.insert(office, Snapshot::take(&mut self.world, office));
                }
                self.world.skip_days(*days);
            }
            Step::Cut(one, other) => self.cut(*one, &[*other]),
            Step::Isolate(office) => self.cut(*office, &Office::ALL),
            Step::Reconnect => return self.reconnect(),
            Step::Outage(office) => drop(self.world.systems.borrow_mut().down.insert(*office)),
            Step::Restart(office) => {
                let storage = Arc::clone(&self.world.network.nodes[office].storage);
                self.world.restart(*office, storage);
            }
            Step::BackUpNode(office) => {
                self.last_sent.back_up(*office);
                self.node_backups
                    .insert(*office, self.world.network.nodes[office].storage.backup());
            }
            Step::RestoreNode(office) => self.restore_node(*office),
            Step::BackUpCalendar(office) => {
                let server = self.world.systems.borrow().calendars.get(office).cloned();
                self.calendar_backups.extend(server.map(|server| (*office, server)));
            }
            Step::RestoreCalendar(office) => self.restore_calendar(*office),
            Step::BookDay(_)
            | Step::Occupy(_)
            | Step::RenameOffice(_)
            | Step::CloseOffice(_)
            | Step::RestoreReceivers => return,
            Step::Check => return self.check(),
        }
        self.settle();
    }

    fn settle(&mut self) {
        if !self.world.settle() {
            self.findings.add(
                Fault(Rule::TrafficStops, "a loop"),
                "Entries or deliveries never stop".into(),
            );
        }
    }

    fn check(&mut self) {
        self.remove_trials();
        self.recover();
        Office::ALL.into_iter().for_each(|office| self.reject_held_changes(office));
        self.check_network_document(&Office::ALL);
        super::transcript::read_remaining_outputs(&mut self.world);
        agreement::check(&mut self.world, &mut self.findings);
        filters::check(&mut self.world, &self.matches, &mut self.findings);
        super::oracles::holders::check(&mut self.world, &mut self.findings);
        types::check(&self.world, &mut self.findings);
        stages::check(&mut self.world, &mut self.findings);
        times::check_deliveries(&self.world, &mut self.findings);
        self.check_passages();
        copies::check_deliveries(&self.world, &mut self.findings);
        self.originals.check_fields(&mut self.world, &mut self.findings);
        self.guest_responses.check(&mut self.world, &mut self.findings);
        if self.world.room_owner.is_some() {
            rooms::check(&mut self.world, &mut self.findings);
            self.locations.check(&mut self.world, &mut self.findings);
        }
        for office in Office::ALL {
            self.unadopted.check_office(&mut self.world, office, &mut self.findings);
        }
        self.texts.check(&mut self.world, &mut self.findings);
        super::oracles::roles::check(&mut self.world, &mut self.findings);
        super::oracles::dead_ends::check(&mut self.world, &mut self.findings);
        self.requests.check_lists(
            &mut self.world,
            Actor(Office::Denver, User::Ann),
            &mut self.findings,
        );
    }

    fn create_event(&mut self, by: Actor, uid: &'static str, event: &Value) {
        let response = self.save_event(by, "PUT", uid, event, event.as_object().unwrap());
        if response.is_success() {
            self.originals.add(by, uid, event);
            self.locations.add(&mut self.world, (by, uid, event), &response, &mut self.findings);
        }
    }

    fn edit_event(&mut self, by: Actor, uid: &str, patch: &Fields, is_whole: bool) {
        let mut event = self.world.find(by, &format!("/v1/events/{uid}"));
        let Some(whole) = event.as_object_mut() else { return };
        whole.extend(patch.clone());
        let (method, body) = if is_whole { ("PUT", event) } else { ("PATCH", json!(patch)) };
        match POLICIES.into_iter().find(|policy| policy_uid(policy) == uid) {
            Some(policy) => self.edit_policy_event(by, policy, method, &body, patch),
            None => {
                let response = self.save_event(by, method, uid, &body, patch);
                self.check_save(by, uid, patch, &response);
            }
        }
    }

    fn check_save(&mut self, by: Actor, uid: &str, patch: &Fields, response: &Response) {
        let event = self.world.find(by, &format!("/v1/events/{uid}"));
        outcomes::save(patch, response, &event, &mut self.findings);
    }

    fn save_event(
        &mut self,
        by: Actor,
        method: &str,
        uid: &str,
        body: &Value,
        changes: &Fields,
    ) -> Response {
        self.texts.send(uid, &body.to_string());
        if PRIVATE_EVENTS.iter().any(|(private, ..)| *private == uid) {
            self.texts.send_privately(by.0, &body.to_string());
        }
        let is_ordinary = ordinary::is_save(&mut self.world, by, uid, body);
        let takes_used_room =
            is_ordinary && ordinary::takes_used_room(&mut self.world, by, uid, body);
        let response = self.write(by, &format!("{method} /v1/events/{uid}"), body);
        if takes_used_room {
            ordinary::check_in_used_room(&response, &mut self.findings);
        } else if is_ordinary {
            ordinary::check(&response, &mut self.findings);
        }
        if response.is_success() {
            let changes = read_back::applied(changes, &response);
            read_back::event(&mut self.world, by, uid, &changes, &mut self.findings);
        }
        response
    }

    fn cancel_event(&mut self, by: Actor, uid: &str) {
        let before = Snapshot::take(&mut self.world, by.0);
        let response = self.write(by, &format!("DELETE /v1/events/{uid}"), &Value::Null);
        if !response.is_success() || response.is_pending() {
            return;
        }
        let after = Snapshot::take(&mut self.world, by.0);
        self.check_surprises(by.0, &response, [&before, &after]);
        if let Some(shown) = after.agenda.occurrences.iter().find(|shown| shown.uid == uid) {
            self.findings
                .add(read_back::fault("a deletion"), format!("The agenda still has {shown:?}"));
        }
    }

    fn resolve(&mut self, by: Actor, choice: usize) {
        let list = |world: &mut World| world.get(by, "/v1/conflicts")["conflicts"].take();
        let Some(conflict) = items(&list(&mut self.world)).first().cloned() else { return };
        let choices = Vec::from_iter(
            items(&conflict["choices"]).iter().filter(|choice| choice["may"] == true),
        );
        let Some(chosen) = choices.iter().cycle().nth(choice) else { return };
        let response = self.send_resolution(by, &conflict, &chosen["keep"]);
        if response.is_success() {
            conflicts::check_choice(
                &mut self.world,
                by,
                &conflict,
                &chosen["keep"],
                &mut self.findings,
            );
        }
        if response.is_success() && chosen["keep"] != "earlier" {
            self.rejected.release(&conflict["values"].to_string());
        }
        if response.is_success()
            && items(&list(&mut self.world)).iter().any(|open| open["id"] == conflict["id"])
        {
            self.findings.add(
                read_back::fault("a resolution"),
                format!("It stays open after {chosen}: {conflict}"),
            );
        }
    }

    fn erase(&mut self, uid: &str, only_history: bool) {
        let (admin, before) = (Office::Core.operator(), TermsInForce::read(&mut self.world));
        // An erasure of history keeps the working copy and the version that calendars show.
        let versions = ["working", "effective"].into_iter().filter(|_| only_history);
        let paths = versions.map(|version| format!("/v1/events/{uid}?version={version}"));
        let mut remaining: String =
            paths.map(|path| self.world.find(admin, &path).to_string()).collect();
        if only_history {
            let policy = self.world.find(admin, &format!("/v1/policies/{uid}"));
            remaining += &json!([policy["approved"], policy["adopted"]]).to_string();
        }
        let body = json!({ "events": [uid], "keep_present": only_history });
        let plan = Plan::read(&mut self.world, "/v1/erasures", &body);
        let snapshot = Snapshot::take(&mut self.world, admin.0);
        let response = self.write(admin, "POST /v1/erasures", &body);
        if response.is_question() {
            return;
        }
        plan.check(&mut self.world, &mut self.findings);
        if !response.is_success() {
            return;
        }

        if only_history {
            let after = Snapshot::take(&mut self.world, admin.0);
            let yesterday = self.yesterday.get(&admin.0);
            surprises::unless_confirmed(&response, &mut self.findings, |found| {
                for policy in POLICIES {
                    Act { policy, yesterday, before: &snapshot, after: &after }
                        .check_in_force(found);
                }
            });
        }
        self.note_erasure();
        if !only_history {
            Office::ALL.into_iter().for_each(|office| self.sent_times.forget(office));
        }
        // The admin can erase only the text that it has.
        let is_private = PRIVATE_EVENTS.iter().any(|(private, ..)| *private == uid);
        if self.is_undisturbed() && !(is_private && only_history) {
            self.texts.erase(uid, &remaining);
        }
        self.settle();
        let erasure = if only_history { "erasing a history" } else { "erasing an event" };
        before.check(&TermsInForce::read(&mut self.world), erasure, &mut self.findings);
    }

    fn erase_guest(&mut self, void_approvals: bool) {
        let before = TermsInForce::read(&mut self.world);
        let voided =
            Vec::from_iter(POLICIES.map(policy_uid).into_iter().filter(|_| void_approvals));
        let body = json!({ "person": GUEST, "void_approvals": voided });
        let plan = Plan::read(&mut self.world, "/v1/erasures/people", &body);
        let response = self.write(Office::Core.operator(), "POST /v1/erasures/people", &body);
        if response.is_question() {
            return;
        }
        plan.check(&mut self.world, &mut self.findings);
        self.note_erasure();
        let is_complete = response.json["plan"]["kept"].as_object().is_some_and(Fields::is_empty);
        // Other offices report their private events separately.
        let has_private = self.texts.has_private();
        if is_complete && self.is_undisturbed() && !has_private {
            self.texts.erase_guest();
        }
        self.settle();
        before.check(&TermsInForce::read(&mut self.world), "erasing a person", &mut self.findings);
    }

    /// Tells the oracles that the earlier versions which they remember may be gone.
    fn note_erasure(&mut self) {
        self.last_sent.doubt(|_| true);
        self.yesterday.clear();
        self.partition = None;
        self.matches.note_erasure();
        self.audits.note_erasure();
    }

    /// Whether every office has all edits so far, and no system has one that it has yet to send.
    fn is_undisturbed(&self) -> bool {
        self.world.network.is_connected() && self.world.systems.borrow().down.is_empty()
    }

    /// Reconnects first. The scenarios cover restores that lose entries.
    fn restore_node(&mut self, office: Office) {
        let Some(backup) = self.node_backups.remove(&office) else { return };
        self.sent_times.forget(office);
        self.last_sent.restore(office);
        self.reconnect();
        self.world.restart(office, Arc::new(backup));
        self.resubscribe_after_restore(office);
    }
}
